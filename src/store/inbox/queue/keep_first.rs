//! Ingest for a route with `on_conflict = "keep_first"`.

use rusqlite::{Connection, OptionalExtension, Result};

use super::intake::{Arrival, known_key};
use crate::model::first::First;
use crate::model::message::MessageId;
use crate::store::db::{Lossy, from_row};
use crate::store::inbox::Turn;

pub(crate) fn first(inbox: &Connection, source: &str, key: &str) -> Result<Option<First>> {
    inbox
        .prepare_cached("SELECT kind, recipient, payload, status, fingerprint IS NOT NULL AS is_wiped FROM inbox WHERE source = ?1 AND dedup_key = ?2")?
        .query_row([source, key], |row| from_row!(row => First { kind, recipient, payload, status, is_wiped }))
        .optional()
}

impl Turn<'_> {
    /// Treats a recomputed message as a duplicate, and returns the id of the first one. `None` if it has to be ingested.
    pub(crate) fn keep_first(&self, source: &str, arrival: &Arrival) -> Result<Option<MessageId>> {
        let key = &arrival.message.dedup_key;
        if !first(self, source, key)?.is_some_and(|first| first.is_repeated_by(&arrival.message)) {
            return Ok(None);
        }
        known_key(self, source, key)?.map(|known| self.absorb(known, &arrival.initial)).transpose()
    }
}
