//! Maps a kind to a destination. The first matching route wins, and `*` matches any text.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::base::text::pattern::matches_stars;
use crate::config::{Fallback, Route, Settings};
use crate::model::message::Message;

/// The kind of the message with which `check` proves one destination. It never fails over.
pub(crate) const CHECK_KIND: &str = "ONCEWARD_CHECK";

/// The kind of a single message that is written on the page.
pub(crate) const MANUAL_KIND: &str = "MANUAL";

/// The destination of a kind, if a route names one.
pub(crate) fn destination<'a>(routes: &'a [Route], kind: &str) -> Option<&'a str> {
    first_match(routes, kind).map(|route| route.destination.as_str())
}

pub(crate) fn first_match<'a>(routes: &'a [Route], kind: &str) -> Option<&'a Route> {
    routes.iter().find(|route| matches_stars(&route.kind, kind))
}

pub(crate) fn fallback<'a>(settings: &'a Settings, kind: &str) -> Option<&'a Fallback> {
    if kind == CHECK_KIND {
        return None;
    }

    let route = first_match(&settings.routes, kind)?;
    settings
        .fallbacks
        .iter()
        .find(|fallback| fallback.route == *route)
}

pub(crate) fn max_age(settings: &Settings, kind: &str) -> Option<Duration> {
    first_match(&settings.routes, kind)?.max_age
}

/// Whether a kind's route has `on_conflict = "keep_first"`.
pub(crate) fn keeps_first(settings: &Settings, kind: &str) -> bool {
    first_match(&settings.routes, kind).is_some_and(|route| route.keeps_first)
}

/// Whether any route with `hide_text` matches a kind, even one that is not the first.
pub(crate) fn hides_text(settings: &Settings, kind: &str) -> bool {
    let hides = |route: &Route| route.hides_text && matches_stars(&route.kind, kind);
    settings.routes.iter().any(hides)
}

/// The destinations whose vendors may have a message, if part of its history is missing. A
/// destination that is no longer in the settings may have been replaced by any other.
pub(crate) fn possible_destinations<'a>(
    settings: &'a Settings,
    message: &'a Message,
) -> BTreeSet<&'a str> {
    let mut names = BTreeSet::from([message.destination.as_str()]);
    if settings.destination(message.destination.as_str()).is_none() {
        names.extend(settings.destinations.iter().map(|one| one.name.as_str()));
    }
    if let Some(fallback) = fallback(settings, &message.kind) {
        names.extend([fallback.route.destination.as_str(), &fallback.destination]);
    }
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stars_match_anywhere() {
        for (pattern, text, expected) in [
            ("GRADE_*", "GRADE_RENEWAL", true),
            ("GRADE_*", "GRADE_", true),
            ("GRADE_*", "UPGRADE_X", false),
            ("*", "", true),
            ("*_SMS", "ORDER_SMS", true),
            ("*_SMS", "ORDER_SMS_2", false),
            ("A*B*C", "A1B2C", true),
            ("A*B*C", "A1C2B", false),
            ("A*A", "A", false),
            ("EXACT", "EXACT", true),
            ("EXACT", "EXACTLY", false),
        ] {
            assert_eq!(
                matches_stars(pattern, text),
                expected,
                "{pattern} on {text}"
            );
        }
    }
}
