//! The position in NHN's results, which are listed by the time of their last update and never
//! acknowledged.
//!
//! A poll reads one period of time, page by page. The next period starts shortly before the end of
//! this one, so results repeat rather than get lost. After an outage, periods of the maximum length
//! follow each other without a pause, until the cursor has caught up.

use crate::base::clock::HOUR_MS;
use serde::{Deserialize, Serialize};

/// How far each period reaches into the previous one, for rows that appear late or move between
/// pages.
const OVERLAP_MS: i64 = 120_000;
/// The longest period. NHN allows a day.
const PERIOD_MAX_MS: i64 = 23 * HOUR_MS;
/// How far back a period may start. NHN refuses to search further back than 90 days.
const HISTORY_MS: i64 = 89 * 24 * HOUR_MS;

#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
pub(super) struct Cursor {
    pub start_ms: i64,
    pub end_ms: i64,
    /// The page number, from 1. The period stays the same until its last page has been read.
    pub page: u32,
    /// The earlier of `end_ms` and the vendor's clock. Later results may still appear.
    complete_until_ms: i64,
}

impl Cursor {
    /// Continues an unfinished period, or begins the next one. The first period is the last hour.
    pub(super) fn resume(stored: Option<&str>, now_ms: i64) -> Self {
        let start_ms = match stored.and_then(|stored| serde_json::from_str::<Self>(stored).ok()) {
            Some(cursor) if cursor.page > 1 && cursor.start_ms >= now_ms - HISTORY_MS => {
                return cursor;
            }
            Some(cursor) => cursor
                .start_ms
                .clamp(now_ms - HISTORY_MS, now_ms - OVERLAP_MS),
            None => now_ms - HOUR_MS,
        };

        let end_ms = now_ms.min(start_ms + PERIOD_MAX_MS);
        Self {
            start_ms,
            end_ms,
            page: 1,
            complete_until_ms: end_ms,
        }
    }

    /// Limits the completed period to the vendor's time, so that no results are skipped if our
    /// clock runs fast.
    pub(super) fn note_vendor_time(&mut self, vendor_now_ms: i64) {
        self.complete_until_ms = self.complete_until_ms.min(vendor_now_ms);
    }

    /// Moves past the page that was read. True if the next one is due at once.
    pub(super) fn advance(&mut self, page_was_full: bool) -> bool {
        if page_was_full {
            self.page += 1;
            return true;
        }

        let is_catching_up = self.complete_until_ms - self.start_ms == PERIOD_MAX_MS;
        self.start_ms = self.complete_until_ms - OVERLAP_MS;
        self.page = 1;
        is_catching_up
    }
}
