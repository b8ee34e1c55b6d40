//! The refusals that commands have noted in `outbox.db` while no agent was running.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::{Mutex, PoisonError};

use rusqlite::Connection;

use crate::base::clock;
use crate::engine::dispatcher::ToDispatcher;
use crate::model::unused::{KEPT_MAX, UnusedInput};
use crate::store::db::{self, DbError, Use};
use crate::store::inbox::problems::unused::{self, SHOWN_MS};
use crate::store::outbox::OWN;
use crate::store::outbox::sqlite::unused::Notes;
use crate::store::outbox::sqlite::{self, put};

/// Allows one collection at a time. A second one could bring back input that was handled or erased.
static COLLECTING: Mutex<()> = Mutex::new(());

/// Moves the noted refusals into the inbox. If that cannot be written, they stay for the next call.
pub(crate) fn collect(state_dir: &Path, dispatcher: &ToDispatcher) -> Result<(), DbError> {
    let _alone = COLLECTING.lock().unwrap_or_else(PoisonError::into_inner);
    let path = sqlite::own_path(state_dir);
    let failed = |error| DbError::new(&path, error);

    let found = Notes::read(&db::open(&path, Use::Reading)?).map_err(failed)?;
    if found.is_empty() {
        return Ok(());
    }

    let inputs = Vec::from_iter(found.notes.iter().map(|note| note.input.clone()));
    let stored = dispatcher.write(move |turn| turn.note_unused(OWN, &inputs));
    if stored.is_ok() {
        found.delete(&db::open(&path, Use::Own)?).map_err(failed)?;
    }
    Ok(())
}

/// Deletes the noted refusals that have this key, before the inbox gets them.
pub(crate) fn forget(state_dir: &Path, key: &str) -> Result<(), DbError> {
    let _alone = COLLECTING.lock().unwrap_or_else(PoisonError::into_inner);
    let path = sqlite::own_path(state_dir);
    let failed = |error| DbError::new(&path, error);

    let found = Notes::read(&db::open(&path, Use::Reading)?).map_err(failed)?;
    let mut keys = found
        .notes
        .iter()
        .map(|note| note.input.dedup_key.as_deref());
    if keys.any(|one| one == Some(key)) {
        sqlite::unused::delete_of_key(&db::open(&path, Use::Own)?, key).map_err(failed)?;
    }
    Ok(())
}

/// All unused input, the latest first.
pub(crate) fn all(
    inbox: &Connection,
    state_dir: &Path,
    dispatcher: Option<&ToDispatcher>,
) -> rusqlite::Result<Vec<UnusedInput>> {
    let now_ms = clock::wall_ms();
    let stored = unused::open(inbox, now_ms)?;
    if dispatcher.is_some() {
        return Ok(stored);
    }

    // An unreadable outbox is a problem of its own.
    let noted = uncollected(state_dir, now_ms).unwrap_or_default();

    // Keep only the latest record of each key.
    let mut keys = BTreeSet::new();
    let all = noted.into_iter().chain(stored);
    let latest = all.filter(|input| input.dedup_key.clone().is_none_or(|key| keys.insert(key)));
    Ok(latest.take(KEPT_MAX).collect())
}

/// The recent refusals in `outbox.db` whose keys have not been accepted since, the latest first.
fn uncollected(state_dir: &Path, now_ms: i64) -> Option<Vec<UnusedInput>> {
    let outbox = db::open(&sqlite::own_path(state_dir), Use::Reading).ok()?;
    let is_open = |input: &UnusedInput| {
        let is_accepted = input
            .dedup_key
            .as_ref()
            .is_some_and(|key| put::status(&outbox, key).is_ok());
        !is_accepted && (now_ms - input.at_ms).abs() < SHOWN_MS
    };

    let notes = Notes::read(&outbox).ok()?.notes;
    let latest_first = notes.into_iter().rev().map(|note| UnusedInput {
        recipient_clue: String::new(),
        ..note.input
    });
    Some(latest_first.filter(is_open).collect())
}
