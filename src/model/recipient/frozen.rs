//! The number rules of release 0.1.0, and the format that Korean vendors accept. No error repeats a
//! number.
//!
//! **[`in_country`] and its helpers are frozen.** Stored fingerprints of version 3 depend on their
//! exact output, and so does the guarantee that old opt-outs still match. New spellings belong in
//! [`crate::model::recipient`].

use serde_json::Value;

/// E.164 allows 15 digits, and vendors' fields hold 16.
const DIGITS_MAX: usize = 16;
/// Anything shorter is an id or a special number, not a subscriber's number.
const SUBSCRIBER_DIGITS_MIN: usize = 7;
/// Allows special numbers such as 112.
const DIGITS_MIN: usize = 3;
const RECIPIENT_LABEL: &str = "recipient: ";

/// The form in which recipients are compared: `01012345678` in Korea, `12125550100` elsewhere.
/// Other text is unchanged.
pub(crate) fn canonical(text: &str) -> String {
    in_country(text, None)
}

/// The forms under which an opt-out may be stored: with and without the payload's `country`.
pub(crate) fn forms(text: &str, country: Option<&str>) -> Vec<String> {
    let mut forms = vec![canonical(text), in_country(text, country)];
    forms.dedup();
    forms
}

/// Like [`canonical`], but a number without a country code belongs to the payload's `country`.
pub(crate) fn in_country(text: &str, country: Option<&str>) -> String {
    let Some(digits) = digits_of(text) else {
        return text.to_owned();
    };

    let number = match (
        digits
            .strip_prefix('+')
            .or_else(|| digits.strip_prefix("00")),
        abroad(country),
    ) {
        (Some(number), _) => number.to_owned(),
        (None, Some(country)) => format!("{country}{digits}"),
        // Many lists omit the +, and spreadsheets drop the leading 0 of a mobile number.
        (None, None) => {
            let korean = digits
                .strip_prefix("82")
                .or(digits.strip_prefix("10").and(Some(digits.as_str())));
            let rest = korean
                .map(|rest| rest.trim_start_matches('0'))
                .filter(|rest| is_korean(rest));
            return rest.map_or(digits.clone(), |rest| format!("0{rest}"));
        }
    };

    if let Some(rest) = number.strip_prefix("82") {
        return format!("0{}", rest.trim_start_matches('0'));
    }

    // The trunk prefix 0 is often left in. In Italy it is part of the number.
    match number.split_at(calling_code(&number).len()) {
        ("39", _) => number,
        (code, national) => format!("{code}{}", national.trim_start_matches('0')),
    }
}

/// The digits of a phone number, and its `+`, if the text is one.
fn digits_of(text: &str) -> Option<String> {
    let text = text.trim_start_matches("tel:");
    if text
        .chars()
        .any(|c| (c.is_alphabetic() && !c.is_numeric()) || "@_#:".contains(c))
    {
        return None;
    }

    let plain = |c: char| match c {
        // as Korean keyboards write them
        '\u{ff10}'..='\u{ff19}' => char::from_digit(u32::from(c) - 0xff10, 10),
        '0'..='9' | '+' => Some(c),
        _ => None,
    };
    let digits: String = text.chars().filter_map(plain).collect();
    (digits.len() >= SUBSCRIBER_DIGITS_MIN).then_some(digits)
}

/// Whether this may be a Korean number without its 0: areas 2 to 6, services 5, 7 and 8, or mobile
/// prefixes 10, 11 and 16 to 19.
fn is_korean(rest: &str) -> bool {
    // 02-123-4567 to 0505-1234-5678
    (8..=11).contains(&rest.len())
        && match rest.as_bytes() {
            [b'2'..=b'8', ..] => true,
            [b'1', second, ..] => matches!(second, b'0' | b'1' | b'6'..=b'9'),
            _ => false,
        }
}

/// Whether a text is a calling code, or 1 with an area code. No calling code is a prefix of
/// another.
fn is_calling_code(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_digit())
        && match text.len() {
            1 => matches!(text, "1" | "7"),
            2 | 3 => !text.starts_with('0') && calling_code(&format!("{text}0")) == text,
            4 => text.starts_with('1'),
            _ => false,
        }
}

/// The calling code that starts an international number. 1 and 7 have one digit, `TWO` two, and all
/// others three (ITU-T E.164).
fn calling_code(digits: &str) -> &str {
    const TWO: &[&str] = &[
        "20", "27", "30", "31", "32", "33", "34", "36", "39", "40", "41", "43", "44", "45", "46",
        "47", "48", "49", "51", "52", "53", "54", "55", "56", "57", "58", "60", "61", "62", "63",
        "64", "65", "66", "81", "82", "84", "86", "90", "91", "92", "93", "94", "95", "98",
    ];

    let length = match digits.as_bytes().first() {
        Some(b'1' | b'7') => 1,
        _ if digits.get(..2).is_some_and(|two| TWO.contains(&two)) => 2,
        _ => 3,
    };
    digits.get(..length).unwrap_or(digits)
}

/// A registered sender number.
pub(crate) fn sender(text: &str) -> Result<String, String> {
    digits(&domestic(&without_marks(text))).map_err(|why| format!("from: {why}"))
}

/// A recipient in the vendor's format. A foreign number loses its calling code, which the payload's
/// `country` gives, but keeps a leading 0, which is part of the number in some countries.
pub(crate) fn recipient(text: &str, country: Option<&str>) -> Result<String, String> {
    parse_recipient(text, country).map_err(|why| format!("{RECIPIENT_LABEL}{why}"))
}

/// An error of [`recipient`] without the field name, for callers that name the field themselves.
pub(crate) fn without_label(error: &str) -> &str {
    error.strip_prefix(RECIPIENT_LABEL).unwrap_or(error)
}

fn parse_recipient(text: &str, country: Option<&str>) -> Result<String, String> {
    let plain = without_marks(text);
    let Some(country) = abroad(country) else {
        let number = domestic(&plain);
        if let Some(foreign) = number
            .strip_prefix('+')
            .or_else(|| number.strip_prefix("00"))
        {
            let number = digits(foreign)?;
            let code = calling_code(&number);
            return Err(format!(
                "is a foreign number; put \"country\": \"{code}\" into the payload"
            ));
        }

        let number = digits(&number)?;
        return match number.len() {
            _ if !number.starts_with('0') => Err(
                "does not begin with 0, as Korean numbers do (spreadsheets often \
                drop it); a foreign number needs \"country\" in the payload"
                    .into(),
            ),
            length if number.starts_with("010") && length != 11 => Err(format!(
                "has {length} digits; numbers that begin with 010 have 11"
            )),
            9..=12 => Ok(number),
            length => Err(format!(
                "has {length} digits; numbers in Korea have 9 to 12"
            )),
        };
    };

    if country.starts_with("82") || !is_calling_code(country) {
        return Err("needs a calling code as \"country\" in the payload, such as 1 or 81".into());
    }

    let national = match plain.strip_prefix('+').or_else(|| plain.strip_prefix("00")) {
        None => plain.as_str(),
        Some(rest) => rest
            .strip_prefix(country)
            .ok_or("is not in the payload's \"country\"")?,
    };
    digits(national)
}

/// Checks that the text is a plausible phone number, in any spelling.
pub(crate) fn check(text: &str) -> Result<(), String> {
    let number = canonical(text);

    // A canonical number without a leading 0 starts with a foreign calling code.
    let is_foreign = number.len() >= 9
        && number.len() <= DIGITS_MAX
        && number.bytes().all(|byte| byte.is_ascii_digit());
    if is_foreign && !number.starts_with('0') {
        return Ok(());
    }
    parse_recipient(&number, None).map(drop)
}

/// A recipient as `enqueue` stores it, in one form per number: domestic, or with `+` and the
/// calling code.
pub(crate) fn stored(text: &str, country: Option<&str>) -> Result<String, String> {
    let number = recipient(text, country)?;
    Ok(match abroad(country) {
        None => number,
        Some(country) => format!("+{country}{number}"),
    })
}

/// The `country` of a payload. Most payloads lack the word, and are not parsed.
pub(crate) fn country(payload: &str) -> Option<String> {
    // JSON may write any letter as an escape.
    if !payload.contains("\"country\"") && !payload.contains("\\u") {
        return None;
    }

    let payload: Value = serde_json::from_str(payload).ok()?;
    payload
        .get("country")
        .and_then(Value::as_str)
        .map(str::to_owned)
}

/// The calling code without `+`, unless it is Korea's own.
pub(crate) fn abroad(country: Option<&str>) -> Option<&str> {
    country
        .map(|country| country.trim_start_matches('+'))
        .filter(|country| *country != "82")
}

fn without_marks(text: &str) -> String {
    text.chars()
        .filter(|character| !matches!(character, '-' | ' ' | '(' | ')' | '.'))
        .collect()
}

/// `+82 10…` and `0082 (0)10…` become `010…`.
fn domestic(plain: &str) -> String {
    match plain
        .strip_prefix("+82")
        .or_else(|| plain.strip_prefix("0082"))
    {
        Some(rest) => format!("0{}", rest.trim_start_matches('0')),
        None => plain.to_owned(),
    }
}

fn digits(number: &str) -> Result<String, String> {
    let length = number.chars().count();
    if !number.bytes().all(|byte| byte.is_ascii_digit()) {
        return Err("is not a phone number: it contains characters other than digits".into());
    }
    if !(DIGITS_MIN..=DIGITS_MAX).contains(&length) {
        return Err(format!(
            "has {length} digits; it needs {DIGITS_MIN} to {DIGITS_MAX}"
        ));
    }
    Ok(number.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_that_nobody_can_have_is_noticed() {
        for text in [
            "010-1234-5678",
            "1012345678",
            "+82 10 1234 5678",
            "02-123-4567",
            "+1 212 555 0100",
            "0505-1234-5678",
        ] {
            assert_eq!(check(text), Ok(()), "{text}");
        }
        for text in [
            "abc",
            "phone",
            "010-12",
            "010-9999-000",
            "010-9999-00000",
            "5678",
            "",
        ] {
            assert!(check(text).is_err(), "{text}");
        }
    }

    #[test]
    fn every_way_of_writing_a_domestic_number_is_one() {
        for text in [
            "01000000001",
            "010-0000-0001",
            " 010 0000 0001 ",
            "+82 10-0000-0001",
            "+82(0)10.0000.0001",
            "00821000000001",
        ] {
            assert_eq!(
                recipient(text, None).as_deref(),
                Ok("01000000001"),
                "{text}"
            );
            assert_eq!(
                recipient(text, Some("82")).as_deref(),
                Ok("01000000001"),
                "{text}"
            );
            assert_eq!(
                stored(text, Some("+82")).as_deref(),
                Ok("01000000001"),
                "{text}"
            );
            assert_eq!(canonical(text), "01000000001", "{text}");
        }
        assert_eq!(sender("1588-0000").as_deref(), Ok("15880000"));
        assert_eq!(sender("+82-2-1234-5678").as_deref(), Ok("0212345678"));
    }

    #[test]
    fn abroad_by_country() {
        for (text, country, sent, kept) in [
            ("212-555-0100", "1", "2125550100", "+12125550100"),
            ("+1 212 555 0100", "1", "2125550100", "+12125550100"),
            ("+81 90 0000 0000", "+81", "9000000000", "+819000000000"),
            ("0012125550100", "1", "2125550100", "+12125550100"),
            ("0081-90-0000-0000", "81", "9000000000", "+819000000000"),
        ] {
            assert_eq!(
                recipient(text, Some(country)).as_deref(),
                Ok(sent),
                "{text}"
            );
            assert_eq!(stored(text, Some(country)).as_deref(), Ok(kept), "{text}");
            // The stored form is sent to the same number.
            assert_eq!(
                recipient(kept, Some(country)).as_deref(),
                Ok(sent),
                "{text}"
            );
        }
        assert!(recipient("+44 20 0000 0000", Some("1")).is_err());
        for text in ["+44 20 0000 0000", "0044 20 0000 0000"] {
            assert!(recipient(text, None).is_err_and(|why| why.contains("\"country\": \"44\"")));
        }
        assert!(recipient("0044 20 0000 0000", Some("1")).is_err());
        for none in ["UK", "", "0", "8", "22", "811", "0082", "821", "12345"] {
            assert!(recipient("20 0000 0000", Some(none)).is_err(), "{none}");
        }
    }

    #[test]
    fn an_opt_out_is_found_however_the_list_has_the_number() {
        for (recipient, country, listed) in [
            ("010-0000-0001", None, "01000000001"),
            ("010-0000-0001", None, "+82 10-0000-0001"),
            ("010-0000-0001", None, "821000000001"),
            ("010-0000-0001", None, "82 010 0000 0001"),
            ("010-0000-0001", None, "1000000001"),
            ("+82 10 0000 0001", Some("82"), "82(0)10-0000-0001"),
            ("02-000-0001", None, "8220000001"),
            ("+81 90 0000 0000", None, "+81 (0)90-0000-0000"),
            ("+81 90 0000 0000", None, "0081-90-0000-0000"),
            ("090-0000-0000", Some("81"), "+819000000000"),
            ("90-0000-0000", Some("+81"), "0081 090-0000-0000"),
            ("0081 90 0000 0000", Some("81"), "81 90 0000 0000"),
            ("819000000000", Some("81"), "+819000000000"),
            ("212-555-0100", Some("1"), "12125550100"),
            ("+39 06 0000 0000", None, "+39 0600000000"),
            ("０１０-0000-0001", None, "010-0000-0001"),
            ("010/0000/0001", None, "01000000001"),
            ("tel:+82-10-0000-0001", None, "010 0000 0001"),
            ("+353 1 000 0000", None, "+35310000000"),
            ("store-1", None, "store-1"),
        ] {
            let forms = forms(recipient, country);
            assert!(
                forms.contains(&canonical(listed)),
                "{recipient} {listed}: {forms:?}"
            );
        }
        for (recipient, country, listed) in [
            ("02-000-0001", None, "20000001"), // it could be anybody's in a list of other numbers
            ("090-0000-0000", Some("81"), "09000000001"),
            ("2125550100", Some("1"), "02125550100"), // a Korean number
            ("store-1", None, "1"),
            ("store-1", None, "store1"),
            ("12-3", None, "1-23"),
            ("0112345678", None, "112345678"),
            ("0123456789", None, "82123456789"),
            ("1000001", None, "10000001"), // customers' ids
            ("+39 331 000 0000", None, "+39 0331 000 0000"),
        ] {
            assert!(
                !forms(recipient, country).contains(&canonical(listed)),
                "{recipient} {listed}"
            );
        }
    }

    #[test]
    fn what_is_no_number_is_refused_without_repeating_it() {
        for text in [
            "",
            "12",
            "112",
            "1000000001",
            "01000000",
            "0100000000100",
            "01000000001x",
            "０１０００００００１",
            "01000000001000000",
            "010\u{202c}0000",
        ] {
            let reason = recipient(text, None).expect_err(text);
            assert!(reason.starts_with("recipient: "), "{reason}");
            assert!(text.len() < 4 || !reason.contains(text), "{reason}");
        }
    }
}
