//! A private folder for working copies, in memory if there is room. A run removes the folders that
//! crashed runs have left.

use std::fs::{self, DirBuilder, File};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf};

use crate::base::disk;
use crate::model::fingerprint::random;
use crate::operations::maintenance::init::cannot;
use crate::operations::{Kind, Refusal};

/// The name by which `RUST_LOG` knows this module.
const LOG_TARGET: &str = "onceward::operations::maintenance::offsite::workspace";

const PREFIX: &str = "onceward-offsite-";
/// Space for restic's temporary files.
const SPARE_BYTES: u64 = 64 << 20;
/// Memory for restic itself, and for the other programs on the server.
const SPARE_MEMORY_BYTES: u64 = 512 << 20;

pub(super) struct Workspace {
    root: PathBuf,
    /// Shows other runs that the folder is in use.
    _lock: File,
}

/// The places in memory, best first. systemd empties the unit's runtime directory even after a
/// kill.
fn in_memory() -> Vec<PathBuf> {
    std::env::var_os("RUNTIME_DIRECTORY")
        .into_iter()
        .map(PathBuf::from)
        .chain(["/dev/shm".into()])
        .collect()
}

fn on_disk() -> PathBuf {
    std::env::var_os("TMPDIR").map_or("/var/tmp".into(), PathBuf::from)
}

impl Workspace {
    pub(super) fn with_room_for(bytes: u64) -> Result<Self, Refusal> {
        let needed = bytes.saturating_add(SPARE_BYTES);
        let has_room = |place: &Path, reserve: u64| {
            disk::free_bytes(place).is_some_and(|free| free.saturating_sub(reserve) >= needed)
        };

        if available_memory().saturating_sub(SPARE_MEMORY_BYTES) >= needed
            && let Some(workspace) = in_memory()
                .iter()
                .filter(|place| has_room(place, 0))
                .find_map(|place| Self::create(place).ok())
        {
            return Ok(workspace);
        }

        // Leave a reserve, because the agent stops sending on a nearly full disk.
        let place = on_disk();
        if !has_room(&place, 2 * disk::FREE_MIN) {
            let text = format!(
                "neither memory nor {} has room for a working copy of {} MiB",
                place.display(),
                needed >> 20
            );
            return Err(Refusal::new(Kind::CannotCreate, text));
        }
        Self::create(&place).map_err(|error| cannot(&place, &error))
    }

    fn create(place: &Path) -> io::Result<Self> {
        loop {
            let root = std::path::absolute(place)?.join(format!("{PREFIX}{}", random::<8>()));
            DirBuilder::new().mode(0o700).create(&root)?;

            // Until it is locked, another run can remove the folder as abandoned. Then try again.
            let workspace =
                File::open(&root).and_then(|lock| lock.lock().map(|()| Self { root, _lock: lock }));
            match workspace
                .and_then(|workspace| fs::create_dir(workspace.contents()).map(|()| workspace))
            {
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                workspace => return workspace,
            }
        }
    }

    pub(super) fn remove_abandoned() {
        let is_ours = |entry: &fs::DirEntry| {
            entry.file_name().to_string_lossy().starts_with(PREFIX)
                && entry.metadata().is_ok_and(|found| {
                    found.is_dir() && found.uid() == rustix::process::geteuid().as_raw()
                })
        };

        let places = in_memory().into_iter().chain([on_disk()]);
        let entries = places.flat_map(fs::read_dir).flatten().flatten();
        for entry in entries.filter(is_ours) {
            if let Ok(lock) = File::open(entry.path())
                && lock.try_lock().is_ok()
            {
                // Dropping a workspace removes its folder.
                drop(Self {
                    root: entry.path(),
                    _lock: lock,
                });
            }
        }
    }

    pub(super) fn root(&self) -> &Path {
        &self.root
    }

    /// The folder with the contents of a snapshot.
    pub(super) fn contents(&self) -> PathBuf {
        self.root.join("snapshot")
    }

    /// The folder with the databases, laid out as a backup for `restore`.
    pub(super) fn databases(&self) -> PathBuf {
        self.contents().join("databases")
    }
}

impl Drop for Workspace {
    fn drop(&mut self) {
        if let Err(error) = fs::remove_dir_all(&self.root)
            && error.kind() != io::ErrorKind::NotFound
        {
            log::error!(target: LOG_TARGET, "the working copy {} cannot be removed: {error}", self.root.display());
        }
    }
}

fn available_memory() -> u64 {
    let text = fs::read_to_string("/proc/meminfo").unwrap_or_default();
    let kib = text.lines().find_map(|line| {
        line.strip_prefix("MemAvailable:")?
            .trim()
            .strip_suffix(" kB")?
            .parse::<u64>()
            .ok()
    });
    kib.unwrap_or(0) << 10
}
