//! What a relay does about schema drift. Without the triggers, an application can change or delete
//! a row that the agent has already ingested. So the source is suspended, and after the repair each
//! queued message is compared with its row before sending resumes. `inbox.former_options` tells the
//! agent's own changes from the application's.

use std::time::{Duration, Instant};

use super::{BATCH, Link, RelayError};
use crate::base::clock;
use crate::ingest::route;
use crate::model::fingerprint;
use crate::model::message::Message;
use crate::store::inbox::queue::drift::{self, Options, former_options};
use crate::store::inbox::record::relation::Role;
use crate::store::inbox::{self, Arrival, InitialStatus, Record};
use crate::store::outbox::Row;
use crate::store::outbox::drift::Drift;

/// How often the relay checks whether a command has suspended its source.
const REFRESH: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct DriftState {
    is_suspended: bool,
    /// Set when suspending the source has discarded the claims in `Link::taken`. A shared outbox
    /// must then be reconciled again.
    pub(super) has_dropped_claims: bool,
    next_refresh: Option<Instant>,
    /// A warning to show while the outbox has schema drift of a type that does not stop sending.
    pub(super) notice: Option<String>,
}

impl Link {
    pub(super) fn check_schema(&mut self) -> Result<(), RelayError> {
        let drift = self.outbox.drift()?;
        self.follow_drift(&drift)
    }

    /// If the drift stops sending, suspends the source and returns an error.
    pub(super) fn follow_drift(&mut self, drift: &Drift) -> Result<(), RelayError> {
        let now = clock::mono();
        if self.drift.next_refresh.is_none_or(|next| next <= now) {
            self.drift.is_suspended = drift::is_suspended(&self.inbox, &self.source.name)?;
            self.drift.next_refresh = Some(now + REFRESH);
        }

        if (drift.stops_sending() || drift.was_repaired) && !self.drift.is_suspended {
            let source = self.source.name.clone();
            self.write(move |turn| turn.suspend_source(&source))?;
            self.drift.is_suspended = true;

            // Forget the ingested rows, because a repair can change their ids and keys. Rows that
            // are still PUBLISHING are ingested again.
            self.taken.clear();
            self.drift.has_dropped_claims = true;
        }

        self.drift.notice = drift.reason(&self.source.name);
        if drift.stops_sending()
            && let Some(reason) = self.drift.notice.take()
        {
            self.up_to_date = None;
            self.show_trouble(&reason);
            return Err(RelayError::SchemaDrift { reason });
        }
        Ok(())
    }

    /// Ends the source's suspension. Call this after applying the outbox's requests, because one of
    /// them may cancel a queued message.
    pub(super) fn resume_after_repair(&mut self) -> Result<(), RelayError> {
        // Wait for messages in flight, because they can still return to the queue.
        if !self.drift.is_suspended || inbox::is_sending_from(&self.inbox, &self.source.name)? {
            return Ok(());
        }

        let source = self.source.name.clone();
        for ids in drift::queued(&self.inbox, &source)?.chunks(BATCH as usize) {
            self.hold_changed(&inbox::records(&self.inbox, ids)?)?;
        }

        self.outbox.acknowledge_repair()?;
        self.write(move |turn| turn.resume_source(&source))?;
        self.drift.is_suspended = false;
        Ok(())
    }

    /// Holds each message whose outbox row was deleted or changed. If the content changed, the new
    /// content becomes a second HELD message.
    fn hold_changed(&mut self, records: &[Record]) -> Result<(), RelayError> {
        // A key conflict may be the row that has its parent's key.
        let keys = Vec::from_iter(
            records
                .iter()
                .flat_map(|record| [&record.message.dedup_key, record.key_above(Role::Conflict)]),
        );
        let rows = self.rows_with_keys(&keys)?;
        let row_of = |key: &str| rows.iter().find(|row| row.message.dedup_key == key);

        let mut held = Vec::new();
        let mut corrections = Vec::new();
        for record in records.iter().filter(|record| !record.wiped) {
            let Record { id, message, .. } = record;
            let former = former_options(&self.inbox, *id)?;

            match row_of(&message.dedup_key) {
                // A copy from `resend` has no outbox row, and its original's row is finished, so
                // the application may have deleted it.
                None if record.is_copy() => {}
                None if row_of(record.key_above(Role::Conflict)).is_some() => {}
                None => held.push((*id, "its row was deleted")),
                Some(row) if fingerprint::of(&row.message) != fingerprint::of(message) => {
                    held.push((*id, "the content of its row was changed"));
                    corrections.push((self.correction(row), self.named_destination(&row.message)));
                }
                Some(row) => {
                    if let Some(change) = changed_option(&row.message, message, former) {
                        held.push((*id, change));
                    }
                }
            }
        }

        let source = self.source.name.clone();
        self.write(move |turn| {
            for (id, what_happened) in &held {
                turn.hold_for_drift(*id, what_happened)?;
            }

            for (arrival, name) in &corrections {
                let id = turn.ingest(&source, arrival, None)?;
                if let Some(name) = name {
                    turn.note_named_destination(&id, name)?;
                }
            }
            Ok(())
        })
    }

    /// Turns a changed row into a new message, which the inbox will hold as a key conflict.
    fn correction(&self, row: &Row) -> Arrival {
        let mut message = row.message.clone();
        route::assign(&mut message, &self.context.settings().routes);

        let damage = row
            .initial
            .as_ref()
            .and_then(InitialStatus::reason)
            .unwrap_or_default();
        Arrival {
            message,
            initial: InitialStatus::Hold(damage.to_owned()),
        }
    }
}

/// Names the first of the row's options that differs from the queued message. The message's former
/// times and destinations, which are in `known`, also count as a match.
fn changed_option(
    row: &Message,
    queued: &Message,
    mut known: Vec<Options>,
) -> Option<&'static str> {
    known.push(Options {
        not_before_ms: queued.not_before_ms,
        destination: queued.destination.to_string(),
    });

    let is_row_immediate = row.not_before_ms <= row.created_at_ms;
    let has_time = |one: &Options| {
        one.not_before_ms == row.not_before_ms
            || is_row_immediate && one.not_before_ms <= queued.created_at_ms
    };
    let has_destination =
        |one: &Options| ["", &one.destination].contains(&row.destination.as_str());

    if !known.iter().any(has_time) {
        Some("the send time of its row was changed")
    } else if !known.iter().any(has_destination) {
        Some("the destination of its row was changed")
    } else if row.expires_at_ms != queued.expires_at_ms {
        Some("the deadline of its row was changed")
    } else if row.class != queued.class {
        Some("the class of its row was changed")
    } else {
        None
    }
}
