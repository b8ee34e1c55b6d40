//! Finds the messages whose rows the application has changed since they were copied, or that
//! release 0.4.0 has marked as disputed. A deleted row is no edit, because pruning deletes the rows
//! of scheduled messages too.

use rusqlite::{Result, params};

use super::copy::{Copier, CopyRules};
use super::cursor::Cursor;
use super::row::{Identity, Purpose};
use super::{Log, LogRow, Mirror};
use crate::store::db::DbError;

pub(crate) struct Edit {
    recorded: Identity,
    /// `None` if the row itself is unchanged.
    row: Option<LogRow>,
}

impl Edit {
    pub(crate) fn key(&self) -> &str {
        &self.recorded.key
    }
}

impl Mirror {
    /// Reads the rows of the messages with these keys again.
    pub(crate) fn edits(&self, log: &mut dyn Log, keys: &[&str]) -> Result<Vec<Edit>, DbError> {
        let records = self.records(keys).map_err(|error| self.failed(error))?;
        let cursor = Cursor::read(self.connection()).map_err(|error| self.failed(error))?;
        let mut rows = log.rows(&Vec::from_iter(records.iter().map(|(id, ..)| *id)))?;
        let edit = |(id, recorded, is_disputed): (i64, Identity, bool)| {
            let at = rows
                .iter()
                .position(|row| row.id == id && is_edit(&recorded, row, &cursor));
            (at.is_some() || is_disputed).then(|| Edit {
                recorded,
                row: at.map(|at| rows.swap_remove(at)),
            })
        };
        Ok(records.into_iter().filter_map(edit).collect())
    }

    /// Call this once the messages are on hold, so that a release sends them. New content becomes a
    /// key conflict.
    pub(crate) fn accept(&self, edits: &[Edit]) -> Result<(), DbError> {
        let accept = || {
            let tx = self.begin()?;
            let rules = CopyRules::NONE;
            let mut copier = Copier::new(self, Cursor::read(&tx)?, &rules);
            for Edit {
                recorded:
                    Identity {
                        key,
                        created_at_ms,
                        digest,
                    },
                row,
            } in edits
            {
                tx.execute(
                    "UPDATE log_row SET is_disputed = 0 WHERE dedup_key = ?1",
                    [key],
                )?;
                let Some(row) = row else { continue };
                if row.purpose() == Purpose::Message && row.key() == *key {
                    copier.row(row)?;
                }
                // A row that was only cleared has no record of its own, and is still recognised by
                // this one.
                let record = "(dedup_key, created_at_ms, log_id, digest) = (?1, ?2, ?3, ?4)";
                match row.is_cleared() {
                    true => tx.execute(
                        &format!("UPDATE OR REPLACE log_row SET digest = ?5 WHERE {record}"),
                        params![key, created_at_ms, row.id, digest, row.identity().digest],
                    )?,
                    false => tx.execute(
                        &format!("DELETE FROM log_row WHERE {record}"),
                        params![key, created_at_ms, row.id, digest],
                    )?,
                };
            }
            tx.commit()
        };
        accept().map_err(|error| self.failed(error))
    }

    fn records(&self, keys: &[&str]) -> Result<Vec<(i64, Identity, bool)>> {
        self.connection()
            .prepare_cached(
                "SELECT log_id, dedup_key, created_at_ms, digest, is_disputed FROM log_row WHERE dedup_key IN (SELECT value FROM json_each(?1)) AND is_message",
            )?
            .query_map([serde_json::Value::from(keys).to_string()], |row| {
                let identity = Identity { key: row.get("dedup_key")?, created_at_ms: row.get("created_at_ms")?, digest: row.get("digest")? };
                Ok((row.get("log_id")?, identity, row.get("is_disputed")?))
            })?
            .collect()
    }
}

/// After a restore, the id may belong to an unrelated row.
fn is_edit(recorded: &Identity, row: &LogRow, cursor: &Cursor) -> bool {
    let now = row.identity();
    if now == *recorded {
        return false;
    }

    let mut identities =
        row.former_identities(|column| cursor.columns.may_have_read_without(column, row.id));
    let has_same_key = now.key == recorded.key && row.purpose() == Purpose::Message;
    identities.push(now);
    let has_same_time = identities
        .iter()
        .any(|one| one.created_at_ms == recorded.created_at_ms && one.created_at_ms != 0);
    identities.iter().all(|one| one.digest != recorded.digest) && (has_same_key || has_same_time)
}
