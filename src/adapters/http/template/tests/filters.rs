//! Each row of the table of filters, against the manual and against what the filter does.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use super::{PLAIN, URL, compile, fill, message, render};
use crate::adapters::http::template::filters::{FILTERS, Filter, Gives, Takes};
use crate::adapters::http::template::{
    General, Input, Observer, Scope, Target, Template, Variables,
};
use crate::base::text::pattern::captures;
use crate::settings::secret::Secret;

/// Both the US and Germany have this number.
const AMBIGUOUS: &str = "3022345678";

/// A template that applies a filter to a text, with what the filter needs around it.
fn applying(filter: &Filter, input: &str) -> Template {
    let name = filter.name;
    let expression = match name {
        "abs" | "round" => format!("{input} | int | {name}"),
        "date" => format!("{input} | date('%F')"),
        "format" => format!("'%s' | format({input})"),
        "hmac_sha1" | "hmac_sha256" => format!("{input} | {name}({input})"),
        "items" => format!("{{'a': {input} }} | items"),
        "map" => format!("[{input}] | map('trim')"),
        "replace" => format!("{input} | replace('a', 'b')"),
        "sum" => format!("[{input} | int] | sum"),
        "truncate" => format!("{input} | truncate(20)"),
        _ => format!("{input} | {name}"),
    };
    let encoder = match filter.gives {
        Gives::Bytes | Gives::Digest => "hex",
        _ => "string",
    };
    Template::parse(
        &format!("{{{{ {expression} | {encoder} }}}}"),
        Target::Plain,
    )
    .unwrap()
}

fn secret(value: &str) -> BTreeMap<String, Secret> {
    [("from".to_owned(), Secret::new(value.into()))].into()
}

/// Renders it without the secrets, as `enqueue` does.
fn validate(template: &Template, recipient: &str, region: &str) -> Option<String> {
    let variables = Variables {
        message: &message(r#"{"amount": 1000, "wrong": "010-1000"}"#),
        recipient,
        sms: None,
        region: region.parse().unwrap(),
        general: General::new(&UNLOADED),
    };
    template.fill(&variables).ok()
}

static UNLOADED: LazyLock<BTreeMap<String, Secret>> = LazyLock::new(|| secret(""));

#[test]
fn the_manual_has_exactly_the_filters_of_the_table() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/docs/administrators/http.md");
    let manual = std::fs::read_to_string(path).unwrap();

    let mut documented = BTreeSet::new();
    for heading in ["| Filter | Result |", "| Name | Value |"] {
        let (_, rest) = manual.split_once(heading).unwrap();
        for row in rest.lines().skip(2).take_while(|line| !line.is_empty()) {
            let (names, meaning) = row.split_once(" | ").unwrap();
            for found in names
                .split('`')
                .filter_map(|code| captures!(r"^(\w+)(?:\(|$)", code))
            {
                let name = &found[1];
                let gives_bytes = matches!(Gives::of(name), Gives::Bytes | Gives::Digest);
                assert_eq!(gives_bytes, meaning.contains("return bytes"), "{name}");
                documented.insert(name.to_owned());
            }
        }
    }

    let mut names = Vec::from_iter(FILTERS.iter().map(|filter| filter.name));
    names.sort_unstable();
    assert_eq!(Vec::from_iter(documented), names);
}

#[test]
fn each_filter_takes_a_secret_that_is_not_loaded() {
    for filter in FILTERS {
        let template = applying(filter, "secrets.from");
        assert!(
            validate(&template, "01000000001", "KR").is_some(),
            "{}",
            filter.name
        );
    }
}

#[test]
fn a_filter_that_depends_on_the_region_says_so_in_its_row() {
    for filter in FILTERS {
        let template = applying(filter, "recipient");
        let results = ["US", "DE", "KR"].map(|region| validate(&template, AMBIGUOUS, region));

        let depends = results.iter().any(|result| *result != results[0]);
        assert_eq!(depends, filter.takes == Takes::Phone, "{}", filter.name);
        assert_eq!(depends, template.reads_numbers, "{}", filter.name);
    }
}

#[test]
fn each_filter_gives_what_its_row_says() {
    let observer = Observer::of_shown_text("01000000001", Default::default());
    let mut shown = General::new(&UNLOADED);
    shown.observer = Some(&observer);

    for filter in FILTERS {
        let template = applying(filter, "payload.a");
        let result = fill(&template, r#"{"a": "<\"&1"}"#, shown).unwrap_or_default();

        assert_eq!(
            result == "DIGEST",
            filter.gives == Gives::Digest,
            "{}",
            filter.name
        );
        if filter.gives == Gives::Harmless {
            assert!(!result.contains(['<', '"', '&']), "{}", filter.name);
        }
    }
}

#[test]
fn a_filter_counts_wherever_it_is_applied_and_nowhere_else() {
    for (source, counts) in [
        ("{{ [recipient] | map('NAME') }}", true),
        ("{{ [[recipient]] | map('map', 'NAME') }}", true),
        ("{{ [recipient] | map(*['NAME']) }}", true),
        ("{{ [recipient] | map(payload.filter) }}", true),
        ("{% set f = 'NAME' %}{{ [recipient] | map(f) }}", true),
        (
            "{% filter trim | NAME %}{{ recipient }}{% endfilter %}",
            true,
        ),
        ("{% set f = 'trim' %}{{ [recipient] | map(f) }}", false),
        ("{{ [payload] | map(attribute='NAME') }}", false),
        ("{# | NAME #}{{ '| NAME' }} | NAME", false),
    ] {
        let with = |name| Template::parse(&source.replace("NAME", name), Target::Plain).unwrap();
        assert_eq!(with("e164").reads_numbers, counts, "{source}");
        assert_eq!(with("md5").signs, counts, "{source}");
    }
}

#[test]
fn a_digest_inside_map_keeps_its_bytes_and_its_settings_load() {
    let mapped = "/{{ ['a b' | urlencode] | map('md5') | first | hex }}";
    assert_eq!(
        render(mapped, URL, "{}").unwrap(),
        render("/{{ 'a b' | md5 | hex }}", URL, "{}").unwrap()
    );
    assert!(compile("{{ [kind] | map('hmac_sha1') }}", PLAIN).is_ok());
}

#[test]
fn only_a_stand_in_passes_for_a_phone_number() {
    for sender in [
        "{{ secrets.from | national('KR') }}",
        "{{ secrets.from[1:] | e164 }}",
        "{{ ('+82' ~ secrets.from[1:]) | e164 }}",
        "{{ payload.from | default(secrets.from) | e164 }}",
        "{{ secrets.from | split(',') | map('e164') | first }}",
        "{% set from = secrets.from | digits %}{{ from | e164 }}",
        "{% filter trim | e164 %}{{ secrets.from }}{% endfilter %}",
    ] {
        let with = |rest| Template::parse(&format!("{sender}{rest}"), Target::Plain).unwrap();
        let template = with("{{ recipient | digits | e164 }}");

        assert!(
            validate(&template, "01000000001", "KR").is_some(),
            "{sender}"
        );
        for recipient in ["1000", "010-1000", "nobody"] {
            assert_eq!(validate(&template, recipient, "KR"), None, "{sender}");
        }
        assert_eq!(
            validate(&with("{{ payload.wrong | e164 }}"), "1", "KR"),
            None
        );
        assert!(
            fill(&template, "{}", General::new(&secret("1000"))).is_err(),
            "{sender}"
        );
    }

    for source in [
        "{{ secrets.from }}{{ recipient[:4] | e164 }}",
        "{{ secrets.from | national('Korea') }}",
    ] {
        let template = Template::parse(source, Target::Plain).unwrap();
        assert_eq!(validate(&template, "01000000001", "KR"), None, "{source}");
    }
}

#[test]
fn the_sample_stops_at_a_number_that_it_cannot_read() {
    let source = "{{ secrets.key | upper | e164 }}{% if payload.a %}{{ 1 | unknown }}{% endif %}";
    assert!(compile(source, PLAIN).is_ok());
}

#[test]
fn a_signed_header_with_a_secret_number_loads_without_the_secret() {
    for source in [
        "{{ secrets.from | e164 | sha256 | hex }}",
        "{{ secrets.from | national }}:{{ request.time_ms }}",
    ] {
        for (value, loads) in [("", true), ("01000000001", true), ("nobody", false)] {
            let secrets = secret(value);
            let scope = Scope {
                input: Input::Message,
                secrets: &secrets,
                has_login: false,
            };

            let template = Template::compile(source, Target::Header, scope);
            assert_eq!(template.is_ok(), loads, "{source} {value}");
        }
    }
}
