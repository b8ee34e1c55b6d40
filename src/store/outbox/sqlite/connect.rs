//! Opens, checks and closes the relay's connection.
//!
//! The file is opened on demand and closed after any error, so the next use repeats every check. An
//! application's file is also closed before each wait: if a backup were copied over the file, a
//! connection that had stayed open would corrupt the restored data.

use rusqlite::Connection;

use super::{OutboxFile, Role, SqliteOutbox, check_owner};
use crate::base::clock;
use crate::store::db::{self, DbError, FilePlace, Use};
use crate::store::outbox::follow;

impl SqliteOutbox {
    /// Runs `work` on the open file, and closes the file after an error.
    pub(super) fn with<T>(
        &mut self,
        work: impl FnOnce(&OutboxFile) -> rusqlite::Result<T>,
    ) -> Result<T, DbError> {
        self.connect()?;
        self.with_connected(work)
    }

    /// Like [`Self::with`], for a caller that has just called [`Self::connect`].
    pub(super) fn with_connected<T>(
        &mut self,
        work: impl FnOnce(&OutboxFile) -> rusqlite::Result<T>,
    ) -> Result<T, DbError> {
        let Some(file) = &mut self.connection else {
            let why = format!("its schema has drifted: {}", self.drift);
            return Err(DbError::unusable(&self.source.path, why));
        };

        let result = rewrite_doubtful_wal(file, &mut self.wal_in_doubt).and_then(|()| work(file));
        if result.is_err() {
            self.close();
        }
        result.map_err(|error| DbError::new(&self.source.path, error))
    }

    /// Opens the file unless it is open, and checks its schema and its owner. If the schema has
    /// drifted too far, this succeeds but leaves the file closed.
    pub(super) fn connect(&mut self) -> Result<(), DbError> {
        if let Some(file) = &self.connection
            && !file.has_lost_side_files()
        {
            return Ok(());
        }
        self.close();

        let path = &self.source.path;
        let failed = |error| DbError::new(path, error);
        if let Some(place) = &self.place {
            place.require()?;
        }
        let purpose = match self.role {
            Role::Own | Role::Mirror => Use::Own,
            Role::Application => Use::Application,
        };
        let file = OutboxFile::open(path, purpose)?;

        let snapshot = file.snapshot().map_err(failed)?;
        self.schema_cookie = snapshot.schema_cookie().map_err(failed)?;
        self.drift = self.detector.inspect(&snapshot).map_err(failed)?;
        if self.drift.stops_sending() {
            return Ok(());
        }
        check_owner(&snapshot, &self.source, &self.agent)?;
        self.has_unread_log = self.role == Role::Application && has_log_rows(&snapshot);
        drop(snapshot);

        keep_wal_short(file.connection()).map_err(failed)?;
        if self.role == Role::Own {
            self.place = Some(FilePlace::of(path));
        }
        self.connection = Some(file);
        self.wal_in_doubt = self.role.is_ours();
        if self.role != Role::Mirror {
            self.pace.reconnected(clock::mono());
        }
        Ok(())
    }

    /// Closes the file until its next use.
    pub(crate) fn close(&mut self) {
        self.connection = None;
    }

    /// Closes the file if its schema has changed, so that [`Self::connect`] inspects it again.
    pub(super) fn close_if_schema_changed(&mut self) -> Result<(), DbError> {
        if self.connection.is_none() {
            return Ok(());
        }

        let schema_cookie = self.with(OutboxFile::schema_cookie)?;
        if schema_cookie != self.schema_cookie {
            self.close();
        }
        Ok(())
    }
}

/// Makes the WAL durable if it is in doubt, and then clears the flag.
fn rewrite_doubtful_wal(file: &mut OutboxFile, is_in_doubt: &mut bool) -> rusqlite::Result<()> {
    if !*is_in_doubt {
        return Ok(());
    }

    match file.try_make_durable() {
        Ok(()) => *is_in_doubt = false,
        // An application holds the lock, so rewrite the WAL at a later use. The relay can go on,
        // because it is the inbox, not this file, that prevents a second send.
        Err(error) if db::is_busy(&error) => {}
        Err(error) => return Err(error),
    }
    Ok(())
}

/// Whether the file has rows in the table that a followed source would read.
fn has_log_rows(file: &OutboxFile) -> bool {
    file.prepare(&format!("SELECT 1 FROM {}", follow::TABLE))
        .is_ok_and(|mut select| select.exists([]) == Ok(true))
}

/// Makes the relay's connection checkpoint the WAL early. The relay writes most of the WAL, and
/// otherwise an application's commit would have to run the checkpoint.
fn keep_wal_short(connection: &Connection) -> rusqlite::Result<()> {
    connection.query_row("PRAGMA wal_autocheckpoint = 500", [], |_| Ok(()))
}
