//! Operator actions on messages and destinations. Each is audited in the same turn.

use rusqlite::params;

use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::model::reason::ReasonCode;
use crate::store::inbox::doubt::{Grounds, objection};
use crate::store::inbox::shared::pauses::LastPause;
use crate::store::inbox::{By, Did, Record, Turn, records};

/// A status change that an operator or a lookup requests.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Move {
    /// `inbox.id`.
    pub id: i64,
    /// For the audit log.
    pub message_id: MessageId,
    /// The expected status. Nothing changes if the message has another.
    pub from: Status,
    /// The new status. A move from PENDING to PENDING ends the message's current delay.
    pub to: Status,
    /// The new reason.
    pub reason: Option<String>,
    /// If `to` is PENDING: send now, even if scheduled for later.
    pub at_once: bool,
    /// If `to` is PENDING: a new destination.
    pub destination: Option<String>,
}

impl Turn<'_> {
    /// Applies a move. False if the status is no longer `from`, or the message must not be sent.
    pub fn change(&self, change: &Move, by: &By) -> rusqlite::Result<bool> {
        let Move { id, from, to, .. } = change;
        let before = records(self, &[*id])?.pop();

        if *to == Status::Pending {
            // Refuse if a stored report or the history contradicts the caller's belief that the
            // message was not sent.
            if self.apply_reports(*id)? || objection(self, *id, Grounds::Person)?.is_some() {
                return Ok(false);
            }

            // A requeued message gets all its attempts and its queue position back.
            let found = self
                .prepare_cached(
"UPDATE inbox SET destination = coalesce(?3, destination), attempts = 0 WHERE id = ?1 AND status = ?2",
                )?
                .execute(params![id, from, change.destination])?;
            if found == 0 {
                return Ok(false);
            }
            self.schedule_release(change, by)?;
        }

        if (from != to || change.reason.is_some())
            && !self.move_on(*id, *from, *to, change.reason.as_deref())?
        {
            return Ok(false);
        }

        self.audit(
            by,
            change.message_id.as_str(),
            Some(from.as_str()),
            Some(to.as_str()),
        )?;

        if *to == Status::Held && by.did == Did::Hold.as_str() {
            self.keep_repeated_hold(*id)?;
        }
        if *to == Status::Pending && from != to {
            self.overrule_doubt(*id, &change.message_id, by)?;
            if let Some(record) = &before {
                self.hold_on_return(record)?;
                if by.did == Did::Release.as_str() {
                    self.pass_list_hold(&record.message.dedup_key, change.message_id.as_str())?;
                }
            }
            for record in &records(self, &[*id])? {
                self.cancel_superseded_copies(record, by)?;
            }
        }
        if let Some(record) = &before {
            self.revise_if_holds_changed(record)?;
        }

        Ok(true)
    }

    /// Lifts one hold that a held message has. Its other holds stay.
    pub(in crate::store::inbox) fn lift_hold(
        &self,
        record: &Record,
        code: ReasonCode,
        by: &By,
    ) -> rusqlite::Result<()> {
        let holds = record.holds().without(code);
        let status = holds.status();
        let reason = (status != Status::Pending).then(|| holds.to_string());
        self.move_on(record.id, record.status, status, reason.as_deref())?;
        self.revise_if_holds_changed(record)?;

        let id = record.message.message_id.as_str();
        let (before, after) = (record.status.as_str(), status.as_str());
        self.audit(&by.doing(Did::Release), id, Some(before), Some(after))
    }

    /// Pauses a destination, or all of them with `ALL`.
    pub fn pause(&self, name: &str, by: &By) -> rusqlite::Result<()> {
        self.prepare_cached(
            "INSERT INTO destination (name, paused_at_ms, paused_note) VALUES (?1, ?2, ?3)
             ON CONFLICT (name) DO UPDATE SET paused_at_ms = coalesce(paused_at_ms, ?2), paused_note = coalesce(?3, paused_note)",
        )?
        .execute(params![name, self.now_ms, by.note])?;

        self.note_pause(name, LastPause::Local(self.now_ms))?;
        self.audit(by, name, None, None)
    }

    /// Ends a pause. False if there was none.
    pub fn resume(&self, name: &str, by: &By) -> rusqlite::Result<bool> {
        let ended = self
            .prepare_cached(
                "UPDATE destination SET paused_at_ms = NULL, paused_note = NULL WHERE name = ?1 AND paused_at_ms IS NOT NULL",
            )?
            .execute([name])?;

        if ended == 1 {
            self.audit(by, name, None, None)?;
        }
        Ok(ended == 1)
    }
}
