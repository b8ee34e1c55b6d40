//! `suppress_log`: every change of `suppress`, written by triggers in the same transaction.
//!
//! The dispatcher applies the log to the opt-out index in `inbox.db`
//! (`src/engine/dispatcher/opt_outs.rs`). The index has a cursor: the number and random token of
//! the last entry that it applied. If the log has that entry, all later ones are newer than the
//! index.
//!
//! # Invariants
//!
//! - **Only a logged removal lifts an opt-out.** If the log does not continue from the cursor, as
//!   after a restore of either file, its removals are not trusted. `suppress` and the index then
//!   both become their union.

use std::time::Duration;

use rusqlite::{Connection, OptionalExtension, TransactionBehavior};

use super::BATCH;
use crate::model::message::LogPosition;
use crate::model::recipient::Region;
use crate::store::db::Lossy;
use crate::store::db::migrate::{OUTBOX, SUPPRESS_LOG};
use crate::store::inbox::opt_outs::{Change, Entry, OptOutRow};

/// The changes that one [`read`] found.
pub(crate) struct Batch {
    pub changes: Vec<Change>,
    /// The position of the last entry read. `None` if the log has a gap, so that `suppress` and the
    /// index must be merged.
    pub cursor: Option<LogPosition>,
    pub has_more: bool,
}

/// Whether the log and its triggers exist. False in an unmigrated file, and after a program has
/// recreated `suppress` without them.
pub(crate) fn is_installed(outbox: &Connection) -> rusqlite::Result<bool> {
    outbox
        .prepare_cached(
            "SELECT count(*) = 4 FROM sqlite_schema WHERE tbl_name IN ('suppress', 'suppress_log')
                AND name IN ('suppress_log', 'suppress_log_insert', 'suppress_log_update', 'suppress_log_delete')",
        )?
        .query_row([], |row| row.get(0))
}

/// Installs the log by migrating `outbox.db` or repairing its triggers. Fails at once if the file
/// is locked.
pub(crate) fn install(outbox: &mut Connection) -> rusqlite::Result<()> {
    outbox.busy_timeout(Duration::ZERO)?;
    let tx = outbox.transaction_with_behavior(TransactionBehavior::Immediate)?;
    tx.execute_batch(&(OUTBOX.statements(OUTBOX.version(&tx)?, true) + SUPPRESS_LOG))?;
    tx.commit()
}

/// The position of the last entry.
pub(crate) fn head(outbox: &Connection) -> rusqlite::Result<Option<LogPosition>> {
    outbox
        .prepare_cached("SELECT seq, token FROM suppress_log ORDER BY seq DESC LIMIT 1")?
        .query_row([], position)
        .optional()
}

/// Reads up to [`BATCH`] changes after `cursor`.
pub(crate) fn read(
    outbox: &Connection,
    cursor: LogPosition,
    regions: &[Region],
) -> rusqlite::Result<Batch> {
    let mut select =
        outbox.prepare_cached("SELECT * FROM suppress_log WHERE seq >= ?1 ORDER BY seq")?;

    let mut rows = select.query([cursor.seq])?;
    // The first entry must be the one at `cursor`, and the numbers after it must have no gap.
    let first = rows.next()?.map(position).transpose()?;
    let mut batch = Batch {
        changes: Vec::new(),
        cursor: first.filter(|first| *first == cursor),
        has_more: false,
    };

    while let Some(previous) = batch.cursor
        && !batch.has_more
        && let Some(row) = rows.next()?
    {
        batch.cursor = Some(position(row)?).filter(|next| next.seq == previous.seq + 1);

        let action = row.lossy::<Option<String>>("action")?;
        let row = OptOutRow::read(row)?;
        match action.as_deref() {
            Some("ADD") => batch.changes.push(Change::Add(Entry::new(row, regions))),
            Some(removal @ ("DELETE" | "REMOVE")) => batch.changes.push(Change::Remove {
                row,
                is_audited: removal == "REMOVE",
            }),
            _ => batch.cursor = None,
        }

        batch.has_more = batch.changes.len() >= BATCH as usize;
    }

    Ok(batch)
}

/// Marks the last `count` removals as already in the audit log. Call it in the transaction that
/// made them.
pub(crate) fn mark_audited(outbox: &Connection, count: usize) -> rusqlite::Result<()> {
    let sql = "UPDATE suppress_log SET action = 'REMOVE' WHERE action = 'DELETE' AND seq > (SELECT max(seq) FROM suppress_log) - ?1";
    if is_installed(outbox)? {
        outbox.execute(sql, [count as i64])?;
    }
    Ok(())
}

/// Deletes a limited number of the entries before `cursor`; the inbox's index has already applied
/// them. The entry at `cursor` loses its action, recipient and note, but keeps its number and
/// token, so that the index can still continue from it.
pub(crate) fn trim(outbox: &Connection, cursor: LogPosition) -> rusqlite::Result<()> {
    let limit = 25 * BATCH;
    outbox.execute(
        "DELETE FROM suppress_log WHERE seq < min((SELECT seq FROM suppress_log WHERE seq = ?1 AND token = ?2),
                                                  (SELECT min(seq) FROM suppress_log) + ?3)",
        [cursor.seq, cursor.token, limit.into()],
    )?;

    outbox.execute(
        "UPDATE suppress_log SET action = NULL, recipient = NULL, note = NULL WHERE seq = ?1 AND token = ?2",
        [cursor.seq, cursor.token],
    )?;
    Ok(())
}

/// Whether an entry up to `cursor` still has a recipient, which [`trim`] would remove.
pub(crate) fn needs_trim(outbox: &Connection, cursor: LogPosition) -> rusqlite::Result<bool> {
    outbox
        .prepare_cached(
            "SELECT EXISTS (SELECT 1 FROM suppress_log WHERE seq <= ?1 AND recipient IS NOT NULL)",
        )?
        .query_row([cursor.seq], |row| row.get(0))
}

fn position(row: &rusqlite::Row<'_>) -> rusqlite::Result<LogPosition> {
    Ok(LogPosition {
        seq: row.get("seq")?,
        token: row.lossy("token")?,
    })
}
