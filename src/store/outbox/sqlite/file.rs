//! A connection that runs SQL written for the table `outbox` on whatever that table is called in
//! this file.
//!
//! It does not dereference to [`Connection`], so a statement cannot reach an application's own
//! `outbox` by accident.

use std::cell::Cell;
use std::ops::Deref;
use std::path::Path;

use onceward_client::TableName;
use rusqlite::{
    CachedStatement, Connection, OptionalExtension, Params, Result, Row, Statement,
    TransactionBehavior,
};

use crate::store::db::migrate::OUTBOX;
use crate::store::db::side_files::SideFiles;
use crate::store::db::{self, DbError, Transaction, Use};
use crate::store::outbox::follow::files;

/// A connection to an outbox, and the name of its table.
pub(crate) struct OutboxFile {
    connection: Connection,
    table: TableName,
    is_mirror: bool,
    /// The `-wal` and `-shm` that the connection uses. Only [`Self::open`] records them.
    side_files: Option<SideFiles>,
    /// The last value of [`Self::set_durability`].
    durability: Cell<Option<Durability>>,
}

/// Whether a commit must survive a power cut.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Durability {
    /// The commit is synced, together with all earlier commits.
    Synced,
    /// A power cut may undo the commit.
    Unsynced,
}

/// A transaction that dereferences to its file. Dropping it rolls it back.
pub(crate) struct OutboxTransaction<'a> {
    file: &'a OutboxFile,
    transaction: Transaction<'a>,
}

impl OutboxFile {
    pub(crate) fn new(connection: Connection, table: TableName) -> Self {
        Self {
            connection,
            table,
            is_mirror: false,
            side_files: None,
            durability: Cell::new(None),
        }
    }

    /// Opens a file of any supported format version.
    pub(crate) fn open(path: &Path, purpose: Use) -> Result<Self, DbError> {
        let failed = |error| DbError::new(path, error);
        let is_mirror = files::is_mirror(path);

        let mut file = match purpose {
            Use::Own => Self::new(OUTBOX.open(path, purpose)?, TableName::default()),
            // The agent's group may only read a mirror.
            _ if is_mirror && !db::is_writable(path) => {
                Self::new(db::open(path, Use::Reading)?, TableName::default())
            }
            _ => {
                let connection = db::open(path, purpose)?;
                let table = TableName::find(&connection)
                    .map_err(failed)?
                    .unwrap_or_default();
                Self::new(connection, table)
            }
        };

        file.version().map_err(failed)?;
        file.is_mirror = is_mirror;
        file.side_files = Some(SideFiles::of(path));
        Ok(file)
    }

    /// Opens a file as an application would, runs `work`, and closes the file. It is opened for
    /// writing even for a query, so that SQLite can roll back the journal of a crashed application.
    pub(super) fn with<T>(
        path: &Path,
        work: impl FnOnce(&Self) -> Result<T>,
    ) -> std::result::Result<T, DbError> {
        let file = Self::open(path, Use::Application)?;
        work(&file).map_err(|error| DbError::new(path, error))
    }

    pub(crate) fn is_mirror(&self) -> bool {
        self.is_mirror
    }

    /// Whether its `-wal` or `-shm` was deleted or replaced. Other programs no longer see what this
    /// connection writes. Also true if that cannot be told, so that opening it again reports why.
    pub(crate) fn has_lost_side_files(&self) -> bool {
        self.side_files
            .as_ref()
            .is_some_and(|files| files.replaced() != Ok(None))
    }

    /// Applies to the following commits. SQLite cannot cache this statement, so it runs only for a
    /// change.
    pub(crate) fn set_durability(&self, durability: Durability) -> Result<()> {
        if self.durability.take() != Some(durability) {
            self.execute_batch(match durability {
                Durability::Synced => "PRAGMA synchronous = FULL",
                Durability::Unsynced => "PRAGMA synchronous = NORMAL",
            })?;
        }
        self.durability.set(Some(durability));
        Ok(())
    }

    /// Lets `work` change a claimed row's status, which the trigger `outbox_status` forbids to
    /// applications. Call it in a transaction, and roll that back after an error.
    pub(crate) fn as_agent<T>(&self, work: impl FnOnce() -> Result<T>) -> Result<T> {
        self.prepare_cached(
            "INSERT OR REPLACE INTO outbox_meta (key, value) VALUES ('writing', 1)",
        )?
        .execute([])?;

        let done = work()?;

        self.prepare_cached("DELETE FROM outbox_meta WHERE key = 'writing'")?
            .execute([])?;
        Ok(done)
    }

    /// The format version. Fails if this program does not support it.
    pub(crate) fn version(&self) -> Result<u32> {
        let error = match OUTBOX.version_of(&self.connection, &self.table) {
            Ok(version) => return Ok(version),
            Err(error) => error,
        };

        if !db::is_about_the_file(&error) && !self.has_meta_table()? {
            return Ok(1); // the drift check reports the missing table or columns
        }

        // Leave a file that cannot be used as it is.
        db::skip_checkpoint_on_close(&self.connection);
        Err(error)
    }

    /// The text stored under this key in `outbox_meta`.
    pub(super) fn meta(&self, key: &str) -> Result<Option<String>> {
        self.prepare_cached("SELECT value FROM outbox_meta WHERE key = ?1")?
            .query_row([key], |row| row.get(0))
            .optional()
    }

    /// Whether `outbox_meta` exists, with both of its columns.
    pub(super) fn has_meta_table(&self) -> Result<bool> {
        self.has_columns("outbox_meta", &["key", "value"])
    }

    pub(crate) fn try_make_durable(&mut self) -> Result<()> {
        Ok(db::wal::try_make_durable(&mut self.connection)?)
    }

    /// Whether the table exists, and has all of these columns.
    pub(crate) fn has_columns(&self, table: &str, names: &[&str]) -> Result<bool> {
        let mut select =
            self.prepare("SELECT 1 FROM pragma_table_info(?1) WHERE lower(name) = ?2")?;

        for name in names {
            if !select.exists([&*self.table.rename(table), name])? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// A number that changes with the schema, as long as this connection is open.
    pub(crate) fn schema_cookie(&self) -> Result<i64> {
        self.prepare_cached("PRAGMA schema_version")?
            .query_row([], |row| row.get(0))
    }

    pub(crate) fn table(&self) -> &TableName {
        &self.table
    }

    /// The raw connection, which substitutes no table names. For pragmas, and for SQL that already
    /// has the real names.
    pub(crate) fn connection(&self) -> &Connection {
        &self.connection
    }

    pub(crate) fn prepare(&self, sql: &str) -> Result<Statement<'_>> {
        self.connection.prepare(&self.table.rename(sql))
    }

    pub(crate) fn prepare_cached(&self, sql: &str) -> Result<CachedStatement<'_>> {
        self.connection.prepare_cached(&self.table.rename(sql))
    }

    pub(crate) fn execute(&self, sql: &str, values: impl Params) -> Result<usize> {
        self.prepare(sql)?.execute(values)
    }

    pub(crate) fn execute_batch(&self, sql: &str) -> Result<()> {
        self.connection.execute_batch(&self.table.rename(sql))
    }

    pub(crate) fn query_row<T>(
        &self,
        sql: &str,
        values: impl Params,
        read: impl FnOnce(&Row<'_>) -> Result<T>,
    ) -> Result<T> {
        self.prepare(sql)?.query_row(values, read)
    }

    /// Begins a transaction that has the write lock.
    pub(crate) fn write_transaction(&self) -> Result<OutboxTransaction<'_>> {
        self.begin(TransactionBehavior::Immediate)
    }

    fn begin(&self, behavior: TransactionBehavior) -> Result<OutboxTransaction<'_>> {
        Ok(OutboxTransaction {
            file: self,
            transaction: Transaction::begin(&self.connection, behavior)?,
        })
    }

    /// Begins a read transaction.
    pub(crate) fn snapshot(&self) -> Result<OutboxTransaction<'_>> {
        self.begin(TransactionBehavior::Deferred)
    }
}

impl Drop for OutboxFile {
    fn drop(&mut self) {
        let Some(side_files) = &self.side_files else {
            return;
        };

        // The last connection's checkpoint deletes the side files. An application cannot open a
        // mirror without them, and may not create them.
        let keeps_side_files = || self.is_mirror && !side_files.has_lost_wal();
        if !side_files.allow_checkpoint() || keeps_side_files() {
            db::skip_checkpoint_on_close(&self.connection);
        }
    }
}

impl OutboxTransaction<'_> {
    pub(crate) fn commit(self) -> Result<()> {
        self.transaction.commit()
    }
}

impl Deref for OutboxTransaction<'_> {
    type Target = OutboxFile;

    fn deref(&self) -> &OutboxFile {
        self.file
    }
}
