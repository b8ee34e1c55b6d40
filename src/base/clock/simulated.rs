//! Simulated clocks for the current thread. Debug builds only.

use std::cell::Cell;
use std::time::Instant;

use super::Now;

thread_local! {
    static ON_WAIT: Cell<Option<fn()>> = const { Cell::new(None) };
    static TIME: Cell<Option<(Instant, Now)>> = const { Cell::new(None) };
}

/// Sets both clocks for this thread.
pub fn set(mono: Instant, now: Now) {
    TIME.set(Some((mono, now)));
}

/// Sets a hook that this thread calls instead of blocking on the dispatcher.
pub fn on_wait(hook: fn()) {
    ON_WAIT.set(Some(hook));
}

/// Runs the [`on_wait`] hook. Returns false if none is set.
pub(crate) fn wait() -> bool {
    let Some(hook) = ON_WAIT.get() else {
        return false;
    };
    hook();
    true
}

pub(super) fn mono() -> Option<Instant> {
    TIME.get().map(|(mono, _)| mono)
}

pub(super) fn now() -> Option<Now> {
    TIME.get().map(|(_, now)| now)
}
