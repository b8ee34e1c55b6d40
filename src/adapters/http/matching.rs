//! Response rules: how they are written, and whether a response matches one.

use std::ops::RangeInclusive;
use std::slice;

use serde_json::Value;
use toml::de::DeValue;

use super::body::{Body, Pattern};
use crate::settings::reader::{Section, wrong};
use crate::settings::values::{integer, list, text};

/// Matches a response by its status and, optionally, one JSON field.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Match {
    /// An empty list never matches.
    pub status: Vec<RangeInclusive<u16>>,
    /// JSON pointer, and the values it may have.
    pub json: Option<(String, Vec<Value>)>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Verdict {
    Denied,
    NotSent,
    Rejected,
    Accepted,
    NeverReceived,
}

impl Verdict {
    pub(super) fn key(self) -> &'static str {
        match self {
            Self::Denied => "denied",
            Self::NotSent => "not_sent",
            Self::Rejected => "rejected",
            Self::Accepted => "accepted",
            Self::NeverReceived => "never_received",
        }
    }

    fn sends_again(self) -> bool {
        matches!(self, Self::Denied | Self::NotSent | Self::NeverReceived)
    }
}

/// The rules that do not fit the public settings, which have one [`Match`] per outcome. All parts
/// of a rule must match.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct MoreRules(Vec<(Verdict, Vec<Match>, Option<Pattern>)>);

impl MoreRules {
    /// Reads an outcome's rules. A single rule with at most one field is returned, and any others
    /// are kept here.
    pub(super) fn read(
        &mut self,
        section: &Section<'_>,
        verdict: Verdict,
        default_statuses: &'static str,
    ) -> Match {
        let key = verdict.key();
        let listed = section.inner_tables(key);
        let is_list = listed.is_some();
        for table in listed.unwrap_or_else(|| vec![section.table(key)]) {
            // With the default statuses, a rule for refusals with status 200 would never match.
            let needs_status = is_list
                || table.has("all")
                || table.has("matches")
                || (verdict == Verdict::Denied && section.has(key));
            if needs_status && !table.has("status") {
                table.missing("status", "is missing; for example: status = [200]");
            }
            let mut parts = read_rule(&table, default_statuses);
            if table.are_sound(&["json", "equals"]) && table.has("json") != table.has("equals") {
                let what = "has only one of json and equals, expected both, like { json = \"/code\", equals = [1000] }";
                section.problem(key, what);
            }
            let pattern = read_pattern(&table, verdict);
            if !is_list && parts.len() == 1 && pattern.is_none() {
                return parts.remove(0);
            }
            self.0.push((verdict, parts, pattern));
        }
        Match::default()
    }

    /// All rules of an outcome. `single` is what [`MoreRules::read`] returned for it.
    pub(super) fn with<'a>(&'a self, verdict: Verdict, single: &'a Match) -> RuleSet<'a> {
        RuleSet {
            verdict,
            single,
            more: self,
        }
    }
}

/// The alternative rules of one outcome.
#[derive(Clone, Copy)]
pub(super) struct RuleSet<'a> {
    pub verdict: Verdict,
    single: &'a Match,
    more: &'a MoreRules,
}

#[derive(PartialEq, Eq)]
pub(super) enum Matched {
    Yes {
        /// The value of the rule's first field, or else the status.
        code: String,
        /// The pattern's group.
        captured: Option<String>,
    },
    No,
    /// A rule for this status tests the body, and lacks what this says.
    Undecidable(&'static str),
}

const NEEDS_JSON: &str = "JSON, but the response is truncated or is not JSON";
const NEEDS_LENGTH: &str =
    "the whole text, but the response has no Content-Length and may be truncated";

impl<'a> RuleSet<'a> {
    fn rules(self) -> impl Iterator<Item = (&'a [Match], Option<&'a Pattern>)> {
        let more = self
            .more
            .0
            .iter()
            .filter(move |(verdict, ..)| *verdict == self.verdict);
        let more = more.map(|(_, parts, pattern)| (parts.as_slice(), pattern.as_ref()));
        [(slice::from_ref(self.single), None)]
            .into_iter()
            .chain(more)
    }

    pub(super) fn is_empty(self) -> bool {
        self.rules()
            .flat_map(|(parts, _)| parts)
            .all(|part| part.status.is_empty())
    }

    /// The statuses that match whatever the body is.
    pub(super) fn bare_statuses(self) -> impl Iterator<Item = u16> {
        self.rules()
            .filter(|(_, pattern)| pattern.is_none())
            .flat_map(|(parts, _)| parts)
            .filter(|part| part.json.is_none())
            .flat_map(|part| part.status.clone())
            .flatten()
    }

    pub(super) fn test(self, status: u16, body: &Body) -> Matched {
        let has_status = |part: &Match| {
            part.status
                .iter()
                .any(|statuses| statuses.contains(&status))
        };
        let mut matched = Matched::No;
        for (parts, pattern) in self
            .rules()
            .filter(|(parts, _)| parts.iter().all(has_status))
        {
            let found = match pattern {
                Some(pattern) => test_text(pattern, status, body),
                None => test_fields(parts, status, body),
            };
            match found {
                Matched::Yes { .. } => return found,
                Matched::Undecidable(_) => matched = found,
                Matched::No => {}
            }
        }
        matched
    }

    /// Whether a pattern may have failed to match only because the text is damaged.
    fn cannot_read(self, status: u16, body: &Body) -> bool {
        if body.text.is_some() && body.is_decoded {
            return false;
        }
        let with_pattern = self.rules().filter(|(_, pattern)| pattern.is_some());
        with_pattern
            .flat_map(|(parts, _)| parts)
            .flat_map(|part| &part.status)
            .any(|statuses| statuses.contains(&status))
    }

    pub(super) fn first_pointer(self) -> Option<&'a str> {
        self.rules()
            .flat_map(|(parts, _)| parts)
            .find_map(|part| Some(part.json.as_ref()?.0.as_str()))
    }
}

fn test_text(pattern: &Pattern, status: u16, body: &Body) -> Matched {
    match &body.text {
        Some(text) if pattern.matches(text) => Matched::Yes {
            code: status.to_string(),
            captured: pattern.code(text),
        },
        Some(_) => Matched::No,
        None => Matched::Undecidable(NEEDS_LENGTH),
    }
}

/// Whether a damaged text may hide a refusal, while the status alone would mean success.
pub(super) fn may_hide_refusal(
    rules: RuleSet<'_>,
    accepted: RuleSet<'_>,
    status: u16,
    body: &Body,
) -> bool {
    rules.cannot_read(status, body) && accepted.bare_statuses().any(|bare| bare == status)
}

fn test_fields(parts: &[Match], status: u16, body: &Body) -> Matched {
    let found = |pointer: &str| body.json.as_ref()?.pointer(pointer);
    let mut fields = parts.iter().filter_map(|part| part.json.as_ref());
    if fields
        .clone()
        .all(|(pointer, wanted)| found(pointer).is_some_and(|found| is_among(found, wanted)))
    {
        let code = body.field(fields.next().map(|(pointer, _)| pointer.as_str()));
        return Matched::Yes {
            code: code.unwrap_or_else(|| status.to_string()),
            captured: None,
        };
    }
    if body.json.is_none() {
        Matched::Undecidable(NEEDS_JSON)
    } else {
        Matched::No
    }
}

pub(super) fn is_among(found: &Value, wanted: &[Value]) -> bool {
    wanted.iter().any(|wanted| same(wanted, found))
}

/// Vendors write codes as numbers and as strings, so `1000`, `1000.0` and `"1000"` are equal.
fn same(wanted: &Value, found: &Value) -> bool {
    match (wanted, found) {
        (Value::Number(wanted), Value::Number(found)) => {
            wanted == found
                || ((wanted.is_f64() || found.is_f64()) && wanted.as_f64() == found.as_f64())
        }
        (Value::Number(number), Value::String(text))
        | (Value::String(text), Value::Number(number)) => number.to_string() == *text,
        _ => wanted == found,
    }
}

/// One part for each field that the rule tests, or one for its statuses alone.
fn read_rule(rule: &Section<'_>, default_statuses: &'static str) -> Vec<Match> {
    let status = rule.get("status", default_statuses, list(status));
    let first =
        rule.optional("json", "", json_pointer)
            .zip(rule.optional("equals", "", list(json_value)));
    let fields = first
        .into_iter()
        .chain(rule.optional("all", "", fields).unwrap_or_default());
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

fn read_pattern(rule: &Section<'_>, verdict: Verdict) -> Option<Pattern> {
    let pattern = rule.optional("matches", "", Pattern::read)?;
    if rule.has("json") || rule.has("all") {
        rule.problem(
            "matches",
            "cannot be combined with json or all; write two rules",
        );
    }
    if verdict.sends_again()
        && ["", "<html>Bad Gateway</html>"]
            .iter()
            .any(|text| pattern.matches(text))
    {
        let what = "also matches an empty body or a proxy's error page, so a retry could send the message twice";
        rule.problem("matches", what);
    }
    Some(pattern)
}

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
            list(json_value)(values.get_ref()).map_err(|what| format!("{pointer:?} {what}"))?;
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

pub(super) fn json_value(value: &DeValue<'_>) -> Result<Value, String> {
    let number = integer(value).map(Value::from);
    let known = number
        .or(value.as_str().map(Value::from))
        .or(value.as_bool().map(Value::from));
    known.ok_or_else(|| wrong(value, "a string, an integer, true or false"))
}

pub(super) fn json_pointer(value: &DeValue<'_>) -> Result<String, String> {
    text(
        "a JSON pointer into the response, like \"/result/code\"",
        |text| text.starts_with('/').then(|| text.to_owned()),
    )(value)
}
