//! Brings claimed outbox rows into the inbox. The relay's thread does the slow part, which is
//! rendering and validating, so that the dispatcher only has to store the results.

use super::initial_status::Judged;
use super::{Link, RelayError};
use crate::base::kill;
use crate::engine::dispatcher::NamesVersion;
use crate::model::message::MessageId;
use crate::policy::consent::OptOut;
use crate::store::db::Transaction;
use crate::store::inbox::actions::requests::{OutboxRequest, RequestedAction};
use crate::store::inbox::queue::repeats::LaterRow;
use crate::store::inbox::record::list_keys;
use crate::store::inbox::rules::names::Names;
use crate::store::inbox::{self, Turn};
use crate::store::outbox::{Place, Row, Taken};

impl Link {
    /// Ingests rows in one turn, in which `store` writes them and returns their ids.
    ///
    /// The next exchange marks the rows PUBLISHED. If it fails to, they are ingested again.
    pub(super) fn ingest_rows(
        &mut self,
        mut rows: Vec<Row>,
        store: impl Fn(&Turn<'_>, &str, &[Judged]) -> rusqlite::Result<Vec<MessageId>> + Send + 'static,
    ) -> Result<(), RelayError> {
        let _ = kill::point("relay-before-handover");
        self.context.dispatcher.sync_opt_outs()?;

        // After the rows were read, so that a row inserted after a reload gets the new routes and
        // templates.
        let names_version = self.catch_up_with_reloads()?;

        let snapshot = Transaction::snapshot(&self.inbox)?;
        self.update_destination_names(&mut rows)?;
        let opt_outs = self.opt_outs_of(&rows).map_err(RelayError::OptOutRead)?;
        drop(snapshot);

        let requests = self.requests_for(&rows)?;
        let places = Vec::from_iter(rows.iter().map(|row| row.place));
        let conflict_ids = Vec::from_iter(places.iter().map(|place| match place {
            Place::Conflict(_) => Some(place.id()),
            _ => None,
        }));
        let named = Vec::from_iter(rows.iter().map(|row| self.named_destination(&row.message)));

        let dispatcher = &self.context.dispatcher;
        let reviewed_until_ms = self.reviewed_until_ms();
        let mut judged = Vec::with_capacity(rows.len());
        for (row, opt_outs) in rows.into_iter().zip(opt_outs) {
            let later = as_later_row(&row, &requests, reviewed_until_ms);
            let intake = &self.context.intake;
            judged.push(intake.judge(row, later, &opt_outs, &dispatcher.health));
        }

        // A request that waited for its row is applied in the same turn, before any claim.
        let source = self.source.name.clone();
        let (ids, duplicates) = dispatcher.write_for(names_version, move |turn| {
            let store_all = || store(turn, &source, &judged);
            let ids = turn.with_requests(&source, &requests, &conflict_ids, store_all)?;

            for (id, name) in ids.iter().zip(&named) {
                if let Some(name) = name {
                    turn.note_named_destination(id, name)?;
                }
            }

            let mut duplicates = 0;
            for ((new, id), conflict_id) in judged.iter().zip(&ids).zip(&conflict_ids) {
                let message = &new.arrival.message;
                let may_be_read_again = Some(message.created_at_ms) <= reviewed_until_ms;
                let row_id = conflict_id.is_none().then_some(&message.message_id);
                if !may_be_read_again && turn.was_duplicate(&source, &new.arrival, row_id, id)? {
                    duplicates += 1;
                }
            }
            Ok((ids, duplicates))
        })?;
        kill::point("relay-after-handover").map_err(|_| RelayError::Injected)?;

        self.taken = places
            .into_iter()
            .zip(ids)
            .map(|(place, message_id)| Taken { place, message_id })
            .collect();
        self.taken_duplicates = duplicates;
        Ok(())
    }

    /// Switches to the latest settings, and returns the version of their destinations.
    fn catch_up_with_reloads(&mut self) -> Result<NamesVersion, RelayError> {
        let names_version = self.context.dispatcher.reloads.names_version();
        self.follow_reload();

        if self.names_version != names_version {
            // Wait for the first turn after the reload, which stores a destination's former name.
            self.write(|_| Ok(()))?;
            self.names_version = names_version;
        }
        Ok(names_version)
    }

    /// Reads outbox rows again, as an ingest would see them.
    pub(super) fn rows_with_keys(&mut self, keys: &[&str]) -> Result<Vec<Row>, RelayError> {
        let mut rows = self.outbox.rows_with_keys(keys)?;
        self.update_destination_names(&mut rows)?;
        Ok(rows)
    }

    /// Replaces the former name of a renamed destination.
    fn update_destination_names(&self, rows: &mut [Row]) -> rusqlite::Result<()> {
        let names = Names::read(&self.inbox)?;
        for row in rows {
            names.update(&mut row.message);
        }
        Ok(())
    }

    fn opt_outs_of(&self, rows: &[Row]) -> rusqlite::Result<Vec<Vec<OptOut>>> {
        let region = self.context.dispatcher.opt_outs.region;
        let of_row = |row: &Row| {
            let mut found = inbox::opt_outs::of_recipient(&self.inbox, &row.message, region)?;
            // A job's refusal is judged only when the message is due. But the preview of a list has
            // counted its row as left out.
            let is_of_list = row.message.dedup_key.starts_with(list_keys::PREFIX);
            found.retain(|one| one.job.is_none() || is_of_list);
            Ok(found)
        };
        rows.iter().map(of_row).collect()
    }
}

/// Places a row among the unanswered `requests`, and among the rows that were read before.
fn as_later_row(row: &Row, requests: &[OutboxRequest], reviewed_until_ms: Option<i64>) -> LaterRow {
    let mut later = LaterRow {
        may_be_read_again: true,
        ..LaterRow::default()
    };
    let Place::Conflict(id) = row.place else {
        return later;
    };

    later.may_be_read_again = Some(row.message.created_at_ms) <= reviewed_until_ms;
    for request in requests {
        if let Some(RequestedAction::Reschedule { not_before_ms }) = request.action
            && request.dedup_key == row.message.dedup_key
        {
            later.proves_no_time = Some(id) <= request.last_conflict_id;
            later.rescheduled_to_ms = Some(not_before_ms);
        }
    }
    later
}
