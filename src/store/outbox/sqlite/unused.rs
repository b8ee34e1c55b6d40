//! Stores notes about unused input in `outbox_meta`, until the agent moves them to the inbox. A
//! mirror adds a note in the commit that copies the row, and a command adds one to `outbox.db`
//! while no agent runs.

use rusqlite::{Connection, Result};
use serde::{Deserialize, Serialize};

use crate::model::fingerprint;
use crate::model::unused::{KEPT_MAX, UnusedInput};
use crate::store::db::Lossy;

const IS_NOTE: &str = "key > 'unused:' AND key < 'unused;'";

/// One piece of unused input.
#[derive(Serialize, Deserialize)]
pub(crate) struct Note {
    pub(crate) input: UnusedInput,
    /// The kind of a row that repeats a message. Its route may allow that.
    pub(crate) repeated_kind: Option<String>,
}

/// The result of one read of all notes.
pub(crate) struct Notes {
    /// The notes that could be parsed, oldest first.
    pub(crate) notes: Vec<Note>,
    /// The keys of all notes, including damaged ones.
    keys: Vec<String>,
}

/// Adds a note, and deletes the oldest one if there are more than [`KEPT_MAX`].
pub(crate) fn add(outbox: &Connection, note: &Note) -> Result<()> {
    let key = format!(
        "unused:{:016}:{}",
        note.input.at_ms,
        fingerprint::random::<8>()
    );
    outbox
        .prepare_cached("INSERT INTO outbox_meta (key, value) VALUES (?1, ?2)")?
        .execute([key, serde_json::json!(note).to_string()])?;

    let oldest = format!(
        "SELECT key FROM outbox_meta WHERE {IS_NOTE} ORDER BY key DESC LIMIT 1 OFFSET {KEPT_MAX}"
    );
    outbox
        .prepare_cached(&format!("DELETE FROM outbox_meta WHERE key = ({oldest})"))?
        .execute([])?;
    Ok(())
}

/// Deletes the notes about the input with this key.
pub(crate) fn delete_of_key(outbox: &Connection, key: &str) -> Result<()> {
    let is_its = "iif(json_valid(value), value ->> '$.input.dedup_key' = ?1, 0)";
    outbox
        .execute(
            &format!("DELETE FROM outbox_meta WHERE {IS_NOTE} AND {is_its}"),
            [key],
        )
        .map(drop)
}

impl Notes {
    pub(crate) fn read(outbox: &Connection) -> Result<Self> {
        let mut select = outbox.prepare_cached(&format!(
            "SELECT key, value FROM outbox_meta WHERE {IS_NOTE} ORDER BY key"
        ))?;
        let mut rows = select.query([])?;

        let mut notes = Vec::new();
        let mut keys = Vec::new();
        while let Some(row) = rows.next()? {
            keys.push(row.lossy("key")?);
            let json: String = row.lossy("value")?;
            if let Ok(note) = serde_json::from_str(&json) {
                notes.push(note);
            }
        }
        Ok(Self { notes, keys })
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }

    /// Deletes the notes that were read, and leaves any that were added since.
    pub(crate) fn delete(self, outbox: &Connection) -> Result<()> {
        let keys = serde_json::Value::from(self.keys).to_string();
        outbox.execute(
            "DELETE FROM outbox_meta WHERE key IN (SELECT value FROM json_each(?1))",
            [keys],
        )?;
        Ok(())
    }
}
