//! The counters of `onceward metrics`. Prometheus reads any decrease as a reset, so they depend
//! neither on the rows that retention has left nor on the current settings.

use std::collections::BTreeSet;

use rusqlite::{Connection, params};

use crate::model::lifecycle::Status;
use crate::store::inbox::{EVER, Meta, Turn, meta, set_meta};

/// The label of destinations that are not configured. Their names come from applications, and could
/// be anything.
pub(crate) const OTHER: &str = "OTHER";

/// How many messages the agent has ever ingested.
pub(crate) fn taken_over(inbox: &Connection) -> rusqlite::Result<i64> {
    inbox
        .prepare_cached(
            "SELECT max(coalesce((SELECT max(id) FROM inbox), 0),
                        coalesce((SELECT CAST(value AS INTEGER) FROM meta WHERE key = ?1), 0))",
        )?
        .query_row([Meta::Enqueued], |row| row.get(0))
}

/// The destinations that have their own series; `None` until an agent has recorded them.
pub(crate) fn labels(inbox: &Connection) -> rusqlite::Result<Option<BTreeSet<String>>> {
    Ok(meta(inbox, Meta::CounterLabels)?
        .map(|names| names.split_whitespace().map(str::to_owned).collect()))
}

/// How many messages have ever finished, by destination and status.
pub(crate) fn finished(inbox: &Connection) -> rusqlite::Result<Vec<(String, Status, i64)>> {
    inbox
        .prepare_cached(
            "SELECT destination, status, count FROM tally WHERE day = ?1 AND status <> 'DELIVERED'",
        )?
        .query_map([EVER], |row| {
            Ok((
                row.get("destination")?,
                row.get("status")?,
                row.get("count")?,
            ))
        })?
        .collect()
}

impl Turn<'_> {
    /// Counts a message that was just inserted. This writes only if its row id was used before.
    pub(in crate::store::inbox) fn count_enqueued(&self) -> rusqlite::Result<()> {
        self.prepare_cached(
            "UPDATE meta SET value = CAST(value AS INTEGER) + 1 WHERE key = ?1 AND CAST(value AS INTEGER) >= ?2",
        )?
        .execute(params![Meta::Enqueued, self.last_insert_rowid()])
        .map(drop)
    }

    /// Stores the number of messages ever ingested. Call this before deleting messages.
    pub(in crate::store::inbox) fn store_enqueued(&self) -> rusqlite::Result<()> {
        set_meta(self, Meta::Enqueued, &taken_over(self)?.to_string())
    }

    /// Stores the enqueued count, and gives each new destination its own series. Call this in the
    /// first turn, before retention runs.
    pub(crate) fn start_counters<'a>(
        &self,
        destinations: impl Iterator<Item = &'a str>,
    ) -> rusqlite::Result<()> {
        self.store_enqueued()?;

        let stored = labels(self)?;
        let mut labels = stored.clone().unwrap_or_default();
        for name in destinations {
            if labels.insert(name.to_owned()) && stored.is_some() {
                self.keep_under_other(name)?;
            }
        }
        set_meta(self, Meta::CounterLabels, &Vec::from_iter(labels).join(" "))
    }

    /// Moves a newly configured destination's totals to `OTHER`. They were reported under that
    /// label, whose counter must not decrease.
    fn keep_under_other(&self, destination: &str) -> rusqlite::Result<()> {
        self.execute(
            "INSERT INTO tally (day, destination, status, count)
             SELECT day, ?3, status, count FROM tally WHERE day = ?1 AND destination = ?2
             ON CONFLICT (day, destination, status) DO UPDATE SET count = count + excluded.count",
            [EVER, destination, OTHER],
        )?;
        self.execute(
            "DELETE FROM tally WHERE day = ?1 AND destination = ?2",
            [EVER, destination],
        )
        .map(drop)
    }
}
