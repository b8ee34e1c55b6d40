//! Whether an opt-out can match any message under the current settings. Commands, `check` and
//! alerts share these rules.
//!
//! If the settings have both BizPpurio and an HTTP destination that uses an uncommon `type`, an
//! opt-out of that type must name the HTTP destination. So must an opt-out whose id looks like a
//! damaged phone number.

use serde::{Deserialize, Serialize};

use super::channel;
use super::consent::OptOut;
use crate::config::{DestinationSettings, Settings};
use crate::model::recipient::{Recipient, RecipientError, Region, strict};

/// The type of recipient, which decides where an opt-out is valid.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) enum RecipientKind {
    Phone,
    /// An email address or an id, which only HTTP destinations accept.
    Other,
    /// A truncated or masked phone number. Valid as an id if the opt-out names an HTTP destination.
    DamagedPhone,
    Unreadable,
}

impl RecipientKind {
    pub(crate) fn of(text: &str, region: Region) -> Self {
        let is_padded_id =
            || !text.starts_with("01") && text.bytes().all(|byte| byte.is_ascii_digit());
        match strict::parse(text, region) {
            Ok(Recipient::Phone(_)) | Err(RecipientError::SeveralNumbers) => Self::Phone,
            Ok(_) => Self::Other,
            Err(RecipientError::Length(_)) if is_padded_id() => Self::Other,
            Err(RecipientError::Empty | RecipientError::TooLong | RecipientError::Encoding) => {
                Self::Unreadable
            }
            Err(_) => Self::DamagedPhone,
        }
    }
}

/// Why an opt-out cannot match as it is written. Quotes no column, because any of them may hold a phone number by
/// mistake.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, thiserror::Error)]
pub(crate) enum Defect {
    #[error("the recipient is blank or not valid UTF-8")]
    Unreadable,
    #[error("the recipient is not a complete phone number")]
    NotAPhoneNumber,
    #[error("the destination is not in the settings")]
    Destination,
    #[error("the channel is unknown (use {})", channel::NAMES)]
    Channel,
    /// Probably a mistake, but it can match.
    #[error(
        "the channel is unknown (use {}), and matches only that payload type at HTTP destinations",
        channel::NAMES
    )]
    CustomChannel,
}

/// Whether no message can have the scope's channel, so that nobody knows what the customer has
/// refused. A channel that an HTTP destination may use is known.
pub(crate) fn has_unknown_channel(scope: &OptOut, settings: &Settings) -> bool {
    !channel::is_built_in(&scope.channel)
        && !channel::is_common(&scope.channel)
        && defect(RecipientKind::Phone, scope, settings) == Some(Defect::Channel)
}

/// What is wrong with an opt-out of this scope for this kind of recipient, if anything.
pub(crate) fn defect(kind: RecipientKind, scope: &OptOut, settings: &Settings) -> Option<Defect> {
    let covered = || {
        settings
            .destinations
            .iter()
            .filter(|one| scope.covers_destination(&one.name))
    };
    let is_http = |one: &DestinationSettings| one.capabilities().any_recipient;
    let has_http = covered().any(is_http);
    let names_destination = !scope.destination.trim().is_empty();

    if kind == RecipientKind::Unreadable {
        return Some(Defect::Unreadable);
    }
    if names_destination && covered().next().is_none() {
        return Some(Defect::Destination);
    }

    let needs_phone_number = match kind {
        RecipientKind::Other => !has_http,
        RecipientKind::DamagedPhone => !(has_http && names_destination),
        RecipientKind::Phone | RecipientKind::Unreadable => false,
    };
    if needs_phone_number {
        return Some(Defect::NotAPhoneNumber);
    }

    if channel::is_built_in(&scope.channel) {
        return None;
    }
    let is_malformed = scope
        .channel
        .contains([',', ';', char::REPLACEMENT_CHARACTER]);
    if !has_http || is_malformed {
        return Some(Defect::Channel);
    }

    // Any other channel can match only a payload type at an HTTP destination.
    let is_plausible = channel::is_common(&scope.channel)
        || covered().all(is_http) && (names_destination || scope.channel.is_ascii());
    if is_plausible {
        None
    } else {
        Some(Defect::CustomChannel)
    }
}
