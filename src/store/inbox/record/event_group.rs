//! The messages of one event: its original, the key conflicts that reused its key with other
//! content, and the copies that `resend` made of either.
//!
//! They form a tree, in which each message names its parent's key (see `relation.rs`). A derived
//! key begins with its parent's key and `#`, so one range of the key index finds the candidates,
//! and `role` and `parent` then decide which of them belong to the event.

use std::collections::HashSet;

use rusqlite::Connection;

use super::doubt;
use super::relation::{IS_CHILD, Relation, Role, copy_id};
use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::model::reason::ReasonCode;
use crate::store::inbox::{Fact, Record, is_retained, known_key, records};

/// How many generations of copies (a copy, its copy, and so on) to search for after a restore: in
/// stored reports, and at the vendor.
const LOST_COPIES_IN_REPORTS: usize = 16;
const LOST_COPIES_AT_VENDOR: usize = 3;

const SELECT_RELEASED: &str = "
    SELECT id FROM inbox WHERE source = ?1 AND dedup_key = ?2 UNION ALL
    SELECT id FROM (SELECT id, reason FROM inbox WHERE source = ?1 AND dedup_key > ?2 || '#' AND dedup_key < ?2 || '$'
                       AND inbox.role IN ('CONFLICT', 'SHARED_CONFLICT', 'COPY') AND status IN ('HELD', 'PARKED') LIMIT 100)
     WHERE reason NOT GLOB '*OTHER_CONTENT:*' UNION ALL
    SELECT id FROM inbox WHERE source = ?1 AND dedup_key > ?2 || '#' AND dedup_key < ?2 || '$'
       AND inbox.role IN ('CONFLICT', 'SHARED_CONFLICT', 'COPY') AND status IN ('PENDING', 'SENDING', 'SENT', 'FAILED', 'ERROR')";

impl Record {
    pub(crate) fn role(&self) -> Option<Role> {
        self.relation.as_ref().map(|relation| relation.role)
    }

    pub(crate) fn is_copy(&self) -> bool {
        self.role() == Some(Role::Copy)
    }

    pub(crate) fn is_conflict(&self) -> bool {
        matches!(self.role(), Some(Role::Conflict | Role::SharedConflict))
    }

    fn parent(&self) -> Option<&str> {
        self.relation
            .as_ref()
            .map(|relation| relation.parent.as_str())
    }

    /// Its parent's key if it has this role, and otherwise its own key.
    pub(crate) fn key_above(&self, role: Role) -> &str {
        match self.parent() {
            Some(parent) if self.role() == Some(role) => parent,
            _ => &self.message.dedup_key,
        }
    }

    /// Whether `name`, which selected this message, is its key rather than its id. A name that is
    /// both counts as the key.
    pub(crate) fn is_named_by_key(&self, name: &str) -> bool {
        self.message.dedup_key == name || self.message.message_id.as_str() != name
    }

    /// Whether this is a key conflict that awaits review. It may be an intended correction.
    pub(crate) fn is_held_conflict(&self) -> bool {
        self.holds().has(ReasonCode::OtherContent)
    }
}

/// The message with this key, followed by all that derive from it, oldest first.
pub(crate) fn members(
    inbox: &Connection,
    source: &str,
    key: &str,
) -> rusqlite::Result<Vec<Record>> {
    members_where(inbox, source, key, |_| true)
}

/// Like [`members`], but skips messages with an unwanted role, and whatever derives from them.
pub(in crate::store::inbox) fn members_where(
    inbox: &Connection,
    source: &str,
    key: &str,
    is_wanted: impl Fn(Role) -> bool,
) -> rusqlite::Result<Vec<Record>> {
    let ids: Vec<i64> = inbox.prepare_cached("SELECT id FROM inbox WHERE source = ?1 AND dedup_key = ?2 UNION ALL
         SELECT id FROM inbox WHERE source = ?1 AND dedup_key > ?2 || '#' AND dedup_key < ?2 || '$' AND inbox.role IS NOT NULL",
    )?
    .query_map([source, key], |row| row.get(0))?
    .collect::<rusqlite::Result<_>>()?;

    family(inbox, key, &ids, is_wanted)
}

/// The original and its key conflicts, oldest first.
pub(crate) fn versions(
    inbox: &Connection,
    source: &str,
    key: &str,
) -> rusqlite::Result<Vec<Record>> {
    members_where(inbox, source, key, |role| role != Role::Copy)
}

/// Like [`members`], without the key conflicts that await review, and the derived messages that have
/// ended unsent. Its cost does not grow with those, so it looks at only a hundred that are on hold.
pub(crate) fn released_members(
    inbox: &Connection,
    source: &str,
    key: &str,
) -> rusqlite::Result<Vec<Record>> {
    let ids: Vec<i64> = inbox
        .prepare_cached(SELECT_RELEASED)?
        .query_map([source, key], |row| row.get(0))?
        .collect::<rusqlite::Result<_>>()?;

    family(inbox, key, &ids, |_| true)
}

/// Whether any message may derive from this key. It reads no more than one row.
pub(crate) fn may_have_derived(
    inbox: &Connection,
    source: &str,
    key: &str,
) -> rusqlite::Result<bool> {
    inbox
        .prepare_cached(
            "SELECT 1 FROM inbox WHERE source = ?1 AND dedup_key > ?2 || '#' AND dedup_key < ?2 || '$'",
        )?
        .exists([source, key])
}

/// Like [`may_have_derived`], for copies that have not finished.
pub(in crate::store::inbox) fn may_have_open_copies(
    inbox: &Connection,
    source: &str,
    key: &str,
) -> rusqlite::Result<bool> {
    inbox
        .prepare_cached(
            "SELECT 1 FROM inbox INDEXED BY inbox_derived
              WHERE source = ?1 AND role = 'COPY' AND status IN ('PENDING', 'SENDING', 'HELD', 'PARKED')
                AND dedup_key > ?2 || '#' AND dedup_key < ?2 || '$'",
        )?
        .exists([source, key])
}

/// Those of the messages `ids` that have this key or derive from it. An application's own key can
/// look like a derived one.
fn family(
    inbox: &Connection,
    key: &str,
    ids: &[i64],
    is_wanted: impl Fn(Role) -> bool,
) -> rusqlite::Result<Vec<Record>> {
    let mut found = records(inbox, ids)?;

    // A parent's key is shorter than its children's, so this puts parents first.
    found.sort_by_key(|record| record.message.dedup_key.len());
    let mut keys = HashSet::from([key.to_owned()]);
    found.retain(|record| {
        let is_derived = match &record.relation {
            Some(Relation { role, parent }) => is_wanted(*role) && keys.contains(parent),
            None => false,
        };
        if is_derived {
            keys.insert(record.message.dedup_key.clone());
        }
        is_derived || record.message.dedup_key == key
    });

    found.sort_by_key(|record| (record.message.dedup_key != key, record.id));
    Ok(found)
}

/// The messages that an operator's argument selects: the whole event for a key, or the message and
/// its copies for an id.
pub(crate) fn named_by(
    inbox: &Connection,
    record: &Record,
    is_by_key: bool,
) -> rusqlite::Result<Vec<Record>> {
    members_where(inbox, &record.source, &record.message.dedup_key, |role| {
        is_by_key || role == Role::Copy
    })
}

/// Whether `resend` has made a copy of the message with this id that is still retained.
pub(crate) fn is_resent(inbox: &Connection, id: &str) -> rusqlite::Result<bool> {
    let sql = format!(
        "SELECT 1 FROM inbox, inbox AS copy WHERE inbox.message_id = ?1 AND {IS_CHILD} AND copy.role = 'COPY'"
    );
    inbox.prepare_cached(&sql)?.exists([id])
}

/// The event's key conflicts that are newer than this message or, if it is a copy, newer than the
/// message that it was first copied from.
pub(crate) fn later_versions(inbox: &Connection, record: &Record) -> rusqlite::Result<Vec<Record>> {
    if record.relation.is_none()
        && !may_have_derived(inbox, &record.source, &record.message.dedup_key)?
    {
        return Ok(Vec::new());
    }

    let lineage = Lineage::of(inbox, record)?;
    Ok(versions(inbox, &record.source, lineage.event_key())?
        .into_iter()
        .skip_while(|version| version.message.dedup_key != lineage.version_key())
        .skip(1)
        .collect())
}

/// Whether a later key conflict of this message's event was released by an operator, or is SENT or
/// ERROR.
pub(crate) fn is_superseded(inbox: &Connection, record: &Record) -> rusqlite::Result<bool> {
    for later in later_versions(inbox, record)? {
        // The status counts too, because a result can come from an outbox or a report.
        if matches!(later.status, Status::Sent | Status::Error)
            || Fact::Released.is_true_of(inbox, later.message.message_id.as_str())?
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// A message and those that `resend` copied it from. All have the same text, so the customer must
/// get only one.
pub(crate) struct Lineage {
    /// The oldest comes first, and the message itself last.
    records: Vec<Record>,
}

impl Lineage {
    pub(crate) fn of(inbox: &Connection, record: &Record) -> rusqlite::Result<Self> {
        let mut lineage = vec![record.clone()];
        while lineage[0].is_copy()
            && let Some(key) = lineage[0].parent()
        {
            // A later message can reuse the key of one that retention has deleted.
            let parent =
                known_key(inbox, &record.source, key)?.filter(|parent| parent.id < lineage[0].id);
            let Some(parent) = parent else { break };
            lineage.splice(..0, records(inbox, &[parent.id])?);
        }

        Ok(Self { records: lineage })
    }

    /// The other message ids that these messages had before a restore.
    fn former_ids(&self, inbox: &Connection) -> rusqlite::Result<Vec<MessageId>> {
        let mut ids = Vec::new();
        for record in &self.records {
            ids.extend(doubt::former_ids(inbox, &record.message.message_id)?);
        }
        Ok(ids)
    }

    /// The key of the original or key conflict that was copied first.
    pub(crate) fn version_key(&self) -> &str {
        self.records[0].key_above(Role::Copy)
    }

    /// The key that the application gave to the event.
    pub(crate) fn event_key(&self) -> &str {
        self.records[0].parent().unwrap_or(self.version_key())
    }

    pub(crate) fn contains(&self, record: &Record) -> bool {
        self.records.iter().any(|own| own.id == record.id)
    }

    pub(in crate::store::inbox) fn ancestors(&self) -> &[Record] {
        &self.records[..self.records.len() - 1]
    }

    pub(crate) fn delivered(&self) -> Option<&Record> {
        self.records.iter().find(|record| record.is_delivered())
    }

    pub(crate) fn is_delivered(&self) -> bool {
        self.delivered().is_some()
    }

    /// The earliest time at which this text can have been inserted, under any of its ids.
    pub(crate) fn created_at_ms(&self, inbox: &Connection) -> rusqlite::Result<i64> {
        Ok(self
            .former_ids(inbox)?
            .iter()
            .filter_map(doubt::generated_at_ms)
            .fold(self.records[0].message.created_at_ms, i64::min))
    }

    /// The oldest that is retained.
    pub(in crate::store::inbox) fn first(&self) -> &Record {
        &self.records[0]
    }

    fn last(&self) -> &Record {
        self.records.last().expect("it has the message itself")
    }

    /// The ids that the message's copy, the copy of that, and so on would have.
    fn copy_ids(&self) -> impl Iterator<Item = MessageId> + use<> {
        let first = copy_id(&self.last().message.message_id);
        std::iter::successors(Some(first), |id| Some(copy_id(id)))
    }

    /// The other ids under which a vendor may have this text.
    pub(crate) fn related_ids(&self, inbox: &Connection) -> rusqlite::Result<Vec<MessageId>> {
        let parents = self
            .records
            .iter()
            .rev()
            .skip(1)
            .map(|record| record.message.message_id.clone());

        let copies = self.copy_ids().take(LOST_COPIES_AT_VENDOR);
        Ok(copies
            .chain(parents)
            .chain(self.former_ids(inbox)?)
            .collect())
    }

    /// How many generations of copies of this message are known to exist, because a stored report
    /// names their id.
    pub(in crate::store::inbox) fn reported_copies(
        &self,
        inbox: &Connection,
    ) -> rusqlite::Result<usize> {
        let mut is_reported = inbox.prepare_cached("SELECT 1 FROM report WHERE message_id = ?1")?;

        let mut proven = 0;
        for (generation, id) in (1..=LOST_COPIES_IN_REPORTS).zip(self.copy_ids()) {
            if is_reported.exists([id])? {
                proven = generation;
            }
        }

        Ok(proven)
    }

    /// Whether `resend` has copied the message. Retention may have deleted the copy, and a restore
    /// may have lost it.
    pub(crate) fn has_copy(&self, inbox: &Connection) -> rusqlite::Result<bool> {
        let Record { message, doubt, .. } = self.last();
        let is_recorded = is_retained(inbox, copy_id(&message.message_id).as_str())?
            || Fact::Copied.is_true_of(inbox, message.message_id.as_str())?;

        Ok(is_recorded || doubt.is_some() && self.reported_copies(inbox)? > 0)
    }
}

/// The id of a HELD key conflict of this message.
pub(crate) fn other_content(
    inbox: &Connection,
    record: &Record,
) -> rusqlite::Result<Option<MessageId>> {
    let event = members(inbox, &record.source, &record.message.dedup_key)?;
    let conflict = event
        .into_iter()
        .find(|member| member.id != record.id && member.is_held_conflict());
    Ok(conflict.map(|conflict| conflict.message.message_id))
}

#[cfg(test)]
mod tests {
    use rusqlite::StatementStatus;

    use super::*;
    use crate::store::db;

    #[test]
    fn the_released_members_are_found_without_reading_the_held_ones() {
        let steps_beside = |held: u32| {
            let inbox = Connection::open_in_memory().expect("opened");
            inbox.execute_batch(db::schema("inbox")).expect("created");
            let fill = "WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i <= ?1)
                INSERT INTO inbox (reason, message_id, source, dedup_key, role, parent, status, kind, class, destination, recipient, payload,
                                   priority, urgency, not_before_ms, due_ms, created_at_ms, taken_at_ms, updated_at_ms)
                SELECT 'OTHER_CONTENT: x', i, 's', iif(i, 'K#' || i, 'K'), iif(i, 'CONFLICT', NULL), iif(i, 'K', NULL), iif(i > 1, 'HELD', 'SENT'),
                       'K', 'TRANSACTIONAL', 'd', '1', '{}', 5, 10, 0, 0, 0, 0, 0 FROM n";
            inbox.execute(fill, [held]).expect("filled");

            assert_eq!(released_members(&inbox, "s", "K").expect("read").len(), 2);
            inbox
                .prepare_cached(SELECT_RELEASED)
                .expect("cached")
                .get_status(StatementStatus::VmStep)
        };

        assert!(steps_beside(10) > 0);
        assert_eq!(steps_beside(200), steps_beside(2_000));
    }
}
