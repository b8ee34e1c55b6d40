//! docs/developers/mysql.md, whose commands and SQL run as printed. `application.sh` stands in for
//! the machine's users, its editor and systemd.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use serde_json::Value;

use super::mysql::{Flavour, MySql};
use super::shop::Shop;
use crate::support::{manual, programs, wait};

const PAGE: &str = include_str!("../../../docs/developers/mysql.md");
/// After the last send time on the page, and before its deadline.
const DUE_MS: i64 = 1_893_636_060_000;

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

    let [send, schedule, reschedule, cancel, delete] = blocks("sql")[..] else {
        panic!("the page has other SQL")
    };
    let commit = |sql: &str| {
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
    let wait_ms = DUE_MS - shop.world.now_ms();
    assert!(wait_ms > 0, "give the page later dates");
    shop.world.skip(Duration::from_millis(wait_ms as u64));

    let expected = [
        "ORDER_READY:1842:20300102093015=SENT",
        "REMINDER:41:20300101110500:1=CANCELLED",
        "REMINDER:41:20300101110500:2=CANCELLED",
        "REMINDER:42:20300101110500:1=CANCELLED",
        "REMINDER:42:20300101110500:2=SENT",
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
