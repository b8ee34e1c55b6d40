//! An application that is restored together with the agent may come from an older backup, so that a
//! followed table lacks the rows of some scheduled messages. The restore has held those messages
//! already, and a person need not decide about them twice.

use rusqlite::{Connection, Result};

use crate::store::inbox::identity::last_adoption_ms;
use crate::store::inbox::{Fact, records};

/// Whether the message was there at the last `adopt`, and a person has released it.
pub(crate) fn is_decided(inbox: &Connection, id: i64) -> Result<bool> {
    let Some(record) = records(inbox, &[id])?.pop() else {
        return Ok(false);
    };

    Ok(last_adoption_ms(inbox)? >= Some(record.taken_at_ms)
        && Fact::Released.is_true_of(inbox, record.message.message_id.as_str())?)
}
