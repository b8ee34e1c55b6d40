//! Stores a new message in the inbox, once.
//!
//! The table has UNIQUE (source, dedup_key), so an ingest simply tries to insert. If the key is
//! taken, the content decides:
//!
//! - The same content is a *duplicate*. Nothing is stored, and the caller gets the known message's
//!   id.
//! - Other content is a *key conflict*. It may be a correction or another event, which only a
//!   person can tell. So it is stored HELD, under a key that is derived from both the key and the
//!   content.
//!
//! A producer's message can also put one on hold: see [`Turn::admit`]. So can a duplicate from a later row
//! (`repeats.rs`).
//!
//! # Invariant
//!
//! **Ingesting the same row again changes nothing,** for as long as its key is retained. The relay
//! relies on that after every crash.

use rusqlite::params;

use super::repeats::{LaterRow, Repeat};
use crate::base::clock::wall_ms;
use crate::model::content::Rendered;
use crate::model::fingerprint;
use crate::model::lifecycle::Status;
use crate::model::message::{Class, Message, MessageId};
use crate::model::reason::{self, Holds, Occasion, ReasonCode, damage};
use crate::store::inbox::record::doubt::Cause;
use crate::store::inbox::record::list_keys;
use crate::store::inbox::record::lookup::{Known, known_key};
use crate::store::inbox::record::relation::{
    Relation, Role, conflict_id, conflict_key, return_fingerprint,
};
use crate::store::inbox::rules::holds::Subject;
use crate::store::inbox::{Turn, inspection, predates_adoption};

/// A message to ingest.
#[derive(Clone, Debug)]
pub struct Arrival {
    /// The message, with its destination.
    pub message: Message,
    /// Its initial status.
    pub initial: InitialStatus,
}

/// The status of a message at ingest, with the reason.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum InitialStatus {
    /// PENDING.
    Wait,
    /// PARKED: it cannot be sent.
    Park(String),
    /// SKIPPED: a policy forbids it.
    Skip(String),
    /// HELD for an operator's review.
    Hold(String),
    /// The outbox row already has a result, for example one that `adopt` found or that another
    /// agent wrote.
    Ended(Status, Option<String>),
}

impl InitialStatus {
    fn status(&self) -> Status {
        match self {
            Self::Wait => Status::Pending,
            Self::Park(_) => Status::Parked,
            Self::Skip(_) => Status::Skipped,
            Self::Hold(_) => Status::Held,
            Self::Ended(status, _) => *status,
        }
    }

    /// Whether the reason says that the message may have been sent already.
    pub(crate) fn implies_doubt(&self) -> bool {
        reason::code(self.reason()).is_some_and(ReasonCode::implies_doubt)
    }

    /// The status with which a key conflict is stored: HELD, unless it has a result already.
    fn of_conflict_with(&self, known: &MessageId) -> Self {
        let reason = ReasonCode::OtherContent.with(format_args!(
            "its dedup_key was already used with different content by {}",
            known
        ));

        match self {
            Self::Ended(..) => self.clone(),
            Self::Hold(holds) => {
                let all = Holds::parse(Some(holds)).with(&Holds::parse(Some(&reason)));
                Self::Hold(all.to_string())
            }
            _ => Self::Hold(damage::carry_over(&reason, self.reason())),
        }
    }

    pub(crate) fn reason(&self) -> Option<&str> {
        match self {
            Self::Wait => None,
            Self::Ended(_, reason) => reason.as_deref(),
            Self::Park(reason) | Self::Skip(reason) | Self::Hold(reason) => Some(reason),
        }
    }
}

/// What an ingest has done with a message.
#[derive(Clone, Copy, PartialEq)]
enum Stored {
    New,
    Conflict,
    Duplicate,
}

impl Turn<'_> {
    /// Ingests a message that a producer has just delivered. Unlike [`Turn::ingest`], it also holds
    /// what the message makes doubtful: its original if that is scheduled or has another number, or itself if
    /// another source has it. `keeps_first` is its route's rule. `row` is `None` if a duplicate says nothing
    /// new.
    pub(crate) fn admit(
        &self,
        source: &str,
        arrival: &Arrival,
        rendered: Option<&Rendered>,
        keeps_first: bool,
        row: Option<LaterRow>,
    ) -> rusqlite::Result<MessageId> {
        let relation = Relation::of_arrival(&arrival.message);
        let (id, stored) = self.store(source, arrival, rendered, relation.as_ref())?;

        let Arrival { message, initial } = arrival;
        if let (Stored::Duplicate, None, Some(row)) = (stored, &relation, row)
            && !keeps_first
            && !matches!(initial, InitialStatus::Ended(..))
            && !list_keys::is_row(source, &message.dedup_key)
        {
            return match self.take_repeat(source, &message.dedup_key, message, row)? {
                Repeat::Of(version) => Ok(version),
                Repeat::Unknown => Ok(id),
                Repeat::NeedsVersion(message_id) => {
                    let mut version = arrival.clone();
                    version.message.message_id = message_id;
                    self.admit(source, &version, rendered, false, None)
                }
            };
        }

        match (stored, relation.map(|relation| relation.role)) {
            (Stored::New, None) => {
                let message = Message {
                    message_id: id.clone(),
                    ..arrival.message.clone()
                };
                self.hold_as_due(&Subject::unread(source, &message), Occasion::Ingest, None)?;
            }
            (Stored::Conflict, _) | (Stored::New, Some(Role::SharedConflict)) if !keeps_first => {
                self.hold_for_correction(&id)?;
            }
            _ => {}
        }
        Ok(id)
    }

    /// Ingests a message, and returns its id in the inbox. Idempotent.
    ///
    /// Without `rendered`, the message is rendered when it is released or claimed.
    pub fn ingest(
        &self,
        source: &str,
        arrival: &Arrival,
        rendered: Option<&Rendered>,
    ) -> rusqlite::Result<MessageId> {
        let relation = Relation::of_arrival(&arrival.message);
        self.ingest_as(source, arrival, rendered, relation.as_ref())
    }

    /// Like [`Turn::ingest`], with the message's `relation` to an earlier one, if it has any.
    pub(in crate::store::inbox) fn ingest_as(
        &self,
        source: &str,
        arrival: &Arrival,
        rendered: Option<&Rendered>,
        relation: Option<&Relation>,
    ) -> rusqlite::Result<MessageId> {
        Ok(self.store(source, arrival, rendered, relation)?.0)
    }

    fn store(
        &self,
        source: &str,
        arrival: &Arrival,
        rendered: Option<&Rendered>,
        relation: Option<&Relation>,
    ) -> rusqlite::Result<(MessageId, Stored)> {
        let Arrival { message, initial } = arrival;
        self.sources.note(source);
        self.restore_key(source, &message.message_id, &message.dedup_key)?;

        if self.insert(source, message, initial, rendered, relation)? {
            return Ok((message.message_id.clone(), Stored::New));
        }

        let Some(known) = known_key(self, source, &message.dedup_key)? else {
            // The key is new, but the message id is taken.
            let message = Message {
                message_id: new_message_id(),
                ..message.clone()
            };
            self.insert(source, &message, initial, rendered, relation)?;
            return Ok((message.message_id, Stored::New));
        };

        let content =
            return_fingerprint(&message.message_id).unwrap_or_else(|| fingerprint::of(message));
        // After an update of its list, the two copies of a message differ until the relay has
        // written the change back.
        let is_same_list_row =
            list_keys::is_same_row(&message.dedup_key, &known.message_id, &message.message_id);
        if is_same_list_row || !fingerprint::tells_apart(&content, &known.fingerprint) {
            return Ok((self.absorb(known, initial)?, Stored::Duplicate));
        }

        self.ingest_conflict(source, arrival, rendered, &known, &content)
    }

    /// Stores a message beside the `known` one that has its key. `content` is its fingerprint.
    fn ingest_conflict(
        &self,
        source: &str,
        arrival: &Arrival,
        rendered: Option<&Rendered>,
        known: &Known,
        content: &str,
    ) -> rusqlite::Result<(MessageId, Stored)> {
        let Arrival { message, initial } = arrival;

        let dedup_key = conflict_key(&message.dedup_key, content);
        if let Some(same_conflict) = known_key(self, source, &dedup_key)? {
            return Ok((self.absorb(same_conflict, initial)?, Stored::Duplicate));
        }

        let initial = initial.of_conflict_with(&known.message_id);
        let relation = Relation {
            role: Role::Conflict,
            parent: message.dedup_key.clone(),
        };
        let mut conflict = Message {
            dedup_key,
            ..message.clone()
        };
        if return_fingerprint(&message.message_id).is_none() {
            conflict.message_id = conflict_id(&known.message_id, content);
        }

        if !self.insert(source, &conflict, &initial, rendered, Some(&relation))? {
            conflict.message_id = new_message_id();
            self.insert(source, &conflict, &initial, rendered, Some(&relation))?;
        }

        // A restore may have lost an earlier ingest and release of this conflict.
        if predates_adoption(self, known.id)? {
            self.add_doubt(self.last_row()?, Cause::Unrecorded)?;
        }
        Ok((conflict.message_id, Stored::Conflict))
    }

    /// Handles a duplicate. The relay writes the known message's status back to the new row.
    pub(super) fn absorb(
        &self,
        known: Known,
        initial: &InitialStatus,
    ) -> rusqlite::Result<MessageId> {
        if let InitialStatus::Ended(status, reason) = initial {
            self.apply_outbox_result(known.id, *status, reason.as_deref())?;
        }
        Ok(known.message_id)
    }

    /// Inserts the message. Returns false if its deduplication key or message id already exists.
    fn insert(
        &self,
        source: &str,
        message: &Message,
        initial: &InitialStatus,
        rendered: Option<&Rendered>,
        relation: Option<&Relation>,
    ) -> rusqlite::Result<bool> {
        let status = initial.status();
        // The outbox learns of any status but PENDING.
        let change = (*initial != InitialStatus::Wait).then(|| self.next_change());
        let class = rendered.map_or(message.class, |rendered| rendered.class);
        let urgency = 2 * i64::from(message.priority) + i64::from(class == Class::Advertising);

        let inserted = self
            .prepare_cached(
                "INSERT INTO inbox (message_id, source, dedup_key, kind, class, destination, recipient, payload, ordering_key,
                                    priority, urgency, not_before_ms, due_ms, expires_at_ms, traceparent, created_at_ms,
                                    taken_at_ms, status, reason, change, updated_at_ms, fingerprint,
                                    rendered_payload, rendered_class, message_type, phone, role, parent)
                 VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14, ?15, ?16, ?17, ?18, ?19, ?20, ?17, ?21,
                         ?22, nullif(?23, ?5), ?24, ?25, ?26, ?27)
                 ON CONFLICT DO NOTHING",
            )?
            .execute(params![
                message.message_id,
                source,
                message.dedup_key,
                message.kind,
                message.class.as_str(),
                message.destination,
                message.recipient,
                message.payload,
                message.ordering_key,
                message.priority,
                urgency,
                message.not_before_ms,
                first_due_ms(message, self.now_ms),
                message.expires_at_ms,
                message.traceparent,
                message.created_at_ms,
                self.now_ms,
                status,
                initial.reason(),
                change,
                fingerprint::of_wiped(&message.recipient, &message.payload),
                rendered.and_then(|rendered| rendered.payload.as_deref()),
                class.as_str(),
                rendered.map(|rendered| rendered.message_type.as_str()),
                inspection::phone(&message.recipient, &message.payload, self.region),
                relation.map(|relation| relation.role.as_str()),
                relation.map(|relation| &relation.parent),
            ])?;
        if inserted == 0 {
            return Ok(false);
        }
        let id = self.last_insert_rowid();

        self.count_enqueued()?;
        if status.is_finished() && !matches!(initial, InitialStatus::Ended(..)) {
            self.count(&message.destination, status.as_str(), 1);
        }

        if let InitialStatus::Hold(_) | InitialStatus::Ended(..) = initial {
            // An outbox row can record doubt only in its reason.
            if initial.implies_doubt() {
                self.add_doubt(id, Cause::Unrecorded)?;
            }
            self.apply_reports(id)?;
        }

        if relation.is_none() && list_keys::is_row(source, &message.dedup_key) {
            self.apply_list_holds(id, message, status)?;
        }
        Ok(true)
    }
}

/// When a new message is due. An unscheduled one is due at once, even if the application's clock is
/// ahead.
fn first_due_ms(message: &Message, now_ms: i64) -> i64 {
    if message.not_before_ms > message.created_at_ms {
        message.not_before_ms
    } else {
        message.created_at_ms.min(now_ms)
    }
}

/// Generates an id in the outbox's format: time, then random bits.
pub(crate) fn new_message_id() -> MessageId {
    MessageId::new(format!(
        "ow-{:011x}{}",
        wall_ms(),
        fingerprint::random::<8>()
    ))
}

#[cfg(test)]
mod tests;
