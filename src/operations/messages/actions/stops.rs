//! Keeps a release or a resend from undoing a hold or a cancellation that came after it began.
//!
//! Such an action takes many turns. A stop changes only the messages as they are at its own moment, so
//! it would miss those that are still to be released or copied. It therefore announces its selection
//! here, and the action leaves those messages unchanged.
//!
//! # Invariant
//!
//! **An action writes while it holds [`LaterStops`].** So each of its turns either knows of a stop, or
//! is committed before that stop reads anything.

use std::collections::{HashSet, VecDeque};
use std::sync::MutexGuard;
use std::sync::atomic::{AtomicI64, Ordering};

use rusqlite::Connection;

use crate::base::clock;
use crate::base::current::SharedCell;
use crate::config::Settings;
use crate::model::lifecycle::Status;
use crate::operations::{Filter, Operator, Refusal};
use crate::policy::route;
use crate::store::inbox::Record;
use crate::store::inbox::rules::seen::Seen;

/// An action that has missed more stops than this is stopped entirely.
const KEPT_MAX: usize = 1_000;

/// The number of a stop that never comes, for an action that no stop concerns.
pub(super) const NEVER: i64 = i64::MAX;

#[derive(Default)]
pub(crate) struct Stops {
    /// The latest stops with their numbers, oldest first.
    all: SharedCell<VecDeque<(i64, Stop)>>,
    /// The number of the last. Reading it never waits for a write.
    last: AtomicI64,
}

/// What a person has held or cancelled.
#[derive(PartialEq)]
pub(crate) enum Stop {
    Names(HashSet<String>),
    Matches(Box<Filter>),
}

impl Stop {
    pub(crate) fn matching(filter: &Filter) -> Self {
        let mut filter = filter.clone();
        // A message that is released, or its copy, would get that status.
        if filter.states.contains(&Status::Pending) {
            filter.states.clear();
        }
        Self::Matches(Box::new(filter))
    }
}

/// The stops since an action began. No further one can begin while this exists.
pub(super) struct LaterStops<'a> {
    all: MutexGuard<'a, VecDeque<(i64, Stop)>>,
    since: i64,
    settings: &'a Settings,
}

impl Operator {
    /// Call this before the stop reads its messages.
    pub(crate) fn announce(&self, stop: Stop) {
        let mut all = self.stops_since(NEVER).all;
        // A question can outlast a restart, after which the numbers must still grow.
        let number = clock::wall_ms().max(self.last_stop() + 1);
        all.push_back((number, stop));
        self.stops.last.store(number, Ordering::SeqCst);

        if all.len() > KEPT_MAX {
            all.pop_front();
            all[0].1 = Stop::Matches(Box::default());
        }
    }

    /// The last stop before this action began, or before the command or question that has led to it.
    pub(crate) fn last_known_stop(&self) -> i64 {
        self.seen_stop.unwrap_or_else(|| self.last_stop())
    }

    fn last_stop(&self) -> i64 {
        self.stops.last.load(Ordering::SeqCst)
    }

    pub(super) fn stops_since(&self, since: i64) -> LaterStops<'_> {
        LaterStops {
            all: self.stops.all.lock(),
            since,
            settings: &self.settings,
        }
    }

    /// Call this before reading anything that a question shows.
    pub(crate) fn seen(&self) -> Result<Seen, Refusal> {
        let last_stop = self.last_stop();
        let mut seen = Seen::now(&*self.read()?)?;
        seen.last_stop = Some(last_stop);
        Ok(seen)
    }
}

impl LaterStops<'_> {
    fn iter(&self) -> impl Iterator<Item = &Stop> {
        let later = self
            .all
            .iter()
            .rev()
            .take_while(|(number, _)| *number > self.since);
        later.map(|(_, stop)| stop)
    }

    /// The rows of those messages that a stop covers.
    pub(super) fn among<'r>(
        &self,
        inbox: &Connection,
        records: impl Iterator<Item = &'r Record> + Clone,
    ) -> rusqlite::Result<HashSet<i64>> {
        let mut stopped = HashSet::new();
        for stop in self.iter() {
            match stop {
                Stop::Matches(filter) => {
                    stopped.extend(self.matches(filter, inbox, records.clone())?)
                }
                Stop::Names(names) => {
                    let is_named = |Record { message, .. }: &&Record| {
                        names.contains(message.message_id.as_str())
                            || names.contains(&message.dedup_key)
                    };
                    stopped.extend(records.clone().filter(is_named).map(|record| record.id));
                }
            }
        }
        Ok(stopped)
    }

    /// The rows of those messages that would match once they, or their copies, are queued.
    fn matches<'r>(
        &self,
        filter: &Filter,
        inbox: &Connection,
        records: impl Iterator<Item = &'r Record> + Clone,
    ) -> rusqlite::Result<Vec<i64>> {
        let mut filter = filter.clone();
        // A copy is new, however old its original is.
        if records
            .clone()
            .all(|one| matches!(one.status, Status::Failed | Status::Sent))
        {
            (filter.since_ms, filter.from_ms) = (None, None);
        }

        // A message whose destination is gone takes that of its route.
        let wanted = filter.destination.take();
        let goes_there = |Record { message, .. }: &&Record| {
            let own = message.destination.as_str();
            let routed = match self.settings.destination(own) {
                Some(_) => None,
                None => route::destination(&self.settings.routes, &message.kind),
            };
            wanted
                .as_deref()
                .is_none_or(|wanted| wanted == own || Some(wanted) == routed)
        };

        let rows = Vec::from_iter(records.filter(goes_there).map(|record| record.id));
        filter.among(self.settings.agent.region, inbox, &rows)
    }

    /// Whether a stop has selected exactly these messages, or all.
    pub(super) fn cover(&self, selection: &Filter) -> bool {
        let covering = [selection, &Filter::default()].map(Stop::matching);
        self.iter().any(|stop| covering.contains(stop))
    }
}

#[cfg(test)]
mod tests;
