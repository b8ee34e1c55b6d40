//! An erased customer is gone from the files' bytes, and gets nothing again.

use std::os::unix::process::ExitStatusExt;

use super::{BIZ, LATER, age, json, run, unknown};
use crate::postgres::Server;
use crate::support::{World, rows_as_text, wait};

const NUMBER: &str = "010-7777-4321";
const ERASE: [&str; 4] = ["erase", "--to", NUMBER, "--yes"];
const SPELLINGS: [&str; 6] = [
    "01077774321",
    "+82 10 7777 43 21",
    "010-7777-4321 (Kim)",
    "０１０－７７７７－４３２１",
    "1077774321.0",
    "010.7777.4321 ",
];

fn insert(world: &World, key: &str, more: &[(&str, &str)]) -> String {
    let columns = [
        ("recipient", "'01077774321'"),
        ("payload", r#"'{"text": "PRIVATE"}'"#),
    ];
    world.insert_with(key, &[&columns, more].concat())
}

/// Occurrences of the number or the text in the databases and their WALs.
fn traces(world: &World) -> usize {
    let files = ["state/inbox", "state/outbox", ""]
        .into_iter()
        .flat_map(|name| world.path(name).read_dir().unwrap());
    let count = |text: &str| {
        let text = text.replace("+201077774321", ""); // another customer, in Egypt
        [
            "PRIVATE",
            "77774321",
            "7777-4321",
            "7777 43",
            "7777.4321",
            "４３２１",
        ]
        .map(|part| text.matches(part).count())
    };
    files
        .flat_map(|file| {
            count(&String::from_utf8_lossy(
                &std::fs::read(file.unwrap().path()).unwrap_or_default(),
            ))
        })
        .sum()
}

fn found(world: &World, to: &str) -> usize {
    json(world, &["queue", "--to", to])["messages"]
        .as_array()
        .unwrap()
        .len()
}

#[test]
fn search_and_erase_find_every_spelling_and_nobody_else() {
    let world = World::new();
    for (key, to) in SPELLINGS
        .iter()
        .chain(&["01066664321", "+20 10 7777-43-21", "Kim@Example.com"])
        .enumerate()
    {
        world.insert_with(
            &key.to_string(),
            &[("recipient", &format!("'{to}'")), LATER],
        );
    }
    assert_eq!(found(&world, NUMBER), 6, "in the outbox");
    let _agent = world.start();
    wait("they are ingested", || world.count("PENDING") == 9);
    assert_eq!(world.command(&ERASE[..3]).code, 64);
    assert_eq!(world.command(&["erase", "--to", "4321", "--yes"]).code, 65);
    assert_eq!(
        [NUMBER, "+821077774321", "kim@example.com"].map(|to| found(&world, to)),
        [6, 6, 1]
    );
    assert_eq!(json(&world, &ERASE)["cancelled"], 6);
    assert_eq!((traces(&world), world.count("PENDING")), (0, 3));
}

#[test]
fn a_mistyped_number_is_erased_only_if_a_message_has_it() {
    let world = World::new();
    let typos = ["010-7777-432", "010-7777-43210", "010-777O-4321"];
    for to in typos.into_iter().chain([NUMBER]) {
        world.insert_with(to, &[("recipient", &format!("'{to}'")), LATER]);
    }
    let _agent = world.start();
    let kept = || world.rows("inbox", "SELECT count(recipient) FROM v_record");
    wait("they are ingested", || kept() == "4");

    for to in ["010-7777-431", "010-7777-4321, 010-7777-432"] {
        world.exits(65, &["erase", "--to", to, "--yes"]);
    }
    for (to, left) in typos.into_iter().zip(["3", "2", "1"]) {
        world.exits(0, &["erase", "--to", to, "--yes"]);
        assert_eq!(kept(), left, "{to}");
    }
    assert_eq!(found(&world, NUMBER), 1);
}

#[test]
fn search_follows_the_region() {
    let world = World::new();
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    world.write(
        "onceward.toml",
        &settings.replace("[agent]", "[agent]\nregion = 'US'\ntimezone = 'Asia/Tokyo'"),
    );
    world.insert_with("national", &[("recipient", "'(202) 555-0100'")]);
    assert_eq!(found(&world, "+12025550100"), 1);
}

#[test]
fn every_state_is_erased_and_a_repeated_event_sends_nothing() {
    let world = World::with(&format!(
        "{BIZ}[[template]]\nname = 'hello'\ntext = 'Hello #{{name}}'"
    ));
    unknown(&world, "error", NUMBER);
    world.outwait_requests();
    let _agent = world.start();
    let template = [
        ("destination", "'biz'"),
        (
            "payload",
            r#"'{"template": "hello", "variables": {"name": "PRIVATE"}}'"#,
        ),
    ];
    let rendered = insert(&world, "rendered", &template);
    let waiting = insert(
        &world,
        "waiting",
        &[LATER, ("ordering_key", "'customer-01077774321'")],
    );
    insert(&world, "waiting", &[("kind", "'CONFLICT'")]);
    wait("it has ended", || {
        !matches!(&*world.status(&rendered), "" | "PENDING" | "SENDING")
    });
    world.ends(&rendered, "SENT", 1);
    world.faults(&["delay=1s"]);
    let flying = insert(&world, "flying", &[]);
    wait("it is in flight", || world.requests(&flying) == 1);
    assert!(traces(&world) > 0);

    let erased = json(&world, &ERASE);
    assert_eq!([&erased["messages"], &erased["cancelled"]], [5, 2]);
    assert_eq!(traces(&world), 0);
    world.exits(0, &["settle", "ow-error", "--not-sent", "--note", "asked"]);
    assert_eq!(world.status("ow-error"), "FAILED");
    run(&world, &["check", "--ledger"]);

    world
        .open("outbox")
        .execute("DELETE FROM outbox WHERE dedup_key = 'waiting'", [])
        .unwrap();
    insert(&world, "waiting", &[]);
    insert(&world, "flying", &[]);
    world.faults(&[]);
    world.ends(&world.insert("last"), "SENT", 1);
    world.ends(&waiting, "CANCELLED", 0);
    assert_eq!(
        (world.vendor.ledger().totals().accepted, world.count("HELD")),
        (5, 0)
    );
}

#[test]
fn rows_that_are_not_ingested_are_erased_despite_a_crash() {
    for point in [
        "erase-after-inbox",
        "erase-before-outbox",
        "erase-before-rebuild",
    ] {
        let world = World::new();
        let stalled = format!("relay-before-handover:{}", world.path("go").display());
        let mut agent = world.start_with(&[("WAIT_AT", &stalled), ("KILL_AT", point)]);
        let claimed = insert(&world, "claimed", &[]);
        wait("the relay has it", || world.told(&claimed) == "PUBLISHING");
        let (pending, other) = (insert(&world, "pending", &[]), world.insert("shared key"));
        insert(&world, "shared key", &[]);
        assert_ne!(world.command(&ERASE).code, 0);
        assert_eq!(agent.wait_for_end().signal(), Some(9));

        run(&world, &ERASE);
        assert_eq!(traces(&world), 0, "{point}");
        let _agent = world.start();
        // If both were ingested before the erasure, the erased message has held it as a correction.
        wait("it is ingested", || !world.status(&other).is_empty());
        if world.status(&other) == "HELD" {
            world.exits(0, &["release", &other]);
        }
        world.ends(&other, "SENT", 1);
        assert_eq!(
            [world.told(&claimed), world.told(&pending)],
            ["CANCELLED"; 2]
        );
        assert_eq!(
            (
                world.count("CANCELLED"),
                world.count("HELD"),
                world.vendor.ledger().totals().accepted
            ),
            (3, 0, 1)
        );
    }
}

#[test]
fn an_applications_file_is_erased_or_named() {
    let world = World::new();
    let (path, away) = (world.path("shop.db"), world.path("away"));
    rusqlite::Connection::open(&path)
        .unwrap()
        .execute_batch("PRAGMA journal_mode = WAL")
        .unwrap();
    run(
        &world,
        &[
            "source",
            "add",
            "shop",
            path.to_str().unwrap(),
            "--table",
            "sms",
        ],
    );
    let sql = |sql| rows_as_text(&rusqlite::Connection::open(&path).unwrap(), sql).unwrap();
    sql(
        "INSERT INTO sms (dedup_key, kind, recipient, payload) VALUES ('a', 'K', '01077774321', '\"PRIVATE\"')",
    );
    std::fs::rename(&path, &away).unwrap();
    let incomplete = world.command(&ERASE);
    assert!(
        incomplete.code == 75 && incomplete.out.contains("shop.db"),
        "{}",
        incomplete.text()
    );
    std::fs::rename(&away, &path).unwrap();
    run(&world, &ERASE);
    assert_eq!(
        (sql("SELECT status FROM sms").as_str(), traces(&world)),
        ("CANCELLED", 0)
    );
}

#[test]
fn erase_outlasts_a_short_reader_of_an_applications_file_and_reports_a_long_one() {
    let world = World::new();
    let path = world.path("shop.db");
    let open = || rusqlite::Connection::open(&path).unwrap();
    let sql = |sql| rows_as_text(&open(), sql).unwrap();
    sql("PRAGMA journal_mode = WAL");
    run(&world, &["source", "add", "shop", path.to_str().unwrap()]);
    let reader = open();
    reader.execute_batch("BEGIN; SELECT * FROM outbox").unwrap();
    sql(
        "INSERT INTO outbox (dedup_key, kind, recipient, payload) VALUES ('a', 'K', '01077774321', '\"PRIVATE\"')",
    );
    let incomplete = world.command(&ERASE);
    assert!(
        incomplete.code == 75 && incomplete.out.contains("shop.db: locked"),
        "{}",
        incomplete.text()
    );

    sql(
        "INSERT INTO outbox (dedup_key, kind, recipient, payload) VALUES ('b', 'K', '01077774321', '\"PRIVATE\"')",
    );
    std::thread::scope(|scope| {
        scope.spawn(|| run(&world, &ERASE));
        wait("the row is wiped", || {
            sql("SELECT count(*) FROM outbox WHERE recipient <> ''") == "0"
        });
        std::thread::sleep(std::time::Duration::from_millis(300));
        reader.execute_batch("COMMIT").unwrap();
    });
    assert_eq!(traces(&world), 0);
}

#[test]
fn keys_and_opt_outs_last_as_long_as_without_erasing() {
    let world = World::with("[retention]\nbodies = '30d'\nkeys = '40d'");
    let _agent = world.start();
    let id = insert(&world, "sent", &[]);
    world.ends(&id, "SENT", 1);
    run(&world, &["suppress", "add", NUMBER]);
    run(&world, &ERASE);
    for (days, status) in [
        (1, "SENT"),
        (20, "SENT"),
        (11, "SENT"),
        (1, "SENT"),
        (11, ""),
    ] {
        age(&world, days);
        assert_eq!(world.status(&id), status);
    }
    world.ends(&insert(&world, "new", &[]), "SKIPPED", 0);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_erased_key_returns_to_a_shared_outbox_that_lost_it() {
    let server = Server::start();
    let world = World::with(&Server::settings(server.port));
    let agent = world.start();
    server.sql(&format!(
        "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload) VALUES ('a', 'K', '{NUMBER}', '1')"
    ));
    wait("it is sent", || server.count("SENT") == 1);
    run(&world, &ERASE);
    agent.stop();
    server.sql(
        "DELETE FROM onceward.outbox; DELETE FROM onceward.outbox_key; UPDATE onceward.agent SET told = 0",
    );
    let _agent = world.start();
    wait("other agents can see that it was sent", || {
        server.count("SENT") == 1
    });
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_shared_outbox_is_erased_and_other_agents_are_named() {
    let server = Server::start();
    let world = World::with(&Server::settings(server.port));
    let insert = |key: &str, to: &str, rest: &str| {
        server.sql(&format!(
            "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload, not_before_ms, status, claimed_by)
             VALUES ('{key}', 'K', '{to}', '\"PRIVATE\"', {rest})"
        ))
    };
    let (now, later) = ("NULL, 'PENDING', NULL", "32472144000000, 'PENDING', NULL");
    let agent = world.start();
    insert("sent", NUMBER, now);
    wait("it is sent", || server.count("SENT") == 1);
    for (key, to) in SPELLINGS.iter().enumerate() {
        insert(&key.to_string(), to, later);
    }
    insert("stranger", "01066664321", later);
    insert("elsewhere", NUMBER, "NULL, 'SENT', 'web2:/state:1:shop'");
    assert_eq!(found(&world, NUMBER), 8);
    assert_eq!(json(&world, &ERASE)["messages"], 8);
    agent.stop();

    insert("unclaimed", NUMBER, later);
    insert("waiting", NUMBER, "NULL, 'PUBLISHED', 'web2:/state:1:shop'");
    let incomplete = world.command(&ERASE);
    assert!(
        incomplete.code == 75 && incomplete.out.contains("web2"),
        "{}",
        incomplete.text()
    );
    insert("unclaimed", NUMBER, now);
    insert("sent", NUMBER, now);
    let left = "SELECT dedup_key FROM onceward.outbox WHERE recipient <> '' OR payload LIKE '%PRIVATE%' ORDER BY id";
    assert_eq!(
        (
            server.sql(left).trim(),
            server.count("CANCELLED"),
            traces(&world)
        ),
        ("stranger\nwaiting", 7, 0)
    );
}
