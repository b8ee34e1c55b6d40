//! Why the dispatcher sends nothing at all.

use super::Dispatcher;
use crate::base::disk;

/// A cause that stops all sending. The dispatcher publishes it after every turn.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Suspension {
    /// `inbox.db` cannot be written, for this reason.
    Unwritable(String),
    /// A command is running the dispatcher, without workers.
    NoWorkers,
    Stopping,
    /// `outbox.db` was moved or replaced, so opt-outs cannot be checked.
    OutboxMoved(String),
    DiskFull,
    /// The inbox is a copy, or was restored.
    NeedsAdopt,
}

impl Dispatcher {
    /// The causes that are known before a turn begins. Those that only the dispatcher can see come
    /// first, so that none is hidden.
    pub(super) fn suspension(&self) -> Option<Suspension> {
        if !self.sends {
            Some(Suspension::NoWorkers)
        } else if self.stopping {
            Some(Suspension::Stopping)
        } else if let Err(error) = self.rules.opt_outs.check_place() {
            Some(Suspension::OutboxMoved(error.to_string()))
        } else if disk::is_low(&self.rules.policy.settings().agent.state_dir) {
            Some(Suspension::DiskFull)
        } else {
            None
        }
    }
}
