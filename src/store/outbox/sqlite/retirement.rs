//! Makes the `outbox.db` of a retired server refuse every change, so that no message, cancellation
//! or opt-out is accepted and left behind.

use rusqlite::Connection;

const TABLES: [&str; 4] = ["outbox", "outbox_conflict", "outbox_request", "suppress"];
const CHANGES: [&str; 3] = ["INSERT", "UPDATE", "DELETE"];

/// The name of each trigger, with the table and the change that it refuses.
fn triggers() -> impl Iterator<Item = (String, &'static str, &'static str)> {
    TABLES.into_iter().flat_map(|table| {
        CHANGES.map(|change| {
            let name = format!("retired_{table}_{}", change.to_lowercase());
            (name, table, change)
        })
    })
}

/// Creates the triggers that refuse changes. The file must have the latest format version.
pub(crate) fn impose(outbox: &mut Connection) -> rusqlite::Result<()> {
    let tx = outbox.transaction_with_behavior(rusqlite::TransactionBehavior::Immediate)?;
    for (name, table, change) in triggers() {
        tx.execute_batch(&format!(
            "CREATE TRIGGER IF NOT EXISTS {name} BEFORE {change} ON {table}
             BEGIN SELECT RAISE(ABORT, 'Onceward is retired on this server; use the server that it has moved to'); END"
        ))?;
    }
    tx.commit()
}

/// Drops those triggers, so that the file accepts changes again.
pub(crate) fn lift(outbox: &Connection) -> rusqlite::Result<()> {
    for (name, ..) in triggers() {
        outbox.execute_batch(&format!("DROP TRIGGER IF EXISTS {name}"))?;
    }
    Ok(())
}
