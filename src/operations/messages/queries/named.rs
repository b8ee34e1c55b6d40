//! Finds a message by id or key, in the inbox or in any outbox.

use rusqlite::Connection;

use crate::base::kill;
use crate::base::text::shell;
use crate::operations::sources::store::Timeout;
use crate::operations::text::words;
use crate::operations::{Kind, Operator, Refusal};
use crate::store::inbox::{self, Record};
use crate::store::outbox::shared::SharedRow;

/// The caveat when a message is not found in a copied inbox.
pub(crate) const MAY_MISS: &str = "Messages created after this copy was made are missing from it";

/// Where a message was found.
pub enum Found {
    /// In this agent's inbox.
    Taken(Record),
    /// Not ingested yet: the row, and any problem with its source.
    InOutbox(Record, Option<String>),
    /// Claimed by another agent of a shared outbox: the row, and that agent's id.
    Elsewhere(Record, String),
}

impl Found {
    pub(crate) fn into_record(self) -> Record {
        let (Self::Taken(record) | Self::InOutbox(record, _) | Self::Elsewhere(record, _)) = self;
        record
    }
}

impl Operator {
    /// Finds a message by id or key. `source` is needed if several outboxes have the key.
    pub fn find(
        &self,
        reader: &Connection,
        name: &str,
        source: Option<&str>,
    ) -> Result<Found, Refusal> {
        let in_inbox = || {
            let mut records = inbox::records(reader, &inbox::named(reader, name, source)?)?;
            if records.len() > 1 {
                let sources: Vec<&str> = records
                    .iter()
                    .map(|record| record.source.as_str())
                    .collect();
                let text = format!(
                    "the key {name:?} is in several outboxes: {}. Specify the source, or use the message ID",
                    sources.join(", ")
                );
                return Err(Refusal::new(Kind::Conflict, text));
            }
            Ok(records.pop())
        };

        if let Some(record) = in_inbox()? {
            return Ok(Found::Taken(record));
        }

        let _ = kill::point("find-between-looks");
        let mut text = format!("no message has the ID or key {name:?}");
        for mut outbox in self.served_sources(reader, source, Timeout::Short)? {
            match outbox.find(name) {
                Ok(Some(SharedRow { record, agent })) => {
                    if let Some(agent) = agent {
                        return Ok(Found::Elsewhere(record, agent));
                    }
                    let trouble = outbox.state().reason.clone();
                    return Ok(Found::InOutbox(record, trouble));
                }
                Ok(None) => {}
                Err(why) => {
                    text += &format!(
                        ". Cannot search {}: {why}",
                        words::outbox(&outbox.state().name)
                    )
                }
            }
        }

        // The agent may have ingested it since the first search.
        if let Some(record) = in_inbox()? {
            return Ok(Found::Taken(record));
        }

        if let Some(why) = inbox::needs_adopt(reader)? {
            text += &format!(". {why}. {MAY_MISS}");
        }
        Err(Refusal::not_found(text))
    }

    /// Finds a message in the inbox, for an action. Refuses a key that has a conflict, because it
    /// is ambiguous.
    pub fn find_taken(
        &self,
        reader: &Connection,
        name: &str,
        source: Option<&str>,
    ) -> Result<Record, Refusal> {
        let record = self.find_event(reader, name, source)?;
        let Some(other) = inbox::other_content(reader, &record)? else {
            return Ok(record);
        };
        if record.message.message_id.as_str() == name {
            return Ok(record);
        }

        let first = &record.message.message_id;
        let status = record.status;
        let mut text = format!(
            "two messages have this key: {first}, which is {status}, and {other} with different content, which \
                     is HELD. Specify a message ID"
        );
        let conflict = self.find_event(reader, other.as_str(), None)?;
        if crate::operations::messages::actions::replace::is_possible(reader, &conflict) {
            let other = shell::quoted(other.as_str());
            text += &format!(". `onceward release --replace {other}` sends that one instead");
        }
        Err(Refusal::new(Kind::Conflict, text))
    }

    /// Like [`Self::find_taken`], for an action on a whole event, so key conflicts are allowed.
    pub(crate) fn find_event(
        &self,
        reader: &Connection,
        name: &str,
        source: Option<&str>,
    ) -> Result<Record, Refusal> {
        match self.find(reader, name, source)? {
            Found::Taken(record) => Ok(record),
            Found::InOutbox(Record { source, .. }, why) => {
                let why = why.map(|why| format!(" ({why})")).unwrap_or_default();
                let outbox = words::outbox(&source);
                let then = if self.is_shared(&source) {
                    "Any server may send it. `onceward hold` or `cancel` moves it to this agent"
                } else {
                    "Try again when the agent has ingested it"
                };
                Err(Refusal::try_again(format!(
                    "it is still queued in {outbox}{why}. {then}"
                )))
            }
            Found::Elsewhere(record, agent) => {
                let text = format!(
                    "it is {} and belongs to the agent {agent}. Run this command on that agent's server",
                    record.status
                );
                Err(Refusal::new(Kind::Conflict, text))
            }
        }
    }
}
