//! A mark records that a reminder may have gone, or that a person has stopped it. It outlasts the
//! reminder's text and name.
//!
//! Stored marks depend on every detail of the digests. A change would make every reminded name look
//! missing.

use std::num::NonZeroI64;

use jiff::civil::DateTime;
use ring::hmac;
use unicode_normalization::UnicodeNormalization;

use crate::base::text::normalize;

/// Of a name or a key cell, under the secret of its batch.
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
    /// The appointment was not stored, so `time` is the reminder's deadline in UTC milliseconds.
    pub(crate) is_deadline: bool,
    /// `None` once it is wiped or erased.
    pub(crate) name: Option<Digest>,
    pub(crate) key_cell: Option<Digest>,
}

/// Whose row a reminder has, as far as that is known.
#[derive(Clone, Copy, Default, PartialEq)]
pub(crate) struct Identity {
    pub(crate) name: Option<Digest>,
    pub(crate) key_cell: Option<Digest>,
}

impl Mark {
    pub(crate) fn new(kind: MarkKind, time: Time, identity: Identity) -> Self {
        let key_cell = identity
            .key_cell
            .filter(|_| matches!(kind, MarkKind::Cancelled | MarkKind::Erased));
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

/// Names are equal regardless of case and spaces.
pub(crate) fn fold_name(name: &str) -> String {
    normalize::for_parsing(name)
        .to_lowercase()
        .replace(char::is_whitespace, "")
}

/// In lower case, and with hyphens for spaces. Stored keys depend on it too.
pub(crate) fn fold_words(text: &str) -> String {
    text.nfkc()
        .collect::<String>()
        .to_lowercase()
        .split_whitespace()
        .collect::<Vec<_>>()
        .join("-")
}

/// A spreadsheet drops the leading zeros of an id when it opens a CSV file.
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
