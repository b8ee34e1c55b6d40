//! Changes the text of an inbox's view without a format version, which would prevent a downgrade.
//! Such a view must keep its columns in their order, and read only what the current format has.
//!
//! A migration revises the views in its transaction. Any other file must open without a write, as on a
//! full disk, so the dispatcher's first turn revises them.

use rusqlite::Connection;

use super::Store;
use crate::store::db;

/// The SELECT statement of a view, cut out of `schema.sql`.
pub(crate) fn select_of(view: &str) -> &'static str {
    let (_, rest) = db::schema("inbox")
        .split_once(&format!("CREATE VIEW {view} AS"))
        .expect("schema.sql has the view");
    rest.split_once(";\n").map_or(rest, |(select, _)| select)
}

/// The names of all views in `schema.sql`.
fn names() -> impl Iterator<Item = &'static str> {
    db::schema("inbox")
        .lines()
        .filter_map(|line| line.strip_prefix("CREATE VIEW ")?.strip_suffix(" AS"))
}

impl Store {
    /// Replaces the stored views that have another text. Call this in a transaction.
    pub(crate) fn revise_views(&self, connection: &Connection) -> rusqlite::Result<()> {
        if !self.has_views {
            return Ok(());
        }

        for view in names() {
            let create = format!("CREATE VIEW {view} AS{}", select_of(view));
            let is_current = connection
                .prepare("SELECT 1 FROM sqlite_schema WHERE sql = ?1")?
                .exists([&create])?;
            if !is_current {
                connection.execute_batch(&format!("DROP VIEW IF EXISTS {view}; {create}"))?;
            }
        }
        Ok(())
    }
}
