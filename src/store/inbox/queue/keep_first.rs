//! Ingest for a route with `on_conflict = "keep_first"`.

use rusqlite::{Connection, Result};

use super::ingest::{Arrival, InitialStatus, known_key};
use crate::model::fingerprint;
use crate::model::first::First;
use crate::model::lifecycle::Status;
use crate::model::message::{Message, MessageId};
use crate::store::inbox::actions::event_group;
use crate::store::inbox::actions::relation::conflict_key;
use crate::store::inbox::recovery::adopt::last_adoption_ms;
use crate::store::inbox::{Record, Turn, predates_adoption};

/// Whether the message repeats the first one with its key, or a released correction or resend of
/// it. `None` if the key is new. With `has_result`, its outbox row shows that it was taken for a
/// repeat before.
pub(crate) fn is_repeat(
    inbox: &Connection,
    source: &str,
    message: &Message,
    has_result: bool,
) -> Result<Option<bool>> {
    let members = event_group::released_members(inbox, source, &message.dedup_key)?;
    let Some((first, later)) = members.split_first() else {
        return Ok(None);
    };
    if !has_result && may_be_a_lost_correction(inbox, first, message)? {
        return Ok(Some(false));
    }

    let is_released = |record: &&Record| {
        matches!(
            record.status,
            Status::Pending | Status::Sending | Status::Sent | Status::Error
        )
    };
    let mut candidates = std::iter::once(first).chain(later.iter().filter(is_released));
    Ok(Some(candidates.any(|record| {
        First {
            status: record.status,
            is_wiped: record.wiped,
            ..First::waiting(&record.message)
        }
        .is_repeated_by(message)
    })))
}

/// The first may have failed in a history that a restore has lost.
fn may_be_a_lost_correction(inbox: &Connection, first: &Record, later: &Message) -> Result<bool> {
    if first.status.is_finished() {
        return Ok(false);
    }
    // A release ends the doubt, and can come before the relay has ingested that history's rows.
    Ok(first.has_incomplete_history()
        || predates_adoption(inbox, first.id)?
            && last_adoption_ms(inbox)? >= Some(later.created_at_ms))
}

impl Turn<'_> {
    /// Treats a recomputed message as a duplicate, and returns the id of the first one. `None` if
    /// it has to be ingested.
    pub(crate) fn keep_first(&self, source: &str, arrival: &Arrival) -> Result<Option<MessageId>> {
        let Arrival { message, initial } = arrival;
        let Some(first) = known_key(self, source, &message.dedup_key)? else {
            return Ok(None);
        };

        // A correction that is stored already keeps its own id and result.
        let own_key = conflict_key(&message.dedup_key, &fingerprint::of(message));
        let has_result = matches!(initial, InitialStatus::Ended(..));
        if known_key(self, source, &own_key)?.is_some()
            || is_repeat(self, source, message, has_result)? != Some(true)
        {
            return Ok(None);
        }
        self.absorb(first, initial).map(Some)
    }
}
