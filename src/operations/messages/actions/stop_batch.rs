//! Holds or cancels the rows of a batch that are still in `outbox.db`. Each is ingested and stopped
//! in one turn, so it is never claimed. The relay later finds it to be a duplicate, and writes its
//! status back.

use crate::model::lifecycle::Status;
use crate::model::message::Message;
use crate::model::reason::{ReasonCode, markers};
use crate::operations::sources::store::OwnOutbox;
use crate::operations::upload_lock::wait_for_upload;
use crate::operations::{Action, Change, Filter, Operator, Refusal};
use crate::store::inbox::record::list_keys::PREFIX;
use crate::store::inbox::{self, Arrival, By, InitialStatus, Move, Turn};
use crate::store::outbox::OWN;
use crate::store::outbox::batches::uncover;
use crate::store::outbox::sqlite::batches;

const ROWS_PER_TURN: usize = 256;

/// Whether a filter selects the rows of a list by their keys.
pub(super) fn is_batch(filter: &Filter) -> bool {
    filter
        .key
        .as_ref()
        .is_some_and(|key| key.starts_with(PREFIX))
}

/// Whether a filter selects messages without regard to whose they are.
pub(super) fn is_impersonal(filter: &Filter) -> bool {
    filter.to.is_none() && filter.key.as_ref().is_none_or(|key| key.ends_with('*'))
}

/// Stops the matching rows. Returns their number, or `None` if the change does not stop queued
/// messages of a batch.
pub(super) fn stop_in_outbox(
    operator: &Operator,
    change: &Change,
    filter: &Filter,
    by: &By,
) -> Result<Option<u32>, Refusal> {
    let covers_outbox = filter.states.contains(&Status::Pending)
        && !filter.undelivered
        && filter.source.as_ref().is_none_or(|source| source == OWN);
    if !is_batch(filter) || !covers_outbox {
        return Ok(None);
    }
    let (to, code) = match change.action {
        Action::Hold => (Status::Held, ReasonCode::Hold),
        Action::Cancel => (Status::Cancelled, ReasonCode::Cancel),
        _ => return Ok(None),
    };

    // An upload in progress would add rows afterwards.
    wait_for_upload(filter.key.as_deref().unwrap_or_default());

    let stop = Stop {
        to,
        reason: code.with(by.note.as_deref().unwrap_or(markers::NO_NOTE)),
        by: by.clone(),
        dry_run: change.dry_run,
        is_impersonal: is_impersonal(filter),
    };
    let mut outbox = OwnOutbox::open(operator)?;
    let region = operator.settings.agent.region;
    let waiting = outbox.run(|outbox| batches::waiting_ids(outbox, filter, region))?;

    let mut stopped = 0;
    for ids in waiting.chunks(ROWS_PER_TURN) {
        let mut rows = outbox.run(|outbox| batches::rows(outbox, ids))?;
        // The relay parks a damaged row.
        rows.retain(|row| row.initial.is_none());

        let stop = stop.clone();
        let zone = operator.settings.agent.timezone.clone();
        stopped += operator.write(move |turn| {
            let mut keys = Vec::new();
            for row in &rows {
                if stop.apply(turn, &row.message)? {
                    keys.push(row.message.dedup_key.as_str());
                }
            }

            if stop.to == Status::Cancelled && stop.is_impersonal && !stop.dry_run {
                uncover(turn, keys.iter().copied(), &zone)?;
            }
            Ok(keys.len() as u32)
        })?;
    }
    Ok(Some(stopped))
}

#[derive(Clone)]
struct Stop {
    to: Status,
    reason: String,
    by: By,
    dry_run: bool,
    is_impersonal: bool,
}

impl Stop {
    /// Ingests and stops one message. Returns false if the inbox has it already, where the caller
    /// finds it.
    fn apply(&self, turn: &Turn<'_>, message: &Message) -> rusqlite::Result<bool> {
        let is_new = !inbox::has_key(turn, OWN, &message.dedup_key)?;
        if !is_new || self.dry_run {
            return Ok(is_new);
        }

        let arrival = Arrival {
            message: message.clone(),
            initial: InitialStatus::Wait,
        };
        let message_id = turn.admit(OWN, &arrival, None, false, None)?;
        let id = inbox::named(turn, message_id.as_str(), None)?
            .pop()
            .ok_or(rusqlite::Error::QueryReturnedNoRows)?;
        turn.doubt_if_restored(id)?;
        if self.to == Status::Cancelled && self.is_impersonal {
            turn.note_bulk_cancel(&message.dedup_key, &message_id)?;
        }

        let change = Move {
            id,
            message_id,
            from: Status::Pending,
            to: self.to,
            reason: Some(self.reason.clone()),
            at_once: false,
            destination: None,
        };
        turn.change(&change, &self.by)
    }
}
