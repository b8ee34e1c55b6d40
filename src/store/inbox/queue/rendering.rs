//! Reads and replaces the rendered form of a queued message. See `record/rendered.rs`.

use std::borrow::Cow;

use rusqlite::params;

use crate::config::Settings;
use crate::model::content::Rendered;
use crate::model::message::Message;
use crate::store::db::NamedRow;
use crate::store::inbox::record::rendered::{RENDERED, apply, read};
use crate::store::inbox::{MESSAGE, Turn, message, records};

impl Turn<'_> {
    /// See [`Record::settings_to_render`].
    pub(crate) fn settings_to_render<'a>(
        &self,
        id: i64,
        settings: &'a Settings,
    ) -> rusqlite::Result<Cow<'a, Settings>> {
        match records(self, &[id])?.pop() {
            Some(record) => Ok(record.settings_to_render(settings)),
            None => Ok(Cow::Borrowed(settings)),
        }
    }

    /// The recipient's number as it was read at ingest, if the current region would read another
    /// one.
    pub(crate) fn former_number(&self, id: i64) -> rusqlite::Result<Option<String>> {
        match records(self, &[id])?.pop() {
            Some(record) if record.region_of_phone(self.region).is_some() => Ok(record.phone),
            _ => Ok(None),
        }
    }

    /// The unrendered message, with its current destination.
    pub(crate) fn input(&self, id: i64) -> rusqlite::Result<Message> {
        self.prepare_cached(&format!("SELECT {MESSAGE} FROM inbox WHERE id = ?1"))?
            .query_row([id], |row| message(&NamedRow::new(row)?))
    }

    /// The message as the vendor gets it.
    pub(crate) fn outgoing(&self, id: i64) -> rusqlite::Result<Message> {
        self.prepare_cached(&format!(
            "SELECT {MESSAGE}, {RENDERED} FROM inbox WHERE id = ?1"
        ))?
        .query_row([id], |row| {
            let row = NamedRow::new(row)?;
            Ok(apply(read(&row)?.as_ref(), message(&row)?))
        })
    }

    /// Replaces the rendering of a message that is waiting. The record of a finished message never
    /// changes.
    pub(crate) fn store_rendered(&self, id: i64, rendered: &Rendered) -> rusqlite::Result<()> {
        self.prepare_cached(
            "UPDATE inbox SET rendered_payload = ?2, rendered_class = nullif(?3, class), message_type = ?4,
                              urgency = 2 * priority + (?3 = 'ADVERTISING')
              WHERE id = ?1 AND status IN ('PENDING', 'HELD', 'PARKED') AND fingerprint IS NULL",
        )?
        .execute(params![id, rendered.payload, rendered.class.as_str(), rendered.message_type.as_str()])
        .map(drop)
    }
}
