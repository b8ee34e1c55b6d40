//! `erase`: cancels and wipes one customer's messages ahead of retention.

use rusqlite::{Connection, OptionalExtension, params};

use crate::model::fingerprint;
use crate::model::lifecycle::Status;
use crate::model::mark::MarkKind;
use crate::model::message::Message;
use crate::model::reason::ReasonCode;
use crate::model::recipient::{RecipientSearch, is_named_in};
use crate::store::db::{Lossy, from_row};
use crate::store::inbox::record::relation::{Relation, Role, conflict_key};
use crate::store::inbox::{
    Arrival, By, Fact, InitialStatus, Meta, Record, Turn, has_key, meta, named, records,
    remove_meta, set_meta,
};

/// The values of [`Fact::NamesErased`].
pub(crate) const IN_KEY: &str = "key";
pub(crate) const IN_NOTES: &str = "notes";

pub(crate) fn cancel_reason() -> String {
    ReasonCode::Cancel.with("the customer's data was erased")
}

/// Whether an inbox or outbox row has this customer's data. A row that a release before 0.5.0
/// wiped still has its `ordering_key`, which is often the phone number.
pub(crate) fn is_customers(
    row: &rusqlite::Row<'_>,
    customer: &RecipientSearch,
) -> rusqlite::Result<bool> {
    let text = |column: &str| {
        row.lossy::<Option<String>>(column)
            .map(Option::unwrap_or_default)
    };
    Ok(match text("recipient")?.as_str() {
        "" => customer.occurs_in(&text("ordering_key")?),
        recipient => customer.matches(recipient, &text("payload")?),
    })
}

/// SQL condition for the rows that may still have customer data, and that [`is_customers`] must
/// therefore examine.
pub(crate) const NOT_ERASED: &str = "(recipient <> '' OR ordering_key IS NOT NULL AND length(payload) IN (0, 34) AND payload NOT GLOB '{*')";

/// The ids of the customer's messages. This reads every row, because no index covers every phone
/// number format.
pub(crate) fn find(inbox: &Connection, customer: &RecipientSearch) -> rusqlite::Result<Vec<i64>> {
    let mut statement = inbox.prepare(&format!(
        "SELECT id, recipient, payload, ordering_key FROM inbox WHERE {NOT_ERASED}"
    ))?;
    let ids = statement.query_map([], |row| {
        if !is_customers(row, customer)? {
            return Ok(None);
        }
        row.get("id").map(Some)
    })?;
    ids.filter_map(Result::transpose).collect()
}

/// A message whose key has the customer's number.
pub(crate) struct NamingKey {
    pub(crate) message_id: String,
    pub(crate) source: String,
    pub(crate) dedup_key: String,
}

/// The keys that have the customer's number, whoever their recipient is or was. This reads every row.
pub(crate) fn naming_keys(
    inbox: &Connection,
    customer: &RecipientSearch,
) -> rusqlite::Result<Vec<NamingKey>> {
    let mut statement = inbox.prepare("SELECT message_id, source, dedup_key FROM inbox")?;
    let keys = statement.query_map([], |row| {
        if !customer.is_named_in(&row.lossy::<String>("dedup_key")?) {
            return Ok(None);
        }
        from_row!(row => NamingKey { message_id, source, dedup_key }).map(Some)
    })?;
    keys.filter_map(Result::transpose).collect()
}

impl Turn<'_> {
    /// Records that a message's key has an erased number, so that the page masks it.
    pub(crate) fn note_naming_key(&self, message_id: &str) -> rusqlite::Result<()> {
        self.establish(Fact::NamesErased, message_id, IN_KEY)
    }

    /// Wipes a message, cancelling it first if it is waiting. A message in flight is left until its
    /// outcome is recorded.
    pub(crate) fn erase(&self, id: i64, by: &By) -> rusqlite::Result<Option<Record>> {
        let status = self
            .prepare_cached("SELECT status FROM inbox WHERE id = ?1")?
            .query_row([id], |row| row.lossy::<Status>(0));
        let before = match status.optional()? {
            None | Some(Status::Sending) => return Ok(None),
            Some(status) => status,
        };

        self.note_where_named(id)?;
        self.keep_last_marks(id, MarkKind::Erased)?;
        if !before.is_finished() {
            self.move_on(id, before, Status::Cancelled, Some(&cancel_reason()))?;
        }

        let is_new = self.wipe(id)?;
        let record = records(self, &[id])?.pop();
        if is_new && let Some(record) = &record {
            // Keeps retention from deleting its key ahead of schedule.
            set_meta(self, Meta::ErasedEarly.of(id), "")?;
            self.track_wipes(1, true)?;
            self.audit_move(by, &record.message.message_id, before, record.status)?;
        }
        Ok(record)
    }

    /// Records which of the texts that outlast a wipe have the recipient, so that the page can mask
    /// those, and no others.
    fn note_where_named(&self, id: i64) -> rusqlite::Result<()> {
        let mut select = self.prepare_cached(
            "SELECT message_id, recipient, ?2 AS place, dedup_key AS text FROM inbox WHERE id = ?1
             UNION ALL SELECT message_id, recipient, ?3, reason FROM inbox WHERE id = ?1
             UNION ALL SELECT message_id, recipient, ?3, note FROM inbox CROSS JOIN audit ON target = message_id WHERE inbox.id = ?1
             UNION ALL SELECT message_id, recipient, ?3, attempt.reason FROM inbox CROSS JOIN attempt ON attempt.message = inbox.id WHERE inbox.id = ?1
             UNION ALL SELECT message_id, recipient, ?3, report.text FROM inbox CROSS JOIN report USING (message_id) WHERE inbox.id = ?1",
        )?;

        let mut rows = select.query(params![id, IN_KEY, IN_NOTES])?;
        while let Some(row) = rows.next()? {
            let text = |column: &str| {
                row.lossy::<Option<String>>(column)
                    .map(Option::unwrap_or_default)
            };
            if is_named_in(&text("text")?, &text("recipient")?) {
                self.establish(Fact::NamesErased, &text("message_id")?, &text("place")?)?;
            }
        }
        Ok(())
    }

    /// Ingests an outbox row, unless it is known, and erases it. The inbox then has its key even if
    /// the application deletes the row.
    pub(crate) fn erase_arrival(
        &self,
        source: &str,
        message: &Message,
        is_conflict: bool,
        by: &By,
    ) -> rusqlite::Result<Option<Record>> {
        let mut relation = Relation::of_arrival(message);
        let mut message = message.clone();
        // A key conflict must not take the plain key. That belongs to the original row, which may
        // be another customer's.
        if is_conflict && !has_key(self, source, &message.dedup_key)? {
            relation = Some(Relation {
                role: Role::Conflict,
                parent: message.dedup_key.clone(),
            });
            message.dedup_key = conflict_key(&message.dedup_key, &fingerprint::of(&message));
        }

        let arrival = Arrival {
            message,
            initial: InitialStatus::Wait,
        };
        let message_id = self.ingest_as(source, &arrival, None, relation.as_ref())?;

        match named(self, message_id.as_str(), None)?.first() {
            Some(id) => self.erase(*id, by),
            None => Ok(None),
        }
    }

    /// Makes the next `purge` or round of maintenance rebuild the database files, which removes the
    /// remains of deleted text.
    pub(crate) fn request_rebuild(&self) -> rusqlite::Result<()> {
        self.next_change();
        self.track_wipes(1, false)
    }

    pub(super) fn is_erased_early(&self, id: i64) -> rusqlite::Result<bool> {
        Ok(meta(self, Meta::ErasedEarly.of(id))?.is_some())
    }

    /// Wipes a message for retention. If `erase` wiped it earlier, it still gets a new change
    /// number, so that its deduplication key is kept for the usual period.
    pub(super) fn wipe_on_schedule(&self, id: i64) -> rusqlite::Result<bool> {
        let is_new = self.wipe(id)?;
        if !is_new && remove_meta(self, Meta::ErasedEarly.of(id))? {
            self.prepare_cached("UPDATE inbox SET change = ?2 WHERE id = ?1")?
                .execute(params![id, self.next_change()])?;
        }
        Ok(is_new)
    }
}
