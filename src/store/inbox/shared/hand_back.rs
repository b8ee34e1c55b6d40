//! The first half of a hand-back: a stopping agent durably gives up the messages that it has not
//! started.
//!
//! Each becomes a *tombstone*: a CANCELLED row under another key and id, so that the message counts
//! as new if it is ingested again. `tests/model/hand_back.rs` checks the protocol.
//!
//! An agent that stops while it reconciles after a failover hands nothing back.
//!
//! # Invariants
//!
//! - **A hand-back gives up the right to send first.** The tombstone commits before the shared
//!   outbox frees the row.
//! - **A tombstone is applied exactly once.** It has a change number, and the next reconciliation
//!   applies it to the shared outbox together with the agent's cursor. After a failover of the
//!   database, that holds the row instead of freeing it.

use rusqlite::{Connection, params};

use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::model::reason::ReasonCode;
use crate::store::inbox::queue::drift;
use crate::store::inbox::record::behind::Behind::Requests;
use crate::store::inbox::record::relation::{Relation, Role};
use crate::store::inbox::rules::objection::{Grounds, Objection, objection};
use crate::store::inbox::rules::versions::{OtherVersions, may_have_others};
use crate::store::inbox::{Record, Turn, could_be_sent, needs_adopt, records};

/// A condition on `inbox` that leaves tombstones out.
pub(in crate::store::inbox) const IS_NO_TOMBSTONE: &str = "inbox.role IS NOT 'TOMBSTONE'";
/// The prefix of a tombstone's key. The row id, a colon and the original key follow.
const KEY_PREFIX: &str = "#handed-back:";
/// The prefix of a tombstone's reason. The reason of a HELD or PARKED message follows. The prefix
/// is stored, so it must not change.
const REASON_PREFIX: &str = "GIVEN_AWAY: handed back. ";

/// SQL that turns a message into a tombstone, unless its outbox row cannot represent its state.
fn give_up_sql() -> String {
    format!("
    UPDATE inbox SET status = 'CANCELLED', reason = ?3 || iif(status = 'PENDING', '', reason), change = ?5, updated_at_ms = ?6,
                     dedup_key = ?2 || id || ':' || dedup_key, message_id = message_id || '#' || id, behind = behind & ~{Requests},
                     role = 'TOMBSTONE', parent = dedup_key
     WHERE id = ?1
       AND (status = 'PENDING' OR ?4 AND (status = 'HELD' OR status = 'PARKED') AND reason <> ''
                                     AND reason NOT GLOB 'ADOPTED:*' AND reason NOT GLOB '*ROW_CHANGED:*')
       -- A copy or a conflict that was made here depends on its original.
       AND (role IS NULL OR role = 'SHARED_CONFLICT')
       -- An earlier version has released it ahead of its time, and changed only its due time.
       AND NOT (status = 'PENDING' AND not_before_ms > max(created_at_ms, due_ms, ?6))
       ")
}

impl Turn<'_> {
    /// Gives up a source's waiting messages, and returns their number. This produces no events or
    /// tallies.
    pub(crate) fn give_up_unstarted(
        &self,
        source: &str,
        with_holds: bool,
    ) -> rusqlite::Result<usize> {
        if needs_adopt(self)?.is_some() || drift::is_suspended(self, source)? {
            return Ok(0);
        }

        let mut give_up = self.prepare(&give_up_sql())?;
        let mut count = 0;
        for id in could_be_sent(self, source)? {
            // A cancellation that arrived during a request must be applied now, because the outbox
            // row does not show it to the next agent.
            if self.apply_late_cancel(id)? || !self.outbox_can_carry_history(id)? {
                continue;
            }
            count += give_up.execute(params![
                id,
                KEY_PREFIX,
                REASON_PREFIX,
                with_holds,
                self.next_change(),
                self.now_ms
            ])?;
        }
        Ok(count)
    }

    /// Whether the outbox row can tell the next agent enough about earlier requests. A row can say
    /// that a held message may have been sent. It cannot say that an outcome was once unknown, a
    /// fact that must prevent failover and resend, or what has been decided about the versions of its key.
    fn outbox_can_carry_history(&self, id: i64) -> rusqlite::Result<bool> {
        let Some(record) = records(self, &[id])?.pop() else {
            return Ok(false);
        };
        if may_have_others(self, &record)? && !OtherVersions::of(self, &record)?.all.is_empty() {
            return Ok(false);
        }

        Ok(match objection(self, id, Grounds::NeverRequested)? {
            None => true,
            Some(Objection::IncompleteHistory) => record.holds().has(ReasonCode::MayBeSent),
            Some(_) => false,
        })
    }
}

/// Counts the hand-backs that the outbox has not applied. `cursor` is the last change that it has
/// applied.
pub(crate) fn count_incomplete(
    inbox: &Connection,
    source: &str,
    cursor: i64,
) -> rusqlite::Result<u32> {
    let sql = format!(
        "SELECT count(*) FROM inbox WHERE source = ?1 AND change > ?2 AND NOT ({IS_NO_TOMBSTONE}) AND recipient <> ''"
    );
    inbox
        .prepare_cached(&sql)?
        .query_row(params![source, cursor], |row| row.get(0))
}

/// Reconstructs the message that a tombstone replaced, as PENDING or as HELD with its reason.
/// Returns `None` for any other record. A wiped tombstone gives `None` too, because its new change
/// number would repeat the hand-back.
pub(crate) fn original(tombstone: &Record) -> Option<Record> {
    let relation = tombstone.relation.as_ref()?;
    if relation.role != Role::Tombstone || tombstone.wiped {
        return None;
    }
    let (id, _) = tombstone.message.message_id.as_str().rsplit_once('#')?;
    let hold = tombstone.reason.as_deref()?.strip_prefix(REASON_PREFIX)?;

    let mut record = tombstone.clone();
    record.message.dedup_key = relation.parent.clone();
    record.message.message_id = MessageId::new(id);
    record.relation = Relation::of_arrival(&record.message);
    if hold.is_empty() {
        record.status = Status::Pending;
        record.reason = None;
    } else {
        record.status = Status::Held;
        record.reason = Some(hold.to_owned());
    }
    Some(record)
}
