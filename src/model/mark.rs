//! Marks, which record that an appointment was reminded, held or cancelled. A mark outlasts the
//! reminder's text and name, so it identifies people only by keyed digests.
//! `src/store/inbox/lists/marks.rs` stores them.
//!
//! Stored marks depend on every detail of the digests. A change would make every reminded name look
//! missing.

use std::num::NonZeroI64;

use jiff::civil::DateTime;
use ring::hmac;
use unicode_normalization::UnicodeNormalization;

use crate::base::text::normalize;

/// A keyed hash of a name or a key cell, under the secret of its list.
pub(crate) type Digest = NonZeroI64;

/// An appointment's local time, in seconds since 1970.
pub(crate) type Time = i64;

crate::base::named::named_enum! {
    MarkKind {
        /// A request was made.
        Reminded = "REMINDED",
        /// It was due, and may have gone in a history that is lost.
        InDoubt = "IN_DOUBT",
        Held = "HELD",
        Cancelled = "CANCELLED",
        Erased = "ERASED",
        /// Stops nothing. It shows that a wiped reminder has left all its marks.
        Wiped = "WIPED",
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Mark {
    pub(crate) kind: MarkKind,
    pub(crate) time: Time,
    /// Whether `time` is the reminder's deadline in UTC milliseconds, because the appointment was
    /// not stored.
    pub(crate) is_deadline: bool,
    /// The digest of the customer's name. `None` once it is wiped or erased.
    pub(crate) name: Option<Digest>,
    pub(crate) key_cell: Option<Digest>,
}

/// The digests that identify the person in a reminder's row, as far as they are known.
#[derive(Clone, Copy, Default, PartialEq)]
pub(crate) struct Identity {
    pub(crate) name: Option<Digest>,
    pub(crate) key_cell: Option<Digest>,
}

impl Mark {
    pub(crate) fn new(kind: MarkKind, time: Time, identity: Identity) -> Self {
        let key_cell = match kind {
            MarkKind::Cancelled | MarkKind::Erased => identity.key_cell,
            _ => None,
        };
        Self {
            kind,
            time,
            is_deadline: false,
            name: identity.name,
            key_cell,
        }
    }
}

pub(crate) fn time(appointment: DateTime) -> Time {
    appointment
        .duration_since(DateTime::constant(1970, 1, 1, 0, 0, 0, 0))
        .as_secs()
}

/// Normalises a name, so that case and spaces do not affect equality.
pub(crate) fn fold_name(name: &str) -> String {
    normalize::for_parsing(name)
        .to_lowercase()
        .replace(char::is_whitespace, "")
}

/// Normalises a text to lower case, with hyphens for spaces. Stored keys depend on the result too.
pub(crate) fn fold_words(text: &str) -> String {
    text.nfkc()
        .collect::<String>()
        .to_lowercase()
        .split_whitespace()
        .collect::<Vec<_>>()
        .join("-")
}

/// Normalises a key cell. Leading zeros are removed, because a spreadsheet drops them when it opens
/// a CSV file.
pub(crate) fn fold_key_cell(cell: &str) -> String {
    fold_words(cell).trim_start_matches('0').to_owned()
}

pub(crate) fn name_digest(secret: &hmac::Key, name: &str) -> Digest {
    digest(secret, &format!("name {}", fold_name(name)))
}

pub(crate) fn key_digest(secret: &hmac::Key, cell: &str) -> Digest {
    digest(secret, &format!("key {}", fold_key_cell(cell)))
}

fn digest(secret: &hmac::Key, text: &str) -> Digest {
    let bytes = *hmac::sign(secret, text.as_bytes())
        .as_ref()
        .first_chunk()
        .expect("SHA-256 has 32 bytes");
    Digest::new(i64::from_be_bytes(bytes)).unwrap_or(Digest::MAX)
}
