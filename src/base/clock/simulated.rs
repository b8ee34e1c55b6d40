//! Clocks of the simulation: what this thread sees as the time. Debug builds only.

use std::cell::Cell;
use std::time::Instant;

use super::Now;

thread_local! {
    static ON_WAIT: Cell<Option<fn()>> = const { Cell::new(None) };
    static TIME: Cell<Option<(Instant, Now)>> = const { Cell::new(None) };
}

/// From now on this thread sees these clocks.
pub fn set(mono: Instant, now: Now) {
    TIME.set(Some((mono, now)));
}

/// Whoever waits for the dispatcher on this thread calls this instead.
pub fn on_wait(hook: fn()) {
    ON_WAIT.set(Some(hook));
}

/// False outside of a simulation.
pub(crate) fn wait() -> bool {
    ON_WAIT.get().map(|hook| hook()).is_some()
}

pub(super) fn mono() -> Option<Instant> {
    TIME.get().map(|(mono, _)| mono)
}

pub(super) fn now() -> Option<Now> {
    TIME.get().map(|(_, now)| now)
}
