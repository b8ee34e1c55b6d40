//! `restore`: puts the databases of a backup in place, merged with all that is still readable in
//! the files that they replace.
//!
//! Everything happens in copies beside the databases. Only the last step replaces a file, so an
//! interrupted restore can be repeated.

mod merge;
mod mirrors;
mod report;

use std::path::{Path, PathBuf};

use self::merge::Replaced;
pub(crate) use self::report::Restored;
use super::backup::{self, Database, databases, mark_as_backup};
use super::original::Original;
use super::{moving, rotation};
use crate::base::{clock, kill, user};
use crate::operations::maintenance::init::{put_in_place, remove};
use crate::operations::sources::unreadable;
use crate::operations::{Kind, Refusal};
use crate::store::db::{self, DbError, Use};
use crate::store::inbox;
use crate::store::inbox::recovery::missing::MissingPeriod;
use crate::store::inbox::recovery::moving::{FinalMark, Retirement};
use crate::store::lock::Lock;
use crate::store::outbox::{sqlite, suppress};
use crate::store::restore::{pair, rules};

pub(crate) fn run(state_dir: &Path, folder: &Path) -> Result<Restored, Refusal> {
    user::as_owner_of(state_dir, || merge_and_replace(state_dir, folder))
}

fn merge_and_replace(state_dir: &Path, folder: &Path) -> Result<Restored, Refusal> {
    let _lock = Lock::take(state_dir)?;
    let databases @ [outbox, inbox] = &databases(state_dir);
    let contents = user::as_caller(|| Contents::check(state_dir, folder, databases))?;
    let [new_outbox, new_inbox] = &copy_backup(folder, databases, &contents)?;
    let mirrors = mirrors::copy_backup(state_dir, folder, contents.mirrors)?;
    for Database { path, .. } in databases
        .iter()
        .chain(mirrors.iter().map(|(mirror, _)| mirror))
    {
        check_unused(path)?;
    }

    let mut report = Restored {
        is_new_server: databases.iter().all(|one| !one.path.exists()),
        ..Restored::default()
    };
    report.lacks_outbox = !contents.has_outbox;
    let old_outbox = Replaced::read(outbox, new_outbox, &mut report)?;
    let old_inbox = Replaced::read(inbox, new_inbox, &mut report)?;
    let mark = FinalMark::read(&db::open(new_inbox, Use::Reading)?)?;
    let retirement = old_inbox
        .as_ref()
        .and_then(|old| Retirement::read(&old.open().ok()?).ok()?);
    merge::opt_outs(
        new_outbox,
        [old_outbox.as_ref(), old_inbox.as_ref()],
        &mut report,
    )?;
    report.is_final = mark.is_some();
    match mark.zip(retirement) {
        // A final backup has all that the retired files know, also when the agent moves back from
        // the server that it had moved to.
        Some((mark, retired))
            if mark.retirement.agent == retired.agent && mark.retirement.turn >= retired.turn =>
        {
            report.called_off = (mark.retirement == retired).then(|| moving::call_off(folder));
        }
        _ => {
            let is_complete = old_inbox.as_ref().map_or(Ok(false), |old| {
                merge::inbox(state_dir, [new_outbox, new_inbox], old, &mut report)
            })?;
            old_outbox.as_ref().map_or(Ok(()), |old| {
                merge::outbox(new_outbox, old, &Vec::from_iter(rules::OUTBOX), &mut report)
            })?;
            mirrors
                .iter()
                .try_for_each(|(mirror, new)| mirrors::merge(mirror, new, &mut report))?;
            // Only a plain `adopt` reads the statuses of these rows.
            if report.outbox_rows > 0 && !is_complete {
                FinalMark::remove(&db::open(new_inbox, Use::Application)?)?;
                report.is_final = false;
            }
        }
    }

    // A read-only connection would leave its `-wal` and `-shm` behind.
    report.missing =
        MissingPeriod::after_adopt(&db::open(new_inbox, Use::Application)?, clock::wall_ms())?;

    report.missing_sources = unreadable::steps_for_all(&db::open(new_inbox, Use::Application)?)?;

    // Inbox first: once it is replaced nothing is sent, even after a crash. `outbox.db` last,
    // because it shows `adopt` that all are.
    let mirrors = mirrors.iter().map(|(mirror, new)| (mirror, new));
    for (Database { path, mode, .. }, new) in [(inbox, new_inbox)]
        .into_iter()
        .chain(mirrors)
        .chain([(outbox, new_outbox)])
    {
        put_in_place(new, path, *mode)?;
        let _ = kill::point("restore-one-in-place");
    }
    Ok(report)
}

/// What a backup has besides `inbox.db`.
struct Contents {
    has_outbox: bool,
    mirrors: Vec<Database>,
}

impl Contents {
    /// Fails unless this release can open each of the backup's files.
    fn check(
        state_dir: &Path,
        folder: &Path,
        [outbox, inbox]: &[Database; 2],
    ) -> Result<Self, Refusal> {
        if !folder.join(&inbox.name).exists()
            && let Some(latest) = rotation::with_manifest(folder)
                .unwrap_or_default()
                .into_iter()
                .max()
        {
            let text = format!(
                "{} contains dated backups. Name one of them, such as {}",
                folder.display(),
                latest.display()
            );
            return Err(Refusal::new(Kind::NotFound, text));
        }

        let open = |one: &Database| {
            one.store
                .open(&folder.join(&one.name), Use::Reading)
                .map(drop)
        };
        open(inbox)?;
        let has_outbox = folder.join(&outbox.name).exists();
        if has_outbox {
            open(outbox)?;
        }
        let mirrors = backup::mirrors(state_dir, folder)?;
        mirrors.iter().try_for_each(open)?;
        Ok(Self {
            has_outbox,
            mirrors,
        })
    }
}

/// Copies one file of a backup to `new`, in the current format.
fn copy_file(folder: &Path, database: &Database, new: &Path) -> Result<(), Refusal> {
    remove(new)?;
    let original = user::as_caller(|| Original::open(&folder.join(&database.name)))?;
    original.copy_rows(new)?;
    database
        .store
        .migrate(&mut db::open(new, Use::Application)?, new)?;
    Ok(())
}

/// Copies the files of a backup beside the databases.
fn copy_backup(
    folder: &Path,
    databases: &[Database; 2],
    contents: &Contents,
) -> Result<[PathBuf; 2], Refusal> {
    let [outbox, inbox] = databases;
    let copies = databases
        .each_ref()
        .map(|database| db::beside(&database.path, ".new"));
    copy_file(folder, inbox, &copies[1])?;
    if contents.has_outbox {
        copy_file(folder, outbox, &copies[0])?;
    } else {
        make_outbox(&copies[0], &copies[1])?;
    }

    // A replica has not been marked by `backup`.
    mark_as_backup(
        &copies[0],
        &copies[1],
        "inbox.db was restored from a backup",
    )?;
    pair(
        &db::open(&copies[0], Use::Application)?,
        &db::open(&copies[1], Use::Application)?,
    )
    .map_err(|error| DbError::new(&copies[1], error))?;
    Ok(copies)
}

/// An outbox for a backup that has none. It gets the inbox's opt-outs.
fn make_outbox(path: &Path, inbox: &Path) -> Result<(), Refusal> {
    remove(path)?;
    let outbox = db::create_with_pages(
        path,
        &[db::schema("outbox"), db::schema("opt-outs")].concat(),
        db::OUTBOX_PAGE_BYTES,
    )?;
    let inbox = db::open(inbox, Use::Application)?;
    sqlite::bind(&outbox, inbox::OWN, &inbox::agent_id(&inbox)?)?;
    suppress::rows::merge_index(&outbox, &inbox)?;
    // A planned move takes every message along.
    Ok(FinalMark::remove(&inbox)?)
}

/// Fails while a program has the database open, because its later writes would be lost. A damaged
/// database counts as unused.
fn check_unused(path: &Path) -> Result<(), Refusal> {
    let Ok(database) = db::open(path, Use::Application) else {
        return Ok(());
    };
    match db::whole_file::leave_wal_mode(&database).map_err(|error| DbError::new(path, error)) {
        Err(DbError::Locked { holder, .. }) => Err(Refusal::try_again(format!(
            "{} is in use{holder}. Stop the programs that have it open, Litestream too, then try again",
            path.display()
        ))),
        _ => Ok(()),
    }
}
