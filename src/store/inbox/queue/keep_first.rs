//! Ingest for a route with `on_conflict = "keep_first"`, whose producer computes the same event
//! again with slightly different content. `src/model/first.rs` says which differences make a mere
//! repeat.

use rusqlite::{Connection, Result};

use super::ingest::{Arrival, InitialStatus};
use crate::model::fingerprint;
use crate::model::first::First;
use crate::model::lifecycle::Status;
use crate::model::message::{Message, MessageId};
use crate::store::inbox::identity::last_adoption_ms;
use crate::store::inbox::record::event_group;
use crate::store::inbox::record::lookup::known_key;
use crate::store::inbox::record::relation::conflict_key;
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
    let is_repeated = |record: &Record| {
        let earlier = First {
            status: record.status,
            is_wiped: record.wiped,
            ..First::waiting(&record.message)
        };
        earlier.is_repeated_by(message)
    };

    let is_repeat = is_repeated(first) || later.iter().filter(is_released).any(is_repeated);
    Ok(Some(is_repeat))
}

/// Whether `later` may correct a first message that failed in a history which a restore has lost.
fn may_be_a_lost_correction(inbox: &Connection, first: &Record, later: &Message) -> Result<bool> {
    if first.status.is_finished() {
        return Ok(false);
    }
    if first.has_incomplete_history() {
        return Ok(true);
    }

    // A release ends the doubt, and can come before the relay has ingested that history's rows.
    Ok(
        predates_adoption(inbox, first.id)?
            && last_adoption_ms(inbox)? >= Some(later.created_at_ms),
    )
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
        if known_key(self, source, &own_key)?.is_some() {
            return Ok(None);
        }

        let has_result = matches!(initial, InitialStatus::Ended(..));
        if is_repeat(self, source, message, has_result)? != Some(true) {
            return Ok(None);
        }
        self.absorb(first, initial).map(Some)
    }
}
