//! `backup --keep N`: dated backups in one directory, of which the newest are kept.
//!
//! A backup is deleted only after a new one is on disk, and only if its manifest shows that this
//! agent made it and that nobody has renamed it or changed its files. Backups are ordered by a
//! counter, so a wrong clock cannot make the newest look old. The backups of the agents that this
//! inbox has continued go once the agent has found them due (`service/maintenance/leftovers.rs`).
//!
//! Each copy gets the full integrity test. A damaged one is kept, because it has the newest data,
//! but it displaces only an earlier damaged one.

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
use crate::service::last_backup::Damage;
use crate::service::loss::own_files;
use crate::service::maintenance::leftovers::{KEPT_MIN_MS, Leftovers};
use crate::store::inbox::{self, Fact, Inbox};
use crate::store::outbox::follow::files;

const MANIFEST: &str = "backup.json";
const FILES: [&str; 3] = [MANIFEST, "inbox.db", "outbox.db"];
/// Ends the name of a backup that has failed its test.
const DAMAGED: &str = "_damaged";

pub(crate) struct Rotated {
    pub(crate) created: PathBuf,
    pub(crate) deleted: Vec<PathBuf>,
    /// The number of dated backups that were changed, or made by an unrelated agent.
    pub(crate) unmanaged: usize,
    /// The error for a database that has failed the test.
    pub(crate) damage: Option<Refusal>,
}

#[derive(Serialize, Deserialize)]
struct Manifest {
    agent: String,
    name: String,
    /// Counts this agent's backups in the parent directory.
    number: u64,
    sizes: BTreeMap<String, u64>,
}

impl Manifest {
    fn is_damaged(&self) -> bool {
        self.name.ends_with(DAMAGED)
    }
}

/// Makes a backup in `parent`, then deletes those that it displaces.
pub(crate) fn rotate(
    state_dir: &Path,
    zone: &TimeZone,
    parent: &Path,
    keep: NonZeroUsize,
) -> Result<Rotated, Refusal> {
    let Lineage {
        agent,
        former_agents,
        are_former_due,
    } = user::as_owner_of(state_dir, || Lineage::read(state_dir))?;
    make_folder(parent, 0o700)?;
    let _lock = user::as_owner_of(state_dir, || lock(state_dir))?;

    // Backups are made and deleted under this name, so that a dated directory is always complete.
    let agent_hash = hex::encode(&digest(&SHA256, agent.as_bytes()).as_ref()[..8]);
    let scratch = parent.join(format!(".incomplete-{}", agent_hash));
    discard(&scratch)?;

    let found = with_manifest(parent).map_err(|error| cannot(parent, &error))?;
    let (mut older, mut inherited): (Vec<_>, Vec<_>) = found
        .iter()
        .filter_map(|folder| intact(folder))
        .partition(|manifest| manifest.agent == agent);
    inherited.retain(|manifest| former_agents.contains(&manifest.agent));
    older.sort_by_key(|manifest| Reverse(manifest.number));

    let number = older
        .first()
        .map_or(1, |newest| newest.number.saturating_add(1));
    let tested = copy_and_test(state_dir, zone, &scratch);
    let made = tested.and_then(|damage| {
        let _ = kill::point("backup-before-publish");
        let name = free_name(parent, zone, if damage.is_some() { DAMAGED } else { "" });
        let created = parent.join(&name);

        let failed = |error: io::Error| cannot(&created, &error);
        let manifest = Manifest {
            agent,
            name,
            number,
            sizes: sizes(&scratch).map_err(failed)?,
        };
        publish(&scratch, parent, &manifest).map_err(failed)?;
        Ok((created, damage))
    });
    let (created, damage) = made.inspect_err(|_| {
        let _ = discard(&scratch);
    })?;

    let displaced = if damage.is_some() {
        Vec::from_iter(older.iter().filter(|manifest| manifest.is_damaged()))
    } else {
        backup::record_time(state_dir)?;
        // A former agent may still run and back up here, if this inbox is a copy of its own.
        let recent = name_at(clock::wall_ms() - KEPT_MIN_MS, zone);
        let is_due = |manifest: &&Manifest| are_former_due && manifest.name < recent;

        let mut displaced = displaced_by_sound(&older, keep);
        displaced.extend(inherited.iter().filter(is_due));
        displaced
    };
    let deleted = Vec::from_iter(displaced.iter().map(|manifest| parent.join(&manifest.name)));
    for folder in &deleted {
        fs::rename(folder, &scratch).map_err(|error| cannot(folder, &error))?;
        discard(&scratch)?;
    }

    Ok(Rotated {
        created,
        deleted,
        unmanaged: found.len() - older.len() - inherited.len(),
        damage,
    })
}

/// Makes a backup, and returns its damage, if any. Records the verdict for the agent, which raises
/// the problem.
fn copy_and_test(
    state_dir: &Path,
    zone: &TimeZone,
    folder: &Path,
) -> Result<Option<Refusal>, Refusal> {
    let tested = backup::copy_both(state_dir, zone, folder)
        .and_then(|()| backup::find_damage(state_dir, folder));

    user::as_owner_of(state_dir, || {
        match &tested {
            Ok(None) => Damage::clear(state_dir),
            // An unreadable page already fails the copy.
            Ok(Some(refusal)) | Err(refusal) => {
                if own_files::is_damage(&refusal.text, state_dir) {
                    let damage = Damage {
                        error: refusal.text.clone(),
                        databases: own_files::identity(state_dir),
                    };
                    damage.record(state_dir);
                }
            }
        }
        Ok::<_, Refusal>(())
    })?;
    tested
}

/// The backups that are older than the newest `keep` sound ones, of which the new backup is one.
/// `older` has the newest first.
fn displaced_by_sound(older: &[Manifest], keep: NonZeroUsize) -> Vec<&Manifest> {
    let mut sound = 1;
    let mut displaced = Vec::new();
    for manifest in older {
        if sound == keep.get() {
            displaced.push(manifest);
        } else if !manifest.is_damaged() {
            sound += 1;
        }
    }
    displaced
}

/// The agents whose backups this inbox may delete.
struct Lineage {
    agent: String,
    former_agents: Vec<String>,
    are_former_due: bool,
}

impl Lineage {
    fn read(state_dir: &Path) -> Result<Self, Refusal> {
        let reader = Inbox::open_reader(&inbox::path(state_dir))?;
        Ok(Self {
            agent: inbox::agent_id(&reader)?,
            former_agents: Fact::FormerAgent.subjects(&reader)?,
            are_former_due: Leftovers::read(state_dir).are_backups_due(&reader)?,
        })
    }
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

/// A name from the local time. It has no colons, which the file systems of USB drives refuse.
fn name_at(ms: i64, zone: &TimeZone) -> String {
    clock::local(ms, zone)
        .strftime("%Y-%m-%d_%H%M%S")
        .to_string()
}

fn free_name(parent: &Path, zone: &TimeZone, ending: &str) -> String {
    let time = name_at(clock::wall_ms(), zone);
    std::iter::once(time.clone())
        .chain((2_u32..).map(|count| format!("{time}_{count}")))
        .map(|name| name + ending)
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
