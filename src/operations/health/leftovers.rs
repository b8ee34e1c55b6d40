//! The lines of `check` about customers' data that outlasts `[retention] bodies`.

use rusqlite::Connection;

use crate::base::clock;
use crate::config::Settings;
use crate::operations::text::words;
use crate::operations::verdicts::{Grade, Verdicts};
use crate::service::maintenance::leftovers;
use crate::store::inbox::privacy::undecided;

pub(super) fn check(
    verdicts: &mut Verdicts,
    settings: &Settings,
    inbox: &Connection,
) -> rusqlite::Result<()> {
    let age_ms =
        clock::ms(settings.retention.bodies + settings.retention.undecided.unwrap_or_default());
    let count = undecided::count_before(inbox, clock::wall_ms() - age_ms)?;
    if count > 0 {
        let setting = if settings.retention.undecided.is_none() {
            ", or set `undecided = \"90d\"` under [retention]"
        } else {
            ""
        };
        let text = format!(
            "{} waited over {} for a decision, so phone numbers and texts are still stored. See `onceward queue --trouble`{setting}",
            words::count(count, "message has", "messages have"),
            words::span(age_ms)
        );
        verdicts.add(Grade::Warning, "retention", text);
    }

    let old = leftovers::old_files(&settings.agent.state_dir);
    if !old.is_empty() {
        let text = format!(
            "a restore left files that contain phone numbers and texts. The agent deletes them after {}, once no period is missing: {}",
            words::span(leftovers::kept_ms(settings.retention.bodies)),
            Vec::from_iter(old.iter().map(|path| path.display().to_string())).join(" ")
        );
        verdicts.add(Grade::Ok, "old files", text);
    }
    Ok(())
}
