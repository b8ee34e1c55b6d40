//! Which held corrections a job still prints.
//!
//! A clerk can change an order and change it back. The job then prints the original again, which is
//! a duplicate, and the correction in between would look like the newest version. It stays held, but
//! counts as *withdrawn* until the job prints it again.
//!
//! Only a job that has printed a correction can withdraw it, so one that was made by hand never is.

use std::collections::BTreeSet;

use rusqlite::{Connection, Result};

use crate::store::db::Lossy;
use crate::store::inbox::record::relation::conflict_key;
use crate::store::inbox::{Fact, OWN, Record};

/// A held correction whose facts are out of date.
#[derive(Clone)]
pub(crate) enum Update {
    Printed { message_id: String },
    Withdrawn { message_id: String },
}

pub(crate) fn is_withdrawn(inbox: &Connection, record: &Record) -> Result<bool> {
    Fact::NoLongerPrinted.is_true_of(inbox, record.message.message_id.as_str())
}

/// Whether a job has printed it, and still does.
pub(crate) fn is_current(inbox: &Connection, record: &Record) -> Result<bool> {
    let was_printed = Fact::Printed.is_true_of(inbox, record.message.message_id.as_str())?;
    Ok(was_printed && !is_withdrawn(inbox, record)?)
}

/// What changes if `job` has printed `key` with exactly these `fingerprints`.
pub(crate) fn updates(
    inbox: &Connection,
    job: &str,
    key: &str,
    fingerprints: &BTreeSet<String>,
) -> Result<Vec<Update>> {
    let printed_keys = Vec::from_iter(fingerprints.iter().map(|one| conflict_key(key, one)));
    let mut select = inbox.prepare_cached(
        "SELECT message_id, dedup_key FROM inbox INDEXED BY inbox_derived
          WHERE source = ?1 AND role = 'CONFLICT' AND status = 'HELD'
            AND dedup_key > ?2 || '#' AND dedup_key < ?2 || '$' AND parent = ?2",
    )?;

    let mut updates = Vec::new();
    let mut rows = select.query([OWN, key])?;
    while let Some(row) = rows.next()? {
        let message_id: String = row.lossy("message_id")?;
        let is_printed = printed_keys.contains(&row.lossy("dedup_key")?);
        let was_printed = Fact::Printed
            .values(inbox, &message_id)?
            .iter()
            .any(|name| name == job);
        let is_withdrawn = Fact::NoLongerPrinted.is_true_of(inbox, &message_id)?;

        if is_printed && (!was_printed || is_withdrawn) {
            updates.push(Update::Printed { message_id });
        } else if !is_printed && was_printed && !is_withdrawn {
            updates.push(Update::Withdrawn { message_id });
        }
    }
    Ok(updates)
}
