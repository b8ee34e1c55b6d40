//! Unused input on its way to the inbox. A mirror notes it in the commit that copies the row, and a
//! command notes it in `outbox.db` while no agent runs.

use rusqlite::{Connection, Result};
use serde::{Deserialize, Serialize};

use crate::model::fingerprint;
use crate::model::unused::{KEPT_MAX, UnusedInput};
use crate::store::db::Lossy;

const IS_NOTE: &str = "key > 'unused:' AND key < 'unused;'";

#[derive(Serialize, Deserialize)]
pub(crate) struct Note {
    pub(crate) input: UnusedInput,
    /// Of a row that repeats a message. Its route may allow that.
    pub(crate) repeated_kind: Option<String>,
}

/// What one read has found.
pub(crate) struct Notes {
    /// The oldest comes first.
    pub(crate) notes: Vec<Note>,
    keys: Vec<String>,
}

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
        .execute([])
        .map(drop)
}

impl Notes {
    pub(crate) fn read(outbox: &Connection) -> Result<Self> {
        let mut found = Self {
            notes: Vec::new(),
            keys: Vec::new(),
        };
        let mut select = outbox.prepare_cached(&format!(
            "SELECT key, value FROM outbox_meta WHERE {IS_NOTE} ORDER BY key"
        ))?;
        let mut rows = select.query([])?;
        while let Some(row) = rows.next()? {
            found.keys.push(row.lossy("key")?);
            found
                .notes
                .extend(serde_json::from_str(&row.lossy::<String>("value")?).ok());
        }
        Ok(found)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }

    pub(crate) fn delete(self, outbox: &Connection) -> Result<()> {
        let keys = serde_json::Value::from(self.keys).to_string();
        outbox
            .execute(
                "DELETE FROM outbox_meta WHERE key IN (SELECT value FROM json_each(?1))",
                [keys],
            )
            .map(drop)
    }
}
