//! Recipients: phone numbers, email addresses and other ids, in any spelling.
//!
//! `Recipient::parse` validates input. `keys` never fails and decides equality: two spellings name
//! the same recipient if they share a key. An ambiguous spelling has one key per reading, so that
//! an opt-out covers all of them. No error repeats its input.

mod forms;
pub(crate) mod frozen;
mod in_text;
mod payload;
mod phone;
mod plan;
mod region;
mod search;
mod spelling;
pub(crate) mod strict;
#[cfg(test)]
mod tests;

pub(crate) use self::forms::{
    calling_code, for_korean_vendor, for_matching, for_sending, has_country_code,
    region_that_reads, replicated_forms, stored_form,
};
pub(crate) use self::in_text::{is_named_in, masked_by_part, masked_in};
pub(crate) use self::payload::{
    keys_with_payload, may_go_to_korea, number_in_other_region, with_origin, without_origin,
};
pub(crate) use self::phone::{Confidence, Phone};
use self::plan::Origin;
pub(crate) use self::region::Region;
pub(crate) use self::search::{RecipientSearch, clue};

/// Maximum length of a recipient in characters, as in the schema.
const CHARS_MAX: usize = 200;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Recipient {
    Phone(Phone),
    /// An address in lower case, without a display name.
    Email(String),
    /// Any other text, such as a store id. Case-sensitive.
    Id(String),
}

/// Why a text is not a recipient. The message follows a subject, as in "row 3 is empty".
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub(crate) enum RecipientError {
    #[error("is empty")]
    Empty,
    #[error("is longer than {CHARS_MAX} characters")]
    TooLong,
    #[error("is not valid UTF-8")]
    Encoding,
    #[error(
        "is in scientific notation: the spreadsheet has dropped digits. Format the column as text and export it again"
    )]
    DigitsLost,
    #[error("is a masked phone number; use the full number")]
    Masked,
    #[error("is not a valid phone number: it has {0} digits")]
    Length(usize),
    #[error("contains several phone numbers; give each one separately")]
    SeveralNumbers,
    #[error("has a partial or second recipient; write each one in full, separately")]
    Partial,
    #[error("is not a phone number")]
    NotAPhoneNumber,
}

impl Recipient {
    /// Parses a recipient. Numbers without a country code belong to `region`. A number may have a
    /// name or label beside it.
    pub(crate) fn parse(text: &str, region: Region) -> Result<Self, RecipientError> {
        if text.trim().chars().count() > CHARS_MAX {
            return Err(RecipientError::TooLong);
        }
        let clean = spelling::clean(text);
        if clean.is_empty() {
            return Err(RecipientError::Empty);
        }

        if let Some(address) = spelling::email(&clean) {
            return Ok(Self::Email(address));
        }

        let origin = Origin::Region(region);
        let digits = spelling::digits(&clean)?;
        let whole = digits
            .as_ref()
            .and_then(|digits| phone::best(digits, origin));
        if let Some(phone) = &whole
            && phone.confidence > Confidence::Possible
        {
            return Ok(Self::Phone(phone.clone()));
        }

        let mut embedded = phone::find_all(&clean, origin);
        if embedded.len() > 1 {
            return Err(RecipientError::SeveralNumbers);
        }

        match (whole.or(embedded.pop()), digits) {
            (Some(phone), _) => Ok(Self::Phone(phone)),
            (None, Some(digits)) if digits.is_meant_as_phone() => {
                Err(RecipientError::Length(digits.text.len()))
            }
            _ if clean.contains(char::REPLACEMENT_CHARACTER) => Err(RecipientError::Encoding),
            _ => Ok(Self::Id(spelling::id(text))),
        }
    }
}

/// The phone numbers inside a longer text, such as `010-0000-0001 (home) / 010-0000-0002`.
pub(crate) fn find_phones(text: &str, region: Region) -> Vec<Phone> {
    phone::find_all(&spelling::clean(text), Origin::Region(region))
}

/// Whether a text is a toll-free number of the region, such as a Korean 080 number.
pub(crate) fn is_toll_free(text: &str, region: Region) -> bool {
    let Ok(Recipient::Phone(phone)) = Recipient::parse(text, region) else {
        return false;
    };
    // Ordinary Korean numbers must not load the numbering plans.
    if let Some(national) = phone.e164.strip_prefix("+82") {
        return national.starts_with("80");
    }
    let plan = Origin::Region(region).plan();
    plan.is_some_and(|plan| plan.is_toll_free(&phone.e164))
}

/// The keys of a recipient, the most likely reading first. Never empty. The key of a phone number
/// is its E.164 form.
pub(crate) fn keys(text: &str, region: Region) -> Vec<String> {
    keys_in_country(text, region, None)
}

/// Whether any reading of a recipient is a Korean number.
pub(crate) fn may_be_korean(text: &str, region: Region) -> bool {
    keys(text, region).iter().any(|key| key.starts_with("+82"))
}

/// Like [`keys`], for a message whose payload may have a `country`.
pub(crate) fn keys_in_country(text: &str, region: Region, country: Option<&str>) -> Vec<String> {
    let clean = spelling::clean(text);
    let mut keys = Vec::from_iter(spelling::email(&clean));

    if keys.is_empty() {
        let origin = country
            .and_then(Origin::from_calling_code)
            .unwrap_or(Origin::Region(region));
        let named = country
            .and_then(|country| country.parse().ok())
            .map(Origin::Region);
        for origin in [origin].into_iter().chain(named) {
            keys.extend(phone::all_readings(&clean, origin));
        }

        // Whatever release 0.1.0 matched still matches, in every region.
        let old_forms = frozen::forms(text, country);
        keys.extend(old_forms.iter().map(|form| frozen_key(form)));

        if clean.contains('@') {
            let words = clean.split(|c: char| c.is_whitespace() || ",;()<>[]:/|?".contains(c));
            keys.extend(words.filter_map(spelling::email));
        }
    }

    let mut seen = std::collections::BTreeSet::new();
    keys.retain(|key| seen.insert(key.clone()));
    keys
}

/// Converts a canonical form of release 0.1.0, in which a leading 0 means Korea, to a key.
fn frozen_key(form: &str) -> String {
    let is_number =
        form.len() >= phone::DIGITS_MIN && form.bytes().all(|byte| byte.is_ascii_digit());
    if !is_number {
        return spelling::id(form);
    }

    match form.strip_prefix('0') {
        Some(national) => format!("+82{national}"),
        None => format!("+{form}"),
    }
}
