//! Detects schema drift in a SQLite outbox: in its tables, and in the rows of `outbox_meta` that
//! the relay needs.

use std::path::Path;

use rusqlite::{OptionalExtension, Result};

use super::{MESSAGE, OutboxFile, key, read_with_id, shape};
use crate::store::db::migrate::OUTBOX;
use crate::store::db::{DbError, RawText};
use crate::store::outbox::Row;
use crate::store::outbox::drift::{Drift, Kind};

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
        let mut drift = self.inspect_tables(file)?;
        inspect_meta_rows(file, &mut drift)?;
        Ok(drift)
    }

    fn inspect_tables(&mut self, file: &OutboxFile) -> Result<Drift> {
        let sql = "SELECT group_concat(sql) FROM sqlite_schema WHERE tbl_name LIKE 'outbox%'";
        let definitions = file.query_row(sql, [], |row| row.get(0))?;
        let version = file.version()?;

        let current = Some((version, definitions));
        if self.compared != current {
            let versions = version..=OUTBOX.migrations.latest();
            let actual = shape::of(file)?;
            let expected = |version| shape::of(&shape::reference(file.table(), version)?);
            self.tables = Drift::from_closest(versions, &actual, expected)?;
            self.compared = current;
        }
        Ok(self.tables.clone())
    }
}

/// Adds to `drift` what the rows of `outbox_meta` show, unless that table's columns have drifted.
fn inspect_meta_rows(file: &OutboxFile, drift: &mut Drift) -> Result<()> {
    let meta = file.table().rename("outbox_meta");
    let has_drifted_columns = drift
        .objects()
        .any(|object| object.kind == Kind::Column && object.table == meta);
    if has_drifted_columns {
        return Ok(());
    }

    let keys: Vec<RawText> = file
        .prepare("SELECT key FROM outbox_meta")?
        .query_map([], |row| row.get(0))?
        .collect::<Result<_>>()?;

    drift.was_repaired = keys.contains(&"repaired".into());
    for key in ["name", "told"] {
        if !keys.contains(&key.into()) {
            drift.add_missing_row(&meta, key);
        }
    }
    Ok(())
}

/// Opens a file, and compares it with its expected schema.
pub(crate) fn inspect(path: &Path) -> Result<Drift, DbError> {
    OutboxFile::with(path, |file| {
        let snapshot = file.snapshot()?;
        Detector::default().inspect(&snapshot)
    })
}

/// The tables with a foreign key to the outbox that is not `SET NULL`. It is no drift.
pub(crate) fn referring_tables(path: &Path) -> std::result::Result<Vec<String>, DbError> {
    let sql = "SELECT DISTINCT own.name FROM sqlite_schema AS own, pragma_foreign_key_list(own.name) AS key
                WHERE own.type = 'table' AND key.\"table\" = ?1 COLLATE NOCASE AND key.on_delete <> 'SET NULL' ORDER BY 1";

    OutboxFile::with(path, |file| {
        let mut select = file.connection().prepare(sql)?;
        select
            .query_map([file.table().to_string()], |row| row.get(0))?
            .collect()
    })
}

/// The first row with each of these inbox keys, to compare with its message after a repair.
pub(super) fn rows_with_keys(file: &OutboxFile, keys: &[&str]) -> Result<Vec<Row>> {
    let snapshot = file.snapshot()?;
    let mut select = snapshot.prepare(&format!(
        "SELECT id, message_id, {MESSAGE} FROM outbox WHERE dedup_key IN (?1, ?2, ?3) ORDER BY id"
    ))?;

    let mut rows = Vec::new();
    for key in keys {
        let bytes = key::original_bytes(key);
        let text = bytes.as_deref().map(key::as_text);
        let found = select.query_row((key, text, &bytes), read_with_id);
        rows.extend(found.optional()?);
    }
    Ok(rows)
}

/// Records that the queued messages were compared with their rows after a repair.
pub(super) fn acknowledge_repair(file: &OutboxFile) -> Result<()> {
    file.execute_batch("DELETE FROM outbox_meta WHERE key = 'repaired'")
}

#[cfg(test)]
mod tests {
    use onceward_client::TableName;
    use rusqlite::Connection;

    use super::*;
    use crate::store::outbox::sqlite::owner::BIND;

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
