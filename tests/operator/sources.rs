//! One suite for every kind of source: `outbox.db`, an application's SQLite file, and PostgreSQL.
//! Operator commands reach all of them through one interface, so each must give the same answers.

use std::ops::Range;

use rusqlite::Connection;
use serde_json::{Value, json};

use crate::postgres::Server;
use crate::support::{World, run, wait};

const SETTINGS: &str =
    "payload = 'neutral'\nbody = '{\"to\": {{ recipient }}, \"text\": {{ text }}}'\n";

enum Database {
    Own,
    Application,
    Postgres(Server),
}

struct Source {
    world: World,
    database: Database,
    name: &'static str,
}

impl Source {
    fn new(database: Database) -> Self {
        let world = match &database {
            Database::Postgres(server) => {
                World::with(&format!("{SETTINGS}{}", Server::settings(server.port)))
            }
            _ => World::with(SETTINGS),
        };
        let name = if matches!(database, Database::Own) {
            "outbox"
        } else {
            "shop"
        };
        let source = Self {
            world,
            database,
            name,
        };
        if let Database::Application = source.database {
            source.sql("CREATE TABLE orders (id INTEGER PRIMARY KEY)");
            run(
                &source.world,
                &[
                    "source",
                    "add",
                    name,
                    source.world.path("shop.db").to_str().unwrap(),
                ],
            );
        }
        source
    }

    fn sql(&self, sql: &str) {
        match &self.database {
            Database::Own => self.world.open("outbox").execute_batch(sql).unwrap(),
            Database::Application => Connection::open(self.world.path("shop.db"))
                .unwrap()
                .execute_batch(sql)
                .unwrap(),
            Database::Postgres(server) => {
                drop(server.sql(&format!("SET search_path = onceward; {sql}")))
            }
        }
    }

    /// Even numbers have the kind EVEN.
    fn insert(&self, numbers: Range<usize>) {
        let row = |n: usize| {
            format!(
                r#"('K:{n}', '{}', '0102000{n:04}', '{{"text": "Hi {n}"}}')"#,
                ["EVEN", "ODD"][n % 2]
            )
        };
        let rows: Vec<String> = numbers.map(row).collect();
        self.sql(&format!(
            "INSERT INTO outbox (dedup_key, kind, recipient, payload) VALUES {}",
            rows.join(", ")
        ));
    }

    #[track_caller]
    fn json(&self, arguments: &[&str]) -> Value {
        let done = self.world.command(&[arguments, &["--json"]].concat());
        serde_json::from_str(&done.out).unwrap_or_else(|_| panic!("{arguments:?}: {}", done.text()))
    }

    fn status(&self) -> Value {
        let sources = self.json(&["status"])["sources"].take();
        sources
            .as_array()
            .unwrap()
            .iter()
            .find(|source| source["name"] == self.name)
            .unwrap()
            .clone()
    }

    fn keys(&self, filter: &[&str]) -> Vec<String> {
        let page = self.json(&[&["queue"], filter].concat());
        page["messages"]
            .as_array()
            .unwrap()
            .iter()
            .map(|one| one["dedup_key"].as_str().unwrap().to_owned())
            .collect()
    }
}

fn waiting_messages_are_counted_found_and_listed(source: Source) {
    assert_eq!(
        (&source.status()["state"], &source.status()["waiting"]),
        (&json!("OK"), &json!(0))
    );
    source.insert(0..5);
    assert_eq!(source.status()["waiting"], 5);

    let message = source.json(&["show", "K:3"])["message"].take();
    let fields = ["source", "status", "in_outbox", "agent"].map(|field| &message[field]);
    assert_eq!(json!(fields), json!([source.name, "PENDING", true, null]));
    assert_eq!(
        source.json(&["show", message["message_id"].as_str().unwrap()])["message"]["dedup_key"],
        "K:3"
    );
    assert!(
        source
            .world
            .command(&["show", "K:9"])
            .text()
            .contains("no message has")
    );

    assert_eq!(
        source.keys(&["--source", source.name]),
        ["K:4", "K:3", "K:2", "K:1", "K:0"]
    );
    assert_eq!(source.keys(&["--kind", "ODD"]), ["K:3", "K:1"]);
    assert_eq!(source.keys(&["--to", "010-2000-0002"]), ["K:2"]);
    assert_eq!(source.keys(&["--key", "K:4"]), ["K:4"]);
    assert_eq!(source.keys(&["--state", "SENT"]), [""; 0]);
    assert_eq!(source.keys(&["--state", "SENT", "--key", "K:4"]), [""; 0]);
}

fn an_export_of_several_pages_has_each_message_once(source: Source) {
    source.insert(0..1_100);
    let csv = run(&source.world, &["queue", "--csv"]);
    let keys: Vec<&str> = csv
        .split(',')
        .filter(|cell| cell.starts_with("K:"))
        .collect();
    assert_eq!(
        keys,
        (0..1_100)
            .rev()
            .map(|n| format!("K:{n}"))
            .collect::<Vec<_>>()
    );
}

fn sent_messages_agree_with_the_inbox_and_can_be_erased(source: Source) {
    source.insert(0..3);
    let _agent = source.world.start();
    wait("all are sent", || source.world.count("SENT") == 3);
    wait("the outbox is up to date", || {
        run(&source.world, &["check", "--ledger"]).contains("Inbox and outboxes agree.\n")
    });
    assert_eq!(source.status()["waiting"], 0);
    assert_eq!(source.keys(&[]).len(), 3);
    assert_eq!(
        source.json(&["erase", "--to", "010-2000-0001", "--yes"])["messages"],
        1
    );
    assert_eq!(source.keys(&["--to", "010-2000-0001"]), [""; 0]);
}

fn drift_is_shown_checked_and_repaired(source: Source) {
    let (world, name) = (&source.world, source.name);
    assert!(run(world, &["migrate", name]).contains("up to date"));
    assert!(run(world, &["migrate", name, "--sql"]).contains("is up to date"));
    let on_table = if matches!(source.database, Database::Postgres(_)) {
        " ON outbox"
    } else {
        ""
    };
    source.sql(&format!("DROP TRIGGER outbox_delete{on_table}"));

    assert_eq!(
        (&source.status()["state"], &source.status()["reason_code"]),
        (&json!("TROUBLE"), &json!("SOURCE_DRIFT"))
    );
    let verdicts = source.json(&["check"])["verdicts"].take();
    let is_reported = |one: &Value| {
        one["what"] == format!("source {name}")
            && one["verdict"] == "bad"
            && one["text"].as_str().unwrap().contains("outbox_delete")
    };
    assert!(
        verdicts.as_array().unwrap().iter().any(is_reported),
        "{verdicts}"
    );
    assert!(run(world, &["migrate", name, "--sql"]).contains("outbox_delete"));
    assert!(run(world, &["migrate", name]).contains("repaired"));
    assert_eq!(source.status()["state"], "OK");
}

/// Whatever the source, the batch is stored in `outbox.db`.
fn a_batch_is_queued_once(source: Source) {
    let world = &source.world;
    let _agent = world.start();
    world.write("list.csv", "Name,Phone\nA,010-2000-0001\nB,010-2000-0002\n");
    let file = world.path("list.csv");
    let send = [
        "send",
        file.to_str().unwrap(),
        "--batch",
        "flu",
        "--text",
        "Hello #{Name}",
    ];
    wait("the source accepts batches", || {
        world.command(&[&send[..], &["--dry-run"]].concat()).code == 0
    });
    for queued in [2, 0] {
        assert_eq!(
            source.json(&[&send[..], &["--yes"]].concat())["queued"],
            queued
        );
    }
    wait("both are sent", || {
        source.json(&["batch", "flu"])["states"]["SENT"] == 2
    });
    assert_eq!(world.vendor.ledger().totals().accepted, 2);
}

macro_rules! for_each_database {
    ($($case:ident),*) => {$(
        mod $case {
            use super::{Database, Server, Source};

            #[test]
            fn own_outbox() {
                super::$case(Source::new(Database::Own));
            }

            #[test]
            fn application_file() {
                super::$case(Source::new(Database::Application));
            }

            #[test]
            #[ignore = "needs PostgreSQL"]
            fn postgres() {
                super::$case(Source::new(Database::Postgres(Server::start())));
            }
        }
    )*};
}

for_each_database!(
    waiting_messages_are_counted_found_and_listed,
    an_export_of_several_pages_has_each_message_once,
    sent_messages_agree_with_the_inbox_and_can_be_erased,
    drift_is_shown_checked_and_repaired,
    a_batch_is_queued_once
);

#[test]
fn check_warns_of_a_foreign_key_to_an_applications_outbox_unless_it_sets_null() {
    for (flags, table) in [
        (&[][..], "outbox"),
        (&["--table", "onceward_outbox"], "onceward_outbox"),
    ] {
        let world = World::new();
        let path = world.path("shop.db");
        let sql = format!(
            "CREATE TABLE visit (message REFERENCES {table} ON DELETE CASCADE);
             CREATE TABLE bill (message REFERENCES {} (id));
             CREATE TABLE harmless (message REFERENCES {table} ON DELETE SET NULL, visit REFERENCES visit)",
            table.to_uppercase()
        );
        Connection::open(&path)
            .unwrap()
            .execute_batch(&sql)
            .unwrap();
        run(
            &world,
            &[&["source", "add", "shop", path.to_str().unwrap()], flags].concat(),
        );
        let _agent = world.start();

        let said = world.exits(0, &["check"]);

        let warns = |name| {
            said.lines()
                .any(|line| line.starts_with("warning  source shop") && line.contains(name))
        };
        assert_eq!(
            ["visit has", "bill has", "harmless has"].map(warns),
            [true, true, false],
            "{said}"
        );
    }
}
