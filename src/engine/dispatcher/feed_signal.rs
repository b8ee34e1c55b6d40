//! Wakes the threads that wait for new result events after a commit. While none waits, this costs
//! the dispatcher one uncontended lock.

use std::sync::{Arc, Condvar, PoisonError};
use std::time::Duration;

use crate::base::current::SharedCell;

/// The longest single wait. It is needed because committing a delivery report for an unfinished
/// message, which is rare, wakes nobody.
const WAIT_MAX: Duration = Duration::from_secs(1);
/// Long polls may use half of the connections that an API listener accepts.
const LONG_POLLS_MAX: usize = 16;

#[derive(Default)]
pub(crate) struct FeedSignal {
    state: SharedCell<State>,
    changed: Condvar,
    /// Each long poll holds a clone, so the reference count tracks their number.
    long_polls: Arc<()>,
}

#[derive(Default)]
struct State {
    version: u64,
    waiters: usize,
    is_closed: bool,
}

impl FeedSignal {
    /// The number of notifications so far. Call this before reading the feed, and pass the result
    /// to [`Self::wait`], so that no commit in between is missed.
    pub(crate) fn version(&self) -> u64 {
        self.state.lock().version
    }

    /// Waits until there may be new events, for at most `timeout`. Returns false once the agent has
    /// stopped.
    pub(crate) fn wait(&self, version: u64, timeout: Duration) -> bool {
        let mut state = self.state.lock();
        state.waiters += 1;

        let (mut state, _) = self
            .changed
            .wait_timeout_while(state, timeout.min(WAIT_MAX), |state| {
                state.version == version && !state.is_closed
            })
            .unwrap_or_else(PoisonError::into_inner);

        state.waiters -= 1;
        !state.is_closed
    }

    /// Reserves one of the slots for long polls until the result is dropped.
    pub(crate) fn reserve_long_poll(&self) -> Option<Arc<()>> {
        let _state = self.state.lock();
        if Arc::strong_count(&self.long_polls) > LONG_POLLS_MAX {
            return None;
        }
        Some(self.long_polls.clone())
    }

    pub(super) fn notify(&self) {
        let mut state = self.state.lock();
        state.version += 1;
        if state.waiters > 0 {
            self.changed.notify_all();
        }
    }

    pub(crate) fn close(&self) {
        self.state.lock().is_closed = true;
        self.changed.notify_all();
    }
}
