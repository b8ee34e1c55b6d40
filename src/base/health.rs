//! Failures of the agent's own threads. A thread recovers or is restarted by itself, and this
//! record makes the failure visible in `status`, `check`, metrics and alerts.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::{Duration, Instant};

use crate::base::clock;
use crate::base::current::SharedCell;

/// A failure is shown for this long after it last happened, so that a thread that fails repeatedly
/// never looks healthy in between.
const SHOWN_FOR: Duration = Duration::from_secs(120);

/// The cause recorded for a panic. The panic's own message could quote a customer's text.
pub(crate) const CRASHED: &str = "it crashed. This is a bug: please report it with the agent's log";

super::named::named_enum! {
    /// A kind of thread.
    Thread {
        Dispatcher = "dispatcher",
        Relay = "relay",
        Worker = "worker",
        Alert = "alert",
        Api = "api",
        Maintenance = "maintenance",
        Events = "events",
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Failure {
    pub(crate) thread: Thread,
    pub(crate) cause: String,
    at: Instant,
}

impl Failure {
    pub(crate) fn headline(&self) -> String {
        format!("The {} thread failed", self.thread.as_str())
    }

    fn is_recent(&self) -> bool {
        clock::mono().saturating_duration_since(self.at) < SHOWN_FOR
    }
}

#[derive(Clone, Default)]
pub(crate) struct Health(SharedCell<BTreeMap<Thread, Failure>>);

impl Health {
    /// Records a failure, and logs it unless it repeats the last one.
    pub(crate) fn report(&self, thread: Thread, cause: impl Into<String>) {
        let failure = Failure {
            thread,
            cause: cause.into(),
            at: clock::mono(),
        };
        let previous = self.0.lock().insert(thread, failure.clone());

        let is_repeat = previous
            .is_some_and(|previous| previous.is_recent() && previous.cause == failure.cause);
        if !is_repeat {
            log::error!("{}: {}", failure.headline(), failure.cause);
        }
    }

    /// Runs `work`. If it panics, records a failure of `thread` and returns `None`.
    pub(crate) fn guard<T>(&self, thread: Thread, work: impl FnOnce() -> T) -> Option<T> {
        catch_unwind(AssertUnwindSafe(work))
            .map_err(|_| self.report(thread, CRASHED))
            .ok()
    }

    /// The latest failure of each thread that has failed recently.
    pub(crate) fn failures(&self) -> Vec<Failure> {
        self.0
            .lock()
            .values()
            .filter(|failure| failure.is_recent())
            .cloned()
            .collect()
    }
}
