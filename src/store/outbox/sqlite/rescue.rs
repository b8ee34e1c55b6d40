//! Recovers what was committed to a deleted WAL of `outbox.db`, from the copy that [`guard`] has
//! made.

use std::path::Path;

use rusqlite::Connection;

use super::MESSAGE;
use crate::store::db::{self, DbError, Use, guard};
use crate::store::outbox::suppress;

/// Adds the copy's opt-outs, and its messages and requests that were not ingested. The inbox has
/// the others. Then deletes the copy. An interrupted merge can be repeated.
pub(crate) fn merge(outbox: &mut Connection, path: &Path) -> Result<(), DbError> {
    let rescued = guard::rescued_path(path);
    if !db::exists(&rescued)? {
        return Ok(());
    }

    let unusable = |why: &dyn std::fmt::Display| {
        let reason = format!(
            "has opt-outs and messages from a deleted WAL, but cannot be merged: {why}. Move it away to continue without them"
        );
        DbError::unusable(&rescued, reason)
    };
    let copy = db::open(&rescued, Use::Reading).map_err(|error| unusable(&error))?;
    suppress::copy(&copy, outbox).map_err(|error| unusable(&error))?;
    merge_rows(outbox, &rescued).map_err(|error| unusable(&error))?;
    drop(copy);

    log::warn!(
        "{}: merged the commits from its deleted WAL",
        path.display()
    );
    std::fs::remove_file(&rescued).map_err(|error| unusable(&error))
}

/// Inserts the copy's waiting messages and unanswered requests. The triggers ignore a known
/// message, and make other content under its key a conflict. A reschedule is dropped if its key has
/// an unanswered request that was made through the new WAL.
fn merge_rows(outbox: &Connection, rescued: &Path) -> rusqlite::Result<()> {
    outbox.execute("ATTACH ?1 AS rescued", [rescued.to_string_lossy()])?;
    outbox.execute_batch(&format!(
        "BEGIN IMMEDIATE;
         INSERT INTO main.outbox ({MESSAGE}, message_id)
         SELECT {MESSAGE}, message_id FROM rescued.outbox WHERE status IN ('PENDING', 'PUBLISHING') ORDER BY id;
         INSERT INTO main.outbox ({MESSAGE}) SELECT {MESSAGE} FROM rescued.outbox_conflict ORDER BY id;
         -- A request in the new WAL could not see its message.
         UPDATE main.outbox_request SET message_id = (SELECT message_id FROM main.outbox WHERE dedup_key = outbox_request.dedup_key)
          WHERE result IS NULL AND message_id IS NULL AND dedup_key IN (SELECT dedup_key FROM rescued.outbox)
            AND request_id NOT IN (SELECT request_id FROM rescued.outbox_request WHERE request_id IS NOT NULL);
         INSERT INTO main.outbox_request (dedup_key, action, not_before_ms)
         SELECT dedup_key, action, not_before_ms FROM rescued.outbox_request
          WHERE result IS NULL AND (action = 'cancel' OR dedup_key NOT IN (
                  SELECT dedup_key FROM main.outbox_request WHERE result IS NULL
                     AND request_id NOT IN (SELECT request_id FROM rescued.outbox_request WHERE request_id IS NOT NULL)))
            AND request_id NOT IN (SELECT request_id FROM main.outbox_request WHERE request_id IS NOT NULL) ORDER BY id;
         COMMIT;
         DETACH rescued"
    ))
}
