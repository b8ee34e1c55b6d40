//! Puts messages on hold. [`Holds`] defines the stored form.

use rusqlite::{Connection, params};

use crate::model::lifecycle::Status;
use crate::model::reason::{Holds, ReasonCode};
use crate::model::revision::Edit;
use crate::store::inbox::doubt::Cause;
use crate::store::inbox::{Record, Turn, records};

impl Record {
    pub(crate) fn holds(&self) -> Holds<'_> {
        Holds::parse(
            self.reason
                .as_deref()
                .filter(|_| matches!(self.status, Status::Held | Status::Parked)),
        )
    }

    /// For a message in ERROR that was reassigned from another agent: the holds that it had there.
    /// They apply again if the message is settled as not sent.
    pub(crate) fn dormant_holds(&self) -> Holds<'_> {
        let reasons = Holds::parse(
            self.reason
                .as_deref()
                .filter(|_| self.status == Status::Error),
        );
        let is_reassigned = reasons.has(ReasonCode::Reassigned);
        reasons.only(|code| is_reassigned && code.is_hold())
    }
}

impl Holds<'_> {
    pub(crate) fn status(&self) -> Status {
        match self.iter().any(|reason| reason.code.is_hold()) {
            true => Status::Held,
            false if self.is_empty() => Status::Pending,
            false => Status::Parked,
        }
    }
}

/// How many messages are HELD.
pub fn on_hold(inbox: &Connection) -> rusqlite::Result<u32> {
    inbox.query_row(
        "SELECT count(*) FROM inbox WHERE status = 'HELD'",
        [],
        |row| row.get(0),
    )
}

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
            before
                .iter()
                .try_for_each(|record| self.revise_if_holds_changed(record))?;
            if holds.iter().any(|reason| reason.code.implies_doubt()) {
                self.add_doubt(*id, Cause::Unrecorded)?;
            }
        }
        Ok(())
    }

    /// Raises the revision if a waiting message has other holds than in `before`. Those that follow
    /// from a restore are no real change.
    pub(in crate::store::inbox) fn revise_if_holds_changed(
        &self,
        before: &Record,
    ) -> rusqlite::Result<()> {
        let real = |record: &Record| {
            record
                .holds()
                .only(|code| !code.implies_doubt())
                .to_string()
        };
        match records(self, &[before.id])?.pop() {
            Some(now) if now.status.is_waiting() && real(&now) != real(before) => {
                if before.holds().has(ReasonCode::Hold) && !now.holds().has(ReasonCode::Hold) {
                    self.end_stops(&now.message.dedup_key)?;
                }
                self.revise(now.id, Edit::Holds)
            }
            _ => Ok(()),
        }
    }

    /// Like [`Turn::hold`] for one message, but neither records doubt nor raises the revision.
    pub(crate) fn add_holds(&self, id: i64, more: &Holds<'_>) -> rusqlite::Result<()> {
        let Some(record) = records(self, &[id])?
            .pop()
            .filter(|record| record.status.is_waiting())
        else {
            return Ok(());
        };
        let holds = record.holds().with(more);
        if holds != record.holds() {
            self.move_on(id, record.status, Status::Held, Some(&holds.to_string()))?;
        }
        Ok(())
    }
}
