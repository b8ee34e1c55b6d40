//! Migrates or repairs a SQLite outbox. `onceward migrate` runs exactly what `--sql` prints.
//!
//! An intact file gets the numbered migrations. Any other gets a repair (`repair.rs`), which leads
//! straight to the latest format. A migration commits only if the result has no drift.

use std::path::Path;

use onceward_client::TableName;
use rusqlite::Result;

use super::drift::Detector;
use super::{OutboxFile, install, key, repair, shape};
use crate::base::kill;
use crate::store::db::migrate::OUTBOX;
use crate::store::db::sql_text::quote_literal;
use crate::store::db::{self, DbError, Use};
use crate::store::outbox::OWN;
use crate::store::outbox::drift::Drift;

/// With foreign keys on, rebuilding a table would delete the application's rows that refer to it.
const NO_CASCADE: &str = "PRAGMA foreign_keys = OFF;\n";

/// The migration to this version recreates `outbox_conflict` and `outbox_meta`.
const COLUMN_TYPES_VERSION: u32 = 5;

/// A file to migrate, with the metadata to restore if the file has lost it.
pub(crate) struct Migration<'a> {
    pub(crate) path: &'a Path,
    pub(crate) source: &'a str,
    pub(crate) agent: &'a str,
    pub(crate) table: TableName,
    /// Whether the inbox has a message with this key.
    pub(crate) is_known: &'a dyn Fn(&str) -> Result<bool>,
}

impl Migration<'_> {
    /// The SQL that migrates or repairs the file. Empty if there is nothing to do.
    pub(crate) fn script(&self) -> Result<String, DbError> {
        let (_, statements) = self.with_file(|file| self.plan(&*file.snapshot()?))?;
        if statements.is_empty() {
            return Ok(statements);
        }

        Ok(format!(
            "{NO_CASCADE}BEGIN IMMEDIATE;\n{statements}COMMIT;\n"
        ))
    }

    /// Applies the script in one transaction. Returns the previous version and what was repaired.
    pub(crate) fn run(&self) -> Result<Drift, DbError> {
        self.with_file(|file| {
            let (drift, statements) = self.plan(&*file.snapshot()?)?;
            if statements.is_empty() {
                return Ok(drift);
            }

            file.execute_batch(NO_CASCADE)?;
            let tx = file.write_transaction()?;
            // Another process may have changed the file before we had the lock.
            let (drift, statements) = self.plan(&tx)?;
            tx.connection()
                .execute_batch(&statements)
                .map_err(explain)?;

            let remaining = Detector::default().inspect(&tx)?;
            if !remaining.is_empty() {
                return Err(explain(db::other(remaining.to_string())));
            }

            kill::point("migrate-before-commit").map_err(|_| db::simulated_disk_full())?;
            tx.commit()?;
            kill::point("migrate-after-commit").map_err(|_| db::simulated_disk_full())?;
            Ok(drift)
        })
    }

    /// Opens the file without checking its version. If it has lost its outbox, `self.table` names
    /// the one to create.
    fn with_file<T>(&self, work: impl FnOnce(&OutboxFile) -> Result<T>) -> Result<T, DbError> {
        let failed = |error| DbError::new(self.path, error);
        let connection = db::open(self.path, Use::Application)?;
        let found = TableName::find(&connection).map_err(failed)?;
        let table = found.unwrap_or_else(|| self.table.clone());

        let result = work(&OutboxFile::new(connection, table));
        result.map_err(failed)
    }

    /// The file's drift, and the statements that bring it to the latest format.
    fn plan(&self, file: &OutboxFile) -> Result<(Drift, String)> {
        let drift = Detector::default().inspect(file)?;
        let is_intact = drift.is_empty() && drift.version == file.version()?;
        if is_intact && !self.would_drop_additions(file, drift.version)? {
            let has_opt_outs = self.source == OWN;
            let statements = OUTBOX.statements(drift.version, has_opt_outs);
            return Ok((drift, file.table().rename(&statements).into_owned()));
        }

        if !install::has_outbox(file)? {
            install::check_names_are_free(file)?;
        }
        let statements = repair::statements(file)? + &self.meta_rows(file, &drift)?;
        Ok((drift, statements))
    }

    /// Whether the numbered migrations would drop a column, index or trigger of the application. A
    /// repair keeps them.
    fn would_drop_additions(&self, file: &OutboxFile, version: u32) -> Result<bool> {
        if self.source == OWN || version >= COLUMN_TYPES_VERSION {
            return Ok(false);
        }

        let ours = shape::of(&shape::reference(file.table(), version)?)?;
        let recreated =
            ["outbox_conflict", "outbox_meta"].map(|name| file.table().rename(name).into_owned());

        Ok(shape::of(file)?
            .keys()
            .any(|object| recreated.contains(&object.table) && !ours.contains_key(object)))
    }

    /// The statements that restore the rows of `outbox_meta` after a repair.
    fn meta_rows(&self, file: &OutboxFile, drift: &Drift) -> Result<String> {
        let mut rows = format!("('told', 0), ('name', {})", quote_literal(self.source));
        if self.may_become_owner(file)? {
            rows += &format!(", ('served_by', {})", quote_literal(self.agent));
        }
        if drift.stops_sending() {
            rows += ", ('repaired', 1)";
        }

        let table = file.table();
        let latest = OUTBOX.migrations.latest();
        Ok(format!(
            "INSERT OR IGNORE INTO {table}_meta (key, value) VALUES {rows};\n\
             INSERT OR REPLACE INTO {table}_meta (key, value) VALUES ('schema', {latest});\n\
             UPDATE {table}_meta SET value = CAST(value AS INTEGER) WHERE key = 'told';\n\
             UPDATE {table}_meta SET value = CAST(value AS TEXT) WHERE key = 'name';\n"
        ))
    }

    /// Whether the migration may make this agent the owner: the file has none, and the inbox knows
    /// every claimed key. Otherwise only `adopt` may change the owner.
    fn may_become_owner(&self, file: &OutboxFile) -> Result<bool> {
        if file.has_meta_table()? && file.meta("served_by")?.is_some() {
            return Ok(false);
        }

        for key in claimed_keys(file)? {
            if !(self.is_known)(&key)? {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

/// The keys of the rows that some agent has claimed and not finished.
pub(super) fn claimed_keys(file: &OutboxFile) -> Result<Vec<String>> {
    if !file.has_columns("outbox", &["dedup_key", "status"])? {
        return Ok(Vec::new());
    }

    file.prepare("SELECT dedup_key FROM outbox WHERE status IN ('PUBLISHING', 'PUBLISHED')")?
        .query_map([], |row| Ok(key::read(row.get_ref(0)?).unwrap_or_default()))?
        .collect()
}

/// Rewords a migration error for the operator, without the SQL that SQLite quotes in it.
fn explain(error: rusqlite::Error) -> rusqlite::Error {
    let cause = match error {
        rusqlite::Error::SqlInputError { msg, .. } => msg,
        error if db::is_busy(&error) => return error,
        error => error.to_string(),
    };

    db::other(format!(
        "the migration failed: {cause}. No data is lost: fix the cause and try again. --sql prints its statements"
    ))
}
