//! Storage for `src/engine/dispatcher/epoch.rs`, which tracks jumps of the clock.

use crate::store::db::Lossy;
use crate::store::inbox::inspection::last_seen_ms;
use crate::store::inbox::{Inbox, Meta, Turn, meta, set_meta};

impl Inbox {
    /// The stored clock epoch, which is a period in which the wall clock has not jumped. `None` if
    /// it is missing or cannot be read.
    pub(crate) fn clock_epoch(&self) -> Option<String> {
        meta(&self.connection, Meta::ClockEpoch).ok().flatten()
    }

    /// The wall clock at the last heartbeat. `None` if it is missing or cannot be read.
    pub(crate) fn last_heartbeat_ms(&self) -> Option<i64> {
        last_seen_ms(&self.connection).ok().flatten()
    }
}

impl Turn<'_> {
    pub(crate) fn store_clock_epoch(&self, epoch: &str) -> rusqlite::Result<()> {
        set_meta(self, Meta::ClockEpoch, epoch)
    }

    /// When the message was ingested.
    pub(crate) fn taken_at_ms(&self, id: i64) -> rusqlite::Result<i64> {
        self.prepare_cached("SELECT taken_at_ms FROM inbox WHERE id = ?1")?
            .query_row([id], |row| row.lossy(0))
    }
}
