//! Send times.
//!
//! # Invariant
//!
//! **`not_before_ms` says when a message may go,** so every reschedule changes that column.
//! `due_ms` only adds the agent's own delays, such as a backoff, and can always be derived again.

use rusqlite::{Connection, Result, params};

use crate::base::clock;
use crate::model::reason::ReasonCode;
use crate::model::revision::Edit;
use crate::store::db::Lossy;
use crate::store::inbox::history::time_changes::TimeChange;
use crate::store::inbox::meta_keys::meta_number;
use crate::store::inbox::record::list_keys;
use crate::store::inbox::{By, Did, Fact, Meta, Move, Turn, set_meta};

/// SQL: whether a message is scheduled. Otherwise `not_before_ms` only reflects the application's
/// clock, and means "at once".
const IS_SCHEDULED: &str = "not_before_ms > created_at_ms";

/// The latest time for which a list's row was planned before a person brought it forward, or 0.
pub(crate) fn sent_ahead_ms(inbox: &Connection) -> Result<i64> {
    Ok(meta_number(inbox, Meta::ListsSentAhead)?.unwrap_or(0))
}

/// SQL that clears the agent's delays, which gives a message its place in the queue back. `now` is
/// the parameter with the current time.
fn reset_due(now: &str) -> String {
    format!("due_ms = iif({IS_SCHEDULED}, not_before_ms, min(created_at_ms, {now}))")
}

impl Turn<'_> {
    /// Clears the agent's delays after a clock change or a restart. A delay that is still needed is
    /// set again when the message is due.
    pub fn forget_waits(&self) -> Result<usize> {
        let sql = format!(
            "UPDATE inbox SET {} WHERE status = 'PENDING' AND behind = 0 AND due_ms > ?1 AND NOT ({IS_SCHEDULED} AND due_ms = not_before_ms)",
            reset_due("?1")
        );
        self.execute(&sql, [self.now_ms])
    }

    /// Clears the delays that the sending hours have caused, after those have changed.
    pub(crate) fn forget_waits_for_hours(&self) -> Result<()> {
        let sql = format!(
            "UPDATE inbox SET {}, reason = NULL WHERE status = 'PENDING' AND (reason GLOB ?2 || ':*' OR reason GLOB ?3 || ':*')",
            reset_due("?1")
        );
        let window = ReasonCode::Window.as_str();
        let quiet_hours = ReasonCode::QuietHours.as_str();

        self.execute(&sql, params![self.now_ms, window, quiet_hours])?;
        Ok(())
    }

    /// Clears the delays with this reason code in one source.
    pub(in crate::store::inbox) fn end_waits(&self, source: &str, code: ReasonCode) -> Result<()> {
        let sql = format!(
            "UPDATE inbox SET {}, reason = NULL WHERE status = 'PENDING' AND +source = ?1 AND reason GLOB ?2 || ':*'",
            reset_due("?3")
        );
        self.execute(&sql, params![source, code.as_str(), self.now_ms])?;
        Ok(())
    }

    /// Restores a released message's queue position. With `at_once`, a future send time becomes
    /// now.
    pub(in crate::store::inbox) fn schedule_release(&self, release: &Move, by: &By) -> Result<()> {
        let is_early =
            format!("SELECT 1 FROM inbox WHERE id = ?1 AND {IS_SCHEDULED} AND not_before_ms > ?2");
        if release.at_once
            && self
                .prepare_cached(&is_early)?
                .exists([release.id, self.now_ms])?
        {
            self.reschedule_to_now(release, by)?;
        }

        // The assignment also reads as a test of whether there is anything to write.
        let reset = format!(
            "UPDATE inbox SET {0} WHERE id = ?1 AND NOT {0}",
            reset_due("?2")
        );
        self.prepare_cached(&reset)?
            .execute([release.id, self.now_ms])?;
        Ok(())
    }

    /// Makes now the send time, from which the message's age counts.
    pub(crate) fn reschedule_to_now(&self, release: &Move, by: &By) -> Result<()> {
        self.note_time_change(release.id, self.now_ms)?;
        self.set_send_time(release.id, self.now_ms)?;

        // The change number makes the relay write the new time back.
        self.prepare_cached("UPDATE inbox SET change = ?2, updated_at_ms = ?3 WHERE id = ?1")?
            .execute([release.id, self.next_change(), self.now_ms])?;

        // Whoever records the vendor's answer has chosen no time.
        if by.did == Did::Settle.as_str() {
            return Ok(());
        }

        let by = By::new(&by.who, Did::Reschedule, None);
        self.audit(&by, release.message_id.as_str(), None, None)
    }

    /// Sets the send time that a reschedule requests. A past time means "send at once", but
    /// advertising expires on the day after its send time. So for advertising, a past time is
    /// raised to the current time, or to the time of ingest if the clock is untrusted.
    pub(in crate::store::inbox) fn set_requested_time(
        &self,
        id: i64,
        requested_ms: i64,
    ) -> Result<()> {
        let not_before_ms = self
            .prepare_cached(
                "SELECT iif(ifnull(rendered_class, class) = 'ADVERTISING', max(?2, iif(?4, ?3, min(?3, taken_at_ms))), ?2) FROM inbox WHERE id = ?1",
            )?
            .query_row(params![id, requested_ms, self.now_ms, clock::now().trusted], |row| row.get(0))?;

        self.note_time_change(id, not_before_ms)?;
        let revision = self.revision(id)?.after_request_for(not_before_ms);
        self.set_revision(id, &revision)?;
        self.store_send_time(id, not_before_ms)
    }

    /// Keeps both times for [`time_changes`]. Call it before the new one is stored.
    fn note_time_change(&self, id: i64, to_ms: i64) -> Result<()> {
        let (message_id, key, from_ms): (String, String, i64) = self
            .prepare_cached(
                "SELECT message_id, dedup_key, max(not_before_ms, created_at_ms) FROM inbox WHERE id = ?1",
            )?
            .query_row([id], |row| Ok((row.lossy(0)?, row.lossy(1)?, row.lossy(2)?)))?;

        if key.starts_with(list_keys::PREFIX) && to_ms < from_ms && sent_ahead_ms(self)? < from_ms {
            set_meta(self, Meta::ListsSentAhead, &from_ms.to_string())?;
        }

        let change = TimeChange {
            at_ms: self.now_ms,
            from_ms,
            to_ms,
        };
        let value = serde_json::json!(change).to_string();
        self.establish(Fact::Rescheduled, &message_id, &value)
    }

    pub(in crate::store::inbox) fn set_send_time(&self, id: i64, not_before_ms: i64) -> Result<()> {
        self.revise(id, Edit::Time)?;
        self.store_send_time(id, not_before_ms)
    }

    /// Stores a send time. It also moves a future `created_at_ms` back to now, because the message
    /// could otherwise look unscheduled.
    fn store_send_time(&self, id: i64, not_before_ms: i64) -> Result<()> {
        self.prepare_cached(
            "UPDATE inbox SET not_before_ms = ?2, due_ms = max(?2, ?3), created_at_ms = min(created_at_ms, ?3) WHERE id = ?1",
        )?
        .execute(params![id, not_before_ms, self.now_ms])
        .map(drop)
    }
}
