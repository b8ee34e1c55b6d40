//! What `adopt` does to the inbox: what may have been sent waits for a person, unless an outbox knows better.

use rusqlite::{Connection, OptionalExtension, params};

use super::{Arrival, InitialStatus, Record, Turn, records};
use crate::db::Lossy;
use crate::lifecycle::Status;
use crate::policy::fingerprint;
use crate::reason::{ReasonCode, damage};

/// The next messages after that row that wait, for whatever reason; of one source, or of all.
pub fn unfinished(
    inbox: &Connection,
    source: Option<&str>,
    after: i64,
    most: u32,
) -> rusqlite::Result<Vec<i64>> {
    inbox
        .prepare_cached(
            "SELECT id FROM inbox WHERE id > ?1 AND status IN ('PENDING', 'PARKED', 'HELD') AND source = coalesce(?2, source)
              ORDER BY id LIMIT ?3",
        )?
        .query_map(params![after, source, most], |row| row.get(0))?
        .collect()
}

/// How many messages are HELD.
pub fn on_hold(inbox: &Connection) -> rusqlite::Result<u32> {
    inbox.query_row("SELECT count(*) FROM inbox WHERE status = 'HELD'", [], |row| row.get(0))
}

pub(crate) fn last_adoption_ms(inbox: &Connection) -> rusqlite::Result<Option<i64>> {
    let actions = super::actions(inbox, &super::agent_id(inbox)?)?;
    Ok(actions.iter().rfind(|action| action.did == "ADOPT").map(|action| action.at_ms))
}

/// The waiting messages that reused a key in an SQLite outbox. Those of PostgreSQL, marked `#0:`, have rows of their own.
pub(crate) fn waiting_conflicts(inbox: &Connection) -> rusqlite::Result<Vec<Record>> {
    let ids: Vec<i64> = inbox
        .prepare("SELECT id FROM inbox WHERE status IN ('PENDING', 'PARKED', 'HELD') AND dedup_key GLOB '*#[1-9]:*' ORDER BY id")?
        .query_map([], |row| row.get(0))?
        .collect::<rusqlite::Result<_>>()?;
    let mut found = records(inbox, &ids)?;
    found.retain(|record| fingerprint::original_key(&record.message.dedup_key).is_some());
    Ok(found)
}

impl Turn<'_> {
    /// Adds the conflicts of a replaced inbox, on hold.
    pub(crate) fn keep_conflicts(&self, conflicts: Vec<Record>) -> rusqlite::Result<()> {
        let held = ReasonCode::OtherContent.with("its dedup_key was used before, with other content");
        conflicts.into_iter().try_for_each(|Record { source, message, reason, .. }| {
            let initial = InitialStatus::Hold(damage::carry_over(&held, reason.as_deref()));
            self.take_over(&source, &Arrival { message, initial }).map(drop)
        })
    }

    /// Puts these messages on hold, if they still wait. Those that somebody holds already get the new reason, so that nobody
    /// releases them unwarned.
    pub fn hold(&self, ids: &[i64], reason: &str) -> rusqlite::Result<()> {
        for id in ids {
            let previous: Option<String> = self
                .prepare_cached("SELECT reason FROM inbox WHERE id = ?1")?
                .query_row([id], |row| row.lossy("reason"))
                .optional()?
                .flatten();
            let reason = damage::carry_over(reason, previous.as_deref());
            for from in [Status::Pending, Status::Parked, Status::Held] {
                if self.move_on(*id, from, Status::Held, Some(&reason))? {
                    break;
                }
            }
        }
        Ok(())
    }

    /// An outbox knows how a message has ended. Believes it if that is news; what is being sent right now has its own end.
    pub(super) fn believe(&self, id: i64, ended: Status, reason: Option<&str>) -> rusqlite::Result<()> {
        let status: Status = self
            .prepare_cached("SELECT status FROM inbox WHERE id = ?1")?
            .query_row([id], |row| row.get(0))?;
        if status != Status::Sending && status.may_become(ended) {
            self.move_on(id, status, ended, reason)?;
        }
        Ok(())
    }
}
