//! Settings that are valid, but probably do not do what their author expects.

use crate::config::Settings;
use crate::operations::verdicts::{Grade, Verdicts};

pub(super) fn check_routes(verdicts: &mut Verdicts, settings: &Settings) {
    for source in &settings.sources {
        for route in &settings.keeping_first {
            let text = format!(
                "on_conflict = \"keep_first\" does not apply to the shared outbox {}, which holds other content under a known key",
                source.name
            );
            verdicts.add(Grade::Warning, &format!("route {}", route.kind), text);
        }
    }
}

pub(super) fn check_destinations(verdicts: &mut Verdicts, settings: &Settings) {
    for destination in &settings.destinations {
        let subject = format!("settings of {}", destination.name);
        if destination.capabilities().distrusts_html {
            let text = "`accepted` is not set, so any 2xx response means SENT, even one with an error in its body. \
                        Set it to the vendor's sign of success; see docs/administrators/http.md";
            verdicts.add(Grade::Warning, &subject, text);
        }
        if destination.url.contains("{{") {
            let text = "`url` contains {{, which is posted as it stands. Only `body` is a template";
            verdicts.add(Grade::Warning, &subject, text);
        }
    }
}
