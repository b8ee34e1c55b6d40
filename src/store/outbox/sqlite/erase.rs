//! Finds and wipes one customer's rows directly. The relay would wipe only the rows that the inbox
//! knows, and only later.

use rusqlite::{OptionalExtension, params};

use super::{MESSAGE, OutboxFile, check_owner, notes, read};
use crate::model::fingerprint;
use crate::model::message::Message;
use crate::model::recipient::RecipientSearch;
use crate::store::db::{self, DbError, Lossy, Use};
use crate::store::inbox::Record;
use crate::store::inbox::privacy::erase::{NOT_ERASED, is_customers};
use crate::store::outbox::{Place, Source, outbox_reason};

/// Rows per read, so that an application without a WAL can write in between.
const PAGE_ROWS: u32 = 5_000;
const IS_OPEN: &str = "status IN ('PENDING', 'PUBLISHING', 'PUBLISHED')";

/// A row that has the customer's data.
#[derive(Clone)]
pub(crate) struct CustomerRow {
    pub place: Place,
    pub message: Message,
    /// Whether the row has no final status yet.
    pub is_open: bool,
}

/// An open outbox that belongs to this agent.
pub(crate) struct Eraser(OutboxFile);

impl Eraser {
    pub(crate) fn open(source: &Source, agent: &str) -> Result<Self, DbError> {
        let file = OutboxFile::open(&source.path, Use::Application)?;
        check_owner(&file, source, agent)?;
        Ok(Self(file))
    }

    /// The customer's rows in `outbox` and `outbox_conflict` that are not wiped yet.
    pub(crate) fn find(&self, customer: &RecipientSearch) -> rusqlite::Result<Vec<CustomerRow>> {
        let mut found = self.scan(Place::Outbox, customer)?;
        found.extend(self.scan(Place::Conflict, customer)?);
        Ok(found)
    }

    /// Searches one table, page by page. `place_of` is that table's variant of [`Place`].
    fn scan(
        &self,
        place_of: fn(i64) -> Place,
        customer: &RecipientSearch,
    ) -> rusqlite::Result<Vec<CustomerRow>> {
        let mut page = self.0.prepare(&format!(
            "{} WHERE id > ?1 AND {NOT_ERASED} ORDER BY id LIMIT {PAGE_ROWS}",
            select_from_table_of(place_of(0))
        ))?;

        let mut found = Vec::new();
        let mut last_read = Some(i64::MIN);
        while let Some(after) = last_read.take() {
            let mut rows = page.query([after])?;
            while let Some(row) = rows.next()? {
                let id = row.get("id")?;
                last_read = Some(id);

                if is_customers(row, customer)? {
                    let place = place_of(id);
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
        let tx = self.0.write_transaction()?;
        tx.as_agent(|| self.wipe_rows(rows, erased))?;
        tx.commit()
    }

    fn wipe_rows(&self, rows: &[CustomerRow], erased: &[Option<Record>]) -> rusqlite::Result<()> {
        for (row, record) in rows.iter().zip(erased) {
            if (row.is_open && record.is_none()) || !self.is_unchanged(row)? {
                continue;
            }

            // The status comes first, because a trigger refuses to wipe an unfinished row.
            if let (Place::Outbox(id), Some(record)) = (row.place, record) {
                self.finish_row(id, record)?;
            }
            self.wipe_row(row)?;
        }
        Ok(())
    }

    /// Gives an unfinished row the status of its erased message.
    fn finish_row(&self, id: i64, record: &Record) -> rusqlite::Result<()> {
        let reason = outbox_reason(record);
        let message_id = &record.message.message_id;

        let update = format!(
            "UPDATE outbox SET status = ?2, reason = ?3, message_id = ?4, updated_at_ms = ?5 WHERE id = ?1 AND {IS_OPEN}"
        );
        let values = params![id, record.status, reason, message_id, record.updated_at_ms];
        self.0.execute(&update, values)?;
        Ok(())
    }

    /// Replaces a row's recipient and payload with their fingerprint.
    fn wipe_row(&self, row: &CustomerRow) -> rusqlite::Result<()> {
        let table = match row.place {
            Place::Outbox(_) => "outbox",
            Place::Conflict(_) => "outbox_conflict",
        };

        let update = format!(
            "UPDATE {table} SET recipient = '', payload = ?2, ordering_key = NULL WHERE id = ?1"
        );
        let values = params![row.place.id(), fingerprint::of(&row.message)];
        self.0.execute(&update, values)?;
        Ok(())
    }

    /// Whether the row still has the key and content that it was found with. The application may
    /// have changed it since.
    fn is_unchanged(&self, found: &CustomerRow) -> rusqlite::Result<bool> {
        let sql = format!("{} WHERE id = ?1", select_from_table_of(found.place));
        let current = self
            .0
            .query_row(&sql, [found.place.id()], |row| read(row, found.place))
            .optional()?;

        Ok(current.is_some_and(|current| {
            current.message.dedup_key == found.message.dedup_key
                && fingerprint::of(&current.message) == fingerprint::of(&found.message)
        }))
    }

    /// Deletes the customer's key conflicts that the file keeps for `adopt`. Erase their messages
    /// in the inbox first.
    pub(crate) fn delete_corrections(&self, customer: &RecipientSearch) -> rusqlite::Result<()> {
        for notes::Correction { message, .. } in notes::corrections(&self.0)? {
            if customer.matches(&message.recipient, &message.payload) {
                notes::delete_correction(&self.0, &message.message_id)?;
            }
        }
        Ok(())
    }

    pub(crate) fn truncate_wal(&self) -> rusqlite::Result<()> {
        db::try_truncate_wal(self.0.connection())
    }
}

fn select_from_table_of(place: Place) -> String {
    match place {
        Place::Outbox(_) => {
            format!("SELECT id, message_id, {MESSAGE}, {IS_OPEN} AS is_open FROM outbox")
        }
        Place::Conflict(_) => {
            format!("SELECT id, NULL AS message_id, {MESSAGE}, 1 AS is_open FROM outbox_conflict")
        }
    }
}
