//! Changes a message's status. A change that an operator or a lookup requests is audited in the same
//! turn.

use rusqlite::params;

use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::model::reason::{Occasion, ReasonCode};
use crate::store::db::Lossy;
use crate::store::inbox::record::behind::Behind::{EarlierMessage, Requests};
use crate::store::inbox::rules::holds::{Context, Subject, due};
use crate::store::inbox::rules::line::may_go_ahead;
use crate::store::inbox::rules::objection::{Grounds, objection};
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

impl Move {
    /// The occasion for the rules of holds, if `to` is PENDING.
    pub(crate) fn occasion(&self) -> Occasion {
        match self.from {
            Status::Error => Occasion::Return,
            _ => Occasion::Release,
        }
    }
}

impl Turn<'_> {
    /// Applies a move. False if the status is no longer `from`, or the message must not be sent.
    pub fn change(&self, change: &Move, by: &By) -> rusqlite::Result<bool> {
        let Some(before) = records(self, &[change.id])?.pop() else {
            return Ok(false);
        };
        Ok(self
            .change_record(&before, change, by, self.context(None))?
            .is_some())
    }

    /// Like [`Turn::change`], for a record that was just read in this turn. Returns the holds that the
    /// message has got instead of being queued, or `None` if the move is refused.
    pub(crate) fn change_record(
        &self,
        before: &Record,
        change: &Move,
        by: &By,
        context: Context<'_>,
    ) -> rusqlite::Result<Option<Vec<String>>> {
        let Move { id, from, to, .. } = *change;
        if to != Status::Pending {
            let is_moved = self.move_and_audit(change, by)?;
            if is_moved {
                self.revise_if_holds_changed(before)?;
            }
            return Ok(is_moved.then(Vec::new));
        }

        // Refuse if a stored report or the history contradicts the caller's belief that the message was
        // not sent.
        if self.apply_reports(id)?
            || objection(self, id, Grounds::Person)?.is_some()
            || before.status != from
        {
            return Ok(None);
        }
        let subject = Subject::of(before);
        let holds = due(context, &subject, change.occasion())?;

        // A requeued message gets all its attempts and its queue position back.
        if before.attempts > 0 || change.destination.is_some() {
            self.prepare_cached("UPDATE inbox SET destination = coalesce(?2, destination), attempts = 0 WHERE id = ?1")?
                .execute(params![id, change.destination])?;
        }
        if change.at_once && !context.is_in_bulk && may_go_ahead(self, before, self.now_ms)? {
            let unblock =
                format!("UPDATE inbox SET behind = behind & ~{EarlierMessage} WHERE id = ?1");
            self.execute(&unblock, [id])?;
        }
        self.schedule_release(change, by)?;
        if !self.move_and_audit(change, by)? {
            return Ok(None);
        }

        self.store_holds(&holds, &subject, before)?;
        if change.occasion() == Occasion::Release {
            self.let_pass(context, &subject, &holds)?;
        }
        if from != to {
            self.overrule_doubt(id, &change.message_id, by)?;
            self.cancel_superseded_copies(before, by)?;
        }
        self.revise_if_holds_changed(before)?;
        Ok(Some(holds))
    }

    fn move_and_audit(&self, change: &Move, by: &By) -> rusqlite::Result<bool> {
        let Move { id, from, to, .. } = *change;
        let reason = change.reason.as_deref();
        if (from != to || reason.is_some()) && !self.move_on(id, from, to, reason)? {
            return Ok(false);
        }

        self.audit_move(by, &change.message_id, from, to)?;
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

        let id = &record.message.message_id;
        self.audit_move(&by.doing(Did::Release), id, record.status, status)
    }

    /// Changes a message's status; false if it is no longer `from`. A message that waits for a
    /// retry after an unknown outcome can only become SENT or ERROR: any other change makes it
    /// ERROR, and returns false.
    pub fn move_on(
        &self,
        id: i64,
        from: Status,
        to: Status,
        reason: Option<&str>,
    ) -> rusqlite::Result<bool> {
        let leaves_the_retries = !from.is_finished() && !matches!(to, Status::Sent | Status::Error);
        if leaves_the_retries && self.retry_doubt(id)?.is_some() {
            self.stop_retries(id, from, reason)?;
            return Ok(false);
        }

        let sql = format!(
            "UPDATE inbox SET status = ?3, reason = ?4, change = ?5, updated_at_ms = ?6, behind = behind & ~{Requests} WHERE id = ?1 AND status = ?2"
        );
        let moved = self.prepare_cached(&sql)?.execute(params![
            id,
            from,
            to,
            reason,
            self.next_change(),
            self.now_ms
        ])?;
        if moved != 1 {
            return Ok(false);
        }

        if from.is_finished() || to.is_finished() {
            self.account_for_result(id, from, to)?;
        }
        Ok(true)
    }

    /// Updates the doubt and the tally of a message that has gained, lost or changed its result.
    fn account_for_result(&self, id: i64, from: Status, to: Status) -> rusqlite::Result<()> {
        if matches!(to, Status::Sent | Status::Failed) {
            self.remove_doubt(id)?;
        } else {
            self.remove_retry_doubt(id)?;
        }

        let destination = self
            .prepare_cached("SELECT destination FROM inbox WHERE id = ?1")?
            .query_row([id], |row| row.lossy(0))?;
        if from.is_finished() {
            self.count(&destination, from.as_str(), -1);
        }
        if to.is_finished() {
            self.count(&destination, to.as_str(), 1);
        }
        Ok(())
    }
}
