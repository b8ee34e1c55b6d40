//! Classifies the text of one cell.

use crate::recipient::{self, Confidence, Phone, Recipient, RecipientError, Region};
use crate::text::pattern::captures;

/// This many digits beside a phone number may be a second, mistyped one.
const LEFTOVER_DIGITS: usize = 7;

pub(super) enum Content {
    Phones {
        /// As written if the cell holds nothing else, since one spelling can have several readings.
        numbers: Vec<String>,
        confidence: Confidence,
        /// The cell has further digits, as in `010-0000-0001/0002`.
        has_leftover: bool,
    },
    /// Meant as a phone number, but unusable.
    Broken(RecipientError),
    Email,
    /// Clearly a machine id, such as `store-17`.
    Identifier,
    Text,
}

impl Content {
    pub(super) fn of(text: &str, region: Region) -> Self {
        if !text.contains(|c: char| c.is_numeric() || c == '@')
            || text.split('~').all(|part| is_date(part.trim()))
        {
            return Self::Text;
        }
        let parsed = Recipient::parse(text, region);
        let as_written = |phone: &Phone| Self::Phones {
            numbers: vec![text.to_owned()],
            confidence: phone.confidence,
            has_leftover: false,
        };
        let is_short_and_plain = text.len() <= 14 && !text.contains(char::is_alphabetic);
        match &parsed {
            Ok(Recipient::Phone(phone)) if is_short_and_plain => return as_written(phone),
            Ok(Recipient::Email(_)) if !text.contains(' ') => return Self::Email,
            _ => {}
        }
        let found = recipient::find_phones(text, region);
        let has_leftover = !found.is_empty() && has_leftover(text, &found);
        match (parsed, found.iter().map(|phone| phone.confidence).max()) {
            (Ok(Recipient::Phone(phone)), None) => as_written(&phone),
            (Ok(Recipient::Phone(phone)), _)
                if phone.confidence > Confidence::Possible && !has_leftover && !has_words(text) =>
            {
                as_written(&phone)
            }
            (Err(error @ RecipientError::DigitsLost), _) => Self::Broken(error),
            (_, Some(confidence)) => Self::Phones {
                numbers: found.into_iter().map(|phone| phone.e164).collect(),
                confidence,
                has_leftover,
            },
            (Ok(Recipient::Email(_)), None) => Self::Email,
            (Err(error @ (RecipientError::Masked | RecipientError::Length(_))), None) => Self::Broken(error),
            _ if resembles_phone(text) => Self::Broken(RecipientError::NotAPhoneNumber),
            _ if captures!(r"^[0-9]*[A-Za-z][-\w:.#]*$", text).is_some() => Self::Identifier,
            _ => Self::Text,
        }
    }

    pub(super) fn is_number(&self) -> bool {
        matches!(self, Self::Phones { .. } | Self::Broken(_))
    }
}

pub(super) fn has_words(text: &str) -> bool {
    text.contains(|c: char| c.is_alphabetic() || c == char::REPLACEMENT_CHARACTER)
}

pub(super) fn is_date(text: &str) -> bool {
    text.contains(['-', '.', '/'])
        && captures!(r"^((19|20)\d\d[-./] ?\d\d?[-./] ?\d\d?|\d\d?[-./]\d\d?[-./](19|20)?\d\d)\.?([ T]\D{0,4}\d\d?:[\d:.+Z]+( [AP]M)?)?$", text)
            .is_some()
}

/// A mistyped or partial number, one that is attached to a word, or half of `1,01E+09` after a split at the comma.
fn resembles_phone(text: &str) -> bool {
    captures!(
        r"(^|[^-\da-f])([0Oo][\dOol]{1,3}[-. ][\dOol*]{3,4}[-. ][\dOol*]{3}|[0Oo]1[0Oo]\d{7})|^\d+E\+\d\d$|^\d{3,4}[- ]\d{4}$|^(?i:tel|hp|phone)\W?\d{7}",
        text
    )
    .is_some()
}

fn has_leftover(text: &str, found: &[Phone]) -> bool {
    let words = text.split([' ', '(', ')', ',']).filter(|word| !is_date(word));
    let digits: usize = words.map(|word| word.matches(char::is_numeric).count()).sum();
    let explained: usize = found.iter().map(|phone| phone.e164.len() - 1).sum();
    digits >= explained + LEFTOVER_DIGITS
        || captures!(r"(-\d{4}|\d{9}) ?[/~,] ?(\d{3,4}-)?\d{1,4}($|[/,)]| \D)", text).is_some()
}
