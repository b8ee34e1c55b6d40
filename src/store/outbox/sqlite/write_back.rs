//! Writes statuses to the outbox rows.

use rusqlite::params;

use super::{OutboxFile, key, notes};
use crate::base::clock::wall_ms;
use crate::store::inbox::StatusChange;
use crate::store::outbox::{Place, Taken};

/// Writes statuses back, and advances the cursor. Skips rows that are not ingested yet: after a
/// restore of the application's file, they may be other events under a reused key.
pub(super) fn write_changes(tx: &OutboxFile, changes: &[StatusChange]) -> rusqlite::Result<()> {
    let Some(last) = changes.last() else {
        return Ok(());
    };
    let mut update = tx.prepare_cached(
        "UPDATE outbox SET status = ?2, reason = ?3, updated_at_ms = ?4 WHERE id = ?1",
    )?;
    // Run this after the status update, because a trigger refuses to change the content of an
    // unfinished row.
    let mut wipe = tx.prepare_cached(
        "UPDATE outbox SET recipient = '', payload = ?2, ordering_key = NULL WHERE id = ?1",
    )?;
    let mut update_by_key = tx.prepare_cached(
        "UPDATE outbox SET status = ?3, reason = ?4, updated_at_ms = ?5
          WHERE dedup_key = ?1 AND message_id = ?2 AND status <> 'PENDING' AND status <> 'PUBLISHING'",
    )?;
    for one in changes {
        let is_plain = one.fingerprint.is_none() && key::is_verbatim(&one.dedup_key);
        let values = params![
            one.dedup_key,
            one.message_id,
            one.status.in_outbox(),
            one.reason,
            one.at_ms
        ];
        if is_plain && update_by_key.execute(values)? > 0 {
            continue;
        }
        if one.status.is_finished() {
            notes::delete_correction(tx, &one.message_id)?;
        }
        for id in key::rows_of(tx, &one.dedup_key, &one.message_id)? {
            update.execute(params![id, one.status.in_outbox(), one.reason, one.at_ms])?;
            if one.fingerprint.is_some() && one.status.is_finished() {
                wipe.execute(params![id, one.fingerprint])?;
            }
        }
    }
    tx.prepare_cached("UPDATE outbox_meta SET value = max(value, ?1) WHERE key = 'told'")?
        .execute([last.change])?;
    Ok(())
}

/// The reason of a mirror's new row is replaced by that of its message, which may be an earlier one
/// with the same key.
pub(super) fn mark_published(tx: &OutboxFile, taken: &[Taken]) -> rusqlite::Result<()> {
    let now_ms = wall_ms();
    for Taken { place, message_id } in taken {
        match place {
            Place::Outbox(id) => tx
                .prepare_cached(
                    "UPDATE outbox SET status = 'PUBLISHED', message_id = ?2, updated_at_ms = ?3, reason = iif(?4, NULL, reason)
                      WHERE id = ?1 AND status = 'PUBLISHING'",
                )?
                .execute(params![id, message_id, now_ms, tx.is_mirror()])?,
            Place::Conflict(id) => {
                notes::keep_correction(tx, *id, message_id)?;
                tx.prepare_cached("DELETE FROM outbox_conflict WHERE id = ?1")?.execute([id])?
            }
        };
    }
    Ok(())
}
