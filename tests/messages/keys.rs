//! One event is one message, whatever its key looks like.

use crate::postgres::Server;
use crate::support::run;
use crate::support::{World, wait};

#[test]
fn a_key_that_is_not_utf8_gets_its_status_and_is_recognised_again() {
    let world = World::new();
    let _agent = world.start();
    let insert = "INSERT INTO outbox (dedup_key, kind, recipient, payload)
                  VALUES (CAST(x'c1d6b9ae' AS TEXT), 'K', '1', '{}'), (CAST(x'c1d6b9af' AS TEXT), 'K', '1', '{}')";
    let are_sent = || {
        world.ask(
            "outbox",
            "SELECT count(*) FROM outbox WHERE status = 'SENT'",
        ) == Some(2)
    };
    world.open("outbox").execute_batch(insert).unwrap();
    wait("both are parked", || world.count("PARKED") == 2);
    run(&world, &["release", "--all", "--yes"]);
    wait("the statuses are written back", are_sent);
    world
        .open("outbox")
        .execute_batch(&format!("DELETE FROM outbox; {insert}"))
        .unwrap();
    wait("both are recognised", are_sent);
    assert_eq!(world.vendor.ledger().totals().arrived, 2);
    run(&world, &["check", "--ledger"]);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_application_keeps_its_keys_when_it_moves_to_postgres() {
    let server = Server::start();
    let world = World::with(&Server::settings(server.port));
    (1..=300).for_each(|number| drop(world.insert(&format!("order:{number}"))));
    let agent = world.start();
    wait("all are sent", || world.count("SENT") == 300);
    agent.stop();
    server.insert("order", 1); // too early
    assert_eq!(
        world
            .command(&["source", "import-keys", "shop", "--from", "typo"])
            .code,
        66
    );
    for added in [": 299 added", ": 0 added"] {
        assert!(
            run(
                &world,
                &["source", "import-keys", "shop", "--from", "outbox"]
            )
            .contains(added)
        );
    }
    server.insert("order", 302);
    let _agent = world.start();
    run(&world, &["drain"]);
    assert_eq!(
        (world.count("HELD"), world.vendor.ledger().totals().arrived),
        (1, 302)
    );
    run(
        &world,
        &["source", "import-keys", "shop", "--from", "outbox"],
    );
}
