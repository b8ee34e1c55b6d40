//! The events that a batch already has: the union of its outbox and the inbox, because either may have lost some.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hasher};

use super::key::RowKey;
use crate::model::lifecycle::Status;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::actions::event_group::version_key;
use crate::store::inbox::admin::batches::{self, Member, MemberQuery};
use crate::store::outbox::OWN;

pub(super) type Members = BTreeMap<RowKey, Known>;

/// A [`Member`] in a few bytes.
pub(super) struct Known {
    pub(super) status: Option<Status>,
    pub(super) content: Option<u64>,
    pub(super) not_before_ms: i64,
    pub(super) is_undelivered: bool,
    pub(super) is_in_doubt: bool,
}

impl Known {
    pub(super) fn may_still_go(&self) -> bool {
        matches!(self.status, Some(Status::Pending | Status::Held | Status::Parked))
    }
}

pub(super) fn load(operator: &Operator, source: &str, query: MemberQuery<'_>) -> Result<Members, Refusal> {
    let mut members = Members::new();
    // By row and generation. A later store replaces what an earlier one said.
    let (mut copies, mut delivered) = (BTreeMap::new(), BTreeSet::new());
    let mut add =
        |Member { key, status, payload, not_before_ms, is_undelivered, is_delivered, is_in_doubt }| {
            let Some(row) = RowKey::parse(version_key(&key)) else { return };
            let content = payload.as_deref().map(content_hash);
            let known = Known {
                status,
                content,
                not_before_ms: not_before_ms.unwrap_or(0),
                is_undelivered,
                is_in_doubt,
            };
            match key.len() - version_key(&key).len() {
                0 => members.insert(row, known),
                generation => copies.insert((row, generation), known),
            };
            delivered.extend(is_delivered.then_some(row));
        };
    if source != OWN {
        operator.batch_source(source).batch_members(query, &mut add)?;
    }
    operator.batch_source(OWN).batch_members(query, &mut add)?;
    // Last, because it has the latest status.
    batches::members(&*operator.read()?, query, &mut add)?;
    // An event has the status of its latest copy, unless that copy ended unsent.
    for ((row, _), copy) in copies {
        let is_unsent = matches!(copy.status, Some(Status::Cancelled | Status::Skipped | Status::Expired))
            && !copy.is_in_doubt;
        match members.get_mut(&row) {
            Some(_) if is_unsent => {}
            Some(known) => {
                *known = Known { content: known.content, not_before_ms: known.not_before_ms, ..copy }
            }
            None => drop(members.insert(row, copy)),
        }
    }
    for row in delivered {
        members.entry(row).and_modify(|known| {
            (known.status, known.is_undelivered, known.is_in_doubt) = (Some(Status::Sent), false, false);
        });
    }
    Ok(members)
}

/// For comparisons within one request. It is never stored.
pub(super) fn content_hash(payload: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    hasher.write(payload.as_bytes());
    hasher.finish()
}

/// The most common send time of the unsent messages. It follows a rescheduled batch, but not one rescheduled message.
pub(super) fn usual_time(members: &Members) -> Option<i64> {
    let mut counts = BTreeMap::<i64, u32>::new();
    for known in members.values().filter(|known| known.may_still_go()) {
        *counts.entry(known.not_before_ms).or_default() += 1;
    }
    counts.into_iter().max_by_key(|(_, count)| *count).map(|(time_ms, _)| time_ms)
}
