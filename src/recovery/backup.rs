//! `backup`: copies both databases and the mirrors into a folder as plain SQLite files. It bypasses
//! the agent, so that root can save anywhere.

use std::fs::{File, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use jiff::tz::TimeZone;
use rusqlite::Connection;

use super::original::{Original, bad_copy, is_bad_copy};
use crate::base::text::format;
use crate::base::{clock, user};
use crate::operations::maintenance::init::{cannot, make_folder, remove};
use crate::operations::{Kind, Refusal};
use crate::service::last_backup;
use crate::store::db::migrate::{INBOX, OUTBOX, Store};
use crate::store::db::{self, DbError, Use, damage};
use crate::store::inbox::identity::missing;
use crate::store::inbox::recovery::moving::{FinalMark, Retirement};
use crate::store::inbox::{self, Witnessed};
use crate::store::outbox::follow::files;
use crate::store::outbox::sqlite;

/// Copies both databases and the mirrors into a new folder, at any time. Returns the warning of
/// [`copy_or_warn`].
pub(crate) fn backup(
    state_dir: &Path,
    zone: &TimeZone,
    folder: &Path,
) -> Result<Option<String>, Refusal> {
    let warning = copy_or_warn(state_dir, zone, folder)?;
    record_time(state_dir)?;
    Ok(warning)
}

/// Makes a backup, and returns a warning if a database is damaged or cannot be tested. That is no
/// failure, because somebody may be saving what is left of a failing disk.
pub(super) fn copy_or_warn(
    state_dir: &Path,
    zone: &TimeZone,
    folder: &Path,
) -> Result<Option<String>, Refusal> {
    let tested = copy_both(state_dir, zone, folder).and_then(|()| match find_damage(state_dir, folder) {
        Ok(damage) => Ok(damage.map(|damage| {
            format!("{damage}. The backup has the same damage, so keep the older ones. `restore` rebuilds its indexes.")
        })),
        Err(refusal) if is_bad_copy(&refusal) => Err(refusal),
        Err(refusal) => Ok(Some(format!("the backup could not be tested: {refusal}"))),
    });

    if tested.as_ref().is_err_and(is_bad_copy) {
        // The folder was empty. Nothing in it may pass for a backup.
        for Database { name, .. } in databases(state_dir)
            .iter()
            .chain(&mirrors(state_dir, folder).unwrap_or_default())
        {
            let _ = remove(&folder.join(name));
        }
    }
    tested
}

/// Records that a backup has just succeeded.
pub(super) fn record_time(state_dir: &Path) -> Result<(), Refusal> {
    user::as_owner_of(state_dir, || {
        last_backup::record(state_dir);
        Ok(())
    })
}

pub(super) fn copy_both(state_dir: &Path, zone: &TimeZone, folder: &Path) -> Result<(), Refusal> {
    copy_all(state_dir, zone, folder, Original::copy_rows)
}

/// Copies every database with `copy_database`, marks the copies as a backup, and syncs them.
pub(super) fn copy_all(
    state_dir: &Path,
    zone: &TimeZone,
    folder: &Path,
    copy_database: fn(&Original, &Path) -> Result<(), Refusal>,
) -> Result<(), Refusal> {
    let began_ms = clock::wall_ms();
    let (mirrors, own) = user::as_owner_of(state_dir, || -> Result<_, Refusal> {
        let own = databases(state_dir);
        for Database { path, store, .. } in &own {
            store.open(path, Use::Reading)?;
        }
        Ok((mirrors(state_dir, &files::folder(state_dir))?, own))
    })?;
    make_empty_folder(folder)?;

    // Outboxes first: any message ingested by then is in the inbox, which is copied later.
    for Database { path, name, .. } in mirrors.iter().chain(&own) {
        let copy = folder.join(name);
        user::as_owner_of(state_dir, || {
            let original = Original::open(path)?;
            user::as_caller(|| copy_database(&original, &copy))
        })?;
        std::fs::set_permissions(&copy, Permissions::from_mode(0o600))
            .map_err(|error| cannot(&copy, &error))?;
    }

    // Only the copies are touched from here on, but they may have inherited damage.
    mark_and_sync(folder, &mirrors, began_ms, zone).or_else(|error| {
        let damage = find_damage(state_dir, folder)?;
        Err(damage.unwrap_or_else(|| bad_copy(state_dir, &folder.join("inbox.db"), &error)))
    })
}

fn mark_and_sync(
    folder: &Path,
    mirrors: &[Database],
    began_ms: i64,
    zone: &TimeZone,
) -> Result<(), DbError> {
    let outbox = folder.join("outbox.db");
    let inbox = folder.join("inbox.db");
    missing::note_copy(&db::open(&inbox, Use::Application)?, Some(began_ms))
        .map_err(|error| DbError::new(&inbox, error))?;

    let time = format::date_and_time(began_ms, zone);
    let why = format!("inbox.db was restored from a backup of {time}");
    mark_as_backup(&outbox, &inbox, &why)?;
    FinalMark::remove(&db::open(&inbox, Use::Application)?)
        .map_err(|error| DbError::new(&inbox, error))?;

    let mirror_copies = mirrors.iter().map(|mirror| folder.join(&mirror.name));
    for path in mirror_copies.chain([outbox, inbox, folder.to_owned()]) {
        File::open(&path)
            .and_then(|file| file.sync_all())
            .map_err(|error| DbError::unusable(&path, error.to_string()))?;
    }
    Ok(())
}

/// Gives each database of a new backup the full test. If a copy fails it, tests the original too,
/// and returns its damage. A sound original makes it a [`bad_copy`].
pub(crate) fn find_damage(state_dir: &Path, folder: &Path) -> Result<Option<Refusal>, Refusal> {
    let own = user::as_owner_of(state_dir, || Ok::<_, Refusal>(databases(state_dir)))?;

    for Database { path, name, .. } in own.iter().chain(&mirrors(state_dir, folder)?) {
        let copy = folder.join(name);
        let found = damage::find(&copy, db::open_copy);
        let Some(why) = found.unwrap_or_else(|error| Some(error.to_string())) else {
            continue;
        };

        let in_original =
            || Ok::<_, Refusal>(damage::find(path, |path| db::open(path, Use::Reading))?);
        return match user::as_owner_of(state_dir, in_original)? {
            Some(finding) => Ok(Some(DbError::unusable(path, finding).into())),
            None => Err(bad_copy(path, &copy, &why)),
        };
    }
    Ok(None)
}

pub(super) fn make_empty_folder(folder: &Path) -> Result<(), Refusal> {
    make_folder(folder, 0o700)?;
    let mut files = std::fs::read_dir(folder).map_err(|error| cannot(folder, &error))?;
    if files.next().is_some() {
        let text = format!(
            "{} is not empty. Name a new directory, or add --keep N for dated backups inside it",
            folder.display()
        );
        return Err(Refusal::new(Kind::CannotCreate, text));
    }
    Ok(())
}

/// A database of the state directory.
pub(super) struct Database {
    pub(super) path: PathBuf,
    /// Its file name in a backup.
    pub(super) name: String,
    pub(super) mode: u32,
    pub(super) store: Store,
}

/// The agent's two databases: `outbox.db`, then `inbox.db`.
pub(super) fn databases(state_dir: &Path) -> [Database; 2] {
    [
        Database {
            path: sqlite::own_path(state_dir),
            name: "outbox.db".into(),
            mode: 0o660,
            store: OUTBOX,
        },
        Database {
            path: inbox::path(state_dir),
            name: "inbox.db".into(),
            mode: if inbox::is_readable_by_group(state_dir) {
                0o640
            } else {
                0o600
            },
            store: INBOX,
        },
    ]
}

/// The places in the state directory of the mirrors that are in `folder`.
pub(super) fn mirrors(state_dir: &Path, folder: &Path) -> Result<Vec<Database>, Refusal> {
    let sources = files::sources_in(folder).map_err(|error| Refusal::unreadable(folder, &error))?;
    let database = |source: &String| Database {
        path: files::of(state_dir, source).path,
        name: files::file_name(source),
        mode: files::MODE,
        store: OUTBOX,
    };
    Ok(sources.iter().map(database).collect())
}

/// Makes two copies wait for `adopt`, and removes what applied only to the files that they were
/// copied from.
pub(super) fn mark_as_backup(outbox: &Path, inbox: &Path, why: &str) -> Result<(), DbError> {
    sqlite::retirement::lift(&db::open(outbox, Use::Application)?)
        .map_err(|error| DbError::new(outbox, error))?;

    let mark = |connection: &mut Connection| {
        let tx = connection.transaction()?;
        inbox::mark_as_copy(&tx, why)?;
        Witnessed::revoke(&tx)?;
        Retirement::remove(&tx)?;
        inbox::logins::remove_all(&tx)?;
        tx.commit()
    };
    mark(&mut db::open(inbox, Use::Application)?).map_err(|error| DbError::new(inbox, error))
}
