//! An outbox in SQLite: `outbox.db`, or the same tables in an application's own file.
//!
//! An application's file is open only while the relay works in it: an idle connection would damage the file when somebody
//! copies a backup over it. Its journal mode stays as the application has it.

pub mod adopt;
mod claim;
pub(crate) mod drift;
pub(crate) mod erase;
mod file;
pub(crate) mod install;
mod key;
pub(crate) mod migrate;
mod pace;
pub mod put;
mod repair;
mod requests;
mod shape;
pub mod waiting;
mod watch;

use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rusqlite::{Connection, OptionalExtension, Row as SqlRow, TransactionBehavior, params};

pub(crate) use self::file::OutboxFile;
pub use self::install::install;
use self::pace::Pace;
use self::watch::Watch;
use super::drift::Drift;
use super::requests::RequestTable;
use super::waker::Waker;
use super::{Look, OWN, Outbox, Place, Row, Source, Taken, Wanted};
use crate::clock::{self, wall_ms};
use crate::db::{self, DbError, FilePlace, Lossy, Use};
use crate::inbox::{InitialStatus, StatusChange};
use crate::ingest::row::{Key, ParsedRow, RawRow};
use crate::ingest::validate::FieldError;
use crate::message::MessageId;

/// The columns of a message, which `outbox` and `outbox_conflict` share.
const MESSAGE: &str =
    "dedup_key, kind, recipient, payload, class, destination, ordering_key, priority, not_before_ms,
                       expires_at_ms, traceparent, created_at_ms";

const BIND: &str =
    "INSERT OR REPLACE INTO outbox_meta (key, value) VALUES ('name', ?1), ('served_by', ?2), ('told', 0)";

/// One file.
pub struct SqliteOutbox {
    source: Source,
    /// The agent that this outbox belongs to.
    agent: String,
    connection: Option<OutboxFile>,
    /// Of `outbox.db`: its log may have a hole from before it was opened. See [`db::begin_new_log`].
    has_old_log: bool,
    /// Of `outbox.db`, which must not be replaced under the agent. Applications do so with their files.
    place: Option<FilePlace>,
    watch: Watch,
    detector: drift::Detector,
    /// As of the time when the file was opened.
    drift: Drift,
    schema_cookie: i64,
    pace: Pace,
    /// Old rows are looked for after this one.
    cleaned_to: i64,
    /// The ids of the last requests that this agent made durable.
    synced_requests: HashSet<String>,
}

impl SqliteOutbox {
    /// Opens nothing yet.
    pub fn new(source: Source, agent: &str, waker: Waker) -> Self {
        let watch = Watch::new(&source.path, waker);
        Self {
            source,
            agent: agent.to_owned(),
            connection: None,
            has_old_log: false,
            place: None,
            watch,
            detector: drift::Detector::default(),
            drift: Drift::default(),
            schema_cookie: 0,
            pace: Pace::default(),
            cleaned_to: 0,
            synced_requests: HashSet::new(),
        }
    }

    fn is_own(&self) -> bool {
        self.source.name == OWN
    }

    /// Opens the file and checks its schema. A file that has drifted too far to be used stays closed.
    fn connect(&mut self) -> Result<(), DbError> {
        if self.connection.is_some() {
            return Ok(());
        }
        let path = &self.source.path;
        let failed = |error| DbError::new(path, error);
        let in_place = self.place.as_ref().map_or(Ok(()), FilePlace::check);
        in_place.map_err(|why| DbError::unusable(path, why))?;
        let file = OutboxFile::open(path, if self.is_own() { Use::Own } else { Use::Application })?;
        let snapshot = file.snapshot().map_err(failed)?;
        self.schema_cookie = snapshot.schema_cookie().map_err(failed)?;
        self.drift = self.detector.inspect(&snapshot).map_err(failed)?;
        if self.drift.stops_sending() {
            return Ok(());
        }
        check_owner(&snapshot, &self.source, &self.agent)?;
        drop(snapshot);
        keep_log_short(file.connection()).map_err(failed)?;
        self.place = self.is_own().then(|| FilePlace::of(path));
        self.connection = Some(file);
        self.has_old_log = self.is_own();
        self.pace.reconnected();
        Ok(())
    }

    /// Runs `work` on the open file, and gives its errors the file's name.
    fn with<T>(&mut self, work: impl FnOnce(&OutboxFile) -> rusqlite::Result<T>) -> Result<T, DbError> {
        self.connect()?;
        let Some(connection) = &self.connection else {
            return Err(DbError::unusable(
                &self.source.path,
                format!("its schema has drifted: {}", self.drift),
            ));
        };
        if self.has_old_log {
            // While a program reads in it, it goes on: taking over what is there is more urgent than waiting.
            self.has_old_log = db::try_truncate_wal(connection.connection()).is_err();
        }
        let done = work(connection);
        done.map_err(|error| {
            self.connection = None;
            DbError::new(&self.source.path, error)
        })
    }
}

impl Outbox for SqliteOutbox {
    fn look(&mut self) -> Result<Look, DbError> {
        self.watch.before_look();
        if self.watch.was_replaced() {
            self.connection = None;
        }
        self.with(|connection| {
            let mut statement = connection.prepare_cached(
                "SELECT (SELECT value FROM outbox_meta WHERE key = 'told') AS told,
                        (SELECT count(*) FROM (SELECT 1 FROM outbox WHERE status = 'PENDING' OR status = 'PUBLISHING' LIMIT 1000))
                        + (SELECT count(*) FROM (SELECT 1 FROM outbox_conflict LIMIT 1000)) AS waiting",
            )?;
            statement.query_row([], |row| Ok(Look { last_change: row.get("told")?, waiting: row.get("waiting")?, permission: None }))
        })
    }

    fn exchange(
        &mut self,
        taken: &[Taken],
        changes: &[StatusChange],
        wanted: &Wanted<'_>,
    ) -> Result<Vec<Row>, DbError> {
        let most = wanted.most;
        let (own, agent) = (self.is_own(), self.agent.clone());
        std::thread::sleep(self.pace.pause(clock::mono()));
        let (rows, data_version, commit_began) = self.with(|connection| {
            if own {
                // What only tells a status may be lost in a power cut: it is told again.
                connection.execute_batch(if most > 0 {
                    "PRAGMA synchronous = FULL"
                } else {
                    "PRAGMA synchronous = NORMAL"
                })?;
            }
            let tx = connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
            if meta(&tx, "served_by")? != Some(agent) {
                return Err(db::other("another agent has just adopted this outbox"));
            }
            let version = tx.version()?;
            let data_version = tx.prepare_cached("PRAGMA data_version")?.query_row([], |row| row.get(0))?;
            mark_published(&tx, taken)?;
            write_changes(&tx, changes)?;
            let rows = if most > 0 { claim::claim(&tx, version, most)? } else { Vec::new() };
            let commit_began = clock::mono();
            tx.commit()?;
            Ok((rows, data_version, commit_began))
        })?;
        self.watch.after_commit(!rows.is_empty());
        let now = clock::mono();
        self.pace.record(data_version, rows.len().max(changes.len()), now - commit_began, now);
        Ok(rows)
    }

    fn batch_limit(&self) -> Option<u32> {
        self.pace.batch_limit(clock::mono())
    }

    fn delete_old(&mut self, before_ms: i64) -> Result<bool, DbError> {
        self.delete_old_except(before_ms, &|_| false)
    }

    fn delete_old_except(
        &mut self,
        before_ms: i64,
        is_retained: &dyn Fn(&str) -> bool,
    ) -> Result<bool, DbError> {
        const PAGE: &str =
            "SELECT id, message_id, status, updated_at_ms FROM outbox WHERE id > ?1 ORDER BY id LIMIT 10000";
        let after = self.cleaned_to;
        let next = self.with(|connection| {
            let last: Option<i64> = connection.query_row(
                &format!("SELECT CASE count(*) WHEN 10000 THEN max(id) END FROM ({PAGE})"),
                [after],
                |row| row.get(0),
            )?;
            let is_old =
                "updated_at_ms < ?2 AND status IN ('SENT', 'FAILED', 'SKIPPED', 'EXPIRED', 'CANCELLED')";
            let old: Vec<(i64, String)> = connection
                .prepare(&format!(
                    "SELECT id, message_id FROM ({PAGE}) WHERE {is_old} ORDER BY id LIMIT 500"
                ))?
                .query_map([after, before_ms], |row| Ok((row.get("id")?, row.lossy("message_id")?)))?
                .collect::<rusqlite::Result<_>>()?;
            let ids: Vec<i64> =
                old.iter().filter(|(_, message_id)| !is_retained(message_id)).map(|(id, _)| *id).collect();
            if !ids.is_empty() {
                let delete =
                    format!("DELETE FROM outbox WHERE id IN (SELECT value FROM json_each(?1)) AND {is_old}");
                connection.execute(&delete, (serde_json::Value::from(ids).to_string(), before_ms))?;
            }
            Ok(if old.len() == 500 { old.last().map(|(id, _)| *id) } else { last })
        })?;
        self.cleaned_to = next.unwrap_or(0);
        Ok(next.is_some())
    }

    fn requests(&mut self) -> Option<&mut dyn RequestTable> {
        Some(self)
    }

    fn drift(&mut self) -> Result<Drift, DbError> {
        if self.connection.is_some() && self.with(OutboxFile::schema_cookie)? != self.schema_cookie {
            self.connection = None;
        }
        self.connect().map(|()| self.drift.clone())
    }

    fn rows_with_keys(&mut self, keys: &[&str]) -> Result<Vec<Row>, DbError> {
        self.with(|file| drift::rows_with_keys(file, keys))
    }

    fn acknowledge_repair(&mut self) -> Result<(), DbError> {
        self.with(|file| file.execute_batch("DELETE FROM outbox_meta WHERE key = 'repaired'"))?;
        self.drift.was_repaired = false;
        Ok(())
    }

    fn wait(&mut self, longest: Duration) {
        if !self.is_own() {
            self.connection = None;
        }
        self.watch.wait(longest);
    }
}

fn meta(connection: &OutboxFile, key: &str) -> rusqlite::Result<Option<String>> {
    connection
        .prepare_cached("SELECT value FROM outbox_meta WHERE key = ?1")?
        .query_row([key], |row| row.get(0))
        .optional()
}

/// We write far more into the log than the programs do. Copying it back is our work, before it is long enough for SQLite to
/// let a program do it in the middle of its own commit.
fn keep_log_short(connection: &Connection) -> rusqlite::Result<()> {
    connection.query_row("PRAGMA wal_autocheckpoint = 500", [], |_| Ok(()))
}

/// Fails if the file was added under another name, or serves another agent.
fn check_owner(connection: &OutboxFile, source: &Source, agent: &str) -> Result<(), DbError> {
    let (name, served_by) = meta(connection, "name")
        .and_then(|name| Ok((name, meta(connection, "served_by")?)))
        .map_err(|error| DbError::new(&source.path, error))?;
    if name.as_deref() != Some(source.name.as_str()) {
        let name = name.as_deref().unwrap_or("-");
        return Err(DbError::unusable(
            &source.path,
            format!("belongs to the source {name:?}, not to {:?}", source.name),
        ));
    }
    if served_by.as_deref() != Some(agent) {
        let other = served_by.as_deref().unwrap_or("nobody");
        let what = format!(
            "belongs to another agent ({other}). Run `onceward adopt` to transfer it to this agent and put its unfinished messages on hold"
        );
        return Err(DbError::unusable(&source.path, what));
    }
    Ok(())
}

/// Writes under which name, and for which agent, this file is served. `told` begins anew: this agent's numbers are its own.
pub fn bind(connection: &Connection, name: &str, agent: &str) -> rusqlite::Result<()> {
    connection.execute(BIND, [name, agent]).map(drop)
}

/// Commits something that changes nothing.
pub fn prove(connection: &Connection) -> rusqlite::Result<()> {
    connection.execute("UPDATE outbox_meta SET value = value WHERE key = 'schema'", []).map(drop)
}

/// Tells rows what became of their messages. A row that the agent has not taken over yet may be another event under a key
/// that was used before (the application put an old copy of its file back, say): it hears nothing, and is taken over first.
fn write_changes(tx: &OutboxFile, changes: &[StatusChange]) -> rusqlite::Result<()> {
    let Some(last) = changes.last() else { return Ok(()) };
    let mut update =
        tx.prepare_cached("UPDATE outbox SET status = ?2, reason = ?3, updated_at_ms = ?4 WHERE id = ?1")?;
    // After the status: a trigger keeps what is not finished from being changed.
    let mut wipe = tx.prepare_cached("UPDATE outbox SET recipient = '', payload = ?2 WHERE id = ?1")?;
    let mut update_by_key = tx.prepare_cached(
        "UPDATE outbox SET status = ?3, reason = ?4, updated_at_ms = ?5
          WHERE dedup_key = ?1 AND message_id = ?2 AND status <> 'PENDING' AND status <> 'PUBLISHING'",
    )?;
    for one in changes {
        if one.fingerprint.is_none() && key::is_verbatim(&one.dedup_key) {
            update_by_key.execute(params![
                one.dedup_key,
                one.message_id,
                one.status.in_outbox(),
                one.reason,
                one.at_ms
            ])?;
            continue;
        }
        for id in key::rows_of(tx, &one.dedup_key, &one.message_id)? {
            update.execute(params![id, one.status.in_outbox(), one.reason, one.at_ms])?;
            if one.fingerprint.is_some() && one.status.is_finished() {
                wipe.execute(params![id, one.fingerprint])?;
            }
        }
    }
    tx.prepare_cached("UPDATE outbox_meta SET value = max(value, ?1) WHERE key = 'told'")?
        .execute([last.change])?;
    Ok(())
}

fn mark_published(tx: &OutboxFile, taken: &[Taken]) -> rusqlite::Result<()> {
    let now_ms = wall_ms();
    for Taken { place, message_id } in taken {
        match place {
            Place::Outbox(id) => tx
                .prepare_cached(
                    "UPDATE outbox SET status = 'PUBLISHED', message_id = ?2, updated_at_ms = ?3
                      WHERE id = ?1 AND status = 'PUBLISHING'",
                )?
                .execute(params![id, message_id, now_ms])?,
            Place::Conflict(id) => {
                tx.prepare_cached("DELETE FROM outbox_conflict WHERE id = ?1")?.execute([id])?
            }
        };
    }
    Ok(())
}

/// Reads a row as far as it can be read. Only a damaged file, or a careless hand, puts text into a number.
fn read(row: &SqlRow<'_>, place: Place) -> rusqlite::Result<Row> {
    let row = db::NamedRow::new(row)?;
    let unreadable = std::cell::Cell::new(None);
    let note = |name: &str, problem: &str| unreadable.set(Some(FieldError::new(name, problem)));
    let text = |name: &str| {
        row.get::<Option<String>>(name).inspect_err(|_| note(name, "is not readable text")).ok()?
    };
    let number = |name: &str| {
        row.get::<Option<i64>>(name).inspect_err(|_| note(name, "is not a whole number")).ok()?
    };
    let message_id = text("message_id").map_or_else(crate::inbox::new_message_id, MessageId::new);
    let raw_key = row.get_ref("dedup_key")?;
    let key = key::read(raw_key).unwrap_or_else(|| message_id.to_string());
    let raw = RawRow {
        message_id,
        dedup_key: if raw_key.as_str().is_ok() { Key::Text(key) } else { Key::Encoded(key) },
        kind: text("kind"),
        recipient: text("recipient"),
        payload: text("payload"),
        class: text("class"),
        destination: text("destination"),
        ordering_key: text("ordering_key"),
        traceparent: text("traceparent"),
        priority: number("priority"),
        not_before_ms: number("not_before_ms"),
        expires_at_ms: number("expires_at_ms"),
        created_at_ms: number("created_at_ms"),
        unreadable: unreadable.take(),
    };
    let ParsedRow { message, damage } = raw.parse();
    Ok(Row { place, message, initial: damage.map(InitialStatus::Park) })
}

/// Where `outbox.db` lies.
pub fn own_path(state_dir: &Path) -> PathBuf {
    state_dir.join("outbox/outbox.db")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::inbox::{self, Arrival, Inbox, InitialStatus};

    const AGENT: &str = "agent-1";

    /// An outbox and an inbox, and one round of a relay between them.
    struct Files {
        outbox: SqliteOutbox,
        inbox: Inbox,
        taken: Vec<Taken>,
        _dir: tempfile::TempDir,
    }

    impl Files {
        fn new() -> Self {
            let dir = tempfile::tempdir().expect("a folder");
            let (outbox, inbox) = (dir.path().join("outbox.db"), dir.path().join("inbox.db"));
            let connection = db::create(&outbox, db::schema("outbox")).expect("created");
            bind(&connection, OWN, AGENT).expect("bound");
            db::create(&inbox, db::schema("inbox")).expect("created");
            let source = Source { name: OWN.into(), path: outbox };
            Self {
                outbox: SqliteOutbox::new(source, AGENT, Waker::new().expect("a waker")),
                inbox: Inbox::open(&inbox).expect("opened"),
                taken: Vec::new(),
                _dir: dir,
            }
        }

        fn program(&self, sql: &str) {
            let connection = Connection::open(&self.outbox.source.path).expect("opened");
            connection.execute_batch(sql).expect("run");
        }

        fn row(&self) -> (String, String) {
            let connection = Connection::open(&self.outbox.source.path).expect("opened");
            let row = connection
                .query_row("SELECT status, message_id FROM outbox", [], |row| Ok((row.get(0)?, row.get(1)?)));
            row.expect("one row")
        }

        fn relay(&mut self) {
            let look = self.outbox.look().expect("looked");
            let reader = Inbox::open_reader(self.inbox.path()).expect("opened");
            let taken = std::mem::take(&mut self.taken);
            let ids: Vec<&MessageId> = taken.iter().map(|taken| &taken.message_id).collect();
            let mut changes = inbox::last_changes_of(&reader, look.last_change, &ids).expect("read");
            changes.extend(inbox::changes_after(&reader, OWN, look.last_change, 10).expect("read"));
            let rows = self
                .outbox
                .exchange(&taken, &changes, &Wanted { most: 10, ..Wanted::default() })
                .expect("written");
            self.write(|turn| {
                let taken = rows.iter().map(|row| {
                    let arrival = Arrival { message: row.message.clone(), initial: InitialStatus::Wait };
                    Ok(Taken { place: row.place, message_id: turn.take_over(OWN, &arrival)? })
                });
                taken.collect::<rusqlite::Result<Vec<_>>>()
            })
            .into_iter()
            .for_each(|taken| self.taken.push(taken));
        }

        fn write<T>(&mut self, work: impl FnOnce(&inbox::Turn<'_>) -> rusqlite::Result<T>) -> T {
            let turn = self.inbox.begin(1, "2026-01-01").expect("begun");
            let done = work(&turn).expect("written");
            turn.commit().expect("committed");
            done
        }

        fn end(&mut self, from: &str, to: &str) {
            use crate::lifecycle::Status;
            let (from, to) = (Status::parse(from).expect("known"), Status::parse(to).expect("known"));
            self.write(|turn| {
                let id =
                    turn.query_row("SELECT id FROM inbox WHERE status = ?1", [from], |row| row.get(0))?;
                turn.move_on(id, from, to, None)
            });
        }
    }

    const INSERT: &str =
        "INSERT INTO outbox (dedup_key, kind, recipient, payload) VALUES ('ORDER:7', 'K', '1', '{}')";
    const OTHER: &str =
        "INSERT INTO outbox (dedup_key, kind, recipient, payload) VALUES ('ORDER:7', 'K', '2', '{}')";
    /// What an old copy of the file looks like to us: rows are missing, and the last number is smaller.
    const OLD_COPY: &str = "DELETE FROM outbox; UPDATE outbox_meta SET value = 0 WHERE key = 'told'";

    #[test]
    fn an_old_log_ends_as_soon_as_nobody_reads_in_it() {
        let mut files = Files::new();
        let log = db::beside(&files.outbox.source.path, "-wal");
        let length = || std::fs::metadata(&log).expect("there").len();
        let reader = Connection::open(&files.outbox.source.path).expect("opened");
        reader.execute_batch("INSERT INTO outbox (dedup_key, kind, recipient, payload) VALUES ('a', 'K', '1', '{}'); BEGIN").expect("run");
        let _: i64 = reader.query_row("SELECT count(*) FROM outbox", [], |row| row.get(0)).expect("read");
        assert_eq!(files.outbox.look().expect("looked").waiting, 1);
        assert_ne!(length(), 0);
        reader.execute_batch("COMMIT").expect("run");
        files.outbox.look().expect("looked");
        assert_eq!(length(), 0);
    }

    #[test]
    fn tables_that_an_application_has_made_belong_to_the_first_agent_that_serves_them() {
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("shop.db");
        Connection::open(&path).and_then(|app| app.execute_batch(db::schema("outbox"))).expect("made");
        for agent in [AGENT, "agent-2"] {
            assert_eq!(install(&path, "shop", agent).expect("installed"), AGENT);
        }
    }

    #[test]
    fn f33_an_old_copy_of_the_outbox_learns_everything_again() {
        let mut files = Files::new();
        files.program(INSERT);
        files.relay();
        files.end("PENDING", "CANCELLED");
        files.relay();
        let (status, first_id) = files.row();
        assert_eq!(status, "CANCELLED");
        files.program(OLD_COPY);
        files.program(INSERT);
        files.relay();
        assert_eq!(files.row().0, "PUBLISHING");
        files.relay();
        assert_eq!(files.row(), ("CANCELLED".into(), first_id));
    }

    #[test]
    fn f23_another_event_under_a_key_of_before_is_taken_over_and_hears_only_of_itself() {
        let mut files = Files::new();
        files.program(INSERT);
        files.relay();
        files.end("PENDING", "CANCELLED");
        files.relay();
        files.program(OLD_COPY);
        files.program(OTHER);
        files.relay();
        files.relay();
        assert_eq!(files.row().0, "PUBLISHED");
        files.end("HELD", "PENDING");
        files.end("PENDING", "EXPIRED");
        files.relay();
        assert_eq!(files.row().0, "EXPIRED");
    }
}
