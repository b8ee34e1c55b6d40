//! A later row whose content its key has had before.
//!
//! Only a repeat of the key's latest row is a *retry*, which changes nothing. Any other is a *return*, and
//! holds the versions that it questions, as a correction does:
//!
//! | The version that it returns to | Result |
//! |---|---|
//! | Waits | It is the latest again. |
//! | Has provably not arrived | A new version is held, so that a person can send it. |
//! | May have gone | The row is unused input if the customer gets another version too. |
//! | Is wiped, or its key was cancelled | It is the latest again, and nothing can send it. |
//!
//! A repeat for another time also holds the scheduled versions that have the former one.
//!
//! # Invariant
//!
//! **A content never has two versions that wait or may have gone.** So producers that alternate add no
//! version until a person has decided. A return that a person has overruled stays the latest row, so that
//! they then stop adding any.

use rusqlite::{Connection, Result};

use crate::model::fingerprint::{self, tells_apart};
use crate::model::lifecycle::Status;
use crate::model::message::{Message, MessageId};
use crate::model::reason::{self, ReasonCode};
use crate::model::unused::{self, UnusedInput};
use crate::store::inbox::history::facts::was_cancelled;
use crate::store::inbox::record::event_group;
use crate::store::inbox::record::relation::return_id;
use crate::store::inbox::rules::latest::{Statement, content_of, is_same_time, newest_standing};
use crate::store::inbox::rules::versions::{Standing, is_replaced};
use crate::store::inbox::{Fact, Record, Turn, records};

/// What is known about a row beside its message.
#[derive(Clone, Copy, Default)]
pub(crate) struct LaterRow {
    /// It may have been ingested before, so it counts only if it is younger than all that is known.
    pub(crate) may_be_read_again: bool,
    /// A job has printed it, or a reschedule follows it.
    pub(crate) proves_no_time: bool,
    /// The time of a reschedule that precedes it, and may not be applied yet.
    pub(crate) rescheduled_to_ms: Option<i64>,
}

pub(in crate::store::inbox) enum Repeat {
    /// The version with this id stands for the row.
    Of(MessageId),
    /// The row must be stored as a key conflict, with this id unless it has a row of its own.
    NeedsVersion(MessageId),
    /// No version in this inbox has its content.
    Unknown,
}

impl Turn<'_> {
    /// Applies a row that repeats some content of `key`.
    pub(in crate::store::inbox) fn take_repeat(
        &self,
        source: &str,
        key: &str,
        message: &Message,
        row: LaterRow,
    ) -> Result<Repeat> {
        let content = fingerprint::of(message);
        let Some(latest) = newest_standing(self, source, key)? else {
            return Ok(Repeat::Unknown);
        };
        if row.may_be_read_again && message.created_at_ms <= Statement::about(self, &latest)?.at_ms
        {
            return Ok(Repeat::Unknown);
        }
        if !tells_apart(&content, &content_of(self, &latest)?) {
            self.compare_times(key, &latest, message, row)?;
            return Ok(Repeat::Of(latest.message.message_id));
        }

        let members = event_group::members(self, source, key)?;
        let (mut same, mut others) = (Vec::new(), Vec::new());
        for member in &members {
            if tells_apart(&content, &content_of(self, member)?) {
                others.push(member);
            } else {
                same.push(member);
            }
        }
        let Some(version) = same.iter().rfind(|one| !one.is_copy()) else {
            return Ok(Repeat::Unknown);
        };

        let can_go = message.expires_at_ms.is_none_or(|ms| ms > self.now_ms);
        let id = version.message.message_id.as_str();
        self.establish(Fact::Returned, id, "")?;
        if can_go && is_free_to_send(self, &same)? && !is_key_cancelled(self, version, &members)? {
            return Ok(Repeat::NeedsVersion(return_id(&version.message.message_id)));
        }

        self.retract(Fact::TakenBack, id)?;
        let overruled = is_overruled_return(self, &latest, &members)?.then_some(latest.id);
        for later in members.iter().filter(|one| one.id > version.id) {
            if later.is_conflict() && overruled != Some(later.id) {
                self.establish(Fact::TakenBack, later.message.message_id.as_str(), "")?;
            }
        }
        if latest.status.needs_a_person() {
            self.note_correction(&latest)?;
        }
        self.hold_for(version)?;
        self.compare_times(key, version, message, row)?;
        let stated = Statement::about(self, version)?;
        self.note_statement(version, message.created_at_ms, stated.not_before_ms)?;

        if !same.iter().any(|one| one.status.is_waiting()) && goes_unasked(self, &others)? {
            let origin = format!("source {source}");
            let input = UnusedInput::new(&origin, Some(key), unused::KEY, unused::RETURNED);
            self.note_unused(source, &[input])?;
        }
        Ok(Repeat::Of(version.message.message_id.clone()))
    }

    /// Holds the scheduled versions of `key` if a row repeats `version` with a time that is news.
    fn compare_times(
        &self,
        key: &str,
        version: &Record,
        repeat: &Message,
        row: LaterRow,
    ) -> Result<()> {
        let is_scheduled = |one: &Message| one.not_before_ms > one.created_at_ms;
        if row.proves_no_time || !(is_scheduled(&version.message) || is_scheduled(repeat)) {
            return Ok(());
        }

        let stated_ms = Statement::about(self, version)?.not_before_ms;
        let has_time = |ms| is_same_time(repeat.not_before_ms, row.rescheduled_to_ms.unwrap_or(ms));
        if has_time(stated_ms) {
            return Ok(());
        }

        let released = event_group::released_members(self, &version.source, key)?;
        let others = released.iter().filter(|one| one.id != version.id);
        for one in others.chain([version]) {
            let own = &one.message;
            if one.status.is_waiting() && is_scheduled(own) && !has_time(own.not_before_ms) {
                let why = "a later row repeats it with another send time. If that is right, reschedule it first";
                self.hold(&[one.id], &ReasonCode::RowChanged.with(why))?;
            }
        }
        self.note_statement(version, repeat.created_at_ms, repeat.not_before_ms)
    }

    pub(in crate::store::inbox) fn note_statement(
        &self,
        version: &Record,
        at_ms: i64,
        not_before_ms: i64,
    ) -> Result<()> {
        let statement = serde_json::json!(Statement {
            at_ms,
            not_before_ms
        });
        let id = version.message.message_id.as_str();
        self.retract(Fact::Stated, id)?;
        self.establish(Fact::Stated, id, &statement.to_string())
    }
}

/// Whether all these messages with one content have ended, and have provably not arrived.
fn is_free_to_send(inbox: &Connection, same: &[&Record]) -> Result<bool> {
    for one in same {
        let is_withdrawn = reason::code(one.reason.as_deref()) == Some(ReasonCode::Withdrawn);
        if one.wiped || is_withdrawn || Standing::of(inbox, one)? != Standing::Failed {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Whether `latest` is a second version of its content, and was cancelled while the application stood by it.
fn is_overruled_return(inbox: &Connection, latest: &Record, members: &[Record]) -> Result<bool> {
    let content = content_of(inbox, latest)?;
    for earlier in members.iter().filter(|one| one.id < latest.id) {
        if !tells_apart(&content, &content_of(inbox, earlier)?) {
            return Ok(latest.status == Status::Cancelled);
        }
    }
    Ok(false)
}

/// Whether a cancellation has reached every message of a key that it could. A replacement is none, and a
/// correction that came after the cancellation of `version` does not undo it.
fn is_key_cancelled(inbox: &Connection, version: &Record, members: &[Record]) -> Result<bool> {
    let is_cancelled = version.status == Status::Cancelled && !is_replaced(inbox, version)?;
    let came_later = |one: &Record| is_cancelled && one.taken_at_ms > version.updated_at_ms;

    let mut has_cancellation = false;
    for member in members.iter().filter(|one| !came_later(one)) {
        if member.status == Status::Cancelled || was_cancelled(inbox, member.id)? {
            has_cancellation |= !is_replaced(inbox, member)?;
        } else if !matches!(member.status, Status::Expired | Status::Skipped) {
            return Ok(false);
        }
    }
    Ok(has_cancellation)
}

/// Whether the customer has one of these messages, may have it, or will get it although nobody decides.
fn goes_unasked(inbox: &Connection, messages: &[&Record]) -> Result<bool> {
    let ids = Vec::from_iter(messages.iter().map(|one| one.id));
    for current in records(inbox, &ids)? {
        if !matches!(
            Standing::of(inbox, &current)?,
            Standing::OnHold | Standing::Failed
        ) {
            return Ok(true);
        }
    }
    Ok(false)
}
