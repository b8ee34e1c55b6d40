//! Tracks whether the network path to a vendor is suspect.
//!
//! After an unknown outcome that the link may have caused, an adapter is not ready until a login or
//! a read has succeeded. A captive portal or a silent link then costs only the messages that were
//! in flight.

use std::sync::atomic::{AtomicBool, Ordering};

use crate::model::message::{Outcome, Reply, Timing};
use crate::net::client::{Answer, Exchange};

#[derive(Default)]
pub(super) struct Link {
    is_suspect: AtomicBool,
}

impl Link {
    pub(super) fn is_suspect(&self) -> bool {
        self.is_suspect.load(Ordering::Relaxed)
    }

    pub(super) fn set_suspect(&self, is_suspect: bool) {
        self.is_suspect.store(is_suspect, Ordering::Relaxed);
    }

    /// Classifies a message's exchange like [`super::reply`], and suspects the link after an
    /// unknown outcome. An error in JSON is the exception: it comes from the vendor, so the link
    /// works.
    pub(super) fn reply(
        &self,
        exchange: Exchange,
        timing: Timing,
        read: impl FnOnce(&Answer) -> Outcome,
    ) -> Reply {
        let mut is_from_vendor = false;
        let reply = super::reply(exchange, timing, |answer| {
            let outcome = read(answer);
            is_from_vendor = !matches!(outcome, Outcome::Unknown { .. })
                || answer.json().is_some() && !answer.may_be_a_portal();
            outcome
        });

        if !is_from_vendor && matches!(reply.outcome, Outcome::Unknown { .. }) {
            self.set_suspect(true);
        }
        reply
    }
}
