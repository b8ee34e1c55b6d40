//! Signals that a database write leaves for the dispatcher to handle in the same turn.

use std::time::Duration;

use crate::model::message::DestinationName;
use crate::policy::consent::OptOut;
use crate::store::inbox::Turn;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Signal {
    /// A message that was requested at this time has arrived, so the account worked then.
    Delivered {
        requested_ms: i64,
    },
    /// A report blames the account for a message that was requested at this time.
    AccountTrouble {
        requested_ms: i64,
        reason: String,
    },
    /// A report or lookup showed that the vendor had the message, although no response said so.
    Settled {
        id: i64,
        kind: String,
    },
    /// The vendor says that the recipient of this message has opted out.
    OptedOut {
        id: i64,
        scope: OptOut,
    },
    BalanceRose,
    TrialRequested(TrialRequest),
    LookupFailed {
        wait: Option<Duration>,
    },
}

impl Turn<'_> {
    pub(in crate::store::inbox) fn signal(&self, destination: &DestinationName, signal: Signal) {
        self.signals
            .borrow_mut()
            .push((destination.clone(), signal));
    }

    pub(crate) fn take_signals(&self) -> Vec<(DestinationName, Signal)> {
        self.signals.take()
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct TrialRequest {
    pub(crate) who: String,
    pub(crate) occasion: Occasion,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Occasion {
    /// A person has confirmed the trial itself, and knows what it can cost.
    Confirmed,
    /// "Send all again" has queued copies.
    Resend,
    /// The same, while a trial was due and lacked only a message. A copy has become that trial.
    ResendWhileDue,
}
