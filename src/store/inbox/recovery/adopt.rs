//! The inbox's part of `adopt`: imports the state of outbox rows, and holds the waiting messages.

use rusqlite::{Connection, params};

use crate::model::fingerprint;
use crate::model::lifecycle::Status;
use crate::model::message::{Message, MessageId};
use crate::model::reason::{self, Holds, ReasonCode};
use crate::store::inbox::actions::event_group;
use crate::store::inbox::doubt::{Cause, trace};
use crate::store::inbox::{Arrival, By, InitialStatus, Turn, has_key, named, records};

/// The reason of the hold that `adopt` puts on a message in doubt.
pub const MAY_BE_SENT: &str = "ADOPTED: another agent, or this one before a restore, may have sent it";
/// The reason of the hold that `adopt` puts on a message that is known not to have been sent.
pub(crate) const NOT_SENT: &str =
    "ADOPTED: it was waiting when the databases were restored, and has not been sent";

pub(crate) struct AdoptedRow {
    pub(crate) message: Message,
    pub(crate) state: RowState,
    /// The row is from the backup, so any send after the backup was made used the same message id.
    pub(crate) is_from_backup: bool,
}

pub(crate) enum RowState {
    Ended(Status, Option<String>),
    /// The row has no result. `holds` lists its holds, and names its invalid column if it has one.
    Open {
        is_ingested: bool,
        holds: String,
    },
}

/// How much `adopt` can rely on the inbox's record of the rows of one outbox.
#[derive(Clone, Copy)]
pub(crate) struct Knowledge {
    /// The inbox has the latest state of each message that it contains, except those in doubt.
    pub(crate) is_current: bool,
    /// A row created after this time was never sent if it is neither marked as ingested nor in the inbox.
    pub(crate) complete_after_ms: Option<i64>,
}

/// The next PENDING, HELD and PARKED rows after `after`, of one source or of all.
pub fn unfinished(
    inbox: &Connection,
    source: Option<&str>,
    after: i64,
    limit: u32,
) -> rusqlite::Result<Vec<i64>> {
    inbox
        .prepare_cached(
            "SELECT id FROM inbox WHERE id > ?1 AND status IN ('PENDING', 'PARKED', 'HELD') AND source = coalesce(?2, source)
              ORDER BY id LIMIT ?3",
        )?
        .query_map(params![after, source, limit], |row| row.get(0))?
        .collect()
}

pub(crate) fn last_adoption_ms(inbox: &Connection) -> rusqlite::Result<Option<i64>> {
    let actions = crate::store::inbox::actions(inbox, &crate::store::inbox::agent_id(inbox)?)?;
    Ok(actions.iter().rfind(|action| action.did == "ADOPT").map(|action| action.at_ms))
}

impl Turn<'_> {
    /// Imports an outbox row's key, result, holds and erasure.
    pub(crate) fn adopt_row(
        &self,
        source: &str,
        row: &AdoptedRow,
        knowledge: Knowledge,
        by: &By,
    ) -> rusqlite::Result<()> {
        let is_removed = matches!(&row.state, RowState::Ended(Status::Cancelled, reason)
            if reason::code(reason.as_deref()) == Some(ReasonCode::RowRemoved) && !row.message.recipient.is_empty());
        // A list's row may have returned since one of the two files heard of its removal.
        match (is_removed, knowledge.is_current) {
            (true, true) if has_key(self, source, &row.message.dedup_key)? => return Ok(()),
            (false, false) => self.undo_removal(source, &row.message.dedup_key)?,
            _ => {}
        }
        let initial = match &row.state {
            RowState::Ended(status, reason) => InitialStatus::Ended(*status, reason.clone()),
            RowState::Open { .. } => InitialStatus::Wait,
        };
        let last_known = self.last_row()?;
        let message_id = self.take_over(source, &Arrival { message: row.message.clone(), initial })?;
        let Some(id) = named(self, message_id.as_str(), None)?.pop() else { return Ok(()) };
        let is_current = knowledge.is_current && id <= last_known && self.doubt(id)?.is_none();
        match &row.state {
            _ if is_current && matches!(row.state, RowState::Open { .. }) => Ok(()),
            RowState::Open { is_ingested, holds } => {
                let is_new = knowledge.complete_after_ms.is_some_and(|ms| row.message.created_at_ms > ms)
                    && !is_ingested
                    && !Holds::parse(Some(holds)).iter().any(|hold| hold.code.implies_doubt());
                self.add_holds(id, &Holds::parse(Some(holds)))?;
                self.hold_for_restore(id, !is_new)?;
                // The row may repeat an insert that the restore lost, and that was sent under another id.
                let has_new_id = !(*is_ingested || row.is_from_backup)
                    && trace::generated_at_ms(&row.message.message_id).is_some();
                if has_new_id && id > last_known { self.lose_trace(id) } else { Ok(()) }
            }
            RowState::Ended(..) => {
                if !is_current {
                    self.add_doubt(id, Cause::Restore)?;
                }
                self.adopt_erasure(id, &row.message, by)
            }
        }
    }

    /// Runs `ingest` for a row that a mirror has put in doubt, and records what `adopt` would have recorded for it.
    pub(crate) fn adopt_late(
        &self,
        ingest: impl FnOnce() -> rusqlite::Result<MessageId>,
    ) -> rusqlite::Result<MessageId> {
        let last_known = self.last_row()?;
        let message_id = ingest()?;
        let id = self.last_row()?;
        if id > last_known {
            self.note_lost_history()?;
            // The application may have been restored too, and have inserted the event again.
            if trace::generated_at_ms(&message_id).is_some() {
                self.lose_trace(id)?;
            }
            self.recover_copies_of(id)?;
        }
        Ok(message_id)
    }

    /// A wiped outbox row may mean that the restore lost an `erase`. So for such a row, erases the event's messages to that recipient.
    fn adopt_erasure(&self, id: i64, row: &Message, by: &By) -> rusqlite::Result<()> {
        if fingerprint::of_wiped(&row.recipient, &row.payload).is_none() {
            return Ok(());
        }
        let Some(record) = records(self, &[id])?.pop().filter(|record| !record.wiped) else { return Ok(()) };
        for member in event_group::members(self, &record.source, &record.message.dedup_key)? {
            if member.message.recipient == record.message.recipient {
                self.erase(member.id, by)?;
            }
        }
        Ok(())
    }

    /// Adds the restore's hold to a waiting message. With `adds_doubt`, also puts the message in doubt.
    pub(crate) fn hold_for_restore(&self, id: i64, adds_doubt: bool) -> rusqlite::Result<()> {
        let reason = if adds_doubt || self.doubt(id)?.is_some() { MAY_BE_SENT } else { NOT_SENT };
        self.add_holds(id, &Holds::parse(Some(reason)))?;
        if adds_doubt {
            self.add_doubt(id, Cause::Restore)?;
        }
        Ok(())
    }

    pub(crate) fn settle_by_stored_reports(&self) -> rusqlite::Result<()> {
        let mut after = 0;
        while let Some(id) = self.next_in_doubt(after)? {
            self.apply_reports(id)?;
            self.recover_copies_of(id)?;
            after = id;
        }
        Ok(())
    }

    /// Applies the result that an outbox row shows, if the transition is allowed. A message in flight is left to its request's outcome.
    pub(in crate::store::inbox) fn apply_outbox_result(
        &self,
        id: i64,
        ended: Status,
        reason: Option<&str>,
    ) -> rusqlite::Result<()> {
        let status: Status = self
            .prepare_cached("SELECT status FROM inbox WHERE id = ?1")?
            .query_row([id], |row| row.get(0))?;
        let reached_vendor = matches!(ended, Status::Sent | Status::Failed | Status::Error);
        let was_cancelled_too_late =
            status == Status::Cancelled && reached_vendor && self.has_incomplete_history(id)?;
        if status != Status::Sending && status.may_become(ended) || was_cancelled_too_late {
            self.move_on(id, status, ended, reason)?;
        }
        if reason::code(reason).is_some_and(ReasonCode::implies_doubt) {
            self.add_doubt(id, Cause::Unrecorded)
        } else if reached_vendor {
            Ok(())
        } else {
            self.remove_restore_doubt(Some(id))
        }
    }
}
