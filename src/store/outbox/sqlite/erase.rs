//! Finds and wipes one customer's rows directly. The relay would wipe only the rows that the inbox
//! knows, and only later.

use rusqlite::{OptionalExtension, TransactionBehavior, params};

use super::{MESSAGE, OutboxFile, check_owner, notes, read};
use crate::model::fingerprint;
use crate::model::message::Message;
use crate::model::recipient::RecipientSearch;
use crate::store::db::{self, DbError, Lossy, Use};
use crate::store::inbox::privacy::erase::{NOT_ERASED, is_customers};
use crate::store::inbox::{Record, reason_in_outbox};
use crate::store::outbox::{Place, Source};

/// Rows per read, so that an application without a WAL can write in between.
const PAGE_ROWS: u32 = 5_000;
const IS_OPEN: &str = "status IN ('PENDING', 'PUBLISHING', 'PUBLISHED')";

#[derive(Clone)]
pub(crate) struct CustomerRow {
    pub place: Place,
    pub message: Message,
    /// Whether the row has no final status yet.
    pub is_open: bool,
}

pub(crate) struct Eraser(OutboxFile);

impl Eraser {
    pub(crate) fn open(source: &Source, agent: &str) -> Result<Self, DbError> {
        let file = OutboxFile::open(&source.path, Use::Application)?;
        check_owner(&file, source, agent).map(|()| Self(file))
    }

    pub(crate) fn find(&self, customer: &RecipientSearch) -> rusqlite::Result<Vec<CustomerRow>> {
        Ok([
            self.scan(Place::Outbox, customer)?,
            self.scan(Place::Conflict, customer)?,
        ]
        .concat())
    }

    fn scan(
        &self,
        place: fn(i64) -> Place,
        customer: &RecipientSearch,
    ) -> rusqlite::Result<Vec<CustomerRow>> {
        let mut page = self.0.prepare(&format!(
            "{} WHERE id > ?1 AND {NOT_ERASED} ORDER BY id LIMIT {PAGE_ROWS}",
            select(place(0))
        ))?;
        let mut found = Vec::new();
        let mut after = Some(i64::MIN);
        while let Some(last) = after.take() {
            let mut rows = page.query([last])?;
            while let Some(row) = rows.next()? {
                let place = place(*after.insert(row.get("id")?));
                if is_customers(row, customer)? {
                    found.push(CustomerRow {
                        place,
                        message: read(row, place)?.message,
                        is_open: row.lossy("is_open")?,
                    });
                }
            }
        }
        Ok(found)
    }

    /// Wipes `rows`. `erased` has each row's erased inbox message, if any; an unfinished row
    /// without one is skipped. Rows of `outbox_conflict` are wiped instead of deleted, because the
    /// relay deletes them by id and SQLite could reuse a freed id.
    pub(crate) fn wipe(
        &self,
        rows: &[CustomerRow],
        erased: &[Option<Record>],
    ) -> rusqlite::Result<()> {
        let tx = self
            .0
            .transaction_with_behavior(TransactionBehavior::Immediate)?;
        tx.as_agent(|| self.wipe_rows(rows, erased))?;
        tx.commit()
    }

    fn wipe_rows(&self, rows: &[CustomerRow], erased: &[Option<Record>]) -> rusqlite::Result<()> {
        for (row, record) in rows.iter().zip(erased) {
            if (row.is_open && record.is_none()) || !self.is_unchanged(row)? {
                continue;
            }
            if let (Place::Outbox(id), Some(record)) = (row.place, record) {
                let reason = reason_in_outbox(
                    record.status,
                    record.delivery.as_deref(),
                    record.reason.as_deref(),
                );
                self.0.execute(
                    &format!("UPDATE outbox SET status = ?2, reason = ?3, message_id = ?4, updated_at_ms = ?5 WHERE id = ?1 AND {IS_OPEN}"),
                    params![id, record.status, reason, record.message.message_id, record.updated_at_ms],
                )?;
            }
            let table = if matches!(row.place, Place::Outbox(_)) {
                "outbox"
            } else {
                "outbox_conflict"
            };
            self.0.execute(
                &format!(
                    "UPDATE {table} SET recipient = '', payload = ?2, ordering_key = NULL WHERE id = ?1"
                ),
                params![row.place.id(), fingerprint::of(&row.message)],
            )?;
        }
        Ok(())
    }

    /// Whether the row still has the key and content that it was found with. The application may
    /// have changed it since.
    fn is_unchanged(&self, found: &CustomerRow) -> rusqlite::Result<bool> {
        let sql = format!("{} WHERE id = ?1", select(found.place));
        let now = self
            .0
            .query_row(&sql, [found.place.id()], |row| read(row, found.place))
            .optional()?;
        Ok(now.is_some_and(|now| {
            now.message.dedup_key == found.message.dedup_key
                && fingerprint::of(&now.message) == fingerprint::of(&found.message)
        }))
    }

    /// Deletes the customer's key conflicts that the file keeps for `adopt`. Erase their messages
    /// in the inbox first.
    pub(crate) fn delete_corrections(&self, customer: &RecipientSearch) -> rusqlite::Result<()> {
        let mut all = notes::corrections(&self.0)?
            .into_iter()
            .map(|correction| correction.message);
        all.try_for_each(
            |message| match customer.matches(&message.recipient, &message.payload) {
                true => notes::delete_correction(&self.0, &message.message_id),
                false => Ok(()),
            },
        )
    }

    pub(crate) fn truncate_wal(&self) -> rusqlite::Result<()> {
        db::try_truncate_wal(self.0.connection())
    }
}

fn select(place: Place) -> String {
    match place {
        Place::Outbox(_) => {
            format!("SELECT id, message_id, {MESSAGE}, {IS_OPEN} AS is_open FROM outbox")
        }
        Place::Conflict(_) => {
            format!("SELECT id, NULL AS message_id, {MESSAGE}, 1 AS is_open FROM outbox_conflict")
        }
    }
}
