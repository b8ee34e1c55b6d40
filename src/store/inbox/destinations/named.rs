//! Records which messages got their destination from their producer, rather than from a route. Such
//! a message stays at a route's fallback when the other messages return from it.
//!
//! Ingest establishes this fact. Releases before 0.5.0 and `adopt` do not, so each agent reads the
//! outbox rows of a source's messages once.

use rusqlite::{Connection, Result};

use crate::model::message::{DestinationName, MessageId};
use crate::store::inbox::problems::alerts::IN_TROUBLE;
use crate::store::inbox::{Fact, Meta, Turn, Waiting, agent_id, meta, set_meta};

/// Whether this agent has read the source's outbox rows for the destinations that they name.
pub(crate) fn has_read_rows(inbox: &Connection, source: &str) -> Result<bool> {
    Ok(meta(inbox, Meta::NamedDestinationsRead.of(source))? == Some(agent_id(inbox)?))
}

/// The messages that can still be sent or resent.
pub(crate) fn sendable(inbox: &Connection, source: &str) -> Result<Vec<i64>> {
    let sql = format!(
        "SELECT id FROM inbox WHERE status = 'PENDING' AND +source = ?1
         UNION ALL SELECT id FROM inbox WHERE status = 'SENDING' AND +source = ?1
         UNION ALL SELECT id FROM inbox INDEXED BY inbox_alert WHERE {IN_TROUBLE} AND source = ?1 AND fingerprint IS NULL"
    );
    inbox
        .prepare(&sql)?
        .query_map([source], |row| row.get(0))?
        .collect()
}

impl Turn<'_> {
    /// Records that the producer chose this destination. Does nothing if the message is at another
    /// destination, as an earlier one with the same key can be.
    pub(crate) fn note_named_destination(
        &self,
        id: &MessageId,
        name: &DestinationName,
    ) -> Result<()> {
        if self
            .prepare_cached("SELECT 1 FROM inbox WHERE message_id = ?1 AND destination = ?2")?
            .exists((id, name))?
        {
            self.establish(Fact::NamedDestination, id.as_str(), name.as_str())?;
        }
        Ok(())
    }

    pub(crate) fn note_named_destinations_read(&self, source: &str) -> Result<()> {
        let key = Meta::NamedDestinationsRead.of(source);
        set_meta(self, key, &agent_id(self)?)
    }

    pub(crate) fn may_have_named_its_destination(&self, waiting: &Waiting) -> Result<bool> {
        let id = waiting.message.message_id.as_str();
        let name = waiting.message.destination.as_str();
        let is_named = Fact::NamedDestination.has_value(self, id, name)?;
        Ok(is_named || !has_read_rows(self, &waiting.source)?)
    }
}
