//! Classifies the text of one cell.

use crate::base::text::pattern::is_match;
pub(super) use crate::model::recipient::strict::is_date;
use crate::model::recipient::strict::{has_leftover, resembles_phone};
use crate::model::recipient::{self, Confidence, Phone, Recipient, RecipientError, Region};

pub(super) enum Content {
    Phones {
        /// The numbers. One is kept as written if the cell holds nothing else, since a spelling can
        /// have several readings.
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

        // The common case: the whole cell is one recipient.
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

        // Otherwise, search the text for numbers.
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
            (Err(error @ (RecipientError::Masked | RecipientError::Length(_))), None) => {
                Self::Broken(error)
            }
            _ if resembles_phone(text) => Self::Broken(RecipientError::NotAPhoneNumber),
            _ if is_match!(r"^[0-9]*[A-Za-z][-\w:.#]*$", text) => Self::Identifier,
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
