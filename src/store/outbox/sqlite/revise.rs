//! Copies a message's cancellation, new send time or new content from the inbox to its outbox row.
//! The row then shows what will be sent, and `adopt` can recover the change if the inbox is lost.

use rusqlite::{Result, params};

use super::{OutboxFile, notes};
use crate::store::inbox::actions::requests::{Content, Revised};

/// A message is revised at each change of its status, so its row is mostly up to date already.
const SELECT_OUTDATED: &str = "
    SELECT id, status FROM outbox WHERE dedup_key = ?1 AND message_id = ?2
       AND (coalesce(not_before_ms, 0) <> ?3
            OR ?4 IS NOT NULL AND recipient <> '' AND (class, payload, expires_at_ms) IS NOT (?4, ?5, ?6))";
const MAKE_PENDING: &str = "UPDATE outbox SET status = 'PENDING' WHERE id = ?1";
const SET_CONTENT: &str = "UPDATE outbox SET class = ?2, payload = ?3, expires_at_ms = ?4 WHERE id = ?1 AND recipient <> ''";
const SET_STATUS_AND_TIME: &str =
    "UPDATE outbox SET status = ?2, not_before_ms = ?3, updated_at_ms = ?4 WHERE id = ?1";
const CANCEL: &str = "UPDATE outbox SET status = 'CANCELLED', reason = ?3, updated_at_ms = ?4
              WHERE dedup_key = ?1 AND message_id = ?2 AND status = 'PUBLISHED'";

/// Applies one message's changes. Call it within [`OutboxFile::as_agent`].
pub(super) fn revise(tx: &OutboxFile, revised: &Revised) -> Result<()> {
    let Revised {
        dedup_key,
        message_id,
        revision,
        not_before_ms,
        cancel_reason,
        updated_at_ms,
        content,
    } = revised;

    if revision.has_changed_row() {
        notes::set_revision(tx, dedup_key, message_id, revision)?;
    }
    if let Some(not_before_ms) = not_before_ms {
        notes::reschedule_correction(tx, message_id, *not_before_ms)?;
    }

    let (class, payload, expires_at_ms) = match content {
        Some(Content {
            class,
            payload,
            expires_at_ms,
        }) => (Some(class), Some(payload), *expires_at_ms),
        None => (None, None, None),
    };
    let values = params![
        dedup_key,
        message_id,
        not_before_ms,
        class,
        payload,
        expires_at_ms
    ];
    let outdated: Vec<(i64, String)> = tx
        .prepare_cached(SELECT_OUTDATED)?
        .query_map(values, |row| Ok((row.get(0)?, row.get(1)?)))?
        .collect::<Result<_>>()?;
    for (id, status) in outdated {
        // In every format version, a trigger refuses to change a claimed row's send time. So the
        // row is PENDING for a moment, which no other connection sees.
        tx.prepare_cached(MAKE_PENDING)?.execute([id])?;
        if content.is_some() {
            let mut set_content = tx.prepare_cached(SET_CONTENT)?;
            set_content.execute(params![id, class, payload, expires_at_ms])?;
        }
        let mut restore = tx.prepare_cached(SET_STATUS_AND_TIME)?;
        restore.execute(params![id, status, not_before_ms, updated_at_ms])?;
    }

    if cancel_reason.is_some() {
        let mut cancel = tx.prepare_cached(CANCEL)?;
        cancel.execute(params![dedup_key, message_id, cancel_reason, updated_at_ms])?;
    }
    Ok(())
}
