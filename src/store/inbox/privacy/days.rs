//! The *counted days*: those on which the agent ran with a trusted clock. The table `day` has the
//! time and the change number at the start of each, and so dates every change.
//!
//! A clock that jumps a year ahead adds only one such day.

use std::time::Duration;

use rusqlite::{Connection, Result, Row};

use crate::base::clock::{DAY_MS, ms};
use crate::store::db::{Lossy, from_row};

#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::store::inbox) struct Day {
    /// The last change before this day.
    pub(in crate::store::inbox) change: i64,
    pub(in crate::store::inbox) began_ms: i64,
}

impl Day {
    pub(super) fn read(row: &Row<'_>) -> Result<Self> {
        from_row!(row => Self { change, began_ms })
    }
}

/// All counted days that are still stored, the oldest first.
pub(in crate::store::inbox) struct Days(Vec<Day>);

impl Days {
    pub(in crate::store::inbox) fn read(inbox: &Connection) -> Result<Self> {
        let mut days: Vec<Day> = inbox
            .prepare_cached("SELECT change, began_ms FROM day")?
            .query_map([], Day::read)?
            .collect::<Result<_>>()?;

        days.sort();
        Ok(Self(days))
    }

    pub(in crate::store::inbox) fn first(&self) -> Option<Day> {
        self.0.first().copied()
    }

    /// The day that is `count` days before the latest.
    pub(in crate::store::inbox) fn back(&self, count: i64) -> Option<Day> {
        self.latest_first().nth(count as usize)
    }

    /// The last day that began at or before this time.
    pub(super) fn begun_by(&self, time_ms: i64) -> Option<Day> {
        self.latest_first().find(|day| day.began_ms <= time_ms)
    }

    /// The last day since whose start `period` has passed, both by count and by the clock.
    pub(super) fn older_than(&self, period: Duration, now_ms: i64) -> Option<Day> {
        let count = (ms(period) + DAY_MS - 1) / DAY_MS;
        self.latest_first()
            .skip(count as usize)
            .find(|day| day.began_ms <= now_ms - ms(period))
    }

    /// The day of a change. `None` if the change is older than the first day.
    pub(in crate::store::inbox) fn of_change(&self, change: i64) -> Option<Day> {
        let begun = self.0.partition_point(|day| day.change < change);
        self.0[..begun].last().copied()
    }

    fn latest_first(&self) -> impl Iterator<Item = Day> {
        self.0.iter().rev().copied()
    }
}

/// The number of days for which a mark is kept after its appointment, so that neither a time zone
/// nor a wrong clock ends it early.
pub(in crate::store::inbox) const SPARE_DAYS: u32 = 3;
