//! Carries requests to cancel or reschedule to the dispatcher, and their answers back. Each round
//! handles one batch, so that a backlog of requests does not keep new messages waiting.

use super::{Link, RelayError};
use crate::base::kill;
use crate::engine::dispatcher::RequestProgress;
use crate::store::db::DbError;
use crate::store::inbox::actions::requests::{Answer, OutboxRequest, revised};
use crate::store::inbox::lists::batches;
use crate::store::inbox::{self, StatusChange};
use crate::store::outbox::drift::Drift;
use crate::store::outbox::requests::{RequestTable, Selection};
use crate::store::outbox::{Look, OWN, Row};

const BATCH: u32 = 256;

/// What a look has shown of the outbox's unanswered requests.
#[derive(Clone, Copy)]
enum Requests {
    None,
    Possible,
}

impl Link {
    /// Polls the outbox and, if `may_answer` returns true, answers its requests to cancel or
    /// reschedule. If this fails, the source's scheduled messages are blocked until the requests
    /// can be read.
    pub(super) fn look_and_answer(
        &mut self,
        may_answer: impl FnOnce(&mut Self, &Look) -> bool,
    ) -> Result<Look, RelayError> {
        self.look_and_answer_since(RequestProgress::now(), may_answer)
    }

    /// `began` is a time before which every committed request is in the outbox.
    pub(super) fn look_and_answer_since(
        &mut self,
        began: RequestProgress,
        may_answer: impl FnOnce(&mut Self, &Look) -> bool,
    ) -> Result<Look, RelayError> {
        let look = self.look_at_once_or_in_steps().and_then(|(look, seen)| {
            if may_answer(self, &look) {
                // A log that is not read may have a cancellation.
                let has_unread_log = self
                    .outbox
                    .as_file()
                    .is_some_and(|file| file.has_unread_log());
                self.answer_requests(
                    if has_unread_log {
                        RequestProgress::Unreadable
                    } else {
                        began
                    },
                    seen,
                )?;
                self.read_named_destinations_once()?;
            }
            Ok(look)
        });

        if look.is_err() {
            self.report_progress(RequestProgress::Unreadable)?;
        }
        look
    }

    fn look_at_once_or_in_steps(&mut self) -> Result<(Look, Requests), RelayError> {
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
        let requests = match seen {
            Requests::Possible => {
                self.request_table(|table| table.unanswered(Selection::Oldest(BATCH)))?
            }
            Requests::None => Vec::new(),
        };
        if requests.is_empty() {
            self.resume_after_repair()?;
            return self.report_progress(began);
        }

        self.report_catching_up()?;
        let source = self.source.name.clone();
        let is_complete = requests.len() < BATCH as usize;
        let mut answers = self.write(move |turn| turn.apply_requests(&source, &requests))?;
        let _ = kill::point("relay-before-answers");

        // A request whose row is not ingested yet stays unanswered, so that it is read again with
        // that row.
        answers.retain(|answer| !answer.request.awaits_ingestion);
        let written = self.write_back(
            &answers,
            answers.iter().map(|answer| &answer.request.dedup_key),
        )?;

        if is_complete {
            self.resume_after_repair()?;
            self.report_progress(began)?;
        } else if written > 0 {
            self.waker.interrupt();
        }
        Ok(())
    }

    /// Applies requests again just before ingesting. An application may have cancelled a message
    /// and inserted a replacement since this round read the requests, and the `same_text` limit
    /// would hold the replacement as a repeat. The next round writes the answers.
    pub(super) fn apply_requests_before_replacements(&mut self) -> Result<(), RelayError> {
        if self
            .context
            .intake
            .policy
            .settings()
            .limits
            .same_text
            .is_none()
        {
            return Ok(());
        }

        let requests = self.request_table(|table| table.unanswered(Selection::Oldest(BATCH)))?;
        if requests.is_empty() {
            return Ok(());
        }
        let source = self.source.name.clone();
        self.write(move |turn| turn.apply_requests(&source, &requests))
            .map(drop)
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

    pub(super) fn report_progress(&mut self, progress: RequestProgress) -> Result<(), RelayError> {
        let gate = self.context.dispatcher.requests.clone();
        let source = self.source.name.clone();
        let was_catching_up = matches!(
            gate.progress(&source),
            Some(RequestProgress::CatchingUp { .. })
        );
        gate.report(&source, progress);

        let is_unreadable = matches!(progress, RequestProgress::Unreadable);
        if is_unreadable && !was_catching_up {
            return Ok(());
        }

        gate.unblock_with(&source, || {
            if !is_unreadable {
                self.check_due_rows()?;
            }
            let source = source.clone();
            self.write(move |turn| turn.unblock(Some(&source)))
        })
    }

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
            change.dedup_key.starts_with(batches::PREFIX) && change.fingerprint.is_none()
        };
        let waiting = changes.iter().filter(|change| {
            !change.status.is_finished() || self.source.name == OWN && is_list_row(change)
        });
        let waiting = Vec::from_iter(waiting);
        self.write_back(&[], waiting.into_iter().map(|change| &change.dedup_key))
            .map(drop)
    }

    fn write_back<'a>(
        &mut self,
        answers: &[Answer],
        keys: impl Iterator<Item = &'a String>,
    ) -> Result<usize, RelayError> {
        let revisions =
            keys.filter_map(|key| revised(&self.inbox, &self.source.name, key).transpose());
        let revisions: Vec<_> = revisions.collect::<Result<_, _>>()?;
        if answers.is_empty() && revisions.is_empty() {
            return Ok(0);
        }

        self.request_table(|table| table.write_back(answers, &revisions))
    }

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
