//! `onceward_duplicates_suppressed_total` counts each duplicate that reaches the agent once, and
//! nothing else.

use std::os::unix::net::UnixStream;

use rusqlite::Connection;
use serde_json::json;

use crate::postgres::Server;
use crate::support::{SOON, World, run, side_by_side, wait};

fn suppressed(world: &World, source: &str) -> f64 {
    let series = format!("onceward_duplicates_suppressed_total{{source=\"{source}\"}} ");
    let metrics = run(world, &["metrics"]);
    let value = metrics.lines().find_map(|line| line.strip_prefix(&series));
    value.expect(&metrics).parse().unwrap()
}

/// Waits until the outbox is ingested and marked, and checks the count.
#[track_caller]
fn assert_suppressed(world: &World, expected: u32) {
    let waiting = "SELECT 1 FROM outbox WHERE status IN ('PENDING', 'PUBLISHING') UNION ALL SELECT 1 FROM outbox_conflict";
    wait("the outbox is ingested", || {
        world.rows("outbox", waiting).is_empty()
    });
    wait("the duplicates are counted", || {
        suppressed(world, "outbox") >= expected.into()
    });
    assert_eq!(suppressed(world, "outbox"), f64::from(expected));
}

/// A world in which the kind `GRADE` keeps its first message.
fn world() -> World {
    let world = World::new();
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    let route =
        "[[route]]\nkind = 'GRADE'\ndestination = 'gateway'\non_conflict = 'keep_first'\n[[route]]";
    world.write("onceward.toml", &settings.replace("[[route]]", route));
    world
}

fn insert_into(table: &str, key: &str, kind: &str, payload: &str) -> String {
    format!(
        "INSERT INTO {table} (dedup_key, kind, recipient, payload) VALUES ('{key}', '{kind}', '01000000001', '{payload}');"
    )
}

fn insert(world: &World, key: &str, kind: &str, payload: &str) {
    let sql = insert_into("outbox", key, kind, payload);
    world.open("outbox").execute_batch(&sql).unwrap();
}

/// Deletes a row once it is SENT, so that only the inbox knows its key.
fn prune(world: &World, key: &str) {
    let sql = "DELETE FROM outbox WHERE dedup_key = ?1 AND status = 'SENT'";
    wait("the row is deleted", || {
        world.open("outbox").execute(sql, [key]).unwrap() == 1
    });
}

fn enqueue(world: &World, key: &str, kind: &str, text: &str, options: &[&str]) {
    let payload = json!({"text": text}).to_string();
    let flags = format!("enqueue --key {key} --kind {kind} --to 01000000001 --payload {payload}");
    let arguments = Vec::from_iter(flags.split(' ').chain(options.iter().copied()));

    let done = world.command(&arguments);
    assert!(done.code <= 1, "{}", done.text());
}

#[test]
fn an_outbox_row_counts_if_the_agent_ignores_it() {
    let world = world();
    let agent = world.start();
    insert(&world, "a", "K", r#"{"text":"one"}"#);
    insert(&world, "g", "GRADE", r#"{"text":"one"}"#);
    assert_suppressed(&world, 0);

    // The trigger drops an exact repeat, and passes one with other spacing on.
    insert(&world, "a", "K", r#"{"text":"one"}"#);
    insert(&world, "a", "K", r#"{"text": "one"}"#);
    assert_suppressed(&world, 1);

    insert(&world, "g", "GRADE", r#"{"text":"two"}"#);
    assert_suppressed(&world, 2);

    for _ in 0..2 {
        insert(&world, "a", "K", r#"{"text":"a key conflict"}"#);
        assert_suppressed(&world, 2);
    }

    prune(&world, "a");
    insert(&world, "a", "K", r#"{"text":"one"}"#);
    assert_suppressed(&world, 3);
    assert_eq!((world.count("SENT"), world.count("HELD")), (2, 1));

    run(&world, &["reload"]);
    assert_suppressed(&world, 3);
    agent.stop();
    assert_suppressed(&world, 0);
}

#[test]
fn enqueue_and_the_api_count_a_duplicate_once() {
    let world = world();
    enqueue(&world, "a", "K", "one", &[]);
    enqueue(&world, "a", "K", "one", &[]); // no agent sees this one
    let _agent = world.start();
    assert_suppressed(&world, 0);

    enqueue(&world, "a", "K", "one", &[]);
    enqueue(&world, "a", "K", "one", &["--dry-run"]);
    enqueue(&world, "a", "K", "conflict", &[]);
    assert_suppressed(&world, 1);

    let message = json!({"dedup_key": "b", "kind": "K", "recipient": "01000000001", "payload": {}});
    for _ in 0..2 {
        let socket = UnixStream::connect(world.path("socket")).unwrap();
        let body = message.to_string();
        let (status, _) =
            onceward_wire::post(socket, "/v1/messages", &[], body.as_bytes()).unwrap();
        assert!(status < 300, "{status}");
    }
    assert_suppressed(&world, 2);

    // These two are reported as known, but also leave a row for the relay.
    enqueue(&world, "g", "GRADE", "one", &[]);
    enqueue(&world, "g", "GRADE", "two", &[]);
    assert_suppressed(&world, 3);
    prune(&world, "a");
    enqueue(&world, "a", "K", "one", &[]);
    assert_suppressed(&world, 4);
}

/// Leaves one duplicate for the next agent, among new rows whose ids the inbox cannot keep.
fn with_one_duplicate_waiting() -> World {
    let world = world();
    let agent = world.start();
    let first = world.insert("a");
    prune(&world, "a");
    agent.stop();

    world.insert("a");
    world.insert("new");
    world.insert_with("reused id", &[("message_id", &format!("'{first}'"))]);

    // A key conflict whose original is gone is stored under the plain key.
    insert(&world, "orphan", "K", "1");
    insert(&world, "orphan", "K", "2");
    let delete = "DELETE FROM outbox WHERE dedup_key = 'orphan'";
    world.open("outbox").execute(delete, []).unwrap();
    world
}

#[test]
fn an_ingest_that_is_rolled_back_or_repeated_counts_nothing() {
    side_by_side(
        ["relay-after-handover", "turn-before-commit:2:3"],
        |point| {
            let world = with_one_duplicate_waiting();
            let _agent = world.start_with(&[("FAIL_AT", point)]);
            assert_suppressed(&world, 1);
        },
    );

    let world = with_one_duplicate_waiting();
    world.dies_at("relay-after-handover");
    let _agent = world.start();
    assert_suppressed(&world, 1);
}

#[test]
fn a_failed_exchange_counts_nothing() {
    let world = with_one_duplicate_waiting();
    let point = format!("relay-after-handover:{}", world.path("go").display());
    let agent = world.launch(&[("WAIT_AT", &point)]);
    wait("the rows are ingested", || {
        world.path("go.reached").exists()
    });

    let application = world.open("outbox");
    application.execute_batch("BEGIN IMMEDIATE").unwrap();
    world.write("go", "");
    world.hurry("the exchange fails", || agent.log().contains("locked"));
    assert_eq!(suppressed(&world, "outbox"), 0.0);

    drop(application);
    assert_suppressed(&world, 1);
}

#[test]
fn a_followed_row_counts_unless_it_is_read_again() {
    let world = world();
    let file = world.path("shop.db");
    let shop = Connection::open(&file).unwrap();
    shop.busy_timeout(SOON).unwrap();
    shop.execute_batch(&run(&world, &["schema", "--follow"]))
        .unwrap();
    let log = |key: &str, kind: &str, text: &str| {
        let payload = json!({"text": text}).to_string();
        shop.execute_batch(&insert_into("onceward_log", key, kind, &payload))
            .unwrap();
    };
    // Key conflicts are ingested last, so this one follows every earlier row.
    let assert_after_conflict = |text: &str, expected: f64| {
        log("a", "K", text);
        let held = format!("SELECT 1 FROM inbox WHERE payload LIKE '%{text}%'");
        wait("it is held", || !world.rows("inbox", &held).is_empty());
        log(text, "K", "last");
        let sent = format!("SELECT status FROM inbox WHERE dedup_key = '{text}'");
        wait("it is sent", || world.rows("inbox", &sent) == "SENT");
        assert_eq!(suppressed(&world, "shop"), expected);
    };

    log("old", "K", "one");
    let add = ["source", "add", "shop", file.to_str().unwrap(), "--follow"];
    run(&world, &[&add[..], &["--existing", "skip"]].concat());
    let _agent = world.start();

    for (key, kind, text) in [
        ("a", "K", "one"),
        ("g", "GRADE", "one"),
        ("a", "K", "one"),
        ("g", "GRADE", "two"),
        ("old", "K", "one"),
    ] {
        log(key, kind, text);
    }
    assert_after_conflict("first", 3.0);

    std::fs::remove_dir_all(world.path("state/mirrors")).unwrap();
    assert_after_conflict("second", 3.0);

    log("a", "K", "one");
    log("g", "GRADE", "three");
    assert_after_conflict("third", 5.0);
    assert_eq!(suppressed(&world, "outbox"), 0.0);
}

#[test]
fn jobs_and_lists_repeat_their_keys_without_counting() {
    let world = World::with("payload = 'neutral'\nbody = '{\"text\": {{ text }}}'");
    let _agent = world.start();
    let line = json!({"dedup_key": "a", "kind": "K", "recipient": "01000000001", "payload": {"text": "Hi"}});
    world.write("lines", &format!("{line}\n"));
    world.write("list.csv", "phone\n01000000002\n");
    let lines = world.path("lines").display().to_string();
    let list = world.path("list.csv").display().to_string();

    for _ in 0..2 {
        run(
            &world,
            &[
                "enqueue",
                "--job",
                "j",
                "--overdue",
                "1h",
                "--",
                "cat",
                &lines,
            ],
        );
        run(
            &world,
            &["send", &list, "--batch", "b", "--text", "Hello", "--yes"],
        );
        assert_suppressed(&world, 0);
    }
    assert_eq!(world.rows("inbox", "SELECT count(*) FROM inbox"), "2");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_shared_row_counts_if_only_the_agent_knows_its_key() {
    let server = Server::start();
    let world = World::with(&Server::settings(server.port));
    let _agent = world.start_with(&[("FAIL_AT", "relay-after-handover")]);
    let insert = |payload: &str| server.sql(&insert_into("onceward.outbox", "a", "K", payload));

    insert("1");
    insert("1");
    insert("2");
    wait("one is sent, and one held", || {
        server.count("SENT") == 1 && world.count("HELD") == 1
    });
    assert_eq!(suppressed(&world, "shop"), 0.0);

    server.sql("DELETE FROM onceward.outbox WHERE dedup_key = 'a'; DELETE FROM onceward.outbox_key WHERE dedup_key = 'a'");
    insert("1");
    wait("it is counted", || suppressed(&world, "shop") == 1.0);
    wait("it has the first result", || server.count("SENT") == 1);
    assert_eq!(world.vendor.ledger().totals().arrived, 1);
}
