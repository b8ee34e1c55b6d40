//! Which version of a key is the last thing that its application has said.
//!
//! That is the newest version, unless a later row has *returned* to an earlier one. A return marks the
//! versions behind that one as *taken back*. `queue/repeats.rs` writes these facts.
//!
//! A job also takes a correction back when it prints something invalid in its place. Nothing then says
//! that an earlier version is right again, so the key has no latest version.

use rusqlite::{Connection, OptionalExtension, Result};
use serde::{Deserialize, Serialize};

use super::versions::OtherVersions;
use crate::model::lifecycle::Status;
use crate::model::reason::ReasonCode;
use crate::store::inbox::history::time_changes::time_changes;
use crate::store::inbox::record::event_group::{self, Lineage};
use crate::store::inbox::{Fact, Record, known_key, records};

/// A send time that differs by at most this much is taken for the same one, computed anew. The triggers
/// of both kinds of outbox have this number too.
pub(crate) const SAME_TIME_MS: u64 = 3_600_000;

pub(crate) fn is_same_time(one_ms: i64, other_ms: i64) -> bool {
    one_ms.abs_diff(other_ms) <= SAME_TIME_MS
}

/// What the application has last said about a version. An operator's reschedule does not change it.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(in crate::store::inbox) struct Statement {
    pub(in crate::store::inbox) at_ms: i64,
    pub(in crate::store::inbox) not_before_ms: i64,
}

impl Statement {
    pub(in crate::store::inbox) fn about(inbox: &Connection, version: &Record) -> Result<Self> {
        let id = version.message.message_id.as_str();
        let stored = Fact::Stated.values(inbox, id)?.pop();
        if let Some(statement) = stored.and_then(|json| serde_json::from_str(&json).ok()) {
            return Ok(statement);
        }

        let first_ms = time_changes(inbox, id)?.first().map(|first| first.from_ms);
        Ok(Self {
            at_ms: version.message.created_at_ms,
            not_before_ms: first_ms.unwrap_or(version.message.not_before_ms),
        })
    }
}

pub(crate) fn is_taken_back(inbox: &Connection, version: &Record) -> Result<bool> {
    Fact::TakenBack.is_true_of(inbox, version.message.message_id.as_str())
}

/// The send time that the application has last named for a message's key, if the message is on hold because
/// it has another.
pub(crate) fn disputed_time(inbox: &Connection, record: &Record) -> Result<Option<i64>> {
    if !record.holds().has(ReasonCode::RowChanged) {
        return Ok(None);
    }
    let lineage = Lineage::of(inbox, record)?;
    let Some(latest) = newest_standing(inbox, &record.source, lineage.event_key())? else {
        return Ok(None);
    };
    let named_ms = Statement::about(inbox, &latest)?.not_before_ms;
    Ok(Some(named_ms).filter(|&ms| !is_same_time(ms, record.message.not_before_ms)))
}

/// The fingerprint of a version, even if it is wiped.
pub(crate) fn content_of(inbox: &Connection, version: &Record) -> Result<String> {
    let known = known_key(inbox, &version.source, &version.message.dedup_key)?;
    Ok(known.map(|known| known.fingerprint).unwrap_or_default())
}

/// The newest version of a key that is not taken back. It reads no other version's record.
pub(crate) fn newest_standing(
    inbox: &Connection,
    source: &str,
    key: &str,
) -> Result<Option<Record>> {
    let sql = format!(
        "SELECT id FROM inbox
          WHERE id IN (SELECT id FROM inbox WHERE source = ?1 AND dedup_key > ?2 || '#' AND dedup_key < ?2 || '$')
            AND +parent = ?2 AND +role IN ('CONFLICT', 'SHARED_CONFLICT') AND NOT {} ORDER BY id DESC LIMIT 1",
        Fact::TakenBack.sql()
    );
    let correction = inbox
        .prepare_cached(&sql)?
        .query_row([source, key], |row| row.get(0))
        .optional()?;

    let id = match correction {
        None => known_key(inbox, source, key)?.map(|original| original.id),
        found => found,
    };
    Ok(records(inbox, id.as_slice())?.pop())
}

/// The versions that the application has named after this message, or after the one that it is a copy of.
/// Those that it has taken back come first.
pub(crate) fn newer_versions(inbox: &Connection, record: &Record) -> Result<Vec<Record>> {
    if !super::versions::may_have_others(inbox, record)? {
        return Ok(Vec::new());
    }
    let lineage = Lineage::of(inbox, record)?;
    let own = lineage.first();
    let is_own_taken_back = is_taken_back(inbox, own)?;

    let (mut taken_back, mut standing) = (Vec::new(), Vec::new());
    let mut is_later = false;
    for version in event_group::versions(inbox, &record.source, lineage.event_key())? {
        if version.message.dedup_key == lineage.version_key() {
            is_later = true;
        } else if is_taken_back(inbox, &version)? {
            taken_back.extend(is_later.then_some(version));
        } else if is_later || is_own_taken_back {
            standing.push(version);
        }
    }

    let id = own.message.message_id.as_str();
    let is_named_again =
        Fact::Returned.is_true_of(inbox, id)? || Fact::Printed.is_true_of(inbox, id)?;
    if standing.is_empty() && !is_own_taken_back && is_named_again {
        return Ok(Vec::new());
    }
    taken_back.extend(standing);
    Ok(taken_back)
}

/// Whether this message may go without a person's choice: each newer version was cancelled, or is about
/// to be.
pub(crate) fn stands(
    inbox: &Connection,
    record: &Record,
    is_being_cancelled: impl Fn(i64) -> bool,
) -> Result<bool> {
    let is_cancelled =
        |newer: &Record| newer.status == Status::Cancelled || is_being_cancelled(newer.id);
    Ok(newer_versions(inbox, record)?.iter().all(is_cancelled))
}

/// Whether the application has returned to this version, and it is on hold for the sake of another that
/// still waits. It is then the correction of that one.
pub(crate) fn is_wanted_again(inbox: &Connection, record: &Record) -> Result<bool> {
    use ReasonCode::{NumberCorrected, OtherContent, TextCorrected};

    let holds = record.holds();
    let is_contested = [OtherContent, TextCorrected, NumberCorrected]
        .into_iter()
        .any(|code| holds.has(code));

    Ok(is_contested
        && Fact::Returned.is_true_of(inbox, record.message.message_id.as_str())?
        && newer_versions(inbox, record)?.is_empty()
        && OtherVersions::of(inbox, record)?.waiting().next().is_some())
}
