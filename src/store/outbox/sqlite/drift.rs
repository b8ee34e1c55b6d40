//! Detects schema drift in a SQLite outbox.

use std::path::Path;

use rusqlite::types::{ToSqlOutput, ValueRef};
use rusqlite::{OptionalExtension, Result};

use super::{MESSAGE, OutboxFile, key, read, shape};
use crate::store::db::migrate::{INHERITED_DRIFT, OUTBOX};
use crate::store::db::{DbError, RawText, Use};
use crate::store::outbox::drift::{Difference, Drift, Kind};
use crate::store::outbox::{Place, Row};

/// Detects drift, and caches the result: an application's file is reopened and checked for every
/// poll.
#[derive(Default)]
pub(super) struct Detector {
    /// The format version and schema SQL from which `tables` was computed. The SQL itself is
    /// compared, because a replaced file can have the same `PRAGMA schema_version`.
    compared: Option<(u32, RawText)>,
    tables: Drift,
}

impl Detector {
    pub(super) fn inspect(&mut self, file: &OutboxFile) -> Result<Drift> {
        let sql = "SELECT group_concat(sql) FROM sqlite_schema WHERE tbl_name LIKE 'outbox%'";
        let definitions = file.query_row(sql, [], |row| row.get(0))?;
        let version = file.version()?;
        let current = Some((version, definitions));
        if self.compared != current {
            let expected = |version| shape::of(&shape::reference(file.table(), version)?);
            self.tables = Drift::from_closest(
                version..=OUTBOX.migrations.latest(),
                &shape::of(file)?,
                expected,
            )?;
            self.compared = current;
        }
        let mut drift = self.tables.clone();
        let meta = file.table().rename("outbox_meta");
        if !drift
            .objects()
            .any(|object| object.kind == Kind::Column && object.table == meta)
        {
            let keys: Vec<RawText> = file
                .prepare("SELECT key FROM outbox_meta")?
                .query_map([], |row| row.get(0))?
                .collect::<Result<_>>()?;
            drift.was_repaired = keys.contains(&"repaired".into());
            for key in ["name", "told"]
                .into_iter()
                .filter(|key| !keys.contains(&(*key).into()))
            {
                drift.add_missing_row(&meta, key);
            }
            drift.is_tolerated = (drift.version == 1 || keys.contains(&INHERITED_DRIFT.into()))
                && drift
                    .differences
                    .iter()
                    .all(|difference| is_tolerable(file, difference));
        }
        Ok(drift)
    }
}

/// Whether sending is safe despite this difference. The inbox validates and deduplicates every row
/// itself, so the relay needs only the columns, the row ids and the metadata.
fn is_tolerable(file: &OutboxFile, Difference { object, is_missing }: &Difference) -> bool {
    let has_messages = ["outbox", "outbox_conflict"]
        .iter()
        .any(|name| file.table().rename(name) == object.table);
    match object.kind {
        Kind::Index => true,
        Kind::Trigger | Kind::Unique => has_messages,
        Kind::Column => has_messages && !is_missing && object.name != "id",
        Kind::Table | Kind::Row | Kind::View | Kind::Function => false,
    }
}

pub(crate) fn inspect(path: &Path) -> Result<Drift, DbError> {
    let file = OutboxFile::open(path, Use::Application)?;
    file.snapshot()
        .and_then(|file| Detector::default().inspect(&file))
        .map_err(|error| DbError::new(path, error))
}

pub(super) fn rows_with_keys(file: &OutboxFile, keys: &[&str]) -> Result<Vec<Row>> {
    let file = file.snapshot()?;
    let mut select = file.prepare(&format!(
        "SELECT id, message_id, {MESSAGE} FROM outbox WHERE dedup_key IN (?1, ?2, ?3) ORDER BY id"
    ))?;
    keys.iter()
        .filter_map(|key| {
            let bytes = key::original_bytes(key);
            let as_text = bytes
                .as_deref()
                .map(|bytes| ToSqlOutput::Borrowed(ValueRef::Text(bytes)));
            select
                .query_row((key, as_text, &bytes), |row| {
                    read(row, Place::Outbox(row.get("id")?))
                })
                .optional()
                .transpose()
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use onceward_client::TableName;
    use rusqlite::Connection;

    use super::*;
    use crate::store::outbox::sqlite::BIND;

    fn drift_of(file: &OutboxFile) -> String {
        file.execute(BIND, ["shop", "agent"]).expect("bound");
        Detector::default()
            .inspect(file)
            .expect("inspected")
            .to_string()
    }

    #[test]
    fn every_version_is_intact_before_and_after_its_migration() {
        for version in 1..=OUTBOX.migrations.latest() {
            let file = shape::reference(&"sms".parse().expect("valid"), version).expect("created");
            assert_eq!(drift_of(&file), "", "{version}");
            file.execute_batch(&OUTBOX.statements(version, false))
                .expect("migrated");
            assert_eq!(drift_of(&file), "", "{version}");
            let untyped = "SELECT 1 FROM sqlite_schema AS t, pragma_table_info(t.name) AS c WHERE c.type = ''";
            assert_eq!(
                file.prepare(untyped)
                    .and_then(|mut select| select.exists([])),
                Ok(false)
            );
            file.execute_batch("DELETE FROM outbox_meta")
                .expect("deleted");
            assert_eq!(drift_of(&file), "", "{version}");
        }
    }

    #[test]
    fn only_changes_of_meaning_are_drift() {
        let key = "TEXT NOT NULL UNIQUE";
        for (old, new, then, expected) in [
            (
                key,
                "varchar(200) not null",
                "CREATE UNIQUE INDEX mine ON outbox (dedup_key)",
                "",
            ),
            (
                "INTEGER PRIMARY KEY",
                "integer PRIMARY KEY AUTOINCREMENT NOT NULL",
                "",
                "",
            ),
            ("INTEGER DEFAULT 5", "bigint DEFAULT ('5')", "", ""),
            (
                "DELETE ON outbox\n",
                "delete on `Outbox` FOR EACH ROW ",
                "",
                "",
            ),
            (
                "",
                "",
                "ALTER TABLE outbox ADD tenant; CREATE INDEX outbox_mine ON outbox (tenant)",
                "",
            ),
            (
                key,
                "TEXT NOT NULL",
                "",
                "missing UNIQUE on outbox.dedup_key",
            ),
            (
                key,
                "TEXT NOT NULL UNIQUE COLLATE NOCASE",
                "",
                "missing UNIQUE on outbox.dedup_key",
            ),
            (
                "INTEGER PRIMARY KEY",
                "BIGINT PRIMARY KEY",
                "",
                "changed column outbox.id",
            ),
            (
                "DEFAULT 'PENDING'",
                "DEFAULT 'pending'",
                "",
                "changed column outbox.status",
            ),
            (
                "recipient     TEXT",
                "recipient NUMERIC",
                "",
                "changed column outbox.recipient",
            ),
            (
                "SELECT RAISE(IGNORE);",
                "",
                "",
                "changed trigger outbox_same_key",
            ),
            (
                "",
                "",
                "DROP TABLE outbox_conflict",
                "missing table outbox_conflict",
            ),
        ] {
            let file = OutboxFile::new(
                Connection::open_in_memory().expect("opened"),
                TableName::default(),
            );
            let schema = file.table().schema();
            assert!(schema.contains(old), "{old}");
            file.execute_batch(&(schema.replacen(old, new, 1) + then))
                .expect("created");
            assert_eq!(drift_of(&file), expected, "{new}{then}");
        }
    }
}
