//! Copies the opt-outs that vendors have reported from `inbox.db` to `suppress`. Copying is
//! idempotent, and is recorded once it is durable.

use rusqlite::{Connection, Transaction, TransactionBehavior};

use super::OwnFiles;
use crate::engine::dispatcher::ToDispatcher;
use crate::store::db::migrate::OUTBOX;
use crate::store::db::{DbError, Use, dropped_sync};
use crate::store::inbox::opt_outs::OptOutRow;
use crate::store::inbox::opt_outs::reported::ReportedOptOut;
use crate::store::outbox::sqlite::put::force_sync_on_commit;
use crate::store::outbox::suppress::{BATCH, rows};

pub(super) fn copy_reported(
    files: &OwnFiles,
    inbox: &Connection,
    dispatcher: &ToDispatcher,
) -> Result<(), DbError> {
    let batch =
        ReportedOptOut::pending(inbox, BATCH).map_err(|error| DbError::new(&files.inbox, error))?;
    if batch.is_empty() {
        return Ok(());
    }

    let rows = Vec::from_iter(batch.iter().map(ReportedOptOut::row));
    insert(&OUTBOX.open(&files.outbox, Use::Own)?, &rows)
        .map_err(|error| DbError::new(&files.outbox, error))?;

    // The dispatcher reports its own failure, and the next round repeats the copy.
    let _ = dispatcher.write(move |turn| turn.mark_opt_outs_copied(&batch));
    Ok(())
}

/// Adds opt-outs durably.
fn insert(outbox: &Connection, batch: &[OptOutRow]) -> rusqlite::Result<()> {
    let tx = Transaction::new_unchecked(outbox, TransactionBehavior::Immediate)?;
    for opt_out in batch {
        rows::insert(&tx, opt_out)?;
    }

    force_sync_on_commit(&tx)?;
    tx.commit()?;
    dropped_sync::check(outbox)
}
