//! When the last backup completed, and the damage that the last daily one found. Each is in a file
//! of its own, because `backup` only reads the databases.

use std::fs;
use std::io;
use std::path::Path;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::base::clock;
use crate::base::file::{Draft, Mode};

const FILE: &str = "last-backup";
const DAMAGE_FILE: &str = "backup-damage.json";
/// The age at which the last backup is too old. A daily backup has been missed by then.
pub(crate) const AGE_MAX_MS: i64 = 48 * 3_600_000;

/// Records that a backup has just completed. The backup is good even if this fails.
pub(crate) fn record(state_dir: &Path) {
    let time = Timestamp::from_millisecond(clock::wall_ms()).map_err(io::Error::other);
    if let Err(error) = time.and_then(|time| replace(&state_dir.join(FILE), &time.to_string())) {
        log::error!(
            "the backup is complete, but its time cannot be recorded in {}: {error}",
            state_dir.display()
        );
    }
}

/// Replaces a file with one that every user can read.
pub(super) fn replace(path: &Path, text: &str) -> io::Result<()> {
    Draft::new(path, format!("{text}\n").as_bytes(), Mode::Exactly(0o644))?.replace()
}

/// The age of the last backup, or `None` if none is recorded. A time in the future counts by its
/// distance, so that a wrong clock cannot hide missing backups.
pub(crate) fn age_ms(state_dir: &Path) -> Option<i64> {
    let text = fs::read_to_string(state_dir.join(FILE)).ok()?;
    let time: Timestamp = text.trim().parse().ok()?;
    Some((clock::wall_ms() - time.as_millisecond()).abs())
}

/// The damage that a daily backup has found in one of the agent's databases.
#[derive(Serialize, Deserialize)]
pub(crate) struct Damage {
    pub(crate) error: String,
    /// Identifies the files of that time, so that a restore ends the problem.
    pub(crate) databases: String,
}

impl Damage {
    /// The subject of its problem.
    pub(crate) const SUBJECT: &str = "daily";

    pub(crate) fn read(state_dir: &Path) -> Option<Self> {
        serde_json::from_slice(&fs::read(state_dir.join(DAMAGE_FILE)).ok()?).ok()
    }

    pub(crate) fn record(&self, state_dir: &Path) {
        let path = state_dir.join(DAMAGE_FILE);
        if let Err(error) = replace(&path, &serde_json::json!(self).to_string()) {
            log::error!(
                "no alert is raised, because {} cannot be written: {error}",
                path.display()
            );
        }
    }

    pub(crate) fn clear(state_dir: &Path) {
        let path = state_dir.join(DAMAGE_FILE);
        if path.exists()
            && let Err(error) = fs::remove_file(&path)
        {
            log::error!("{} cannot be deleted: {error}", path.display());
        }
    }
}
