//! One round of the relay, for an outbox that belongs to this agent alone.

use super::follow::Mirrored;
use super::ingest::Judged;
use super::{BATCH, Link, NextRound, RelayError};
use crate::engine::dispatcher::{Event, RequestProgress};
use crate::model::message::MessageId;
use crate::model::reason::ReasonCode;
use crate::store::outbox::Row;
use crate::store::outbox::follow::TABLE;
use crate::store::{inbox, outbox};

impl Link {
    pub(super) fn round(&mut self, stopping: bool) -> Result<NextRound, RelayError> {
        let began = RequestProgress::now();
        match self.copy_log() {
            Ok(Mirrored::All) => self.serve(began, stopping),
            Ok(Mirrored::Part) if stopping => {
                self.write_back_only()?;
                Ok(NextRound::Now)
            }
            Ok(Mirrored::Part) => {
                self.report_catching_up()?;
                Ok(NextRound::Now)
            }
            Err(trouble) => {
                self.report_progress(RequestProgress::Unreadable)?;
                let _ = self.write_back_only();
                Err(trouble)
            }
        }
    }

    /// For a mirror that may lack a cancellation. It still gets results, and loses wiped text.
    fn write_back_only(&mut self) -> Result<(), RelayError> {
        let mut last_change = self.look_and_answer(|_, _| false)?.last_change;
        loop {
            let updates = self.take_updates(last_change)?;
            self.exchange(&updates, 0, &[])?;
            if updates.is_last_with(&[]) {
                return Ok(());
            }
            last_change = updates.last_change;
        }
    }

    fn serve(&mut self, began: RequestProgress, stopping: bool) -> Result<NextRound, RelayError> {
        let look = self.look_and_answer_since(began, |_, _| true)?;
        self.warn_about_unread_log();
        self.restore_keys()?;

        let claims = !stopping && self.can_claim(&look);
        let wait = self.wait_for_changes(look.last_change);
        if !claims && !stopping && !wait.is_zero() {
            return Ok(NextRound::After(wait));
        }

        self.waker.reset();
        if claims {
            self.waker.mute(); // another exchange follows, to mark the claimed rows
        }

        let updates = self.take_updates(look.last_change)?;
        let rows = self.exchange(&updates, if claims { BATCH } else { 0 }, &[])?;
        let is_idle = rows.is_empty() && updates.is_empty();
        let is_complete = updates.is_last_with(&rows);

        if !rows.is_empty() {
            self.apply_requests_before_replacements()?;
            self.ingest(rows)?;
        }

        let next = self.finish_round(is_idle)?;
        if is_complete {
            // The exchange has seen every earlier commit, so another look at once is not needed.
            let wait = self.wait_for_changes(updates.last_change);
            if !is_idle && !wait.is_zero() {
                return Ok(NextRound::After(wait));
            }
        }
        Ok(next)
    }

    fn ingest(&mut self, rows: Vec<Row>) -> Result<(), RelayError> {
        let has_doubt = rows.iter().any(|row| {
            row.initial
                .as_ref()
                .is_some_and(|initial| initial.implies_doubt())
        });

        self.ingest_rows(rows, |turn, source, arrivals| {
            let ingest = |new: &Judged| {
                if new.keeps_first
                    && let Some(first) = turn.keep_first(source, &new.arrival)?
                {
                    return Ok(first);
                }
                let take_over = || turn.ingest(source, &new.arrival, new.rendered.as_ref());
                if new.arrival.initial.implies_doubt() {
                    turn.adopt_late(take_over)
                } else {
                    take_over()
                }
            };
            arrivals.iter().map(ingest).collect()
        })?;

        if has_doubt {
            self.context.dispatcher.send(Event::TryNow(None)); // starts a round of lookups
        }
        Ok(())
    }

    /// The application has changed to a log, or the agent was restored from before that change.
    fn warn_about_unread_log(&mut self) {
        if self.follower.is_none() {
            self.notice = self.outbox.as_file().filter(|file| file.has_unread_log()).map(|_| {
                ReasonCode::RowsUnread.with(format_args!(
                    "its file has rows in {TABLE}, which only `onceward source add --follow` reads. Until then, they and its scheduled messages wait"
                ))
            });
        }
    }

    /// After a failure, the maintenance thread tries again. It is reported when a message needs the
    /// index.
    pub(super) fn follow_opt_outs(&self) {
        if self.source.name == outbox::OWN {
            let _ = self.context.dispatcher.sync_opt_outs();
        }
    }

    /// Copies to the inbox the deduplication keys that release 0.1.0 could not read from the
    /// outbox. Runs once, before the first claim.
    fn restore_keys(&mut self) -> Result<(), RelayError> {
        if self.has_restored_keys {
            return Ok(());
        }

        let mut after = 0;
        while inbox::has_lost_keys(&self.inbox, &self.source.name)? {
            let page = outbox::sqlite::waiting::page(&self.source.path, after, BATCH)?;
            after = page.rows.last().map_or(after, |(row, ..)| *row);

            let source = self.source.name.clone();
            self.write(move |turn| match &page.rows[..] {
                [] => turn.mark_keys_restored(&source),
                rows => rows.iter().try_for_each(|(_, key, id, _)| {
                    turn.restore_key(&source, &MessageId::new(id), key)
                }),
            })?;
        }

        self.has_restored_keys = true;
        Ok(())
    }
}
