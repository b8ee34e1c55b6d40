//! Puts messages on hold. [`Holds`] defines the stored form, and the table beside it says of each hold
//! who sets it, whether a bulk release lifts it, and whether it alerts. Each file here is one rule by
//! which the agent holds a message.
//!
//! # Adding a hold
//!
//! 1. Add a reason code, as `src/model/reason/mod.rs` says, and its row in that table.
//! 2. Write the rule in a file here, and call it at the earliest step that can know, so that a person
//!    has time to decide. `src/engine/dispatcher/gates.rs` says when that must be the claim.
//! 3. A stop follows its message. Decide what the rule does with a bulk release, a resend,
//!    `settle --not-sent`, a correction, a list's update, a failover, and `adopt` after a dead disk.
//!    `tests/messages/walk/` tries each of them, and fails until the hold has its row there.
//!
//! The rules meet a message at these points, beside the gates:
//!
//! | A message | Calls |
//! |---|---|
//! | Arrives from a producer, also during `adopt` | [`Turn::admit`] |
//! | Is made as a copy | [`Turn::hold_copy`] |
//! | Returns to the queue, also by a lookup | [`Turn::hold_on_return`] |
//! | Is queued by a person, and a gate would hold it | [`Turn::hold_ahead_of_gates`] |

pub(crate) mod corrected_number;
pub(crate) mod day_passed;
pub(super) mod mocks;
mod other_lists;
mod other_region;
pub(super) mod other_sources;
pub(crate) mod whole_list;

use rusqlite::{Connection, params};

use self::other_sources::Twins;
use super::record::doubt::Cause;
use crate::config::Settings;
use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::model::reason::{Holds, ReasonCode};
use crate::model::revision::Edit;
use crate::store::inbox::{Fact, Record, Turn, named, records};

/// The reasons with which [`Turn::hold_copy`] would hold a copy of `parent`, for a dry run.
pub(crate) fn of_copy(
    inbox: &Connection,
    parent: &Record,
    settings: &Settings,
) -> rusqlite::Result<Vec<String>> {
    let mut reasons = Fact::Contradicted.values(inbox, parent.message.message_id.as_str())?;
    reasons.extend(mocks::of_copy(inbox, parent)?);
    reasons.extend(other_sources::of_copy(inbox, parent)?);
    reasons.extend(other_region::of_copy(inbox, parent, settings.agent.region)?);
    Ok(reasons)
}

impl Holds<'_> {
    /// The status of a waiting message with these reasons.
    pub(crate) fn status(&self) -> Status {
        if self.iter().any(|reason| reason.code.is_hold()) {
            Status::Held
        } else if self.is_empty() {
            Status::Pending
        } else {
            Status::Parked
        }
    }
}

/// How many messages are HELD.
pub(crate) fn on_hold(inbox: &Connection) -> rusqlite::Result<u32> {
    inbox.query_row(
        "SELECT count(*) FROM inbox WHERE status = 'HELD'",
        [],
        |row| row.get(0),
    )
}

/// Whether any message is still held because of a restore.
pub(crate) fn has_restore_holds(inbox: &Connection) -> rusqlite::Result<bool> {
    inbox
        .prepare_cached("SELECT 1 FROM inbox WHERE status = 'HELD' AND reason GLOB ?1 || ':*'")?
        .exists([ReasonCode::Adopted.as_str()])
}

/// Reads the next page of HELD messages with ids above `after`, and advances `after`. Returns those
/// whose holds include `code`, or `None` when no page is left.
pub(crate) fn held_for(
    inbox: &Connection,
    code: ReasonCode,
    after: &mut i64,
) -> rusqlite::Result<Option<Vec<Record>>> {
    const PAGE: u32 = 256;

    let ids: Vec<i64> = inbox
        .prepare_cached(
            "SELECT id FROM inbox WHERE status = 'HELD' AND id > ?1 ORDER BY id LIMIT ?2",
        )?
        .query_map(params![*after, PAGE], |row| row.get(0))?
        .collect::<rusqlite::Result<_>>()?;

    let Some(last) = ids.last() else {
        return Ok(None);
    };
    *after = *last;

    let mut found = records(inbox, &ids)?;
    found.retain(|record| record.holds().has(code));
    Ok(Some(found))
}

impl Turn<'_> {
    /// Puts these messages on hold, if they still wait. Their other holds stay.
    pub fn hold(&self, ids: &[i64], reason: &str) -> rusqlite::Result<()> {
        let holds = Holds::parse(Some(reason));
        for id in ids {
            let before = records(self, &[*id])?.pop();
            self.add_holds(*id, &holds)?;
            if let Some(before) = &before {
                self.revise_if_holds_changed(before)?;
            }

            if holds.iter().any(|reason| reason.code.implies_doubt()) {
                self.add_doubt(*id, Cause::Unrecorded)?;
            }
        }
        Ok(())
    }

    /// Gives a new copy the holds that its parent would have if it still waited.
    pub(in crate::store::inbox) fn hold_copy(
        &self,
        parent: &Record,
        copy: &MessageId,
    ) -> rusqlite::Result<()> {
        for record in records(self, &named(self, copy.as_str(), None)?)? {
            self.hold_if_tried_at_mock(parent, record.id)?;
            self.hold_if_contradicted(record.id, &parent.message)?;
            self.hold_if_twin(&record, Twins::All)?;
        }
        self.hold_copy_if_read_as_korean(parent, copy)
    }

    /// Holds a message that has just become PENDING for what it could not be held for as it was
    /// `before`.
    pub(in crate::store::inbox) fn hold_on_return(&self, before: &Record) -> rusqlite::Result<()> {
        let id = before.id;
        if before.is_held_conflict() {
            self.hold_if_twin(before, Twins::All)?;
        }
        if before.status == Status::Error {
            self.add_holds(id, &before.dormant_holds())?;
            self.apply_late_correction(id, &before.message.message_id)?;
            self.hold_if_contradicted(id, &before.message)?;
            self.hold_if_tried_at_mock(before, id)?;
            self.hold_if_twin(before, Twins::Later)?;
        }
        Ok(())
    }

    /// Applies the gates' rules to a message that a person has just queued, so that the response can
    /// name a hold. `before` is the message as it was.
    pub(crate) fn hold_ahead_of_gates(
        &self,
        before: &Record,
        is_in_bulk: bool,
        settings: &Settings,
    ) -> rusqlite::Result<()> {
        let id = before.id;
        let message = &before.outgoing();
        let is_settled = before.status == Status::Error;
        if is_settled {
            self.hold_with_its_list(id, message)?;
            self.hold_if_read_as_korean(id, message, settings)?;
        }

        // Whoever settles a message, or lifts a restore's hold from many, has not read its text.
        let is_restored = before.holds().iter().any(|hold| hold.code.implies_doubt());
        if is_settled || is_restored && is_in_bulk {
            self.hold_if_day_has_passed(id, message, settings).map(drop)
        } else {
            self.accept_passed_day(id, message, settings)
        }
    }

    /// Raises the revision if a waiting message has other holds than in `before`. Those that follow
    /// from a restore are no real change.
    pub(in crate::store::inbox) fn revise_if_holds_changed(
        &self,
        before: &Record,
    ) -> rusqlite::Result<()> {
        let real_holds = |record: &Record| {
            let holds = record.holds();
            holds.only(|code| !code.implies_doubt()).to_string()
        };

        let Some(now) = records(self, &[before.id])?.pop() else {
            return Ok(());
        };
        if !now.status.is_waiting() || real_holds(&now) == real_holds(before) {
            return Ok(());
        }

        let has_manual_hold = |record: &Record| record.holds().has(ReasonCode::Hold);
        if has_manual_hold(before) && !has_manual_hold(&now) {
            self.end_stops(&now.message.dedup_key)?;
        }
        self.revise(now.id, Edit::Holds)
    }

    /// Like [`Turn::hold`] for one message, but neither records doubt nor raises the revision.
    pub(crate) fn add_holds(&self, id: i64, more: &Holds<'_>) -> rusqlite::Result<()> {
        let Some(record) = records(self, &[id])?.pop() else {
            return Ok(());
        };
        if !record.status.is_waiting() {
            return Ok(());
        }

        let holds = record.holds().with(more);
        if holds != record.holds() {
            self.move_on(id, record.status, Status::Held, Some(&holds.to_string()))?;
        }
        Ok(())
    }
}
