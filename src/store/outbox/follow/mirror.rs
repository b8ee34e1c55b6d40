//! Creates and opens a mirror, and keeps its cursor and its record of the log's rows.

use std::fs::{DirBuilder, File, Permissions};
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::Path;
use std::sync::{Mutex, PoisonError};

use rusqlite::config::DbConfig;
use rusqlite::{Connection, OptionalExtension, Transaction, TransactionBehavior};

use super::cursor::{Cursor, Missed, application_time_ms};
use super::{ANCHORS, Existing, Log, LogRow, Review, files};
use crate::base::clock;
use crate::model::reason::ReasonCode;
use crate::store::db::migrate::OUTBOX;
use crate::store::db::{self, DbError, FilePlace, Use};
use crate::store::outbox::Source;
use crate::store::outbox::sqlite::{self, Durability, OutboxFile};

/// Serializes the creation of mirrors, which a relay, `adopt` and `source add` can each attempt.
static CREATING: Mutex<()> = Mutex::new(());

/// A connection to a mirror, for copying. The relay claims rows through another one.
pub(crate) struct Mirror {
    pub(super) source: Source,
    file: OutboxFile,
    place: FilePlace,
    /// The last key that retention has looked at.
    retention_cursor: String,
}

/// Whether a log is the one that a mirror has read.
#[derive(PartialEq, Eq)]
pub(crate) enum Kinship {
    Same,
    Other,
    /// The log has none of the rows that could tell.
    Unknown,
}

impl Mirror {
    /// Creates the file unless it exists. It appears only once `fill` has succeeded.
    pub(crate) fn create(
        source: &Source,
        agent: &str,
        review: Review,
        fill: impl FnOnce(&mut Self) -> Result<(), DbError>,
    ) -> Result<(), DbError> {
        let _alone = CREATING.lock().unwrap_or_else(PoisonError::into_inner);
        let path = &source.path;
        if db::exists(path)? {
            return Ok(());
        }

        let cannot =
            |error: std::io::Error| DbError::unusable(path, format!("cannot be created: {error}"));
        let folder = path.parent().unwrap_or(Path::new("."));
        let new = db::beside(path, ".new");
        if !db::exists(folder)? {
            DirBuilder::new()
                .mode(files::FOLDER_MODE)
                .create(folder)
                .map_err(cannot)?;
            std::fs::set_permissions(folder, Permissions::from_mode(files::FOLDER_MODE))
                .map_err(cannot)?;
        }

        // The side files of a lost mirror would corrupt the new one.
        remove(&new).map_err(cannot)?;
        remove(path).map_err(cannot)?;

        let schema = [db::schema("outbox"), include_str!("mirror.sql")].concat();
        let connection = db::create_with_pages(&new, &schema, db::OUTBOX_PAGE_BYTES)?;
        sqlite::bind(&connection, &source.name, agent)
            .and_then(|()| Cursor::new(review).store(&connection))
            .map_err(|error| DbError::new(&new, error))?;

        let unfinished = Source {
            path: new.clone(),
            ..source.clone()
        };
        fill(&mut Self::open(&unfinished)?)?;
        db::begin_new_log(&connection).map_err(|error| DbError::new(&new, error))?;
        drop(connection);

        std::fs::set_permissions(&new, Permissions::from_mode(files::MODE)).map_err(cannot)?;
        std::fs::rename(&new, path).map_err(cannot)?;
        // The folder itself may be new, so its parent is synced too.
        for folder in folder.ancestors().take(2) {
            File::open(folder)
                .and_then(|folder| folder.sync_all())
                .map_err(cannot)?;
        }
        Ok(())
    }

    pub(crate) fn delete(source: &Source) -> Result<(), DbError> {
        remove(&source.path)
            .map_err(|error| DbError::unusable(&source.path, format!("cannot be deleted: {error}")))
    }

    pub(crate) fn open(source: &Source) -> Result<Self, DbError> {
        let file = OutboxFile::open(&source.path, Use::Own)?;
        // An earlier format lacks the notes by which a copy tells a return from a retry.
        OUTBOX.migrate(&mut OUTBOX.open(&source.path, Use::Own)?, &source.path)?;

        // Triggers are off, because they would refuse an invalid row, which must be parked. Commits
        // need no sync, because the claim that follows a copy syncs it.
        file.connection()
            .set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_TRIGGER, false)
            .and_then(|_| file.set_durability(Durability::Unsynced))
            .map_err(|error| DbError::new(&source.path, error))?;

        Ok(Self {
            source: source.clone(),
            file,
            place: FilePlace::of(&source.path),
            retention_cursor: String::new(),
        })
    }

    /// Whether none of its files was replaced or deleted.
    pub(crate) fn is_in_place(&self) -> bool {
        self.place.check().is_ok() && !self.file.has_lost_side_files()
    }

    pub(crate) fn check_owner(&self, agent: &str) -> Result<(), DbError> {
        sqlite::check_owner(&self.file, &self.source, agent)
    }

    /// Holds every unknown message, for this reason, until the log has been read to its end.
    pub(crate) fn hold_next_read(&self, reason: &str) -> Result<(), DbError> {
        let now_ms = application_time_ms(self.connection()).map_err(|error| self.failed(error))?;
        self.change_cursor(|cursor| {
            cursor.review().hold = Some(reason.to_owned());

            let mut start_ms = cursor.last_created_ms + 1;
            if cursor.missing_period.end != 0 {
                // Extend the period of an earlier hold.
                start_ms = start_ms.min(cursor.missing_period.start);
            }
            cursor.missing_period = start_ms..now_ms;
        })
    }

    /// Applies an operator's choice to the unread rows up to this id.
    pub(crate) fn choose_for_unread(&self, choice: Existing, last_id: i64) -> Result<(), DbError> {
        self.change_cursor(|cursor| cursor.review().existing = Some((choice, last_id)))
    }

    /// Ends the warning about missed rows.
    pub(crate) fn dismiss_missed(&self) -> Result<(), DbError> {
        self.change_cursor(|cursor| cursor.missed = Missed::default())
    }

    /// Stops comparing the table with its former columns. Returns whether it had lost one.
    pub(crate) fn accept_columns(&self, columns: &[String]) -> Result<bool, DbError> {
        let mut has_lost = false;
        self.change_cursor(|cursor| has_lost = cursor.columns.accept(columns))?;
        Ok(has_lost)
    }

    /// Changes the cursor in a synced commit.
    fn change_cursor(&self, change: impl FnOnce(&mut Cursor)) -> Result<(), DbError> {
        let write = || {
            self.file.set_durability(Durability::Synced)?;
            let tx = self.begin()?;
            let mut cursor = Cursor::read(&tx)?;
            change(&mut cursor);
            cursor.store(&tx)?;
            tx.commit()?;
            self.file.set_durability(Durability::Unsynced)
        };
        write().map_err(|error| self.failed(error))
    }

    /// About how many rows of the log are not copied yet, and when the first of them was created.
    pub(crate) fn backlog(path: &Path, log: &mut dyn Log) -> Result<(u32, Option<i64>), DbError> {
        let failed = |error| DbError::new(path, error);
        let mirror = db::open(path, Use::Reading)?;
        let cursor = Cursor::read(&mirror).map_err(failed)?;
        let page = log.page(cursor.last_id, 1)?;
        let is_continued = super::copy::knows_all(&mirror, &page.anchors).map_err(failed)?;

        let first = page.rows.first();
        let mut count = first.map_or(0, |first| {
            page.last_assigned_id.abs_diff(first.id).saturating_add(1)
        });
        if !is_continued {
            // The log must be read again, even if no row follows the cursor.
            count = count.max(1);
        }

        let created_ms = first.and_then(LogRow::plausible_created_ms);
        Ok((count.try_into().unwrap_or(u32::MAX), created_ms))
    }

    /// Whether this is the log that the mirror at `path` has read, perhaps pruned or restored.
    pub(crate) fn kinship(path: &Path, log: &mut dyn Log) -> Result<Kinship, DbError> {
        let failed = |error| DbError::new(path, error);
        let mirror = db::open(path, Use::Reading)?;
        let last_id = Cursor::read(&mirror).map_err(failed)?.last_id;

        let page = log.page(last_id, 1)?;
        if page.anchors.is_empty() {
            let may_be_pruned = page.last_assigned_id >= last_id;
            return Ok(if may_be_pruned {
                Kinship::Unknown
            } else {
                Kinship::Other
            });
        }

        let is_known = super::copy::knows_all(&mirror, &page.anchors).map_err(failed)?;
        Ok(if is_known {
            Kinship::Same
        } else {
            Kinship::Other
        })
    }

    /// When the log last got a row. If that row is deleted or has no usable time, this is when the
    /// mirror at `path` read it.
    pub(crate) fn last_row_ms(path: &Path, log: &mut dyn Log) -> Result<Option<i64>, DbError> {
        let end = log.page(i64::MAX, 1)?;
        let newest = end
            .anchors
            .iter()
            .find(|row| row.id == end.last_assigned_id);
        if let Some(created_ms) = newest.and_then(LogRow::plausible_created_ms)
            && created_ms <= clock::wall_ms()
        {
            return Ok(Some(created_ms));
        }

        let failed = |error| DbError::new(path, error);
        let mirror = db::open(path, Use::Reading)?;
        let last_id = Cursor::read(&mirror).map_err(failed)?.last_id;
        let sql = "SELECT max(read_at_ms) FROM log_row WHERE log_id = (SELECT max(log_id) FROM log_row WHERE log_id <= ?1)";
        mirror
            .query_row(sql, [last_id], |row| row.get(0))
            .map_err(failed)
    }

    /// Those of these rows of the log that the mirror at `path` has not read.
    pub(crate) fn unread(
        path: &Path,
        log: &mut dyn Log,
        rows: Vec<LogRow>,
    ) -> Result<Vec<LogRow>, DbError> {
        let failed = |error| DbError::new(path, error);
        let mirror = db::open(path, Use::Reading)?;
        let last_id = Cursor::read(&mirror).map_err(failed)?.last_id;
        let knows = |rows: &[LogRow]| super::copy::knows_all(&mirror, rows).map_err(failed);

        // A restored file reuses ids, so the cursor proves nothing until the relay has read it
        // again.
        let is_continued = knows(&log.page(last_id, 1)?.anchors)?;

        let mut unread = Vec::new();
        for row in rows {
            if row.id > last_id || !is_continued && !knows(std::slice::from_ref(&row))? {
                unread.push(row);
            }
        }
        Ok(unread)
    }

    /// Deletes some records of rows that were read before `before_ms`, and whose messages are gone.
    /// True if there may be more.
    pub(crate) fn delete_old(&mut self, before_ms: i64) -> Result<bool, DbError> {
        let delete = || {
            let mirror = self.connection();
            let end: Option<String> = mirror
                .prepare_cached("SELECT dedup_key FROM log_row WHERE dedup_key > ?1 ORDER BY dedup_key LIMIT 1 OFFSET 5000")?
                .query_row([&self.retention_cursor], |row| row.get(0))
                .optional()?;

            // Without an `end`, the empty blob is the limit, because blobs sort after all text.
            mirror
                .prepare_cached(
                    "DELETE FROM log_row WHERE dedup_key > ?1 AND dedup_key <= coalesce(?2, x'') AND read_at_ms < ?3
                        AND log_id NOT BETWEEN ?4 - ?5 + 1 AND ?4 AND NOT EXISTS (SELECT 1 FROM outbox WHERE dedup_key = log_row.dedup_key)",
                )?
                .execute((&self.retention_cursor, &end, before_ms, Cursor::read(mirror)?.last_id, ANCHORS))?;
            Ok(end)
        };

        self.retention_cursor = delete()
            .map_err(|error| self.failed(error))?
            .unwrap_or_default();
        Ok(!self.retention_cursor.is_empty())
    }

    /// The warning about missed rows, if it is still shown.
    pub(crate) fn missed(&self) -> Result<Option<String>, DbError> {
        Ok(self.cursor()?.missed.reason(clock::wall_ms()))
    }

    /// The warnings about missed rows and lost columns, each as a reason.
    pub(crate) fn warnings(&self) -> Result<Vec<String>, DbError> {
        let cursor = self.cursor()?;
        let missed = cursor.missed.reason(clock::wall_ms());
        let columns = cursor
            .columns
            .warning()
            .map(|warning| ReasonCode::RowChanged.with(warning));
        Ok(missed.into_iter().chain(columns).collect())
    }

    fn cursor(&self) -> Result<Cursor, DbError> {
        Cursor::read(self.connection()).map_err(|error| self.failed(error))
    }

    pub(super) fn connection(&self) -> &Connection {
        self.file.connection()
    }

    pub(super) fn begin(&self) -> rusqlite::Result<Transaction<'_>> {
        Transaction::new_unchecked(self.connection(), TransactionBehavior::Immediate)
    }

    pub(super) fn failed(&self, error: rusqlite::Error) -> DbError {
        DbError::new(&self.source.path, error)
    }
}

/// Deletes a database and its side files.
fn remove(path: &Path) -> std::io::Result<()> {
    for suffix in ["", "-wal", "-shm"] {
        let file = db::beside(path, suffix);
        if file.try_exists()? {
            std::fs::remove_file(file)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::tests::{AGENT, select};

    #[test]
    fn a_hold_or_a_choice_for_the_next_read_is_synced() {
        let folder = tempfile::tempdir().unwrap();
        let source = files::of(folder.path(), "shop");
        Mirror::create(&source, AGENT, Review::default(), |_| Ok(())).unwrap();
        let mirror = Mirror::open(&source).unwrap();

        let mut level = String::new();
        let read_level = |_: &mut Cursor| level = select(mirror.connection(), "PRAGMA synchronous");
        mirror.change_cursor(read_level).unwrap();
        assert_eq!(level, "2", "FULL");
    }
}
