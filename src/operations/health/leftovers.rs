//! The lines of `check` about customers' data that retention does not reach.

use std::path::Path;

use rusqlite::Connection;

use crate::base::clock;
use crate::config::Settings;
use crate::operations::text::words;
use crate::operations::verdicts::{Grade, Verdicts};
use crate::store::inbox::privacy::undecided;
use crate::store::outbox::follow::files;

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

    let state_dir = &settings.agent.state_dir;
    let folders = [
        state_dir.join("inbox"),
        state_dir.join("outbox"),
        files::folder(state_dir),
    ];
    let old = Vec::from_iter(folders.iter().flat_map(|folder| old_files(folder)));
    if !old.is_empty() {
        let text = format!(
            "a restore left files that contain phone numbers and texts. Delete them once the restore is complete: {}",
            old.join(" ")
        );
        verdicts.add(Grade::Warning, "old files", text);
    }
    Ok(())
}

fn old_files(folder: &Path) -> impl Iterator<Item = String> {
    let entries = folder.read_dir().into_iter().flatten().flatten();
    entries
        .filter(|entry| entry.file_name().to_string_lossy().contains(".db.old-"))
        .map(|entry| entry.path().display().to_string())
}
