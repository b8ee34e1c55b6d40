//! `[retention] undecided`: ends the messages that have waited too long for a person. Their keys
//! stay.
//!
//! Only days on which the agent ran with a trusted clock count, also for `purge`. So a clock that
//! jumps a year ahead adds only one day.

use std::time::Duration;

use rusqlite::{Connection, OptionalExtension, Result, params};

use super::days::Day;
use crate::base::clock::{DAY_MS, ms};
use crate::config::Settings;
use crate::model::lifecycle::Status;
use crate::model::reason::{Holds, ReasonCode};
use crate::store::db::Lossy;
use crate::store::inbox::problems::alerts::IN_TROUBLE;
use crate::store::inbox::rules::objection::was_never_requested;
use crate::store::inbox::{Record, Turn, records};

/// Maximum number of messages that one step reads.
const READ_MAX: usize = 500;
/// Maximum number of messages that one step ends.
const ENDED_MAX: usize = 50;
const IS_UNDECIDED: &str =
    "(status = 'ERROR' OR status = 'HELD' OR status = 'PARKED') AND fingerprint IS NULL";

/// A walk through the messages that were in trouble when a certain day began.
#[derive(Clone, Copy, Default)]
pub(crate) struct Walk {
    day: Day,
    /// The change number that it has reached. `None` at its end.
    position: Option<i64>,
}

impl Walk {
    pub(crate) fn has_ended(self) -> bool {
        self.position.is_none()
    }
}

/// Counts the undecided messages that are not wiped, and have been unchanged and due since before
/// this time.
pub(crate) fn count_before(inbox: &Connection, time_ms: i64) -> Result<u32> {
    let sql = format!(
        "SELECT count(*) FROM inbox WHERE {IS_UNDECIDED} AND max(updated_at_ms, not_before_ms) < ?1"
    );
    inbox.query_row(&sql, [time_ms], |row| row.get(0))
}

impl Turn<'_> {
    /// Runs one short step. A new walk begins each day.
    pub(crate) fn end_undecided(&self, settings: &Settings, mut walk: Walk) -> Result<Walk> {
        let Some(period) = settings.retention.undecided else {
            return Ok(Walk::default());
        };

        let day = self.first_day_of(period)?;
        if walk.has_ended() && walk.day != day {
            walk = Walk {
                day,
                position: Some(0),
            };
        }
        let Some(position) = walk.position else {
            return Ok(walk);
        };

        // Also apply the clock, because that day may have had a wrong date.
        let due_ms = day.began_ms.min(self.now_ms - ms(period));
        let rows: Vec<(i64, i64, bool)> = self
            .prepare_cached(&format!(
                "SELECT id, change, {IS_UNDECIDED} AND (status = 'ERROR' OR not_before_ms <= ?3)
                 FROM inbox INDEXED BY inbox_alert
                 WHERE {IN_TROUBLE} AND change > ?1 AND change <= ?2 ORDER BY change LIMIT {READ_MAX}"
            ))?
            .query_map([position, day.change, due_ms], |row| Ok((row.get(0)?, row.lossy(1)?, row.get(2)?)))?
            .collect::<Result<_>>()?;

        let mut ids = Vec::new();
        walk.position = None;
        for (id, change, is_over) in rows {
            if is_over {
                ids.push(id);
            }
            walk.position = Some(change);
            if ids.len() == ENDED_MAX {
                break;
            }
        }

        for record in records(self, &ids)? {
            // Skip a waiting message that has an ordering key in a shared outbox. The messages
            // behind it are still in that outbox, where this agent cannot hold them.
            let is_shared = settings
                .sources
                .iter()
                .any(|source| source.name == record.source);
            if !(is_shared && record.status.is_waiting() && record.message.ordering_key.is_some()) {
                self.end(&record)?;
            }
        }
        Ok(walk)
    }

    /// The day that began `period` ago, by counting the rows of `day`.
    fn first_day_of(&self, period: Duration) -> Result<Day> {
        let days = (ms(period) + DAY_MS - 1) / DAY_MS;
        self.prepare_cached(
            "SELECT change, began_ms FROM day ORDER BY change DESC, day DESC LIMIT 1 OFFSET ?1",
        )?
        .query_row([days], Day::read)
        .optional()
        .map(Option::unwrap_or_default)
    }

    /// Ends a message. It expires if it was certainly never sent, and is otherwise wiped as an
    /// ERROR.
    fn end(&self, record: &Record) -> Result<()> {
        const WHY: &str = "it was not resolved within the time set by [retention] undecided";

        if record.status.is_waiting() {
            self.hold_those_behind(record)?;
            self.keep_marks(record.id)?;

            if record.doubt.is_none() && was_never_requested(self, record.id)? {
                // It is alerted, and wiped later, as any expired message is.
                let reason = ReasonCode::MaxAge.with(WHY);
                self.move_on(record.id, record.status, Status::Expired, Some(&reason))?;
                return Ok(());
            }

            let reason = ReasonCode::MayBeSent.with(WHY);
            self.move_on(record.id, record.status, Status::Error, Some(&reason))?;
        }

        self.wipe(record.id)?;
        self.track_wipes(1, true)
    }

    /// Holds the messages that have been due for a day behind `record`. Otherwise ending it would
    /// send them, however old they are.
    fn hold_those_behind(&self, record: &Record) -> Result<()> {
        let ids: Vec<i64> = self
            .prepare_cached(
                "SELECT id FROM inbox WHERE source = ?1 AND ordering_key = ?2
                 AND status = 'PENDING' AND behind & 1 AND max(not_before_ms, taken_at_ms) <= ?3",
            )?
            .query_map(
                params![
                    record.source,
                    record.message.ordering_key,
                    self.now_ms - DAY_MS
                ],
                |row| row.get(0),
            )?
            .collect::<Result<_>>()?;

        self.hold(&ids, Holds::BEHIND_UNRESOLVED)
    }
}
