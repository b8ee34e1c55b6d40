//! `[[route]]`: the destination of each kind of message, and its fallback.

use std::time::Duration;

use toml::de::DeValue;

use super::DestinationSettings;
use crate::base::text::pattern::matches_stars;
use crate::settings::reader::{Section, nearest, wrong};
use crate::settings::sections::some_text;
use crate::settings::values::{duration, text, unless_empty, yes_or_no};

/// `[[route]]`: the first one that matches decides.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Route {
    /// A message kind; `*` matches any text.
    pub kind: String,
    /// Name of a destination.
    pub destination: String,
    /// `max_age`
    pub(crate) max_age: Option<Duration>,
    /// `on_conflict = "keep_first"`
    pub(crate) keeps_first: bool,
    /// `hide_text`
    pub(crate) hides_text: bool,
}

/// The keys `fallback` and `fallback_after` of a route.
#[derive(Clone, PartialEq, Debug)]
pub struct Fallback {
    /// The route that has this fallback.
    pub route: Route,
    /// The destination that takes over.
    pub destination: String,
    /// How long the route's own destination must have been down.
    pub after: Duration,
}

impl Route {
    pub(super) fn read(section: &Section<'_>, destinations: &[String]) -> Self {
        let kind = section.required("kind", "\"GRADE_*\"", some_text);
        if kind.contains([',', ';', '|', '\u{3001}', '\u{ff0c}']) {
            section.forbid_sending(
                "kind",
                "is one pattern, not a list, so the route would never apply. Write a route for each kind, or * for a comma in a kind",
            );
        }

        let destination = section.required("destination", "\"bizppurio\"", |value| {
            destination_name(value, destinations)
        });
        let on_conflict = text("\"hold\" or \"keep_first\"", |name| match name {
            "hold" => Some(false),
            "keep_first" => Some(true),
            _ => None,
        });

        Self {
            kind,
            destination,
            max_age: section.get("max_age", "''", unless_empty(duration("1s", "3650d"))),
            keeps_first: section.get("on_conflict", "'hold'", on_conflict),
            hides_text: section.get("hide_text", "false", yes_or_no),
        }
    }

    /// Refuses a route that an earlier one makes useless. Only `hide_text` works in any place.
    pub(super) fn check_order(&self, section: &Section<'_>, above: &[Self]) {
        let must_be_first = ["fallback", "max_age", "on_conflict"]
            .into_iter()
            .any(|key| section.has(key));

        let takes_all_kinds = |earlier: &&Self| match (self.hides_text, must_be_first) {
            // A pattern that matches this one's text, with its stars, matches all of its kinds.
            (false, _) => matches_stars(&earlier.kind, &self.kind),
            (true, true) => earlier.kind == "*" || earlier.kind == self.kind,
            (true, false) => false,
        };
        if section.are_sound(&["kind"])
            && let Some(first) = above.iter().find(takes_all_kinds)
        {
            section.forbid_sending(
                "kind",
                format!(
                    "is unreachable: the earlier route {:?} matches first. Move this route above that one, or delete it",
                    first.kind
                ),
            );
        }
    }
}

impl Fallback {
    pub(super) fn read(
        section: &Section<'_>,
        route: &Route,
        names: &[String],
        destinations: &[DestinationSettings],
    ) -> Option<Self> {
        let destination = section.optional("fallback", "", |value| destination_name(value, names));
        let after = section.get("fallback_after", "'5m'", duration("0s", "7d"));
        if section.has("fallback_after") && !section.has("fallback") {
            section.problem("fallback_after", "has no effect without fallback");
        }

        let destination = destination?;
        if destination == route.destination {
            section.problem("fallback", "must differ from the route's destination");
        }

        let mut both = destinations
            .iter()
            .filter(|one| one.name == destination || one.name == route.destination);
        if let Some(plain) = both.find(|one| one.capabilities().neutral.is_none()) {
            section.problem(
                "fallback",
                format!(
                    "moves only neutral messages, so the destination {} needs payload = \"neutral\"",
                    plain.name
                ),
            );
        }

        Some(Self {
            route: route.clone(),
            destination,
            after,
        })
    }
}

fn destination_name(value: &DeValue<'_>, destinations: &[String]) -> Result<String, String> {
    let name = some_text(value)?;
    // A destination without a name is reported separately.
    if destinations.contains(&name) || destinations.iter().any(String::is_empty) {
        return Ok(name);
    }

    let hint = nearest(&name, destinations.iter().map(String::as_str))
        .map(|near| format!("; did you mean {near}?"));
    let expected = format!("the name of a [[destination]]: {}", destinations.join(", "));
    Err(wrong(value, &expected) + &hint.unwrap_or_default())
}
