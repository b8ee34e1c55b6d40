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
