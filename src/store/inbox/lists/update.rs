//! What an update of a list does to the message of one row: it changes, removes, holds or returns
//! the message. A message that no longer waits cannot change, and is kept from being retried or
//! resent instead.
//!
//! # Invariants
//!
//! - **The inbox decides an update of a list.** A message is changed in the same turn that finds it
//!   unclaimed, and the relay then copies the change to the outbox row (`Revised` in
//!   `src/store/inbox/actions/requests/`). Only such an update can return a CANCELLED message to
//!   the queue, apart from a restore or `adopt` that finds the row returned in another copy.

use rusqlite::params;

use crate::base::clock;
use crate::model::content::Rendered;
use crate::model::lifecycle::Status;
use crate::model::message::Message;
use crate::model::reason::{self, Holds, Occasion, ReasonCode};
use crate::model::revision::Edit;
use crate::store::inbox::doubt::{restore, trace};
use crate::store::inbox::record::doubt::Cause;
use crate::store::inbox::record::event_group;
use crate::store::inbox::record::removal::Removal;
use crate::store::inbox::rules::holds::Subject;
use crate::store::inbox::sources::OWN;
use crate::store::inbox::{
    Arrival, By, Did, Fact, InitialStatus, Record, Turn, has_key, known_key,
};

pub(crate) const OUTDATED: &str = "its row has changed or was removed";

/// Why an upload holds a message until an update of its list has a valid row for it. All causes
/// share the code `ROW_INVALID`.
#[derive(Clone, Copy)]
pub(crate) enum RowHold {
    Invalid,
    /// An upload without `--update` had a row that speaks against it.
    Contradicted,
    /// An update of another list dropped its appointment.
    OtherList,
}

impl RowHold {
    pub(crate) const fn detail(self) -> &'static str {
        match self {
            Self::Invalid => "its row may be one that was invalid in an update of its list",
            Self::Contradicted => "a later upload of its list contradicts it",
            Self::OtherList => "its appointment was moved or removed in another list",
        }
    }
}

impl Record {
    fn is_changeable(&self) -> bool {
        (self.status.is_waiting() && !self.wiped || self.may_return())
            && self.relation.is_none()
            && self.doubt != Some(Cause::Retry)
    }

    /// Whether an update of its list has cancelled it, so that another can bring it back.
    pub(crate) fn may_return(&self) -> bool {
        self.status == Status::Cancelled
            && reason::code(self.reason.as_deref()) == Some(ReasonCode::RowRemoved)
            && !self.wiped
    }
}

impl Turn<'_> {
    /// Ingests a row that is still in `outbox.db`, so that it can be changed before anything claims
    /// it. The relay later finds it to be a duplicate.
    pub(crate) fn ingest_ahead(&self, message: &Message) -> rusqlite::Result<()> {
        if has_key(self, OWN, &message.dedup_key)? {
            return Ok(());
        }

        let arrival = Arrival {
            message: message.clone(),
            initial: InitialStatus::Wait,
        };
        self.admit(OWN, &arrival, None, false, None)?;
        self.doubt_if_restored(self.last_row()?)?;
        Ok(())
    }

    /// Gives the message with `new`'s key its content, time and deadline. The message keeps its
    /// doubt, and its holds except that for an invalid row. Returns false if it no longer waits.
    /// The outdated text is then never retried or resent.
    pub(crate) fn update_row(
        &self,
        new: &Message,
        rendered: &Rendered,
        by: &By,
    ) -> rusqlite::Result<bool> {
        let Some(record) = self.untouched(&new.dedup_key, by)? else {
            return Ok(false);
        };
        let id = record.id;
        let status = record.status;
        let message = &record.message;
        self.keep_marks(id)?;

        let mut holds = record.holds().without(ReasonCode::RowInvalid);
        if holds.is_empty() && record.has_incomplete_history() {
            // Only a release ends the doubt. The claim would hold it too, but unseen until then.
            holds = Holds::parse(Some(restore::MAY_BE_SENT));
        }
        let to = match status {
            Status::Held if record.holds().has(ReasonCode::RowInvalid) => holds.status(),
            Status::Cancelled => Status::Pending,
            _ => status,
        };
        if status == Status::Cancelled {
            self.undo_removal(&record)?;
            self.hold_if_period_is_missing(id)?;
        } else {
            let reason = (to != Status::Pending).then(|| holds.to_string());
            self.move_on(id, status, to, reason.as_deref())?;
            if status != Status::Pending {
                self.revise_if_holds_changed(&record)?;
            }
        }

        self.hold_as_due(&Subject::unread(OWN, message), Occasion::Upload, None)?;
        self.set_content(id, new.class.as_str(), &new.payload, new.expires_at_ms)?;
        // After a failover, the claim renders it for the other destination.
        if message.destination == new.destination {
            self.store_rendered(id, rendered)?;
        }

        // An overdue reminder is as fresh as a new row, or `max_age` and the quiet hours would
        // count from a time before the update.
        let is_new_time = status == Status::Cancelled || new.not_before_ms != message.not_before_ms;
        let earliest_ms = if is_new_time && clock::now().trusted {
            self.now_ms
        } else {
            i64::MIN
        };
        self.set_requested_time(id, new.not_before_ms.max(earliest_ms))?;

        self.audit_move(&by.doing(Did::UpdateRow), &message.message_id, status, to)?;
        Ok(true)
    }

    /// Cancels the message with this key. Returns false if it no longer waits.
    pub(crate) fn remove_row(&self, key: &str, why: Removal, by: &By) -> rusqlite::Result<bool> {
        let Some(record) = self.untouched(key, by)? else {
            return Ok(false);
        };

        if self.mark_removed_as(&record, why)? {
            let id = &record.message.message_id;
            let by = by.doing(Did::RemoveRow);
            self.audit_move(&by, id, record.status, Status::Cancelled)?;
        }
        Ok(true)
    }

    /// Holds the waiting messages with this key, until an update has a valid row for them or none.
    pub(crate) fn hold_row(&self, key: &str, why: RowHold, by: &By) -> rusqlite::Result<()> {
        let reason = ReasonCode::RowInvalid.with(why.detail());
        for record in event_group::members(self, OWN, key)? {
            if record.status.is_waiting() {
                self.hold_and_audit(&record, &reason, by)?;
            }
        }
        Ok(())
    }

    pub(super) fn hold_and_audit(
        &self,
        record: &Record,
        reason: &str,
        by: &By,
    ) -> rusqlite::Result<()> {
        self.hold(&[record.id], reason)?;
        let id = &record.message.message_id;
        self.audit_move(&by.doing(Did::Hold), id, record.status, Status::Held)
    }

    /// Holds a reminder for a customer whose earlier one a person has stopped.
    pub(crate) fn hold_again(&self, key: &str) -> rusqlite::Result<()> {
        match known_key(self, OWN, key)? {
            Some(known) => self.hold(&[known.id], Holds::AFTER_STOPPED_REMINDER),
            None => Ok(()),
        }
    }

    /// Notes that a message has a new appointment. A lost history may have sent its reminder under
    /// another id, which no lookup would ask for.
    pub(crate) fn note_new_appointment(&self, key: &str) -> rusqlite::Result<()> {
        for record in event_group::members(self, OWN, key)? {
            if record.status.is_waiting() && record.doubt.is_none() {
                self.hold_if_period_is_missing(record.id)?;
            }
            self.lose_trace(record.id)?;
        }
        Ok(())
    }

    pub(crate) fn set_superseded(&self, key: &str, is_superseded: bool) -> rusqlite::Result<()> {
        let Some(record) = event_group::members(self, OWN, key)?.into_iter().next() else {
            return Ok(());
        };

        let id = record.message.message_id.as_str();
        if is_superseded {
            self.establish(Fact::Superseded, id, "")
        } else {
            self.retract(Fact::Superseded, id)
        }
    }

    /// Records what became of the row of a message that may have gone, for whoever calls its
    /// customer.
    pub(crate) fn note_outdated(&self, key: &str, fact: Fact, value: &str) -> rusqlite::Result<()> {
        let Some(record) = event_group::members(self, OWN, key)?.into_iter().next() else {
            return Ok(());
        };

        let id = record.message.message_id.as_str();
        self.retract(fact, id)?;
        self.establish(fact, id, value)
    }

    /// Forgets where a row had moved, because it is back.
    pub(crate) fn forget_move(&self, key: &str) -> rusqlite::Result<()> {
        match event_group::members(self, OWN, key)?.first() {
            Some(record) => self.retract(Fact::MovedTo, record.message.message_id.as_str()),
            None => Ok(()),
        }
    }

    /// Cancels a message that an update removed in another history. Returns whether it was waiting.
    pub(in crate::store::inbox) fn mark_removed(&self, record: &Record) -> rusqlite::Result<bool> {
        self.mark_removed_as(record, Removal::Unknown)
    }

    fn mark_removed_as(&self, record: &Record, why: Removal) -> rusqlite::Result<bool> {
        let is_removed = record.status.is_waiting()
            && self.move_on(
                record.id,
                record.status,
                Status::Cancelled,
                Some(why.reason()),
            )?;
        if !is_removed {
            return Ok(false);
        }

        let id = record.message.message_id.as_str();
        let was_on_hold = self.own_holds(record)?.iter().any(|hold| {
            hold.code.is_hold() && !hold.code.implies_doubt() && hold.code != ReasonCode::RowInvalid
        });
        if was_on_hold {
            self.establish(Fact::RemovedOnHold, id, "")?;
        } else {
            self.retract(Fact::RemovedOnHold, id)?;
        }

        self.revise(record.id, Edit::Removal)?;
        Ok(true)
    }

    /// Keeps an outdated message from being retried or resent, and cancels its waiting copies.
    pub(crate) fn stop_row(&self, key: &str, by: &By) -> rusqlite::Result<()> {
        let reason = ReasonCode::Cancel.with(OUTDATED);
        let by = By::new(&by.who, Did::Cancel, Some(OUTDATED.to_owned()));
        for record in event_group::members(self, OWN, key)? {
            if !record.may_return() {
                self.cancel(&record, Some(&reason), &by)?;
            }
        }
        Ok(())
    }

    /// Puts the customer of an outdated message on the list of those to call, or takes them off
    /// because it is right again.
    pub(crate) fn set_to_call(&self, key: &str, is_to_call: bool) -> rusqlite::Result<()> {
        let Some(record) = event_group::members(self, OWN, key)?.into_iter().next() else {
            return Ok(());
        };

        let id = record.message.message_id.as_str();
        if is_to_call {
            self.establish(Fact::ToCall, id, "")
        } else {
            self.withdraw_call(id)
        }
    }

    /// Lets a removed row wait again, on hold if it was on hold or is in doubt. Any other message
    /// stays as it is.
    pub(in crate::store::inbox) fn undo_removal(&self, record: &Record) -> rusqlite::Result<()> {
        if !record.may_return() {
            return Ok(());
        }

        let id = record.id;
        let is_traceable = trace::is_traceable(self, record.id)?;
        // A trigger lets no message in doubt become PENDING.
        self.remove_doubt(id)?;
        self.move_on(id, Status::Cancelled, Status::Pending, None)?;

        if let Some(cause) = record.doubt {
            self.add_doubt(id, cause)?;
            self.hold_for_restore(id, false)?;
        }
        if !is_traceable {
            self.lose_trace(id)?;
        }
        if Fact::RemovedOnHold.is_true_of(self, record.message.message_id.as_str())? {
            self.add_holds(id, &Holds::parse(Some(Holds::ROW_RETURNED)))?;
        }
        Ok(())
    }

    pub(crate) fn is_changeable(&self, key: &str) -> rusqlite::Result<bool> {
        Ok(event_group::members(self, OWN, key)?
            .first()
            .is_some_and(Record::is_changeable))
    }

    /// The message, if it can still be sent and may be changed. Otherwise stops it.
    fn untouched(&self, key: &str, by: &By) -> rusqlite::Result<Option<Record>> {
        match event_group::members(self, OWN, key)?.into_iter().next() {
            Some(record) if record.is_changeable() => Ok(Some(record)),
            _ => self.stop_row(key, by).map(|()| None),
        }
    }

    /// Replaces a waiting message's content. It is rendered again when it is released or claimed.
    /// Its appointment and name are unknown until an update stores them again.
    pub(in crate::store::inbox) fn set_content(
        &self,
        id: i64,
        class: &str,
        payload: &str,
        expires_at_ms: Option<i64>,
    ) -> rusqlite::Result<()> {
        self.revise(id, Edit::Content)?;

        self.prepare_cached("UPDATE sheet_row SET appointment = NULL, name_digest = NULL WHERE dedup_key = (SELECT dedup_key FROM inbox WHERE id = ?1)")?
            .execute([id])?;
        self.prepare_cached(
            "UPDATE inbox SET class = ?2, payload = ?3, expires_at_ms = ?4, rendered_payload = NULL, rendered_class = NULL, message_type = NULL
              WHERE id = ?1 AND status IN ('PENDING', 'HELD', 'PARKED') AND fingerprint IS NULL",
        )?
        .execute(params![id, class, payload, expires_at_ms])
        .map(drop)
    }
}
