//! `backup --keep N`: dated backups in one directory, of which the newest are kept.
//!
//! A backup is deleted only after a new one is on disk, and only if its manifest shows that this
//! agent made it and that nobody has renamed it or changed its files. Backups are ordered by a
//! counter, so a wrong clock cannot make the newest look old.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind};
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};

use jiff::tz::TimeZone;
use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};

use super::backup;
use crate::base::{clock, kill, user};
use crate::operations::Refusal;
use crate::operations::maintenance::init::{cannot, make_folder, remove};
use crate::store::inbox::{self, Inbox};
use crate::store::outbox::follow::files;

const MANIFEST: &str = "backup.json";
const FILES: [&str; 3] = [MANIFEST, "inbox.db", "outbox.db"];

pub(crate) struct Rotated {
    pub(crate) created: PathBuf,
    pub(crate) deleted: Vec<PathBuf>,
    /// The number of dated backups that were changed, or made by another agent.
    pub(crate) unmanaged: usize,
}

#[derive(Serialize, Deserialize)]
struct Manifest {
    agent: String,
    name: String,
    /// Counts this agent's backups in the parent directory.
    number: u64,
    sizes: BTreeMap<String, u64>,
}

/// Makes a backup in `parent`, then deletes all but the newest `keep`.
pub(crate) fn rotate(
    state_dir: &Path,
    zone: &TimeZone,
    parent: &Path,
    keep: NonZeroUsize,
) -> Result<Rotated, Refusal> {
    let agent = user::as_owner_of(state_dir, || agent_id(state_dir))?;
    make_folder(parent, 0o700)?;
    let _lock = user::as_owner_of(state_dir, || lock(state_dir))?;

    // Backups are made and deleted under this name, so that a dated directory is always complete.
    let agent_hash = hex::encode(&digest(&SHA256, agent.as_bytes()).as_ref()[..8]);
    let scratch = parent.join(format!(".incomplete-{}", agent_hash));
    discard(&scratch)?;

    let found = with_manifest(parent).map_err(|error| cannot(parent, &error))?;
    let mut older: Vec<Manifest> = found
        .iter()
        .filter_map(|folder| intact(folder))
        .filter(|manifest| manifest.agent == agent)
        .collect();
    older.sort_by_key(|manifest| Reverse(manifest.number));

    let number = older
        .first()
        .map_or(1, |newest| newest.number.saturating_add(1));
    let name = free_name(parent, zone);
    let created = parent.join(&name);
    let made = backup::copy_both(state_dir, zone, &scratch).and_then(|()| {
        let _ = kill::point("backup-before-publish");
        let failed = |error: io::Error| cannot(&created, &error);
        let manifest = Manifest {
            agent,
            name,
            number,
            sizes: sizes(&scratch).map_err(failed)?,
        };
        publish(&scratch, parent, &manifest).map_err(failed)
    });
    if let Err(refusal) = made {
        let _ = discard(&scratch);
        return Err(refusal);
    }
    backup::record_time(state_dir)?;

    let deleted: Vec<PathBuf> = older
        .iter()
        .skip(keep.get() - 1)
        .map(|manifest| parent.join(&manifest.name))
        .collect();
    for folder in &deleted {
        fs::rename(folder, &scratch).map_err(|error| cannot(folder, &error))?;
        discard(&scratch)?;
    }

    Ok(Rotated {
        created,
        deleted,
        unmanaged: found.len() - older.len(),
    })
}

fn agent_id(state_dir: &Path) -> Result<String, Refusal> {
    let reader = Inbox::open_reader(&inbox::path(state_dir))?;
    Ok(inbox::agent_id(&reader)?)
}

/// Locks the state directory rather than the target, which may be on a network file system. The
/// agent locks only `inbox/`.
fn lock(state_dir: &Path) -> Result<File, Refusal> {
    let directory = File::open(state_dir).map_err(|error| cannot(state_dir, &error))?;
    match directory.try_lock() {
        Ok(()) => Ok(directory),
        Err(TryLockError::WouldBlock) => Err(Refusal::try_again(
            "another backup is running. Try again when it has finished",
        )),
        Err(TryLockError::Error(error)) => Err(cannot(state_dir, &error)),
    }
}

/// An unused name from the local time. It has no colons, which the file systems of USB drives
/// refuse.
fn free_name(parent: &Path, zone: &TimeZone) -> String {
    let time = clock::local(clock::wall_ms(), zone)
        .strftime("%Y-%m-%d_%H%M%S")
        .to_string();
    std::iter::once(time.clone())
        .chain((2_u32..).map(|count| format!("{time}_{count}")))
        .find(|name| parent.join(name).symlink_metadata().is_err())
        .expect("the names never run out")
}

/// Writes the manifest, syncs the backup, and gives it its dated name.
fn publish(scratch: &Path, parent: &Path, manifest: &Manifest) -> io::Result<()> {
    fs::write(scratch.join(MANIFEST), serde_json::to_vec_pretty(manifest)?)?;
    for name in FILES {
        File::open(scratch.join(name))?.sync_all()?;
    }
    File::open(scratch)?.sync_all()?;

    fs::rename(scratch, parent.join(&manifest.name))?;
    File::open(parent)?.sync_all()
}

/// The directories in `parent` that have a manifest. Symbolic links are not followed.
pub(super) fn with_manifest(parent: &Path) -> io::Result<Vec<PathBuf>> {
    let mut folders = Vec::new();
    for entry in fs::read_dir(parent)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() && entry.path().join(MANIFEST).is_file() {
            folders.push(entry.path());
        }
    }
    Ok(folders)
}

/// The manifest, if it still describes the directory.
fn intact(folder: &Path) -> Option<Manifest> {
    let file = File::open(folder.join(MANIFEST)).ok()?;
    let manifest: Manifest = serde_json::from_reader(io::BufReader::new(file)).ok()?;

    let is_intact =
        folder.file_name()? == manifest.name.as_str() && sizes(folder).ok()? == manifest.sizes;
    is_intact.then_some(manifest)
}

fn sizes(folder: &Path) -> io::Result<BTreeMap<String, u64>> {
    let mut sizes = BTreeMap::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        sizes.insert(name, entry.metadata()?.len());
    }
    sizes.remove(MANIFEST);
    Ok(sizes)
}

/// Removes the scratch directory by the names of its files, never recursively.
fn discard(scratch: &Path) -> Result<(), Refusal> {
    if scratch.symlink_metadata().is_ok_and(|found| found.is_dir()) {
        let mirrors = files::sources_in(scratch).map_err(|error| cannot(scratch, &error))?;
        for source in &mirrors {
            remove(&scratch.join(files::file_name(source)))?;
        }
        for name in FILES {
            remove(&scratch.join(name))?;
        }
    }

    match fs::remove_dir(scratch) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(cannot(scratch, &error)),
        _ => Ok(()),
    }
}
