//! The table `suppress` in `outbox.db`.

pub(crate) mod head;
pub(crate) mod log;
pub(crate) mod refusing_jobs;
pub(crate) mod rows;
pub(crate) mod search;

use rusqlite::Connection;
use serde::{Deserialize, Serialize};

use self::search::Matches;
use crate::policy::consent::OptOut;
use crate::store::inbox::opt_outs::OptOutRow;

/// The number of rows that are read at a time, and written to the inbox's opt-out index at a time.
pub(crate) const BATCH: u32 = 2_000;

/// A row of the list.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[schemars(rename = "OptOut")]
pub struct Listed {
    /// The row id. That of a job's refusal is negative.
    pub id: i64,
    /// The recipient as it was written.
    pub recipient: String,
    /// The scope.
    pub covers: OptOut,
    /// The reason or origin.
    pub note: Option<String>,
    /// When it was added, UTC milliseconds.
    pub at_ms: i64,
    /// Set if this is a refusal that this job has read. It ends when the flag changes in the shop's
    /// software, and cannot be removed.
    pub job: Option<String>,
}

impl Listed {
    fn new(row: OptOutRow) -> Self {
        Self {
            id: row.id,
            recipient: row.identity.recipient.lossy().into(),
            covers: row.identity.scope(),
            note: row.note,
            at_ms: row.at_ms,
            job: None,
        }
    }
}

/// Up to `limit` opt-outs with an id below `before`, newest first.
pub(crate) fn list(outbox: &Connection, before: i64, limit: u32) -> rusqlite::Result<Vec<Listed>> {
    let mut select =
        outbox.prepare_cached("SELECT * FROM suppress WHERE id < ?1 ORDER BY id DESC LIMIT ?2")?;
    select
        .query_map([before, limit.into()], |row| {
            OptOutRow::read(row).map(Listed::new)
        })?
        .collect()
}

pub(crate) fn with_id(outbox: &Connection, id: i64) -> rusqlite::Result<Option<Listed>> {
    let newest = list(outbox, id.saturating_add(1), 1)?.pop();
    Ok(newest.filter(|row| row.id == id))
}

/// One page of search results, ordered like [`list`].
pub(crate) fn newest(matches: &Matches, before: i64, limit: u32) -> Vec<Listed> {
    let mut rows: Vec<Listed> = matches
        .rows()
        .filter(|row| row.id < before)
        .cloned()
        .map(Listed::new)
        .collect();

    rows.sort_by_key(|row| std::cmp::Reverse(row.id));
    rows.truncate(limit as usize);
    rows
}

/// Merges one list into another. Returns the number of added rows.
pub(crate) fn copy(from: &Connection, to: &mut Connection) -> rusqlite::Result<usize> {
    rows::remember_regions(to, &rows::regions(from)?)?;

    let mut added = 0;
    for page in rows::pages(from) {
        added += rows::merge(to, &page?)?;
    }
    Ok(added)
}

/// The number of rows.
pub(crate) fn count(outbox: &Connection) -> rusqlite::Result<u32> {
    outbox.query_row("SELECT count(*) FROM suppress", [], |row| row.get(0))
}

#[cfg(test)]
mod tests;
