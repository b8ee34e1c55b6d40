//! Counts the requests for each message id, so that tests can compare the vendor's view with the
//! agent's.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use serde::Serialize;

/// The requests for one message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Counts {
    /// Complete requests, whatever the response was.
    pub arrived: u32,
    /// Requests that were definitely refused. A retry after such a refusal is correct.
    pub refused: u32,
    /// Requests that the vendor accepted, whether or not its response reached the client.
    pub accepted: u32,
}

/// The sums over all messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Totals {
    /// Complete requests that carried a message.
    pub arrived: u64,
    /// Requests that were definitely refused.
    pub refused: u64,
    /// Requests that were accepted.
    pub accepted: u64,
    /// Distinct message ids.
    pub messages: u64,
    /// Messages that arrived more than once.
    pub repeated: u64,
    /// Messages that arrived again although the previous request was not refused. This must always
    /// be 0.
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

    /// Counts a request before it is processed, and returns the number of requests for this
    /// message.
    pub(crate) fn arrive(&self, id: &str) -> u32 {
        let mut book = self.book();
        let id: Arc<str> = match book.counts.get_key_value(id) {
            Some((known, _)) => known.clone(),
            None => id.into(),
        };

        book.order.push(id.clone());
        let counts = book.counts.entry(id).or_default();
        counts.arrived += 1;

        self.changed.notify_all();
        counts.arrived
    }

    pub(crate) fn change(&self, id: &str, change: impl FnOnce(&mut Counts)) {
        if let Some(counts) = self.book().counts.get_mut(id) {
            change(counts);
        }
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

    /// The sums over all messages.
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

    /// Waits until `arrived` requests have arrived in total. Returns false on a timeout.
    pub fn wait_for(&self, arrived: usize, timeout: Duration) -> bool {
        let (_book, wait) = self
            .changed
            .wait_timeout_while(self.book(), timeout, |book| book.order.len() < arrived)
            .unwrap_or_else(PoisonError::into_inner);
        !wait.timed_out()
    }
}
