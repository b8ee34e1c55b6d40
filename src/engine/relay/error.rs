//! Why a round of the relay has failed. It is displayed as the source's stored reason,
//! `CODE: detail`.

use crate::engine::dispatcher::{SyncError, WriteError};
use crate::model::reason::ReasonCode::{InboxFailed, OptOuts, SourceUnusable};
use crate::store::db::DbError;

#[derive(Debug, thiserror::Error)]
pub(super) enum RelayError {
    #[error("{}", .0.source_reason())]
    Outbox(#[from] DbError),
    /// The source is suspended until its schema is repaired.
    #[error("{reason}")]
    SchemaDrift { reason: String },
    /// Outboxes return a [`DbError`], so a bare error of SQLite comes from the inbox.
    #[error("{}", InboxFailed.with(format_args!("inbox.db: {}", .0)))]
    InboxRead(#[from] rusqlite::Error),
    #[error("{}", InboxFailed.with(describe(.0)))]
    InboxWrite(#[from] WriteError),
    #[error("{}", SourceUnusable.with("the disk is nearly full, so no rows are copied"))]
    DiskLow,
    #[error("{}", OptOuts.with(.0))]
    OptOutSync(#[from] SyncError),
    #[error("{}", OptOuts.with(format_args!("inbox.db: {}", .0)))]
    OptOutRead(rusqlite::Error),
    #[error("{}", OptOuts.with("cannot share opt-outs with the other servers until an open transaction on onceward.suppress ends"))]
    OptOutsLocked,
    #[error("the database is unreachable, or the agents are still reconciling with it")]
    NotReconciled,
    #[error("a test loses the answer")]
    Injected,
}

fn describe(error: &WriteError) -> String {
    match error {
        WriteError::NotNow(why) => format!("inbox.db cannot accept writes right now: {why}"),
        WriteError::Refused(error) => format!("inbox.db rejected a row: {error}"),
    }
}
