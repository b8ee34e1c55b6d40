//! How far an inbox has come, so that a copy of it can be compared without reading its history.
//!
//! An off-site copy is uploaded only after a change that `summary` sees, so extend that function
//! for each new kind of data.

use rusqlite::{Connection, Result};

use crate::store::inbox::{Erasure, Meta};

pub(crate) fn last_turn(inbox: &Connection) -> Result<i64> {
    inbox.query_row("SELECT number FROM turn", [], |row| row.get(0))
}

/// Whether the inbox has never had a message, and has no job's refusal.
pub(crate) fn is_fresh(inbox: &Connection) -> Result<bool> {
    let has_no_message: bool = inbox.query_row(
        "SELECT change = 0 AND NOT EXISTS (SELECT 1 FROM inbox) FROM turn",
        [],
        |row| row.get(0),
    )?;

    // The file may be of an earlier format.
    let has_refusal = inbox.table_exists(None, "job_refusal")?
        && inbox.prepare("SELECT 1 FROM job_refusal")?.exists([])?;
    Ok(has_no_message && !has_refusal)
}

/// A text that changes with every message, result, request, erasure and action of an operator, but
/// not while the agent idles or waits.
pub(crate) fn summary(inbox: &Connection) -> Result<String> {
    let counters: String = inbox.query_row(
        "SELECT json_array(change, (SELECT min(id) FROM inbox), (SELECT max(id) FROM inbox), (SELECT max(id) FROM audit),
                           (SELECT max(id) FROM report), (SELECT max(id) FROM request),
                           (SELECT json_group_array(value) FROM meta WHERE key IN (?1, ?2))) FROM turn",
        [Meta::Agent, Meta::Schema],
        |row| row.get(0),
    )?;
    let erasure = Erasure::read(inbox)?;
    Ok(format!("{counters} {}", erasure.needs_rebuild()))
}
