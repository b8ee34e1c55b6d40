//! Writes the state of the inbox's messages to their outbox rows.
//!
//! `inbox.change` numbers each status change. The outbox's *cursor*, `told` in `outbox_meta`, is
//! the last number that was written back to it. The relay reads the changes after the cursor from
//! the inbox, and this module stores them.
//!
//! # Invariants
//!
//! - **The cursor commits with the statuses that it covers.** If a power cut or a restore takes
//!   statuses back, it takes the cursor back too, and the relay writes them again.
//! - **A status goes only to a row that was ingested as that message.** After a restore of the
//!   application's file, a row that is not ingested yet may be another event under a reused key.
//! - **A row that already has a change's status, reason and time is not written again,** because the
//!   application's triggers would fire a second time.

use rusqlite::{Result, params};

use super::{OutboxFile, key, notes};
use crate::base::clock::wall_ms;
use crate::store::inbox::StatusChange;
use crate::store::outbox::{Place, Taken};

/// A mirror's new row loses its reason. It gets the reason of its message, which may be an earlier
/// message with the same key.
const MARK_PUBLISHED: &str = "UPDATE outbox SET status = 'PUBLISHED', message_id = ?2, updated_at_ms = ?3, reason = iif(?4, NULL, reason)
                      WHERE id = ?1 AND status = 'PUBLISHING'";
const DELETE_CONFLICT: &str = "DELETE FROM outbox_conflict WHERE id = ?1";

const SET_STATUS_BY_KEY: &str = "UPDATE outbox SET status = ?3, reason = ?4, updated_at_ms = ?5
          WHERE dedup_key = ?1 AND message_id = ?2 AND status <> 'PENDING' AND status <> 'PUBLISHING'
            AND (status, reason, updated_at_ms) IS NOT (?3, ?4, ?5)";
const SET_STATUS_BY_ID: &str = "UPDATE outbox SET status = ?2, reason = ?3, updated_at_ms = ?4
          WHERE id = ?1 AND (status, reason, updated_at_ms) IS NOT (?2, ?3, ?4)";
const WIPE: &str =
    "UPDATE outbox SET recipient = '', payload = ?2, ordering_key = NULL WHERE id = ?1";
const ADVANCE_CURSOR: &str = "UPDATE outbox_meta SET value = max(value, ?1) WHERE key = 'told'";

/// Marks the `taken` rows PUBLISHED, and then writes the `changes`, some of which may be for those
/// rows.
pub(super) fn write_back(tx: &OutboxFile, taken: &[Taken], changes: &[StatusChange]) -> Result<()> {
    if taken.is_empty() && changes.is_empty() {
        return Ok(());
    }

    tx.as_agent(|| {
        mark_published(tx, taken)?;
        write_changes(tx, changes)
    })
}

/// Records that the inbox has these rows, so that they are not claimed again. A row of
/// `outbox_conflict` has no status, and is deleted instead.
fn mark_published(tx: &OutboxFile, taken: &[Taken]) -> Result<()> {
    let now_ms = wall_ms();

    for Taken { place, message_id } in taken {
        match *place {
            Place::Outbox(id) => {
                let mut mark = tx.prepare_cached(MARK_PUBLISHED)?;
                mark.execute(params![id, message_id, now_ms, tx.is_mirror()])?;
            }
            Place::Conflict(id) => {
                notes::keep_correction(tx, id, message_id)?;
                notes::note_repeated(tx, id)?;
                tx.prepare_cached(DELETE_CONFLICT)?.execute([id])?;
            }
        }
    }
    Ok(())
}

/// Writes statuses back, and advances the cursor.
fn write_changes(tx: &OutboxFile, changes: &[StatusChange]) -> Result<()> {
    let Some(last) = changes.last() else {
        return Ok(());
    };

    let mut set_by_id = tx.prepare_cached(SET_STATUS_BY_ID)?;
    let mut wipe = tx.prepare_cached(WIPE)?;
    let mut set_by_key = tx.prepare_cached(SET_STATUS_BY_KEY)?;

    for change in changes {
        let StatusChange {
            dedup_key,
            message_id,
            reason,
            at_ms,
            fingerprint,
            ..
        } = change;
        let status = change.status.in_outbox();
        let is_finished = change.status.is_finished();
        let is_wiped = fingerprint.is_some();

        // The usual case takes one statement.
        if !is_wiped
            && key::is_verbatim(dedup_key)
            && set_by_key.execute(params![dedup_key, message_id, status, reason, at_ms])? > 0
        {
            continue;
        }

        // The message is wiped, is a key conflict, has an encoded key, or has no outdated row.
        if is_finished {
            notes::delete_correction(tx, message_id)?;
        }
        for id in key::rows_of(tx, dedup_key, message_id)? {
            // The status comes first, because a trigger refuses to wipe an unfinished row.
            set_by_id.execute(params![id, status, reason, at_ms])?;
            if is_wiped && is_finished {
                wipe.execute(params![id, fingerprint])?;
            }
        }
    }

    tx.prepare_cached(ADVANCE_CURSOR)?.execute([last.change])?;
    Ok(())
}
