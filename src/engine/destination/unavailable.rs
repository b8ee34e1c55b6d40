//! Treats a vendor that refuses every request with status 503 as down, although it is reachable and
//! no outcome is unknown.

use std::time::Instant;

use super::{Destination, SLOW_DOWN};
use crate::model::message::{Outcome, Reply};
use crate::model::reason::ReasonCode;

impl Destination {
    /// Records a response. Returns true if it and the previous one are both 503 refusals; a single
    /// 503 may concern only its message.
    pub(crate) fn track_availability(&mut self, reply: &Reply, now: Instant) -> bool {
        let Some(status) = reply.http_status else {
            return false;
        };

        let was_unavailable = self.unavailable_since.is_some();
        let is_unavailable = status == 503 && matches!(reply.outcome, Outcome::NotSent { .. });
        if is_unavailable {
            self.unavailable_since.get_or_insert(now);
        } else {
            self.unavailable_since = None;
        }

        was_unavailable && is_unavailable
    }

    /// Pauses requests briefly, because messages can fail over only while their destination is not
    /// allowed to start a request.
    pub(crate) fn pause_while_unavailable(&mut self, now: Instant) {
        let reason = ReasonCode::VendorBusy.with("the vendor is unavailable (status 503)");
        self.slow_down(SLOW_DOWN, &reason, now);
    }
}
