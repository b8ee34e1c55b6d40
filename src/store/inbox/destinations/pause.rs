//! Pauses and resumes a destination. Each is audited in the same turn.

use rusqlite::params;

use crate::store::inbox::shared::pauses::LastPause;
use crate::store::inbox::{By, Turn};

impl Turn<'_> {
    /// Pauses a destination, or all of them with `ALL`.
    pub fn pause(&self, name: &str, by: &By) -> rusqlite::Result<()> {
        self.prepare_cached(
            "INSERT INTO destination (name, paused_at_ms, paused_note) VALUES (?1, ?2, ?3)
             ON CONFLICT (name) DO UPDATE SET paused_at_ms = coalesce(paused_at_ms, ?2), paused_note = coalesce(?3, paused_note)",
        )?
        .execute(params![name, self.now_ms, by.note])?;

        self.note_pause(name, LastPause::Local(self.now_ms))?;
        self.audit(by, name, None, None)
    }

    /// Ends a pause. False if there was none.
    pub fn resume(&self, name: &str, by: &By) -> rusqlite::Result<bool> {
        let ended = self
            .prepare_cached(
                "UPDATE destination SET paused_at_ms = NULL, paused_note = NULL WHERE name = ?1 AND paused_at_ms IS NOT NULL",
            )?
            .execute([name])?;

        if ended == 1 {
            self.audit(by, name, None, None)?;
        }
        Ok(ended == 1)
    }
}
