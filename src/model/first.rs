//! `on_conflict = "keep_first"`: decides whether a recomputed message only repeats the first one
//! with its key.
//!
//! A message with an existing key but different content is normally HELD. If its route keeps the
//! first, a repeat is ignored like any duplicate. A repeat has the same kind and recipient, and the
//! first message is neither PARKED nor FAILED. Once retention or `erase` has wiped the first
//! message, only the kind is compared.

use super::lifecycle::Status;
use super::message::Message;
use super::recipient::frozen;
use super::{content, fingerprint};

/// The message that first used a key.
pub(crate) struct First {
    pub(crate) kind: String,
    pub(crate) recipient: String,
    pub(crate) payload: String,
    pub(crate) status: Status,
    pub(crate) is_wiped: bool,
}

impl First {
    pub(crate) fn waiting(message: &Message) -> Self {
        Self {
            kind: message.kind.clone(),
            recipient: message.recipient.clone(),
            payload: message.payload.clone(),
            status: Status::Pending,
            is_wiped: false,
        }
    }

    pub(crate) fn is_repeated_by(&self, later: &Message) -> bool {
        if self.kind != later.kind {
            return false;
        }
        if self.is_wiped {
            return true;
        }

        // The customer has received nothing, so different content may be a correction.
        let needs_correction = matches!(self.status, Status::Parked | Status::Failed);
        !needs_correction
            && identity(&self.kind, &self.recipient, &self.payload)
                == identity(&later.kind, &later.recipient, &later.payload)
    }
}

/// A fingerprint of the kind and the recipient. Of the payload, it covers only the recipient's
/// country.
pub(crate) fn identity(kind: &str, recipient: &str, payload: &str) -> String {
    let recipient = frozen::in_country(recipient, frozen::country(payload).as_deref());

    // The region matters only for a number without a country code.
    let region = match content::region(payload) {
        Some(region) if !recipient.starts_with('+') => region.to_string(),
        _ => String::new(),
    };
    fingerprint::of_parts(kind, &recipient, &region)
}
