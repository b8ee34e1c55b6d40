//! The time from which `quiet_hours` and `max_age` count a message's age.
//!
//! That is its meant time, except for a copy that a filter has made. Nobody has judged whether that
//! one is still timely, so it inherits the age of its first original. The age is a fact of its own,
//! because the copy's stored times decide its place in the queue, and retention can delete the original.

use rusqlite::{Connection, Result};

use super::event_group::Lineage;
use super::relation::is_copy_id;
use crate::model::message::{Message, MessageId};
use crate::store::inbox::{Fact, Record};

pub(crate) fn start_ms(inbox: &Connection, message: &Message) -> Result<i64> {
    start_of_row_ms(
        inbox,
        &message.message_id,
        message.created_at_ms,
        message.not_before_ms,
    )
}

pub(in crate::store::inbox) fn start_of_row_ms(
    inbox: &Connection,
    id: &MessageId,
    created_at_ms: i64,
    not_before_ms: i64,
) -> Result<i64> {
    // A copy has a later send time only after `reschedule` or `release --now`, which reset any age.
    if not_before_ms > created_at_ms {
        return Ok(not_before_ms);
    }
    if !is_copy_id(id) {
        return Ok(created_at_ms);
    }

    let values = Fact::AgeFrom.values(inbox, id.as_str())?;
    let inherited_ms = values.first().and_then(|value| value.parse().ok());
    Ok(inherited_ms.unwrap_or(created_at_ms))
}

/// What [`start_ms`] would be for a copy that a filter makes of this message.
pub(crate) fn start_of_copy_ms(inbox: &Connection, parent: &Record) -> Result<i64> {
    if !parent.is_copy() {
        return Ok(parent.age_from_ms);
    }
    Ok(Lineage::of(inbox, parent)?.first().age_from_ms)
}
