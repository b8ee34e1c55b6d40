//! Tells a producer's duplicate from the other rows that an ingest ignores, for the metric of
//! suppressed duplicates. Nothing here decides whether a message is sent.
//!
//! An outbox row with the first message's own `message_id` is taken for a row that the agent has
//! read again, and is not counted.

use rusqlite::{Result, params};

use super::ingest::{Arrival, InitialStatus};
use crate::model::message::MessageId;
use crate::store::inbox::Turn;
use crate::store::inbox::record::list_keys;
use crate::store::inbox::record::relation::Relation;

/// Whether the message `?1` has the plain key `?2`, and came from another row. A key conflict has a
/// derived key.
///
/// Different ids prove that it was another row, if this row has an id (`?3`) that its ingest could
/// have kept. Otherwise the time of the insert or the payload must differ.
const IS_FROM_ANOTHER_ROW: &str = "
    SELECT 1 FROM inbox WHERE message_id = ?1 AND dedup_key = ?2
       AND (?3 IS NOT NULL AND NOT EXISTS (SELECT 1 FROM inbox WHERE message_id = ?3) OR (created_at_ms, payload) IS NOT (?4, ?5))";

impl Turn<'_> {
    /// Whether the row that was just ingested as `stored_as` duplicates an earlier row.
    /// `row_id` is the message id in the row. A row of `outbox_conflict` has none.
    pub(crate) fn was_duplicate(
        &self,
        source: &str,
        arrival: &Arrival,
        row_id: Option<&MessageId>,
        stored_as: &MessageId,
    ) -> Result<bool> {
        let Arrival { message, initial } = arrival;

        // The usual case needs no query: the row is new, or is ingested again after a failure.
        if message.message_id == *stored_as {
            return Ok(false);
        }

        let has_result = matches!(initial, InitialStatus::Ended(..));
        let is_list_row = list_keys::is_row(source, &message.dedup_key);
        let is_conflict_or_copy = Relation::of_arrival(message).is_some();
        if has_result || is_list_row || is_conflict_or_copy {
            return Ok(false);
        }

        self.prepare_cached(IS_FROM_ANOTHER_ROW)?.exists(params![
            stored_as,
            message.dedup_key,
            row_id,
            message.created_at_ms,
            message.payload
        ])
    }
}
