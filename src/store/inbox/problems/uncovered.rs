//! A list is *uncovered* if it has left rows to another list's messages, and those were cancelled.
//! It then has an entry in `unused_input`, which lasts as long as these rows are worth sending.
//!
//! That time is in the table `mark`, under the entry's key, in UTC milliseconds.

use rusqlite::{Connection, Result, params};

use super::unused::Handled;
use crate::model::unused::{ROWS, UNCOVERED, UnusedInput};
use crate::store::inbox::Turn;

/// The built-in source, which has the entries of all lists.
const SOURCE: &str = "outbox";

/// The key of a list's entry.
pub(crate) fn key(list_key: &str) -> String {
    format!("{list_key}:uncovered")
}

fn entry_of(list_key: &str) -> Handled {
    Handled {
        key: Some(key(list_key)),
        source: Some(SOURCE.to_owned()),
        until_ms: i64::MAX,
    }
}

pub(crate) fn is_open(inbox: &Connection, list_key: &str, now_ms: i64) -> Result<bool> {
    Ok(!entry_of(list_key).ids(inbox, now_ms)?.is_empty())
}

impl Turn<'_> {
    pub(crate) fn note_uncovered(&self, list_key: &str, until_ms: i64) -> Result<()> {
        if until_ms <= self.now_ms {
            return Ok(());
        }

        let key = key(list_key);
        if !is_open(self, list_key, self.now_ms)? {
            self.execute("DELETE FROM main.mark WHERE dedup_key = ?1", [&key])?;
        }
        self.prepare_cached(
            "INSERT OR IGNORE INTO main.mark VALUES (?1, 'ELSEWHERE_UNCOVERED', ?2, 1, 0, 0)",
        )?
        .execute(params![key, until_ms])?;
        self.note_unused(
            SOURCE,
            &[UnusedInput::new("send", Some(&key), ROWS, UNCOVERED)],
        )
    }

    /// Returns the number of entries that it has ended.
    pub(crate) fn end_uncovered(&self, list_key: &str) -> Result<usize> {
        self.end_unused(&entry_of(list_key))
    }
}
