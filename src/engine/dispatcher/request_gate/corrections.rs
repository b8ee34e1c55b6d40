//! Keeps a message from overtaking its correction, which may have another number.
//!
//! A correction can be behind a backlog. So at a start, and when a pause ends, the relay first reads
//! the keys of an outbox's corrections. Only the messages with those keys wait for the backlog.

use super::{RequestGate, RequestProgress, SourceGate};
use crate::store::outbox::requests::Corrections;

impl RequestGate {
    /// Whether the relay must read the keys in the round that `began`.
    pub(crate) fn lacks_corrections(&self, source: &str, began: RequestProgress) -> bool {
        self.with(source, |gate| {
            !gate.knows_corrections && gate.is_current(began)
        })
    }

    pub(crate) fn awaits_corrections(&self, source: &str) -> bool {
        self.with(source, |gate| !gate.corrections.keys.is_empty())
    }

    pub(crate) fn await_corrections(
        &self,
        source: &str,
        began: RequestProgress,
        found: Corrections,
    ) {
        self.with(source, |gate| {
            if gate.is_current(began) {
                gate.has_blocked_messages |= !gate.corrections.keys.is_empty();
                gate.corrections = found;
                gate.knows_corrections = true;
            }
        });
    }

    /// Reports that the rows of `outbox_conflict` up to this one are ingested.
    pub(crate) fn corrections_ingested(&self, source: &str, row: i64) {
        self.with(source, |gate| {
            if !gate.corrections.keys.is_empty() && gate.corrections.last_row <= row {
                gate.corrections = Corrections::default();
                gate.request_unblock();
            }
        });
    }
}

impl SourceGate {
    /// A resent copy or a released correction has its event's key before a `#`.
    pub(super) fn awaits_correction(&self, key: &str) -> bool {
        let keys = &self.corrections.keys;
        let is_awaited = |end: usize| keys.contains(&key[..end]);

        !keys.is_empty()
            && (is_awaited(key.len()) || key.match_indices('#').any(|(end, _)| is_awaited(end)))
    }
}
