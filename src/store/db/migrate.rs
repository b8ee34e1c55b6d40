//! Format versions, and the migrations between them: one append-only list per store.
//!
//! Version 1 is release 0.1.0, and each entry of a list leads to the next version. To change a
//! schema, append a file to its list and make the same change in `schema.sql` or
//! `schema.postgres.sql`.
//!
//! # Invariants
//!
//! - **Released migrations never change.**
//! - **A SQLite file is migrated in one transaction,** so a crash leaves it at its former version.
//! - **A file of an unknown version is refused before anything is written to it.**

pub(crate) mod views;

use std::path::Path;

use onceward_client::TableName;
use ring::hmac;
use rusqlite::functions::FunctionFlags;
use rusqlite::{Connection, OptionalExtension, TransactionBehavior};

use super::{DbError, Use};
use crate::base::{kill, systemd};
use crate::model::mark::{self, Digest};

/// `inbox.db`.
pub(crate) const INBOX: Store = Store {
    meta_table: "meta",
    unmarked_version: None,
    has_views: true,
    migrations: Migrations(&[
        include_str!("migrations/inbox/0002_doubt.sql"),
        include_str!("migrations/inbox/0003_opt_outs.sql"),
        include_str!("migrations/inbox/0004_events.sql"),
        include_str!("migrations/inbox/0005_rendered.sql"),
        include_str!("migrations/inbox/0006_limits.sql"),
        include_str!("migrations/inbox/0007_requests.sql"),
        include_str!("migrations/inbox/0008_vendor_reports.sql"),
        include_str!("migrations/inbox/0009_logins.sql"),
        include_str!("migrations/inbox/0010_wiped_opt_outs.sql"),
        include_str!("migrations/inbox/0011_doubt_cause.sql"),
        include_str!("migrations/inbox/0012_inspection.sql"),
        include_str!("migrations/inbox/0013_outages.sql"),
        include_str!("migrations/inbox/0014_sheet_rows.sql"),
        include_str!("migrations/inbox/0015_no_result.sql"),
        include_str!("migrations/inbox/0016_conditions_without_lists.sql"),
        include_str!("migrations/inbox/0017_followed_sources.sql"),
        DECLARED_STATE,
        include_str!("migrations/inbox/0019_appointments.sql"),
        include_str!("migrations/inbox/0020_former_rows.sql"),
        include_str!("migrations/inbox/0021_unused_input.sql"),
        include_str!("migrations/inbox/0022_jobs.sql"),
        include_str!("migrations/inbox/0023_marks.sql"),
        include_str!("migrations/inbox/0024_derived_messages.sql"),
        include_str!("migrations/inbox/0025_job_runs.sql"),
        include_str!("migrations/inbox/0026_numbers_and_replacements.sql"),
        include_str!("migrations/inbox/0027_job_refusals.sql"),
    ]),
};

pub(crate) const DECLARED_STATE: &str = include_str!("migrations/inbox/0018_declared_state.sql");

/// `outbox.db`, and the same tables in an application's file. The relay must keep working with
/// every version.
pub(crate) const OUTBOX: Store = Store {
    meta_table: "outbox_meta",
    // A framework may recreate the tables from a schema dump, without the row that holds the
    // version. Release 0.1.0 accepts such files.
    unmarked_version: Some(1),
    has_views: false,
    migrations: Migrations(&[
        include_str!("migrations/outbox/0002_conflict_index.sql"),
        SUPPRESS_LOG,
        include_str!("migrations/outbox/0004_requests.sql"),
        include_str!("migrations/outbox/0005_column_types.sql"),
        include_str!("migrations/outbox/0006_priority.sql"),
        include_str!("migrations/outbox/0007_status_guard.sql"),
        include_str!("migrations/outbox/0008_repeats.sql"),
    ]),
};

/// Version 1 of each kind of outbox, for drift detection.
pub(crate) const OUTBOX_INITIAL: &str = include_str!("migrations/outbox/0001_initial.sql");
pub(crate) const POSTGRES_INITIAL: &str = include_str!("migrations/postgres/0001_initial.sql");

/// The migration that adds the log of opt-outs. It applies only to `outbox.db`, because
/// applications' files have no opt-outs. Running it again repairs the triggers.
pub(crate) const SUPPRESS_LOG: &str = include_str!("migrations/outbox/0003_suppress_log.sql");

/// The migrations of the shared outbox. The relay must keep working with every version. Agents of
/// release 0.2.0 or later stop at a version that they do not know, so each migration of a later
/// release begins as that to version 6 does, and fails while an older agent runs.
pub(crate) const POSTGRES: Migrations = Migrations(&[
    include_str!("migrations/postgres/0002_schema_version.sql"),
    include_str!("migrations/postgres/0003_requests.sql"),
    include_str!("migrations/postgres/0004_orm_inserts.sql"),
    include_str!("migrations/postgres/0005_pauses_and_reports.sql"),
    include_str!("migrations/postgres/0006_repeats.sql"),
]);

/// The SQL of a store's migrations. The first entry leads to version 2.
pub(crate) struct Migrations(&'static [&'static str]);

impl Migrations {
    pub(crate) fn latest(&self) -> u32 {
        self.0.len() as u32 + 1
    }

    /// The migrations that follow `version`, each with the version that it leads to.
    pub(crate) fn after(&self, version: u32) -> impl Iterator<Item = (u32, &'static str)> {
        (2..)
            .zip(self.0.iter().copied())
            .filter(move |(next, _)| *next > version)
    }

    /// Parses a stored version, and refuses one that this program does not know.
    pub(crate) fn supported(&self, stored: Option<&str>) -> Result<u32, String> {
        let latest = self.latest();
        match stored.and_then(|text| text.parse().ok()) {
            None | Some(0) => Err(super::damage::NO_VERSION.into()),
            Some(version) if version > latest => Err(format!(
                "has format version {version}, but this program supports versions up to {latest}. Install a newer Onceward"
            )),
            Some(version) => Ok(version),
        }
    }
}

/// A kind of SQLite database.
pub(crate) struct Store {
    /// The table that holds the version, under the key `schema`. `PRAGMA user_version` is left to
    /// the application.
    meta_table: &'static str,
    /// The version of a file that stores none. If `None`, such a file is refused.
    unmarked_version: Option<u32>,
    /// Whether it has the views of the part "inbox". See `migrate/views.rs`.
    has_views: bool,
    pub(crate) migrations: Migrations,
}

impl Store {
    /// Opens a file of any supported version. Any other file is refused before anything is written
    /// to it.
    pub(crate) fn open(&self, path: &Path, purpose: Use) -> Result<Connection, DbError> {
        // `Use::Own` sets the journal mode, which is a write. So that step follows the check.
        let first_purpose = match purpose {
            Use::Own => Use::Application,
            other => other,
        };
        let connection = super::open(path, first_purpose)?;
        self.check(&connection, path)?;

        if purpose == Use::Own {
            super::prepare_own(&connection).map_err(|error| DbError::new(path, error))?;
        }
        Ok(connection)
    }

    /// Like [`Self::version`], but after an error, closing the connection leaves the file and its
    /// WAL untouched.
    pub(crate) fn check(&self, connection: &Connection, path: &Path) -> Result<u32, DbError> {
        self.version(connection).map_err(|error| {
            super::skip_checkpoint_on_close(connection);
            DbError::new(path, error)
        })
    }

    /// The database's format version. Fails if this program does not support it.
    pub(crate) fn version(&self, connection: &Connection) -> rusqlite::Result<u32> {
        self.version_of(connection, &TableName::default())
    }

    /// Like [`Self::version`], for a renamed outbox.
    pub(crate) fn version_of(
        &self,
        connection: &Connection,
        table: &TableName,
    ) -> rusqlite::Result<u32> {
        let sql = format!(
            "SELECT CAST(value AS TEXT) FROM {} WHERE key = 'schema'",
            table.rename(self.meta_table)
        );
        let stored: Option<Option<String>> = connection
            .prepare_cached(&sql)?
            .query_row([], |row| row.get(0))
            .optional()?;

        if stored.is_none()
            && let Some(version) = self.unmarked_version
        {
            return Ok(version);
        }
        let stored = stored.flatten();
        self.migrations
            .supported(stored.as_deref())
            .map_err(super::other)
    }

    /// Stores the latest format version in a file that was recovered from a damaged database,
    /// unless the file already has a version.
    pub(crate) fn assume_latest(&self, connection: &Connection) -> rusqlite::Result<()> {
        let sql = format!(
            "INSERT OR IGNORE INTO {} (key, value) VALUES ('schema', ?1)",
            self.meta_table
        );
        connection.execute(&sql, [self.migrations.latest()])?;
        Ok(())
    }

    /// The SQL that migrates from `version` to the latest version. If run on a newer file, it does
    /// not lower the stored version.
    pub(crate) fn statements(&self, version: u32, has_opt_outs: bool) -> String {
        self.statements_between(version, self.migrations.latest(), has_opt_outs)
    }

    /// The SQL that migrates from `version` to `target`, and stores each version on the way.
    pub(crate) fn statements_between(
        &self,
        version: u32,
        target: u32,
        has_opt_outs: bool,
    ) -> String {
        let table = self.meta_table;

        let mut statements = String::new();
        for (next, sql) in self.migrations.after(version) {
            if next > target {
                break;
            }
            let is_skipped = sql == SUPPRESS_LOG && !has_opt_outs;
            let sql = if is_skipped { "" } else { sql };
            statements += &format!(
                "{sql}INSERT INTO {table} (key, value) VALUES ('schema', {next})\n  \
                 ON CONFLICT (key) DO UPDATE SET value = {next} WHERE CAST(value AS INTEGER) < {next};\n"
            );
        }
        statements
    }

    /// Applies all pending migrations in one transaction. Returns the previous version.
    pub(crate) fn migrate(&self, connection: &mut Connection, path: &Path) -> Result<u32, DbError> {
        let version = self.check(connection, path)?;
        let latest = self.migrations.latest();
        if version == latest {
            return Ok(version);
        }

        let activity = format!(
            "migrating {} from format version {version} to {latest}",
            path.display()
        );
        log::info!("{activity}");
        let Err(error) = systemd::extending_timeout(&activity, || self.apply_pending(connection))
        else {
            return Ok(version);
        };

        match DbError::new(path, error) {
            DbError::Sqlite { source, .. } => {
                let why = format!(
                    "the migration to format version {latest} failed: {source}. No data is lost: fix the cause and try again"
                );
                Err(DbError::unusable(path, why))
            }
            other => Err(other),
        }
    }

    fn apply_pending(&self, connection: &mut Connection) -> rusqlite::Result<()> {
        define_digest(connection, "digest_of_name", mark::name_digest)?;
        define_digest(connection, "digest_of_key", mark::key_digest)?;

        let tx = connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
        // Another process may have migrated the file before we had the lock.
        let version = self.version(&tx)?;
        let has_opt_outs = self.has_opt_outs(&tx)?;
        tx.execute_batch(&self.statements(version, has_opt_outs))?;
        self.revise_views(&tx)?;

        kill::point("migrate-before-commit").map_err(|_| super::simulated_disk_full())?;
        tx.commit()?;
        kill::point("migrate-after-commit").map_err(|_| super::simulated_disk_full())
    }

    /// Whether the file is `outbox.db`. It is recognised by a key, not by its table `suppress`: an
    /// application may have its own table of that name.
    fn has_opt_outs(&self, connection: &Connection) -> rusqlite::Result<bool> {
        let sql = format!("SELECT 1 FROM {} WHERE key = 'opt_outs'", self.meta_table);
        connection.prepare(&sql)?.exists([])
    }
}

/// Defines a SQL function that the migration to inbox format 23 calls with a batch's secret and a
/// text.
fn define_digest(
    connection: &Connection,
    name: &str,
    digest: fn(&hmac::Key, &str) -> Digest,
) -> rusqlite::Result<()> {
    connection.create_scalar_function(name, 2, FunctionFlags::SQLITE_UTF8, move |call| {
        let Ok(secret) = call.get_raw(0).as_str() else {
            return Ok(None);
        };
        let Ok(text) = call.get_raw(1).as_str() else {
            return Ok(None);
        };

        let key = hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes());
        Ok(Some(digest(&key, text)))
    })
}
