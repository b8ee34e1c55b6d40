//! `backup` and `restore`: both databases as plain SQLite files in a folder. They read and write the files by themselves, with
//! or without an agent, and so work for root, too, who may save to any place.

use std::fs::{File, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use jiff::tz::TimeZone;
use rusqlite::Connection;

use super::init::{cannot, make_folder, put_in_place, remove};
use super::last_backup;
use crate::clock;
use crate::db::migrate::{INBOX, OUTBOX, Store};
use crate::db::{self, DbError, Use};
use crate::inbox::{self, Inbox};
use crate::kill;
use crate::lock::Lock;
use crate::operator::{Kind, Refusal};
use crate::outbox::{OWN, sqlite, suppress};

/// Copies both databases into a new folder, at any time.
pub fn backup(state_dir: &Path, zone: &TimeZone, folder: &Path) -> Result<(), Refusal> {
    copy_both(state_dir, zone, folder)?;
    last_backup::record(state_dir);
    Ok(())
}

pub(super) fn copy_both(state_dir: &Path, zone: &TimeZone, folder: &Path) -> Result<(), Refusal> {
    for Database { path, store, .. } in databases(state_dir) {
        store.open(&path, Use::Reading)?;
    }
    make_folder(folder, 0o700)?;
    let mut files = std::fs::read_dir(folder).map_err(|error| cannot(folder, &error))?;
    if files.next().is_some() {
        let text = format!(
            "{} is not empty. Name a new directory, or add --keep N for dated backups inside it",
            folder.display()
        );
        return Err(Refusal::new(Kind::CannotCreate, text));
    }
    // The outbox first: what had left it by then is in the inbox that is copied after it.
    for Database { path, name, .. } in databases(state_dir) {
        let copy = folder.join(name);
        copy_database(&path, &copy)?;
        std::fs::set_permissions(&copy, Permissions::from_mode(0o600))
            .map_err(|error| cannot(&copy, &error))?;
    }
    let time = clock::local(clock::wall_ms(), zone);
    let why = format!("inbox.db was restored from a backup of {}", time.strftime("%Y-%m-%d %H:%M"));
    mark_as_copy(&folder.join("inbox.db"), &why)?;
    File::open(folder).and_then(|folder| folder.sync_all()).map_err(|error| cannot(folder, &error))
}

/// Puts the databases of a backup in their places. Those that are there are set aside. The agent has to be stopped, and so
/// have programs that use the outbox. Afterwards nothing is sent until `adopt`.
///
/// Opt-outs that are newer than the backup are kept from both previous databases. Returns their number, or `None` if the previous
/// `outbox.db` is unreadable.
pub fn restore(state_dir: &Path, folder: &Path) -> Result<Option<usize>, Refusal> {
    let _lock = Lock::take(state_dir)?;
    if !folder.join("inbox.db").exists()
        && let Some(latest) = super::rotation::with_manifest(folder).unwrap_or_default().into_iter().max()
    {
        let text = format!(
            "{} contains dated backups. Name one of them, such as {}",
            folder.display(),
            latest.display()
        );
        return Err(Refusal::new(Kind::NotFound, text));
    }
    let databases = databases(state_dir);
    for Database { name, store, .. } in &databases {
        store.open(&folder.join(name), Use::Reading)?;
    }
    for Database { path, name, store, .. } in &databases {
        let new = db::beside(path, ".new");
        remove(&new)?;
        copy_database(&folder.join(name), &new)?;
        store.migrate(&mut db::open(&new, Use::Application)?, &new)?;
    }
    mark_as_copy(&db::beside(&inbox::path(state_dir), ".new"), "inbox.db was restored from a backup")?;
    for Database { path, .. } in &databases {
        check_unused(path)?;
    }
    let kept = keep_opt_outs(state_dir)?;
    keep_conflicts(&inbox::path(state_dir))?;
    // If the old inbox is lost or damaged, the counters of the backup apply.
    let _ = keep_counters(&inbox::path(state_dir));
    // The inbox first: from then on nothing is sent, also if we break off between the two.
    for Database { path, mode, .. } in databases.iter().rev() {
        put_in_place(&db::beside(path, ".new"), path, *mode)?;
        let _ = kill::point("restore-one-in-place");
    }
    Ok(kept)
}

fn keep_opt_outs(state_dir: &Path) -> Result<Option<usize>, DbError> {
    let outbox = sqlite::own_path(state_dir);
    let path = db::beside(&outbox, ".new");
    let mut restored = db::open(&path, Use::Application)?;
    // Either previous file may be damaged. A full disk, however, is no reason to go on without their opt-outs.
    let if_readable = |copied: Result<rusqlite::Result<usize>, DbError>| match copied {
        Ok(Err(error)) if error.sqlite_error_code() == Some(rusqlite::ErrorCode::DiskFull) => {
            Err(DbError::new(&path, error))
        }
        copied => Ok(copied.ok().and_then(Result::ok)),
    };
    let from_outbox =
        if_readable(db::open(&outbox, Use::Reading).map(|old| suppress::copy(&old, &mut restored)))?;
    let old_inbox = db::open(&inbox::path(state_dir), Use::Reading);
    let from_inbox = if_readable(old_inbox.map(|old| suppress::rows::merge_index(&restored, &old)))?;
    Ok(from_outbox.map(|count| count + from_inbox.unwrap_or(0)))
}

fn keep_counters(path: &Path) -> Result<(), DbError> {
    let present = db::open(path, Use::Reading)?;
    let mut restored = db::open(&db::beside(path, ".new"), Use::Application)?;
    inbox::counters::carry_over(&present, &mut restored).map_err(|error| DbError::new(path, error))
}

/// A message that reused a key exists only in the inbox, so `adopt` could not read it from the application's database.
fn keep_conflicts(path: &Path) -> Result<(), DbError> {
    // The old inbox may be lost or damaged.
    let conflicts = Inbox::open_reader(path).ok().and_then(|present| inbox::waiting_conflicts(&present).ok());
    let mut conflicts = conflicts.unwrap_or_default();
    conflicts.retain(|record| record.source != OWN);
    if conflicts.is_empty() {
        return Ok(());
    }
    let new = db::beside(path, ".new");
    let mut restored = Inbox::open(&new)?;
    let turn = restored.begin(clock::wall_ms(), "");
    turn.and_then(|turn| turn.keep_conflicts(conflicts).and_then(|()| turn.commit()))
        .map_err(|error| DbError::new(&new, error))
}

/// One of our two databases.
struct Database {
    path: PathBuf,
    /// Its file name in a backup.
    name: &'static str,
    mode: u32,
    store: Store,
}

fn databases(state_dir: &Path) -> [Database; 2] {
    [
        Database { path: sqlite::own_path(state_dir), name: "outbox.db", mode: 0o660, store: OUTBOX },
        Database { path: inbox::path(state_dir), name: "inbox.db", mode: 0o600, store: INBOX },
    ]
}

/// Makes a copy by SQLite itself, as of one moment. A damaged file fails.
fn copy_database(from: &Path, to: &Path) -> Result<(), Refusal> {
    let reader = db::open(from, Use::Reading)?;
    let copy = || {
        reader.execute("VACUUM INTO ?1", [to.to_string_lossy()])?;
        // A file without a log can be read from any medium.
        let copy = Connection::open(to)?;
        copy.query_row("PRAGMA journal_mode = DELETE", [], |_| Ok(()))
    };
    copy().map_err(|error| DbError::new(from, error).into())
}

fn mark_as_copy(path: &Path, why: &str) -> Result<(), Refusal> {
    let inbox = db::open(path, Use::Application)?;
    inbox::mark_as_copy(&inbox, why)
        .and_then(|_| inbox::logins::remove_all(&inbox))
        .map_err(|error| DbError::new(path, error).into())
}

/// Fails while a program has the database open: what it wrote later would be lost. A damaged one is used by nobody.
fn check_unused(path: &Path) -> Result<(), Refusal> {
    let Ok(database) = db::open(path, Use::Application) else { return Ok(()) };
    // Leaving the WAL mode takes a file that nobody else has open, and completes it.
    let left = database.query_row("PRAGMA journal_mode = DELETE", [], |row| row.get::<_, String>(0));
    match left.map_err(|error| DbError::new(path, error)) {
        Err(DbError::Locked { .. }) => {
            let text =
                format!("{} is in use. Stop the programs that write to it, then try again", path.display());
            Err(Refusal::try_again(text))
        }
        _ => Ok(()),
    }
}
