//! Finds out whether a message has the same content as one that `same_text` has already counted.
//! Ignores earlier messages that ended without reaching a vendor.

use std::time::Duration;

use rusqlite::{Connection, OptionalExtension, Result};

use crate::base::clock::ms;
use crate::store::db::Lossy;
use crate::store::inbox::Turn;
use crate::store::inbox::rules::objection;

/// Selects a message that ended unsent. One given to another agent is not found, because its id has
/// changed, so it still counts.
const ENDED_UNSENT: &str =
    "SELECT id FROM inbox WHERE message_id = ?1 AND status IN ('CANCELLED', 'EXPIRED', 'SKIPPED')";

#[derive(Default)]
pub(super) struct Found {
    pub(super) is_repeat: bool,
    /// `admission.seq` of the matches that were ignored because their message ended unsent.
    pub(super) unsent: Vec<i64>,
}

/// Searches among the matches that `counts`. It gets the ID of a match's message, which an old
/// admission lacks. With `sent_ms`, a match is also close if it was sent shortly before that.
pub(super) fn find(
    inbox: &Connection,
    content: i64,
    due_ms: i64,
    sent_ms: Option<i64>,
    window: Duration,
    counts: impl Fn(Option<&str>) -> Result<bool>,
) -> Result<Found> {
    let mut select = inbox.prepare_cached(
        "SELECT seq, message_id FROM admission WHERE content = ?1 AND due_ms > ?2 - ?3 AND due_ms < ?2 + ?3 UNION ALL
         SELECT seq, message_id FROM admission WHERE ?4 IS NOT NULL AND content = ?1 AND at_ms > ?4 - ?3",
    )?;
    let mut rows = select.query((content, due_ms, ms(window), sent_ms))?;

    let mut found = Found::default();
    while !found.is_repeat
        && let Some(row) = rows.next()?
    {
        let message_id: Option<String> = row.lossy("message_id")?;
        match message_id.as_deref() {
            Some(id) if ended_unsent(inbox, id)? => found.unsent.push(row.get("seq")?),
            id => found.is_repeat = counts(id)?,
        }
    }
    Ok(found)
}

/// Whether the message with this ID was queued after the row `id`, and is no resent copy.
pub(super) fn came_after(inbox: &Connection, message_id: Option<&str>, id: i64) -> Result<bool> {
    inbox
        .prepare_cached(
            "SELECT 1 FROM inbox WHERE message_id = ?1 AND id > ?2 AND role IS NOT 'COPY'",
        )?
        .exists((message_id, id))
}

/// Hides these admissions from later searches. The rows are not deleted, because the quotas rely on
/// consecutive numbers.
pub(super) fn forget(turn: &Turn<'_>, admissions: &[i64]) -> Result<()> {
    for seq in admissions {
        turn.prepare_cached("UPDATE admission SET content = 0 WHERE seq = ?1")?
            .execute([seq])?;
    }
    Ok(())
}

fn ended_unsent(inbox: &Connection, message_id: &str) -> Result<bool> {
    let id = inbox
        .prepare_cached(ENDED_UNSENT)?
        .query_row([message_id], |row| row.get(0))
        .optional()?;

    match id {
        Some(id) => objection::was_never_requested(inbox, id),
        None => Ok(false),
    }
}
