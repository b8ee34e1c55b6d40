//! Finds the E.164 numbers that a string of digits can mean.
//!
//! Digits can have several *readings*: as a national number, as an international one after an exit
//! code, or as either after a spreadsheet has removed the leading `0` or `+`. The numbering plans
//! rank the readings by validity. Sending uses only the best one, and an opt-out covers all that
//! remain. Common Korean spellings are recognised first, without loading any plan.

use std::cmp::Reverse;
use std::ops::Range;

use super::plan::{Origin, Plan, Validity};
use super::spelling::{self, Digits};

/// Fewer digits are an id, unless the numbering plan assigns such numbers.
pub(super) const DIGITS_MIN: usize = 7;
/// E.164 allows 15 digits, and vendors' fields hold 16.
const DIGITS_MAX: usize = 16;
/// The maximum number of digit groups in one number, as in `00 33 (0) 6 00 00 00 01`.
const GROUPS_MAX: usize = 8;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Phone {
    /// The number, such as `+821000000001`.
    pub e164: String,
    pub confidence: Confidence,
}

/// How sure it is that a text is a phone number and not, for example, a member id.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Confidence {
    /// The length is plausible, but the number is unassigned, or foreign and without a `+`.
    Possible,
    /// Bare digits that form an assigned number of the region, such as `1000000001`.
    Likely,
    /// Written as a phone number: with `+`, a leading 0 or in groups.
    Certain,
}

/// One number that some digits can mean.
struct Reading {
    e164: String,
    validity: Validity,
    /// Whether the reading assumes that a foreign number has lost its `+`.
    is_guess: bool,
}

/// The most likely reading, if it is a plausible phone number.
pub(super) fn best(digits: &Digits, origin: Origin) -> Option<Phone> {
    let Reading {
        e164,
        validity,
        is_guess,
    } = readings(digits, origin).into_iter().next()?;

    let has_prefix = digits.has_plus || digits.text.starts_with('0');
    let is_international = digits.has_plus || digits.text.starts_with("00");
    let is_long_enough = (9..=DIGITS_MAX).contains(&digits.text.len());

    let confidence = match validity {
        Validity::Assigned if is_guess => Confidence::Possible,
        Validity::Assigned if has_prefix || digits.is_grouped => Confidence::Certain,
        Validity::Assigned => Confidence::Likely,
        Validity::WellFormed if has_prefix => Confidence::Certain,
        _ if has_prefix && (!is_international || e164.starts_with("+82")) => return None,
        _ if is_long_enough => Confidence::Possible,
        _ => return None,
    };
    Some(Phone { e164, confidence })
}

/// Every number that a text may mean or contain, the most likely one first.
pub(super) fn all_readings(clean: &str, origin: Origin) -> Vec<String> {
    let whole = match spelling::digits(clean) {
        Ok(Some(digits)) => readings(&digits, origin),
        _ => Vec::new(),
    };

    let is_one_number = whole
        .first()
        .is_some_and(|reading| reading.validity == Validity::Assigned);
    let embedded = match clean.split_once([',', ';', '~', '/']) {
        _ if !is_one_number => find_all(clean, origin),
        // An extension, or the last digit of a second number, can look like part of a longer
        // number.
        Some((first, _)) => find_all(first, origin),
        None => Vec::new(),
    };

    let mut numbers: Vec<String> = embedded
        .into_iter()
        .map(|phone| phone.e164)
        .chain(whole.into_iter().map(|reading| reading.e164))
        .collect();

    // A list that is split into columns leaves a Korean mobile number without its 010.
    let is_mobile_tail =
        origin.is_korea() && clean.len() == 8 && matches!(clean.parse(), Ok(20_000_000_u32..));
    if is_mobile_tail {
        numbers.push(format!("+8210{clean}"));
    }
    numbers
}

/// The numbers among other words. Digits that are part of an id, as in `store-01000000001`, are
/// ignored.
pub(super) fn find_all(clean: &str, origin: Origin) -> Vec<Phone> {
    let groups = digit_groups(clean);

    // From each group of digits, take the longest run of groups that is a number.
    let mut phones = Vec::new();
    let mut first = 0;
    while first < groups.len() {
        for last in (first..groups.len().min(first + GROUPS_MAX)).rev() {
            if let Some(phone) = phone_at(clean, groups[first].start..groups[last].end, origin) {
                phones.push(phone);
                first = last;
                break;
            }
        }
        first += 1;
    }
    phones
}

/// The number in `span`, unless the text around it shows that its digits are something else.
fn phone_at(clean: &str, span: Range<usize>, origin: Origin) -> Option<Phone> {
    let before = &clean[..span.start];
    let after = &clean[span.end..];

    let joins = |character: char| character.is_ascii_alphanumeric() || "_@".contains(character);
    let has_extension = ["x", "X", "ext"]
        .iter()
        .any(|label| after.starts_with(label))
        || after
            .trim_start_matches('-')
            .trim_end_matches(|c: char| !c.is_ascii_alphanumeric())
            .parse::<u8>()
            .is_ok();
    let is_joined = before.trim_end_matches('-').ends_with(joins)
        || (after.trim_start_matches('-').starts_with(joins) && !has_extension);
    // Only a Korean mobile number in groups is unmistakable inside a word.
    if is_joined && !(clean[span.clone()].starts_with("010-") && span.len() == 13) {
        return None;
    }

    let mut digits = spelling::digits(&clean[span]).ok()??;
    digits.has_plus = before.trim_end_matches([' ', '(']).ends_with('+');

    // The rest of a truncated international number is not a national one.
    let lead = before.trim_end_matches([' ', '-', '(']);
    let before_code = lead.trim_end_matches(|c: char| c.is_ascii_digit());
    if before_code.ends_with('+') && (1..=3).contains(&(lead.len() - before_code.len())) {
        return None;
    }
    if digits.text.len() < DIGITS_MIN {
        return None;
    }

    // Bare digits count only as a word of their own: `user:1000000001` is an id.
    let is_word = !before.ends_with([':', '#', '/', '.', '=']) && digits.text.len() > 8;
    let required = if is_word {
        Confidence::Likely
    } else {
        Confidence::Certain
    };
    best(&digits, origin).filter(|phone| phone.confidence >= required)
}

pub(super) fn digit_groups(text: &str) -> Vec<Range<usize>> {
    let mut groups: Vec<Range<usize>> = Vec::new();
    for (at, _) in text.match_indices(|character: char| character.is_ascii_digit()) {
        match groups.last_mut() {
            Some(group) if group.end == at => group.end += 1,
            _ => groups.push(at..at + 1),
        }
    }
    groups
}

/// The plausible readings of some digits, the most likely one first.
fn readings(digits: &Digits, origin: Origin) -> Vec<Reading> {
    let text = digits.text.as_str();
    if let Some(reading) = ordinary_korean(digits, origin) {
        return vec![reading];
    }

    // `+082` is a padded calling code, but `+010` is a national number with a stray plus.
    if digits.has_plus && (!text.starts_with('0') || text.starts_with("082")) {
        return international(text.trim_start_matches('0'));
    }
    if text.len() < DIGITS_MIN && origin.is_korea() {
        return Vec::new();
    }
    let Some(plan) = origin.plan() else {
        return Vec::new();
    };

    let dialled = [plan.strip_exit_code(text), text.strip_prefix("00")];
    let mut readings: Vec<Reading> = dialled
        .into_iter()
        .flatten()
        .flat_map(international)
        .collect();
    readings.extend(national(&plan, text));
    if !text.starts_with('0') {
        // A spreadsheet removes a leading + as well as leading zeros.
        let is_guess = !text.starts_with(&plan.calling_code().to_string());
        readings.extend(international(text).into_iter().map(|reading| Reading {
            is_guess,
            ..reading
        }));
        let with_zero = national(&plan, &format!("0{text}")).into_iter();
        readings.extend(with_zero.filter(|reading| reading.validity == Validity::Assigned));
    }

    readings.sort_by_key(|reading| (Reverse(reading.validity), reading.is_guess));
    let required = match readings.first() {
        _ if text.len() < DIGITS_MIN => Validity::Assigned,
        Some(best) => best.validity.min(Validity::WellFormed),
        None => Validity::Unknown,
    };
    readings.retain(|reading| reading.validity >= required);
    readings
}

/// Reads the common spellings of Korean numbers, which need no metadata. Any number that release
/// 0.1.0 sent to counts as assigned.
fn ordinary_korean(digits: &Digits, origin: Origin) -> Option<Reading> {
    let text = digits.text.as_str();
    let national = match text.as_bytes() {
        [b'8', b'2', ..] if digits.has_plus => text[2..].trim_start_matches('0'),
        _ if digits.has_plus || !origin.is_korea() => return None,
        [b'0', b'8', b'1'..=b'8', ..] if text.len() > 11 => return None, // a carrier code
        [b'0', b'1'..=b'9', ..] => &text[1..],
        [b'1', b'0', ..] if text.len() == 10 => text,
        [b'8', b'2', b'1', b'0', ..] => &text[2..],
        _ => return None,
    };

    let lengths = if national.starts_with("10") {
        10..=10
    } else {
        8..=11
    };
    let is_overlong = digits.has_suffix && !national.starts_with("10") && national.len() > 8;
    let validity = if lengths.contains(&national.len()) && !is_overlong {
        Validity::Assigned
    } else {
        Validity::Unknown
    };

    Some(Reading {
        e164: format!("+82{national}"),
        validity,
        is_guess: false,
    })
}

/// Reads digits that begin with a calling code.
fn international(digits: &str) -> Vec<Reading> {
    if digits.starts_with('0') {
        return Vec::new();
    }

    let with_code_of = |length| {
        let (code, rest) = digits.split_at_checked(length)?;
        let plan = Origin::CallingCode(code.parse().ok()?).plan()?;
        Some(national(&plan, rest))
    };
    (1..=3).find_map(with_code_of).unwrap_or_default()
}

/// Reads digits as a national number, and keeps the readings that fit the plan best.
fn national(plan: &Plan, digits: &str) -> Vec<Reading> {
    let read = |number: &String| Reading {
        e164: format!("+{}{number}", plan.calling_code()),
        validity: plan.validity(number),
        is_guess: false,
    };
    let mut readings: Vec<Reading> = plan.national_numbers(digits).iter().map(read).collect();

    let best = readings.iter().map(|reading| reading.validity).max();
    readings.retain(|reading| Some(reading.validity) == best);
    readings
}
