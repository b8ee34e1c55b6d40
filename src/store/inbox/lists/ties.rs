//! A *tie* records what another list's upload has to do with a message: it has left a row to that
//! message, or has held it.
//!
//! Ties are in the table `mark`, under the message's key, for the reasons in `repeats.rs`.
//! `key_digest` is `Definition::id` of the uploaded list. A tie that is about the reminder's own
//! booking has its appointment, and ends with it. Any other has the message's send time.

use std::collections::BTreeSet;

use jiff::Timestamp;
use jiff::tz::TimeZone;
use rusqlite::{Connection, Result, params};

use crate::base::clock;
use crate::model::mark::Digest;
use crate::store::db::Lossy;
use crate::store::inbox::record::event_group;
use crate::store::inbox::record::lookup::SOURCES;
use crate::store::inbox::{By, Fact, Turn};

crate::base::named::named_enum! {
    /// Each begins with `repeats::KIND`, which tells it from the marks of reminders.
    TieKind {
        /// The list has left out a row, because the message was waiting, or could be resent.
        ReliedOn = "ELSEWHERE_RELIED_ON",
        /// An update has since replaced the text to which the list has left a row. That text has not gone.
        Reworded = "ELSEWHERE_REWORDED",
        /// The same, but the replaced text may have gone.
        RewordedInDoubt = "ELSEWHERE_REWORDED_IN_DOUBT",
        /// The list has held the message, for this cause. No upload does that a second time.
        Cancelled = "ELSEWHERE_CANCELLED",
        Moved = "ELSEWHERE_MOVED",
        Refused = "ELSEWHERE_REFUSED",
    }
}

#[derive(Clone)]
pub(crate) struct Tie {
    pub(crate) dedup_key: String,
    pub(crate) kind: TieKind,
    pub(crate) list: Digest,
    pub(crate) is_of_reminder: bool,
    pub(crate) time: i64,
}

impl Tie {
    /// Until when the row that was left to the message is worth sending: until its appointment, or
    /// else the end of the message's sending day. If that message is overdue, for another day.
    pub(crate) fn matters_until_ms(&self, now_ms: i64, zone: &TimeZone) -> i64 {
        if !self.is_of_reminder && self.time <= now_ms {
            return now_ms + clock::DAY_MS;
        } else if !self.is_of_reminder {
            return clock::end_of_day(self.time, zone);
        }
        let offset = Timestamp::from_second(self.time).map_or(0, |at| zone.to_offset(at).seconds());
        (self.time - i64::from(offset)) * 1_000
    }
}

/// The ties of the messages whose keys begin with `prefix`. Nobody relies on one that was sent.
pub(crate) fn with_prefix(inbox: &Connection, prefix: &str, kind: TieKind) -> Result<Vec<Tie>> {
    let read = |row: &rusqlite::Row<'_>| {
        Ok(Tie {
            dedup_key: row.lossy("dedup_key")?,
            kind,
            list: row.get("key_digest")?,
            is_of_reminder: !row.get("is_deadline")?,
            time: row.get("time")?,
        })
    };
    inbox
        .prepare_cached(&format!(
            "SELECT * FROM mark WHERE dedup_key >= ?1 AND dedup_key < ?1 || '~' AND kind = ?2
                AND NOT (?3 AND EXISTS (SELECT 1 FROM inbox WHERE source IN ({SOURCES}) AND inbox.dedup_key = mark.dedup_key AND status = 'SENT'))"
        ))?
        .query_map(params![prefix, kind.as_str(), kind == TieKind::ReliedOn], read)?
        .collect()
}

/// The lists that rely on any message.
pub(crate) fn relying_lists(inbox: &Connection) -> Result<BTreeSet<Digest>> {
    inbox
        .prepare_cached("SELECT DISTINCT key_digest FROM mark WHERE kind = ?1")?
        .query_map([TieKind::ReliedOn.as_str()], |row| row.get(0))?
        .collect()
}

/// Whether any upload has stored this tie before.
pub(crate) fn is_stored(inbox: &Connection, tie: &Tie) -> Result<bool> {
    inbox
        .prepare_cached(
            "SELECT 1 FROM mark WHERE dedup_key = ?1 AND kind = ?2 AND (is_deadline OR time = ?3)",
        )?
        .exists(params![tie.dedup_key, tie.kind.as_str(), tie.time])
}

impl Turn<'_> {
    pub(crate) fn store_tie(&self, tie: &Tie) -> Result<()> {
        let Tie {
            dedup_key,
            kind,
            list,
            is_of_reminder,
            time,
        } = tie;
        self.prepare_cached("INSERT OR IGNORE INTO main.mark VALUES (?1, ?2, ?3, ?4, 0, ?5)")?
            .execute(params![
                dedup_key,
                kind.as_str(),
                time,
                !is_of_reminder,
                list
            ])
            .map(drop)
    }

    pub(crate) fn delete_tie(&self, tie: &Tie) -> Result<()> {
        self.prepare_cached(
            "DELETE FROM main.mark WHERE dedup_key = ?1 AND kind = ?2 AND key_digest = ?3",
        )?
        .execute(params![tie.dedup_key, tie.kind.as_str(), tie.list])
        .map(drop)
    }

    /// Ends the reliance of these lists on the messages of all others.
    pub(crate) fn end_reliance(&self, lists: &[Digest]) -> Result<()> {
        self.prepare_cached("DELETE FROM main.mark WHERE kind = ?1 AND key_digest IN (SELECT value FROM json_each(?2))")?
            .execute([TieKind::ReliedOn.as_str(), &serde_json::json!(lists).to_string()])
            .map(drop)
    }

    /// Holds the messages with a tie's key, and stores the tie.
    pub(crate) fn hold_tied(&self, source: &str, tie: &Tie, reason: &str, by: &By) -> Result<()> {
        for record in event_group::members(self, source, &tie.dedup_key)? {
            let id = record.message.message_id.as_str();
            if record.status.is_waiting() {
                self.hold_and_audit(&record, reason, by)?;
            } else {
                self.establish(Fact::Contradicted, id, reason)?;
            }
        }
        self.store_tie(tie)
    }
}
