//! Response rules, and whether a response matches one. `rule_syntax.rs` parses them.
//!
//! Each [`RuleKind`] has a [`RuleSet`] of alternatives. A rule tests the status, and optionally
//! either JSON fields or the whole text. A rule that needs a body that may be truncated neither
//! matches nor fails: it is [`Matched::Undecidable`].

use std::ops::RangeInclusive;

use serde_json::Value;

use super::body::{Body, Pattern};
use super::rule_syntax::{read_pattern, read_presence, read_rule, show_rule};
use crate::settings::reader::Section;

/// Matches a response by its status and, optionally, one JSON field.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Match {
    /// The statuses that match. An empty list never matches.
    pub status: Vec<RangeInclusive<u16>>,
    /// JSON pointer, and the values it may have.
    pub json: Option<(String, Vec<Value>)>,
}

/// What a matching rule says about the message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum RuleKind {
    Denied,
    Throttled,
    NotSent,
    Rejected,
    Accepted,
    NeverReceived,
}

impl RuleKind {
    pub(super) fn key(self) -> &'static str {
        match self {
            Self::Denied => "denied",
            Self::Throttled => "throttled",
            Self::NotSent => "not_sent",
            Self::Rejected => "rejected",
            Self::Accepted => "accepted",
            Self::NeverReceived => "never_received",
        }
    }

    /// Whether the message is retried after a rule of this kind.
    pub(super) fn sends_again(self) -> bool {
        matches!(
            self,
            Self::Denied | Self::Throttled | Self::NotSent | Self::NeverReceived
        )
    }

    /// Whether the retries after a rule of this kind use no attempt, and so never end.
    pub(super) fn retries_without_limit(self) -> bool {
        matches!(self, Self::Denied | Self::Throttled)
    }
}

/// `json` with `present`.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Presence {
    pub pointer: String,
    pub is_wanted: bool,
}

/// One alternative of its kind. All of its tests must pass.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Rule {
    pub kind: RuleKind,
    pub parts: Vec<Match>,
    pub pattern: Option<Pattern>,
    pub presence: Option<Presence>,
}

impl Rule {
    fn has_status(&self, status: u16) -> bool {
        self.parts
            .iter()
            .all(|part| part.status.iter().any(|range| range.contains(&status)))
    }

    fn names(&self, status: u16) -> bool {
        self.parts
            .iter()
            .all(|part| part.status.contains(&(status..=status)))
    }

    pub(super) fn lists_values(&self) -> bool {
        self.parts.iter().any(|part| part.json.is_some())
    }

    /// Whether the body must have something, and not merely lack something.
    pub(super) fn needs_content(&self) -> bool {
        self.lists_values()
            || self.pattern.is_some()
            || self
                .presence
                .as_ref()
                .is_some_and(|presence| presence.is_wanted)
    }

    pub(super) fn tests_body(&self) -> bool {
        self.needs_content() || self.presence.is_some()
    }

    fn test(&self, status: u16, body: &Body) -> Matched {
        if !self.has_status(status) {
            return Matched::No;
        }
        if let Some(pattern) = &self.pattern {
            return test_text(pattern, status, body);
        }

        if let Some(presence) = &self.presence {
            match body.has(&presence.pointer) {
                None => return Matched::Undecidable(NEEDS_OBJECT),
                Some(is_present) if is_present != presence.is_wanted => return Matched::No,
                Some(_) => {}
            }
        }
        test_fields(&self.parts, status, body)
    }
}

/// The rules of all kinds.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Rules(pub Vec<Rule>);

impl Rules {
    /// Adds the rules of one kind.
    pub(super) fn read(
        &mut self,
        section: &Section<'_>,
        kind: RuleKind,
        default_statuses: &'static str,
    ) {
        let key = kind.key();
        let listed = section.inner_tables(key);
        let is_list = listed.is_some();

        for table in listed.unwrap_or_else(|| vec![section.table(key)]) {
            // With the default statuses, a rule for refusals with status 200 would never match.
            let needs_status = is_list
                || table.has("all")
                || table.has("matches")
                || (kind.retries_without_limit() && section.has(key));
            if needs_status && !table.has("status") {
                table.missing_like("status", "[200]");
            }

            let parts = read_rule(&table, default_statuses);
            let presence = read_presence(&table, kind);
            let has_test = table.has("equals") || table.has("present");
            if table.are_sound(&["json", "equals", "present"]) && table.has("json") != has_test {
                let what = "needs json together with equals or present, like { json = \"/code\", equals = [1000] } \
                            or { json = \"/id\", present = true }";
                section.problem(key, what);
            }
            let pattern = read_pattern(&table, kind);

            self.0.push(Rule {
                kind,
                parts,
                pattern,
                presence,
            });
        }
    }

    /// The rules of one kind.
    pub(super) fn of(&self, kind: RuleKind) -> RuleSet<'_> {
        RuleSet {
            kind,
            all: &self.0,
            naming: None,
            keeps: |_| true,
        }
    }
}

/// The alternative rules of one outcome.
#[derive(Clone, Copy)]
pub(super) struct RuleSet<'a> {
    pub kind: RuleKind,
    all: &'a [Rule],
    /// Leaves out the rules that do not list this very status.
    naming: Option<u16>,
    /// Leaves out the rules for which this is false.
    keeps: fn(&Rule) -> bool,
}

/// The result of testing a response against a [`RuleSet`].
#[derive(PartialEq, Eq)]
pub(super) enum Matched {
    Yes {
        /// The value of the rule's first field, or else the status.
        code: String,
        /// The pattern's group.
        captured: Option<String>,
    },
    No,
    /// A rule for this status tests the body, which cannot be read. The text says what the rule
    /// needs.
    Undecidable(&'static str),
}

const NEEDS_JSON: &str = "JSON, but the response is truncated or is not JSON";
const NEEDS_OBJECT: &str = "a JSON object, but the response is truncated or is not one";
const NEEDS_LENGTH: &str =
    "the whole text, but the response has no Content-Length and may be truncated";

impl<'a> RuleSet<'a> {
    fn rules(self) -> impl Iterator<Item = &'a Rule> {
        self.all.iter().filter(move |rule| {
            rule.kind == self.kind
                && self.naming.is_none_or(|status| rule.names(status))
                && (self.keeps)(rule)
        })
    }

    /// Only the rules that name this status. A class such as `"4xx"` names none.
    pub(super) fn naming(self, status: u16) -> Self {
        Self {
            naming: Some(status),
            ..self
        }
    }

    /// Only the rules that test the body.
    pub(super) fn testing_body(self) -> Self {
        self.only(|rule| rule.tests_body())
    }

    /// Only the rules of one kind. It replaces an earlier choice of a kind.
    pub(super) fn only(self, keeps: fn(&Rule) -> bool) -> Self {
        Self { keeps, ..self }
    }

    pub(super) fn is_match(self, status: u16, body: &Body) -> bool {
        matches!(self.test(status, body), Matched::Yes { .. })
    }

    /// Whether some rule applies to this status.
    pub(super) fn covers(self, status: u16) -> bool {
        self.rules().any(|rule| rule.has_status(status))
    }

    /// Each rule, as the settings would have it.
    pub(super) fn show_rules(self) -> Vec<String> {
        let is_set = |parts: &[Match]| parts.iter().any(|part| !part.status.is_empty());
        let rules = self.rules().filter(|rule| is_set(&rule.parts));
        Vec::from_iter(rules.map(show_rule))
    }

    /// The first rule that matches, as the settings would have it.
    pub(super) fn show_match(self, status: u16, body: &Body) -> Option<String> {
        let rule = self
            .rules()
            .find(|rule| matches!(rule.test(status, body), Matched::Yes { .. }))?;
        Some(format!("{} = {}", self.kind.key(), show_rule(rule)))
    }

    pub(super) fn is_empty(self) -> bool {
        self.rules()
            .flat_map(|rule| &rule.parts)
            .all(|part| part.status.is_empty())
    }

    /// The statuses that match whatever the body is.
    pub(super) fn bare_statuses(self) -> impl Iterator<Item = u16> {
        self.rules()
            .filter(|rule| !rule.tests_body())
            .flat_map(|rule| &rule.parts)
            .flat_map(|part| part.status.clone())
            .flatten()
    }

    /// Whether `status` is one of the [`Self::bare_statuses`].
    pub(super) fn has_bare(self, status: u16) -> bool {
        self.bare_statuses().any(|bare| bare == status)
    }

    /// Returns the first match. Without one, a single undecidable rule makes the set undecidable.
    pub(super) fn test(self, status: u16, body: &Body) -> Matched {
        let mut matched = Matched::No;
        for rule in self.rules() {
            let found = rule.test(status, body);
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

        let with_pattern = self.rules().filter(|rule| rule.pattern.is_some());
        with_pattern
            .flat_map(|rule| &rule.parts)
            .flat_map(|part| &part.status)
            .any(|statuses| statuses.contains(&status))
    }

    pub(super) fn first_pointer(self) -> Option<&'a str> {
        self.rules()
            .flat_map(|rule| &rule.parts)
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
    rules.cannot_read(status, body) && accepted.has_bare(status)
}

fn test_fields(parts: &[Match], status: u16, body: &Body) -> Matched {
    let found = |pointer: &str| body.json.as_ref()?.pointer(pointer);
    let mut fields = parts.iter().filter_map(|part| part.json.as_ref());
    let all_match = fields
        .clone()
        .all(|(pointer, wanted)| found(pointer).is_some_and(|found| is_among(found, wanted)));

    if all_match {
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

/// Compares two values. Vendors write codes as numbers and as strings, so `1000`, `1000.0` and
/// `"1000"` are equal.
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
