//! Messages that may have been sent, and whether they may be sent again.
//!
//! A message is *in doubt* if the customer may have it although its status does not say so. That
//! happens after a restore, when another agent had the message, and while a request with an unknown
//! outcome waits for a retry with an idempotency key (`retries.rs`). The doubt ends with a result,
//! or when an operator overrules it by requeueing the message. `trace.rs` records where a lookup
//! could miss the message, so that `release` warns.
//!
//! # Invariants
//!
//! - **One function decides whether a message may go again:** `objection`. Release, settle, resend,
//!   lookups, failover and hand-back all call it. Automatic retries have their own proof.
//! - **Doubt is separate from holds.** The table `doubt` records it, and `inbox.reason` has the
//!   holds, so lifting a hold does not end the doubt. The claim puts a message on hold if its
//!   history is incomplete.
//! - **A message with a report is not sent again,** whatever the report says and whenever it
//!   arrives. `objection` refuses to requeue it, and `src/store/inbox/results/reports/apply.rs`
//!   settles one that is already queued.

pub(crate) mod restore;
pub(crate) mod retries;
pub(crate) mod trace;

use rusqlite::{Connection, OptionalExtension};

use super::{By, Turn, needs_adopt};
use crate::model::message::MessageId;
use crate::store::db::migrate::INBOX;
use crate::store::inbox::Did;
use crate::store::inbox::record::doubt::Cause;

/// SQL: whether a message is *open*: it is in flight, or could still be sent. Only an open message
/// can have a send that the inbox does not know about.
const IS_OPEN: &str = "status IN ('PENDING', 'SENDING', 'HELD', 'PARKED', 'ERROR')";

/// Puts all open messages in doubt, when the inbox turns out to be a copy.
pub(crate) fn doubt_all(inbox: &Connection) -> rusqlite::Result<()> {
    // `backup` does not migrate. An inbox in an older format gets this doubt when it is migrated.
    if INBOX.version(inbox)? < 11 {
        return Ok(());
    }

    inbox.execute_batch(&format!(
        "UPDATE doubt SET cause = 'UNRECORDED' WHERE cause = 'RESTORE';
         INSERT OR IGNORE INTO doubt (message, scope, until_ms, cause) SELECT id, 0, 0, 'RESTORE' FROM inbox WHERE {IS_OPEN}"
    ))
}

impl Turn<'_> {
    /// Puts an open message in doubt. An existing doubt keeps its cause, unless that is
    /// [`Cause::Restore`].
    pub(crate) fn add_doubt(&self, id: i64, cause: Cause) -> rusqlite::Result<()> {
        self.prepare_cached(&format!(
            "INSERT INTO doubt (message, scope, until_ms, cause) SELECT id, 0, 0, ?2 FROM inbox
              WHERE id = ?1 AND ({IS_OPEN} OR status = 'CANCELLED' AND reason GLOB 'MAY_BE_SENT:*')
             ON CONFLICT DO UPDATE SET cause = ?2 WHERE cause = 'RESTORE'"
        ))?
        .execute((id, cause.as_str()))
        .map(drop)
    }

    /// Puts a message in doubt if the inbox awaits `adopt`. Call this when a message becomes open.
    pub(crate) fn doubt_if_restored(&self, id: i64) -> rusqlite::Result<()> {
        if needs_adopt(self)?.is_some() {
            self.add_doubt(id, Cause::Restore)?;
        }
        Ok(())
    }

    pub(crate) fn doubt(&self, id: i64) -> rusqlite::Result<Option<Cause>> {
        self.prepare_cached("SELECT cause FROM doubt WHERE message = ?1")?
            .query_row([id], |row| Ok(Cause::of(row.get_ref(0)?.as_str()?)))
            .optional()
    }

    pub(crate) fn has_incomplete_history(&self, id: i64) -> rusqlite::Result<bool> {
        Ok(self.doubt(id)?.is_some_and(|cause| cause != Cause::Retry))
    }

    /// The next message in doubt that a vendor's records could settle.
    pub(crate) fn next_in_doubt(&self, after: i64) -> rusqlite::Result<Option<i64>> {
        let mut select = self.prepare_cached(
            "SELECT message FROM doubt CROSS JOIN inbox ON id = message
              WHERE message > ?1 AND cause <> 'RETRY' AND fingerprint IS NULL AND status IN ('HELD', 'PARKED', 'ERROR', 'CANCELLED')
              ORDER BY message LIMIT 1",
        )?;
        select.query_row([after], |row| row.get(0)).optional()
    }

    pub(super) fn remove_doubt(&self, id: i64) -> rusqlite::Result<()> {
        self.prepare_cached("DELETE FROM doubt WHERE message = ?1")?
            .execute([id])
            .map(drop)
    }

    /// Removes [`Cause::Restore`] from one message, or from all.
    pub(super) fn remove_restore_doubt(&self, id: Option<i64>) -> rusqlite::Result<()> {
        let range = id.map_or([i64::MIN, i64::MAX], |id| [id, id]);
        self.prepare_cached(
            "DELETE FROM doubt WHERE message BETWEEN ?1 AND ?2 AND cause = 'RESTORE'",
        )?
        .execute(range)
        .map(drop)
    }

    /// Ends the doubt about a message that an operator has requeued. That fact prevents any later
    /// failover or resend.
    pub(super) fn overrule_doubt(
        &self,
        id: i64,
        message_id: &MessageId,
        by: &By,
    ) -> rusqlite::Result<()> {
        // The doubt stays until `adopt` has read the outboxes. Nothing is sent before then anyway.
        if !self.has_incomplete_history(id)? || needs_adopt(self)?.is_some() {
            return Ok(());
        }

        self.remove_doubt(id)?;
        let by = By::new(&by.who, Did::Overrule, None);
        self.audit(&by, message_id.as_str(), None, None)
    }
}
