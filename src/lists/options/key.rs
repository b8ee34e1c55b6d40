//! The keys of a batch: `batch:NAME:RECIPIENT`, followed by `-ROW` if the row has a key cell or an
//! appointment.
//!
//! Stored keys depend on every detail here. A change would send existing batches again.
//!
//! `RECIPIENT` is an HMAC of the number, and `ROW` one of the key cells, the first appointment or
//! both. Each batch has its own random secret for them.

use std::fmt;

use jiff::civil::DateTime;
use ring::hmac;
use unicode_normalization::UnicodeNormalization;

use crate::base::text::remark::{Remark, remark};
use crate::model::mark::{fold_key_cell, fold_words};
use crate::operations::{Kind, Refusal};
use crate::store::inbox::Filter;
use crate::store::inbox::record::list_keys::PREFIX;

const NAME_CHARS_MAX: usize = 60;

/// A batch's normalized name: in lower case and with hyphens for spaces, slashes and the like, so
/// that `Flu 2027` and `flu-2027` are one batch.
pub(crate) struct BatchName(String);

impl BatchName {
    pub(crate) fn parse(text: &str) -> Result<Self, Remark> {
        let name = fold_words(&text.replace(['/', '(', ')', ',', '~'], " "));
        let is_allowed = |character: char| character.is_alphanumeric() || "-_.".contains(character);
        if name.starts_with(char::is_alphanumeric)
            && name.chars().count() <= NAME_CHARS_MAX
            && name.chars().all(is_allowed)
        {
            return Ok(Self(name));
        }

        Err(remark!(
            "INVALID_NAME",
            "a list name has up to {NAME_CHARS_MAX} letters, digits, spaces or punctuation marks, and starts with a letter or digit. The marks are . , - _ / ~ ( )",
            "발송 이름은 글자나 숫자로 시작하고, 글자, 숫자, 공백과 . , - _ / ~ ( )만 {NAME_CHARS_MAX}자까지 쓸 수 있습니다"
        ))
    }

    /// A valid name derived from a file name, with room for a date.
    pub(crate) fn like(file_name: &str) -> Option<Self> {
        let stem = file_name
            .rsplit_once('.')
            .map_or(file_name, |(stem, _)| stem);
        let kept = stem.nfkc().map(|character| {
            if character.is_alphanumeric() {
                character
            } else {
                ' '
            }
        });

        Self::parse(&String::from_iter(kept.take(NAME_CHARS_MAX - 20))).ok()
    }

    /// The value of `Filter::key` that selects a batch.
    pub(crate) fn pattern(text: &str) -> Result<String, Refusal> {
        let name = Self::parse(text)
            .map_err(|remark| Refusal::in_field(Kind::Usage, "batch", remark.text))?;
        Ok(format!("{}:*", name.key()))
    }

    /// Selects all messages of a batch.
    pub(crate) fn filter(text: &str) -> Result<Filter, Refusal> {
        Ok(Filter {
            key: Some(Self::pattern(text)?),
            ..Filter::default()
        })
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }

    pub(crate) fn key(&self) -> String {
        format!("{PREFIX}{}", self.0)
    }
}

/// The part of a key after the batch name. The recipient has its own digest, so that a row is still
/// recognised as that customer's after its key cell was edited.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct RowKey {
    pub(crate) recipient: [u8; 10],
    row: Option<[u8; 6]>,
}

impl RowKey {
    pub(crate) fn new(secret: &hmac::Key, e164: &str, key_cells: &[&str]) -> Self {
        let cells = Vec::from_iter(key_cells.iter().map(|cell| fold_key_cell(cell))).join(" ");
        let row = (!key_cells.is_empty()).then(|| digest(secret, &format!("{e164} {cells}")));
        Self {
            recipient: digest(secret, e164),
            row,
        }
    }

    /// The key of a reminder. `choice` distinguishes reminders that were first made for the same
    /// number and time.
    pub(crate) fn of_appointment(
        secret: &hmac::Key,
        e164: &str,
        at: DateTime,
        choice: u32,
    ) -> Self {
        Self {
            recipient: digest(secret, e164),
            row: Some(digest(secret, &format!("{e164}\n{at} {choice}"))),
        }
    }

    /// Mixes a time into the part of the key that is in the message id.
    pub(crate) fn at_time(self, secret: &hmac::Key, at: DateTime) -> Self {
        let mut row = self.row.unwrap_or_default();
        row[..3].copy_from_slice(&digest::<3>(secret, &format!("{self}\n{at}")));
        Self {
            row: Some(row),
            ..self
        }
    }

    /// The bytes of the row's digest that are also in the message id.
    pub(crate) fn in_id(self) -> [u8; 3] {
        *self
            .row
            .unwrap_or_default()
            .first_chunk()
            .expect("it has 6 bytes")
    }

    /// The key of the recipient alone.
    pub(crate) fn number(self) -> Self {
        Self { row: None, ..self }
    }

    /// All keys of this key's recipient.
    pub(crate) fn siblings(self) -> std::ops::RangeInclusive<Self> {
        self.number()..=Self {
            row: Some([u8::MAX; 6]),
            ..self
        }
    }

    /// Reads the row's part of a deduplication key. `None` for a derived key, such as that of a
    /// conflict.
    pub(crate) fn parse(dedup_key: &str) -> Option<Self> {
        let mut parts = dedup_key.splitn(3, ':').nth(2)?.splitn(2, '-');
        let recipient = hex::FromHex::from_hex(parts.next()?).ok()?;
        let row = parts.next().map(hex::FromHex::from_hex).transpose().ok()?;
        Some(Self { recipient, row })
    }
}

impl fmt::Display for RowKey {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&hex::encode(self.recipient))?;
        if let Some(row) = self.row {
            write!(formatter, "-{}", hex::encode(row))?;
        }
        Ok(())
    }
}

fn digest<const BYTES: usize>(secret: &hmac::Key, text: &str) -> [u8; BYTES] {
    *hmac::sign(secret, text.as_bytes())
        .as_ref()
        .first_chunk()
        .expect("SHA-256 has 32 bytes")
}
