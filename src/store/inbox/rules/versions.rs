//! The versions of one event, and how a correction replaces the others.
//!
//! An application that corrects a message inserts its key again, and the inbox holds that as a key
//! conflict. A plain release sends it in addition to the original. A replacement sends it instead.
//!
//! `release --replace` is refused if another version:
//!
//! - was sent, is in flight, is in ERROR or in doubt, or was settled as failed;
//! - failed before a restore that lost data, because it may have been resent in the lost period;
//! - is the original, and is not in this agent's inbox;
//! - is in a PostgreSQL outbox, and this agent has not claimed it. `onceward hold ID` claims it.
//!
//! After a restore, a replaced version is cancelled, or held like any waiting message.
//!
//! # Invariants
//!
//! - **A correction replaces only versions that provably have not arrived.**
//! - **The other versions are stopped in the turn that releases the correction.** No claim can come
//!   in between, because only the dispatcher writes.

use rusqlite::{Connection, OptionalExtension, Result};

use super::objection::{has_provably_failed, was_never_requested};
use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::model::reason::{Reason, ReasonCode};
use crate::store::inbox::record::event_group::{self, Lineage};
use crate::store::inbox::{Fact, Record, known_key, needs_adopt, predates_adoption, records};

pub(in crate::store::inbox) const REPLACED_BY: &str = "replaced by";

/// Whether the customer has a version, or will get it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Standing {
    /// It will be sent unless somebody stops it.
    Queued,
    /// It will be sent only after a release.
    OnHold,
    /// It has ended, and has provably not arrived.
    Failed,
    Sent,
    MayHaveArrived,
}

impl Standing {
    pub(crate) fn of(inbox: &Connection, record: &Record) -> Result<Self> {
        let is_undelivered = record.is_undelivered();
        let (standing, is_certain) = match record.status {
            Status::Sent if !is_undelivered => return Ok(Self::Sent),
            Status::Sending | Status::Error => return Ok(Self::MayHaveArrived),
            Status::Sent | Status::Failed => (
                Self::Failed,
                has_provably_failed(inbox, record)? && !may_have_a_lost_copy(inbox, record)?,
            ),
            Status::Pending => (Self::Queued, was_never_requested(inbox, record.id)?),
            Status::Held | Status::Parked => (Self::OnHold, was_never_requested(inbox, record.id)?),
            Status::Cancelled | Status::Expired | Status::Skipped => {
                (Self::Failed, was_never_requested(inbox, record.id)?)
            }
        };

        if !is_certain {
            return Ok(Self::MayHaveArrived);
        }
        Ok(standing)
    }
}

/// Whether a copy of the message may have been sent that the inbox no longer has. A copy that it
/// still has is judged as a version of its own.
fn may_have_a_lost_copy(inbox: &Connection, record: &Record) -> Result<bool> {
    let id = record.message.message_id.as_str();
    if event_group::is_resent(inbox, id)? {
        return Ok(false);
    }

    Ok(Fact::Copied.is_true_of(inbox, id)?
        || predates_adoption(inbox, record.id)?
        || needs_adopt(inbox)?.is_some())
}

/// The other messages with the key of one message, except those that it is a copy of.
pub(crate) struct OtherVersions {
    /// The event's key, as the application gave it.
    pub(crate) key: String,
    /// Each version with its standing, oldest first.
    pub(crate) all: Vec<(Record, Standing)>,
    /// The original is unknown here: another agent has it, retention has deleted it, or its row was
    /// skipped or deleted.
    pub(crate) lacks_original: bool,
}

/// Why a message must not replace the other versions.
pub(crate) enum Obstacle {
    Sent(MessageId),
    MayHaveArrived(MessageId),
    UnknownOriginal,
}

impl OtherVersions {
    pub(crate) fn of(inbox: &Connection, record: &Record) -> Result<Self> {
        let lineage = Lineage::of(inbox, record)?;
        let key = lineage.event_key().to_owned();
        let members = event_group::members(inbox, &record.source, &key)?;
        let has_original = has_original(&members, &key);

        let mut all = Vec::new();
        for member in members {
            if !lineage.contains(&member) {
                let standing = Standing::of(inbox, &member)?;
                all.push((member, standing));
            }
        }

        Ok(Self {
            key,
            all,
            lacks_original: !has_original,
        })
    }

    pub(crate) fn obstacle(&self) -> Option<Obstacle> {
        let first_that_is = |wanted| {
            let (record, _) = self.all.iter().find(|(_, standing)| *standing == wanted)?;
            Some(record.message.message_id.clone())
        };

        if let Some(id) = first_that_is(Standing::Sent) {
            return Some(Obstacle::Sent(id));
        }
        if let Some(id) = first_that_is(Standing::MayHaveArrived) {
            return Some(Obstacle::MayHaveArrived(id));
        }
        self.lacks_original.then_some(Obstacle::UnknownOriginal)
    }

    /// The versions that a replacement cancels.
    pub(crate) fn waiting(&self) -> impl Iterator<Item = &Record> {
        self.all
            .iter()
            .map(|(record, _)| record)
            .filter(|record| record.status.is_waiting())
    }
}

/// Whether the event's original is among `members`, the messages with this key, oldest first.
pub(crate) fn has_original(members: &[Record], key: &str) -> bool {
    members
        .first()
        .is_some_and(|first| first.message.dedup_key == key && !first.is_held_conflict())
}

/// A cheap test of whether a message is, or has, a key conflict or a copy. It can give a false
/// positive.
pub(crate) fn may_have_others(inbox: &Connection, record: &Record) -> Result<bool> {
    if record.relation.is_some() || record.is_held_conflict() {
        return Ok(true);
    }
    event_group::may_have_derived(inbox, &record.source, &record.message.dedup_key)
}

/// The original of a correction, if it was cancelled. A replacement does not count as a
/// cancellation.
pub(crate) fn cancelled_original(inbox: &Connection, record: &Record) -> Result<Option<Record>> {
    if record.relation.is_none() {
        return Ok(None);
    }
    let lineage = Lineage::of(inbox, record)?;
    let Some(known) = known_key(inbox, &record.source, lineage.event_key())? else {
        return Ok(None);
    };
    let Some(original) = records(inbox, &[known.id])?.pop() else {
        return Ok(None);
    };
    if original.status != Status::Cancelled {
        return Ok(None);
    }

    let was_replaced =
        is_replaced(inbox, &original)? && event_group::is_superseded(inbox, &original)?;
    Ok((!was_replaced).then_some(original))
}

/// The word that stands where a replacement's note has the id.
pub(crate) fn replacement_word(note: &str) -> Option<&str> {
    let word = note.strip_prefix(REPLACED_BY)?.strip_prefix(' ')?;
    (!word.is_empty() && !word.contains(char::is_whitespace)).then_some(word)
}

/// Whether a note has the form that a replacement leaves, with a generated id. An operator can type
/// the same, so this alone decides only wording.
pub(crate) fn names_replacement(note: &str) -> bool {
    replacement_word(note).is_some_and(|word| word.starts_with("ow-"))
}

/// The note of a cancelled message. Empty for any other.
pub(crate) fn cancel_note(stored_reason: Option<&str>) -> &str {
    let reason = Reason::parse(stored_reason.unwrap_or_default());
    if reason.code != ReasonCode::Cancel {
        return "";
    }
    reason.detail
}

/// Whether `release --replace` has cancelled the message. The view `replacement` has the same test.
pub(in crate::store::inbox) fn is_replaced(inbox: &Connection, record: &Record) -> Result<bool> {
    let note = cancel_note(record.reason.as_deref());
    let Some(named_id) = replacement_word(note) else {
        return Ok(false);
    };
    if Fact::ReplacedBy.is_true_of(inbox, record.message.message_id.as_str())? {
        return Ok(true);
    }

    // A restore can lose the fact, and also the version that the note names.
    let named: Option<i64> = inbox
        .prepare_cached("SELECT id FROM inbox WHERE message_id = ?1")?
        .query_row([named_id], |row| row.get(0))
        .optional()?;
    let Some(named) = records(inbox, named.as_slice())?.pop() else {
        return Ok(names_replacement(note));
    };
    Ok(named.source == record.source
        && Lineage::of(inbox, &named)?.event_key() == Lineage::of(inbox, record)?.event_key())
}

/// The version that goes instead of a message that did not arrive, as the views name it.
pub(crate) fn replacement(inbox: &Connection, record: &Record) -> Result<Option<Record>> {
    let id: Option<i64> = inbox
        .prepare_cached(
            "SELECT inbox.id FROM replacement CROSS JOIN inbox ON message_id = replaced_by WHERE replacement.id = ?1",
        )?
        .query_row([record.id], |row| row.get(0))
        .optional()?;
    Ok(records(inbox, id.as_slice())?.pop())
}

/// The newest other correction of the key that is queued, was sent or may have arrived, unless it is
/// this message's [`replacement`].
pub(crate) fn correction_gone(inbox: &Connection, record: &Record) -> Result<Option<Record>> {
    if !may_have_others(inbox, record)? || replacement(inbox, record)?.is_some() {
        return Ok(None);
    }

    let mut others = OtherVersions::of(inbox, record)?.all;
    others.retain(|(other, standing)| {
        // A correction gets these holds only after its release.
        let is_chosen = other.holds().has(ReasonCode::NumberCorrected)
            || other.holds().has(ReasonCode::TextCorrected)
            || !matches!(standing, Standing::OnHold | Standing::Failed);
        other.is_conflict() && is_chosen
    });
    Ok(others.pop().map(|(other, _)| other))
}
