//! Queue sizes, and the state of destinations and sources. Counts use indexes, and take
//! milliseconds among millions of messages.

use rusqlite::Connection;
use serde::{Deserialize, Serialize};

use crate::model::condition::DestinationCondition;
use crate::model::lifecycle::Status;
use crate::store::db::{Lossy, from_row};
use crate::store::inbox::queue::due::VALID_URGENCIES;
use crate::store::inbox::record::relation::IS_CHILD;
use crate::store::inbox::rules::lost_fallback;

/// Message counts for a destination.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[schemars(rename = "QueueCounts")]
pub struct Load {
    /// Messages that are due.
    pub waiting: u32,
    /// When the oldest due message began to wait, UTC milliseconds.
    pub oldest_ms: Option<i64>,
    /// Messages that are due later.
    pub later: u32,
    /// When the next of the later messages is due, UTC milliseconds.
    pub next_ms: Option<i64>,
    /// Requests in flight.
    pub sending: u32,
    /// Messages in ERROR, HELD or PARKED.
    pub needs_you: u32,
    /// SENT messages of the last week that were reported as undelivered, and not handled.
    pub undelivered: u32,
}

impl Load {
    /// Adds the counts of `other`.
    pub fn add(&mut self, other: &Self) {
        let earliest = |one: Option<i64>, other: Option<i64>| one.into_iter().chain(other).min();
        self.waiting += other.waiting;
        self.oldest_ms = earliest(self.oldest_ms, other.oldest_ms);
        self.later += other.later;
        self.next_ms = earliest(self.next_ms, other.next_ms);
        self.sending += other.sending;
        self.needs_you += other.needs_you;
        self.undelivered += other.undelivered;
    }
}

/// A destination's stored state and pause.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct DestinationRow {
    /// The name. `ALL` means every destination.
    pub name: String,
    /// When it was paused, UTC milliseconds.
    pub paused_at_ms: Option<i64>,
    /// The operator's note on the pause.
    pub paused_note: Option<String>,
    /// OPEN, WAITING or CLOSED.
    pub state: String,
    /// The reason for the state.
    pub reason: Option<String>,
    /// When the state began, UTC milliseconds.
    pub since_ms: Option<i64>,
    /// When the agent will next try the destination, UTC milliseconds.
    pub until_ms: Option<i64>,
    /// Why the vendor's reports cannot be fetched.
    pub reports: Option<String>,
}

/// Message counts by destination.
pub(crate) fn loads(inbox: &Connection, now_ms: i64) -> rusqlite::Result<Vec<(String, Load)>> {
    let mut loads: Vec<(String, Load)> = inbox
        .prepare_cached(
            // A retry moves `due_ms` forward, which would hide how long a message has waited. So
            // `oldest` also considers `not_before_ms` of the due message with the lowest id, which
            // is nearly always the oldest.
            "SELECT destination, waiting, later, next,
                    max(0, min(due, coalesce((SELECT not_before_ms FROM inbox WHERE id = first), due))) AS oldest
               FROM (SELECT destination, sum(due_ms <= ?1) AS waiting, sum(due_ms > ?1) AS later,
                            min(CASE WHEN due_ms > ?1 THEN due_ms END) AS next,
                            min(CASE WHEN due_ms <= ?1 THEN due_ms END) AS due,
                            min(CASE WHEN due_ms <= ?1 THEN id END) AS first
                       FROM inbox INDEXED BY inbox_due WHERE status = 'PENDING' GROUP BY destination)",
        )?
        .query_map([now_ms], |row| {
            let load = Load {
                waiting: row.lossy("waiting")?,
                later: row.lossy("later")?,
                next_ms: row.lossy("next")?,
                oldest_ms: row.lossy("oldest")?,
                ..Load::default()
            };
            Ok((row.lossy("destination")?, load))
        })?
        .collect::<rusqlite::Result<_>>()?;

    let mut add = |counts: Vec<(String, u32)>, field: fn(&mut Load) -> &mut u32| {
        for (name, count) in counts {
            let index = match loads.iter().position(|(known, _)| *known == name) {
                Some(index) => index,
                None => {
                    loads.push((name, Load::default()));
                    loads.len() - 1
                }
            };
            *field(&mut loads[index].1) += count;
        }
    };
    add(count(inbox, Status::Sending)?, |load| &mut load.sending);
    for failure in [NOT_ARRIVED, &lost_fallback::without_result_sql()] {
        let undelivered = count_where(inbox, &undelivered_since(failure, now_ms))?;
        add(undelivered, |load| &mut load.undelivered);
    }
    for status in Status::ALL {
        if status.needs_a_person() {
            add(count(inbox, status)?, |load| &mut load.needs_you);
        }
    }
    Ok(loads)
}

/// SQL: whether a SENT message was reported as undelivered. It must match the condition of the
/// index `inbox_undelivered`.
pub(super) const NOT_ARRIVED: &str = "delivery = 'UNDELIVERED' AND status = 'SENT'";

/// SQL for the last week's undelivered messages, except handled and erased ones, and those with a copy
/// that has not failed or ended unsent.
pub(super) fn undelivered_since(failure: &str, now_ms: i64) -> String {
    // Rounded to days, so that the cached statement lasts a day.
    let since_ms = (now_ms / 86_400_000 - 7) * 86_400_000;
    format!(
        "{failure} AND updated_at_ms > {since_ms}
         AND NOT EXISTS (SELECT 1 FROM fact WHERE subject = inbox.message_id AND fact.kind = 'HANDLED' AND value = 'UNDELIVERED')
         AND NOT EXISTS (SELECT 1 FROM audit WHERE target = inbox.message_id AND did = 'ERASE')
         AND NOT EXISTS (
           SELECT 1 FROM inbox AS copy WHERE {IS_CHILD} AND copy.role = 'COPY' AND copy.status NOT IN ('CANCELLED', 'SKIPPED', 'EXPIRED', 'FAILED'))"
    )
}

/// How many messages wait only because the clock may be wrong, up to `limit`. Such a delay is at
/// most ten minutes, so this reads only that range of each queue in the index.
pub(crate) fn wait_for_clock(inbox: &Connection, now_ms: i64, limit: u32) -> rusqlite::Result<u32> {
    let urgencies = serde_json::to_string(&VALID_URGENCIES.collect::<Vec<_>>()).unwrap_or_default();
    inbox
        .prepare_cached(
            "SELECT count(*) FROM (
               SELECT 1 FROM inbox INDEXED BY inbox_due
                WHERE status = 'PENDING' AND destination IN (SELECT name FROM destination) AND behind = 0
                  AND urgency IN (SELECT value FROM json_each(?2)) AND due_ms BETWEEN ?1 - 1000 AND ?1 + 600000 AND reason GLOB 'CLOCK:*'
                LIMIT ?3)",
        )?
        .query_row(rusqlite::params![now_ms, urgencies, limit], |row| row.lossy(0))
}

/// Counts the messages with this status by destination. Slow for SENT, which has no index.
pub(crate) fn count(inbox: &Connection, status: Status) -> rusqlite::Result<Vec<(String, u32)>> {
    // A literal, not a parameter, so that SQLite can use a partial index.
    count_where(inbox, &format!("status = '{status}'"))
}

fn count_where(inbox: &Connection, condition: &str) -> rusqlite::Result<Vec<(String, u32)>> {
    inbox.prepare_cached(&format!("SELECT destination, count(*) AS count FROM inbox WHERE {condition} GROUP BY destination"),
    )?
    .query_map([], |row| Ok((row.lossy("destination")?, row.lossy("count")?)))?
    .collect()
}

/// The ages of a destination's due messages in milliseconds, oldest first.
pub(crate) fn ages(
    inbox: &Connection,
    destination: &str,
    now_ms: i64,
) -> rusqlite::Result<Vec<i64>> {
    inbox
        .prepare_cached(
            "SELECT ?2 - min(not_before_ms, ?2) AS age FROM inbox INDEXED BY inbox_due
              WHERE status = 'PENDING' AND destination = ?1 AND due_ms <= ?2 ORDER BY age DESC",
        )?
        .query_map((destination, now_ms), |row| row.lossy(0))?
        .collect()
}

impl DestinationRow {
    pub(crate) fn condition(&self) -> Option<DestinationCondition> {
        DestinationCondition::parse(&self.state)
    }
}

/// Every stored destination, and `ALL` if it was ever paused.
pub(crate) fn destinations(inbox: &Connection) -> rusqlite::Result<Vec<DestinationRow>> {
    inbox
        .prepare_cached(
            "SELECT name, paused_at_ms, paused_note, state, reason, since_ms, until_ms, reports FROM destination",
        )?
        .query_map([], |row| {
            from_row!(row => DestinationRow { name, paused_at_ms, paused_note, state, reason, since_ms, until_ms, reports })
        })?
        .collect()
}

/// Finished messages by destination and status, for a local date or
/// [`EVER`](crate::store::inbox::EVER).
pub(crate) fn ended_on(
    inbox: &Connection,
    day: &str,
) -> rusqlite::Result<Vec<(String, Status, u32)>> {
    inbox
        .prepare_cached(
            "SELECT destination, status, count FROM tally WHERE day = ?1 AND count > 0 AND status <> 'DELIVERED' ORDER BY count DESC",
        )?
        .query_map([day], |row| Ok((row.lossy("destination")?, row.lossy("status")?, row.lossy("count")?)))?
        .collect()
}

/// How many messages were reported as delivered on a local date.
pub(crate) fn delivered_on(inbox: &Connection, day: &str) -> rusqlite::Result<u32> {
    inbox
        .prepare_cached(
            "SELECT coalesce(sum(count), 0) FROM tally WHERE day = ?1 AND status = 'DELIVERED'",
        )?
        .query_row([day], |row| row.lossy(0))
}

/// How many PENDING messages expire before `before_ms`, and the earliest deadline, UTC
/// milliseconds.
pub(crate) fn deadlines(
    inbox: &Connection,
    before_ms: i64,
) -> rusqlite::Result<(u32, Option<i64>)> {
    inbox
        .prepare_cached(
            "SELECT count(*) AS count, min(expires_at_ms) AS first_ms FROM inbox INDEXED BY inbox_deadline
              WHERE status = 'PENDING' AND expires_at_ms IS NOT NULL AND expires_at_ms < ?1",
        )?
        .query_row([before_ms], |row| Ok((row.lossy("count")?, row.lossy("first_ms")?)))
}
