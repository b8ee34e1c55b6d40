//! Finds the messages whose rows the application has changed or deleted since they were copied, or
//! that release 0.4.0 has marked as disputed.
//!
//! Pruning deletes the rows of scheduled messages too, but takes the oldest first. So a deletion
//! counts only if an older row remains. A row is *lost* instead of deleted if the table has yet to assign
//! its id, as after a restore of the application's database.

use std::collections::HashSet;

use rusqlite::{Result, params};

use super::copy::{Copier, CopyRules};
use super::cursor::Cursor;
use super::row::{Identity, Purpose};
use super::{Log, LogRow, Mirror, TABLE};
use crate::model::fingerprint;
use crate::store::db::DbError;

/// How many of the table's first rows are searched for one that is older than a deleted row.
const OLDEST_ROWS: u32 = 64;

/// A message whose row was changed, deleted or disputed.
pub(crate) struct Edit {
    /// The row's id in the log.
    id: i64,
    recorded: Identity,
    change: Change,
}

enum Change {
    Edited(Box<LogRow>),
    Deleted,
    Lost,
    Disputed,
}

impl Edit {
    /// Whether it is about the message with this key in the inbox.
    pub(crate) fn concerns(&self, key: &str) -> bool {
        row_keys(key).any(|key| key == self.recorded.key)
    }

    pub(crate) fn is_lost(&self) -> bool {
        matches!(self.change, Change::Lost)
    }

    /// What happened to the row, for the reason of the message's hold.
    pub(crate) fn describe(&self) -> String {
        match self.change {
            Change::Edited(_) => format!("its row in {TABLE} was edited"),
            Change::Deleted => format!("its row in {TABLE} was deleted, and older rows were not"),
            Change::Lost => format!("its row in {TABLE} was deleted, as by a restore"),
            Change::Disputed => format!("a later row in {TABLE} has an invalid action for it"),
        }
    }
}

/// The keys that a message's row can have. A released key conflict has a row under the plain key.
fn row_keys(key: &str) -> impl Iterator<Item = &str> {
    fingerprint::original_key(key).into_iter().chain([key])
}

impl Mirror {
    /// Reads the rows of the messages with these keys again, and returns the edits.
    pub(crate) fn edits(&self, log: &mut dyn Log, keys: &[&str]) -> Result<Vec<Edit>, DbError> {
        let keys = Vec::from_iter(keys.iter().flat_map(|key| row_keys(key)));
        let records = self.records(&keys).map_err(|error| self.failed(error))?;
        let cursor = Cursor::read(self.connection()).map_err(|error| self.failed(error))?;
        let mut rows = log.rows(&Vec::from_iter(records.iter().map(|(id, ..)| *id)))?;

        let deleted = deleted(log, &records, &rows)?;
        let mut last_assigned_id = i64::MAX;
        if !deleted.is_empty() {
            last_assigned_id = log.page(0, 1)?.last_assigned_id;
        }

        let mut edits = Vec::new();
        for (id, recorded, is_disputed) in records {
            let at = rows
                .iter()
                .position(|row| row.id == id && is_edit(&recorded, row, &cursor));
            let change = match at {
                Some(at) => Change::Edited(Box::new(rows.swap_remove(at))),
                None if deleted.contains(&id) && id > last_assigned_id => Change::Lost,
                None if deleted.contains(&id) => Change::Deleted,
                None if is_disputed => Change::Disputed,
                None => continue,
            };
            edits.push(Edit {
                id,
                recorded,
                change,
            });
        }
        Ok(edits)
    }

    /// Records the edited rows as read, so that a release sends their messages. New content becomes
    /// a key conflict. Call it once the messages are on hold.
    pub(crate) fn accept(&self, edits: &[Edit]) -> Result<(), DbError> {
        let accept = || {
            let tx = self.begin()?;
            let rules = CopyRules::NONE;
            let mut copier = Copier::new(self, Cursor::read(&tx)?, &rules);

            for Edit {
                id,
                recorded,
                change,
            } in edits
            {
                let Identity {
                    key,
                    created_at_ms,
                    digest,
                } = recorded;
                tx.execute(
                    "UPDATE log_row SET is_disputed = 0 WHERE dedup_key = ?1",
                    [key],
                )?;

                let record = "(dedup_key, created_at_ms, log_id, digest) = (?1, ?2, ?3, ?4)";
                let row = match change {
                    Change::Edited(row) => row,
                    Change::Disputed => continue,
                    // The record stays, so that the row is recognised if a restore brings it back.
                    Change::Deleted | Change::Lost => {
                        tx.execute(
                            &format!("UPDATE log_row SET is_message = 0 WHERE {record}"),
                            params![key, created_at_ms, id, digest],
                        )?;
                        continue;
                    }
                };
                if row.purpose() == Purpose::Message && row.key() == *key {
                    copier.row(row)?;
                }

                // A row that was only cleared has no record of its own, and is still recognised by
                // this one.
                if row.is_cleared() {
                    tx.execute(
                        &format!("UPDATE OR REPLACE log_row SET digest = ?5 WHERE {record}"),
                        params![key, created_at_ms, row.id, digest, row.identity().digest],
                    )?;
                } else {
                    tx.execute(
                        &format!("DELETE FROM log_row WHERE {record}"),
                        params![key, created_at_ms, row.id, digest],
                    )?;
                }
            }
            tx.commit()
        };
        accept().map_err(|error| self.failed(error))
    }

    /// The records of the messages with these keys: each one's id in the log, its identity, and
    /// whether it is disputed.
    fn records(&self, keys: &[&str]) -> Result<Vec<(i64, Identity, bool)>> {
        self.connection()
            .prepare_cached(
                "SELECT log_id, dedup_key, created_at_ms, digest, is_disputed FROM log_row WHERE dedup_key IN (SELECT value FROM json_each(?1)) AND is_message",
            )?
            .query_map([serde_json::Value::from(keys).to_string()], |row| {
                let identity = Identity {
                    key: row.get("dedup_key")?,
                    created_at_ms: row.get("created_at_ms")?,
                    digest: row.get("digest")?,
                };
                Ok((row.get("log_id")?, identity, row.get("is_disputed")?))
            })?
            .collect()
    }
}

/// The ids of the `records` that are missing from `rows`, although an older row remains. Deleting one
/// of two equal rows withdraws nothing.
fn deleted(
    log: &mut dyn Log,
    records: &[(i64, Identity, bool)],
    rows: &[LogRow],
) -> Result<Vec<i64>, DbError> {
    let ids: HashSet<i64> = rows.iter().map(|row| row.id).collect();
    let (kept, mut missing): (Vec<_>, Vec<_>) =
        records.iter().partition(|(id, ..)| ids.contains(id));
    let kept: HashSet<i64> = kept.iter().map(|(_, one, _)| one.digest).collect();
    missing.retain(|(_, one, _)| !kept.contains(&one.digest));
    if missing.is_empty() {
        return Ok(Vec::new());
    }

    let first = log.page(0, OLDEST_ROWS)?.rows;
    let mut oldest = Vec::from_iter(
        first
            .iter()
            .map(|row| (row.id, row.identity().created_at_ms)),
    );
    oldest.retain(|(_, created_at_ms)| *created_at_ms != 0);

    missing.retain(|(id, one, _)| {
        let is_older = |(other, ms): &(i64, i64)| other < id && *ms < one.created_at_ms;
        oldest.iter().any(is_older)
    });
    Ok(missing.iter().map(|(id, ..)| *id).collect())
}

/// Whether `row` is an edited version of the recorded one. The same id does not prove that, because
/// after a restore it may belong to an unrelated row.
fn is_edit(recorded: &Identity, row: &LogRow, cursor: &Cursor) -> bool {
    let now = row.identity();
    if now == *recorded {
        return false;
    }

    let mut identities =
        row.former_identities(|column| cursor.columns.may_have_read_without(column, row.id));
    let has_same_key = now.key == recorded.key && row.purpose() == Purpose::Message;
    identities.push(now);
    let has_same_time = identities.iter().any(|identity| {
        identity.created_at_ms == recorded.created_at_ms && identity.created_at_ms != 0
    });
    let is_changed = identities
        .iter()
        .all(|identity| identity.digest != recorded.digest);
    is_changed && (has_same_key || has_same_time)
}
