//! A transaction whose `BEGIN` and `COMMIT` are cached statements. rusqlite's own transaction parses
//! them each time, and a lone message has half a dozen transactions.

use std::ops::Deref;

use rusqlite::{Connection, Result, TransactionBehavior};

/// Rolls back if dropped without a commit.
pub(crate) struct Transaction<'a>(&'a Connection);

impl<'a> Transaction<'a> {
    pub(crate) fn begin(connection: &'a Connection, behavior: TransactionBehavior) -> Result<Self> {
        let sql = match behavior {
            TransactionBehavior::Deferred => "BEGIN DEFERRED",
            TransactionBehavior::Exclusive => "BEGIN EXCLUSIVE",
            _ => "BEGIN IMMEDIATE",
        };
        run(connection, sql)?;
        Ok(Self(connection))
    }

    /// Begins a read transaction.
    pub(crate) fn snapshot(connection: &'a Connection) -> Result<Self> {
        Self::begin(connection, TransactionBehavior::Deferred)
    }

    pub(crate) fn commit(&self) -> Result<()> {
        run(self.0, "COMMIT")
    }

    /// Does nothing if the transaction has ended, as SQLite itself ends it after some errors.
    pub(crate) fn rollback(&self) -> Result<()> {
        if self.0.is_autocommit() {
            return Ok(());
        }
        run(self.0, "ROLLBACK")
    }

    /// Undoes everything so far, and takes the write lock again.
    pub(crate) fn restart(&self) -> Result<()> {
        self.rollback()?;
        run(self.0, "BEGIN IMMEDIATE")
    }
}

impl Deref for Transaction<'_> {
    type Target = Connection;

    fn deref(&self) -> &Connection {
        self.0
    }
}

impl Drop for Transaction<'_> {
    fn drop(&mut self) {
        let _ = self.rollback();
    }
}

fn run(connection: &Connection, sql: &str) -> Result<()> {
    connection.prepare_cached(sql)?.execute([])?;
    Ok(())
}
