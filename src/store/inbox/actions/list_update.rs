//! What an update of a list does to the message of one row. The inbox decides, and the relay then copies the new content to the outbox
//! row (see [`super::requests::Revision`]).

use rusqlite::params;

use super::event_group;
use crate::base::clock;
use crate::model::content::Rendered;
use crate::model::lifecycle::Status;
use crate::model::message::Message;
use crate::model::reason::{self, Holds, ReasonCode};
use crate::store::inbox::admin::sources::OWN;
use crate::store::inbox::doubt::was_never_requested;
use crate::store::inbox::{Arrival, By, InitialStatus, Record, Turn, has_key};

/// `audit.did` of a message that got a new text or time, or that returned.
pub(crate) const UPDATE_ROW: &str = "UPDATE_ROW";
pub(crate) const REMOVE_ROW: &str = "REMOVE_ROW";

impl Record {
    /// Whether an update of its list has cancelled it, and nothing else stands against its return.
    pub(crate) fn may_return(&self) -> bool {
        self.status == Status::Cancelled
            && reason::code(self.reason.as_deref()) == Some(ReasonCode::RowRemoved)
            && self.doubt.is_none()
            && !self.wiped
    }
}

impl Turn<'_> {
    /// Ingests a row that is still in `outbox.db`, so that it can be changed before anything claims it. The relay later finds it to be a
    /// duplicate.
    pub(crate) fn ingest_ahead(&self, message: &Message) -> rusqlite::Result<()> {
        if !has_key(self, OWN, &message.dedup_key)? {
            self.take_over(OWN, &Arrival { message: message.clone(), initial: InitialStatus::Wait })?;
            self.doubt_if_restored(self.last_row()?)?;
        }
        Ok(())
    }

    /// Gives the message with `new`'s key its content, time and deadline. Returns false if that is no longer possible. The outdated
    /// text is then never retried or resent.
    pub(crate) fn update_row(&self, new: &Message, rendered: &Rendered, by: &By) -> rusqlite::Result<bool> {
        let Some(record) = self.untouched(&new.dedup_key, by)? else { return Ok(false) };
        let Record { id, status, ref message, .. } = record;
        let to = if status == Status::Cancelled { Status::Pending } else { status };
        self.move_on(id, status, to, record.reason.as_deref().filter(|_| to != Status::Pending))?;
        self.set_content(id, new.class.as_str(), &new.payload, new.expires_at_ms)?;
        // After a failover, the claim renders it for the other destination.
        if message.destination == new.destination {
            self.store_rendered(id, rendered)?;
        }
        // An overdue reminder is as fresh as a new row, or `max_age` and the quiet hours would count from a time before the update.
        let is_new_time = status == Status::Cancelled || new.not_before_ms != message.not_before_ms;
        let earliest_ms = if is_new_time && clock::now().trusted { self.now_ms } else { i64::MIN };
        self.set_requested_time(id, new.not_before_ms.max(earliest_ms))?;
        if status == Status::Cancelled && self.was_removed_while_held(&record)? {
            let reason = ReasonCode::Hold.with("it was on hold when its row was removed");
            self.add_holds(id, &Holds::parse(Some(&reason)))?;
        }
        let by = By { did: UPDATE_ROW, ..by.clone() };
        self.audit(&by, message.message_id.as_str(), Some(status.as_str()), Some(to.as_str())).map(|()| true)
    }

    /// Cancels the message with this key. Returns false if it may have been sent.
    pub(crate) fn remove_row(&self, key: &str, by: &By) -> rusqlite::Result<bool> {
        let Some(Record { id, status, message, .. }) = self.untouched(key, by)? else { return Ok(false) };
        if status != Status::Cancelled {
            self.move_on(
                id,
                status,
                Status::Cancelled,
                Some(&ReasonCode::RowRemoved.with("an update of its list no longer has the row")),
            )?;
            let by = By { did: REMOVE_ROW, ..by.clone() };
            self.audit(
                &by,
                message.message_id.as_str(),
                Some(status.as_str()),
                Some(Status::Cancelled.as_str()),
            )?;
        }
        Ok(true)
    }

    /// Keeps an outdated message from being retried or resent, and cancels its waiting copies.
    pub(crate) fn stop_row(&self, key: &str, by: &By) -> rusqlite::Result<()> {
        let (reason, by) = (
            ReasonCode::Cancel.with("its row has changed or was removed"),
            By { did: "CANCEL", ..by.clone() },
        );
        for record in event_group::members(self, OWN, key)?.iter().filter(|record| !record.may_return()) {
            self.cancel(record, Some(&reason), &by)?;
        }
        Ok(())
    }

    /// Lets a removed row wait again, for `adopt` to hold it or to give it its outbox row's result.
    pub(in crate::store::inbox) fn undo_removal(&self, source: &str, key: &str) -> rusqlite::Result<()> {
        match event_group::members(self, source, key)?.first() {
            Some(record) if record.message.dedup_key == key && record.may_return() => {
                self.move_on(record.id, Status::Cancelled, Status::Pending, None).map(drop)
            }
            _ => Ok(()),
        }
    }

    /// Keeps all removed rows from returning. In history that is lost, any of them may have returned and been sent.
    pub(crate) fn make_removals_final(&self, source: &str) -> rusqlite::Result<()> {
        let reason = ReasonCode::Cancel
            .with("its row was removed from the list, and what happened to it later is lost");
        self.prepare_cached("UPDATE inbox SET reason = ?2 WHERE source = ?1 AND dedup_key GLOB 'batch:*' AND status = 'CANCELLED' AND reason GLOB 'ROW_REMOVED:*'")?
            .execute([source, &reason])
            .map(drop)
    }

    /// The message, if no request for it can have reached a vendor and it could still go. Otherwise stops it.
    fn untouched(&self, key: &str, by: &By) -> rusqlite::Result<Option<Record>> {
        match event_group::members(self, OWN, key)?.into_iter().next() {
            Some(record)
                if (record.status.is_waiting() && !record.wiped || record.may_return())
                    && was_never_requested(self, record.id)? =>
            {
                Ok(Some(record))
            }
            _ => self.stop_row(key, by).map(|()| None),
        }
    }

    fn was_removed_while_held(&self, record: &Record) -> rusqlite::Result<bool> {
        self.prepare_cached("SELECT 1 FROM audit WHERE before = 'HELD' AND id = (SELECT max(id) FROM audit WHERE target = ?1 AND did = ?2)")?
            .exists(params![record.message.message_id, REMOVE_ROW])
    }

    /// The message is rendered again when it is released or claimed.
    pub(super) fn set_content(
        &self,
        id: i64,
        class: &str,
        payload: &str,
        expires_at_ms: Option<i64>,
    ) -> rusqlite::Result<()> {
        self.prepare_cached(
            "UPDATE inbox SET class = ?2, payload = ?3, expires_at_ms = ?4, rendered_payload = NULL, rendered_class = NULL, message_type = NULL
              WHERE id = ?1 AND status IN ('PENDING', 'HELD', 'PARKED') AND fingerprint IS NULL",
        )?
        .execute(params![id, class, payload, expires_at_ms])
        .map(drop)
    }
}
