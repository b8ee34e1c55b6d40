//! Finds a recipient among stored spellings. Databases narrow the rows by their last four
//! characters, and `matches` decides.

use super::{Confidence, Recipient, Region, frozen, keys, keys_with_payload, spelling, strict};

/// The minimum length of a whole number. With fewer digits, a search may mean the end of a longer
/// one.
const WHOLE_NUMBER_DIGITS: usize = 9;
/// The length of the needle. No country code or trunk prefix reaches into so few final digits.
const NEEDLE_CHARS: usize = 6;
/// An invalid number with more digits may have too many, and not too few.
const SHORT_DIGITS_MAX: usize = 10;

#[derive(Clone)]
pub(crate) struct RecipientSearch {
    region: Region,
    keys: Vec<String>,
    /// The last four characters of the usual spellings.
    tail: String,
    /// A text that every match contains once it is [`folded`].
    needle: String,
    /// For a partial search: recipients that end with this also match, apart from punctuation.
    suffix: Option<String>,
}

impl RecipientSearch {
    /// A search for a whole recipient or the end of one, such as the last four digits.
    pub(crate) fn new(text: &str, region: Region) -> Self {
        let plain = unpunctuated(text);
        let (normal, suffix) = match Recipient::parse(text, region) {
            Ok(Recipient::Phone(phone))
                if phone.confidence > Confidence::Possible
                    && plain.len() >= WHOLE_NUMBER_DIGITS =>
            {
                (phone.e164, None)
            }
            Ok(Recipient::Email(address)) => (address, None),
            _ => {
                let plain = frozen::canonical(&plain);
                let without_trunk = plain
                    .strip_prefix('0')
                    .filter(|rest| rest.len() >= NEEDLE_CHARS);
                let suffix = without_trunk.unwrap_or(&plain).to_owned();
                (plain, Some(suffix))
            }
        };

        Self {
            region,
            keys: keys(text, region),
            tail: last(&normal, 4),
            needle: last(&folded(&normal), NEEDLE_CHARS),
            suffix,
        }
    }

    /// A search for exactly one recipient.
    pub(crate) fn whole(text: &str, region: Region) -> Self {
        let mut search = Self {
            suffix: None,
            ..Self::new(text, region)
        };
        if let Ok(Recipient::Phone(phone)) = strict::parse(text, region) {
            search.needle = last(&phone.e164, NEEDLE_CHARS);
        }
        search
    }

    /// Whether it also finds the recipients that only end with its text.
    pub(crate) fn is_partial(&self) -> bool {
        self.suffix.is_some()
    }

    /// The normalised forms, such as E.164.
    pub(crate) fn keys(&self) -> &[String] {
        &self.keys
    }

    /// Whether a message's recipient matches. Its `payload` may name the country or region of the
    /// number.
    pub(crate) fn matches(&self, recipient: &str, payload: &str) -> bool {
        if recipient.is_empty() || !folded(recipient).contains(&self.needle) {
            return false;
        }
        if let Some(suffix) = &self.suffix
            && !suffix.is_empty()
            && unpunctuated(recipient).ends_with(suffix)
        {
            return true;
        }

        keys_with_payload(recipient, payload, self.region)
            .iter()
            .any(|key| self.keys.contains(key))
    }

    /// Whether a name that an application chose, such as `customer-01012345678`, contains the
    /// recipient.
    pub(crate) fn occurs_in(&self, name: &str) -> bool {
        let name = folded(name);
        self.keys.iter().any(|key| {
            let national = match super::calling_code(key) {
                Some(code) if key.starts_with('+') => &key[1 + code.len()..],
                _ => key,
            };
            let national = folded(national);
            !national.is_empty()
                && (name == national || (national.len() > NEEDLE_CHARS && name.contains(&national)))
        })
    }

    /// Whether a key or a note has the recipient, or enough of it to complete a masked number.
    pub(crate) fn is_named_in(&self, text: &str) -> bool {
        self.keys.iter().any(|key| super::is_named_in(text, key))
    }

    /// Whether input with this [`clue`] can be the recipient's.
    pub(crate) fn fits_clue(&self, clue: &str) -> bool {
        self.keys.iter().any(|key| match clue.strip_suffix('*') {
            Some(part) => folded(key).contains(part),
            None => folded(key).ends_with(clue),
        })
    }

    pub(crate) fn tail(&self) -> &str {
        &self.tail
    }

    pub(crate) fn needle(&self) -> &str {
        &self.needle
    }

    /// Half-open ranges for the last four characters of a match: the tail, or some of its digits
    /// followed by other characters, as in `56 78` and `5678 (Kim)`. They exclude the plain
    /// spellings of all other numbers.
    pub(crate) fn tail_ranges(&self) -> Vec<[String; 2]> {
        let tail = &self.tail;
        let mut starts = vec![""];
        starts.extend(
            (1..4).flat_map(|from| (from + 1..=4).filter_map(move |to| tail.get(from..to))),
        );

        let mut ranges = vec![[tail.clone(), format!("{tail} ")]];
        for start in starts {
            ranges.push([start.to_owned(), format!("{start}0")]);
            ranges.push([format!("{start}:"), format!("{start}{}", char::MAX)]);
        }
        ranges
    }
}

/// A pattern for the end of a recipient, which tells it from most others without naming it: four
/// characters, and `*` if more may follow, as in a number that has lost digits. Empty if it can be
/// anybody, as with words, extra digits or several numbers.
pub(crate) fn clue(recipient: &str, region: Region) -> String {
    let plain = folded(recipient);
    let has_only_digits = plain.bytes().all(|byte| byte.is_ascii_digit());

    match Recipient::parse(recipient, region) {
        Ok(Recipient::Phone(phone)) if phone.confidence > Confidence::Possible => {
            last(&phone.e164, 4)
        }
        Ok(Recipient::Email(address)) => {
            let mailbox = address.split('@').next().unwrap_or_default();
            last(&folded(mailbox), 4) + "*"
        }
        _ if has_only_digits && (1..=SHORT_DIGITS_MAX).contains(&plain.len()) => {
            last(&plain, 4) + "*"
        }
        _ => String::new(),
    }
}

fn unpunctuated(text: &str) -> String {
    spelling::clean(text).replace(['-', ' ', '(', ')', '.'], "")
}

/// Only the ASCII letters and digits of a text, in lower case.
fn folded(text: &str) -> String {
    spelling::clean(text)
        .chars()
        .filter(char::is_ascii_alphanumeric)
        .map(|letter| letter.to_ascii_lowercase())
        .collect()
}

fn last(text: &str, count: usize) -> String {
    text.chars()
        .skip(text.chars().count().saturating_sub(count))
        .collect()
}
