//! The table `mark`. While a reminder has its row, its state shows its marks, so sending writes
//! none. They are stored just before it loses its time, its name or its row.

use rusqlite::{Connection, OptionalExtension, Result, params};

use super::batches::PREFIX;
use super::sheet_rows;
use crate::model::lifecycle::Status;
use crate::model::mark::{self, Digest, Mark, MarkKind};
use crate::model::reason::ReasonCode;
use crate::store::db::Lossy;
use crate::store::inbox::doubt::was_never_requested;
use crate::store::inbox::privacy::erase::cancel_reason;
use crate::store::inbox::{Fact, Record, Turn, records};

/// Retention counts these days after an appointment, so that neither a time zone nor a wrong clock
/// ends a mark early.
const SPARE_DAYS: u32 = 3;

/// A batch's marks with their keys. Empty in a format that has no such table.
pub(crate) fn of_batch(inbox: &Connection, batch_key: &str) -> Result<Vec<(String, Mark)>> {
    if !inbox.table_exists(None, "mark")? {
        return Ok(Vec::new());
    }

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
        .prepare_cached("SELECT * FROM mark WHERE dedup_key > ?1 || ':' AND dedup_key < ?1 || ';'")?
        .query_map([batch_key], read)?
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
        self.reminder(id)?
            .map_or(Ok(()), |record| self.store_marks(&record, None))
    }

    /// A reminder that has lost its row shows no cancellation, so one that comes later is stored at
    /// once.
    pub(in crate::store::inbox) fn keep_cancellation(&self, record: &Record) -> Result<()> {
        let key = &record.message.dedup_key;
        let gone = sheet_rows::with_identity(self, key)?.filter(|(row, _)| row.number.is_none());
        let Some(((row, identity), deadline_ms)) = gone.zip(record.message.expires_at_ms) else {
            return Ok(());
        };

        let time = row.appointment().map(mark::time);
        let mark = Mark::new(MarkKind::Cancelled, time.unwrap_or(deadline_ms), identity);
        self.add_mark(
            key,
            &Mark {
                is_deadline: time.is_none(),
                ..mark
            },
        )
    }

    /// Stores them before a reminder is wiped or erased, as `ending` says. Its marks lose their
    /// names.
    pub(in crate::store::inbox) fn keep_last_marks(&self, id: i64, ending: MarkKind) -> Result<()> {
        let Some(record) = self.reminder(id)? else {
            return Ok(());
        };
        self.store_marks(&record, Some(ending))?;

        let key = &record.message.dedup_key;
        self.make_marks_nameless(if ending == MarkKind::Erased {
            sheet_rows::number_of(key)
        } else {
            key
        })
    }

    pub(super) fn make_marks_nameless(&self, prefix: &str) -> Result<()> {
        self.prepare_cached(
            "UPDATE OR REPLACE main.mark SET name_digest = 0 WHERE dedup_key >= ?1 AND dedup_key < ?1 || '~' AND name_digest <> 0",
        )?
        .execute([prefix])
        .map(drop)
    }

    /// A release ends the stops under the reminder's name that held it.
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

    /// Returns whether there may be more to delete. A deadline can be long before its appointment,
    /// so its mark stays as long as keys do.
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

    /// Every reminder has a deadline.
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
            return Ok(()); // the wiped message still has its deadline and its state
        }

        // Without its row, it has stored its stop already, and a release may have ended that.
        let stop = self
            .stop_of(record)?
            .filter(|_| has_row || record.status.is_waiting());
        for kind in [self.request_of(record)?, stop, ending]
            .into_iter()
            .flatten()
        {
            let mark = Mark::new(
                kind,
                time.or(record.message.expires_at_ms).unwrap_or(0),
                identity,
            );
            self.add_mark(
                key,
                &Mark {
                    is_deadline: time.is_none(),
                    ..mark
                },
            )?;
        }
        Ok(())
    }

    fn request_of(&self, record: &Record) -> Result<Option<MarkKind>> {
        if matches!(
            record.status,
            Status::Sending | Status::Sent | Status::Failed | Status::Error
        ) {
            return Ok(Some(MarkKind::Reminded));
        }

        let is_due = record.message.not_before_ms <= self.now_ms;
        Ok((is_due && !was_never_requested(self, record.id)?).then_some(MarkKind::InDoubt))
    }

    fn stop_of(&self, record: &Record) -> Result<Option<MarkKind>> {
        Ok(match record.status {
            _ if record.may_return() => Fact::RemovedOnHold
                .is_true_of(self, record.message.message_id.as_str())?
                .then_some(MarkKind::Held),
            Status::Cancelled if record.reason != Some(cancel_reason()) => {
                Some(MarkKind::Cancelled)
            }
            _ => record
                .holds()
                .has(ReasonCode::Hold)
                .then_some(MarkKind::Held),
        })
    }
}
