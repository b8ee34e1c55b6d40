//! Applications' requests to cancel or reschedule a message.
//!
//! The relay reads the rows of `outbox_request`, this module decides each and stores the decision
//! in the table `request`, and the relay writes it back. `tests/model/requests.rs` checks the
//! protocol.
//!
//! # Invariants
//!
//! - **A request is applied once,** in the commit that stores its answer. If it is read again,
//!   after a crash or from a restored file, it gets the stored answer.
//! - **No claim comes between the ingest of a message and the requests that were read with it.**

mod actions;
mod blocked;
mod late_cancel;
mod repeated;
mod replay;
mod revision;

use std::ops::Range;

use rusqlite::{OptionalExtension, params};

use self::actions::NewTime;
pub(crate) use self::actions::{Cancellation, past_deadline};
pub(crate) use self::blocked::{BlockedMessage, blocked_scheduled, is_blocked};
pub(crate) use self::repeated::left_to_cancel;
pub(crate) use self::replay::{AnsweredCancel, needs_replay};
pub(crate) use self::revision::{Content, Revised, revised};
use crate::model::message::MessageId;
use crate::model::reason::ReasonCode;
use crate::store::inbox::history::facts::by_application;
use crate::store::inbox::{Did, Record, Turn};

/// Valid send times: Unix milliseconds with 13 digits.
pub(crate) const VALID_TIMES: Range<i64> = 1_000_000_000_000..10_000_000_000_000;

/// An unanswered row of `outbox_request`.
#[derive(Clone, Debug)]
pub struct OutboxRequest {
    pub(crate) row: i64,
    pub(crate) request_id: String,
    pub(crate) dedup_key: String,
    /// `None` if the row is invalid.
    pub(crate) action: Option<RequestedAction>,
    /// The outbox has a row for this request that is not PUBLISHED yet.
    pub(crate) awaits_ingestion: bool,
    /// The id of the newest `outbox_conflict` row that had this key when the request was made.
    pub(crate) last_conflict_id: Option<i64>,
    /// When the request was made, or `i64::MAX` if that is unknown. Set only for a replay: a
    /// followed table has the request from a history that this agent lacks.
    pub(crate) replay_at_ms: Option<i64>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum RequestedAction {
    Cancel,
    Reschedule { not_before_ms: i64 },
}

impl RequestedAction {
    pub(crate) fn parse(action: &str, not_before_ms: Option<i64>) -> Option<Self> {
        match (action, not_before_ms) {
            ("cancel", _) => Some(Self::Cancel),
            ("reschedule", Some(ms)) if VALID_TIMES.contains(&ms) => {
                Some(Self::Reschedule { not_before_ms: ms })
            }
            _ => None,
        }
    }
}

/// The answer to a request. Each variant but `Applied` has its reason.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Decision {
    Applied,
    /// The message was, or may have been, passed to the vendor.
    TooLate(String),
    Refused(String),
    UnknownKey(String),
}

impl Decision {
    pub(crate) fn from_columns(result: &str, reason: Option<String>) -> Self {
        let reason = reason.unwrap_or_default();
        match result {
            "APPLIED" => Self::Applied,
            "TOO_LATE" => Self::TooLate(reason),
            "UNKNOWN_KEY" => Self::UnknownKey(reason),
            _ => Self::Refused(reason),
        }
    }

    pub(crate) fn result(&self) -> &'static str {
        match self {
            Self::Applied => "APPLIED",
            Self::TooLate(_) => "TOO_LATE",
            Self::Refused(_) => "REFUSED",
            Self::UnknownKey(_) => "UNKNOWN_KEY",
        }
    }

    pub(crate) fn reason(&self) -> Option<&str> {
        match self {
            Self::Applied => None,
            Self::TooLate(reason) | Self::Refused(reason) | Self::UnknownKey(reason) => {
                Some(reason)
            }
        }
    }
}

/// A request with its stored decision.
#[derive(Clone, Debug)]
pub struct Answer {
    pub(crate) request: OutboxRequest,
    pub(crate) decision: Decision,
}

impl Turn<'_> {
    /// Applies requests in order. A request whose message has not been ingested gets no answer yet.
    pub(crate) fn apply_requests(
        &self,
        source: &str,
        requests: &[OutboxRequest],
    ) -> rusqlite::Result<Vec<Answer>> {
        let mut answers = Vec::new();
        for request in requests {
            let decision = match self.earlier_decision(source, request)? {
                None => {
                    let messages = self.messages_of(source, request)?;
                    self.decide(source, request, &messages)?
                }
                stored => stored,
            };

            if let Some(decision) = decision {
                answers.push(Answer {
                    request: request.clone(),
                    decision,
                });
            }
        }
        Ok(answers)
    }

    /// Runs `ingest` and applies the requests for its rows, so that no claim comes between the two.
    /// `conflict_ids` has one entry per ingested row: the row's id in `outbox_conflict`, or `None`
    /// if it came from `outbox`.
    pub(crate) fn with_requests(
        &self,
        source: &str,
        requests: &[OutboxRequest],
        conflict_ids: &[Option<i64>],
        ingest: impl FnOnce() -> rusqlite::Result<Vec<MessageId>>,
    ) -> rusqlite::Result<Vec<MessageId>> {
        if requests.is_empty() {
            return ingest();
        }

        // Apply requests before ingest too, so that one made before its key was inserted does not
        // affect the new message.
        self.apply_requests(source, requests)?;
        let last_old_row = self.last_row()?;
        let ingested = ingest()?;

        for request in requests.iter().filter(|request| request.awaits_ingestion) {
            // A key conflict inserted after the cancellation is probably a replacement, so it stays
            // HELD for review.
            let came_later = |message_id: &MessageId| {
                let mut rows = ingested.iter().zip(conflict_ids);
                rows.find(|(id, _)| *id == message_id)
                    .is_some_and(|(_, conflict)| *conflict > request.last_conflict_id)
            };
            let mut messages = self.messages_of(source, request)?;
            messages.retain(|Record { message, .. }| {
                message.dedup_key == request.dedup_key || !came_later(&message.message_id)
            });

            let Some(decision) = self.earlier_decision(source, request)? else {
                self.decide(source, request, &messages)?;
                continue;
            };

            // The request also covers key conflicts that are ingested after it was answered.
            messages.retain(|record| record.id > last_old_row);
            match request.action {
                Some(RequestedAction::Cancel) => {
                    self.cancel_all(&messages, &by_application(source, Did::Cancel))?;
                }
                Some(RequestedAction::Reschedule { not_before_ms })
                    if decision == Decision::Applied || request.replay_at_ms.is_some() =>
                {
                    for record in &messages {
                        let by = by_application(source, Did::Reschedule);
                        self.move_to(record, not_before_ms, self.now_ms, &by)?;
                    }
                }
                _ => {}
            }
        }

        Ok(ingested)
    }

    /// The stored decision on this request, if any. A followed table can have new row ids, so a
    /// replay is also recognised by the rest of its `request_id`: its time and its digest.
    fn earlier_decision(
        &self,
        source: &str,
        request: &OutboxRequest,
    ) -> rusqlite::Result<Option<Decision>> {
        let stored = self.stored_decision(source, &request.request_id)?;
        let has_time = request
            .replay_at_ms
            .is_some_and(|ms| VALID_TIMES.contains(&ms));
        if stored.is_some() || !has_time {
            return Ok(stored);
        }

        let former_id: Option<String> = self
            .prepare_cached(
                "SELECT request_id FROM request WHERE message_id = (SELECT message_id FROM inbox WHERE source = ?1 AND dedup_key = ?2)
                    AND substr(request_id, instr(request_id, '-')) = substr(?3, instr(?3, '-')) AND at_ms <> ?4",
            )?
            .query_row(params![source, request.dedup_key, request.request_id, self.now_ms], |row| row.get(0))
            .optional()?;
        match former_id {
            Some(id) => self.stored_decision(source, &id),
            None => Ok(None),
        }
    }

    fn stored_decision(
        &self,
        source: &str,
        request_id: &str,
    ) -> rusqlite::Result<Option<Decision>> {
        self.prepare_cached(
            "SELECT result, reason FROM request WHERE source = ?1 AND request_id = ?2",
        )?
        .query_row([source, request_id], |row| {
            let result: String = row.get("result")?;
            Ok(Decision::from_columns(&result, row.get("reason")?))
        })
        .optional()
    }

    /// Applies a new request to `messages`, and stores the decision. `None` if the request has to
    /// wait for its message to be ingested.
    fn decide(
        &self,
        source: &str,
        request: &OutboxRequest,
        messages: &[Record],
    ) -> rusqlite::Result<Option<Decision>> {
        let original = messages
            .iter()
            .find(|record| record.message.dedup_key == request.dedup_key);

        let decision = match (request.action, original) {
            (None, _) => {
                let detail =
                    "action must be cancel, or reschedule with not_before_ms in milliseconds";
                Decision::Refused(ReasonCode::Damaged.with(detail))
            }
            (_, None) if request.awaits_ingestion => return Ok(None),
            (_, None) => {
                Decision::UnknownKey(ReasonCode::UnknownKey.with("no message had this dedup_key"))
            }
            (Some(RequestedAction::Cancel), Some(_)) => {
                self.cancel_all(messages, &by_application(source, Did::Cancel))?
            }
            (Some(RequestedAction::Reschedule { not_before_ms }), Some(_)) => {
                let by = by_application(source, Did::Reschedule);
                let new_time = NewTime {
                    not_before_ms,
                    replay_at_ms: request.replay_at_ms,
                };
                let Some(decision) = self.reschedule_to(messages, new_time, &by)? else {
                    return Ok(None);
                };
                self.follow_up_reschedule(messages, not_before_ms, &decision)?;
                decision
            }
        };

        let message_id = original.map_or("", |record| record.message.message_id.as_str());
        self.prepare_cached(
            "INSERT INTO request (at_ms, source, request_id, message_id, result, reason) VALUES (?1, ?2, ?3, ?4, ?5, ?6)",
        )?
        .execute(params![self.now_ms, source, request.request_id, message_id, decision.result(), decision.reason()])?;
        Ok(Some(decision))
    }
}
