//! Messages and requests in a table that the agent follows.

use std::time::SystemTime;

use rusqlite::types::Value;
use rusqlite::{Connection, Transaction, params_from_iter};

use crate::outbox::{Class, DEFAULT_PRIORITY, Message, milliseconds};

/// The table `onceward_log`, which the agent only reads. It needs no write access to your database,
/// and adds no triggers.
///
/// The agent validates each row after the commit: a repeated key sends nothing, and an invalid
/// message is PARKED.
#[derive(Debug)]
#[non_exhaustive]
pub struct Log;

impl Log {
    /// Creates the table if it is missing. The agent follows it after
    /// `onceward source add NAME FILE --follow`.
    pub fn install(connection: &Connection) -> rusqlite::Result<()> {
        let schema = include_str!("../schema.follow.sql");
        connection.execute_batch(&schema.replace("CREATE TABLE", "CREATE TABLE IF NOT EXISTS"))
    }

    /// Adds a message, which the agent sends if the transaction commits.
    pub fn enqueue(tx: &Transaction<'_>, message: &Message) -> rusqlite::Result<()> {
        let message = message.clone();

        // Defaults are left out, so that the table does not need their columns.
        let class = (message.class == Class::Advertising).then(|| "ADVERTISING".to_owned());
        let priority = (message.priority != DEFAULT_PRIORITY).then_some(message.priority);

        insert(
            tx,
            &[
                ("dedup_key", message.dedup_key.into()),
                ("kind", message.kind.into()),
                ("recipient", message.recipient.into()),
                ("payload", message.payload.to_string().into()),
                ("class", class.into()),
                ("destination", message.destination.into()),
                ("ordering_key", message.ordering_key.into()),
                ("priority", priority.into()),
                ("not_before_ms", message.not_before.map(milliseconds).into()),
                ("expires_at_ms", message.expires_at.map(milliseconds).into()),
                ("traceparent", message.traceparent.into()),
            ],
        )
    }

    /// Cancels a message. A commit before its `not_before` is always in time. The key stays used.
    pub fn cancel(tx: &Transaction<'_>, dedup_key: &str) -> rusqlite::Result<()> {
        request(tx, dedup_key, "cancel", None)
    }

    /// Like [`Log::cancel`], but moves the message to an earlier or later time.
    pub fn reschedule(
        tx: &Transaction<'_>,
        dedup_key: &str,
        not_before: SystemTime,
    ) -> rusqlite::Result<()> {
        request(tx, dedup_key, "reschedule", Some(milliseconds(not_before)))
    }
}

fn request(tx: &Connection, key: &str, action: &str, time_ms: Option<i64>) -> rusqlite::Result<()> {
    let row = [
        ("dedup_key", Value::Text(key.to_owned())),
        ("action", Value::Text(action.to_owned())),
        ("not_before_ms", time_ms.into()),
    ];
    insert(tx, &row)
}

/// Inserts a row. It names only the columns that have a value, because a table may omit the
/// optional ones.
fn insert(tx: &Connection, row: &[(&str, Value)]) -> rusqlite::Result<()> {
    let given = row.iter().filter(|(_, value)| *value != Value::Null);
    let (columns, values): (Vec<&str>, Vec<&Value>) =
        given.map(|(column, value)| (*column, value)).unzip();

    let places = vec!["?"; columns.len()].join(", ");
    let sql = format!(
        "INSERT INTO onceward_log ({}) VALUES ({places})",
        columns.join(", ")
    );
    tx.prepare_cached(&sql)?.execute(params_from_iter(values))?;
    Ok(())
}
