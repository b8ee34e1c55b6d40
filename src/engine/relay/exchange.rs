//! The steps of every round: write statuses back, claim new rows, and ingest them.

use std::time::Duration;

use super::ingest::Judged;
use super::{BATCH, CHANGES_WAIT, Link, NextRound, RETRY, RelayError};
use crate::base::{clock, disk, kill};
use crate::model::message::MessageId;
use crate::policy::consent::OptOut;
use crate::store::inbox::destinations::names::Names;
use crate::store::inbox::{self, StatusChange, Turn};
use crate::store::outbox::{Look, Place, Row, Taken, Wanted};

const DELETE_EVERY: Duration = Duration::from_secs(3_600);

pub(super) struct Updates {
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
    pub(super) fn can_claim(&self, look: &Look) -> bool {
        // `look.waiting` includes the rows that are ingested but not yet marked PUBLISHED.
        look.waiting as usize > self.taken.len() && !disk::is_low(&self.context.state_dir)
    }

    pub(super) fn take_updates(&mut self, last_change: i64) -> Result<Updates, RelayError> {
        let limit = self.outbox.batch_limit().unwrap_or(BATCH);
        let changes = self.changes(last_change, limit)?;
        self.write_send_times(&changes)?;

        self.changes_wait_since = None;
        self.up_to_date = None;

        let last_change = changes
            .last()
            .map_or(last_change, |last| last.change.max(last_change));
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
                routes: &self.context.intake.routes,
                advertising: self.context.intake.policy.advertises(clock::now()),
            };
            rows = self
                .outbox
                .exchange(&updates.taken, &updates.changes, &wanted)?;
        }

        // The outbox has only now stored these key conflicts under their ids, with the times that
        // they were inserted with.
        if updates
            .taken
            .iter()
            .any(|taken| matches!(taken.place, Place::Conflict(_)))
        {
            self.write_send_times(&updates.changes)?;
        }

        if updates.changes.len() < updates.limit as usize {
            self.up_to_date = Some((updates.last_change, clock::mono()));
        }
        Ok(rows)
    }

    pub(super) fn finish_round(&mut self, is_idle: bool) -> Result<NextRound, RelayError> {
        if is_idle {
            self.delete_old_rows()?;
        }

        self.succeeded();
        Ok(if is_idle {
            NextRound::After(self.context.poll)
        } else {
            NextRound::Now
        })
    }

    /// The changes to write back: the status of the rows just ingested, and every change after
    /// `last_change`.
    fn changes(&self, last_change: i64, limit: u32) -> rusqlite::Result<Vec<StatusChange>> {
        let _snapshot = self.inbox.unchecked_transaction()?; // one read lock instead of one per row
        let ids: Vec<&MessageId> = self.taken.iter().map(|taken| &taken.message_id).collect();
        let mut changes = inbox::last_changes_of(&self.inbox, last_change, &ids)?;
        changes.extend(inbox::changes_after(
            &self.inbox,
            &self.source.name,
            last_change,
            limit,
        )?);
        // A corrupt change number would move the outbox's cursor past all future changes.
        let latest = inbox::last_change(&self.inbox)?;
        changes.retain(|change| change.change <= latest);
        Ok(changes)
    }

    pub(super) fn wait_for_changes(&mut self, last_change: i64) -> Duration {
        let now = clock::mono();
        // If the outbox's cursor is not the one that this relay wrote, the outbox was replaced by
        // an older copy. Write back at once.
        let Some((_, since)) = self.up_to_date.filter(|(last, _)| *last == last_change) else {
            return Duration::ZERO;
        };
        if self.taken.is_empty() && !self.waker.was_woken() {
            return self
                .context
                .poll
                .saturating_sub(now.saturating_duration_since(since));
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

        let before_ms = inbox::forgotten_before_ms(&self.inbox, self.context.wiped_after)?;
        let is_retained = |id: &str| inbox::is_retained(&self.inbox, id).unwrap_or(true);
        let mut has_more = self.outbox.delete_old_except(before_ms, &is_retained)?;
        has_more |= self.request_table(|table| table.delete_answered(before_ms))?;
        if let Some(mirror) = self
            .follower
            .as_mut()
            .and_then(|follower| follower.mirror.as_mut())
        {
            has_more |= mirror.delete_old(before_ms)?;
        }

        self.next_delete = now + if has_more { RETRY } else { DELETE_EVERY };
        Ok(())
    }

    /// Ingests rows. The next exchange marks them PUBLISHED; if it fails to, they are ingested
    /// again.
    pub(super) fn ingest_rows(
        &mut self,
        mut rows: Vec<Row>,
        ingest: impl Fn(&Turn<'_>, &str, &[Judged]) -> rusqlite::Result<Vec<MessageId>> + Send + 'static,
    ) -> Result<(), RelayError> {
        let _ = kill::point("relay-before-handover");
        self.context.dispatcher.sync_opt_outs()?;

        // After the rows were read, so that a row inserted after a reload gets the new routes and
        // templates.
        let names_version = self.context.dispatcher.reloads.names_version();
        self.follow_reload();
        if self.names_version != names_version {
            // a renamed destination's former name is stored by the first turn after the reload
            self.write(|_| Ok(()))?;
            self.names_version = names_version;
        }

        let opt_outs = {
            let _snapshot = self.inbox.unchecked_transaction()?;
            let names = Names::read(&self.inbox)?;
            rows.iter_mut()
                .for_each(|row| names.update(&mut row.message));
            self.opt_outs_of(&rows).map_err(RelayError::OptOutRead)?
        };

        let requests = self.requests_for(&rows)?;
        let places: Vec<Place> = rows.iter().map(|row| row.place).collect();
        let conflict_ids: Vec<_> = places
            .iter()
            .map(|place| matches!(place, Place::Conflict(_)).then(|| place.id()))
            .collect();
        let named = Vec::from_iter(rows.iter().map(|row| self.named_destination(&row.message)));
        let arrivals: Vec<Judged> = rows
            .into_iter()
            .zip(opt_outs)
            .map(|(row, opt_outs)| {
                self.context
                    .intake
                    .judge(row, &opt_outs, &self.context.dispatcher.health)
            })
            .collect();

        let source = self.source.name.clone();
        let ids = self
            .context
            .dispatcher
            .write_for(names_version, move |turn| {
                let ids = turn.with_requests(&source, &requests, &conflict_ids, || {
                    ingest(turn, &source, &arrivals)
                })?;
                for (id, name) in ids.iter().zip(&named) {
                    if let Some(name) = name {
                        turn.note_named_destination(id, name)?;
                    }
                }
                Ok(ids)
            })?;
        kill::point("relay-after-handover").map_err(|_| RelayError::Injected)?;

        self.taken = places
            .into_iter()
            .zip(ids)
            .map(|(place, message_id)| Taken { place, message_id })
            .collect();
        Ok(())
    }

    fn opt_outs_of(&self, rows: &[Row]) -> rusqlite::Result<Vec<Vec<OptOut>>> {
        let region = self.context.dispatcher.opt_outs.region;
        rows.iter()
            .map(|row| inbox::opt_outs::of_recipient(&self.inbox, &row.message, region))
            .collect()
    }
}
