//! A list is *uncovered* if it has left rows to another list's messages, and those were cancelled or
//! reworded. It then has an entry in `unused_input` for each cause, which lasts as long as these rows
//! are worth sending.
//!
//! That time is in the table `mark`, under the entry's key, in UTC milliseconds. The built-in source
//! has the entries of all lists.

use rusqlite::{Connection, Result, params};

use super::unused::Handled;
use crate::model::unused::{REWORDED, ROWS, UNCOVERED, UnusedInput};
use crate::store::inbox::{OWN, Turn};

/// What has become of the other list's messages.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Cause {
    Cancelled,
    /// Only a person sends the row then, because its customer gets both texts.
    Reworded,
}

impl Cause {
    const ALL: [Self; 2] = [Self::Cancelled, Self::Reworded];

    /// The key of a list's entry.
    pub(crate) fn key(self, list_key: &str) -> String {
        match self {
            Self::Cancelled => format!("{list_key}:uncovered"),
            Self::Reworded => format!("{list_key}:reworded"),
        }
    }

    /// The cause of this list's entry, if that is its key.
    pub(crate) fn of_key(key: &str, list_key: &str) -> Option<Self> {
        Self::ALL
            .into_iter()
            .find(|cause| cause.key(list_key) == key)
    }

    fn entry(self, list_key: &str) -> Handled {
        Handled {
            key: Some(self.key(list_key)),
            source: Some(OWN.to_owned()),
            until_ms: i64::MAX,
        }
    }
}

pub(crate) fn is_open(inbox: &Connection, list_key: &str, now_ms: i64) -> Result<bool> {
    let [cancelled, reworded] = Cause::ALL.map(|cause| cause.entry(list_key).ids(inbox, now_ms));
    Ok(!cancelled?.is_empty() || !reworded?.is_empty())
}

impl Turn<'_> {
    pub(crate) fn note_uncovered(&self, list_key: &str, cause: Cause, until_ms: i64) -> Result<()> {
        if until_ms <= self.now_ms {
            return Ok(());
        }

        let key = cause.key(list_key);
        if cause.entry(list_key).ids(self, self.now_ms)?.is_empty() {
            self.execute("DELETE FROM main.mark WHERE dedup_key = ?1", [&key])?;
        }
        self.prepare_cached(
            "INSERT OR IGNORE INTO main.mark VALUES (?1, 'ELSEWHERE_UNCOVERED', ?2, 1, 0, 0)",
        )?
        .execute(params![key, until_ms])?;

        let words = match cause {
            Cause::Cancelled => UNCOVERED,
            Cause::Reworded => REWORDED,
        };
        self.note_unused(OWN, &[UnusedInput::new("send", Some(&key), ROWS, words)])
    }

    /// Returns the number of entries that it has ended.
    pub(crate) fn end_uncovered(&self, list_key: &str) -> Result<usize> {
        let entries = Cause::ALL.map(|cause| cause.entry(list_key));
        entries.iter().map(|entry| self.end_unused(entry)).sum()
    }
}
