//! What is stored about a message that may have been sent. `doubt/mod.rs` explains the term.

use rusqlite::Connection;

use crate::model::message::MessageId;
use crate::store::inbox::{Fact, Record};

pub(crate) const CANCELLED_IN_DOUBT: &str =
    "it is cancelled, but may have been sent before. Check the vendor's history";

crate::base::named::named_enum! {
    /// Why a message is in doubt: the column `doubt.cause`.
    Cause {
        /// A request had an unknown outcome, and is retried because the vendor supports idempotency
        /// keys. See [`retries`].
        Retry = "RETRY",
        /// The message may have been sent in the history that the latest restore or copy of the inbox
        /// lost. This doubt ends if the outbox row has a result, or if the restore completes a planned
        /// move.
        Restore = "RESTORE",
        /// The message may have been sent before an earlier restore, or by another agent.
        Unrecorded = "UNRECORDED",
    }
}

impl Cause {
    pub(in crate::store::inbox) fn of(stored: &str) -> Self {
        Self::parse(stored).unwrap_or(Self::Unrecorded)
    }
}

/// SQL for the [`Cause`] of the current `inbox` row, or NULL.
pub(in crate::store::inbox) const CAUSE: &str =
    "(SELECT cause FROM doubt WHERE message = inbox.id)";

impl Record {
    /// Whether the message may have been sent without a record in this inbox.
    pub(crate) fn has_incomplete_history(&self) -> bool {
        self.doubt.is_some_and(|cause| cause != Cause::Retry)
    }
}

/// The other ids that a message had in the files that a restore merged.
pub(crate) fn former_ids(inbox: &Connection, id: &MessageId) -> rusqlite::Result<Vec<MessageId>> {
    Ok(Fact::FormerId
        .values(inbox, id.as_str())?
        .into_iter()
        .map(MessageId::new)
        .filter(|former| former != id)
        .collect())
}

/// The time encoded in a message id that an outbox generated. `None` if the application chose the
/// id.
pub(crate) fn generated_at_ms(id: &MessageId) -> Option<i64> {
    let digits = id
        .as_str()
        .strip_prefix("ow-")
        .filter(|digits| digits.len() == 27)?;
    i64::from_str_radix(digits.get(..11)?, 16).ok()
}
