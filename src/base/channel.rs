//! Receives from a channel without spinning.
//!
//! `Receiver::recv` spins and yields several times before it sleeps. Between the dispatcher and the workers, the next item is a synced
//! commit or an HTTP request away, so that only takes CPU time from the relays. `Select` sleeps at once.

use std::time::Duration;

use crossbeam_channel::{Receiver, Select};

/// Returns `None` once the channel is empty and closed.
pub(crate) fn receive<T>(receiver: &Receiver<T>) -> Option<T> {
    select(receiver).select().recv(receiver).ok()
}

/// Also returns `None` after the timeout.
pub(crate) fn receive_within<T>(receiver: &Receiver<T>, timeout: Duration) -> Option<T> {
    select(receiver).select_timeout(timeout).ok()?.recv(receiver).ok()
}

fn select<T>(receiver: &Receiver<T>) -> Select<'_> {
    let mut select = Select::new();
    select.recv(receiver);
    select
}
