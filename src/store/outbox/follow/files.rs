//! The paths and file modes of mirrors.

use std::path::{Path, PathBuf};

use crate::store::inbox::SourceState;
use crate::store::outbox::Source;

const FOLDER: &str = "mirrors";
const SUFFIX: &str = ".mirror.db";

/// A mirror's file mode. Only the agent writes it, and applications in its group may read it.
pub(crate) const MODE: u32 = 0o640;
pub(crate) const FOLDER_MODE: u32 = 0o750;

pub(crate) fn folder(state_dir: &Path) -> PathBuf {
    state_dir.join(FOLDER)
}

/// The name of a mirror's file, in the state directory and in a backup.
pub(crate) fn file_name(source: &str) -> String {
    format!("{source}{SUFFIX}")
}

/// A mirror's path as `source.path` stores it: relative to the state directory.
pub(crate) fn stored_path(source: &str) -> String {
    format!("{FOLDER}/{}", file_name(source))
}

pub(crate) fn of(state_dir: &Path, source: &str) -> Source {
    Source {
        name: source.to_owned(),
        path: state_dir.join(stored_path(source)),
    }
}

pub(crate) fn is_mirror(path: &Path) -> bool {
    path.parent().is_some_and(|parent| parent.ends_with(FOLDER))
        && path
            .as_os_str()
            .as_encoded_bytes()
            .ends_with(SUFFIX.as_bytes())
}

/// The names of the sources whose mirrors are in this folder.
pub(crate) fn sources_in(folder: &Path) -> std::io::Result<Vec<String>> {
    let entries = match std::fs::read_dir(folder) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?,
    };

    let mut names = Vec::new();
    for entry in entries {
        let file_name = entry?.file_name();
        if let Some(name) = file_name
            .to_str()
            .and_then(|name| name.strip_suffix(SUFFIX))
        {
            names.push(name.to_owned());
        }
    }
    names.sort();
    Ok(names)
}

/// Every mirror in the state directory.
pub(crate) fn all(state_dir: &Path) -> Vec<Source> {
    sources_in(&folder(state_dir))
        .unwrap_or_default()
        .iter()
        .map(|name| of(state_dir, name))
        .collect()
}

/// The mirrors of removed sources. They still get results, retention and `erase`, and the source
/// can be added again.
pub(crate) fn of_removed(state_dir: &Path, sources: &[SourceState]) -> Vec<Source> {
    all(state_dir)
        .into_iter()
        .filter(|mirror| sources.iter().all(|source| source.name != mirror.name))
        .collect()
}
