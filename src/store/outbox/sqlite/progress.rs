//! Summarizes the state of `outbox.db` or a mirror, so that a copy can be compared with it without
//! reading all rows.

use rusqlite::{Connection, Result};

/// Whether `outbox.db` has no message and no opt-out.
pub(crate) fn is_fresh(outbox: &Connection) -> Result<bool> {
    outbox.query_row(
        "SELECT NOT EXISTS (SELECT 1 FROM outbox) AND NOT EXISTS (SELECT 1 FROM suppress)",
        [],
        |row| row.get(0),
    )
}

pub(crate) fn has_opt_out(outbox: &Connection) -> Result<bool> {
    outbox.prepare("SELECT 1 FROM suppress")?.exists([])
}

/// Whether it has a message that the agent has not ingested.
pub(crate) fn has_waiting_row(outbox: &Connection) -> Result<bool> {
    outbox
        .prepare("SELECT 1 FROM outbox WHERE status = 'PENDING' OR status = 'PUBLISHING'")?
        .exists([])
}

/// A text that changes with every row, request and opt-out, also while the agent is stopped.
/// `outbox_meta` has the counter of the opt-outs, the batches, and the cursors of the write-back
/// and of a mirror. A change that this does not see is not uploaded off site, so extend it for new
/// kinds of data.
pub(crate) fn summary(outbox: &Connection) -> Result<String> {
    outbox.query_row(
        "SELECT json_array((SELECT max(id) FROM outbox), (SELECT max(id) FROM outbox_conflict), (SELECT max(id) FROM outbox_request),
                           (SELECT count(*) FROM outbox WHERE status = 'PENDING' OR status = 'PUBLISHING'),
                           (SELECT json_group_array(hex(key) || ' ' || hex(value)) FROM outbox_meta))",
        [],
        |row| row.get(0),
    )
}
