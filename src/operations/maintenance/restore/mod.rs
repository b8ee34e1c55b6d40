//! `restore`: puts the databases of a backup in place, merged with all that is still readable in the files that they replace.
//!
//! Everything happens in copies beside the databases. Only the last step replaces a file, so an interrupted restore can be repeated.

mod merge;
mod mirrors;
mod rules;
mod salvage;

use std::fmt;
use std::path::{Path, PathBuf};

use rusqlite::Connection;

use self::merge::Replaced;
use super::backup::{Database, copy_database, databases, mark_as_backup};
use super::init::{put_in_place, remove};
use super::{moving, rotation};
use crate::base::kill;
use crate::operations::text::words;
use crate::operations::{Kind, Refusal};
use crate::store::db::{self, DbError, Use};
use crate::store::inbox;
use crate::store::inbox::doubt::trace;
use crate::store::inbox::recovery::moving::{FinalMark, Retirement};
use crate::store::lock::Lock;

/// What a restore has kept of the replaced files, and what it could not read.
#[derive(Default)]
pub(crate) struct Restored {
    /// Added or changed in the inbox.
    messages: usize,
    outbox_rows: u32,
    sources: Vec<String>,
    pub(crate) opt_outs: usize,
    pub(crate) has_all_opt_outs: bool,
    unread: Vec<String>,
    /// The replaced inbox is known to be the backup's own, latest state.
    is_confirmed: bool,
    is_final: bool,
    /// There were no files to replace.
    is_new_server: bool,
    /// The text for the operator if this restore cancels a move.
    called_off: Option<String>,
}

pub(crate) fn run(state_dir: &Path, folder: &Path) -> Result<Restored, Refusal> {
    let _lock = Lock::take(state_dir)?;
    let databases @ [outbox, inbox] = &databases(state_dir);
    let [new_outbox, new_inbox] = &copy_backup(folder, databases)?;
    let mirrors = mirrors::copy_backup(state_dir, folder)?;
    for Database { path, .. } in databases.iter().chain(mirrors.iter().map(|(mirror, _)| mirror)) {
        check_unused(path)?;
    }

    let mut report =
        Restored { is_new_server: databases.iter().all(|one| !one.path.exists()), ..Restored::default() };
    let (old_outbox, old_inbox) =
        (Replaced::read(outbox, new_outbox, &mut report)?, Replaced::read(inbox, new_inbox, &mut report)?);
    let mark = FinalMark::read(&db::open(new_inbox, Use::Reading)?)?;
    let retirement = old_inbox.as_ref().and_then(|old| Retirement::read(&old.open().ok()?).ok()?);
    merge::opt_outs(new_outbox, [old_outbox.as_ref(), old_inbox.as_ref()], &mut report)?;
    report.is_final = mark.is_some();
    match mark.zip(retirement) {
        // A final backup has all that the retired files know, also when the agent moves back from the server that it had moved to.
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
            mirrors.iter().try_for_each(|(mirror, new)| mirrors::merge(mirror, new, &mut report))?;
            // Only a plain `adopt` reads the statuses of these rows.
            if report.outbox_rows > 0 && !is_complete {
                FinalMark::remove(&db::open(new_inbox, Use::Application)?)?;
                report.is_final = false;
            }
        }
    }

    // Inbox first: once it is replaced nothing is sent, even after a crash. `outbox.db` last, because it shows `adopt` that all are.
    let mirrors = mirrors.iter().map(|(mirror, new)| (mirror, new));
    for (Database { path, mode, .. }, new) in
        [(inbox, new_inbox)].into_iter().chain(mirrors).chain([(outbox, new_outbox)])
    {
        put_in_place(new, path, *mode)?;
        let _ = kill::point("restore-one-in-place");
    }
    Ok(report)
}

/// Copies the files of a backup beside the databases, in the current format.
fn copy_backup(folder: &Path, databases: &[Database; 2]) -> Result<[PathBuf; 2], Refusal> {
    if !folder.join("inbox.db").exists()
        && let Some(latest) = rotation::with_manifest(folder).unwrap_or_default().into_iter().max()
    {
        let text = format!(
            "{} contains dated backups. Name one of them, such as {}",
            folder.display(),
            latest.display()
        );
        return Err(Refusal::new(Kind::NotFound, text));
    }
    for Database { name, store, .. } in databases {
        store.open(&folder.join(name), Use::Reading)?;
    }
    let copies = databases.each_ref().map(|database| db::beside(&database.path, ".new"));
    for (Database { name, store, .. }, new) in databases.iter().zip(&copies) {
        remove(new)?;
        copy_database(&folder.join(name), new)?;
        store.migrate(&mut db::open(new, Use::Application)?, new)?;
    }
    // A replica has not been marked by `backup`.
    mark_as_backup(&copies[0], &copies[1], "inbox.db was restored from a backup")?;
    pair(&db::open(&copies[0], Use::Application)?, &db::open(&copies[1], Use::Application)?)
        .map_err(|error| DbError::new(&copies[1], error))?;
    Ok(copies)
}

/// Tells `adopt` which outbox belongs to this inbox, and which of its rows are the backup's own.
fn pair(outbox: &Connection, inbox: &Connection) -> rusqlite::Result<()> {
    let token = inbox::set_restore_token(inbox)?;
    outbox.execute(
        "INSERT OR REPLACE INTO outbox_meta (key, value) VALUES (?1, ?2)",
        [inbox::RESTORE_TOKEN, &token],
    )?;
    trace::note_backup_rows(
        inbox,
        outbox.query_row("SELECT coalesce(max(id), 0) FROM outbox", [], |row| row.get(0))?,
    )
}

/// Fails while a program has the database open, because its later writes would be lost. A damaged database counts as unused.
fn check_unused(path: &Path) -> Result<(), Refusal> {
    let Ok(database) = db::open(path, Use::Application) else { return Ok(()) };
    // Leaving WAL mode needs exclusive access, and checkpoints the file.
    let left = database.query_row("PRAGMA journal_mode = DELETE", [], |row| row.get::<_, String>(0));
    match left.map_err(|error| DbError::new(path, error)) {
        Err(DbError::Locked { holder, .. }) => Err(Refusal::try_again(format!(
            "{} is in use{holder}. Stop the programs that have it open, Litestream too, then try again",
            path.display()
        ))),
        _ => Ok(()),
    }
}

impl fmt::Display for Restored {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.is_new_server {
            true => writeln!(f, "Restored the databases.")?,
            false => writeln!(f, "Restored. The previous databases were kept, with .old- in their names.")?,
        }
        let kept = [
            (self.messages as u32, "message", "messages"),
            (self.outbox_rows, "outbox row", "outbox rows"),
            (self.opt_outs as u32, "opt-out", "opt-outs"),
        ];
        let mut kept: Vec<String> = kept
            .iter()
            .filter(|(count, ..)| *count > 0)
            .map(|(count, one, many)| words::count(*count, one, many))
            .collect();
        kept.extend(self.sources.iter().map(|name| format!("the source {name}")));
        if !kept.is_empty() {
            writeln!(f, "Kept from them what is newer than the backup: {}.", kept.join(", "))?;
        }
        if self.is_confirmed {
            writeln!(
                f,
                "The previous inbox.db was intact and up to date, so it is known which messages were sent."
            )?;
        }
        for what in self.unread.iter().filter(|_| !self.is_new_server) {
            writeln!(f, "Could not read all of the previous files: {what}.")?;
        }
        // The empty files of a new disk are readable, but have no history.
        let may_lack_history = !(self.is_confirmed || self.is_final);
        if may_lack_history {
            writeln!(
                f,
                "Sources newer than the backup may be missing. Check `onceward source list`, and add them before you continue."
            )?;
        }
        if may_lack_history || !self.has_all_opt_outs {
            writeln!(
                f,
                "Opt-outs newer than the backup may be missing. Check `onceward suppress list` before you continue."
            )?;
        }
        if let Some(text) = &self.called_off {
            writeln!(f, "{text}")?;
        }
        f.write_str(match self.is_final {
            true if self.called_off.is_some() => "If no other server has run from it, continue with `onceward adopt --moved`; otherwise run `onceward adopt`. Nothing is sent until then.",
true => "This is a final backup. If no server has run from it, run `onceward adopt --moved`; otherwise run `onceward adopt`. Nothing is sent until then.",
            false => "Nothing is sent until you run `onceward adopt`.",
        })
    }
}
