//! Masks phone numbers inside a key or a note.

use std::ops::Range;

use regex_lite::Captures;

use super::phone::digit_groups;
use super::{Confidence, Recipient, Region, calling_code, spelling};
use crate::base::text::pattern::regex;

/// A shorter run of digits is taken for no number, unless it is the message's own recipient.
const DIGITS_MIN: usize = 9;
/// A shorter recipient would also match by chance.
const OWN_CHARS_MIN: usize = 7;
/// So many digits in a row can be a number that is joined to a date.
const RUN_MIN: usize = 13;
const GROUPS_MAX: usize = 5;
const YEARS: Range<u32> = 2020..2100;

/// Masks `own`, a message's recipient, in any spelling, and whatever else is written as a phone
/// number. `own` is empty if it is not known, and bare digits that can be a number then count too.
pub(crate) fn masked_in(text: &str, own: &str, region: Region) -> String {
    if text.is_ascii() {
        return mask(text, own, region);
    }

    // Full-width digits, other dashes and invisible characters must not hide a number.
    let clean = spelling::clean(text);
    let masked = mask(&clean, own, region);
    if masked == clean {
        mask(text, own, region)
    } else {
        masked
    }
}

fn mask(text: &str, own: &str, region: Region) -> String {
    let mut text = text.to_owned();
    let mut numbers = Vec::new();

    match Recipient::parse(own, region) {
        Ok(Recipient::Phone(phone)) => numbers.push(national(&phone.e164).to_owned()),
        Ok(Recipient::Email(address)) => text = text.replace(&address, "****"),
        _ => {}
    }
    if own.chars().count() >= OWN_CHARS_MIN {
        let digits = own.replace(is_separator, "");
        if digits.bytes().all(|byte| byte.is_ascii_digit()) {
            numbers.push(digits.trim_start_matches('0').to_owned());
        } else if numbers.is_empty() {
            text = text.replace(own, "****");
        }
    }

    let own_numbers = numbers.clone();
    let least = if own.is_empty() {
        Confidence::Likely
    } else {
        Confidence::Certain
    };
    numbers.extend(numbers_in(&text, least, region));
    if own.is_empty() {
        let runs = digit_groups(&text)
            .into_iter()
            .filter(|run| run.len() >= RUN_MIN);
        numbers.extend(runs.map(|run| text[run].to_owned()));
    }

    for number in numbers.iter().filter(|one| one.len() + 1 >= OWN_CHARS_MIN) {
        let mask = format!("{}****{}", &number[..2], &number[number.len() - 2..]);
        while let Some(span) = find(&text, number) {
            text.replace_range(span, &mask);
        }
    }

    // The mask shows how a number begins, so its other digits would complete it.
    let ends = if own.is_empty() {
        local_numbers(&text)
    } else {
        own_numbers.iter().flat_map(|own| ends_of(own)).collect()
    };
    for end in ends {
        while let Some(span) = find(&text, &end) {
            text.replace_range(span, &format!("****{}", &end[end.len() - 2..]));
        }
    }
    text
}

/// A number without its first digits, the longest end first.
fn ends_of(number: &str) -> Vec<String> {
    let lengths = (OWN_CHARS_MIN..number.len()).rev();
    Vec::from_iter(lengths.map(|length| number[number.len() - length..].to_owned()))
}

/// The digits of whatever is written like a number without its prefix, as `5551-0003` is. A year
/// with a serial number does not count.
fn local_numbers(text: &str) -> Vec<String> {
    let mut numbers = Vec::new();
    for word in text.split(|character: char| !character.is_ascii_digit() && character != '-') {
        if let Some((first, last)) = word.trim_matches('-').split_once('-')
            && [first, last].map(str::len) == [4, 4]
            && !last.contains('-')
            && !first.parse().is_ok_and(|year| YEARS.contains(&year))
        {
            numbers.push(format!("{first}{last}"));
        }
    }
    numbers
}

/// Whether a text has `own`, a recipient, or enough of its last digits to complete a masked number.
pub(crate) fn is_named_in(text: &str, own: &str) -> bool {
    let (text, own) = (spelling::clean(text), spelling::clean(own));
    let digits: String = own.chars().filter(char::is_ascii_digit).collect();
    if own.contains('@') || digits.len() < OWN_CHARS_MIN {
        return own.len() >= OWN_CHARS_MIN && text.to_lowercase().contains(&own.to_lowercase());
    }
    find(&text, &digits[digits.len() - OWN_CHARS_MIN..]).is_some()
}

/// Masks all that [`is_named_in`] can have found, for a recipient of which only `part` is still
/// known: each address, and each long sequence of digits that has `part`.
pub(crate) fn masked_by_part(text: &str, part: &str) -> String {
    let candidate = regex!(r"[\w.+-]+@[\w.-]+|\d(?:[ .()_/:-]*\d){6,}");

    let clean = spelling::clean(text);
    let masked = candidate.replace_all(&clean, |found: &Captures<'_>| {
        let found = &found[0];
        let plain: String = found.chars().filter(char::is_ascii_alphanumeric).collect();
        if !plain.to_lowercase().contains(part) {
            found.to_owned()
        } else if found.contains('@') {
            "****".into()
        } else {
            format!("{}****{}", serial_before(found), &plain[plain.len() - 2..])
        }
    });

    if masked == clean {
        text.to_owned()
    } else {
        masked.into_owned()
    }
}

/// What precedes a whole number and is too short to be one, as `1842:` in `1842:01022225678`.
fn serial_before(digits: &str) -> &str {
    let before = digits.trim_end_matches(|character: char| character.is_ascii_digit());
    let is_short = before.chars().filter(char::is_ascii_digit).count() < OWN_CHARS_MIN;
    let is_whole = digits.len() - before.len() > DIGITS_MIN;
    if is_short && is_whole { before } else { "" }
}

fn is_separator(character: char) -> bool {
    " -.()_/".contains(character)
}

/// A number without its country code.
fn national(e164: &str) -> &str {
    &e164[1 + calling_code(e164).map_or(0, str::len)..]
}

/// The national form of each number that consists of whole groups of digits.
fn numbers_in(text: &str, least: Confidence, region: Region) -> Vec<String> {
    let groups = digit_groups(text);
    let mut numbers = Vec::new();

    for (index, first) in groups.iter().enumerate() {
        let start = first.start - usize::from(text[..first.start].ends_with('+'));
        for last in groups[index..].iter().take(GROUPS_MAX) {
            let digits = text[first.start..last.end].replace(is_separator, "");
            if digits.len() >= DIGITS_MIN
                && digits.bytes().all(|byte| byte.is_ascii_digit())
                && let Ok(Recipient::Phone(phone)) =
                    Recipient::parse(&text[start..last.end].replace(is_separator, "-"), region)
                && phone.confidence >= least
            {
                numbers.push(national(&phone.e164).to_owned());
            }
        }
    }
    numbers
}

/// The first place with these digits, which separators may divide.
fn find(text: &str, digits: &str) -> Option<Range<usize>> {
    text.match_indices(&digits[..1]).find_map(|(start, _)| {
        let mut rest = text[start..]
            .char_indices()
            .filter(|(_, character)| !is_separator(*character) && *character != ':');

        let mut end = start;
        for digit in digits.chars() {
            let (offset, _) = rest.next().filter(|(_, found)| *found == digit)?;
            end = start + offset + 1;
        }
        Some(start..end)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_serial_before_an_erased_number_stays() {
        for (key, expected) in [
            ("ORDER:1842:01022225678", "ORDER:1842:****78"),
            ("REJ2-01022225678", "REJ2-****78"),
            ("K:010:2222:5678", "K:****78"),
            ("K:010-22225678", "K:****78"),
            ("K:2222-5678:202701051430", "K:****30"),
        ] {
            assert_eq!(masked_by_part(key, ""), expected);
        }
    }

    #[test]
    fn numbers_are_masked_and_other_digits_stay() {
        let own = "010-2222-5678";
        for (text, own, expected) in [
            ("ORDER:01022225678", own, "ORDER:010****78"),
            ("2027010501022225678", own, "20270105010****78"),
            ("고객 +82 10 2222 5678에게", own, "고객 +82 10****78에게"),
            ("her son: 010.3333.4444", own, "her son: 010****44"),
            ("010/2222/5678 010–3333–4444", own, "010****78 010****44"),
            ("K:０１０－２２２２－５６７８", own, "K:010****78"),
            (
                "K:010:2222:5678 010\u{200b}3333\u{a0}4444",
                own,
                "K:010****78 010****44",
            ),
            ("（１호점）", own, "（１호점）"),
            ("2027010501022225678", "", "20****78"),
            ("2027/01/05 14:30", "", "2027/01/05 14:30"),
            ("u01022225678:1", "", "u010****78:1"),
            ("WELCOME:010-2222-567", "010-2222-567", "WELCOME:010****67"),
            ("mail:kim@example.com", "Kim@example.com", "mail:****"),
            ("W:2222-5678", own, "W:****78"),
            ("W:22225678:1", own, "W:****78:1"),
            ("W:2222-5678", "", "W:****78"),
            ("W:3333-5678", own, "W:3333-5678"),
            ("ORD-2027-0042", "", "ORD-2027-0042"),
            ("ORD-20270105-0001234", own, "ORD-20270105-0001234"),
            ("ORDER:1000000001", own, "ORDER:1000000001"),
            ("2027-01-05 14:30", "", "2027-01-05 14:30"),
            ("K:0000000", "0000000", "K:0000000"),
        ] {
            assert_eq!(masked_in(text, own, Region::KOREA), expected);
        }
    }
}
