//! What arrived, for each message id: the vendor's own count, to hold against what the agent says.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use serde::Serialize;

/// The requests for one message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Counts {
    /// Whole requests, whatever the answer was.
    pub arrived: u32,
    /// Those of them that were refused in plain words. Sending the message again after that is
    /// right.
    pub refused: u32,
    /// Those that the vendor accepted, whether its answer came through or not.
    pub accepted: u32,
}

/// The sums over all messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Totals {
    /// Whole requests that carried a message.
    pub arrived: u64,
    /// Refused in plain words.
    pub refused: u64,
    /// Accepted.
    pub accepted: u64,
    /// Different message ids.
    pub messages: u64,
    /// Messages that arrived more than once.
    pub repeated: u64,
    /// Messages that arrived again although the request before was not refused. There must never be
    /// one.
    pub duplicates: u64,
}

/// All arrivals since the start.
#[derive(Default)]
pub struct Ledger {
    book: Mutex<Book>,
    changed: Condvar,
}

#[derive(Default)]
struct Book {
    order: Vec<Arc<str>>,
    counts: HashMap<Arc<str>, Counts>,
}

impl Ledger {
    fn book(&self) -> MutexGuard<'_, Book> {
        self.book.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Counts a request before anything else happens to it, and tells how many there are now for
    /// this message.
    pub(crate) fn arrive(&self, id: &str) -> u32 {
        let mut book = self.book();
        let id = book
            .counts
            .get_key_value(id)
            .map_or_else(|| id.into(), |(known, _)| known.clone());
        book.order.push(id.clone());
        let counts = book.counts.entry(id).or_default();
        counts.arrived += 1;
        self.changed.notify_all();
        counts.arrived
    }

    pub(crate) fn change(&self, id: &str, change: impl FnOnce(&mut Counts)) {
        self.book().counts.get_mut(id).map(change);
    }

    /// The requests for one message.
    pub fn counts(&self, id: &str) -> Counts {
        self.book().counts.get(id).copied().unwrap_or_default()
    }

    /// The requests for each message.
    pub fn all(&self) -> BTreeMap<String, Counts> {
        self.book()
            .counts
            .iter()
            .map(|(id, counts)| (id.to_string(), *counts))
            .collect()
    }

    /// Message ids in the order of their requests.
    pub fn order(&self) -> Vec<String> {
        self.book().order.iter().map(|id| id.to_string()).collect()
    }

    /// The sums.
    pub fn totals(&self) -> Totals {
        let book = self.book();
        let mut totals = Totals {
            messages: book.counts.len() as u64,
            ..Totals::default()
        };
        for (id, counts) in &book.counts {
            totals.arrived += u64::from(counts.arrived);
            totals.refused += u64::from(counts.refused);
            totals.accepted += u64::from(counts.accepted);
            if !id.is_empty() {
                totals.repeated += u64::from(counts.arrived > 1);
                totals.duplicates += u64::from(counts.arrived - counts.refused > 1);
            }
        }
        totals
    }

    /// Waits until so many requests have arrived in all; false if `timeout` was over first.
    pub fn wait_for(&self, arrived: usize, timeout: Duration) -> bool {
        let waited = self
            .changed
            .wait_timeout_while(self.book(), timeout, |book| book.order.len() < arrived);
        !waited.unwrap_or_else(PoisonError::into_inner).1.timed_out()
    }
}
