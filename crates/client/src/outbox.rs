//! Enqueues messages in the application's own transaction.

use std::fmt;
use std::time::{SystemTime, UNIX_EPOCH};

use rusqlite::{Connection, Transaction, TransactionBehavior, ffi, params};
use serde_json::Value;

use crate::table::{TableName, prepare};

pub(crate) const DEFAULT_PRIORITY: u8 = 5;

/// The outbox in an application's own database.
#[derive(Debug)]
pub struct Outbox;

impl Outbox {
    /// Creates the outbox tables if they are missing, and changes nothing else. The agent serves
    /// them after `onceward source add NAME FILE`.
    pub fn install(connection: &mut Connection) -> rusqlite::Result<()> {
        let table = TableName::find(connection)?.unwrap_or_default();
        Self::install_as(connection, &table)
    }

    /// Like [`Self::install`], for an application that has a table of its own called `outbox`. The
    /// other functions and the agent find the name in the database. Fails if the database has an
    /// outbox under another name.
    pub fn install_as(connection: &mut Connection, table: &TableName) -> rusqlite::Result<()> {
        let tx = connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
        // A query reloads the cached schema, which another program may have changed.
        tx.prepare("SELECT 1 FROM sqlite_master")?.exists([])?;

        match TableName::find(&tx)? {
            None => tx.execute_batch(&table.schema())?,
            Some(found) if found == *table => {}
            Some(found) => {
                let text =
                    format!("onceward: this database already has an outbox in the table {found}");
                return Err(rusqlite::Error::SqliteFailure(
                    ffi::Error::new(ffi::SQLITE_ERROR),
                    Some(text),
                ));
            }
        }
        tx.commit()
    }

    /// Adds a message to the transaction. Once that is committed, the agent sends the message; if
    /// it is rolled back, nothing is sent. After an error, roll back: either the message is invalid
    /// (the error says why), or the database has failed.
    ///
    /// With `synchronous = NORMAL` in WAL mode, a power cut can undo the last commits, with their
    /// messages. Use FULL if that matters.
    pub fn enqueue(tx: &Transaction<'_>, message: &Message) -> rusqlite::Result<Enqueued> {
        let class = match message.class {
            Class::Transactional => "TRANSACTIONAL",
            Class::Advertising => "ADVERTISING",
        };
        let inserted_rows = prepare(tx,
                "INSERT INTO outbox (dedup_key, kind, recipient, payload, class, destination, ordering_key, priority,
                                     not_before_ms, expires_at_ms, traceparent)
                 VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11) ON CONFLICT (dedup_key) DO NOTHING",
            )?
            .execute(params![
                message.dedup_key,
                message.kind,
                message.recipient,
                message.payload.to_string(),
                class,
                message.destination,
                message.ordering_key,
                message.priority,
                message.not_before.map(milliseconds),
                message.expires_at.map(milliseconds),
                message.traceparent,
            ])?;

        prepare(
            tx,
            "SELECT message_id, kind, recipient, payload FROM outbox WHERE dedup_key = ?1",
        )?
        .query_row([&message.dedup_key], |row| {
            let message_id = row.get(0)?;
            let kind: String = row.get(1)?;
            let recipient: String = row.get(2)?;
            let payload: String = row.get(3)?;

            let is_same = match serde_json::from_str::<Value>(&payload) {
                Ok(payload) => {
                    kind == message.kind
                        && recipient == message.recipient
                        && payload == message.payload
                }
                // A wiped message has only a fingerprint left, which the agent compares.
                Err(_) => true,
            };

            Ok(if inserted_rows == 1 {
                Enqueued::New { message_id }
            } else if is_same {
                Enqueued::Again { message_id }
            } else {
                Enqueued::OtherContent
            })
        })
    }
}

/// The result of enqueueing a message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Enqueued {
    /// The message is new, and will be sent.
    New {
        /// The message's id, also at the vendor.
        message_id: String,
    },
    /// The outbox already has this message, so nothing was added. Fields other than the content,
    /// such as the priority, may differ.
    Again {
        /// The id of the existing message.
        message_id: String,
    },
    /// The `dedup_key` belongs to a message with other content, which is left unchanged. The new
    /// one is held until a person decides, unless the agent treats it as a duplicate because its
    /// route has `on_conflict = "keep_first"`.
    OtherContent,
}

/// Whether a message is advertising, which is sent only in the permitted hours.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Class {
    /// A message that the customer expects.
    #[default]
    Transactional,
    /// Advertising.
    Advertising,
}

/// A message to a customer. `Message { priority: 1, ..Message::new(...) }` sets more than the
/// content.
#[derive(Clone, PartialEq)]
pub struct Message {
    /// The deduplication key: one event is one message. Build it from business keys, like
    /// `ORDER_PAID:1842`.
    pub dedup_key: String,
    /// The type of message, like `ORDER_PAID`. The agent's settings route each kind.
    pub kind: String,
    /// A phone number, or another address that the destination accepts.
    pub recipient: String,
    /// The complete content, with its values at the time of the event.
    pub payload: Value,
    /// Whether it is advertising.
    pub class: Class,
    /// Overrides the destination that the route of its kind selects.
    pub destination: Option<String>,
    /// Messages with the same key are sent one at a time, in insertion order.
    pub ordering_key: Option<String>,
    /// The priority, from 0 (first) to 9. The default is 5.
    pub priority: u8,
    /// The earliest time to send.
    pub not_before: Option<SystemTime>,
    /// The latest time to send.
    pub expires_at: Option<SystemTime>,
    /// The W3C trace context, which is passed to the vendor.
    pub traceparent: Option<String>,
}

impl Message {
    /// A message that is sent at once.
    pub fn new(
        dedup_key: impl Into<String>,
        kind: impl Into<String>,
        recipient: impl Into<String>,
        payload: Value,
    ) -> Self {
        Self {
            dedup_key: dedup_key.into(),
            kind: kind.into(),
            recipient: recipient.into(),
            payload,
            class: Class::default(),
            destination: None,
            ordering_key: None,
            priority: DEFAULT_PRIORITY,
            not_before: None,
            expires_at: None,
            traceparent: None,
        }
    }
}

/// Omits the phone number and the text, which do not belong in logs.
impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Message")
            .field("dedup_key", &self.dedup_key)
            .field("kind", &self.kind)
            .finish_non_exhaustive()
    }
}

pub(crate) fn milliseconds(time: SystemTime) -> i64 {
    time.duration_since(UNIX_EPOCH)
        .map_or(0, |since| since.as_millis() as i64)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use serde_json::json;

    use super::*;

    fn message() -> Message {
        Message::new(
            "ORDER:1",
            "ORDER",
            "01000000001",
            json!({"text": "Hello", "left": 3}),
        )
    }

    fn open() -> Connection {
        let mut connection = Connection::open_in_memory().expect("opened");
        Outbox::install(&mut connection).expect("installed");
        Outbox::install(&mut connection).expect("a second time does nothing");
        connection
    }

    #[test]
    fn a_message_is_new_or_there_already_or_has_other_content() {
        let mut connection = open();
        let tx = connection.transaction().expect("begun");
        let Ok(Enqueued::New { message_id }) = Outbox::enqueue(&tx, &message()) else {
            panic!("it is new")
        };
        let again = Enqueued::Again { message_id };
        for (second, answer) in [
            (message(), &again),
            (
                Message {
                    priority: 1,
                    class: Class::Advertising,
                    ..message()
                },
                &again,
            ),
            (
                Message {
                    recipient: "01000000002".into(),
                    ..message()
                },
                &Enqueued::OtherContent,
            ),
            (
                Message {
                    payload: json!({"text": "Hello", "left": 4}),
                    ..message()
                },
                &Enqueued::OtherContent,
            ),
        ] {
            assert_eq!(
                Outbox::enqueue(&tx, &second).as_ref(),
                Ok(answer),
                "{:?}",
                second.payload
            );
        }
        // As another program may have written it, and what is left of an old message.
        for payload in [r#"{ "left": 3, "text": "Hello" }"#, "3:5feceb66"] {
            tx.execute("UPDATE outbox SET payload = ?1", [payload])
                .expect("written");
            assert_eq!(
                Outbox::enqueue(&tx, &message()).as_ref(),
                Ok(&again),
                "{payload}"
            );
        }
    }

    #[test]
    fn every_column_arrives_and_what_could_never_be_sent_is_refused() {
        let mut connection = open();
        let tx = connection.transaction().expect("begun");
        let time = |s| Some(UNIX_EPOCH + Duration::from_secs(s));
        let full = Message {
            destination: Some("gateway".into()),
            ordering_key: Some("customer 7".into()),
            not_before: time(1_800_000_000),
            expires_at: time(1_800_003_600),
            traceparent: Some("00-1-2-01".into()),
            ..message()
        };
        Outbox::enqueue(&tx, &full).expect("added");
        let row: String = tx
            .query_row(
                "SELECT concat_ws(' ', class, destination, ordering_key, priority, not_before_ms, expires_at_ms, traceparent, status)
                   FROM outbox",
                [],
                |row| row.get(0),
            )
            .expect("read");
        assert_eq!(
            row,
            "TRANSACTIONAL gateway customer 7 5 1800000000000 1800003600000 00-1-2-01 PENDING"
        );
        let error = Outbox::enqueue(
            &tx,
            &Message {
                dedup_key: "ORDER:2".into(),
                priority: 12,
                ..message()
            },
        );
        assert_eq!(
            error.expect_err("refused").to_string(),
            "onceward: priority must be 0 to 9"
        );
    }
}
