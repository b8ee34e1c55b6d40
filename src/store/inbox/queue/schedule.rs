//! When a message may go. `not_before_ms` is the only lasting answer, so whoever moves a message in time changes that column. `due_ms`
//! adds the agent's own waits, such as a backoff, and can be derived again at any time.

use rusqlite::{Result, params};

use crate::base::clock;
use crate::model::reason::ReasonCode;
use crate::store::inbox::actions::requests::RESCHEDULE;
use crate::store::inbox::{By, Move, Turn};

/// A message counts as scheduled only if its time is after its creation. Any other time comes from the producer's clock.
const IS_SCHEDULED: &str = "not_before_ms > created_at_ms";

/// The assignment that ends a message's waits. `unscheduled` is the SQL for the due time of a message without a schedule.
fn reset_due(unscheduled: &str) -> String {
    format!("due_ms = iif({IS_SCHEDULED}, not_before_ms, {unscheduled})")
}

impl Turn<'_> {
    /// Forgets the waits that the agent itself has set: they were measured by a clock that has changed since, or their
    /// cause is gone. Whatever still has to wait is told so again when its turn comes.
    pub fn forget_waits(&self) -> Result<usize> {
        self.execute(
            &format!(
                "UPDATE inbox SET {} WHERE status = 'PENDING' AND behind = 0 AND due_ms > ?1 AND NOT ({IS_SCHEDULED} AND due_ms = not_before_ms)",
                reset_due("?1")
            ),
            [self.now_ms],
        )
    }

    /// Ends the waits that a source's messages have for this reason.
    pub(in crate::store::inbox) fn end_waits(&self, source: &str, code: ReasonCode) -> Result<()> {
        let sql = format!(
            "UPDATE inbox SET {}, reason = NULL WHERE status = 'PENDING' AND +source = ?1 AND reason GLOB ?2 || ':*'",
            reset_due("?3")
        );
        self.execute(&sql, params![source, code.as_str(), self.now_ms]).map(drop)
    }

    /// Gives a released message its old place in the order. Releasing it ahead of its time reschedules it to now.
    pub(in crate::store::inbox) fn schedule_release(&self, release: &Move, by: &By) -> Result<()> {
        let is_early = format!("SELECT 1 FROM inbox WHERE id = ?1 AND {IS_SCHEDULED} AND not_before_ms > ?2");
        if release.at_once && self.prepare_cached(&is_early)?.exists([release.id, self.now_ms])? {
            self.set_send_time(release.id, self.now_ms)?;
            // As a numbered change with this audit entry, the new time reaches the outbox.
            self.prepare_cached("UPDATE inbox SET change = ?2, updated_at_ms = ?3 WHERE id = ?1")?
                .execute([release.id, self.next_change(), self.now_ms])?;
            let by = By { who: by.who.clone(), did: RESCHEDULE, note: None };
            self.audit(&by, release.message_id.as_str(), None, None)?;
        }
        self.prepare_cached(&format!(
            "UPDATE inbox SET {} WHERE id = ?1",
            reset_due("min(created_at_ms, ?2)")
        ))?
        .execute([release.id, self.now_ms])
        .map(drop)
    }

    /// Applies the time of a reschedule, where a past time means at once. Advertising expires on the day after its time, so it gets the
    /// present instead. An untrusted clock may be far ahead and would delay the message, so the time of ingestion stands in for it.
    pub(in crate::store::inbox) fn set_requested_time(&self, id: i64, requested_ms: i64) -> Result<()> {
        let not_before_ms = self
            .prepare_cached(
                "SELECT iif(ifnull(rendered_class, class) = 'ADVERTISING', max(?2, iif(?4, ?3, min(?3, taken_at_ms))), ?2) FROM inbox WHERE id = ?1",
            )?
            .query_row(params![id, requested_ms, self.now_ms, clock::now().trusted], |row| row.get(0))?;
        self.set_send_time(id, not_before_ms)
    }

    /// Also corrects a creation time that a producer's fast clock has put in the future, which would hide the schedule.
    pub(in crate::store::inbox) fn set_send_time(&self, id: i64, not_before_ms: i64) -> Result<()> {
        self.prepare_cached(
            "UPDATE inbox SET not_before_ms = ?2, due_ms = max(?2, ?3), created_at_ms = min(created_at_ms, ?3) WHERE id = ?1",
        )?
        .execute(params![id, not_before_ms, self.now_ms])
        .map(drop)
    }
}
