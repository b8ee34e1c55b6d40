//! `restore`: puts the databases of a backup in place, merged with all that is still readable in
//! the files that they replace.
//!
//! # Invariants
//!
//! - **A restore forgets nothing that it can read.** `merge.rs` applies each table's rule from
//!   `src/store/restore/rules.rs`, and the report names what was unreadable.
//! - **An interrupted restore can be repeated.** Everything happens in copies beside the databases,
//!   and only the last step replaces files.

mod failure;
mod folder;
mod indexes;
mod merge;
mod mirrors;
mod report;

use std::path::{Path, PathBuf};

pub(crate) use self::failure::suspend_if_new;
pub(crate) use self::folder::from_folder;
use self::merge::Replaced;
pub(crate) use self::report::Restored;
use super::backup::{self, Database, databases, mark_as_backup};
use super::moving;
use super::original::Original;
use crate::base::{clock, kill, user};
use crate::operations::Refusal;
use crate::operations::maintenance::init::{put_in_place, remove};
use crate::operations::sources::unreadable;
use crate::store::db::{self, DbError, Use};
use crate::store::inbox;
use crate::store::inbox::identity::missing::MissingPeriod;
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
    let mut damage = Vec::new();
    let [new_outbox, new_inbox] = &copy_backup(folder, databases, &contents, &mut damage)?;
    let mirrors = mirrors::copy_backup(state_dir, folder, contents.mirrors, &mut damage)?;
    let mirror_databases = mirrors.iter().map(|(mirror, _)| mirror);
    for Database { path, .. } in databases.iter().chain(mirror_databases) {
        check_unused(path)?;
    }

    let mut report = Restored {
        is_new_server: [db::exists(&outbox.path)?, db::exists(&inbox.path)?] == [false; 2],
        lacks_outbox: !contents.has_outbox,
        damage,
        ..Restored::default()
    };
    let old_outbox = Replaced::read(outbox, new_outbox, &mut report)?;
    let old_inbox = Replaced::read(inbox, new_inbox, &mut report)?;
    report.has_lost_outbox = old_outbox.as_ref().is_none_or(|old| !old.is_intact);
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
            if mark.retirement == retired {
                report.called_off = Some(moving::call_off(folder));
            }
        }
        _ => {
            let is_complete = match &old_inbox {
                Some(old) => merge::inbox(state_dir, [new_outbox, new_inbox], old, &mut report)?,
                None => false,
            };
            if let Some(old) = &old_outbox {
                merge::outbox(new_outbox, old, &Vec::from_iter(rules::OUTBOX), &mut report)?;
            }
            for (mirror, new) in &mirrors {
                mirrors::merge(mirror, new, &mut report)?;
            }

            // Only a plain `adopt` reads the statuses of these rows, and holds the waiting ones.
            if report.outbox_rows > 0
                && (!is_complete || has_input_from_suspension(state_dir, old_outbox.as_ref()))
            {
                FinalMark::remove(&db::open(new_inbox, Use::Application)?)?;
                report.is_final = false;
            }
        }
    }

    // A read-only connection would leave its `-wal` and `-shm` behind.
    report.missing =
        MissingPeriod::after_adopt(&db::open(new_inbox, Use::Application)?, clock::wall_ms())?;

    report.missing_sources = unreadable::steps_for_all(&db::open(new_inbox, Use::Application)?)?;
    report
        .missing_sources
        .extend(mirrors::account_for_survivors(state_dir, new_inbox)?);

    // Inbox first: once it is replaced nothing is sent, even after a crash. `outbox.db` last,
    // because it shows `adopt` that all files were replaced.
    let mirrors = mirrors.iter().map(|(mirror, new)| (mirror, new));
    let in_order = [(inbox, new_inbox)]
        .into_iter()
        .chain(mirrors)
        .chain([(outbox, new_outbox)]);
    for (Database { path, mode, .. }, new) in in_order {
        put_in_place(new, path, *mode)?;
        let _ = kill::point("restore-one-in-place");
    }
    Ok(report)
}

/// Whether messages were entered on a machine that the comparison has suspended. Staff are told to
/// enter those again on its replacement, so a move back must not send them.
fn has_input_from_suspension(state_dir: &Path, outbox: Option<&Replaced>) -> bool {
    let has_waiting_row = |outbox: &Replaced| {
        let found = outbox
            .open()
            .ok()
            .and_then(|open| sqlite::progress::has_waiting_row(&open).ok());
        found.unwrap_or(true)
    };
    inbox::Witness::revocation(state_dir) == Some(inbox::Revocation::Behind)
        && outbox.is_some_and(has_waiting_row)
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
        let open = |database: &Database| {
            let path = folder.join(&database.name);
            database.store.open(&path, Use::Reading).map(drop)
        };
        open(inbox)?;
        let has_outbox = db::exists(&folder.join(&outbox.name))?;
        if has_outbox {
            open(outbox)?;
        }
        let mirrors = backup::mirrors(state_dir, folder)?;
        for mirror in &mirrors {
            open(mirror)?;
        }

        Ok(Self {
            has_outbox,
            mirrors,
        })
    }
}

/// Copies one file of a backup to `new`, in the current format. Adds a warning to `damage` if it
/// is damaged.
fn copy_file(
    folder: &Path,
    database: &Database,
    new: &Path,
    damage: &mut Vec<String>,
) -> Result<(), Refusal> {
    remove(new)?;
    let original = user::as_caller(|| Original::open(&folder.join(&database.name)))?;
    original.copy_rows(new)?;
    damage.extend(indexes::rebuild_if_damaged(new, &database.name)?);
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
    damage: &mut Vec<String>,
) -> Result<[PathBuf; 2], Refusal> {
    let [outbox, inbox] = databases;
    let copies = databases
        .each_ref()
        .map(|database| db::beside(&database.path, ".new"));
    let [new_outbox, new_inbox] = &copies;

    copy_file(folder, inbox, new_inbox, damage)?;
    if contents.has_outbox {
        copy_file(folder, outbox, new_outbox, damage)?;
    } else {
        make_outbox(new_outbox, new_inbox)?;
    }

    // A replica has not been marked by `backup`.
    mark_as_backup(new_outbox, new_inbox, "inbox.db was restored from a backup")?;
    pair(
        &db::open(new_outbox, Use::Application)?,
        &db::open(new_inbox, Use::Application)?,
    )
    .map_err(|error| DbError::new(new_inbox, error))?;
    Ok(copies)
}

/// Creates an outbox for a backup that has none. It gets the inbox's opt-outs.
fn make_outbox(path: &Path, inbox: &Path) -> Result<(), Refusal> {
    remove(path)?;
    let schema = [db::schema("outbox"), db::schema("opt-outs")].concat();
    let outbox = db::create_with_pages(path, &schema, db::OUTBOX_PAGE_BYTES)?;

    let inbox = db::open(inbox, Use::Application)?;
    sqlite::bind(&outbox, inbox::OWN, &inbox::agent_id(&inbox)?)?;
    suppress::rows::merge_index(&outbox, &inbox)?;

    // A backup without its outbox is not final, because a planned move must take every message
    // along.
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

#[cfg(test)]
mod tests;
