//! Finds due messages, in sending order.
//!
//! The order is by *urgency*, lowest first, and then by time. A message's urgency is twice its
//! priority, plus 1 for advertising. Within an urgency, close deadlines go first. A retry under an
//! idempotency key goes before all others of its priority, because its window could end behind them.
//!
//! These queries run in every turn, so their cost must not grow with the backlog. They seek from
//! one urgency to the next: a list of all urgencies would make SQLite build a temporary table.

use std::ops::RangeInclusive;
use std::sync::LazyLock;

use rusqlite::{Connection, OptionalExtension, Row, ToSql, params, params_from_iter};

use super::damage::damaged_column;
use crate::model::content::MessageType;
use crate::model::message::{DestinationName, Message};
use crate::store::db::{ColumnNames, Lossy, NamedRow, from_row};
use crate::store::inbox::record::rendered::{self, RENDERED};
use crate::store::inbox::{MESSAGE, Turn, message};

pub(in crate::store::inbox) const VALID_URGENCIES: RangeInclusive<i64> = 0..=19;
/// Priority 0 has the urgencies 0 and 1.
const PRIORITY_0: RangeInclusive<i64> = 0..=1;
/// A message goes ahead of its equals if its deadline is at most this far away.
pub(crate) const CLOSE_DEADLINE_MS: i64 = 300_000;
/// Bounds the index entries that a search for close deadlines passes over because their messages
/// are not due.
pub(crate) const DEADLINES_EXAMINED_MAX: i64 = 1_000;
/// The same for the search for retries under an idempotency key.
const RETRIES_EXAMINED_MAX: i64 = 1_000;

/// A message that is due.
#[derive(Clone, Debug)]
pub struct Waiting {
    /// `inbox.id`.
    pub id: i64,
    /// Attempts so far.
    pub attempts: u32,
    /// The rendered message.
    pub message: Message,
    /// `None` if the message has not been rendered yet.
    pub(crate) message_type: Option<MessageType>,
    /// The source's name.
    pub source: String,
}

/// A message, and the name of a damaged column if it has one.
type DueRow = (Waiting, Option<String>);

static BY_DEADLINE: LazyLock<String> = LazyLock::new(|| {
    format!(
        "SELECT {} FROM (SELECT id AS close_id, due_ms AS close_due_ms FROM inbox INDEXED BY inbox_close_deadline
                          WHERE status = 'PENDING' AND destination = ?1 AND behind = 0 AND urgency = ?2
                            AND expires_at_ms > ?3 AND expires_at_ms <= ?3 + {CLOSE_DEADLINE_MS}
                          ORDER BY expires_at_ms LIMIT {DEADLINES_EXAMINED_MAX})
          CROSS JOIN inbox ON id = close_id WHERE close_due_ms <= ?3",
        waiting_columns()
    )
});

/// The due retries under an idempotency key that have the priority of the urgency `?2`. The one
/// whose window ends first comes first.
static RETRIES: LazyLock<String> = LazyLock::new(|| {
    format!(
        "SELECT {} FROM (SELECT message AS retry_id FROM doubt WHERE until_uptime_ms IS NOT NULL
                          ORDER BY until_uptime_ms LIMIT {RETRIES_EXAMINED_MAX})
          CROSS JOIN inbox NOT INDEXED ON id = retry_id
          WHERE status = 'PENDING' AND destination = ?1 AND behind = 0 AND urgency / 2 = ?2 / 2 AND due_ms <= ?3",
        waiting_columns()
    )
});

static BY_TIME: LazyLock<String> = LazyLock::new(|| by_time(""));

/// The due messages of one urgency that meet an SQL `condition`, oldest first.
fn by_time(condition: &str) -> String {
    format!(
        "SELECT {} FROM inbox INDEXED BY inbox_due
          WHERE status = 'PENDING' AND destination = ?1 AND behind = 0 AND urgency = ?2 AND due_ms BETWEEN ?4 AND ?3 {condition}
          ORDER BY due_ms",
        waiting_columns()
    )
}

/// The first waiting message of one urgency.
pub(crate) struct QueueHead {
    pub(crate) urgency: i64,
    pub(crate) due_ms: i64,
}

/// The first message of each urgency for a destination, the most urgent first.
pub(crate) fn queue_heads(
    inbox: &Connection,
    destination: &DestinationName,
) -> rusqlite::Result<Vec<QueueHead>> {
    let mut next = inbox.prepare_cached(
        "SELECT urgency, due_ms FROM inbox WHERE status = 'PENDING' AND destination = ?1 AND behind = 0 AND urgency BETWEEN ?2 AND ?3
          ORDER BY urgency, due_ms LIMIT 1",
    )?;
    let read = |row: &Row<'_>| from_row!(row => QueueHead { urgency, due_ms });

    let mut heads = Vec::new();
    let mut from = *VALID_URGENCIES.start();
    while let Some(head) = next
        .query_row(params![destination, from, VALID_URGENCIES.end()], read)
        .optional()?
    {
        from = head.urgency.max(from) + 1;
        heads.push(head);
    }
    Ok(heads)
}

/// When the next message of a destination is due, UTC milliseconds.
pub(crate) fn next_due_ms(
    inbox: &Connection,
    destination: &DestinationName,
) -> rusqlite::Result<Option<i64>> {
    let heads = queue_heads(inbox, destination)?;
    Ok(heads.iter().map(|head| head.due_ms).min())
}

impl Turn<'_> {
    /// A destination's due messages, in sending order. Parks damaged rows.
    pub fn due(&self, destination: &DestinationName, limit: u32) -> rusqlite::Result<Vec<Waiting>> {
        self.due_where(destination, limit, i64::MIN, "", &[])
    }

    /// Like [`Turn::due`], but passes over the messages that were due before `since_ms`, unless
    /// they have priority 0 or a close deadline, or are retries under an idempotency key.
    pub(crate) fn due_since(
        &self,
        destination: &DestinationName,
        since_ms: i64,
        limit: u32,
    ) -> rusqlite::Result<Vec<Waiting>> {
        self.due_where(destination, limit, since_ms, "", &[])
    }

    /// Whether a message is due that is no retry under an idempotency key.
    pub(crate) fn has_backlog(&self, destination: &DestinationName) -> rusqlite::Result<bool> {
        let no_retry =
            "AND NOT EXISTS (SELECT 1 FROM doubt WHERE message = id AND cause = 'RETRY')";
        let due = self.due_where(destination, 1, i64::MIN, no_retry, &[])?;
        Ok(!due.is_empty())
    }

    /// The due messages of one urgency that have a close deadline, earliest first.
    pub(crate) fn due_by_deadline(
        &self,
        destination: &DestinationName,
        urgency: i64,
        limit: u32,
    ) -> rusqlite::Result<Vec<Waiting>> {
        let mut rows = Vec::new();
        let values = params![destination, urgency, self.now_ms];
        self.read_due(&BY_DEADLINE, values, limit, &mut rows)?;
        self.without_damaged(rows)
    }

    /// The next due message whose kind is not in `kinds`. If there is none, tries each of `kinds`
    /// in order until one has a due message. `since_ms` is the bound of [`Turn::due_since`].
    pub(crate) fn due_of_another_kind(
        &self,
        destination: &DestinationName,
        kinds: &[String],
        since_ms: i64,
    ) -> rusqlite::Result<Vec<Waiting>> {
        let list = serde_json::to_string(kinds).unwrap_or_default();
        let other_kinds = "AND kind NOT IN (SELECT value FROM json_each(?5))";
        let mut found = self.due_where(destination, 1, since_ms, other_kinds, &[&list])?;

        for kind in kinds {
            if !found.is_empty() {
                break;
            }
            found = self.due_where(destination, 1, since_ms, "AND kind = ?5", &[kind])?;
        }
        Ok(found)
    }

    /// The due messages that also meet an SQL `condition`, whose `values` begin at `?5`.
    fn due_where(
        &self,
        destination: &DestinationName,
        limit: u32,
        since_ms: i64,
        condition: &str,
        values: &[&dyn ToSql],
    ) -> rusqlite::Result<Vec<Waiting>> {
        let mut rows = Vec::new();
        for head in queue_heads(self, destination)? {
            if head.due_ms > self.now_ms {
                continue;
            }

            let since_ms = if PRIORITY_0.contains(&head.urgency) {
                i64::MIN
            } else {
                since_ms
            };
            let common = params![destination, head.urgency, self.now_ms, since_ms];
            let values = [common, values].concat();

            if condition.is_empty() {
                for sql in [&RETRIES, &BY_DEADLINE, &BY_TIME] {
                    self.read_due(sql, &values, limit, &mut rows)?;
                }
            } else {
                self.read_due(&by_time(condition), &values, limit, &mut rows)?;
            }
        }

        self.without_damaged(rows)
    }

    /// Appends the query's messages that are not in `rows` yet, until there are `limit`.
    fn read_due(
        &self,
        sql: &str,
        values: &[&dyn ToSql],
        limit: u32,
        rows: &mut Vec<DueRow>,
    ) -> rusqlite::Result<()> {
        if rows.len() >= limit as usize {
            return Ok(());
        }

        let mut select = self.prepare_cached(sql)?;
        let values = &values[..select.parameter_count()];
        let mut found = select.query(params_from_iter(values))?;

        while rows.len() < limit as usize
            && let Some(row) = found.next()?
        {
            let row = WAITING_COLUMNS.apply_to(row);
            let waiting = read_waiting(&row)?;
            if rows.iter().all(|(known, _)| known.id != waiting.id) {
                rows.push((waiting, damaged_column(&row)?));
            }
        }
        Ok(())
    }

    /// Parks the damaged rows, and returns the others.
    fn without_damaged(&self, rows: Vec<DueRow>) -> rusqlite::Result<Vec<Waiting>> {
        let mut intact = Vec::with_capacity(rows.len());
        for (waiting, damage) in rows {
            match damage {
                Some(column) => self.park_damaged(waiting.id, &column)?,
                None => intact.push(waiting),
            }
        }
        Ok(intact)
    }
}

static WAITING_COLUMNS: ColumnNames = ColumnNames::new();

/// The columns that [`read_waiting`] reads.
pub(in crate::store::inbox) fn waiting_columns() -> String {
    format!("{MESSAGE}, {RENDERED}, id, attempts, source")
}

pub(in crate::store::inbox) fn read_waiting(row: &NamedRow<'_>) -> rusqlite::Result<Waiting> {
    let rendered = rendered::read(row)?;
    Ok(Waiting {
        message: rendered::apply(rendered.as_ref(), message(row)?),
        message_type: rendered.map(|rendered| rendered.message_type),
        id: row.get("id")?,
        attempts: row.lossy("attempts")?,
        source: row.lossy("source")?,
    })
}
