//! Reads a message's cancellation, new send time or updated list content. The relay copies these to
//! the outbox row, so that `adopt` can recover them.

use rusqlite::{Connection, OptionalExtension, Row};

use crate::model::revision::{Edit, Revision};
use crate::store::db::{Lossy, from_row};
use crate::store::inbox::record::list_keys;

/// What the outbox row of a cancelled or changed message must get.
#[derive(Clone, Debug)]
pub struct Revised {
    pub(crate) dedup_key: String,
    pub(crate) message_id: String,
    pub(crate) revision: Revision,
    pub(crate) not_before_ms: Option<i64>,
    pub(crate) cancel_reason: Option<String>,
    pub(crate) updated_at_ms: i64,
    pub(crate) content: Option<Content>,
}

/// What an update of a list can change, besides the send time.
#[derive(Clone, Debug)]
pub(crate) struct Content {
    pub(crate) class: String,
    pub(crate) payload: String,
    pub(crate) expires_at_ms: Option<i64>,
}

/// The changes to write back. `None` if the message is neither cancelled, rescheduled nor updated.
pub(crate) fn revised(
    inbox: &Connection,
    source: &str,
    key: &str,
) -> rusqlite::Result<Option<Revised>> {
    let found = inbox
        .prepare_cached(
            "SELECT dedup_key, message_id, revision, updated_at_ms, iif(status = 'CANCELLED', reason, NULL) AS cancel_reason,
                    not_before_ms, class, payload, expires_at_ms, fingerprint IS NOT NULL AS is_wiped
               FROM inbox WHERE source = ?1 AND dedup_key = ?2 AND (revision IS NOT NULL OR status = 'CANCELLED')",
        )?
        .query_row([source, key], |row| read_revised(row, key))
        .optional()?;
    Ok(found.filter(|found| found.revision.has_changed_row() || found.cancel_reason.is_some()))
}

fn read_revised(row: &Row<'_>, key: &str) -> rusqlite::Result<Revised> {
    let revision: Revision = row.get("revision")?;
    let is_updated = revision.has(Edit::Content);

    let mut time_ms = None;
    if is_updated || revision.has(Edit::Time) {
        time_ms = Some(row.lossy("not_before_ms")?);
    }

    let mut content = None;
    if is_updated && key.starts_with(list_keys::PREFIX) && !row.get::<_, bool>("is_wiped")? {
        content = Some(read_content(row)?);
    }

    from_row!(row => Revised {
        dedup_key, message_id, revision: revision, not_before_ms: time_ms, cancel_reason,
        updated_at_ms, content: content
    })
}

fn read_content(row: &Row<'_>) -> rusqlite::Result<Content> {
    from_row!(row => Content { class, payload, expires_at_ms })
}
