//! The agent's own databases, and which of them an error reports as lost. Nothing here opens one.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use crate::service::last_start::Failure;
use crate::store::db::damage;
use crate::store::inbox;
use crate::store::outbox::follow::files;
use crate::store::outbox::sqlite;

/// `inbox.db`, `outbox.db`, and the mirrors that exist. The agent replaces a missing mirror itself.
pub(crate) fn all(state_dir: &Path) -> Vec<PathBuf> {
    let mut paths = vec![inbox::path(state_dir), sqlite::own_path(state_dir)];
    paths.extend(files::all(state_dir).into_iter().map(|mirror| mirror.path));
    paths
}

/// A text that changes when a database is replaced. It is stored with a failure, for
/// [`is_outdated`].
pub(crate) fn identity(state_dir: &Path) -> String {
    let mut identity = String::new();
    for file in all(state_dir).iter().flat_map(|path| path.metadata()) {
        // A new file can get the inode of a deleted one.
        let created = file.created().unwrap_or(UNIX_EPOCH);
        let age = created.duration_since(UNIX_EPOCH).unwrap_or_default();
        identity += &format!("{:x}.{:x};", file.ino(), age.as_nanos());
    }
    identity
}

/// Whether a stored error is about a database that has been replaced since.
pub(crate) fn is_outdated(error: &str, identity_then: &str, state_dir: &Path) -> bool {
    may_be_named_in(error) && identity_then != identity(state_dir)
}

/// Why the last start failed, unless it was about databases that have been replaced since.
pub(crate) fn last_failure(state_dir: &Path) -> Option<Failure> {
    Failure::read(state_dir)
        .filter(|failure| !is_outdated(&failure.why, &failure.databases, state_dir))
}

/// Whether an error says that one of the databases is damaged.
pub(crate) fn is_damage(error: &str, state_dir: &Path) -> bool {
    LostFile::named_in(error, state_dir).is_some_and(|file| file.fate == Fate::Damaged)
}

/// A first test that needs no settings.
pub(crate) fn may_be_named_in(error: &str) -> bool {
    ["inbox.db: ", "outbox.db: ", ".mirror.db: ", "/inbox: "]
        .iter()
        .any(|name| error.contains(name))
}

#[derive(PartialEq, Eq)]
pub(super) enum Fate {
    Damaged,
    Missing,
    /// The state directory, or the file's folder in it.
    FolderMissing(PathBuf),
}

pub(super) struct LostFile {
    pub(super) path: PathBuf,
    pub(super) fate: Fate,
}

impl LostFile {
    pub(super) fn named_in(error: &str, state_dir: &Path) -> Option<Self> {
        if !may_be_named_in(error) {
            return None;
        }

        all(state_dir).into_iter().find_map(|path| {
            let fate = fate(&path, error, state_dir)?;
            Some(Self { path, fate })
        })
    }
}

fn fate(path: &Path, error: &str, state_dir: &Path) -> Option<Fate> {
    let folder = path.parent()?;

    // The space keeps a file of the same name in another folder from matching.
    let error = format!(" {error}");
    let mut statements = Vec::new();
    for name in [path, folder, Path::new(path.file_name()?)] {
        let subject = format!(" {}: ", name.display());
        statements.extend(error.split(&subject).skip(1));
    }
    if statements.is_empty() {
        return None;
    }

    let is_missing = |path: &Path| matches!(path.try_exists(), Ok(false));
    if let Some(missing) = [state_dir, folder].into_iter().find(|one| is_missing(one)) {
        return Some(Fate::FolderMissing(missing.to_owned()));
    }
    if is_missing(path) {
        return Some(Fate::Missing);
    }

    let is_damaged = statements.into_iter().any(damage::is_reported_by);
    is_damaged.then_some(Fate::Damaged)
}
