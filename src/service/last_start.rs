//! Two files that describe the last start: the settings that worked, or why
//! it failed. They are not in a database, because a start can fail before it opens one.

use std::fs;
use std::io;
use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::base::file::{Draft, Mode};
use crate::config::Settings;

/// A copy of the settings file, which has only references to secrets.
const SETTINGS: &str = "last-settings.toml";
const FAILURE: &str = "failed-start.json";

#[derive(Serialize, Deserialize)]
pub(crate) struct Failure {
    /// The cause of the failed start. It quotes no value from the settings.
    pub(crate) why: String,
    /// When an alert about it was delivered, in UTC milliseconds.
    pub(crate) told_ms: Option<i64>,
    /// Identifies the database files at that time.
    #[serde(default)]
    pub(crate) databases: String,
}

impl Failure {
    pub(crate) fn read(folder: &Path) -> Option<Self> {
        serde_json::from_slice(&fs::read(folder.join(FAILURE)).ok()?).ok()
    }

    pub(crate) fn read_all(settings: &Settings) -> impl Iterator<Item = Self> {
        folders(settings).filter_map(Self::read)
    }

    /// Returns whether some folder has taken it.
    pub(crate) fn write(&self, settings: &Settings) -> bool {
        let json = serde_json::json!(self).to_string();
        folders(settings).any(|folder| replace(&folder.join(FAILURE), &json).is_ok())
    }
}

/// Where a failure is recorded. The socket's folder is usually in memory, so a full disk does not affect it.
fn folders(settings: &Settings) -> impl Iterator<Item = &Path> {
    let beside_socket = settings.listen.socket.parent();
    std::iter::once(settings.agent.state_dir.as_path()).chain(beside_socket)
}

/// Records that the agent runs with these settings.
pub(crate) fn record_success(settings: &Settings) {
    let state_dir = &settings.agent.state_dir;
    for folder in folders(settings) {
        let _ = fs::remove_file(folder.join(FAILURE));
    }

    let text = settings.text.as_str();
    if working_settings(state_dir, &settings.file).as_deref() != Some(text)
        && let Err(error) = replace(&state_dir.join(SETTINGS), &(heading(&settings.file) + text))
    {
        log::warn!(
            "cannot keep a copy of the settings in {}: {error}. A failed start may raise no alert",
            state_dir.display()
        );
    }
}

/// The text that `file` had when the agent last started or reloaded with it.
pub(crate) fn working_settings(state_dir: &Path, file: &Path) -> Option<String> {
    let copy = fs::read_to_string(state_dir.join(SETTINGS)).ok()?;
    copy.strip_prefix(&heading(file)).map(str::to_owned)
}

fn heading(file: &Path) -> String {
    format!(
        "# The last version of {file:?} that worked. Its [alert] section reports a failed start.\n"
    )
}

/// Replaces a file with one that only its owner can read.
pub(super) fn replace(path: &Path, text: &str) -> io::Result<()> {
    Draft::new(path, text.as_bytes(), Mode::Exactly(0o600))?.replace()
}
