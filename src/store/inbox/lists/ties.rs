//! A *tie* records what another list's upload has to do with a message: it has left a row to that
//! message, or has held it.
//!
//! Ties are in the table `mark`, under the message's key, for the reasons in `repeats.rs`.
//! `key_digest` is `Definition::id` of the uploaded list. A tie that is about the reminder's own
//! booking has its appointment, and ends with it. Any other has the message's send time.

use rusqlite::{Connection, Result, params};

use crate::model::lifecycle::Status;
use crate::model::mark::Digest;
use crate::store::db::Lossy;
use crate::store::inbox::actions::event_group;
use crate::store::inbox::queries::filter::SOURCES;
use crate::store::inbox::{By, Did, Turn};

crate::base::named::named_enum! {
    /// Each begins with `repeats::KIND`, which tells it from the marks of reminders.
    TieKind {
        /// The list has left out a row, because the message was waiting.
        ReliedOn = "ELSEWHERE_RELIED_ON",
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

/// The ties of the unsent messages whose keys begin with `prefix`.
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
                AND NOT EXISTS (SELECT 1 FROM inbox WHERE source IN ({SOURCES}) AND inbox.dedup_key = mark.dedup_key AND status = 'SENT')"
        ))?
        .query_map([prefix, kind.as_str()], read)?
        .collect()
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

    /// Holds the waiting messages with a tie's key, and stores the tie.
    pub(crate) fn hold_tied(&self, source: &str, tie: &Tie, reason: &str, by: &By) -> Result<()> {
        for record in event_group::members(self, source, &tie.dedup_key)? {
            if record.status.is_waiting() {
                self.hold(&[record.id], reason)?;
                self.audit(
                    &by.doing(Did::Hold),
                    record.message.message_id.as_str(),
                    Some(record.status.as_str()),
                    Some(Status::Held.as_str()),
                )?;
            }
        }
        self.store_tie(tie)
    }
}
