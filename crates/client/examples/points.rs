//! Points accounts in an application's own file. Takes events from a broker that may deliver them
//! more than once, and sends each customer a message.
//!
//! ```sh
//! echo '{"id": "E-1", "phone": "01000000001", "points": 50}' | cargo run --example points -- points.db
//! ```

use std::io::{BufRead, Write};

use onceward_client::{Message, OnceError, Outbox, once};
use rusqlite::{Connection, Transaction, params};
use serde::Deserialize;
use serde_json::json;

/// What the broker delivers.
#[derive(Deserialize)]
struct Event {
    id: String,
    phone: String,
    points: i64,
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let file = std::env::args()
        .nth(1)
        .ok_or("usage: points FILE < EVENTS")?;
    work(&file, std::io::stdin().lock(), std::io::stdout().lock())
}

/// Reads one event per line, and writes one answer per line.
pub fn work(
    file: &str,
    events: impl BufRead,
    mut answers: impl Write,
) -> Result<(), Box<dyn std::error::Error>> {
    let mut connection = Connection::open(file)?;
    connection.execute_batch(
        "CREATE TABLE IF NOT EXISTS account (phone TEXT PRIMARY KEY, points INTEGER NOT NULL);
         CREATE TABLE IF NOT EXISTS set_aside (event_id TEXT, content TEXT, PRIMARY KEY (event_id, content))",
    )?;
    Outbox::install(&mut connection)?;

    for line in events.lines() {
        let event: Event = serde_json::from_str(&line?)?;
        let content = format!("{} {}", event.phone, event.points);

        let result = once(&mut connection, "points", &event.id, &content, |tx| {
            book(tx, &event)
        });
        match result {
            // The event can be acknowledged.
            Ok(points) => writeln!(answers, "{} done: {points} points", event.id)?,
            // A redelivery would fail again, so acknowledge the event, and leave it to a person.
            Err(OnceError::OtherContent) => {
                let set_aside = "INSERT OR IGNORE INTO set_aside VALUES (?1, ?2)";
                connection.execute(set_aside, [&event.id, &content])?;
                writeln!(
                    answers,
                    "{} set aside: its id was used with different content",
                    event.id
                )?;
            }
            // The event should be redelivered.
            Err(error) => writeln!(answers, "{} failed: {error}", event.id)?,
        }
    }

    Ok(())
}

fn book(tx: &Transaction<'_>, event: &Event) -> rusqlite::Result<i64> {
    let points: i64 = tx.query_row(
        "INSERT INTO account (phone, points) VALUES (?1, ?2)
         ON CONFLICT (phone) DO UPDATE SET points = points + excluded.points RETURNING points",
        params![event.phone, event.points],
        |row| row.get(0),
    )?;

    let text = format!("You have {points} points now.");
    let payload = json!({"text": text});
    let dedup_key = format!("POINTS:{}", event.id);
    let message = Message::new(dedup_key, "POINTS", &event.phone, payload);
    Outbox::enqueue(tx, &message)?;

    Ok(points)
}
