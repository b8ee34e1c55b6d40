//! What a write has learned that the dispatcher must act on, in the same turn.

use std::time::Duration;

use crate::model::message::DestinationName;
use crate::policy::consent::OptOut;
use crate::store::inbox::Turn;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Signal {
    /// A message that was requested at that time has been delivered.
    Delivered {
        requested_ms: i64,
    },
    /// A message that was requested at that time has failed because of the account.
    AccountTrouble {
        requested_ms: i64,
        reason: String,
    },
    /// The vendor had this message, although no response said so.
    Settled {
        id: i64,
        kind: String,
    },
    /// The recipient of this message has opted out.
    OptedOut {
        id: i64,
        scope: OptOut,
    },
    BalanceRose,
    LookupFailed {
        wait: Option<Duration>,
    },
}

impl Turn<'_> {
    pub(in crate::store::inbox) fn signal(&self, destination: &DestinationName, signal: Signal) {
        self.signals.borrow_mut().push((destination.clone(), signal));
    }

    pub(crate) fn take_signals(&self) -> Vec<(DestinationName, Signal)> {
        self.signals.take()
    }
}
