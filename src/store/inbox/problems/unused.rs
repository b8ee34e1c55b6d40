//! The table `unused_input`: input that was refused or partly ignored. A refusal counts as ended
//! once its key has a message, so accepting a message needs no write here.

use std::collections::{HashMap, HashSet};

use rusqlite::{Connection, Result, Row, params};

use crate::model::recipient::RecipientSearch;
use crate::model::unused::{KEPT_MAX, UnusedInput};
use crate::store::db::{Lossy, from_row};
use crate::store::inbox::Turn;
use crate::store::inbox::lists::batches::PREFIX;

pub(crate) const SHOWN_MS: i64 = 7 * 86_400_000;

/// The suffix of the key of a row that a job has missed. Its entry outlasts the row.
pub(crate) const MISSED: &str = ":late";

/// SQL: whether an entry is still a problem. `?1` is the time, and `?2` is [`SHOWN_MS`]. A message
/// ends only an entry of the built-in source, because those of other sources are about keys that
/// have a message already. So are a job's invalid actions, and its new content for a cancelled key.
const IS_OPEN: &str = "abs(?1 - at_ms) < ?2 AND NOT (source = 'outbox'
    AND NOT (origin GLOB 'job *' AND field IN ('action', 'dedup_key')) AND EXISTS (
    SELECT 1 FROM inbox WHERE inbox.source = 'outbox' AND inbox.dedup_key = unused_input.dedup_key))";

/// The open entries, latest first. Empty in a format that has no such table.
pub(crate) fn open(inbox: &Connection, now_ms: i64) -> Result<Vec<UnusedInput>> {
    if !inbox.table_exists(None, "unused_input")? {
        return Ok(Vec::new());
    }
    inbox
        .prepare_cached(&format!(
            "SELECT * FROM unused_input WHERE {IS_OPEN} ORDER BY id DESC"
        ))?
        .query_map([now_ms, SHOWN_MS], entry)?
        .collect()
}

fn entry(row: &Row<'_>) -> Result<UnusedInput> {
    from_row!(row => UnusedInput { at_ms, dedup_key, origin, field, cause })
}

/// The entries that somebody has dealt with.
#[derive(Clone)]
pub(crate) struct Handled {
    /// The key of one entry, or `None` for all.
    pub(crate) key: Option<String>,
    pub(crate) source: Option<String>,
    pub(crate) until_ms: i64,
}

impl Handled {
    pub(crate) fn ids(&self, inbox: &Connection, now_ms: i64) -> Result<Vec<i64>> {
        inbox
            .prepare_cached(&format!(
                "SELECT id FROM unused_input WHERE (?3 IS NULL OR dedup_key = ?3) AND source = ifnull(?4, source) AND at_ms <= ?5 AND {IS_OPEN}"
            ))?
            .query_map(params![now_ms, SHOWN_MS, self.key, self.source, self.until_ms], |row| row.get(0))?
            .collect()
    }
}

impl Turn<'_> {
    /// Stores entries, each of which replaces the earlier entry of its key. Keeps only the latest
    /// [`KEPT_MAX`].
    pub(crate) fn note_unused(&self, source: &str, inputs: &[UnusedInput]) -> Result<()> {
        let mut insert = self.prepare_cached(
            "INSERT OR REPLACE INTO unused_input (at_ms, source, dedup_key, origin, field, cause) SELECT ?1, ?2, ?3, ?4, ?5, ?6
              WHERE NOT (?2 = 'outbox' AND NOT (?4 GLOB 'job *' AND ?5 IN ('action', 'dedup_key'))
                         AND EXISTS (SELECT 1 FROM inbox WHERE source = ?2 AND dedup_key = ?3))",
        )?;
        for UnusedInput {
            at_ms,
            dedup_key,
            origin,
            field,
            cause,
        } in inputs
        {
            insert.execute(params![at_ms, source, dedup_key, origin, field, cause])?;
        }

        self.prepare_cached("DELETE FROM unused_input WHERE id <= (SELECT id FROM unused_input ORDER BY id DESC LIMIT 1 OFFSET ?1)")?
            .execute([KEPT_MAX as i64])
            .map(drop)
    }

    /// Ends the entries of a job that are not among the invalid lines of its last run, and keeps
    /// the others from expiring.
    pub(crate) fn keep_only_unused(&self, origin: &str, invalid: &[UnusedInput]) -> Result<()> {
        let entries: Vec<(i64, UnusedInput)> = self
            .prepare_cached("SELECT * FROM unused_input WHERE origin = ?1 ORDER BY id DESC")?
            .query_map([origin], |row| Ok((row.get("id")?, entry(row)?)))?
            .collect::<Result<_>>()?;

        let invalid_keys =
            HashSet::<_>::from_iter(invalid.iter().filter_map(|line| line.dedup_key.as_ref()));
        let entry_keys = HashSet::<_>::from_iter(
            entries
                .iter()
                .filter_map(|(_, entry)| entry.dedup_key.as_ref()),
        );

        // An entry without a key stands for any line that has its cause, and no entry of its own.
        let mut unmatched = HashMap::<&str, u32>::new();
        for line in invalid {
            if line
                .dedup_key
                .as_ref()
                .is_none_or(|key| !entry_keys.contains(key))
            {
                *unmatched.entry(&line.cause).or_default() += 1;
            }
        }

        for (id, entry) in &entries {
            let is_current = match &entry.dedup_key {
                Some(key) if key.ends_with(MISSED) && key.starts_with(PREFIX) => continue,
                Some(key) => invalid_keys.contains(key),
                None => match unmatched.get_mut(&*entry.cause) {
                    Some(left) if *left > 0 => {
                        *left -= 1;
                        true
                    }
                    _ => false,
                },
            };

            if !is_current {
                self.prepare_cached("DELETE FROM unused_input WHERE id = ?1")?
                    .execute([id])?;
            } else if self.now_ms - entry.at_ms > SHOWN_MS / 2 {
                self.execute(
                    "UPDATE unused_input SET at_ms = ?2 WHERE id = ?1",
                    [*id, self.now_ms],
                )?;
            }
        }
        Ok(())
    }

    /// Deletes the entries that were handled, and returns their number.
    pub(crate) fn end_unused(&self, handled: &Handled) -> Result<usize> {
        let ids = handled.ids(self, self.now_ms)?;
        for id in &ids {
            self.prepare_cached("DELETE FROM unused_input WHERE id = ?1")?
                .execute([id])?;
        }
        Ok(ids.len())
    }

    pub(crate) fn delete_ended_unused(&self) -> Result<()> {
        self.prepare_cached(&format!("DELETE FROM unused_input WHERE NOT ({IS_OPEN})"))?
            .execute([self.now_ms, SHOWN_MS])
            .map(drop)
    }

    /// Erases a customer from the entries. An entry has no recipient, so any key may be the
    /// customer's. Those that do not name the customer stay without their keys. A job's keys stay,
    /// because its next run has them again.
    pub(crate) fn erase_unused(&self, customer: &RecipientSearch) -> Result<()> {
        self.delete_ended_unused()?;

        for input in open(self, self.now_ms)? {
            if let Some(key) = input.dedup_key
                && customer.occurs_in(&key)
            {
                self.execute("DELETE FROM unused_input WHERE dedup_key = ?1", [key])?;
            }
        }

        self.execute(
            "UPDATE unused_input SET dedup_key = NULL WHERE origin NOT GLOB 'job *'",
            [],
        )
        .map(drop)
    }
}
