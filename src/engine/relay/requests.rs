//! Carries requests to cancel or reschedule to the dispatcher, and their answers back. Each round
//! handles one batch, so that a backlog of requests does not keep new messages waiting.
//!
//! Requests are read in each round, and again for the rows that are being ingested. Each complete
//! read is reported to `src/engine/dispatcher/request_gate.rs`, which holds scheduled messages back
//! until then.

use super::{Link, RelayError};
use crate::base::kill;
use crate::engine::dispatcher::RequestProgress;
use crate::store::db::{DbError, Transaction};
use crate::store::inbox::actions::requests::{Answer, Decision, OutboxRequest, revised};
use crate::store::inbox::record::list_keys;
use crate::store::inbox::{self, StatusChange};
use crate::store::outbox::drift::Drift;
use crate::store::outbox::requests::{RequestTable, Selection, log_unmatched, number_of_log_row};
use crate::store::outbox::{Look, OWN, Row};

const BATCH: u32 = 256;

/// What a look has shown of the outbox's unanswered requests.
#[derive(Clone, Copy)]
enum Requests {
    None,
    Possible,
}

/// A read of all unanswered requests that takes several rounds. It goes by their rows, because those
/// that wait for their messages to be ingested would otherwise fill every batch.
#[derive(Clone, Copy)]
pub(super) struct Pass {
    began: RequestProgress,
    /// The last row of the batches so far.
    after: i64,
}

impl Link {
    /// Looks at the outbox, and answers its requests to cancel or reschedule. Every request that
    /// was committed before `began` is in the outbox.
    pub(super) fn look_and_answer(&mut self, began: RequestProgress) -> Result<Look, RelayError> {
        self.look_and_answer_if(began, |_, _| true)
    }

    pub(super) fn look_without_answering(&mut self) -> Result<Look, RelayError> {
        self.look_and_answer_if(RequestProgress::now(), |_, _| false)
    }

    /// Looks at the outbox and, if `may_answer` allows it, answers its requests. If this fails, the
    /// source's scheduled messages are blocked until the requests can be read.
    pub(super) fn look_and_answer_if(
        &mut self,
        began: RequestProgress,
        may_answer: impl FnOnce(&mut Self, &Look) -> bool,
    ) -> Result<Look, RelayError> {
        let look = self.try_look_and_answer(began, may_answer);
        if look.is_err() {
            self.report_progress(RequestProgress::Unreadable)?;
        }
        look
    }

    fn try_look_and_answer(
        &mut self,
        began: RequestProgress,
        may_answer: impl FnOnce(&mut Self, &Look) -> bool,
    ) -> Result<Look, RelayError> {
        let (look, seen) = self.look()?;
        if !may_answer(self, &look) {
            return Ok(look);
        }

        // A log that nobody reads may have a cancellation.
        let progress = if self.has_unread_log() {
            RequestProgress::Unreadable
        } else {
            began
        };
        self.announce_corrections(progress)?;
        self.answer_requests(progress, seen)?;

        self.read_named_destinations_once()?;
        Ok(look)
    }

    /// Tells the gate which keys have a correction that is not ingested, unless it knows.
    fn announce_corrections(&mut self, began: RequestProgress) -> Result<(), RelayError> {
        let gate = self.context.dispatcher.requests.clone();
        // A shared outbox's are claimed in no order, so only another read shows that none is left.
        let must_read_again =
            self.outbox.shared().is_some() && gate.awaits_corrections(&self.source.name);
        if must_read_again || gate.lacks_corrections(&self.source.name, began) {
            let found = self.request_table(|table| table.corrections())?;
            gate.await_corrections(&self.source.name, began, found);
        }
        Ok(())
    }

    fn look(&mut self) -> Result<(Look, Requests), RelayError> {
        // Usually one read shows that the outbox has nothing but messages to deal with.
        if let Some(look) = self.outbox.glance()? {
            self.follow_drift(&Drift::default())?;
            return Ok((look, Requests::None));
        }

        self.check_schema()?;
        self.follow_opt_outs();
        Ok((self.outbox.look()?, Requests::Possible))
    }

    fn answer_requests(
        &mut self,
        began: RequestProgress,
        seen: Requests,
    ) -> Result<(), RelayError> {
        // After an error, the next pass begins anew.
        let pass = self.request_pass.take().unwrap_or(Pass {
            began,
            after: i64::MIN,
        });
        let requests = match seen {
            Requests::Possible => self.requests_after(pass.after)?,
            Requests::None => Vec::new(),
        };
        let mut rows = requests
            .iter()
            .map(|one| one.row)
            .filter(|row| *row > pass.after);
        let last_of_batch = rows.nth(BATCH as usize - 1);

        if !requests.is_empty() {
            self.report_catching_up()?;
            self.apply_and_answer(requests)?;
        }

        if let Some(after) = last_of_batch {
            self.request_pass = Some(Pass { after, ..pass });
            self.waker.interrupt();
            return Ok(());
        }

        self.resume_after_repair()?;
        self.report_progress(match began {
            RequestProgress::Unreadable => began,
            _ => pass.began,
        })
    }

    fn apply_and_answer(&mut self, requests: Vec<OutboxRequest>) -> Result<(), RelayError> {
        let source = self.source.name.clone();
        let mut answers = self.write(move |turn| turn.apply_requests(&source, &requests))?;
        let _ = kill::point("relay-before-answers");

        // A request whose row is not ingested yet stays unanswered, so that it is read again with
        // that row.
        answers.retain(|answer| !answer.request.awaits_ingestion);
        let keys = answers.iter().map(|answer| &answer.request.dedup_key);
        if self.write_back(&answers, keys)? > 0 {
            self.log_unknown_keys(&answers);
        }
        Ok(())
    }

    fn requests_after(&mut self, after: i64) -> Result<Vec<OutboxRequest>, RelayError> {
        let limit = BATCH;
        self.request_table(|table| table.unanswered(Selection::Oldest { after, limit }))
    }

    /// Call this once the answers are written, so that no request is read and logged again.
    fn log_unknown_keys(&self, answers: &[Answer]) {
        for Answer { request, decision } in answers {
            if !matches!(decision, Decision::UnknownKey(_)) {
                continue;
            }

            // A mirror numbers its rows differently from the application's table.
            let log_row = match self.follower {
                Some(_) => number_of_log_row(&request.request_id),
                None => None,
            };
            log_unmatched(&self.source.name, log_row.unwrap_or(request.row));
        }
    }

    /// Applies requests again just before ingesting. An application may have cancelled a message
    /// and inserted a replacement since this round read the requests, and the `same_text` limit
    /// would hold the replacement as a repeat. The next round writes the answers.
    pub(super) fn apply_requests_before_replacements(&mut self) -> Result<(), RelayError> {
        let limits = &self.context.intake.policy.settings().limits;
        if limits.same_text.is_none() {
            return Ok(());
        }

        let after = self.request_pass.map_or(i64::MIN, |pass| pass.after);
        let requests = self.requests_after(after)?;
        if requests.is_empty() {
            return Ok(());
        }

        let source = self.source.name.clone();
        self.write(move |turn| turn.apply_requests(&source, &requests))?;
        Ok(())
    }

    /// At the start, keeps even unscheduled messages waiting until the requests have been applied.
    pub(super) fn report_catching_up(&self) -> Result<(), RelayError> {
        let gate = &self.context.dispatcher.requests;
        let source = &self.source.name;
        if gate.progress(source).is_none() {
            let last_row = inbox::last_row(&self.inbox)?;
            gate.report(source, RequestProgress::CatchingUp { last_row });
        }
        Ok(())
    }

    /// Tells the dispatcher how far the requests are read, and unblocks the messages that waited.
    pub(super) fn report_progress(&mut self, progress: RequestProgress) -> Result<(), RelayError> {
        let gate = self.context.dispatcher.requests.clone();
        let source = self.source.name.clone();
        if !gate.report(&source, progress) {
            return Ok(());
        }

        let is_unreadable = matches!(progress, RequestProgress::Unreadable);
        gate.unblock_with(&source, || {
            if !is_unreadable {
                self.check_due_rows()?;
            }
            let (gate, source) = (gate.clone(), source.clone());
            self.write(move |turn| {
                gate.note_unblocked(&source);
                turn.unblock(Some(&source))
            })
        })
    }

    /// The unanswered requests that name these rows.
    pub(super) fn requests_for(&mut self, rows: &[Row]) -> Result<Vec<OutboxRequest>, RelayError> {
        let keys: Vec<&str> = rows
            .iter()
            .map(|row| row.message.dedup_key.as_str())
            .collect();
        self.request_table(|table| table.unanswered(Selection::Keys(&keys)))
    }

    /// Writes back the send times and texts that an operator has changed, or that a restored outbox
    /// has lost.
    pub(super) fn write_send_times(&mut self, changes: &[StatusChange]) -> Result<(), RelayError> {
        // The row of a list may have been updated just before it was sent.
        let is_list_row = |change: &StatusChange| {
            change.dedup_key.starts_with(list_keys::PREFIX) && change.fingerprint.is_none()
        };
        let may_differ = |change: &&StatusChange| {
            !change.status.is_finished() || (self.source.name == OWN && is_list_row(change))
        };

        let candidates = Vec::from_iter(changes.iter().filter(may_differ));
        let keys = candidates.into_iter().map(|change| &change.dedup_key);
        self.write_back(&[], keys)?;
        Ok(())
    }

    /// Writes the answers, and the revisions of the messages with these keys.
    fn write_back<'a>(
        &mut self,
        answers: &[Answer],
        keys: impl Iterator<Item = &'a String>,
    ) -> Result<usize, RelayError> {
        let snapshot = Transaction::snapshot(&self.inbox)?; // one read lock instead of one per row
        let mut revisions = Vec::new();
        for key in keys {
            revisions.extend(revised(&self.inbox, &self.source.name, key)?);
        }
        drop(snapshot);

        if answers.is_empty() && revisions.is_empty() {
            return Ok(0);
        }

        self.request_table(|table| table.write_back(answers, &revisions))
    }

    /// Runs `work` on the outbox's table of requests. Returns the default if it has none.
    pub(super) fn request_table<T: Default>(
        &mut self,
        work: impl FnOnce(&mut dyn RequestTable) -> Result<T, DbError>,
    ) -> Result<T, RelayError> {
        let Some(table) = self.outbox.requests() else {
            return Ok(T::default());
        };
        Ok(work(table)?)
    }
}
