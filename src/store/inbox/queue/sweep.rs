//! Walks through all PENDING messages, a page at a time, for rules that no index can serve because
//! they depend on the settings.

use rusqlite::params;
use rusqlite::types::Value;

use crate::store::db::Lossy;
use crate::store::inbox::Turn;
use crate::store::inbox::record::age;

/// A place in the index `inbox_due`.
#[derive(Clone, Debug)]
pub(crate) struct SweepPosition([Value; 5]);

impl Default for SweepPosition {
    fn default() -> Self {
        Self([String::new().into(), 0.into(), 0.into(), 0.into(), 0.into()])
    }
}

pub(crate) struct Swept {
    pub(crate) id: i64,
    pub(crate) kind: String,
    /// See [`age::start_ms`].
    pub(crate) age_from_ms: i64,
}

const SELECT: &str =
    "SELECT destination, behind, urgency, due_ms, id, kind, message_id, created_at_ms, not_before_ms
    FROM inbox INDEXED BY inbox_due WHERE status = 'PENDING'";

impl Turn<'_> {
    /// Returns up to `limit` messages after `position`, and advances it. After the last message it
    /// returns to the start.
    pub(crate) fn sweep(
        &self,
        position: &mut SweepPosition,
        limit: usize,
    ) -> rusqlite::Result<Vec<Swept>> {
        // Two queries, because a single range would walk all messages with the same due time on
        // each call.
        let parts = [
            "(destination, behind, urgency, due_ms) = (?1, ?2, ?3, ?4) AND id > ?5 ORDER BY id",
            "(destination, behind, urgency, due_ms) > (?1, ?2, ?3, ?4) AND ?5 NOT NULL ORDER BY destination, behind, urgency, due_ms, id",
        ];

        let mut found = Vec::new();
        for part in parts {
            let mut select = self.prepare_cached(&format!("{SELECT} AND {part}"))?;
            let [destination, behind, urgency, due_ms, id] = &position.0;
            let mut rows = select.query(params![destination, behind, urgency, due_ms, id])?;

            while let Some(row) = rows.next()? {
                position.0 = [
                    row.lossy::<String>(0)?.into(),
                    row.get(1)?,
                    row.get(2)?,
                    row.get(3)?,
                    row.get(4)?,
                ];

                found.push(Swept {
                    id: row.get("id")?,
                    kind: row.lossy("kind")?,
                    age_from_ms: age::start_of_row_ms(
                        self,
                        &row.lossy("message_id")?,
                        row.lossy("created_at_ms")?,
                        row.lossy("not_before_ms")?,
                    )?,
                });

                if found.len() == limit {
                    return Ok(found);
                }
            }
        }

        *position = SweepPosition::default();
        Ok(found)
    }
}
