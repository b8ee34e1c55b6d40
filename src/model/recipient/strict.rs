//! The stricter reading for opt-outs, where a text that is only partly understood leaves a customer
//! unprotected.

use super::{Confidence, Phone, Recipient, RecipientError, Region, find_phones, spelling};
use crate::base::text::pattern::is_match;

/// This many digits beside a phone number may be a second, mistyped one.
const LEFTOVER_DIGITS: usize = 7;
/// The maximum number of words in one phone number, as in `+33 6 12 34 56 78`.
const GROUPS_MAX: usize = 6;

/// Like [`Recipient::parse`], but refuses abbreviated numbers, and ids that look like a damaged
/// number.
pub(crate) fn parse(text: &str, region: Region) -> Result<Recipient, RecipientError> {
    let parsed = Recipient::parse(text, region);

    // Fast path for nearly every row of a large list.
    if text.starts_with("010")
        && text.len() <= 13
        && text
            .bytes()
            .all(|byte| byte.is_ascii_digit() || byte == b'-')
    {
        return parsed;
    }

    let clean = spelling::clean(text);
    match parsed {
        Ok(_) if region == Region::KOREA && is_mangled_mobile(&clean) => {
            Err(RecipientError::NotAPhoneNumber)
        }
        Ok(Recipient::Id(_))
            if !clean.contains('@') && (resembles_phone(&clean) || has_damaged_phone(&clean)) =>
        {
            Err(RecipientError::NotAPhoneNumber)
        }
        Ok(Recipient::Phone(phone))
            if clean.contains('@') || has_leftover(&clean, std::slice::from_ref(&phone)) =>
        {
            Err(RecipientError::Partial)
        }
        Err(RecipientError::SeveralNumbers) if has_leftover(&clean, &find_phones(text, region)) => {
            Err(RecipientError::Partial)
        }
        parsed => parsed,
    }
}

pub(crate) fn is_numeric(text: &str) -> bool {
    spelling::clean(text)
        .chars()
        .all(|character| character.is_ascii_digit() || "+-()., ".contains(character))
}

/// Removes each run of numeric words in which some are a phone number only together, and returns
/// those runs.
pub(crate) fn take_split_numbers(words: &mut Vec<String>, region: Region) -> Vec<String> {
    let confidence = |text: &str| match parse(text, region) {
        Ok(Recipient::Phone(phone)) => Some(phone.confidence),
        _ => None,
    };
    let is_phone = |text: &String| confidence(text) > Some(Confidence::Possible);
    let is_part = |word: &String| is_numeric(word) && confidence(word) != Some(Confidence::Certain);
    let is_number = |parts: &[String]| {
        // Words of equal length are more likely a series of ids, such as 1588 1589.
        let is_series =
            !parts[0].starts_with('+') && parts.iter().all(|part| part.len() == parts[0].len());
        let is_list = !parts[0].starts_with(['0', '+']) && parts.iter().any(is_phone);
        !is_series && !is_list && is_phone(&parts.join(" "))
    };

    let mut kept = Vec::new();
    let mut split = Vec::new();
    for run in words.chunk_by(|word, next| is_part(word) && is_part(next)) {
        if (2..=GROUPS_MAX).any(|length| run.windows(length).any(is_number)) {
            split.push(run.join(" "));
        } else {
            kept.extend_from_slice(run);
        }
    }

    *words = kept;
    split
}

/// Whether a text is a Korean mobile number without its 010, or with a doubled or wrong prefix.
fn is_mangled_mobile(clean: &str) -> bool {
    is_match!(
        r"^[2-9]\d{3}[-. ]\d{4}$|^(\+?82\W*82\W*0?|00|\+)10\W?\d{4}\W?\d{4}$",
        clean
    )
}

/// Whether a text has a shortened or encoded number beside a name or label.
fn has_damaged_phone(clean: &str) -> bool {
    is_match!(
        r"(^|[^-\w])01\d-\d+-\d|\d[.,]\d+E\+\d|%2[Bb]\d{7}|[가-힣]: ?\d{9}",
        clean
    )
}

pub(crate) fn is_date(text: &str) -> bool {
    text.contains(['-', '.', '/'])
        && is_match!(
            r"^((19|20)\d\d[-./] ?\d\d?[-./] ?\d\d?|\d\d?[-./]\d\d?[-./](19|20)?\d\d)\.?([ T]\D{0,4}\d\d?:[\d:.+Z]+( [AP]M)?)?$",
            text
        )
}

/// Whether a text has a mistyped or partial number, one that is attached to a word, or half of
/// `1,01E+09` after a split at the comma.
pub(crate) fn resembles_phone(text: &str) -> bool {
    is_match!(
        r"(^|[^-\da-f])([0Oo][\dOol]{1,3}[-. ][\dOol*]{3,4}[-. ][\dOol*]{3}|[0Oo]1[0Oo]\d{7})|^\d+E\+\d\d$|^\d{3,4}[- ]\d{4}$|^(?i:tel|hp|phone)\W?\d{7}",
        text
    )
}

/// Whether a text has digits beyond the `found` numbers that may be a second, abbreviated number.
pub(crate) fn has_leftover(text: &str, found: &[Phone]) -> bool {
    let words = text
        .split([' ', '(', ')', ','])
        .filter(|word| !is_date(word));
    let digits: usize = words
        .map(|word| word.matches(char::is_numeric).count())
        .sum();
    let explained: usize = found.iter().map(|phone| phone.e164.len() - 1).sum();

    digits >= explained + LEFTOVER_DIGITS
        || is_match!(
            r"(-\d{4}|\d{9}) ?[/~,] ?(\d{3,4}-)?\d{1,4}($|[/,)]| \D)",
            text
        )
        || is_match!(
            r"\d{4} ?(~ ?\d|\(\d{4}\)|(또는|및|or|and|&) ?\d{4}($|[^-\d]))",
            text
        )
}
