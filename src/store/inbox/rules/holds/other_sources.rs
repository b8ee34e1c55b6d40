//! Holds a message that another source has delivered already.
//!
//! Keys are unique only within a source, because two applications can use the same key for different
//! events. With the same number too, and the same kind or text, it is most likely one event that was entered
//! twice, or corrected in the wrong source. Such messages are *twins*.

use std::cell::RefCell;
use std::collections::HashSet;

use rusqlite::{Connection, Result};

use super::{Context, Subject};
use crate::model::fingerprint;
use crate::model::message::Message;
use crate::model::reason::{Occasion, ReasonCode};
use crate::store::db::Lossy;
use crate::store::inbox::record::event_group::{self, Lineage};
use crate::store::inbox::record::lookup::SOURCES;
use crate::store::inbox::rules::versions::Standing;
use crate::store::inbox::{Record, has_key, known_key};

/// The sources that have, or have had, a message in the inbox, including removed ones. They are read
/// once, so that an inbox with one source needs no query for each message.
#[derive(Debug, Default)]
pub(crate) struct SourcesWithMessages {
    names: RefCell<Option<Vec<String>>>,
    /// The rows that a dry run has let go so far, themselves or as copies.
    pub(super) expected: RefCell<HashSet<i64>>,
}

impl SourcesWithMessages {
    /// Call this before a message of the source is stored.
    pub(in crate::store::inbox) fn note(&self, source: &str) {
        if let Some(names) = &mut *self.names.borrow_mut()
            && !names.iter().any(|name| name == source)
        {
            names.push(source.to_owned());
        }
    }

    /// The sources other than `own` that have this key.
    fn others_with(&self, inbox: &Connection, own: &str, key: &str) -> Result<Vec<String>> {
        let mut names = self.names.borrow_mut();
        if names.is_none() {
            let mut select = inbox.prepare_cached(SOURCES)?;
            *names = Some(
                select
                    .query_map([], |row| row.lossy(0))?
                    .collect::<Result<_>>()?,
            );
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
    pub(in crate::store::inbox) fn in_others(
        &self,
        inbox: &Connection,
        record: &Record,
    ) -> Result<Vec<Record>> {
        let lineage = Lineage::of(inbox, record)?;
        let key = lineage.event_key();

        let mut found = Vec::new();
        for other in self.others_with(inbox, &record.source, key)? {
            found.extend(event_group::members(inbox, &other, key)?);
        }
        Ok(found)
    }

    pub(in crate::store::inbox) fn reason_to_hold(
        &self,
        inbox: &Connection,
        record: &Record,
        twins: Twins,
    ) -> Result<Option<String>> {
        for twin in self.in_others(inbox, record)? {
            let counts = twins == Twins::All || twin.id > record.id;
            let is_expected = self.expected.borrow().contains(&twin.id);
            if counts
                && is_same(inbox, &twin, record)?
                && (is_expected || may_reach_customer(inbox, &twin)?)
            {
                return Ok(Some(ReasonCode::OtherSource.with(format_args!(
                    "{} of the source {} has the same key and number, so the customer may get both",
                    twin.message.message_id, twin.source
                ))));
            }
        }
        Ok(None)
    }
}

/// Which messages of the other sources count.
#[derive(Clone, Copy, PartialEq)]
pub(in crate::store::inbox) enum Twins {
    All,
    /// Only those that were ingested after this one, which has already passed the earlier ones.
    Later,
}

pub(super) fn due(
    context: Context<'_>,
    subject: &Subject<'_>,
    occasion: Occasion,
) -> Result<Option<String>> {
    let Context { inbox, sources, .. } = context;
    let key = &subject.message.dedup_key;
    if occasion == Occasion::Ingest && sources.others_with(inbox, subject.source, key)?.is_empty() {
        return Ok(None);
    }

    let record = subject.record(inbox)?;
    match occasion {
        // Only a correction has not met this rule yet.
        Occasion::Release if !record.is_held_conflict() => Ok(None),
        Occasion::Return => sources.reason_to_hold(inbox, &record, Twins::Later),
        _ => sources.reason_to_hold(inbox, &record, Twins::All),
    }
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
