//! docs/developers/mysql.md, whose commands and SQL run as printed. `application.sh` stands in for
//! the machine's users, its editor and systemd.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use serde_json::Value;

use super::mysql::{Flavour, MySql};
use super::shop::{Shop, account, job_file, upgrade_note};
use crate::support::{manual, programs, wait};

const PAGE: &str = include_str!("../../../docs/developers/mysql.md");

fn blocks(language: &str) -> Vec<&'static str> {
    let fenced = PAGE.split("```").skip(1).step_by(2);
    fenced
        .filter_map(|block| block.strip_prefix(language)?.strip_prefix('\n'))
        .collect()
}

/// Starts a webhook, and returns its port and each event's `KEY=STATUS`.
fn receive_events() -> (u16, Arc<Mutex<Vec<String>>>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let events = Arc::new(Mutex::new(Vec::new()));

    let received = events.clone();
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let mut reader = BufReader::new(&stream);
            let mut length = 0;
            for line in reader
                .by_ref()
                .lines()
                .map_while(Result::ok)
                .take_while(|line| !line.is_empty())
            {
                if let Some(value) = line.to_lowercase().strip_prefix("content-length: ") {
                    length = value.parse().unwrap();
                }
            }

            if let Ok(event) = serde_json::from_reader::<_, Value>(reader.take(length)) {
                let text = |field: &str| event["data"][field].as_str().unwrap().to_owned();
                received
                    .lock()
                    .unwrap()
                    .push(format!("{}={}", text("dedup_key"), text("status")));
            }
            let _ = stream.write_all(b"HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n");
        }
    });
    (port, events)
}

/// Runs all of the page's commands, with the world's folder as `/etc/onceward`.
fn follow_the_page(shop: &Shop, database: &MySql, flavour: Flavour, webhook_port: u16) {
    let root = shop.world.path("").display().to_string();
    let commands = blocks("bash")
        .concat()
        .replace("/etc/onceward/", &root)
        .replace("/etc/systemd/", &format!("{root}systemd/"))
        .replace(
            "/usr/share/doc/onceward/",
            &manual::path("").display().to_string(),
        )
        .replace("127.0.0.1:8080", &format!("127.0.0.1:{webhook_port}"));
    run_commands(shop, database, flavour, &commands);
}

fn run_commands(shop: &Shop, database: &MySql, flavour: Flavour, commands: &str) {
    let root = shop.world.path("").display().to_string();
    let program = shop.world.program(&[]);
    let output = programs::command("bash")
        .args([
            "-c",
            &format!("{}{commands}", include_str!("application.sh")),
        ])
        .envs(
            program
                .get_envs()
                .filter_map(|(name, value)| Some((name, value?))),
        )
        .env("PROGRAM", program.get_program())
        .env("ROOT", &root)
        .env("CLIENT", flavour.client())
        .env("SOCKET", database.socket())
        .env("PORT", database.port.to_string())
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
}

fn the_page_works_on(flavour: Flavour) {
    let shop = Shop::new(&flavour.client());
    let database = MySql::start(flavour);
    let (webhook_port, events) = receive_events();
    follow_the_page(&shop, &database, flavour, webhook_port);
    wait("the first text is sent", || shop.world.count("SENT") == 1);

    let [send, schedule, reschedule, cancel, _, delete] = blocks("sql")[..] else {
        panic!("the page has other SQL")
    };
    // The agent's clock is not the database's.
    let now_s = shop.world.now_ms() / 1000;
    let commit = |sql: &str| {
        let sql = sql.replace("UNIX_TIMESTAMP()", &now_s.to_string());
        database.sql(&format!("SET time_zone = '-11:00'; BEGIN; {sql} COMMIT"));
        shop.job(0, &["messages"])
    };

    database.sql(&format!("BEGIN; {} ROLLBACK", send.replace("1842", "1841")));
    assert!(commit(send).contains("1 new"));
    wait("the order's text is sent", || shop.world.count("SENT") == 2);

    // Booking 41 is moved and cancelled. Booking 42 is only moved, in the same transaction.
    commit(schedule);
    assert!(commit(reschedule).contains("1 message cancelled"));
    assert!(commit(cancel).contains("1 message cancelled"));
    let other_booking = [schedule, reschedule].concat().replace(":41:", ":42:");
    let indented = r#"'{\n  "text": "김하늘 \\"16:00\\"\\n내일"\n}'"#;
    commit(&other_booking.replace("JSON_OBJECT('text', 'See you at 16:00.')", indented));

    // The agent keeps a reminder whose row is gone.
    database.sql("UPDATE onceward_message SET inserted_at = inserted_at - INTERVAL 31 DAY");
    assert!(commit(delete).contains("0 new, 0 already known"));
    shop.world.skip(Duration::from_secs(26 * 3_600));

    let expected = [
        "ORDER_READY:1842:21000102093015=SENT",
        "REMINDER:41:21000101110500:1=CANCELLED",
        "REMINDER:41:21000101110500:2=CANCELLED",
        "REMINDER:42:21000101110500:1=CANCELLED",
        "REMINDER:42:21000101110500:2=SENT",
    ];
    shop.world.hurry("the application has each result", || {
        let events = events.lock().unwrap();
        expected
            .iter()
            .all(|one| events.iter().any(|event| event == one))
    });
    assert_eq!(
        shop.texts(),
        [
            "Hello from MySQL",
            "Order 1842 is ready.",
            "김하늘 \"16:00\"\n내일"
        ]
    );
}

#[test]
#[ignore = "needs MariaDB"]
fn the_page_works_on_mariadb() {
    the_page_works_on(Flavour::MariaDb);
}

#[test]
#[ignore = "needs MySQL 8"]
fn the_page_works_on_mysql_8() {
    the_page_works_on(Flavour::MySql8);
}

#[test]
#[ignore = "needs MySQL 9"]
fn the_page_works_on_mysql_9() {
    the_page_works_on(Flavour::MySql9);
}

/// A shop that has followed the page, and has sent its first text.
fn established(flavour: Flavour) -> (Shop, MySql) {
    let shop = Shop::new(&flavour.client());
    let database = MySql::start(flavour);
    database.sql("SET GLOBAL autocommit = 0");
    follow_the_page(&shop, &database, flavour, receive_events().0);
    database.sql("SET GLOBAL autocommit = 1");
    wait("the first text is sent", || shop.world.count("SENT") == 1);
    (shop, database)
}

fn refuse_advertising(shop: &Shop, number: &str) {
    shop.world
        .exits(0, &["suppress", "add", number, "--class", "ADVERTISING"]);
}

/// Sends the page's advertisement and its order to a customer who has refused advertising.
fn only_the_order_reaches_a_refuser(shop: &Shop, database: &MySql) {
    let [order, .., advertisement, _] = blocks("sql")[..] else {
        panic!("the page has other SQL")
    };
    refuse_advertising(shop, "010-1234-5678");

    database.sql(advertisement);
    database.sql(&advertisement.replace(":17", ":18").to_lowercase());
    database.sql(order);
    database.sql("UPDATE onceward_message SET class = '' WHERE kind = 'ORDER_READY'");
    assert!(shop.job(0, &["messages"]).contains("3 new"));

    wait("the order's text is sent", || shop.world.count("SENT") == 2);
    wait("both are skipped", || shop.world.count("SKIPPED") == 2);
    assert_eq!(shop.texts(), ["Hello from MySQL", "Order 1842 is ready."]);
}

fn the_page_marks_advertising_on(flavour: Flavour) {
    let (shop, database) = established(flavour);
    only_the_order_reaches_a_refuser(&shop, &database);
}

#[test]
#[ignore = "needs MariaDB"]
fn the_page_marks_advertising_on_mariadb() {
    the_page_marks_advertising_on(Flavour::MariaDb);
}

#[test]
#[ignore = "needs MySQL 8"]
fn the_page_marks_advertising_on_mysql_8() {
    the_page_marks_advertising_on(Flavour::MySql8);
}

#[test]
#[ignore = "needs MySQL 9"]
fn the_page_marks_advertising_on_mysql_9() {
    the_page_marks_advertising_on(Flavour::MySql9);
}

#[test]
#[ignore = "needs MariaDB"]
fn a_job_without_the_class_gets_it_by_the_upgrade_note() {
    let (shop, database) = established(Flavour::MariaDb);
    let file = std::fs::read_to_string(shop.world.path("jobs/messages.sql")).unwrap();
    let field = upgrade_note("'class', ");
    let repeats_nothing = || {
        let said = shop.job(0, &["messages"]);
        assert!(said.contains("0 new, 2 already known"), "{said}");
    };

    assert!(file.contains(field));
    let former = file.replace(field, "'priority', NULL");
    shop.world.write("jobs/messages.sql", &former);
    shop.job(0, &["messages"]);
    database.sql("ALTER TABLE onceward_message DROP class");
    database.sql(blocks("sql")[1]);
    shop.job(0, &["messages"]);

    database.sql(upgrade_note("ALTER TABLE onceward_message"));
    repeats_nothing();
    shop.world.write("jobs/messages.sql", &file);
    repeats_nothing();

    only_the_order_reaches_a_refuser(&shop, &database);
    assert_eq!(shop.messages("HELD"), "");
}

fn the_page_has_no_trap_on(flavour: Flavour) {
    let (shop, database) = established(flavour);
    let [send, schedule, ..] = blocks("sql")[..] else {
        panic!("the page has other SQL")
    };

    // A prepared transaction stays open after its session.
    database.sql("SET GLOBAL TRANSACTION ISOLATION LEVEL READ UNCOMMITTED");
    database.sql(&format!("XA START 'a'; {send} XA END 'a'; XA PREPARE 'a'"));
    assert!(shop.job(0, &["messages"]).contains("0 new"));

    // From here on, a result would end after its first row.
    database.sql("SET GLOBAL sql_select_limit = 1");

    database.sql(schedule);
    database.sql("INSERT INTO onceward_message (dedup_key, action) VALUES ('REMINDER:41:21000101110500:1', 'CANCEL')");
    assert!(shop.job(0, &["messages"]).contains("1 message cancelled"));

    let zero = "SET sql_mode = ''; INSERT INTO onceward_message (inserted_at, dedup_key) VALUES ('0000-00-00', 'zero')";
    assert!(
        database
            .error_of(zero)
            .to_lowercase()
            .contains("constraint")
    );
    database.sql("XA ROLLBACK 'a'");

    // The other page's account exists by now, and must still get its grant.
    database.sql(super::SCHEMA);
    database.sql(account("1."));
    shop.add_job("shipped", job_file("2."), &database);
    shop.job(0, &["shipped", "--dry-run"]);

    leave_the_limit(&shop, &database, flavour);
}

/// A notice of which the job has queued a part, before the rest stops it.
fn leave_the_limit(shop: &Shop, database: &MySql, flavour: Flavour) {
    let notice = |key: &str, customer: u32| {
        database.sql(&format!(
            "INSERT INTO onceward_message (dedup_key, kind, recipient, payload)
             VALUES ('{key}', 'NOTICE', '010-2000-000{customer}', JSON_OBJECT('text', '휴무 안내 {customer}'))"
        ));
    };
    notice("queued", 1);
    shop.job(0, &["messages"]);

    // Two keys differ only in case. Rows that are far too long take little work.
    notice("waiting", 2);
    notice("WAITING", 3);
    notice("offer", 5);
    database.sql("UPDATE onceward_message SET class = '' WHERE dedup_key = 'waiting'");
    database.sql("UPDATE onceward_message SET class = 'advertising' WHERE dedup_key = 'offer'");
    refuse_advertising(shop, "010-2000-0005");
    database.sql(
        "INSERT INTO onceward_message (dedup_key, kind, recipient, payload)
         WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 70)
         SELECT 'WAITING', 'NOTICE', '010-2000-0004', JSON_OBJECT('text', REPEAT('a', 1000000)) FROM n;
         INSERT INTO onceward_message (dedup_key, action) VALUES ('WAITING', 'cancel')",
    );
    database.sql(blocks("sql")[0]);
    assert!(
        shop.job(1, &["messages"])
            .contains("mysql.md#above-the-limit")
    );

    let steps = PAGE.split("```sh\n").skip(1);
    let steps = String::from_iter(steps.map(|step| step.split("   ```").next().unwrap()));
    let with_safe_updates = "CLIENT_OPTIONS=--safe-updates\n".to_owned() + &steps;
    let commands = with_safe_updates.replace("\n   ", "\n");
    run_commands(shop, database, flavour, &commands);
    shop.job(0, &["messages"]);

    wait("the rest is sent", || shop.world.count("SENT") == 4);
    wait("the offer is skipped", || shop.world.count("SKIPPED") == 1);
    assert_eq!(shop.messages("PENDING") + &shop.messages("HELD"), "");
    assert_eq!(
        shop.texts(),
        [
            "Hello from MySQL",
            "Order 1842 is ready.",
            "휴무 안내 1",
            "휴무 안내 2"
        ]
    );
}

#[test]
#[ignore = "needs MariaDB"]
fn the_page_has_no_trap_on_mariadb() {
    the_page_has_no_trap_on(Flavour::MariaDb);
}

#[test]
#[ignore = "needs MySQL 8"]
fn the_page_has_no_trap_on_mysql_8() {
    the_page_has_no_trap_on(Flavour::MySql8);
}

#[test]
#[ignore = "needs MySQL 9"]
fn the_page_has_no_trap_on_mysql_9() {
    the_page_has_no_trap_on(Flavour::MySql9);
}
