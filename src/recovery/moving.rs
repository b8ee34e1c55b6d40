//! `backup --final`: the old server's half of a planned move. `adopt/moved.rs` is the new server's.
//!
//! The command retires the state, so that it never sends again, copies it, and marks the copy as
//! final. `src/store/inbox/recovery/moving.rs` has the two marks.
//!
//! # Invariants
//!
//! - **A backup becomes final only after its state is retired.** Only then may `adopt --moved` keep
//!   the agent's id.

use std::path::Path;

use jiff::tz::TimeZone;

use super::backup;
use crate::base::{clock, kill, user};
use crate::lists::witness;
use crate::operations::{Kind, Refusal};
use crate::store::db::migrate::OUTBOX;
use crate::store::db::{self, DbError, Use};
use crate::store::inbox::recovery::moving::{FinalMark, Retirement};
use crate::store::inbox::{self, Inbox, SourceKind, Witness};
use crate::store::lock::{Lock, LockError};
use crate::store::outbox::Source;
use crate::store::outbox::sqlite::{self, adopt, retirement};

/// Retires the state folder and backs it up. On a folder that is retired already, it only makes
/// another final backup. Returns a warning if a database is damaged.
pub(crate) fn final_backup(
    state_dir: &Path,
    zone: &TimeZone,
    folder: &Path,
) -> Result<Option<String>, Refusal> {
    user::as_owner_of(state_dir, || retire_and_copy(state_dir, zone, folder))
}

fn retire_and_copy(
    state_dir: &Path,
    zone: &TimeZone,
    folder: &Path,
) -> Result<Option<String>, Refusal> {
    let _lock = Lock::take(state_dir).map_err(|error| match error {
        LockError::InUse { holder, .. } => Refusal::try_again(format!(
            "{} is in use by {holder}. Stop the agent before a final backup",
            state_dir.display()
        )),
        error => error.into(),
    })?;

    let inbox_path = inbox::path(state_dir);
    let outbox_path = sqlite::own_path(state_dir);
    let mut outbox = OUTBOX.open(&outbox_path, Use::Own)?;
    let mut inbox = Inbox::open(&inbox_path)?;
    OUTBOX.migrate(&mut outbox, &outbox_path)?;

    // The retirement must not follow a commit whose sync has failed.
    inbox.reconnect()?;
    user::as_caller(|| backup::make_empty_folder(folder))?;

    let last_turn = inbox.last_turn();
    let turn = inbox.begin(clock::wall_ms(), "")?;
    let earlier = Retirement::read(&turn)?;
    let agent = inbox::agent_id(&turn)?;
    let is_confirmed =
        Witness::find(state_dir)?.is_some_and(|witness| witness.confirms(&agent, last_turn));
    if !is_confirmed || inbox::needs_adopt(&turn)?.is_some() {
        let text = "these databases were restored or copied, so some sent messages may be missing from them. Run `onceward adopt` first";
        return Err(Refusal::new(Kind::Conflict, text));
    }

    let mark = FinalMark {
        retirement: match &earlier {
            Some(retirement) => retirement.clone(),
            None => turn.retire()?,
        },
        last_change: inbox::last_change(&turn)?,
        sources: own_sources(&turn, state_dir, &agent)?,
        machine: inbox::machine(),
        batch_witnesses: witness::export(state_dir)?,
    };
    turn.commit()?;
    let _ = kill::point("move-after-retiring");

    let copied = retirement::impose(&mut outbox)
        .map_err(|error| DbError::new(&outbox_path, error).into())
        .and_then(|()| user::as_caller(|| backup::copy_or_warn(state_dir, zone, folder)));
    if copied.is_err() && earlier.is_none() {
        // No final backup exists, so this server may continue.
        retirement::lift(&outbox).map_err(|error| DbError::new(&outbox_path, error))?;
        let turn = inbox.begin(clock::wall_ms(), "")?;
        Retirement::remove(&turn)?;
        turn.commit()?;
    }
    let warning = copied?;
    let _ = kill::point("move-before-final-mark");

    let copy = folder.join("inbox.db");
    user::as_caller(|| {
        let connection = db::open(&copy, Use::Application)?;
        mark.store(&connection)
            .map_err(|error| DbError::new(&copy, error))?;
        Ok(warning)
    })
}

/// The outbox files that are not known to belong to another agent.
fn own_sources(
    inbox: &rusqlite::Connection,
    state_dir: &Path,
    agent: &str,
) -> rusqlite::Result<Vec<String>> {
    let files = inbox::sources(inbox)?
        .into_iter()
        .filter(|source| source.kind() == SourceKind::File);
    let files = files.map(|source| Source {
        name: source.name,
        path: state_dir.join(source.path),
    });
    let is_foreign = |source: &Source| {
        adopt::served_by(source).is_ok_and(|owner| owner.as_deref() != Some(agent))
    };
    Ok(files
        .filter(|source| !is_foreign(source))
        .map(|source| source.name)
        .collect())
}

/// Removes the mark of a final backup that is being restored on the server that it retired, so that
/// it cannot start another server. Returns what to tell the operator.
pub(super) fn call_off(folder: &Path) -> String {
    let path = folder.join("inbox.db");
    let remove_mark =
        || -> Result<(), Refusal> { Ok(FinalMark::remove(&db::open(&path, Use::Application)?)?) };

    if user::as_caller(remove_mark).is_ok() {
        format!(
            "The move is cancelled, and {} is now an ordinary backup. Delete every copy of it.",
            folder.display()
        )
    } else {
        format!(
            "The move is cancelled. {} is read-only and still marked as final: delete it and every copy.",
            folder.display()
        )
    }
}
