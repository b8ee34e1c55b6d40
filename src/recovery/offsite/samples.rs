//! Finds a branch's real settings if its newest snapshot has only the samples of `init`, as after a
//! reinstallation that has kept the databases.

use std::path::Path;

use super::fetch::time;
use super::restic::Restic;
use super::setup::Setup;
use super::snapshots::{Snapshot, Snapshots};
use crate::base::text::shell;
use crate::config::Preset;
use crate::service::loss;

/// How to get the newest other settings, if the restored snapshot has samples and an earlier one
/// has not.
pub(super) fn advice(
    restic: &Restic,
    snapshots: &Snapshots,
    restored: &Snapshot,
    setup: &Setup,
    settings_file: &Path,
) -> Option<String> {
    if !Preset::has_written(settings_file, setup.settings()) {
        return None;
    }

    let mut failed = None;
    for snapshot in snapshots.before(restored) {
        let finding = match restic.read_file(snapshot, &setup.settings_path()) {
            Ok(text) if Preset::has_written(settings_file, text.as_bytes()) => continue,
            Ok(_) => "The newest with other settings is",
            Err(_) if failed.is_none() => {
                failed = Some(snapshot);
                continue;
            }
            // Two failures are probably an outage, which would fail all the rest.
            Err(_) => break,
        };
        return Some(in_words(finding, snapshot, restored, settings_file));
    }

    let finding = "Other settings may be in one that could not be read,";
    failed.map(|snapshot| in_words(finding, snapshot, restored, settings_file))
}

fn in_words(finding: &str, other: &Snapshot, restored: &Snapshot, settings_file: &Path) -> String {
    let restore = |name: &str| loss::command(settings_file, &format!("restore --offsite {name}"));
    format!(
        "Warning: snapshot {} has only the sample settings of `init`. {finding} {}, from {}.\n\
         Unless you have your settings, secrets and jobs back already, run `{}` before you start the agent. \
         Then run `{}` again, so that the databases come from the newest snapshot.",
        restored.short_id(),
        other.short_id(),
        time(other),
        restore(other.short_id()),
        restore(&shell::quoted(&restored.branch)),
    )
}
