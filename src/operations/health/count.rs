//! Counts the backlog. Counting a million messages takes half a second, and every open page polls
//! every few seconds, so a large count is cached for ten times as long as it took.

use std::time::Instant;

use rusqlite::Connection;

use crate::base::clock;
use crate::base::current::SharedCell;
use crate::model::lifecycle::Status;
use crate::model::message::DestinationName;
use crate::operations::Operator;
use crate::operations::text::days;
use crate::store::inbox::queries::later::Later;
use crate::store::inbox::queries::usage::{self, Results};
use crate::store::inbox::{self, Load};

/// Only a count above this number of messages is cached.
const CACHE_THRESHOLD: u32 = 50_000;

/// The backlog.
#[derive(Clone, Debug)]
pub(crate) struct Backlog {
    /// By destination.
    pub loads: Vec<(String, Load)>,
    /// Messages that wait only because the clock is not trusted.
    pub for_clock: u32,
    /// The messages that are due later, by destination.
    pub later: Vec<(String, Later)>,
}

/// A large count, and its expiry.
pub(crate) type Cached<T> = SharedCell<Option<(Instant, T)>>;

pub(crate) type ResultsByKind = Vec<(String, Results)>;

impl Operator {
    /// Today's messages by kind, counted as `report` does.
    pub(crate) fn count_today(
        &self,
        reader: &Connection,
        now_ms: i64,
    ) -> rusqlite::Result<ResultsByKind> {
        let mut last = self.last_day.lock();
        let begun = clock::mono();
        if let Some((until, counts)) = &*last
            && begun < *until
        {
            return Ok(counts.clone());
        }

        let zone = &self.settings.agent.timezone;
        let today = days::period(clock::local(now_ms, zone).date(), zone);
        let counts = usage::by_kind(reader, today)?;

        let total: u32 = counts.iter().map(|(_, results)| results.total()).sum();
        *last = (total > CACHE_THRESHOLD).then(|| (cache_expiry(begun), counts.clone()));
        Ok(counts)
    }

    /// Counts the backlog. Concurrent callers share a cached count.
    pub(crate) fn backlog(&self, reader: &Connection, now_ms: i64) -> rusqlite::Result<Backlog> {
        let mut last = self.last_count.lock();

        // One snapshot: a message that goes from SENDING back to PENDING must be in one of the
        // counts.
        let _snapshot = if reader.is_autocommit() {
            Some(reader.unchecked_transaction()?)
        } else {
            None
        };

        let begun = clock::mono();
        if let Some((_, cached)) = last.as_ref().filter(|(until, _)| begun < *until)
            && !is_falsely_idle(cached, reader, self, now_ms)?
        {
            return Ok(cached.clone());
        }

        let loads = inbox::loads(reader, now_ms)?;
        let queued: u32 = loads
            .iter()
            .map(|(_, load)| load.waiting + load.later)
            .sum();

        let mut later = Vec::new();
        for (name, load) in &loads {
            later.push((name.clone(), Later::of(reader, name, load, now_ms)?));
        }
        let backlog = Backlog {
            loads,
            for_clock: inbox::wait_for_clock(reader, now_ms, u32::MAX)?,
            later,
        };

        let until = cache_expiry(begun);
        *last = (queued > CACHE_THRESHOLD).then(|| (until, backlog.clone()));
        Ok(backlog)
    }
}

/// Until when a count is cached that began at `begun` and has just ended.
fn cache_expiry(begun: Instant) -> Instant {
    let end = clock::mono();
    end + 10 * end.saturating_duration_since(begun)
}

/// Whether a cached count says that nothing is due although something is. `drain` relies on that
/// answer.
fn is_falsely_idle(
    cached: &Backlog,
    reader: &Connection,
    operator: &Operator,
    now_ms: i64,
) -> rusqlite::Result<bool> {
    if cached
        .loads
        .iter()
        .any(|(_, load)| load.waiting + load.sending > 0)
    {
        return Ok(false);
    }

    let cached_next_ms = cached
        .loads
        .iter()
        .filter_map(|(_, load)| load.next_ms)
        .min()
        .unwrap_or(i64::MAX);
    for destination in &operator.settings.destinations {
        let next_ms = inbox::next_due_ms(reader, &DestinationName::new(&destination.name))?;
        if next_ms.is_some_and(|next_ms| next_ms <= now_ms || next_ms < cached_next_ms) {
            return Ok(true);
        }
    }

    Ok(!inbox::count(reader, Status::Sending)?.is_empty())
}
