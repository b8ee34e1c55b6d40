//! Holds a message that another source has delivered already.
//!
//! Keys are unique only within a source, because two applications can use the same key for different
//! events. With the same number and text too, it is most likely one event that was entered twice.

use std::cell::RefCell;

use rusqlite::{Connection, Result};

use crate::model::fingerprint;
use crate::model::message::{Message, MessageId};
use crate::model::reason::{Holds, ReasonCode};
use crate::store::db::Lossy;
use crate::store::inbox::actions::event_group;
use crate::store::inbox::actions::versions::Standing;
use crate::store::inbox::{Record, Turn, has_key, known_key, named, records};

/// The sources that have, or have had, a message in the inbox, including removed ones. They are read
/// once, so that an inbox with one source needs no query for each message.
#[derive(Debug, Default)]
pub(in crate::store::inbox) struct SourcesWithMessages(RefCell<Option<Vec<String>>>);

impl SourcesWithMessages {
    /// Call this before a message of the source is stored.
    pub(in crate::store::inbox) fn note(&self, source: &str) {
        if let Some(names) = &mut *self.0.borrow_mut()
            && !names.iter().any(|name| name == source)
        {
            names.push(source.to_owned());
        }
    }

    /// The sources other than `own` that have this key.
    fn others_with(&self, inbox: &Connection, own: &str, key: &str) -> Result<Vec<String>> {
        let mut names = self.0.borrow_mut();
        if names.is_none() {
            *names = Some(read_sources(inbox)?);
        }

        let mut found = Vec::new();
        for name in names.iter().flatten().filter(|name| *name != own) {
            if has_key(inbox, name, key)? {
                found.push(name.clone());
            }
        }
        Ok(found)
    }
}

/// Jumps from source to source in the index of keys.
fn read_sources(inbox: &Connection) -> Result<Vec<String>> {
    inbox
        .prepare(
            "WITH RECURSIVE found (name) AS (
               SELECT min(source) FROM inbox
               UNION ALL SELECT (SELECT min(source) FROM inbox WHERE source > name) FROM found WHERE name IS NOT NULL)
             SELECT name FROM found WHERE name IS NOT NULL",
        )?
        .query_map([], |row| row.lossy(0))?
        .collect()
}

impl Turn<'_> {
    /// Holds the new message `id` if another source has the same one, unless that has ended and
    /// certainly did not go.
    pub(in crate::store::inbox) fn hold_if_in_other_source(
        &self,
        source: &str,
        key: &str,
        id: &MessageId,
    ) -> Result<()> {
        for other in self.sources.others_with(self, source, key)? {
            let Some(new) = records(self, &named(self, id.as_str(), Some(source))?)?.pop() else {
                return Ok(());
            };

            // The customer may have it as a correction, or as a resent copy.
            for first in event_group::members(self, &other, key)? {
                if is_same(self, &first, &new)? && Standing::of(self, &first)? != Standing::Failed {
                    let reason = ReasonCode::OtherSource.with(format_args!(
                        "{} of the source {other} has the same key, number and text",
                        first.message.message_id
                    ));
                    return self.add_holds(new.id, &Holds::parse(Some(&reason)));
                }
            }
        }
        Ok(())
    }
}

fn is_same(inbox: &Connection, first: &Record, new: &Record) -> Result<bool> {
    if first.wiped {
        // Only its fingerprint is left, which also covers the kind.
        let Message {
            recipient, payload, ..
        } = &new.message;
        let content = fingerprint::of_parts(&first.message.kind, recipient, payload);
        let known = known_key(inbox, &first.source, &first.message.dedup_key)?;
        return Ok(known.is_some_and(|known| known.fingerprint == content));
    }

    let has_same_text = |one: &Message, other: &Message| {
        fingerprint::canonical(&one.payload) == fingerprint::canonical(&other.payload)
    };
    Ok(first.number() == new.number()
        && (has_same_text(&first.message, &new.message)
            || has_same_text(&first.outgoing(), &new.outgoing())))
}
