//! After a reload: which queued messages and opt-outs stay at a destination that their route has left.

use std::collections::BTreeMap;

use crate::config::Settings;
use crate::operations::text::words;
use crate::operations::{Operator, Refusal};
use crate::policy::route;
use crate::store::inbox::{destinations, opt_outs};

/// The lines about each such destination. `operator` has the new settings.
pub(crate) fn left_behind(old: &Settings, operator: &Operator) -> Result<Vec<String>, Refusal> {
    let new = &operator.settings;
    if old.routes == new.routes && old.fallbacks == new.fallbacks {
        return Ok(Vec::new());
    }

    let mut lines = about_messages(old, operator)?;
    lines.extend(about_opt_outs(old, operator)?);
    Ok(lines)
}

fn about_messages(old: &Settings, operator: &Operator) -> Result<Vec<String>, Refusal> {
    let new = &operator.settings;
    let mut counts = BTreeMap::<String, u32>::new();
    for group in destinations::queued_by_kind(&*operator.read()?)? {
        // The messages of a removed destination are parked, which `parked.rs` reports.
        let still_exists = new.destination(&group.destination).is_some();

        if still_exists && has_route_left(old, new, &group.kind, &group.destination) {
            *counts.entry(group.destination).or_default() += group.count;
        }
    }

    let line = |(name, count): (String, u32)| {
        let many = words::count(count, "queued message keeps", "queued messages keep");
        format!(
            "{many} the old destination {name}, because a changed route applies only to new messages. \
             To move the queue, see docs/administrators/routine-changes.md"
        )
    };
    Ok(counts.into_iter().map(line).collect())
}

fn about_opt_outs(old: &Settings, operator: &Operator) -> Result<Vec<String>, Refusal> {
    let new = &operator.settings;
    let mut names = opt_outs::limited_to(&*operator.read()?, new)?;

    // A route's pattern is itself one of the kinds that it matches.
    names.retain(|name| {
        let mut routes = old.routes.iter().chain(&new.routes);
        routes.any(|route| has_route_left(old, new, &route.kind, name))
    });

    let line = |name: String| {
        format!(
            "Warning: some opt-outs cover only {name}, which a route has left. Unless you have repeated them for the new \
             destination, those customers get messages again. See `onceward suppress list`."
        )
    };
    Ok(names.into_iter().map(line).collect())
}

/// A destination that has become the fallback counts too: it keeps its messages unless it is down.
fn has_route_left(old: &Settings, new: &Settings, kind: &str, name: &str) -> bool {
    let is_main = |settings: &Settings| route::destination(&settings.routes, kind) == Some(name);
    let is_fallback = |settings: &Settings| {
        route::fallback(settings, kind).is_some_and(|one| one.destination == name)
    };

    let is_former_fallback = is_fallback(old) && !is_fallback(new);
    !is_main(new) && (is_main(old) || is_former_fallback)
}
