//! `erase` beside other servers and other readers of the files.

use super::{json, run};
use crate::postgres::Server;
use crate::support::{World, wait};

const ERASE: [&str; 4] = ["erase", "--to", "01077774321", "--yes"];

#[test]
fn readers_of_both_files_are_named_and_their_replicas_are_mentioned() {
    let world = World::new();
    let _agent = world.start();
    world.ends(
        &world.insert_with("a", &[("recipient", "'01077774321'")]),
        "SENT",
        1,
    );
    let readers = ["inbox", "outbox"].map(|name| {
        let reader = world.open(name);
        reader
            .execute_batch(&format!("BEGIN; SELECT * FROM {name}"))
            .unwrap();
        reader
    });
    let blocked = world.command(&ERASE);
    assert_eq!(blocked.code, 75);
    for file in ["inbox.db", "outbox.db"] {
        let is_named = |line: &str| {
            line.contains(file) && line.contains(&format!("pid {}", std::process::id()))
        };
        assert!(blocked.out.lines().any(is_named), "{}", blocked.out);
    }
    assert!(blocked.out.contains("replica"), "{}", blocked.out);

    drop(readers);
    assert!(!run(&world, &ERASE).contains("replica"));
    std::fs::create_dir(world.path("state/inbox/.inbox.db-litestream")).unwrap();
    assert!(run(&world, &ERASE).contains("replica"));
}

#[test]
#[ignore = "needs PostgreSQL"]
fn another_server_cancels_its_messages_and_copies() {
    erase_beside_another_agent(false);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_stopped_server_cancels_its_copies_before_it_sends_again() {
    erase_beside_another_agent(true);
}

fn erase_beside_another_agent(is_stopped: bool) {
    let server = Server::start();
    let [here, there] = [(); 2].map(|()| World::with(&Server::settings(server.port)));
    let insert = |key: &str, to: &str| {
        server.sql(&format!(
            "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload) VALUES ('{key}', 'K', '{to}', '{{}}')"
        ))
    };
    let agent = there.start();
    there.faults(&["status=400"]);
    insert("failed", "01077774321");
    wait("it has failed", || server.count("FAILED") == 1);
    let failed = server.sql("SELECT message_id FROM onceward.outbox");
    insert("failed", "01066664321");
    wait("another customer's conflict is held", || {
        there.count("HELD") == 1
    });
    there.faults(&["status=429,retry_after=600"]);
    insert("waiting", "01077774321");
    wait("it waits for a retry", || {
        there.ask("inbox", "SELECT 1 FROM destination WHERE state = 'WAITING'") == Some(1)
    });
    run(&there, &["resend", &failed]);
    assert_eq!(there.count("PENDING"), 2);

    let _agent = if is_stopped {
        agent.stop();
        assert_eq!(
            server.sql("SELECT dedup_key FROM onceward.outbox WHERE status = 'PUBLISHED' AND reason IS NULL"),
            "failed#resend"
        );
        assert_eq!(here.command(&ERASE).code, 75);
        there.faults(&[]);
        let agent = there.start();
        wait("the copy has ended", || {
            there.count("PENDING") + there.count("SENDING") == 0
        });
        run(&here, &ERASE);
        agent
    } else {
        let erased = json(&here, &ERASE);
        assert_eq!([&erased["messages"], &erased["cancelled"]], [2, 1]);
        agent
    };
    assert_eq!(
        ["PENDING", "CANCELLED", "HELD"].map(|status| there.count(status)),
        [0, 2, 1]
    );
    assert_eq!(
        server.sql("SELECT recipient FROM onceward.outbox WHERE recipient <> ''"),
        "01066664321"
    );
}
