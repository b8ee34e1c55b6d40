use std::collections::HashMap;

use phonenumber::metadata::DATABASE;
use phonenumber::{Metadata, Mode};

use super::*;

const KR: Region = Region::KOREA;

fn overlap(a: &[String], b: &[String]) -> bool {
    a.iter().any(|key| b.contains(key))
}

/// The keys of a number in many spellings, read at home and abroad.
fn spellings(metadata: &Metadata, national: &str) -> Vec<(String, Vec<String>)> {
    let code = metadata.country_code();
    let trunk = metadata.national_prefix().unwrap_or_default();
    let e164 = format!("+{code}{national}");
    let full_width = e164
        .chars()
        .filter_map(|c| char::from_u32(u32::from(c) + 0xfee0))
        .collect();
    let mut international = vec![
        e164.clone(),
        full_width,
        format!("+{code} ({trunk}) {national}"),
    ];
    let mut domestic = vec![
        format!("{trunk}{national}"),
        national.to_owned(),
        national.trim_start_matches('0').to_owned(),
    ];
    // Formatting is slow, and the library's parser changes some numbers.
    if metadata
        .descriptors()
        .mobile()
        .and_then(|mobile| mobile.example())
        == Some(national)
        && let Some(number) = phonenumber::parse(None, &e164)
            .ok()
            .filter(|number| number.to_string() == e164)
    {
        international.extend(
            [Mode::International, Mode::Rfc3966].map(|mode| number.format().mode(mode).to_string()),
        );
        domestic.push(number.format().mode(Mode::National).to_string());
    }
    let mut all = Vec::new();
    let mut read = |text: &str, region, country: Option<&str>| {
        all.push((
            format!("{text} in {region} {country:?}"),
            keys_in_country(text, region, country),
        ));
        if country.is_none() {
            all.push((
                format!("{text} stored in {region}"),
                keys(&stored_form(text, region), region),
            ));
        }
    };
    international.iter().for_each(|text| read(text, KR, None));
    for (exit_code, region) in [
        ("", "KR"),
        ("00", "KR"),
        ("001 ", "KR"),
        ("00700-", "KR"),
        ("011 ", "US"),
    ] {
        if e164.len() > phone::DIGITS_MIN {
            read(
                &format!("{exit_code}{code}{national}"),
                region.parse().expect("a region"),
                None,
            );
        }
    }
    if let Ok(home) = metadata.id().parse() {
        read(&e164, home, None);
        for text in &domestic {
            read(text, home, None);
            read(text, KR, Some(&code.to_string()));
        }
    }
    all
}

#[test]
fn example_numbers_of_all_regions_match_in_every_pair_of_spellings() {
    let mut leaks = Vec::new();
    let mut owners = HashMap::new();
    let mut pairs = 0;
    for metadata in (1..1000u16)
        .filter_map(|code| DATABASE.by_code(&code))
        .flatten()
    {
        for national in plan::number_types(metadata).filter_map(|descriptor| descriptor.example()) {
            let e164 = format!("+{}{national}", metadata.country_code());
            let all = spellings(metadata, national);
            for (at, (a, a_keys)) in all.iter().enumerate() {
                pairs += at;
                let missed = all[..at]
                    .iter()
                    .find(|(_, b_keys)| !overlap(a_keys, b_keys));
                leaks.extend(
                    missed.map(|(b, b_keys)| format!("{a} {a_keys:?} misses {b} {b_keys:?}")),
                );
            }
            assert!(
                matches!(Recipient::parse(&e164, KR), Ok(Recipient::Phone(_))),
                "{e164} is refused"
            );
            for key in keys(&e164, KR) {
                assert_eq!(
                    *owners.entry(key).or_insert(e164.clone()),
                    e164,
                    "two numbers share a key"
                );
            }
        }
    }
    println!("{pairs} pairs");
    assert!(pairs > 100_000 && leaks.is_empty(), "{}", leaks.join("\n"));
}

#[test]
fn typed_pasted_and_mangled_spellings_are_one_number() {
    for text in [
        "010-0000-2001",
        "010\u{2011}0000\u{2011}2001",
        "\u{202d}010\u{a0}0000\u{a0}2001\u{202c}",
        "010ㅡ0000ㅡ2001",
        "٠١٠٠٠٠٠٢٠٠١",
        "(+82) 010.0000.2001",
        "+082 10 0000 2001",
        "82-010-0000-2001",
        "001-82-10-0000-2001",
        "TEL:%2B82-10-0000-2001;ext=2",
        "tel:10-0000-2001;phone-context=+82",
        "'01000002001",
        "=\"01000002001\"",
        "1000002001.0",
        "1,000,002,001",
        "1.000002001E+09",
        "8.21000002001E11",
        "010-0000-2001 (김가람)",
        "010-0000-2001 (2)",
        "김가람01000002001",
        "Tel. 010 0000 2001 ext. 12",
        "010-0000-2001,2026-01-05",
    ] {
        let parsed = Recipient::parse(text, KR);
        assert!(
            matches!(&parsed, Ok(Recipient::Phone(phone)) if phone.e164 == "+821000002001"),
            "{text}: {parsed:?}"
        );
        assert_eq!(keys(text, KR)[0], "+821000002001", "{text}");
        assert_eq!(
            keys(&stored_form(text, KR), KR)[0],
            "+821000002001",
            "{text}"
        );
    }
}

#[test]
fn each_kind_is_compared_by_its_own_rules() {
    for (a, b, is_same) in [
        ("7000002002", "070-0000-2002", true),
        ("50400002003", "0504-0000-2003", true),
        ("1588-0000", "+82 1588 0000", true),
        ("+52 1 222 123 4567", "+52 222 123 4567", true),
        ("010-0000-2001 / 010-0000-2002", "01000002002", true),
        ("02-300-2001,3", "02-300-2001", true),
        ("Kim <Kim@Example.COM>", "mailto:kim@example.com", true),
        (
            "Kim@example.com (Kim), lee@example.com",
            "kim@example.com",
            true,
        ),
        ("Kim_010-0000-2001", "01000002001", true),
        (" store-1\n", "store-1", true),
        ("\u{1100}\u{1161}", "가", true),
        ("Store-1", "store-1", false),
        ("store-01000002001", "01000002001", false),
        ("user:1000002001", "shop:1000002001", false),
        ("01000002001@example.com", "01000002001", false),
        ("12-3", "1-23", false),
        ("+39 331 000 0000", "+39 0331 000 0000", false),
    ] {
        assert_eq!(overlap(&keys(a, KR), &keys(b, KR)), is_same, "{a} and {b}");
    }
}

#[test]
fn damaged_numbers_are_refused() {
    for (text, error) in [
        ("\u{feff} ", RecipientError::Empty),
        ("1.01E+09", RecipientError::DigitsLost),
        ("8,21E+11", RecipientError::DigitsLost),
        ("010-****-2001", RecipientError::Masked),
        ("010-0000-200", RecipientError::Length(10)),
        ("010-12", RecipientError::Length(5)),
        ("01000002001 01000002002", RecipientError::SeveralNumbers),
    ] {
        assert_eq!(Recipient::parse(text, KR), Err(error), "{text}");
    }
}

#[test]
fn whatever_the_first_release_matched_or_sent_to_still_works() {
    let mut random = fastrand::Rng::with_seed(1);
    for _ in 0..3_000 {
        let prefix = random
            .choice([
                "", "0", "00", "+", "82", "+82 0", "010-", "tel:", "1.", "가 ",
            ])
            .expect("not empty");
        let mut text = prefix.to_owned();
        for _ in 0..random.usize(..14) {
            text.extend(
                random
                    .choice("01234567890123456789012345678900-.E+ ".bytes())
                    .map(char::from),
            );
        }
        let country = random.choice([None, None, Some("1"), Some("39")]).flatten();
        for form in frozen::forms(&text, country)
            .iter()
            .filter(|form| frozen::canonical(form) == **form)
        {
            assert!(
                overlap(&keys_in_country(&text, KR, country), &keys(form, KR)),
                "{text}"
            );
        }
        assert!(
            overlap(&keys(&text, KR), &keys(&stored_form(&text, KR), KR)),
            "{text}"
        );
        if frozen::recipient(&text, None).is_ok() && !text.contains('.') {
            assert!(
                matches!(Recipient::parse(&text, KR), Ok(Recipient::Phone(_))),
                "{text}"
            );
        }
    }
}

#[test]
fn labels_and_decoration_do_not_change_the_recipient() {
    for (text, meant) in [
        ("031-200-2001 2층", "0312002001"),
        ("02-2000-2001 (2층)", "0220002001"),
        ("02-300-2001(12)", "023002001"),
        ("011-200-2001 (2)", "0112002001"),
        ("+82 31 200 2001-3", "0312002001"),
        ("20002001", "01020002001"),
        ("김(kim@example.com)", "kim@example.com"),
        ("[kim@example.com]", "kim@example.com"),
        ("mailto:kim@example.com?subject=x", "kim@example.com"),
        ("01000002001 <kim@example.com>", "01000002001"),
    ] {
        for form in [text, &stored_form(text, KR)] {
            assert!(
                overlap(&keys(form, KR), &keys(meant, KR)),
                "{text} as {form}"
            );
        }
    }
    assert_eq!(
        find_phones("01000002001 / +1 212 555 01", KR)
            .iter()
            .filter(|one| one.e164.starts_with("+82"))
            .count(),
        1
    );
}

#[test]
fn an_opt_out_that_is_only_partly_understood_is_refused() {
    for text in [
        "010-0000-2001/2002",
        "010-0000-2001~2",
        "010-0000-2001(2002)",
        "010-0000-2001 또는 2002",
        "031-200-2001~3",
        "2000-2001",
        "HP01000002001",
        "O1O-0000-2001",
        "01000002001_x000D_",
        "010-****-2001 김",
        "김 010-00-2001",
        "김 1.02E+09",
        "%2B821000002001",
        "전화:1000002001",
        "+82 +82 10 0000 2001",
        "001000002001",
        "01000002001(kim@example.com)",
    ] {
        assert!(strict::parse(text, KR).is_err(), "{text}");
    }
    for text in [
        "010-0000-2001 (2)",
        "1588-0000",
        "+1 212 555 0100",
        "store-01000002001",
        "1,000,002,001",
        "kim@example.com",
    ] {
        assert!(strict::parse(text, KR).is_ok(), "{text}");
    }
}
