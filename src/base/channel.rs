//! Receives from a channel without spinning.
//!
//! `Receiver::recv` spins and yields several times before it sleeps. Between the dispatcher and the
//! workers, the next item is a synced commit or an HTTP request away, so that only takes CPU time
//! from the relays. `Select` sleeps at once.

use std::time::Duration;

use crossbeam_channel::{Receiver, RecvError, Select};

use super::clock;

/// Returns `None` once the channel is empty and closed.
pub(crate) fn receive<T>(receiver: &Receiver<T>) -> Option<T> {
    select(receiver).select().recv(receiver).ok()
}

/// Also returns `None` after the timeout.
pub(crate) fn receive_within<T>(receiver: &Receiver<T>, timeout: Duration) -> Option<T> {
    wait(receiver, timeout)?.ok()
}

/// The pause of a background thread. Returns true, at once, if the thread must stop because `stop`
/// has an item or is closed.
pub(crate) fn stops_within(stop: &Receiver<()>, timeout: Duration) -> bool {
    wait(stop, timeout).is_some()
}

/// `None` after the timeout, towards which the time that a test skips counts too.
fn wait<T>(receiver: &Receiver<T>, timeout: Duration) -> Option<Result<T, RecvError>> {
    let Some(mut skip) = clock::next_skip() else {
        return Some(
            select(receiver)
                .select_timeout(timeout)
                .ok()?
                .recv(receiver),
        );
    };
    let began = clock::mono();
    let mut left = timeout;
    loop {
        crossbeam_channel::select_biased! {
            recv(receiver) -> result => return Some(result),
            recv(skip) -> _ => {}
            default(left) => return None,
        }
        skip = clock::next_skip()?;
        left = timeout.checked_sub(clock::mono().saturating_duration_since(began))?;
    }
}

fn select<T>(receiver: &Receiver<T>) -> Select<'_> {
    let mut select = Select::new();
    select.recv(receiver);
    select
}
