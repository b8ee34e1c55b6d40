//! After a start or a pause, no message overtakes a cancellation or a correction behind a backlog.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use rusqlite::Connection;

use crate::support::{SOON, World, reason, side_by_side, wait};

/// An application, and the tables that take its messages and its requests.
struct Application {
    world: World,
    file: Connection,
    messages: &'static str,
    requests: &'static str,
}

impl Application {
    fn new(source: &str) -> Self {
        let world = World::new();
        let path = match source {
            "own" => world.database("outbox"),
            _ => world.path("shop.db"),
        };
        let file = Connection::open(&path).unwrap();
        file.busy_timeout(SOON).unwrap();

        let add = ["source", "add", "shop", path.to_str().unwrap(), "--follow"];
        let (mut messages, mut requests) = ("outbox", "outbox_request");
        if source == "followed" {
            file.execute_batch("PRAGMA journal_mode = WAL").unwrap();
            file.execute_batch(include_str!("../../../schema.follow.sql"))
                .unwrap();
            world.exits(0, &add);
            (messages, requests) = ("onceward_log", "onceward_log");
        } else if source == "outbox" {
            file.execute_batch("CREATE TABLE sale (id)").unwrap();
            world.exits(0, &add[..4]);
        }

        Self {
            world,
            file,
            messages,
            requests,
        }
    }

    fn insert(&self, key: &str, to: &str, in_ms: Option<i64>) {
        let sql = format!(
            "INSERT INTO {} (message_id, dedup_key, kind, recipient, payload, not_before_ms)
             VALUES (?1, ?1, 'K', ?2, '{{}}', ?3)",
            self.messages
        );
        let at_ms = in_ms.map(|ms| self.world.now_ms() + ms);
        self.file.execute(&sql, (key, to, at_ms)).unwrap();
    }
}

/// SQL that inserts `count` messages for the year 2100.
fn backlog(table: &str, count: u32) -> String {
    format!(
        "WITH RECURSIVE key (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM key WHERE n < {count})
         INSERT INTO {table} (dedup_key, kind, recipient, payload, not_before_ms)
         SELECT hex(randomblob(8)), 'K', '01000000009', '{{}}', 32472144000000 FROM key;"
    )
}

#[test]
fn after_a_start_a_message_waits_for_its_correction_behind_a_backlog() {
    side_by_side(["own", "outbox", "followed"], |source| {
        let shop = Application::new(source);
        let world = &shop.world;
        shop.insert("waiting", "01000000001", Some(600_000));
        shop.insert("untouched", "01000000001", Some(600_000));
        let agent = world.start();
        wait("both wait", || world.count("PENDING") == 2);
        agent.stop();

        shop.insert("unread", "01000000001", None);
        shop.file
            .execute_batch(&backlog(shop.messages, 1_000))
            .unwrap();
        for key in ["waiting", "unread"] {
            let sql = format!(
                "INSERT INTO {} (dedup_key, kind, recipient, payload) VALUES (?1, 'K', '01000000002', '{{}}')",
                shop.messages
            );
            shop.file.execute(&sql, [key]).unwrap();
        }

        world.skip(Duration::from_secs(601));
        let _agent = world.start();
        world.ends("untouched", "SENT", 1);
        for id in ["waiting", "unread"] {
            world.ends(id, "HELD", 0);
            assert!(reason(world, id).contains("NUMBER_CORRECTED"), "{source}");
        }
    });
}

#[test]
fn a_message_goes_once_its_corrected_text_is_read() {
    let shop = Application::new("own");
    shop.insert("order", "01000000001", None);
    let correction = "INSERT INTO outbox (dedup_key, kind, recipient, payload) VALUES ('order', 'K', '01000000001', '{\"a\":1}')";
    shop.file
        .execute_batch(&(backlog("outbox", 600) + correction))
        .unwrap();

    let _agent = shop.world.start();
    shop.world.ends("order", "SENT", 1);
    assert_eq!(shop.world.count("HELD"), 1);
}

#[test]
fn after_a_pause_a_message_waits_for_its_cancellation_behind_a_backlog() {
    side_by_side(["outbox", "followed"], |source| {
        let shop = Application::new(source);
        let world = &shop.world;
        let _agent = world.start();
        world.exits(0, &["pause"]);
        shop.insert("cancelled", "01000000001", None);
        shop.insert("wanted", "01000000001", None);
        wait("both wait", || world.count("PENDING") == 2);

        let sql = format!(
            "WITH RECURSIVE key (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM key WHERE n < 3000)
             INSERT INTO {} (dedup_key, action) SELECT iif(n = 3000, 'cancelled', n), 'cancel' FROM key",
            shop.requests
        );
        shop.file.execute_batch(&sql).unwrap();
        world.exits(0, &["resume"]);
        world.ends("wanted", "SENT", 1);
        world.ends("cancelled", "CANCELLED", 0);
    });
}

#[test]
fn a_relay_that_is_slow_to_read_is_still_awaited_after_a_pause() {
    let shop = Application::new("outbox");
    let world = &shop.world;
    let _agent = world.start();
    world.exits(0, &["pause"]);
    shop.insert("order", "01000000001", None);
    wait("it waits", || world.count("PENDING") == 1);

    // The lock ends before the relay's read times out.
    let cancel = "BEGIN EXCLUSIVE; INSERT INTO outbox_request (dedup_key, action) VALUES ('order', 'cancel')";
    shop.file.execute_batch(cancel).unwrap();
    world.exits(0, &["resume"]);
    let is_blocked = "SELECT 1 FROM inbox WHERE behind = 4 OR status <> 'PENDING'";
    wait("it is blocked", || {
        !world.rows("inbox", is_blocked).is_empty()
    });
    shop.file.execute_batch("COMMIT").unwrap();
    world.ends("order", "CANCELLED", 0);
}

#[test]
fn a_correction_does_not_wait_for_later_rows() {
    let shop = Application::new("own");
    shop.insert("order", "01000000001", None);
    let correction = "INSERT INTO outbox (dedup_key, kind, recipient, payload) VALUES ('order', 'K', '01000000001', '[]');";
    let rows = correction.to_owned() + &backlog("outbox", 600);
    shop.file.execute_batch(&rows).unwrap();

    let _agent = shop.world.start();
    shop.world.ends("order", "SENT", 1);
    let place = "SELECT id FROM inbox WHERE status = 'HELD'";
    assert!(shop.world.ask::<i64>("inbox", place).unwrap() < 300);
}

#[test]
fn a_locked_source_does_not_keep_its_messages_after_a_pause() {
    let shop = Application::new("outbox");
    let world = &shop.world;
    let _agent = world.start();
    world.exits(0, &["pause"]);
    shop.insert("order", "01000000001", None);
    wait("it waits", || world.count("PENDING") == 1);

    let lock = "PRAGMA locking_mode = EXCLUSIVE; INSERT INTO sale VALUES (1)";
    shop.file.execute_batch(lock).unwrap();
    world.exits(0, &["resume"]);
    wait("it goes", || world.requests("order") == 1);
}

#[test]
#[ignore = "a long scenario"]
fn rows_that_keep_arriving_do_not_prolong_the_wait() {
    let shop = Application::new("followed");
    let world = &shop.world;
    let _agent = world.start();
    world.exits(0, &["pause"]);
    shop.insert("order", "01000000001", None);
    wait("it waits", || world.count("PENDING") == 1);

    // The application stays some pages ahead of the mirror.
    let is_over = AtomicBool::new(false);
    let (path, mirror) = (
        world.path("shop.db"),
        world.path("state/mirrors/shop.mirror.db"),
    );
    let last_id = |file: &Connection, table: &str| -> i64 {
        let sql = format!("SELECT max(id) FROM {table}");
        file.query_row(&sql, [], |row| row.get(0)).unwrap()
    };
    let keep_ahead = || {
        let [file, mirror] = [&path, &mirror].map(|path| Connection::open(path).unwrap());
        while !is_over.load(Ordering::SeqCst) && last_id(&file, "onceward_log") < 100_000 {
            if last_id(&file, "onceward_log") < last_id(&mirror, "outbox") + 5_000 {
                file.execute_batch(&backlog("onceward_log", 1_000)).unwrap();
            }
            std::thread::sleep(Duration::from_millis(5));
        }
        is_over.load(Ordering::SeqCst)
    };

    shop.file
        .execute_batch(&backlog("onceward_log", 5_000))
        .unwrap();
    std::thread::scope(|scope| {
        let application = scope.spawn(keep_ahead);
        world.exits(0, &["resume"]);
        wait("it goes", || world.requests("order") == 1);
        is_over.store(true, Ordering::SeqCst);
        assert!(
            application.join().unwrap(),
            "it went only after the last row"
        );
    });
}

#[test]
fn cancellations_of_rows_that_are_not_ingested_do_not_stall_an_earlier_message() {
    let shop = Application::new("own");
    let world = &shop.world;
    let agent = world.start();
    world.exits(0, &["pause"]);
    let order = world.insert("order");
    wait("it waits", || world.status(&order) == "PENDING");
    agent.stop();
    world.exits(0, &["resume"]);

    let fill = "BEGIN;
        WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 6000)
        INSERT INTO outbox (dedup_key, kind, recipient, payload, priority, not_before_ms)
        SELECT 'row:' || i, 'K', '01020000001', '{}', 9, (unixepoch() + 86400) * 1000 FROM n;
        INSERT INTO outbox_request (dedup_key, action) SELECT dedup_key, 'cancel' FROM outbox ORDER BY id DESC LIMIT 600;
        COMMIT";
    shop.file.execute_batch(fill).unwrap();
    let _agent = world.start();
    wait("all are cancelled", || world.count("CANCELLED") == 600);
    world.ends(&order, "SENT", 1);

    let before = "SELECT (SELECT started_at_ms FROM attempt) < min(taken_at_ms) FROM inbox WHERE status = 'CANCELLED'";
    assert_eq!(world.rows("inbox", before), "1");
}
