//! Reapplies the cancellations that a restored inbox has lost, from `outbox_request`. A message's
//! own outbox row is not enough: it shows neither a cancellation that came too late nor the
//! cancellation of key conflicts and copies.

use std::collections::HashSet;

use rusqlite::Connection;

use super::by_application;
use crate::store::inbox::record::event_group::Lineage;
use crate::store::inbox::{Did, Meta, Record, Turn, agent_id, meta, predates_adoption, set_meta};

/// A row of `outbox_request` that was answered with APPLIED or TOO_LATE.
pub(crate) struct AnsweredCancel {
    pub(crate) row: i64,
    pub(crate) request_id: String,
    pub(crate) dedup_key: String,
    pub(crate) message_id: Option<String>,
    pub(crate) answered_at_ms: i64,
}

impl AnsweredCancel {
    /// Whether this cancellation applied to `record`, rather than to an earlier message with the
    /// same key.
    fn covers(&self, record: &Record) -> bool {
        self.message_id.as_deref() == Some(record.message.message_id.as_str())
            || record.taken_at_ms <= self.answered_at_ms
    }
}

/// Whether a shared outbox's cancellations still have to be replayed after `adopt`. A replay is
/// recorded under the agent's id, which `adopt` changes.
pub(crate) fn needs_replay(inbox: &Connection, source: &str) -> rusqlite::Result<bool> {
    Ok(predates_adoption(inbox, 1)?
        && meta(inbox, Meta::CancelsReplayed.of(source))? != Some(agent_id(inbox)?))
}

impl Turn<'_> {
    /// Applies the cancellations that the inbox has no record of. Idempotent. The results in
    /// `outbox_request` do not change.
    pub(crate) fn replay_cancels(
        &self,
        source: &str,
        cancels: &[AnsweredCancel],
    ) -> rusqlite::Result<()> {
        for cancel in cancels {
            if self.stored_decision(source, &cancel.request_id)?.is_some() {
                continue;
            }

            // A cancellation that covers one message also covers the others with the same text.
            let mut all = Vec::new();
            let mut covered = HashSet::new();
            for record in self.messages_of_key(source, &cancel.dedup_key)? {
                let version = Lineage::of(self, &record)?.version_key().to_owned();
                if cancel.covers(&record) {
                    covered.insert(version.clone());
                }
                all.push((record, version));
            }
            all.retain(|(_, version)| covered.contains(version));

            let messages = Vec::from_iter(all.into_iter().map(|(record, _)| record));
            self.cancel_all(&messages, &by_application(source, Did::Cancel))?;
        }
        Ok(())
    }

    pub(crate) fn mark_replayed(&self, source: &str) -> rusqlite::Result<()> {
        set_meta(self, Meta::CancelsReplayed.of(source), &agent_id(self)?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::lifecycle::Status;
    use crate::store::inbox::OWN;
    use crate::store::inbox::tests::{message, new_turn, queue, status};

    /// The inbox knows what the cancellation covered, so a message that still waits was not meant.
    #[test]
    fn a_cancellation_that_was_decided_is_not_replayed() -> rusqlite::Result<()> {
        let turn = new_turn()?;
        let id = queue(&turn, message("a"))?;
        turn.execute(
            "INSERT INTO request (at_ms, source, request_id, message_id, result) VALUES (0, ?1, 'decided', 'earlier', 'APPLIED')",
            [OWN],
        )?;

        for (request_id, expected) in [("decided", Status::Pending), ("lost", Status::Cancelled)] {
            let cancel = AnsweredCancel {
                row: 1,
                request_id: request_id.into(),
                dedup_key: message("a").dedup_key,
                message_id: None,
                answered_at_ms: i64::MAX,
            };
            turn.replay_cancels(OWN, &[cancel])?;
            assert_eq!(status(&turn, id)?, expected, "{request_id}");
        }
        Ok(())
    }
}
