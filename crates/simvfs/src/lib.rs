//! An in-memory disk under the real SQLite. It can lose power, tear writes, fill up, fail, and lie
//! about a sync.
//!
//! The process has one disk, which is registered as SQLite's default VFS, so every database is
//! opened on it. Each file has *live* contents (the page cache, which readers see), *durable*
//! contents (which survive a power cut), and the ordered list of unsynced changes between them
//! (`files.rs`). [`revive`] derives the disk that the next process finds (`crash.rs`). Locks and
//! shared memory are simulated too, so several connections work as they do on a real disk
//! (`locks.rs`).
//!
//! It is made for one thread: one mutex serialises all calls, time stands still unless a test
//! sets it, and a wait for a lock calls a hook. `ffi.rs` holds the C side and all the unsafe
//! code.

mod crash;
mod ffi;
mod files;
mod locks;

use std::collections::{BTreeMap, HashMap};
use std::sync::{Mutex, MutexGuard, PoisonError};

pub use crash::revive;

use crash::Dice;

/// Size of a sector, which is written completely or not at all.
const SECTOR: usize = 512;
/// Size of a region of shared memory; SQLite asks for no other.
const REGION: usize = 32 * 1024;

/// A failure of one counted call. Each write, truncation, sync and deletion is counted.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fault {
    /// The process dies: this call and all later ones have no effect.
    Die,
    /// The call has no effect, and fails.
    Fails,
    /// Part of a write is done, and the call fails.
    Torn,
    /// The call takes effect, but reports a failure.
    Lies,
    /// The call fails once, as on a full disk.
    Full,
    /// A sync fails, and the system marks the unwritten pages as clean, as Linux does. Only
    /// a power cut reveals that they are missing.
    Forgets,
}

/// How a process has ended, which decides what survives on the disk.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum End {
    /// The process was killed: the operating system still writes all that it was given.
    Kill,
    /// Power was cut: what was not synced may be lost, file by file, write by write.
    Power,
}

#[derive(Clone)]
enum Change {
    Write { at: usize, bytes: Vec<u8> },
    Truncate(usize),
}

impl Change {
    fn apply(&self, to: &mut Vec<u8>) {
        match self {
            Self::Write { at, bytes } => {
                let end = at + bytes.len();
                if to.len() < end {
                    to.resize(end, 0);
                }
                to[*at..end].copy_from_slice(bytes);
            }
            Self::Truncate(length) => to.resize(*length, 0),
        }
    }

    /// The part of a write that reached the disk before a power cut. `keep` selects the number of
    /// whole sectors.
    fn torn(&self, keep: u64) -> Option<Self> {
        let Self::Write { at, bytes } = self else {
            return None;
        };

        let first_sector = SECTOR - at % SECTOR;
        let more_sectors = keep as usize % (bytes.len() / SECTOR + 1);
        let cut = (first_sector + more_sectors * SECTOR).min(bytes.len());
        Some(Self::Write {
            at: *at,
            bytes: bytes[..cut].to_vec(),
        })
    }
}

/// An inode.
#[derive(Default)]
struct File {
    live: Vec<u8>,
    durable: Vec<u8>,
    /// The changes since the last sync, in order.
    unsynced: Vec<Change>,
    /// Whether its directory entry is durable.
    named: bool,
    regions: Vec<Box<[u8; REGION]>>,
}

/// An open file.
#[derive(Clone, Copy, Default)]
struct Handle {
    file: usize,
    /// Whether it belongs to a dead process.
    dead: bool,
    /// Whether it belongs to another process, which survives [`End::Kill`].
    foreign: bool,
    level: i32,
    shm_shared: u8,
    shm_exclusive: u8,
    mapped: bool,
}

#[derive(Default)]
struct Disk {
    files: Vec<File>,
    names: BTreeMap<String, usize>,
    /// Files that were deleted since the folder was last synced. A power cut may bring them back.
    ghosts: BTreeMap<String, usize>,
    handles: HashMap<u64, Handle>,
    next_handle: u64,
    faults: Vec<(u64, Fault)>,
    dead: bool,
    full: bool,
    calls: u64,
    struck: u64,
    random: u64,
    now_ms: i64,
    on_sleep: Option<fn(i64)>,
    unsynced_names: Vec<String>,
    forgetful: &'static str,
    /// The next sync of a file whose name ends with this suffers [`Fault::Forgets`].
    failing_sync: Option<&'static str>,
    opens_foreign: bool,
    /// Writes that change no byte are dropped in files whose name ends with this.
    drops_rewrites: Option<&'static str>,
    /// A write that changes no byte destroys those bytes and kills the process, in files whose name
    /// ends with this.
    garbles_rewrites: Option<&'static str>,
}

/// Why a call fails.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Refusal {
    Io,
    Full,
    Busy,
}

type Done<T = ()> = Result<T, Refusal>;

static DISK: Mutex<Option<Disk>> = Mutex::new(None);

/// The locked disk.
struct Held(MutexGuard<'static, Option<Disk>>);

impl std::ops::Deref for Held {
    type Target = Disk;
    fn deref(&self) -> &Disk {
        self.0.as_ref().expect("filled in by disk()")
    }
}

impl std::ops::DerefMut for Held {
    fn deref_mut(&mut self) -> &mut Disk {
        self.0.as_mut().expect("filled in by disk()")
    }
}

fn disk() -> Held {
    let mut held = DISK.lock().unwrap_or_else(PoisonError::into_inner);
    held.get_or_insert_with(Disk::default);
    Held(held)
}

/// Makes this SQLite's default VFS. Call it before the process opens any connection.
pub fn install() {
    ffi::register();
}

/// Replaces the disk with one that has only these files, synced. `random` seeds SQLite's random
/// numbers. All connections must be closed.
pub fn reset(files: &[(&str, &[u8])], random: u64) {
    let mut disk = disk();
    assert!(
        disk.handles.is_empty(),
        "{} files are still open",
        disk.handles.len()
    );

    *disk = Disk {
        random,
        next_handle: 1,
        on_sleep: disk.on_sleep,
        forgetful: disk.forgetful,
        now_ms: disk.now_ms,
        ..Disk::default()
    };

    for (name, bytes) in files {
        let file = File {
            live: bytes.to_vec(),
            durable: bytes.to_vec(),
            named: true,
            ..File::default()
        };
        disk.files.push(file);
        let number = disk.files.len() - 1;
        disk.names.insert((*name).to_owned(), number);
    }

    drop(disk);
    ffi::reseed();
}

/// The live contents of a file, if it exists.
pub fn content(name: &str) -> Option<Vec<u8>> {
    let disk = disk();
    disk.names
        .get(name)
        .map(|number| disk.files[*number].live.clone())
}

/// The fault strikes at the `calls`-th counted call from now (0 = the next).
pub fn arm(calls: u64, fault: Fault) {
    let mut disk = disk();
    let at = disk.calls + calls;
    disk.faults.push((at, fault));
}

/// [`Fault::Forgets`] strikes at the next sync of a file whose name ends with `suffix`.
pub fn fail_next_sync(suffix: &'static str) {
    disk().failing_sync = Some(suffix);
}

/// Files that `open` opens belong to another process: they keep their locks and shared memory
/// through [`End::Kill`].
pub fn in_other_process<T>(open: impl FnOnce() -> T) -> T {
    disk().opens_foreign = true;
    let opened = open();
    disk().opens_foreign = false;
    opened
}

/// Drops writes that change no byte in files whose name ends with `suffix`, to test that a missing
/// rewrite is detected.
pub fn drop_rewrites(suffix: Option<&'static str>) {
    disk().drops_rewrites = suffix;
}

/// The power fails during the next write that changes no byte in a file whose name ends with
/// `suffix`, and those bytes are lost.
pub fn garble_rewrites(suffix: Option<&'static str>) {
    disk().garbles_rewrites = suffix;
}

/// Cancels all faults that have not struck, and ends a full disk.
pub fn heal() {
    let mut disk = disk();
    disk.faults.clear();
    disk.failing_sync = None;
    disk.full = false;
}

/// Makes the disk full, so that no file can grow, or ends that.
pub fn set_full(full: bool) {
    disk().full = full;
}

/// The process is dead from now on.
pub fn kill() {
    disk().dead = true;
}

/// Whether a [`Fault::Die`] has struck.
pub fn is_dead() -> bool {
    disk().dead
}

/// The numbers of counted calls and of faults that have struck.
pub fn figures() -> (u64, u64) {
    let disk = disk();
    (disk.calls, disk.struck)
}

/// Makes syncs of this file succeed without any effect, to check that a test detects a missing
/// sync.
pub fn forget_syncs_of(name: &str) {
    disk().unsynced_names.push(name.to_owned());
}

/// Limits [`Fault::Forgets`] to files whose name contains `part`. In other files, the sync only
/// fails. By default it applies to all files.
pub fn forgets_only_in(part: &'static str) {
    disk().forgetful = part;
}

/// Sets the wall clock that SQLite sees, in UTC milliseconds.
pub fn set_time(now_ms: i64) {
    disk().now_ms = now_ms;
}

/// Sets a hook that is called, with microseconds, whenever SQLite waits for a lock.
pub fn on_sleep(hook: fn(i64)) {
    disk().on_sleep = Some(hook);
}
