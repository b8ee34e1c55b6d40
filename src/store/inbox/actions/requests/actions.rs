//! Cancels and reschedules the messages of an event, for every interface: `outbox_request`,
//! commands, the API and the page.

use super::{Decision, OutboxRequest, RequestedAction};
use crate::base::clock;
use crate::model::lifecycle::Status;
use crate::model::message::Message;
use crate::model::reason::ReasonCode;
use crate::store::inbox::record::doubt::Cause;
use crate::store::inbox::record::event_group;
use crate::store::inbox::record::relation::Role;
use crate::store::inbox::{By, Fact, Record, Turn};

/// The effect of cancelling a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Cancellation {
    /// The message becomes CANCELLED, and was never sent.
    Stops,
    /// The message becomes CANCELLED, but may have been sent before a restore or by another agent.
    StopsInDoubt,
    /// The message was waiting for a retry after an unknown outcome, and becomes ERROR.
    StopsRetries,
    /// The message was or may have been passed to the vendor. It is never retried or resent.
    TooLate,
    /// The message is already CANCELLED, EXPIRED or SKIPPED, and not in doubt.
    Needless,
}

impl Cancellation {
    pub(crate) fn of(record: &Record) -> Self {
        if record.status.is_waiting() || record.may_return() {
            match record.doubt {
                None => Self::Stops,
                Some(Cause::Retry) => Self::StopsRetries,
                Some(Cause::Restore | Cause::Unrecorded) => Self::StopsInDoubt,
            }
        } else if why_too_late(record).is_some() {
            Self::TooLate
        } else {
            Self::Needless
        }
    }
}

#[derive(Clone, Copy)]
pub(super) struct NewTime {
    pub(super) not_before_ms: i64,
    /// As in [`super::OutboxRequest`].
    pub(super) replay_at_ms: Option<i64>,
}

impl Turn<'_> {
    /// The messages that a row of `outbox_request` covers.
    pub(super) fn messages_of(
        &self,
        source: &str,
        request: &OutboxRequest,
    ) -> rusqlite::Result<Vec<Record>> {
        match request.action {
            Some(RequestedAction::Reschedule { .. }) => {
                event_group::members(self, source, &request.dedup_key)
            }
            _ => self.messages_of_key(source, &request.dedup_key),
        }
    }

    /// The messages that a cancellation covers. A shared outbox gives each of its own key conflicts
    /// another one.
    pub(super) fn messages_of_key(&self, source: &str, key: &str) -> rusqlite::Result<Vec<Record>> {
        event_group::members_where(self, source, key, |role| role != Role::SharedConflict)
    }

    /// Cancels a message as far as its status allows. `record` must have been read in this turn.
    /// Only an operator gives a `reason`.
    pub(crate) fn cancel(
        &self,
        record: &Record,
        reason: Option<&str>,
        by: &By,
    ) -> rusqlite::Result<Cancellation> {
        let effect = Cancellation::of(record);
        let message_id = &record.message.message_id;

        if record.status.is_waiting() || record.may_return() {
            let withdrawn = match effect {
                Cancellation::Stops => ReasonCode::Withdrawn.with("the application cancelled it"),
                _ => ReasonCode::MayBeSent
                    .with("the application cancelled it, but it may have been sent before"),
            };
            let is_cancelled = self.move_on(
                record.id,
                record.status,
                Status::Cancelled,
                reason.or(Some(&withdrawn)),
            )?;
            self.keep_cancellation(record)?;
            self.keep_first_run(record)?;

            let after = if is_cancelled {
                Status::Cancelled
            } else {
                Status::Error
            };
            self.audit_move(by, message_id, record.status, after)?;
        }

        if matches!(effect, Cancellation::TooLate | Cancellation::StopsRetries) {
            self.record_late_cancel(record, by)?;
        }
        Ok(effect)
    }

    /// Records that a cancelled message was part of a job's first run. In an inbox that was rebuilt,
    /// only its hold has said so.
    fn keep_first_run(&self, record: &Record) -> rusqlite::Result<()> {
        let id = record.message.message_id.as_str();
        if record.holds().has(ReasonCode::NewJob) && !Fact::HeldByJob.is_true_of(self, id)? {
            self.establish(Fact::HeldByJob, id, "")?;
        }
        Ok(())
    }

    /// Cancels `messages` for an application. The result is TOO_LATE if any of them may have been
    /// sent.
    pub(super) fn cancel_all(&self, messages: &[Record], by: &By) -> rusqlite::Result<Decision> {
        for record in messages {
            self.cancel(record, None, by)?;
        }

        Ok(messages
            .iter()
            .find_map(why_too_late)
            .map_or(Decision::Applied, Decision::TooLate))
    }

    /// Reschedules an event's waiting messages. `messages` begins with the one that the request
    /// names. Held key conflicts are rescheduled too, but do not affect the result.
    pub(crate) fn reschedule(
        &self,
        messages: &[Record],
        not_before_ms: i64,
        by: &By,
    ) -> rusqlite::Result<Option<Decision>> {
        let new_time = NewTime {
            not_before_ms,
            replay_at_ms: None,
        };
        self.reschedule_to(messages, new_time, by)
    }

    pub(super) fn reschedule_to(
        &self,
        messages: &[Record],
        new_time: NewTime,
        by: &By,
    ) -> rusqlite::Result<Option<Decision>> {
        let Some((named, derived)) = messages.split_first() else {
            return Ok(None);
        };
        let (conflicts, others): (Vec<&Record>, Vec<&Record>) = derived
            .iter()
            .filter(|record| !record.status.is_finished())
            .partition(|record| record.is_held_conflict());

        // A finished message does not count if a copy or a released conflict has taken its place.
        let is_replaced = named.status.is_finished() && !others.is_empty();
        let mut decision = if is_replaced {
            Decision::Applied
        } else {
            self.reschedule_one(named, new_time, by)?
        };
        for record in others {
            let own = self.reschedule_one(record, new_time, by)?;
            if decision == Decision::Applied {
                decision = own;
            }
        }

        if decision == Decision::Applied {
            for record in conflicts {
                self.reschedule_one(record, new_time, by)?;
            }
        }
        Ok(Some(decision))
    }

    /// Follows the reschedule that an application has asked for. After a refusal, the old time is wrong,
    /// and the application may never read the answer.
    pub(crate) fn follow_up_reschedule(
        &self,
        messages: &[Record],
        not_before_ms: i64,
        decision: &Decision,
    ) -> rusqlite::Result<()> {
        let why = "its application has rescheduled it past its deadline. Cancel it, and insert a new message with a new key";
        for record in messages.iter().filter(|one| one.status.is_waiting()) {
            match decision {
                Decision::Applied => self.note_statement(record, self.now_ms, not_before_ms)?,
                Decision::Refused(_) => {
                    self.hold(&[record.id], &ReasonCode::RowChanged.with(why))?;
                    self.note_statement(record, self.now_ms, not_before_ms)?;
                }
                Decision::TooLate(_) | Decision::UnknownKey(_) => {}
            }
        }
        Ok(())
    }

    /// Reschedules one message, which must have been read in this turn. A HELD or PARKED message
    /// keeps its status.
    fn reschedule_one(
        &self,
        record: &Record,
        new_time: NewTime,
        by: &By,
    ) -> rusqlite::Result<Decision> {
        let Some(too_late) = why_too_late(record) else {
            return self.move_to(record, new_time.not_before_ms, self.now_ms, by);
        };

        let lacks_history = record.status.is_waiting()
            && matches!(record.doubt, Some(Cause::Restore | Cause::Unrecorded));
        let replay_at_ms = match new_time.replay_at_ms {
            Some(ms) if lacks_history => ms,
            _ => return Ok(Decision::TooLate(too_late)),
        };

        // Unless it had been sent, the message was rescheduled in the lost history, so repeat that.
        // It keeps its doubt and its holds.
        let asked_at_ms = replay_at_ms.min(self.now_ms);
        let decision = self.move_to(record, new_time.not_before_ms, asked_at_ms, by)?;

        let was_due = record.message.not_before_ms <= asked_at_ms;
        if was_due {
            return Ok(Decision::TooLate(too_late));
        }
        Ok(decision)
    }

    /// Gives a message a new send time, unless it has finished or would expire first.
    pub(super) fn move_to(
        &self,
        record: &Record,
        not_before_ms: i64,
        asked_at_ms: i64,
        by: &By,
    ) -> rusqlite::Result<Decision> {
        let Record {
            id,
            status,
            ref message,
            ..
        } = *record;

        if status.is_finished() {
            let detail = format!("it is {status}. Insert a new message with a new dedup_key");
            return Ok(Decision::Refused(ReasonCode::AlreadyEnded.with(detail)));
        }
        if let Some(refusal) = past_deadline(message, not_before_ms.max(asked_at_ms)) {
            return Ok(refusal);
        }

        // A past time means "at once", so `max_age` and the quiet hours count from the request.
        let earliest_ms = if clock::now().trusted {
            asked_at_ms
        } else {
            i64::MIN
        };
        self.set_requested_time(id, not_before_ms.max(earliest_ms))?;

        // The status stays, but `move_on` allocates a change number, so that the new time is
        // written back.
        let reason = match status {
            Status::Pending => None,
            _ => record.reason.as_deref(),
        };
        self.move_on(id, status, status, reason)?;
        self.audit_move(by, &message.message_id, status, status)?;
        Ok(Decision::Applied)
    }
}

impl Record {
    /// Whether a request could give it some later time.
    pub(crate) fn can_be_rescheduled(&self, now_ms: i64) -> bool {
        let deadline_ms = self.message.expires_at_ms;
        self.status.is_waiting()
            && why_too_late(self).is_none()
            && deadline_ms.is_none_or(|deadline_ms| deadline_ms > now_ms)
    }
}

/// The refusal of a send time at which the message would have expired.
pub(crate) fn past_deadline(message: &Message, send_ms: i64) -> Option<Decision> {
    let detail = "it would expire first. Cancel it, and insert a new message with a new dedup_key";
    (message.expires_at_ms? <= send_ms)
        .then(|| Decision::Refused(ReasonCode::PastDeadline.with(detail)))
}

/// Why it is too late to cancel or reschedule the message. `None` if it has certainly not reached
/// the vendor.
fn why_too_late(record: &Record) -> Option<String> {
    let detail = match record.status {
        Status::Sending => "its request is in flight",
        Status::Sent => "the vendor has already accepted it",
        Status::Failed => "it was passed to the vendor and failed",
        status if status == Status::Error || record.doubt.is_some() => {
            "it may have been sent already"
        }
        _ => return None,
    };
    Some(ReasonCode::AlreadyStarted.with(detail))
}
