//! The inbox's part of a failover: finds the waiting messages of a destination, and moves them to
//! another. `src/engine/dispatcher/failover.rs` decides when.
//!
//! Only a message that no vendor can have changes its destination: see `Turn::was_never_received`.

use std::collections::BTreeSet;

use rusqlite::{Connection, OptionalExtension, params};
use serde::{Deserialize, Serialize};

use crate::model::content::Rendered;
use crate::model::message::{DestinationName, MessageId};
use crate::store::db::NamedRow;
use crate::store::inbox::meta_keys::{meta_json, set_meta_json};
use crate::store::inbox::queue::due::{read_waiting, waiting_columns};
use crate::store::inbox::rules::objection::{Grounds, objection};
use crate::store::inbox::{By, Did, Fact, Meta, Turn, Waiting, queue_heads};

/// A failover in progress, for `status` and alerts.
#[derive(PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct ActiveFailover {
    pub(crate) from: String,
    pub(crate) to: String,
}

impl ActiveFailover {
    /// The failovers that the agent last recorded as active. They may be out of date while the
    /// agent is stopped.
    pub(crate) fn read_all(inbox: &Connection) -> rusqlite::Result<BTreeSet<Self>> {
        Ok(meta_json(inbox, Meta::Failovers)?.unwrap_or_default())
    }

    pub(crate) fn headline(&self) -> String {
        format!(
            "Neutral messages for {} are failing over to {}",
            self.from, self.to
        )
    }
}

/// A position among a destination's queued messages that have the same urgency.
#[derive(Clone, Copy)]
pub(crate) struct QueuePosition {
    pub(crate) due_ms: i64,
    id: i64,
}

impl Default for QueuePosition {
    fn default() -> Self {
        Self {
            due_ms: i64::MIN,
            id: i64::MIN,
        }
    }
}

/// A message's destination before its first failover, if it had one.
pub(crate) fn origin(
    inbox: &Connection,
    message_id: &MessageId,
) -> rusqlite::Result<Option<DestinationName>> {
    Ok(Fact::FailedOver
        .values(inbox, message_id.as_str())?
        .first()
        .map(DestinationName::new))
}

impl Turn<'_> {
    pub(crate) fn show_failovers(&self, active: &BTreeSet<ActiveFailover>) -> rusqlite::Result<()> {
        if ActiveFailover::read_all(self)? == *active {
            return Ok(());
        }

        set_meta_json(self, Meta::Failovers, active)
    }

    /// Whether a message has failed over from `destination` to a different vendor account.
    pub(in crate::store::inbox) fn has_left_account(
        &self,
        id: i64,
        destination: &DestinationName,
    ) -> rusqlite::Result<bool> {
        self.prepare_cached(
            "SELECT 1 FROM inbox WHERE id = ?1
                AND EXISTS (SELECT 1 FROM fact WHERE subject = inbox.message_id AND fact.kind = ?3 AND value = ?2)
                AND NOT EXISTS (SELECT 1 FROM vendor_account AS former JOIN vendor_account AS present USING (account)
                                 WHERE former.destination = ?2 AND present.destination = inbox.destination)",
        )?
        .exists(params![id, destination, Fact::FailedOver.as_str()])
    }

    /// The destination's next due message with this urgency, after a position in its queue.
    pub(crate) fn due_after(
        &self,
        destination: &DestinationName,
        urgency: i64,
        after: QueuePosition,
    ) -> rusqlite::Result<Option<(QueuePosition, Waiting)>> {
        // The query has two parts, because a single range would walk all messages with the same due
        // time on each call.
        let queue = format!(
            "SELECT {}, due_ms FROM inbox INDEXED BY inbox_due WHERE status = 'PENDING' AND destination = ?1 AND behind = 0 AND urgency = ?2",
            waiting_columns()
        );

        self.prepare_cached(&format!(
            "{queue} AND due_ms = ?3 AND id > ?4 UNION ALL {queue} AND due_ms > ?3 AND due_ms <= ?5 ORDER BY due_ms, id LIMIT 1"
        ))?
        .query_row(params![destination, urgency, after.due_ms, after.id, self.now_ms], |row| {
            let row = NamedRow::new(row)?;
            Ok((QueuePosition { due_ms: row.lossy("due_ms")?, id: row.get("id")? }, read_waiting(&row)?))
        })
        .optional()
    }

    /// Whether at least `count` unblocked messages of `destination` would be claimed before a
    /// message with this `urgency` and due time.
    pub(crate) fn has_messages_ahead(
        &self,
        destination: &DestinationName,
        urgency: i64,
        due_ms: i64,
        count: usize,
    ) -> rusqlite::Result<bool> {
        let mut select = self.prepare_cached(
            "SELECT count(*) FROM (SELECT 1 FROM inbox WHERE status = 'PENDING' AND destination = ?1 AND behind = 0 AND urgency = ?2
                                      AND due_ms <= ?3 LIMIT ?4)",
        )?;

        let mut ahead = 0;
        for head in &queue_heads(self, destination)? {
            if head.urgency > urgency {
                continue;
            }
            let until_ms = if head.urgency == urgency {
                due_ms
            } else {
                self.now_ms
            };
            ahead += select.query_row(
                params![destination, head.urgency, until_ms, count as u32],
                |row| row.get::<_, u32>(0),
            )?;
        }

        Ok(ahead as usize >= count)
    }

    /// Whether it is certain that no vendor has this message. False if it was ever in doubt, even
    /// after a release.
    pub(crate) fn was_never_received(&self, id: i64) -> rusqlite::Result<bool> {
        Ok(objection(self, id, Grounds::NeverRequested)?.is_none())
    }

    /// Moves a message to `to`, keeping its id and queue position. The caller must have checked
    /// [`Self::was_never_received`].
    pub(crate) fn fail_over(
        &self,
        waiting: &Waiting,
        to: &DestinationName,
        rendered: &Rendered,
    ) -> rusqlite::Result<()> {
        self.prepare_cached("UPDATE inbox SET destination = ?2, reason = NULL, vendor_code = NULL WHERE id = ?1 AND status = 'PENDING'")?
            .execute(params![waiting.id, to])?;
        self.store_rendered(waiting.id, rendered)?;

        let by = By::new("agent", Did::Failover, None);
        let message = &waiting.message;
        self.audit(
            &by,
            message.message_id.as_str(),
            Some(message.destination.as_str()),
            Some(to.as_str()),
        )
    }
}

#[cfg(test)]
mod tests;
