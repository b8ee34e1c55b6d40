//! The sentences of `show`: what happened to a message, and what happens next. `choices.rs` adds
//! what an operator can do.

use rusqlite::Connection;

pub(crate) use super::choices::Choice;
use super::list_origin::is_kept_by_job;
use super::summary::{Summary, batch_of};
use crate::base::clock;
use crate::base::text::shell;
use crate::model::lifecycle::Status;
use crate::model::reason::{Reason, ReasonCode, markers};
use crate::model::reports::Delivery;
use crate::model::wait::WaitReason;
use crate::operations::destinations::obstacle::Obstacles;
use crate::operations::messages::actions::change::way_to_send;
use crate::operations::messages::actions::correction::Caution;
use crate::operations::messages::actions::replace;
use crate::operations::messages::actions::resend::offers;
use crate::operations::messages::actions::sendable::check_sendable;
use crate::operations::text::words;
use crate::operations::{Operator, Refusal};
use crate::policy::{Policy, Stage, Verdict};
use crate::store::inbox::record::doubt::Cause;
use crate::store::inbox::record::event_group;
use crate::store::inbox::rules::resend::{Proof, has_invalid_number};
use crate::store::inbox::rules::skips::has_matched_cancellation;
use crate::store::inbox::rules::versions::{self, OtherVersions};
use crate::store::inbox::rules::{latest, lost_fallback};
use crate::store::inbox::{self, Record};
use crate::store::outbox::OWN;

/// A message, and what is needed to explain it.
pub(crate) struct Telling<'a> {
    /// Provides the settings.
    pub operator: &'a Operator,
    /// The state of the destinations.
    pub obstacles: &'a Obstacles<'a>,
    /// A connection to the inbox.
    pub reader: &'a Connection,
    /// The message.
    pub record: &'a Record,
}

impl Telling<'_> {
    /// What happened, and what happens next.
    pub(crate) fn sentences(&self) -> Result<(String, String), Refusal> {
        let record = self.record;
        let since = self.obstacles.time(record.updated_at_ms);
        let at = self.obstacles.at(record.updated_at_ms);
        let holds: Vec<&str> = record
            .holds()
            .iter()
            .map(|hold| hold.detail.trim_end_matches('.'))
            .collect();
        let why = match holds.len() {
            0 | 1 => {
                words::reason(record.reason.as_deref().unwrap_or("no reason given")).to_owned()
            }
            _ => holds.join("; also: "),
        };
        let doubt = match record.doubt {
            None => "",
            Some(Cause::Retry) => {
                "It may have been sent: an earlier request had an unknown outcome."
            }
            Some(Cause::Restore | Cause::Unrecorded) => {
                "It may have been sent: part of its history may be missing here."
            }
        };

        let sentences = match record.status {
            Status::Pending if record.has_incomplete_history() => (doubt.into(), self.waits_for()?),
            Status::Pending if record.doubt.is_some() => {
                let happened = format!(
                    "{doubt} It is retried with the same idempotency key, and becomes ERROR unless a retry is accepted in time."
                );
                (happened, self.waits_for()?)
            }
            Status::Held | Status::Parked if record.doubt.is_some() => {
                let happened = format!("{doubt} It has been on hold since {since}: {why}.");
                (happened, self.waits_for_you())
            }
            status
                if record.doubt.is_some()
                    && !matches!(status, Status::Sending | Status::Sent | Status::Error) =>
            {
                let happened = format!("{doubt} It became {status} {at}: {why}.");
                (happened, String::new())
            }

            Status::Pending => (self.tried(), self.waits_for()?),
            Status::Sending if self.operator.dispatcher.is_none() => {
                let happened = "The request was in flight when the agent stopped.";
                let next = "The outcome is unknown. When the agent starts, the message becomes ERROR and is not retried automatically.";
                (happened.into(), next.into())
            }
            Status::Sending => (
                format!("The request started {at}."),
                "The vendor has not responded yet.".into(),
            ),
            Status::Sent if record.reason.is_some() => (
                format!("It was marked SENT {at}: {why}.{}", self.delivery()),
                String::new(),
            ),
            Status::Sent => (
                format!("The vendor accepted it {at}.{}", self.delivery()),
                String::new(),
            ),
            Status::Failed if record.was_never_received() => (
                format!("It was settled {at}: {why}."),
                "It will not be sent.".into(),
            ),
            Status::Failed => (
                format!("It was rejected {at}: {why}."),
                "It will not be retried.".into(),
            ),
            // Another agent may have sent it before this one ingested it.
            Status::Error if record.attempts == 0 => (
                format!("The outcome is unknown: {why}."),
                "It will not be retried automatically.".into(),
            ),
            Status::Error => (
                format!("The outcome of the request {at} is unknown: {why}."),
                self.who_settles_it().into(),
            ),
            Status::Held => (
                format!("It has been on hold since {since}: {why}."),
                self.waits_for_you(),
            ),
            Status::Parked => match check_sendable(record, self.operator) {
                Ok(Some(name)) => (
                    format!(
                        "It was parked {at}: {why}. A release sends it by its route, to {name}."
                    ),
                    self.waits_for_you(),
                ),
                Ok(None) if record.attempts == 0 => (
                    format!("It was parked {at}: {why}. The current settings can send it."),
                    self.waits_for_you(),
                ),
                Ok(None) => (format!("Not sent: {why}."), self.waits_for_you()),
                Err(why) => (format!("Not sent: {}.", why.text), self.keeps_others()),
            },
            Status::Expired if record.is_copy() => (
                format!("Not sent: {why}."),
                "Tell the customer another way.".into(),
            ),
            Status::Skipped | Status::Expired => (format!("Not sent: {why}."), String::new()),
            Status::Cancelled => (format!("It was cancelled {at}: {why}."), String::new()),
        };
        Ok(sentences)
    }

    /// Says what helps if the vendor has called the number invalid.
    pub(super) fn explain_invalid_number(&self) -> rusqlite::Result<String> {
        let has_failed = self.record.status == Status::Failed || self.record.is_undelivered();
        if !has_failed || !has_invalid_number(self.reader, self.record)? {
            return Ok(String::new());
        }
        Ok(format!(
            " The vendor says that the number is invalid. {}",
            self.how_to_correct()?
        ))
    }

    /// Says so if the message has probably been lost together with its fallback.
    pub(super) fn explain_lost_fallback(&self) -> rusqlite::Result<String> {
        let id = &self.record.message.message_id;
        if !lost_fallback::applies_to(self.reader, id.as_str())? {
            return Ok(String::new());
        }

        let mut text = String::from(
            " The account had no credit, so its fallback text probably did not go either, but the vendor has not confirmed that.",
        );
        if offers::is_possible(
            self.record,
            Proof::WithoutFallback,
            self.operator,
            self.reader,
        ) {
            text += &format!(
                " To send it again, use the page, or run `onceward resend {}` on a terminal and confirm.",
                shell::quoted(id.as_str())
            );
        }
        Ok(text)
    }

    /// Says so if a bulk cancellation keeps bulk resends from sending the message.
    pub(super) fn explain_matched_cancellation(&self) -> rusqlite::Result<&'static str> {
        let Self {
            operator,
            reader,
            record,
            ..
        } = *self;
        let is_skipped = has_matched_cancellation(reader, record.message.message_id.as_str())?
            && offers::is_possible(record, Proof::WithoutFallback, operator, reader);

        Ok(if is_skipped {
            " It has matched a bulk cancellation, so bulk resends skip it."
        } else {
            ""
        })
    }

    /// Points to the held corrections of this message, or warns about this one.
    pub(super) fn explain_corrections(&self) -> rusqlite::Result<String> {
        let Self { reader, record, .. } = *self;
        let mut text = String::new();
        if record.is_held_conflict() {
            for caution in Caution::of(reader, record, &OtherVersions::of(reader, record)?)? {
                text += &format!(" Warning: {}.", caution.remark().text);
            }
        }
        if let Some(sent) = versions::correction_gone(reader, record)? {
            let id = shell::quoted(sent.message.message_id.as_str());
            text += &format!(
                " Another message with the same key is {}: `onceward show {id}`.",
                sent.status
            );
        }

        if latest::is_wanted_again(reader, record)? {
            return Ok(text + " The application has gone back to this version.");
        }
        for newer in latest::newer_versions(reader, record)? {
            if latest::is_wanted_again(reader, &newer)? {
                let id = shell::quoted(newer.message.message_id.as_str());
                return Ok(format!(
                    "{text} To send the version that the application has gone back to, run `onceward release --replace {id}`."
                ));
            }
        }

        let members = event_group::members(reader, &record.source, &record.message.dedup_key)?;
        let Some(newest) = members
            .iter()
            .rfind(|other| other.id != record.id && other.is_held_conflict())
        else {
            return Ok(text);
        };

        let id = shell::quoted(newest.message.message_id.as_str());
        text += &format!(" Another message has the same key and is HELD: `onceward show {id}`.");
        if latest::is_taken_back(reader, newest)? {
            text += " Its application has taken it back.";
        } else if replace::is_possible(reader, newest) {
            text += &format!(
                " If that is the correction, send it instead: `onceward release --replace {id}`."
            );
        }
        Ok(text)
    }

    /// How to correct the number. Keys belong to one source, and `enqueue` writes to `outbox.db`.
    fn how_to_correct(&self) -> rusqlite::Result<String> {
        let Record {
            source, message, ..
        } = self.record;
        Ok(if let Some(batch) = batch_of(&message.dedup_key) {
            if is_kept_by_job(self.reader, batch)? {
                "Correct it in the program that the list's job reads. The job's next run updates the list.".into()
            } else {
                "Correct it in the list, and upload the list again.".into()
            }
        } else if source == OWN {
            "To correct it, queue the message again in outbox.db with the same key and class and the right number, and release that one with --replace.".into()
        } else {
            format!(
                "To correct it, have the application queue the message again in the source {source} with the same key and the right number, and release that one with --replace. `onceward enqueue` corrects only messages in outbox.db."
            )
        })
    }

    /// The findings of lookups, while the message needs attention.
    pub(super) fn lookup_findings(&self) -> rusqlite::Result<inbox::LookupFindings> {
        if !self.record.status.needs_a_person() {
            return Ok(inbox::LookupFindings::default());
        }
        inbox::LookupFindings::read(self.reader, self.record.id)
    }

    pub(super) fn explain_findings(&self, findings: &inbox::LookupFindings) -> String {
        let mut text = String::new();
        for one in &findings.resemblances {
            let at = one
                .at_ms
                .map(|ms| format!(" from {}", self.obstacles.time(ms)))
                .unwrap_or_default();
            text += &format!(
                " The vendor has a similar message{at}, which may be this one: {} ({}).",
                one.vendor_ref, one.status
            );
        }

        if let Some(why) = &findings.error {
            text += &format!(" The last lookup failed: {}.", words::reason(why));
        }
        text
    }

    /// Explains how an ERROR may be settled automatically, which depends on the vendor's
    /// capabilities.
    fn who_settles_it(&self) -> &'static str {
        let destination = self
            .operator
            .settings
            .destination(self.record.message.destination.as_str());
        match destination.map(|known| known.capabilities()) {
            Some(can) if can.lookup => {
                "The agent keeps checking with the vendor until the outcome is known."
            }
            Some(can) if can.has_reports() => {
                "It will not be retried automatically. A delivery report may still settle it."
            }
            _ => "It will not be retried automatically.",
        }
    }

    /// What has happened to a queued message so far.
    fn tried(&self) -> String {
        let record = self.record;
        let at = |ms| self.obstacles.at(ms);
        match (record.attempts, record.reason.as_deref().map(words::reason)) {
            (1.., Some(why)) => {
                format!(
                    "It has not been sent yet. The last attempt was {}: {why}.",
                    at(record.updated_at_ms)
                )
            }
            (0, Some(why)) if record.updated_at_ms > record.taken_at_ms => {
                format!("Not sent yet: {why}. It will be retried.")
            }
            _ => format!(
                "It was ingested {} and has not been sent yet.",
                at(record.taken_at_ms)
            ),
        }
    }

    fn delivery(&self) -> &'static str {
        match self.record.delivery() {
            Some(Delivery::Delivered) => " It was delivered.",
            Some(Delivery::Undelivered)
                if self.record.reason.as_deref() == Some(markers::NO_FALLBACK_REPORT) =>
            {
                " It failed on its first channel, and no report of the fallback came within three days."
            }
            Some(Delivery::Undelivered) => " It was not delivered: see the report.",
            _ => "",
        }
    }

    /// What happens next to a message that waits for an operator's decision.
    fn waits_for_you(&self) -> String {
        let mut text = String::from("It needs attention.");
        if let Err(why) = check_sendable(self.record, self.operator) {
            text.push_str(&format!(" {}", words::sentence(&why.text)));
        } else if way_to_send(self.record, self.operator).is_none() {
            text.push_str(" It is too late to send it.");
        }
        format!("{text} {}", self.keeps_others())
            .trim_end()
            .to_owned()
    }

    /// Says so if the message blocks others with its ordering key.
    fn keeps_others(&self) -> String {
        let is_first = self.record.message.ordering_key.is_some() && !self.record.behind;
        if is_first {
            "It blocks later messages with the same ordering_key.".into()
        } else {
            String::new()
        }
    }

    /// Explains the reason for which a queued message waits.
    fn waits_for(&self) -> Result<String, Refusal> {
        use WaitReason::{
            Clock, Destination, EarlierMessage, Ingest, OtherAgent, Paused, Response, Retry,
            Scheduled, SendingHours, Source, Suspended, Throttled, Turn,
        };
        let Self {
            obstacles,
            reader,
            record,
            ..
        } = self;

        let mut summary = Summary::from(*record);
        summary.explain_wait(reader, obstacles)?;
        let destination = || obstacles.of(record.message.destination.as_str()).text;
        let outbox = words::outbox(&record.source);

        Ok(match summary.waits_for.unwrap_or(Turn) {
            // A stop would keep it back when it is due, unless an operator ends that.
            Scheduled => {
                let due = self.by_policy()?;
                let stop = obstacles.stopped().unwrap_or_default();
                format!("{} {}", due, stop).trim_end().to_owned()
            }
            Suspended | Paused => obstacles.stopped().or_else(destination).unwrap_or_default(),
            Destination | Throttled => destination().unwrap_or_default(),
            EarlierMessage => match inbox::first_in_line(reader, record)? {
                Some((first, status)) => format!(
                    "It is blocked by {first}, an earlier message with the same ordering_key, which is {status}."
                ),
                None => "It is blocked by an earlier message with the same ordering_key.".into(),
            },
            Source
                if let Some(Reason {
                    code: ReasonCode::JobWait,
                    detail,
                }) = record.reason.as_deref().map(Reason::parse) =>
            {
                format!("It is due, but {detail}.")
            }
            Source if inbox::actions::requests::is_blocked(reader, record.id)? => {
                format!(
                    "It is due, but waits until {outbox} can be checked for requests to cancel or reschedule it. See `onceward status`."
                )
            }
            Source => format!(
                "It is due, but waits until {outbox} is available and confirms it. See `onceward status`."
            ),
            SendingHours | Clock | Retry | Turn => self.by_policy()?,
            // These do not apply to a message that is PENDING in this inbox.
            Response | WaitReason::Operator | Ingest | OtherAgent => String::new(),
        })
    }

    /// What the next claim will do with the message, and when.
    fn by_policy(&self) -> Result<String, Refusal> {
        let Self {
            operator,
            obstacles,
            record,
            ..
        } = self;
        // Waiting does not end such a delay, so there is no time to name.
        if let Some(fault) = clock::Fault::current()
            && record.reason.as_deref().is_some_and(is_about_the_clock)
        {
            return Ok(format!("It waits for the clock to be corrected: {fault}."));
        }

        let mut now = clock::now();
        // An untrusted clock is not the cause while the message is not due.
        now.trusted |= record.message.not_before_ms > now.ms;
        let verdict = Policy::new(&operator.settings).judge_aged(
            &record.outgoing(),
            record.age_from_ms,
            Stage::Claim,
            now,
        );

        Ok(match verdict {
            Verdict::Wait {
                until_ms, reason, ..
            } => {
                let until = obstacles.time(until_ms.max(record.due_ms));
                // Another wait, such as for the advertising hours, can follow that for the clock.
                let waits = if is_about_the_clock(&reason) {
                    "checked again by"
                } else {
                    "deferred until"
                };
                format!("It is {waits} {until}: {}.", words::reason(&reason))
            }
            Verdict::Skip(reason) => format!("It will be SKIPPED: {}.", words::reason(&reason)),
            Verdict::Expire(reason) => format!("It will be EXPIRED: {}.", words::reason(&reason)),
            Verdict::Go(_) if record.due_ms > now.ms => match &record.reason {
                Some(why) if record.attempts == 0 => {
                    format!(
                        "It is due {}: {}.",
                        obstacles.at(record.due_ms),
                        words::reason(why)
                    )
                }
                _ => format!("It is due {}.", obstacles.at(record.due_ms)),
            },
            Verdict::Go(_) => self.waits_for_others(now.ms)?,
        })
    }

    /// The position of a due message in its destination's queue.
    fn waits_for_others(&self, now_ms: i64) -> Result<String, Refusal> {
        let ahead = inbox::ahead(self.reader, self.record, now_ms)?;
        if ahead == 0 {
            return Ok("It is next in the queue.".into());
        }

        let name = self.record.message.destination.as_str();
        let rate = self
            .operator
            .settings
            .destination(name)
            .and_then(|known| known.rate);
        let about = rate.map(|rate| words::span(clock::ms(rate.gap() * ahead)));
        let first = words::count(ahead, "message is", "messages are");
        Ok(match about {
            Some(about) => {
                format!("{first} ahead of it (about {about} at the configured rate limit).")
            }
            None => format!("{first} ahead of it."),
        })
    }
}

fn is_about_the_clock(reason: &str) -> bool {
    Reason::parse(reason).code == ReasonCode::Clock
}
