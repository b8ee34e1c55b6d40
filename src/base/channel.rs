//! Receives from a channel without spinning.
//!
//! `Receiver::recv` spins and yields several times before it sleeps. Between the dispatcher and the
//! workers, the next item is a synced commit or an HTTP request away, so that only takes CPU time
//! from the relays. `Select` sleeps at once.

use std::time::Duration;

use crossbeam_channel::{Receiver, RecvError, Select};

use super::clock;

/// Waits for the next item. Returns `None` once the channel is empty and closed.
pub(crate) fn receive<T>(receiver: &Receiver<T>) -> Option<T> {
    select(receiver).select().recv(receiver).ok()
}

/// Like [`receive`], but also returns `None` after the timeout.
pub(crate) fn receive_within<T>(receiver: &Receiver<T>, timeout: Duration) -> Option<T> {
    wait(receiver, timeout)?.ok()
}

/// Pauses a background thread for `timeout`. Returns true as soon as the thread must stop, because
/// `stop` has an item or is closed.
pub(crate) fn stops_within(stop: &Receiver<()>, timeout: Duration) -> bool {
    wait(stop, timeout).is_some()
}

/// Waits for an item, and returns `None` after the timeout. Time that a test skips counts towards
/// the timeout.
fn wait<T>(receiver: &Receiver<T>, timeout: Duration) -> Option<Result<T, RecvError>> {
    let Some(mut skip) = clock::next_skip() else {
        let mut selection = select(receiver);
        let ready = selection.select_timeout(timeout).ok()?;
        return Some(ready.recv(receiver));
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
