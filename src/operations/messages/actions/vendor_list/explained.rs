//! Decides which rows without a known id belong to a message that was due at their time.
//!
//! Such a row is not proposed for a message that was not due yet, such as the reminder that follows
//! a confirmation. Any other row is, because somebody may have sent that message early.
//!
//! One message explains at most one row. The rows are taken in the order of their times, and each
//! gets the message whose period ends first, which explains as many rows as possible.

use std::collections::HashSet;
use std::ops::RangeInclusive;

use rusqlite::Connection;

use crate::model::message::MessageId;
use crate::store::inbox::results::vendor_list::{self, Unsettled};

/// How far a row's time may be from a message's requests, to allow for the vendor's queue and
/// clock.
const TOLERANCE_MS: i64 = 10 * 60_000;

/// Whether one of a row's times is in this period, or near it.
pub(super) fn is_within(times: &[i64], period: RangeInclusive<i64>) -> bool {
    times
        .iter()
        .any(|ms| ms + TOLERANCE_MS >= *period.start() && ms - TOLERANCE_MS <= *period.end())
}

/// Whether a message was due at one of a row's times.
pub(super) fn was_due(message: &Unsettled, times: &[i64]) -> bool {
    // A list may omit the seconds.
    times.iter().any(|ms| ms + 60_000 > message.due_ms)
}

/// The messages that already have a row.
#[derive(Default)]
pub(super) struct Taken {
    /// Every id in the list.
    pub listed_ids: HashSet<String>,
    by_time: HashSet<i64>,
}

impl Taken {
    /// Gives a row to a message that has none yet, and returns whether one fits. `addressed` are
    /// the unsettled messages to the row's number. Only a failure can be the row of a FAILED message.
    pub(super) fn explain(
        &mut self,
        inbox: &Connection,
        times: &[i64],
        addressed: &[&Unsettled],
        is_failure: bool,
    ) -> rusqlite::Result<bool> {
        let mut periods = Vec::new();
        for message in addressed {
            if was_due(message, times)
                && !self.is_listed(&message.message_id, message.vendor_ref.as_deref())
            {
                periods.push((message.id, message.due_ms..=message.latest_ms));
            }
        }
        if let Some(message) = addressed.first() {
            for sent in vendor_list::sent_to_same_number(inbox, message.id, is_failure)? {
                if !self.is_listed(&sent.message_id, sent.vendor_ref.as_deref()) {
                    periods.push((sent.id, sent.earliest_ms..=sent.send_at_ms));
                }
            }
        }

        periods
            .retain(|(id, period)| !self.by_time.contains(id) && is_within(times, period.clone()));
        let Some((id, _)) = periods.iter().min_by_key(|(_, period)| period.end()) else {
            return Ok(false);
        };
        self.by_time.insert(*id);
        Ok(true)
    }

    fn is_listed(&self, message_id: &MessageId, vendor_ref: Option<&str>) -> bool {
        self.listed_ids.contains(message_id.as_str())
            || vendor_ref.is_some_and(|id| self.listed_ids.contains(id))
    }
}
