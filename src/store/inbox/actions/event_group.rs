//! The messages of one event: its original, the versions that reused its key with other content, and the copies that `resend` made of
//! either. They are linked only by their keys and ids, which derive from the original's:
//!
//! | Message | Key | Id |
//! |---|---|---|
//! | Original | `KEY` | from the outbox row |
//! | Key conflict | `KEY#FINGERPRINT` | a hash of the original's id and the fingerprint |
//! | Copy | its parent's, then `#resend` | a hash of its parent's id |
//!
//! Because ids are derived, a conflict or copy that is recreated after a restore gets the id that the vendor already knows.

use rusqlite::Connection;

use crate::model::fingerprint;
use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::model::reason::ReasonCode;
use crate::store::db::Lossy;
use crate::store::inbox::doubt::trace;
use crate::store::inbox::{Record, records};

pub(crate) const COPY_SUFFIX: &str = "#resend";
const COPY_ID_PREFIX: &str = "ow-r";

/// How many generations of copies (a copy, its copy, and so on) to search for after a restore: in stored reports, and at the vendor.
const LOST_COPIES_IN_REPORTS: usize = 16;
const LOST_COPIES_AT_VENDOR: usize = 3;

pub(crate) fn copy_id(parent: &MessageId) -> MessageId {
    derived_id(COPY_ID_PREFIX, parent.as_str())
}

pub(in crate::store::inbox) fn is_copy_id(id: &MessageId) -> bool {
    id.as_str().starts_with(COPY_ID_PREFIX)
}

pub(in crate::store::inbox) fn conflict_id(original: &MessageId, fingerprint: &str) -> MessageId {
    derived_id("ow-v", &format!("{original} {fingerprint}"))
}

fn derived_id(prefix: &str, text: &str) -> MessageId {
    let digest = ring::digest::digest(&ring::digest::SHA256, text.as_bytes());
    MessageId::new(format!("{prefix}{}", fingerprint::hex(&digest.as_ref()[..13])))
}

/// The key without its `#resend` suffixes: that of the original or of a key conflict.
pub(crate) fn version_key(key: &str) -> &str {
    key.trim_end_matches(COPY_SUFFIX)
}

/// The key that the application gave to a message's event.
pub(crate) fn event_key(key: &str) -> &str {
    fingerprint::original_key(version_key(key)).unwrap_or(version_key(key))
}

/// Whether `other` is `key`, with or without the suffixes that the agent appends. Applications' own keys may contain `#` too.
fn derives_from(other: &str, key: &str) -> bool {
    other == key
        || other
            .strip_suffix(COPY_SUFFIX)
            .or_else(|| fingerprint::original_key(other))
            .is_some_and(|rest| derives_from(rest, key))
}

impl Record {
    pub(crate) fn is_copy(&self) -> bool {
        self.message.dedup_key.ends_with(COPY_SUFFIX) && is_copy_id(&self.message.message_id)
    }

    /// Whether `name`, which selected this message, is its key rather than its id. A name that is both counts as the key.
    pub(crate) fn is_named_by_key(&self, name: &str) -> bool {
        self.message.dedup_key == name || self.message.message_id.as_str() != name
    }

    /// Whether this is a key conflict that awaits review. It may be an intended correction.
    pub(crate) fn is_held_conflict(&self) -> bool {
        self.holds().has(ReasonCode::OtherContent)
    }
}

/// The message with this key, followed by all that derive from it, oldest first.
pub(crate) fn members(inbox: &Connection, source: &str, key: &str) -> rusqlite::Result<Vec<Record>> {
    let similar: Vec<(i64, String)> = inbox
        .prepare_cached(
            "SELECT id, dedup_key FROM inbox WHERE source = ?1 AND dedup_key = ?2 UNION ALL
             SELECT id, dedup_key FROM inbox WHERE source = ?1 AND dedup_key > ?2 || '#' AND dedup_key < ?2 || '$' ORDER BY id",
        )?
        .query_map([source, key], |row| Ok((row.get("id")?, row.lossy("dedup_key")?)))?
        .collect::<rusqlite::Result<_>>()?;
    let ids: Vec<i64> =
        similar.iter().filter(|(_, other)| derives_from(other, key)).map(|(id, _)| *id).collect();
    let mut found = records(inbox, &ids)?;
    found.sort_by_key(|record| record.message.dedup_key != key);
    // An application's own key can end like that of a copy.
    found.retain(|record| {
        record.is_copy()
            || record.message.dedup_key == key
            || !record.message.dedup_key.ends_with(COPY_SUFFIX)
    });
    Ok(found)
}

/// The messages that an operator's argument selects: the whole event for a key, or the message and its copies for an id.
pub(crate) fn named_by(
    inbox: &Connection,
    record: &Record,
    is_by_key: bool,
) -> rusqlite::Result<Vec<Record>> {
    let key = &record.message.dedup_key;
    let mut found = members(inbox, &record.source, key)?;
    found.retain(|member| is_by_key || version_key(&member.message.dedup_key) == version_key(key));
    Ok(found)
}

/// The event's key conflicts that are newer than this message or, if it is a copy, newer than the message that it was first copied from.
pub(crate) fn later_versions(inbox: &Connection, record: &Record) -> rusqlite::Result<Vec<Record>> {
    let key = &record.message.dedup_key;
    let versions =
        members(inbox, &record.source, event_key(key))?.into_iter().filter(|member| !member.is_copy());
    Ok(versions.skip_while(|version| version.message.dedup_key != version_key(key)).skip(1).collect())
}

/// Whether a later key conflict of this message's event was released by an operator, or is SENT or ERROR.
pub(crate) fn is_superseded(inbox: &Connection, record: &Record) -> rusqlite::Result<bool> {
    let mut was_released = inbox
        .prepare_cached("SELECT 1 FROM audit WHERE target = ?1 AND did = 'RELEASE' AND after = 'PENDING'")?;
    for later in later_versions(inbox, record)? {
        // Check the status too, because a result that came from an outbox or a report has no entry in the audit log.
        if matches!(later.status, Status::Sent | Status::Error)
            || was_released.exists([&later.message.message_id])?
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// A message and those that `resend` copied it from. All have the same text, so the customer must get only one.
pub(crate) struct Lineage {
    /// The oldest comes first, and the message itself last.
    records: Vec<Record>,
    /// The other message ids that these messages had before a restore.
    former_ids: Vec<MessageId>,
}

impl Lineage {
    pub(crate) fn of(inbox: &Connection, record: &Record) -> rusqlite::Result<Self> {
        let mut lineage = vec![record.clone()];
        while let Some(key) = lineage[0].message.dedup_key.strip_suffix(COPY_SUFFIX) {
            let parent = crate::store::inbox::known_key(inbox, &record.source, key)?
                .filter(|parent| copy_id(&parent.message_id) == lineage[0].message.message_id);
            let Some(parent) = parent else { break };
            lineage.splice(..0, records(inbox, &[parent.id])?);
        }
        let mut former_ids = Vec::new();
        for record in &lineage {
            former_ids.extend(trace::former_ids(inbox, &record.message.message_id)?);
        }
        Ok(Self { records: lineage, former_ids })
    }

    pub(crate) fn delivered(&self) -> Option<&Record> {
        self.records.iter().find(|record| record.delivery.as_deref() == Some("DELIVERED"))
    }

    pub(crate) fn is_delivered(&self) -> bool {
        self.delivered().is_some()
    }

    pub(crate) fn created_at_ms(&self) -> i64 {
        self.former_ids
            .iter()
            .filter_map(trace::generated_at_ms)
            .fold(self.records[0].message.created_at_ms, i64::min)
    }

    fn last(&self) -> &Record {
        self.records.last().expect("it has the message itself")
    }

    /// The ids that the message's copy, the copy of that, and so on would have.
    fn copy_ids(&self) -> impl Iterator<Item = MessageId> + use<> {
        std::iter::successors(Some(copy_id(&self.last().message.message_id)), |id| Some(copy_id(id)))
    }

    /// The other ids under which a vendor may have this text.
    pub(crate) fn related_ids(&self) -> Vec<MessageId> {
        let parents = self.records.iter().rev().skip(1).map(|record| record.message.message_id.clone());
        self.copy_ids()
            .take(LOST_COPIES_AT_VENDOR)
            .chain(parents)
            .chain(self.former_ids.iter().cloned())
            .collect()
    }

    /// How many generations of copies of this message are known to exist, because a stored report names their id.
    pub(in crate::store::inbox) fn reported_copies(&self, inbox: &Connection) -> rusqlite::Result<usize> {
        let mut is_reported = inbox.prepare_cached("SELECT 1 FROM report WHERE message_id = ?1")?;
        let mut proven = 0;
        for (generation, id) in (1..=LOST_COPIES_IN_REPORTS).zip(self.copy_ids()) {
            if is_reported.exists([id])? {
                proven = generation;
            }
        }
        Ok(proven)
    }

    /// Whether `resend` has copied the message. Retention may have deleted the copy, and a restore may have lost it.
    pub(crate) fn has_copy(&self, inbox: &Connection) -> rusqlite::Result<bool> {
        let Record { message, doubt, .. } = self.last();
        let is_recorded = inbox
            .prepare_cached("SELECT 1 FROM inbox WHERE message_id = ?2 UNION ALL SELECT 1 FROM audit WHERE target = ?1 AND did = 'RESEND'")?
            .exists([&message.message_id, &copy_id(&message.message_id)])?;
        Ok(is_recorded || doubt.is_some() && self.reported_copies(inbox)? > 0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_agents_own_suffixes_link_keys() {
        let conflict = format!("A#1#3:{}", "a".repeat(32));
        for other in ["A#1", "A#1#resend", "A#1#resend#resend", &conflict, &format!("{conflict}#resend")] {
            assert!(derives_from(other, "A#1") && !derives_from(other, "A"), "{other}");
            assert_eq!(event_key(other), "A#1");
        }
        for other in ["A", "A#1#2", "A#10", "A#1#3:abc", "A#1#2#resend"] {
            assert!(!derives_from(other, "A#1"), "{other}");
        }
    }
}
