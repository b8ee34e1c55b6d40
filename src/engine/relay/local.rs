//! One round of the relay, for an outbox that belongs to this agent alone.
//!
//! `serve` has the steps. `round` calls it, and adds only what a followed source needs.

use super::follow::Mirrored;
use super::initial_status::Judged;
use super::{BATCH, Link, NextRound, RelayError};
use crate::engine::dispatcher::{Event, RequestProgress};
use crate::model::message::MessageId;
use crate::model::reason::ReasonCode;
use crate::store::inbox::{InitialStatus, Turn};
use crate::store::outbox::follow::TABLE;
use crate::store::outbox::{self, Place, Row};

impl Link {
    /// The steps of a round.
    fn serve(&mut self, began: RequestProgress, stopping: bool) -> Result<NextRound, RelayError> {
        // 1. Look at the outbox, and apply its requests to cancel or reschedule.
        let look = self.look_and_answer(began)?;
        self.warn_about_unread_log();
        self.restore_lost_keys()?;

        if look.waiting as usize <= self.taken.len() {
            self.note_corrections_ingested(i64::MAX);
        }

        let will_claim = !stopping && self.can_claim(&look);
        let wait = self.wait_for_changes(look.last_change);
        if !will_claim && !stopping && !wait.is_zero() {
            return Ok(NextRound::After(wait));
        }

        self.waker.reset();
        if will_claim {
            self.waker.mute(); // another exchange follows, to mark the claimed rows
        }

        // 2. Write back, and claim new rows.
        let updates = self.take_updates(look.last_change)?;
        let claims_max = if will_claim { BATCH } else { 0 };
        let rows = self.exchange(&updates, claims_max, &[])?;

        let is_idle = rows.is_empty() && updates.is_empty();
        let is_complete = updates.is_last_with(&rows);

        // 3. Ingest those rows.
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

    /// Runs one round. A followed source is served only once its mirror has the whole log. Any
    /// other outbox has nothing to copy.
    pub(super) fn round(&mut self, stopping: bool) -> Result<NextRound, RelayError> {
        let began = RequestProgress::now();
        let goal = self.catch_up_goal.take();

        match self.copy_log() {
            Ok(Mirrored::All) => self.serve(began, stopping),
            Ok(Mirrored::Part(_)) if stopping => {
                self.write_back_only()?;
                Ok(NextRound::Now)
            }
            Ok(Mirrored::Part(position)) => {
                self.report_catching_up()?;
                self.catch_up_in_part(began, position, goal)?;
                Ok(NextRound::Now)
            }
            Err(trouble) => {
                self.report_progress(RequestProgress::Unreadable)?;
                let _ = self.write_back_only();
                Err(trouble)
            }
        }
    }

    /// Writes results back and claims nothing, for a mirror that may lack a cancellation.
    fn write_back_only(&mut self) -> Result<(), RelayError> {
        let mut last_change = self.look_without_answering()?.last_change;
        loop {
            let updates = self.take_updates(last_change)?;
            self.exchange(&updates, 0, &[])?;
            if updates.is_last_with(&[]) {
                return Ok(());
            }
            last_change = updates.last_change;
        }
    }

    fn ingest(&mut self, rows: Vec<Row>) -> Result<(), RelayError> {
        let has_doubt = rows
            .iter()
            .filter_map(|row| row.initial.as_ref())
            .any(InitialStatus::implies_doubt);

        self.ingest_rows(rows, |turn, source, judged| {
            judged.iter().map(|new| store(turn, source, new)).collect()
        })?;

        if let Some(Place::Conflict(row)) = self.taken.last().map(|taken| taken.place) {
            self.note_corrections_ingested(row);
        }

        if has_doubt {
            self.context.dispatcher.send(Event::TryNow(None)); // starts a round of lookups
        }
        Ok(())
    }

    fn note_corrections_ingested(&self, last_row: i64) {
        let gate = &self.context.dispatcher.requests;
        gate.corrections_ingested(&self.source.name, last_row);
    }

    /// Warns about a log that nobody follows. The application has changed to one, or the agent was
    /// restored from before that change.
    fn warn_about_unread_log(&mut self) {
        if self.follower.is_some() {
            return;
        }

        self.notice = None;
        if self.has_unread_log() {
            self.notice = Some(ReasonCode::RowsUnread.with(format_args!(
                "its file has rows in {TABLE}, which only `onceward source add --follow` reads. Until then, they and its scheduled messages wait"
            )));
        }
    }

    pub(super) fn has_unread_log(&mut self) -> bool {
        self.outbox
            .as_file()
            .is_some_and(|file| file.has_unread_log())
    }

    /// Updates the opt-out index, if this is the outbox that has the opt-outs. After a failure, the
    /// maintenance thread tries again. The failure is reported when a message needs the index.
    pub(super) fn follow_opt_outs(&self) {
        if self.source.name == outbox::OWN {
            let _ = self.context.dispatcher.sync_opt_outs();
        }
    }
}

/// Stores one message in the inbox, and returns the id under which the inbox knows it.
fn store(turn: &Turn<'_>, source: &str, new: &Judged) -> rusqlite::Result<MessageId> {
    if new.keeps_first
        && let Some(first) = turn.keep_first(source, &new.arrival)?
    {
        return Ok(first);
    }

    let ingest = || {
        turn.admit(
            source,
            &new.arrival,
            new.rendered.as_ref(),
            new.keeps_first,
            Some(new.row),
        )
    };
    if new.arrival.initial.implies_doubt() {
        // The row is from before a restore, and `adopt` has not seen it.
        turn.adopt_late(ingest)
    } else {
        ingest()
    }
}
