//! The SQL of a restore. `src/recovery/restore/` decides the order of the statements, and reports
//! what they could not read.

pub(crate) mod rules;
pub(crate) mod salvage;

use std::path::Path;

use rusqlite::Connection;

use super::inbox;
use super::inbox::doubt::trace;

/// Tells `adopt` which outbox belongs to this inbox, and which of its rows are the backup's own.
pub(crate) fn pair(outbox: &Connection, inbox: &Connection) -> rusqlite::Result<()> {
    let token = inbox::set_restore_token(inbox)?;
    outbox.execute(
        "INSERT OR REPLACE INTO outbox_meta (key, value) VALUES (?1, ?2)",
        [inbox::RESTORE_TOKEN, &token],
    )?;

    let last_row = outbox.query_row("SELECT coalesce(max(id), 0) FROM outbox", [], |row| {
        row.get(0)
    })?;
    trace::note_backup_rows(inbox, last_row)
}

/// Prepares a restored outbox for its [`rules`].
pub(crate) fn attach_replaced(outbox: &Connection, replaced: &Path) -> rusqlite::Result<()> {
    outbox.execute("ATTACH ?1 AS replaced", [replaced.to_string_lossy()])?;
    rules::define_functions(outbox)
}

/// The outbox's triggers, while they are dropped so that the rules can change any row.
#[must_use]
pub(crate) struct DroppedTriggers {
    definitions: String,
}

impl DroppedTriggers {
    pub(crate) fn create_again(self, outbox: &Connection) -> rusqlite::Result<()> {
        outbox.execute_batch(&self.definitions)
    }
}

pub(crate) fn drop_triggers(outbox: &Connection) -> rusqlite::Result<DroppedTriggers> {
    let (drop, create): (Option<String>, Option<String>) = outbox.query_row(
        "SELECT group_concat(format('DROP TRIGGER main.\"%w\"', name), ';'), group_concat(sql, ';' ORDER BY rowid)
           FROM main.sqlite_schema WHERE type = 'trigger' AND tbl_name GLOB 'outbox*'",
        [],
        |row| Ok((row.get(0)?, row.get(1)?)),
    )?;

    outbox.execute_batch(&drop.unwrap_or_default())?;
    Ok(DroppedTriggers {
        definitions: create.unwrap_or_default(),
    })
}

/// Whether the replaced outbox has the backup's agent, and at least as many of its status changes.
pub(crate) fn is_later_state(outbox: &Connection) -> rusqlite::Result<bool> {
    let sql = "SELECT sum(iif(key = 'told', theirs.value >= ours.value, theirs.value = ours.value)) IS 2
                 FROM main.outbox_meta AS ours JOIN replaced.outbox_meta AS theirs USING (key) WHERE key IN ('served_by', 'told')";
    outbox.query_row(sql, [], |row| row.get(0))
}

pub(crate) fn count_rows(outbox: &Connection) -> rusqlite::Result<u32> {
    outbox.query_row("SELECT count(*) FROM main.outbox", [], |row| row.get(0))
}

#[cfg(test)]
mod tests;
