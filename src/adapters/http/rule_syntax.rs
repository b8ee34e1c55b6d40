//! Parses response rules from the settings: `status`, `json` with `equals` or `present`, `all` and
//! `matches`.

use std::ops::RangeInclusive;

use serde_json::Value;
use toml::de::DeValue;

use super::body::Pattern;
use super::matching::{Match, Presence, Rule, RuleKind};
use crate::settings::reader::{Section, wrong};
use crate::settings::values::{integer, list, text_if, yes_or_no};

/// Reads a rule as one part for each field that it tests, or as one part for its statuses alone.
pub(super) fn read_rule(rule: &Section<'_>, default_statuses: &'static str) -> Vec<Match> {
    let status = rule.get("status", default_statuses, list(status));
    let pointer = rule.optional("json", "", json_pointer);
    let values = rule.optional("equals", "", list(expected_value));
    let more_fields = rule.optional("all", "", fields).unwrap_or_default();

    let fields = pointer.zip(values).into_iter().chain(more_fields);
    let parts: Vec<Match> = fields
        .map(|field| Match {
            status: status.clone(),
            json: Some(field),
        })
        .collect();
    if parts.is_empty() {
        vec![Match { status, json: None }]
    } else {
        parts
    }
}

/// Reads a rule's `present`. Any error in JSON lacks the field too, so absence permits no retry.
pub(super) fn read_presence(rule: &Section<'_>, kind: RuleKind) -> Option<Presence> {
    let is_wanted = rule.optional("present", "", yes_or_no)?;

    if rule.has("equals") {
        rule.problem(
            "present",
            "cannot be combined with equals; test other fields with all",
        );
    }
    if kind.sends_again() && !is_wanted {
        let what = "is false, but a missing field proves nothing, so a retry could send the message twice; \
                    test a field that the response has";
        rule.problem("present", what);
    }

    let pointer = rule.peek("json")?.to_owned();
    Some(Presence { pointer, is_wanted })
}

/// Reads a rule's `matches`. A pattern that permits a retry must not match what a proxy might
/// respond.
pub(super) fn read_pattern(rule: &Section<'_>, kind: RuleKind) -> Option<Pattern> {
    let pattern = rule.optional("matches", "", Pattern::read)?;

    if rule.has("json") || rule.has("all") {
        rule.problem(
            "matches",
            "cannot be combined with json or all; write two rules",
        );
    }
    if kind.sends_again()
        && ["", "<html>Bad Gateway</html>"]
            .iter()
            .any(|text| pattern.matches(text))
    {
        let what = "also matches an empty body or a proxy's error page, so a retry could send the message twice";
        rule.problem("matches", what);
    }

    Some(pattern)
}

/// Writes a rule in the syntax of the settings.
pub(super) fn show_rule(rule: &Rule) -> String {
    let Rule {
        parts,
        pattern,
        presence,
        ..
    } = rule;
    let show_status = |range: &RangeInclusive<u16>| {
        if range.start() == range.end() {
            range.start().to_string()
        } else {
            format!("\"{}xx\"", range.start() / 100)
        }
    };
    let show_values =
        |values: &[Value]| Vec::from_iter(values.iter().map(Value::to_string)).join(", ");

    let statuses = parts.iter().take(1).flat_map(|part| &part.status);
    let statuses = Vec::from_iter(statuses.map(show_status)).join(", ");

    let fields = Vec::from_iter(parts.iter().filter_map(|part| part.json.as_ref()));
    let test = match (pattern, &fields[..]) {
        (Some(pattern), _) => format!(", matches = '{}'", pattern.source()),
        (None, []) => String::new(),
        (None, [(pointer, values)]) if presence.is_none() => {
            format!(", json = {pointer:?}, equals = [{}]", show_values(values))
        }
        (None, all) => {
            let each = all
                .iter()
                .map(|(pointer, values)| format!("{pointer:?} = [{}]", show_values(values)));
            format!(", all = {{ {} }}", Vec::from_iter(each).join(", "))
        }
    };
    let present = presence
        .as_ref()
        .map(|one| format!(", json = {:?}, present = {}", one.pointer, one.is_wanted))
        .unwrap_or_default();
    format!("{{ status = [{statuses}]{present}{test} }}")
}

/// Parses `all`: JSON pointers, each with the values that it may have.
fn fields(value: &DeValue<'_>) -> Result<Vec<(String, Vec<Value>)>, String> {
    let table = value.as_table().filter(|table| !table.is_empty());
    let table = table.ok_or_else(|| {
        wrong(
            value,
            "fields and their values, like { \"/code\" = [0], \"/sent\" = [1] }",
        )
    })?;

    let mut fields = Vec::new();
    for (pointer, values) in table.iter() {
        let pointer = json_pointer(&DeValue::String(pointer.get_ref().clone()));
        let pointer = pointer.map_err(|what| format!("has a key that {what}"))?;
        let values =
            list(expected_value)(values.get_ref()).map_err(|what| format!("{pointer:?} {what}"))?;
        fields.push((pointer, values));
    }
    Ok(fields)
}

/// Parses `200` or `"2xx"`.
fn status(value: &DeValue<'_>) -> Result<RangeInclusive<u16>, String> {
    let class = value.as_str().and_then(|text| {
        ["2xx", "3xx", "4xx", "5xx"]
            .iter()
            .position(|class| *class == text)
    });
    match (class, integer(value)) {
        (Some(at), _) => Ok(200 + 100 * at as u16..=299 + 100 * at as u16),
        (_, Some(status @ 200..=599)) => Ok(status as u16..=status as u16),
        _ => Err(wrong(
            value,
            "a status from 200 to 599, or \"2xx\" to \"5xx\"",
        )),
    }
}

/// Parses an entry of `equals` or `all`. Whoever writes `[]` or `{}` there wants to test for emptiness.
fn expected_value(value: &DeValue<'_>) -> Result<Value, String> {
    json_value(value).map_err(|what| match value {
        DeValue::Array(_) | DeValue::Table(_) => format!(
            "{what}; use json with present = false for a field that is empty or missing, or with present = true for one that has content"
        ),
        _ => what,
    })
}

pub(super) fn json_value(value: &DeValue<'_>) -> Result<Value, String> {
    let number = integer(value).map(Value::from);
    let known = number
        .or(value.as_str().map(Value::from))
        .or(value.as_bool().map(Value::from));
    known.ok_or_else(|| wrong(value, "a string, an integer, true or false"))
}

pub(super) fn json_pointer(value: &DeValue<'_>) -> Result<String, String> {
    text_if(
        "a JSON pointer into the response, like \"/result/code\"",
        |text| text.starts_with('/'),
    )(value)
}
