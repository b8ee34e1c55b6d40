//! Cancelling and rescheduling, on the real program.

mod answers;
mod at_once;
mod backlogs;
mod bulk_stops;
mod interfaces;
mod outages;
mod send_times;

use std::time::Duration;

use crate::support::{World, rows_as_text, wait};
use rusqlite::Connection;

const HOUR: Duration = Duration::from_secs(3_600);

/// An application with the outbox in its own file.
struct Shop {
    world: World,
    started_ms: i64,
}

impl Shop {
    fn new() -> Self {
        let world = World::new();
        let shop = Self {
            started_ms: world.now_ms(),
            world,
        };
        shop.commit(&["CREATE TABLE appointment (id)"]);
        shop.run(&[
            "source",
            "add",
            "shop",
            &shop.world.path("shop.db").to_string_lossy(),
        ]);
        shop
    }

    #[track_caller]
    fn run(&self, arguments: &[&str]) -> String {
        let done = self.world.command(arguments);
        assert_eq!(done.code, 0, "{}", done.text());
        done.text()
    }

    fn open(&self) -> Connection {
        let connection = Connection::open(self.world.path("shop.db")).expect("opened");
        connection.busy_timeout(crate::support::SOON).expect("set");
        connection
    }

    fn commit(&self, statements: &[&str]) {
        self.open()
            .execute_batch(&format!(
                "BEGIN IMMEDIATE; {}; COMMIT",
                statements.join(";")
            ))
            .expect("committed");
    }

    fn query(&self, sql: &str) -> String {
        rows_as_text(&self.open(), sql).expect("read")
    }

    fn hour(&self, hour: i64) -> i64 {
        self.started_ms + hour * HOUR.as_millis() as i64
    }

    /// Hour 0 means at once.
    fn book(&self, key: &str, hour: i64) -> String {
        book(key, self.hour(hour), self.hour(24))
    }

    fn reschedule(&self, key: &str, hour: i64) -> String {
        reschedule(key, self.hour(hour))
    }

    fn wait_for(&self, key: &str, status: &str) {
        let sql = format!("SELECT status FROM outbox WHERE dedup_key = '{key}'");
        wait(&format!("{key} is {status}"), || self.query(&sql) == status);
    }

    /// Waits for all results.
    fn results(&self) -> String {
        wait("all are answered", || {
            self.query("SELECT count(*) FROM outbox_request WHERE result IS NULL") == "0"
        });
        self.query("SELECT result FROM outbox_request ORDER BY id")
            .replace('\n', " ")
    }

    fn due_ms(&self, key: &str) -> Option<i64> {
        self.world.ask(
            "inbox",
            &format!("SELECT due_ms FROM inbox WHERE dedup_key = '{key}'"),
        )
    }

    fn sent(&self) -> u64 {
        self.world.vendor.ledger().totals().accepted
    }
}

fn book(key: &str, at_ms: i64, deadline_ms: i64) -> String {
    format!(
        "INSERT INTO outbox (dedup_key, kind, recipient, payload, not_before_ms, expires_at_ms)
         VALUES ('{key}', 'K', '01000000001', '{{}}', {at_ms}, {deadline_ms})"
    )
}

fn cancel(key: &str) -> String {
    format!("INSERT INTO outbox_request (dedup_key, action) VALUES ('{key}', 'cancel')")
}

fn reschedule(key: &str, at_ms: i64) -> String {
    format!(
        "INSERT INTO outbox_request (dedup_key, action, not_before_ms) VALUES ('{key}', 'reschedule', {at_ms})"
    )
}
