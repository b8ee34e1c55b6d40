//! Fixtures for unit tests that need a database.
//!
//! A test describes a row by how it differs from [`Message::for_tests`], as the assignments of an
//! UPDATE. A table of cases shares one database, and rolls each case back.
//!
//! [`Message::for_tests`]: crate::model::message::Message::for_tests

use std::path::PathBuf;

use rusqlite::Connection;
use rusqlite::types::ValueRef;
use tempfile::TempDir;

use super::db;
use super::inbox::{self, Inbox, OWN, Turn};
use super::outbox::{Source, sqlite};
use crate::model::reason::Holds;

pub(crate) const AGENT: &str = "agent";

/// The time of each turn of a [`TestInbox`].
pub(crate) const NOW_MS: i64 = 1_800_000_000_000;

/// The payload of a wiped row, which is the fingerprint of its former content.
pub(crate) const FINGERPRINT: &str = "3:00000000000000000000000000000000";

/// An empty inbox of [`AGENT`].
pub(crate) struct TestInbox {
    pub(crate) inbox: Inbox,
    pub(crate) folder: TempDir,
}

impl TestInbox {
    pub(crate) fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("inbox.db");
        let created = db::create(&path, db::schema("inbox")).unwrap();
        inbox::set_agent_id(&created, AGENT).unwrap();
        drop(created);

        let inbox = Inbox::open(&path).unwrap();
        Self { inbox, folder }
    }

    pub(crate) fn turn(&mut self) -> Turn<'_> {
        self.inbox.begin(NOW_MS, "2027-01-15").unwrap()
    }
}

/// An empty `outbox.db` of [`AGENT`], with an application's connection to it.
pub(crate) struct TestOutbox {
    pub(crate) file: Connection,
    pub(crate) path: PathBuf,
    pub(crate) folder: TempDir,
}

impl TestOutbox {
    pub(crate) fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("outbox.db");
        let schema = [db::schema("outbox"), db::schema("opt-outs")].concat();
        let file = db::create(&path, &schema).unwrap();
        sqlite::bind(&file, OWN, AGENT).unwrap();
        Self { file, path, folder }
    }

    pub(crate) fn source(&self) -> Source {
        Source {
            name: OWN.into(),
            path: self.path.clone(),
        }
    }
}

#[track_caller]
pub(crate) fn run(database: &Connection, sql: &str) {
    database.execute_batch(sql).expect(sql);
}

/// The rows of a query, separated by commas. Spaces separate their values, and NULL is left out.
#[track_caller]
pub(crate) fn select(database: &Connection, sql: &str) -> String {
    let mut statement = database.prepare(sql).expect(sql);
    let columns = statement.column_count();
    let text = |value: ValueRef<'_>| match value {
        ValueRef::Null => None,
        ValueRef::Integer(number) => Some(number.to_string()),
        other => Some(String::from_utf8_lossy(other.as_bytes().unwrap()).into_owned()),
    };
    let rows = statement.query_map([], |row| {
        let values = (0..columns).filter_map(|at| text(row.get_ref_unwrap(at)));
        Ok(Vec::from_iter(values).join(" "))
    });
    Vec::from_iter(rows.unwrap().map(Result::unwrap)).join(", ")
}

/// Adds a PENDING message whose key and id are `key`, applies `changes`, and returns its row id.
#[track_caller]
pub(crate) fn add_message(inbox: &Connection, key: &str, changes: &str) -> i64 {
    add_message_to(inbox, "main", key, changes)
}

#[track_caller]
pub(crate) fn add_message_to(inbox: &Connection, schema: &str, key: &str, changes: &str) -> i64 {
    let insert = format!(
        "INSERT INTO {schema}.inbox (message_id, source, dedup_key, kind, class, destination, recipient, payload, priority, urgency,
                                     not_before_ms, due_ms, created_at_ms, taken_at_ms, updated_at_ms, status)
         VALUES ('{key}', 'outbox', '{key}', 'K', 'TRANSACTIONAL', 'd', '01000000001', '{{}}', 5, 10, 0, 0, 0, 0, 0, 'PENDING')"
    );
    insert_and_change(inbox, &insert, &format!("{schema}.inbox"), changes)
}

/// Like [`add_message`], for a row of an outbox.
#[track_caller]
pub(crate) fn add_row(outbox: &Connection, key: &str, changes: &str) -> i64 {
    add_row_to(outbox, "main", key, changes)
}

#[track_caller]
pub(crate) fn add_row_to(outbox: &Connection, schema: &str, key: &str, changes: &str) -> i64 {
    let insert = format!(
        "INSERT INTO {schema}.outbox (dedup_key, message_id, kind, recipient, payload) VALUES ('{key}', '{key}', 'K', '01000000001', '{{}}')"
    );
    insert_and_change(outbox, &insert, &format!("{schema}.outbox"), changes)
}

/// Inserts other content under the key of an outbox row.
#[track_caller]
pub(crate) fn add_conflict(outbox: &Connection, key: &str) {
    let insert = "INSERT INTO outbox (dedup_key, kind, recipient, payload) VALUES (?1, 'K', '01000000002', '{}')";
    outbox.execute(insert, [key]).unwrap();
}

#[track_caller]
fn insert_and_change(database: &Connection, insert: &str, table: &str, changes: &str) -> i64 {
    run(database, insert);
    let id = database.last_insert_rowid();
    if !changes.is_empty() {
        run(
            database,
            &format!("UPDATE {table} SET {changes} WHERE id = {id}"),
        );
    }
    id
}

#[track_caller]
pub(crate) fn put_in_doubt(inbox: &Connection, id: i64, cause: &str) {
    let insert = "INSERT INTO doubt (message, scope, until_ms, cause) VALUES (?1, 0, 0, ?2)";
    inbox.execute(insert, (id, cause)).unwrap();
}

/// Stores a vendor's report that a message was delivered, without applying it.
#[track_caller]
pub(crate) fn add_report(inbox: &Connection, message_id: &str) {
    let insert = "INSERT INTO report (at_ms, destination, item, message_id, delivery) VALUES (0, 'd', ?1, ?1, 'DELIVERED')";
    inbox.execute(insert, [message_id]).unwrap();
}

/// Each message's status, its holds, and the cause of its doubt, such as
/// `SENT, HELD ADOPTED (RESTORE)`.
pub(crate) fn states(inbox: &Connection) -> String {
    let sql = "SELECT status, iif(status = 'HELD', reason, NULL), cause
                 FROM main.inbox LEFT JOIN main.doubt ON message = id ORDER BY id";
    let mut statement = inbox.prepare(sql).unwrap();
    let rows = statement.query_map([], |row| {
        let reason: Option<String> = row.get(1)?;
        let cause: Option<String> = row.get(2)?;
        let mut words = vec![row.get::<_, String>(0)?];
        let holds = Holds::parse(reason.as_deref());
        words.extend(holds.iter().map(|hold| hold.code.as_str().to_owned()));
        words.extend(cause.map(|cause| format!("({cause})")));
        Ok(words.join(" "))
    });
    Vec::from_iter(rows.unwrap().map(Result::unwrap)).join(", ")
}
