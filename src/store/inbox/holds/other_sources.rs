//! Holds a message that another source has delivered already.
//!
//! Keys are unique only within a source, because two applications can use the same key for different
//! events. With the same number too, and the same kind or text, it is most likely one event that was entered
//! twice, or corrected in the wrong source. Such messages are *twins*.

use std::cell::RefCell;

use rusqlite::{Connection, Result};

use crate::model::fingerprint;
use crate::model::lifecycle::Status;
use crate::model::message::{Message, MessageId};
use crate::model::reason::{Holds, ReasonCode};
use crate::store::db::Lossy;
use crate::store::inbox::record::event_group::{self, Lineage};
use crate::store::inbox::rules::versions::Standing;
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

    /// The messages with this one's key in the other sources. The customer may have the event as a
    /// correction, or as a resent copy.
    fn in_others(&self, inbox: &Connection, record: &Record) -> Result<Vec<Record>> {
        let lineage = Lineage::of(inbox, record)?;
        let key = lineage.event_key();

        let mut found = Vec::new();
        for other in self.others_with(inbox, &record.source, key)? {
            found.extend(event_group::members(inbox, &other, key)?);
        }
        Ok(found)
    }

    fn reason_to_hold(
        &self,
        inbox: &Connection,
        record: &Record,
        twins: Twins,
    ) -> Result<Option<String>> {
        for twin in self.in_others(inbox, record)? {
            let counts = twins == Twins::All || twin.id > record.id;
            if counts && is_same(inbox, &twin, record)? && may_reach_customer(inbox, &twin)? {
                return Ok(Some(ReasonCode::OtherSource.with(format_args!(
                    "{} of the source {} has the same key and number, so the customer may get both",
                    twin.message.message_id, twin.source
                ))));
            }
        }
        Ok(None)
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

/// Which messages of the other sources count.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Twins {
    All,
    /// Only those that were ingested after this one, which has already passed the earlier ones.
    Later,
}

impl Turn<'_> {
    /// Holds the new message `id` if it has a twin. `key` is that of its event.
    pub(in crate::store::inbox) fn hold_if_in_other_source(
        &self,
        source: &str,
        key: &str,
        id: &MessageId,
    ) -> Result<()> {
        if self.sources.others_with(self, source, key)?.is_empty() {
            return Ok(());
        }
        match records(self, &named(self, id.as_str(), Some(source))?)?.pop() {
            Some(new) => self.hold_if_twin(&new, Twins::All),
            None => Ok(()),
        }
    }

    /// Holds the waiting twins of a message that `adopt` has recovered from its outbox. They may have been
    /// adopted first, although they came later.
    pub(in crate::store::inbox) fn hold_twins_of(&self, recovered: &Record) -> Result<()> {
        if matches!(
            recovered.status,
            Status::Failed | Status::Cancelled | Status::Expired | Status::Skipped
        ) {
            return Ok(());
        }

        for twin in self.sources.in_others(self, recovered)? {
            if twin.status.is_waiting() && !twin.is_held_conflict() {
                self.hold_if_twin(&twin, Twins::Later)?;
            }
        }
        Ok(())
    }

    pub(super) fn hold_if_twin(&self, record: &Record, twins: Twins) -> Result<()> {
        match self.sources.reason_to_hold(self, record, twins)? {
            Some(reason) => self.add_holds(record.id, &Holds::parse(Some(&reason))),
            None => Ok(()),
        }
    }
}

/// The hold that a copy of this message would get.
pub(super) fn of_copy(inbox: &Connection, parent: &Record) -> Result<Option<String>> {
    SourcesWithMessages::default().reason_to_hold(inbox, parent, Twins::All)
}

/// Of two twins, one must be free to go. So a message does not count if it has this hold itself, or is
/// a correction that meets this rule at its release.
fn may_reach_customer(inbox: &Connection, twin: &Record) -> Result<bool> {
    if twin.holds().has(ReasonCode::OtherSource) {
        return Ok(false);
    }
    Ok(match Standing::of(inbox, twin)? {
        Standing::Failed => false,
        Standing::OnHold => !twin.is_held_conflict(),
        Standing::Queued | Standing::Sent | Standing::MayHaveArrived => true,
    })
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
        && (first.message.kind == new.message.kind
            || has_same_text(&first.message, &new.message)
            || has_same_text(&first.outgoing(), &new.outgoing())))
}
