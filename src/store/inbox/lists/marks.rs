//! The table `mark`. A *mark* records that an appointment was reminded, held or cancelled, and
//! `src/lists/plan/appointments/` judges every changed row of a list by the marks of its number.
//!
//! A mark has no readable number or name, and survives a restore.
//!
//! # Invariants
//!
//! - **A mark outlasts the row that had it.** While a reminder has its row, its marks are derived
//!   from its state, so sending writes none. They are stored in the turn that changes the
//!   reminder's time or name, or removes its row, just before that change. Where the time is lost,
//!   the mark has the deadline instead, and `fallback.rs` there marks every slot that fits it.

use rusqlite::{Connection, OptionalExtension, Result, params};

use super::{repeats, sheet_rows};
use crate::model::lifecycle::Status;
use crate::model::mark::{self, Digest, Mark, MarkKind};
use crate::model::reason::ReasonCode;
use crate::store::db::Lossy;
use crate::store::inbox::privacy::days::SPARE_DAYS;
use crate::store::inbox::privacy::erase::cancel_reason;
use crate::store::inbox::record::list_keys::PREFIX;
use crate::store::inbox::rules::objection::was_never_requested;
use crate::store::inbox::{Fact, Record, Turn, records};

/// A batch's marks with their keys.
pub(crate) fn of_batch(inbox: &Connection, batch_key: &str) -> Result<Vec<(String, Mark)>> {
    let read = |row: &rusqlite::Row<'_>| {
        let mark = Mark {
            kind: MarkKind::parse(&row.lossy::<String>("kind")?).unwrap_or(MarkKind::Reminded),
            time: row.get("time")?,
            is_deadline: row.get("is_deadline")?,
            name: Digest::new(row.get("name_digest")?),
            key_cell: Digest::new(row.get("key_digest")?),
        };
        Ok((row.lossy("dedup_key")?, mark))
    };
    inbox
        .prepare_cached("SELECT * FROM mark WHERE dedup_key > ?1 || ':' AND dedup_key < ?1 || ';' AND kind NOT GLOB ?2 || '*'")?
        .query_map([batch_key, repeats::KIND], read)?
        .collect()
}

impl Turn<'_> {
    pub(crate) fn add_mark(&self, key: &str, mark: &Mark) -> Result<()> {
        self.prepare_cached(
            "INSERT OR IGNORE INTO main.mark VALUES (?1, ?2, ?3, ?4, ifnull(?5, 0), ifnull(?6, 0))",
        )?
        .execute(params![
            key,
            mark.kind.as_str(),
            mark.time,
            mark.is_deadline,
            mark.name,
            mark.key_cell
        ])
        .map(drop)
    }

    /// Stores the marks that a reminder's state shows. Does nothing for any other message.
    pub(in crate::store::inbox) fn keep_marks(&self, id: i64) -> Result<()> {
        match self.reminder(id)? {
            Some(record) => self.store_marks(&record, None),
            None => Ok(()),
        }
    }

    /// Stores the cancellation of a reminder that has lost its row, because such a reminder's state
    /// no longer shows it.
    pub(in crate::store::inbox) fn keep_cancellation(&self, record: &Record) -> Result<()> {
        let key = &record.message.dedup_key;
        let gone = sheet_rows::with_identity(self, key)?.filter(|(row, _)| row.number.is_none());
        let Some(((row, identity), deadline_ms)) = gone.zip(record.message.expires_at_ms) else {
            return Ok(());
        };

        let time = row.appointment().map(mark::time);
        let mark = Mark {
            is_deadline: time.is_none(),
            ..Mark::new(MarkKind::Cancelled, time.unwrap_or(deadline_ms), identity)
        };
        self.add_mark(key, &mark)
    }

    /// Stores a reminder's marks before it is wiped or erased, as `ending` says, and removes their
    /// names.
    pub(in crate::store::inbox) fn keep_last_marks(&self, id: i64, ending: MarkKind) -> Result<()> {
        let Some(record) = self.reminder(id)? else {
            return Ok(());
        };
        self.store_marks(&record, Some(ending))?;

        let key = &record.message.dedup_key;
        let prefix = if ending == MarkKind::Erased {
            sheet_rows::number_of(key)
        } else {
            key
        };
        self.make_marks_nameless(prefix)
    }

    pub(super) fn make_marks_nameless(&self, prefix: &str) -> Result<()> {
        self.prepare_cached(
            "UPDATE OR REPLACE main.mark SET name_digest = 0 WHERE dedup_key >= ?1 AND dedup_key < ?1 || '~' AND name_digest <> 0",
        )?
        .execute([prefix])
        .map(drop)
    }

    /// Deletes the *stops*, marks of kind HELD or CANCELLED, that held this reminder under its
    /// name. A release calls it.
    pub(in crate::store::inbox) fn end_stops(&self, key: &str) -> Result<()> {
        if !key.starts_with(PREFIX) {
            return Ok(());
        }

        self.prepare_cached(
            "DELETE FROM main.mark INDEXED BY mark_time
             WHERE is_deadline IN (0, 1) AND time IN (SELECT time FROM main.mark WHERE dedup_key = ?1)
               AND dedup_key >= ?2 AND dedup_key < ?2 || '~' AND (kind, time, name_digest) IN (
               SELECT kind, time, name_digest FROM main.mark WHERE dedup_key = ?1 AND kind IN ('HELD', 'CANCELLED')
                  AND name_digest IN (0, (SELECT name_digest FROM main.sheet_row WHERE dedup_key = ?1)))
               AND (name_digest <> 0 OR dedup_key = ?1)",
        )?
        .execute([key, sheet_rows::number_of(key)])
        .map(drop)
    }

    /// Deletes some expired marks, and returns whether there may be more. A deadline can be long
    /// before its appointment, so its mark stays as long as keys do.
    pub(in crate::store::inbox) fn age_marks(&self, limit: u32) -> Result<bool> {
        let deleted = self
            .prepare_cached(
                "DELETE FROM mark WHERE (dedup_key, kind, time) IN (
                   SELECT dedup_key, kind, time FROM mark
                    WHERE is_deadline = 0 AND time < (SELECT min(began_ms, ?3) / 1000 FROM day ORDER BY change DESC, day DESC LIMIT 1 OFFSET ?1)
                   UNION ALL SELECT dedup_key, kind, time FROM mark WHERE is_deadline = 1 AND time < (SELECT min(began_ms) FROM day)
                   LIMIT ?2)",
            )?
            .execute(params![SPARE_DAYS, limit, self.now_ms - i64::from(SPARE_DAYS) * 86_400_000])?;
        Ok(deleted >= limit as usize)
    }

    /// The message, if it is an unwiped reminder: an original row of a list that has a deadline.
    fn reminder(&self, id: i64) -> Result<Option<Record>> {
        let found: Option<i64> = self
            .prepare_cached(
                "SELECT id FROM main.inbox
                  WHERE id = ?1 AND dedup_key GLOB 'batch:*' AND expires_at_ms IS NOT NULL AND role IS NULL AND fingerprint IS NULL",
            )?
            .query_row([id], |row| row.get(0))
            .optional()?;
        Ok(records(self, found.as_slice())?.pop())
    }

    fn store_marks(&self, record: &Record, ending: Option<MarkKind>) -> Result<()> {
        let key = &record.message.dedup_key;
        let stored = sheet_rows::with_identity(self, key)?;
        let has_row = stored.as_ref().is_none_or(|(row, _)| row.number.is_some());
        let (row, identity) = stored.unwrap_or_default();

        let time = row.appointment().map(mark::time);
        if time.is_none() && ending.is_some() {
            // The wiped message still has its deadline and its state.
            return Ok(());
        }

        let mut stop = self.stop_of(record)?;
        if !has_row && !record.status.is_waiting() {
            // Its stop was stored when it lost its row, and a release may have ended that stop.
            stop = None;
        }
        let request = self.request_of(record)?;

        let mark_time = time.or(record.message.expires_at_ms).unwrap_or(0);
        for kind in [request, stop, ending].into_iter().flatten() {
            let mark = Mark {
                is_deadline: time.is_none(),
                ..Mark::new(kind, mark_time, identity)
            };
            self.add_mark(key, &mark)?;
        }
        Ok(())
    }

    /// The mark for a request that was made for the reminder, or may have been.
    fn request_of(&self, record: &Record) -> Result<Option<MarkKind>> {
        if record.shows_request() {
            return Ok(Some(MarkKind::Reminded));
        }

        let is_due = record.message.not_before_ms <= self.now_ms;
        let is_in_doubt = is_due && !was_never_requested(self, record.id)?;
        Ok(is_in_doubt.then_some(MarkKind::InDoubt))
    }

    /// The mark for a hold or a cancellation of the reminder. An erasure is no such cancellation.
    fn stop_of(&self, record: &Record) -> Result<Option<MarkKind>> {
        if record.may_return() {
            let was_held =
                Fact::RemovedOnHold.is_true_of(self, record.message.message_id.as_str())?;
            return Ok(was_held.then_some(MarkKind::Held));
        }
        if record.status == Status::Cancelled && record.reason != Some(cancel_reason()) {
            return Ok(Some(MarkKind::Cancelled));
        }

        let is_held = self.own_holds(record)?.has(ReasonCode::Hold);
        Ok(is_held.then_some(MarkKind::Held))
    }
}
