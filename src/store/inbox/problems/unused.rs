//! The table `unused_input`: input that was refused or partly ignored. A refusal counts as ended
//! once its key has a message, so accepting a message needs no write here.
//!
//! New input raises another alert, and a repeat does not. The ids tell them apart:
//!
//! - A new entry gets a higher id than any before it, even if that one was deleted.
//! - A repeat of a key keeps the id of its entry.
//! - A repeat without a key gets an entry of its own, but does not raise [`newest`].

use std::collections::{HashMap, HashSet};

use rusqlite::{Connection, OptionalExtension, Result, Row, params};

use crate::model::recipient::RecipientSearch;
use crate::model::unused::{EMPTY_BODY, KEPT_MAX, UnusedInput};
use crate::store::db::{Lossy, from_row};
use crate::store::inbox::meta_keys::meta_number;
use crate::store::inbox::record::list_keys::PREFIX;
use crate::store::inbox::{Meta, Turn, set_meta};

pub(crate) const SHOWN_MS: i64 = 7 * 86_400_000;

/// The suffix of the key of a row that a job has missed. Its entry outlasts the row.
pub(crate) const MISSED: &str = ":late";

/// SQL: whether an entry is still a problem. `?1` is the time, and `?2` is [`SHOWN_MS`]. A message
/// ends only an entry of the built-in source, because those of other sources are about keys that
/// have a message already. So are a return, a job's invalid actions, and its new content for a cancelled key.
/// The entry of an uncovered list has its own end, which `uncovered.rs` stores.
const IS_OPEN: &str = "ifnull((SELECT max(time) > ?1 FROM main.mark
     WHERE mark.dedup_key = unused_input.dedup_key AND kind = 'ELSEWHERE_UNCOVERED'), abs(?1 - at_ms) < ?2) AND NOT (source = 'outbox'
    AND NOT ((origin GLOB 'job *' OR origin GLOB 'source *') AND field IN ('action', 'dedup_key')) AND EXISTS (
    SELECT 1 FROM inbox WHERE inbox.source = 'outbox' AND inbox.dedup_key = unused_input.dedup_key))";

/// The open entries, latest first.
pub(crate) fn open(inbox: &Connection, now_ms: i64) -> Result<Vec<UnusedInput>> {
    inbox
        .prepare_cached(&format!(
            "SELECT * FROM unused_input WHERE {IS_OPEN} ORDER BY at_ms DESC, id DESC"
        ))?
        .query_map([now_ms, SHOWN_MS], entry)?
        .collect()
}

/// The characters that are known of the recipient of the entry with this key, if any are.
pub(crate) fn part_of_recipient(inbox: &Connection, key: &str) -> Result<Option<String>> {
    inbox
        .prepare_cached("SELECT rtrim(recipient_clue, '*') FROM unused_input WHERE dedup_key = ?1 AND recipient_clue <> ''")?
        .query_row([key], |row| row.lossy(0))
        .optional()
}

/// The id of the newest open entry, apart from later repeats. If repeats have displaced that entry,
/// they stand for it.
pub(crate) fn newest(inbox: &Connection, now_ms: i64) -> Result<i64> {
    inbox
        .prepare_cached(&format!(
            "SELECT ifnull(max(id), ?3) FROM unused_input WHERE id <= ?3 AND {IS_OPEN}"
        ))?
        .query_row([now_ms, SHOWN_MS, last_new_id(inbox)?], |row| row.get(0))
}

/// Zero while all entries are from a release before 0.12.0.
fn last_new_id(inbox: &Connection) -> Result<i64> {
    Ok(meta_number(inbox, Meta::LastNewUnused)?.unwrap_or(0))
}

/// What an input has in common with its repeats: its key or else its origin, its field and its cause.
#[derive(PartialEq, Eq, Hash)]
enum Fault {
    OfKey([String; 3]),
    OfOrigin([String; 3]),
}

impl Fault {
    fn of(input: &UnusedInput) -> Self {
        match &input.dedup_key {
            Some(key) => Self::OfKey([key, &input.field, &input.cause].map(String::clone)),
            None => Self::of_origin(input),
        }
    }

    fn of_origin(input: &UnusedInput) -> Self {
        Self::OfOrigin([&input.origin, &input.field, &input.cause].map(String::clone))
    }
}

fn entry(row: &Row<'_>) -> Result<UnusedInput> {
    from_row!(row => UnusedInput { at_ms, dedup_key, origin, field, cause, recipient_clue: String::new() })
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
        if inputs.is_empty() {
            return Ok(());
        }

        let open = self.open_faults(source)?;
        let mut last_new_id = last_new_id(self)?;
        for input in inputs {
            let repeated = open.get(&Fault::of(input));
            let has_one_entry = input.dedup_key.is_some() || input.cause == EMPTY_BODY;

            if has_one_entry && let Some(id) = repeated {
                self.prepare_cached(
                    "UPDATE unused_input SET at_ms = ?2, origin = ?3, recipient_clue = ?4 WHERE id = ?1",
                )?
                .execute(params![id, input.at_ms, input.origin, input.recipient_clue])?;
            } else if self.insert_unused(source, input, last_new_id)? && repeated.is_none() {
                last_new_id = self.last_insert_rowid();
            }
        }
        set_meta(self, Meta::LastNewUnused, &last_new_id.to_string())?;

        // Entries from a clock that was ahead must not displace new ones.
        let newest_ms = inputs
            .iter()
            .map(|input| input.at_ms)
            .fold(self.now_ms, i64::max);
        self.prepare_cached(
            "DELETE FROM unused_input WHERE id IN (
                SELECT id FROM unused_input ORDER BY abs(?2 - at_ms), id DESC LIMIT -1 OFFSET ?1)",
        )?
        .execute([KEPT_MAX as i64, newest_ms])
        .map(drop)
    }

    /// The ids of a source's open entries, by the faults that would repeat them.
    fn open_faults(&self, source: &str) -> Result<HashMap<Fault, i64>> {
        let mut select = self.prepare_cached(&format!(
            "SELECT * FROM unused_input WHERE source = ?3 AND {IS_OPEN}"
        ))?;
        let mut rows = select.query(params![self.now_ms, SHOWN_MS, source])?;

        let mut faults = HashMap::new();
        while let Some(row) = rows.next()? {
            let (id, input) = (row.get("id")?, entry(row)?);
            faults.insert(Fault::of(&input), id);
            faults.insert(Fault::of_origin(&input), id);
        }
        Ok(faults)
    }

    /// Adds an entry with an id above `after_id`, unless it has ended already. Returns whether it did.
    fn insert_unused(&self, source: &str, input: &UnusedInput, after_id: i64) -> Result<bool> {
        let UnusedInput {
            at_ms,
            dedup_key,
            origin,
            field,
            cause,
            recipient_clue,
        } = input;

        let inserted = self
            .prepare_cached(
                "INSERT OR REPLACE INTO unused_input (id, at_ms, source, dedup_key, origin, field, cause, recipient_clue)
                 SELECT 1 + max(?7, ifnull((SELECT max(id) FROM unused_input), 0)), ?1, ?2, ?3, ?4, ?5, ?6, ?8
                  WHERE NOT (?2 = 'outbox' AND NOT ((?4 GLOB 'job *' OR ?4 GLOB 'source *') AND ?5 IN ('action', 'dedup_key'))
                             AND EXISTS (SELECT 1 FROM inbox WHERE source = ?2 AND dedup_key = ?3))",
            )?
            .execute(params![at_ms, source, dedup_key, origin, field, cause, after_id, recipient_clue])?;
        Ok(inserted > 0)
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

    /// Erases a customer from the entries, after the customer's messages were wiped. An entry whose
    /// key names the customer is deleted, and any other that can be the customer's loses its key.
    ///
    /// A list's name is no customer's key, and neither is that of a message that still has its
    /// recipient. A job's keys stay, because its next run has them again.
    pub(crate) fn erase_unused(&self, customer: &RecipientSearch) -> Result<()> {
        self.delete_ended_unused()?;

        let entries: Vec<(i64, Option<String>, String, bool)> = self
            .prepare(&format!(
                "SELECT id, dedup_key, recipient_clue, origin GLOB 'job *' OR recipient_clue = '' AND dedup_key IS NOT NULL AND dedup_key GLOB '{PREFIX}*'
                        OR EXISTS (SELECT 1 FROM inbox WHERE inbox.source = unused_input.source AND inbox.dedup_key = unused_input.dedup_key AND recipient <> '')
                   FROM unused_input"
            ))?
            .query_map([], |row| row.try_into())?
            .collect::<Result<_>>()?;

        for (id, key, clue, keeps_key) in entries {
            if key.is_some_and(|key| customer.occurs_in(&key)) {
                self.execute("DELETE FROM unused_input WHERE id = ?1", [id])?;
            } else if !keeps_key && customer.fits_clue(&clue) {
                self.execute(
                    "UPDATE unused_input SET dedup_key = NULL, recipient_clue = '' WHERE id = ?1",
                    [id],
                )?;
            }
        }
        Ok(())
    }
}
