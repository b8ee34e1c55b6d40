//! The part of `check` that finds fallbacks which could not take over all of a route's messages.

use crate::config::Settings;
use crate::operations::verdicts::{Grade, Verdicts};

pub(super) fn check(verdicts: &mut Verdicts, settings: &Settings) {
    let advertises =
        |name: &str| settings.destination(name).is_some_and(|one| one.content.advertiser.is_some());
    for fallback in &settings.fallbacks {
        let (first, second) = (&fallback.route.destination, &fallback.destination);
        if advertises(first) && !advertises(second) {
            let text = format!(
                "advertising cannot fail over from {first} to {second}. Add `advertising` to the settings of {second}"
            );
            verdicts.add(Grade::Warning, &format!("route {}", fallback.route.kind), text);
        }
    }
}
