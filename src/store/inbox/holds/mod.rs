//! Puts messages on hold. [`Holds`] defines the stored form, and `rules/holds/` says which holds a
//! message gets.

mod corrected;
mod mocks;
mod whole_list;

use rusqlite::{Connection, OptionalExtension, params};

use super::record::doubt::Cause;
use crate::config::Settings;
use crate::model::lifecycle::Status;
use crate::model::reason::{Holds, Occasion, Reason, ReasonCode};
use crate::model::revision::Edit;
use crate::store::db::Lossy;
use crate::store::inbox::rules::holds::day_passed::missed_time;
use crate::store::inbox::rules::holds::other_sources::Twins;
use crate::store::inbox::rules::holds::{Context, Subject, due};
use crate::store::inbox::{Fact, Record, Turn, records};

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
    /// What the rules know in this turn, for a message that no filter has selected.
    pub(crate) fn context<'a>(&'a self, settings: Option<&'a Settings>) -> Context<'a> {
        Context {
            inbox: self,
            sources: self.sources,
            now_ms: self.now_ms,
            region: self.region,
            settings,
            is_in_bulk: false,
        }
    }

    /// Gives a waiting message the holds that are due. Returns whether any was.
    pub(crate) fn hold_as_due(
        &self,
        subject: &Subject<'_>,
        occasion: Occasion,
        settings: Option<&Settings>,
    ) -> rusqlite::Result<bool> {
        let holds = due(self.context(settings), subject, occasion)?;
        if holds.is_empty() {
            return Ok(false);
        }

        let before = subject.record(self)?;
        self.store_holds(&holds, subject, &before)?;
        // A later ingest of the same row would get the same holds, so they are no change.
        if occasion != Occasion::Ingest {
            self.revise_if_holds_changed(&before)?;
        }
        Ok(true)
    }

    /// Stores what [`due`] has said of `subject` with `holder`, which is that message or its copy.
    pub(in crate::store::inbox) fn store_holds(
        &self,
        holds: &[String],
        subject: &Subject<'_>,
        holder: &Record,
    ) -> rusqlite::Result<()> {
        for hold in holds {
            self.add_holds(holder.id, &Holds::parse(Some(hold)))?;

            // A released message meets the rules again, and must then pass.
            match Reason::parse(hold).code {
                ReasonCode::NumberCorrected => self.retract(Fact::NumberCorrected, subject.id())?,
                ReasonCode::RowInvalid | ReasonCode::RefusedInList => {
                    self.retract(Fact::Contradicted, subject.id())?
                }
                ReasonCode::OtherRegion => {
                    self.establish(Fact::HeldForRegion, holder.message.message_id.as_str(), "")?
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Records what a release has decided, so that the gates do not hold the message for it.
    pub(in crate::store::inbox) fn let_pass(
        &self,
        context: Context<'_>,
        subject: &Subject<'_>,
        due: &[String],
    ) -> rusqlite::Result<()> {
        self.pass_list_hold(&subject.message.dedup_key, subject.id())?;
        if subject.record(self)?.holds().has(ReasonCode::OtherRegion) {
            self.establish(Fact::HeldForRegion, subject.id(), "")?;
        }

        let is_held_for_day = due
            .iter()
            .any(|hold| Reason::parse(hold).code == ReasonCode::DayPassed);
        if !is_held_for_day && let Some(due_ms) = missed_time(context, subject, Occasion::Release)?
        {
            self.establish(Fact::DayAccepted, subject.id(), &due_ms.to_string())?;
        }
        Ok(())
    }

    /// Holds the waiting twins of a message that `adopt` has recovered from its outbox. They may have been
    /// adopted first, although they came later.
    pub(in crate::store::inbox) fn hold_twins_of(
        &self,
        recovered: &Record,
    ) -> rusqlite::Result<()> {
        if matches!(
            recovered.status,
            Status::Failed | Status::Cancelled | Status::Expired | Status::Skipped
        ) {
            return Ok(());
        }

        for twin in self.sources.in_others(self, recovered)? {
            if twin.status.is_waiting()
                && !twin.is_held_conflict()
                && let Some(reason) = self.sources.reason_to_hold(self, &twin, Twins::Later)?
            {
                self.add_holds(twin.id, &Holds::parse(Some(&reason)))?;
            }
        }
        Ok(())
    }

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

    /// Like [`Turn::hold`] for one message, but neither records doubt nor raises the revision.
    pub(crate) fn add_holds(&self, id: i64, more: &Holds<'_>) -> rusqlite::Result<()> {
        let Some((status, reason)) = self.if_waiting(id)? else {
            return Ok(());
        };

        let before = Holds::of(status, reason.as_deref());
        let holds = before.clone().with(more);
        if holds != before {
            self.move_on(id, status, Status::Held, Some(&holds.to_string()))?;
        }
        Ok(())
    }

    /// Raises the revision if a waiting message has other holds than in `before`. Those that follow
    /// from a restore are no real change.
    pub(in crate::store::inbox) fn revise_if_holds_changed(
        &self,
        before: &Record,
    ) -> rusqlite::Result<()> {
        let Some((status, reason)) = self.if_waiting(before.id)? else {
            return Ok(());
        };
        let is_real = |code: ReasonCode| !code.implies_doubt();
        let old = before.holds().only(is_real);
        let new = Holds::of(status, reason.as_deref()).only(is_real);
        if new == old {
            return Ok(());
        }

        if old.has(ReasonCode::Hold) && !new.has(ReasonCode::Hold) {
            self.end_stops(&before.message.dedup_key)?;
        }
        self.revise(before.id, Edit::Holds)
    }

    /// The status and the reason of a message that waits.
    pub(super) fn if_waiting(&self, id: i64) -> rusqlite::Result<Option<(Status, Option<String>)>> {
        self.prepare_cached("SELECT status, reason FROM inbox WHERE id = ?1 AND status IN ('PENDING', 'HELD', 'PARKED')")?
            .query_row([id], |row| Ok((row.lossy(0)?, row.lossy(1)?)))
            .optional()
    }
}
