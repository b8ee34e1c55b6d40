//! Lets the outcomes of a fast vendor share one commit.
//!
//! The first outcome would start a turn at once, and the others would wait for the turn after it.
//! That doubles the syncs, each of which costs as much CPU time as several messages. So if a vendor
//! responds faster than a turn runs, the next turn waits for the requests that the last one started.
//! With a slower vendor the commits are no bottleneck, and waiting would only leave workers idle.

use std::time::Duration;

use crossbeam_channel::{Receiver, Sender, bounded};

use super::Event;
use crate::base::channel;

/// The longest wait, however slow the disk is.
const WAIT_MAX: Duration = Duration::from_millis(10);

/// The requests that one turn has started.
pub(super) struct Gathering {
    /// Closes once every request has dropped its sender, so the dispatcher wakes only once.
    finished: Receiver<()>,
    timeout: Duration,
}

impl Gathering {
    /// `None` unless the turn, which took `turn_time`, has recorded a faster response. Each
    /// request keeps a clone of the sender until it has reported its outcome.
    pub(super) fn after(events: &[Event], turn_time: Duration) -> Option<(Self, Sender<()>)> {
        let timeout = turn_time.min(WAIT_MAX);
        let timings = events.iter().filter_map(|event| match event {
            Event::Finished(done) => Some(done.finished.reply.timing),
            _ => None,
        });
        let fastest = timings
            .map(|timing| timing.connecting + timing.answering)
            .min()?;
        if fastest >= timeout {
            return None;
        }

        let (sender, finished) = bounded(0);
        Some((Self { finished, timeout }, sender))
    }

    /// Waits for the requests, but no longer than the turn that this can save.
    pub(super) fn wait(self) {
        channel::receive_within(&self.finished, self.timeout);
    }
}

#[cfg(test)]
mod tests;
