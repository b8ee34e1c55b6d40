//! The relay's transaction in the outbox: it marks the rows that were ingested, writes statuses
//! back, and claims new rows.

use std::time::Duration;

use super::{BATCH, CHANGES_WAIT, Link, NextRound, RETRY, RelayError};
use crate::base::{clock, disk};
use crate::model::message::MessageId;
use crate::store::db::Transaction;
use crate::store::inbox::{self, StatusChange};
use crate::store::outbox::{Look, Place, Row, Taken, Wanted};

const DELETE_EVERY: Duration = Duration::from_secs(3_600);

/// What one exchange writes to the outbox.
pub(super) struct Updates {
    /// The rows to mark PUBLISHED.
    pub(super) taken: Vec<Taken>,
    changes: Vec<StatusChange>,
    /// The outbox's cursor once `changes` are written.
    pub(super) last_change: i64,
    /// The most changes to write, and the most rows to claim, in one exchange.
    limit: u32,
}

impl Updates {
    pub(super) fn is_empty(&self) -> bool {
        self.taken.is_empty() && self.changes.is_empty()
    }

    /// Whether an exchange of these updates, which claimed `rows`, has left no backlog.
    pub(super) fn is_last_with(&self, rows: &[Row]) -> bool {
        self.changes.len().max(rows.len()) < self.limit as usize
    }
}

impl Link {
    /// Whether the outbox has new rows, and the inbox has room for them.
    pub(super) fn can_claim(&self, look: &Look) -> bool {
        // `look.waiting` includes the rows that are ingested but not yet marked PUBLISHED.
        look.waiting as usize > self.taken.len() && !disk::is_low(&self.context.state_dir)
    }

    /// Collects what the outbox lacks, if its cursor is at `last_change`.
    pub(super) fn take_updates(&mut self, last_change: i64) -> Result<Updates, RelayError> {
        let limit = self.outbox.batch_limit().unwrap_or(BATCH);
        let changes = self.changes(last_change, limit)?;
        self.write_send_times(&changes)?;

        self.changes_wait_since = None;
        self.up_to_date = None;

        let last_change = match changes.last() {
            Some(last) => last.change.max(last_change),
            None => last_change,
        };
        Ok(Updates {
            taken: std::mem::take(&mut self.taken),
            changes,
            last_change,
            limit,
        })
    }

    /// Writes the updates, and claims up to `claims` rows whose destinations are not `busy`.
    pub(super) fn exchange(
        &mut self,
        updates: &Updates,
        claims: u32,
        busy: &[String],
    ) -> Result<Vec<Row>, RelayError> {
        let mut rows = Vec::new();
        if claims > 0 || !updates.is_empty() {
            let wanted = Wanted {
                most: claims.min(updates.limit),
                busy,
                routes: &self.context.settings().routes,
                advertising: self.context.intake.policy.advertises_anywhere(clock::now()),
            };
            rows = self
                .outbox
                .exchange(&updates.taken, &updates.changes, &wanted)?;
        }

        // Until they are marked, the same rows can be ingested again.
        if !updates.taken.is_empty() {
            let counts = &self.context.dispatcher.duplicates;
            counts.add(&self.source.name, self.taken_duplicates);
        }

        // The outbox has only now stored these key conflicts under their ids, with the times that
        // they were inserted with.
        let has_conflicts = updates
            .taken
            .iter()
            .any(|taken| matches!(taken.place, Place::Conflict(_)));
        if has_conflicts {
            self.write_send_times(&updates.changes)?;
        }

        if updates.changes.len() < updates.limit as usize {
            self.up_to_date = Some((updates.last_change, clock::mono()));
        }
        Ok(rows)
    }

    /// Reports that the source works, and says when the next round runs.
    pub(super) fn finish_round(&mut self, is_idle: bool) -> Result<NextRound, RelayError> {
        if !is_idle {
            self.succeeded();
            return Ok(NextRound::Now);
        }

        self.delete_old_rows()?;
        self.succeeded();
        Ok(NextRound::After(self.context.poll))
    }

    /// The changes to write back: the status of the rows just ingested, and every change after
    /// `last_change`.
    fn changes(&self, last_change: i64, limit: u32) -> rusqlite::Result<Vec<StatusChange>> {
        let _snapshot = Transaction::snapshot(&self.inbox)?; // one read lock instead of one per row

        let ids: Vec<&MessageId> = self.taken.iter().map(|taken| &taken.message_id).collect();
        let mut changes = inbox::last_changes_of(&self.inbox, last_change, &ids)?;

        let later = inbox::changes_after(&self.inbox, &self.source.name, last_change, limit)?;
        changes.extend(later);

        // A corrupt change number would move the outbox's cursor past all future changes.
        let latest = inbox::last_change(&self.inbox)?;
        changes.retain(|change| change.change <= latest);
        Ok(changes)
    }

    /// How long the next write-back may still wait. Zero if it is due.
    pub(super) fn wait_for_changes(&mut self, last_change: i64) -> Duration {
        let now = clock::mono();
        let Some((written, checked_at)) = self.up_to_date else {
            return Duration::ZERO;
        };
        if written != last_change {
            // The outbox's cursor is not the one that this relay wrote, so the outbox was replaced
            // by an older copy.
            return Duration::ZERO;
        }

        let has_updates = !self.taken.is_empty() || self.waker.was_woken();
        if !has_updates {
            let elapsed = now.saturating_duration_since(checked_at);
            return self.context.poll.saturating_sub(elapsed);
        }

        let since = *self.changes_wait_since.get_or_insert(now);
        CHANGES_WAIT.saturating_sub(now.saturating_duration_since(since))
    }

    /// Deletes one batch of outbox rows whose messages are no longer retained in the inbox.
    fn delete_old_rows(&mut self) -> Result<(), RelayError> {
        let now = clock::mono();
        if now < self.next_delete {
            return Ok(());
        }

        let wiped_after = self.context.settings().retention.bodies;
        let before_ms = inbox::forgotten_before_ms(&self.inbox, wiped_after)?;
        let is_retained = |id: &str| inbox::is_retained(&self.inbox, id).unwrap_or(true);

        let mut has_more = self.outbox.delete_old(before_ms, &is_retained)?;
        has_more |= self.request_table(|table| table.delete_answered(before_ms))?;
        if let Some(follower) = &mut self.follower
            && let Some(mirror) = &mut follower.mirror
        {
            has_more |= mirror.delete_old(before_ms)?;
        }

        self.next_delete = now + if has_more { RETRY } else { DELETE_EVERY };
        Ok(())
    }
}
