//! The agent validates outbox rows itself, whatever the triggers let through.

use super::{expect, fixture, sms_world};
use crate::postgres::Server;
use crate::support::{World, wait};

#[track_caller]
fn assert_nothing_can_be_released(world: &World, invalid: i64, exit_code: i32) {
    expect(world, &["drain"], 0, &[]);
    world.exits(exit_code, &["release", "--all", "--yes", "--now"]);
    assert_eq!(
        (
            world.count("PARKED") + world.count("HELD"),
            world.count("PENDING")
        ),
        (invalid, 0)
    );
}

#[test]
fn an_updated_class_cannot_bypass_an_opt_out() {
    let world = sms_world(false);
    world
        .open("outbox")
        .execute_batch(&std::fs::read_to_string(fixture("update-class.sql")).unwrap())
        .unwrap();
    let _agent = world.start();
    assert_nothing_can_be_released(&world, 1, 1);
    assert_eq!(world.vendor.ledger().totals().arrived, 0);
}

#[test]
fn invalid_rows_are_parked_and_stay_parked() {
    let world = World::new();
    let changes = [
        "not_before_ms = 203501050900",
        "not_before_ms = 20350105090000",
        "not_before_ms = 2051568000",
        "not_before_ms = '2035-01-05 09:00'",
        "expires_at_ms = 20200105090000",
        "priority = 10",
        "kind = ''",
        "ordering_key = ''",
        "message_id = 'a b'",
        "recipient = x'ff'",
        "destination = x'ff'",
        "payload = hex(zeroblob(40000))",
        "class = 'ad', dedup_key = CAST(x'c1d6' AS TEXT)",
    ];
    let good = world.insert("good");
    for (key, change) in changes.iter().enumerate() {
        world.insert(&key.to_string());
        world
            .open("outbox")
            .execute(
                &format!("UPDATE outbox SET {change} WHERE dedup_key = '{key}'"),
                [],
            )
            .unwrap();
    }
    // Different content under a known key is HELD instead, with another reason.
    world.insert_with(
        "good",
        &[("payload", "'[]'"), ("not_before_ms", "203501050900")],
    );
    let _agent = world.start();
    wait("all rows are read", || {
        world.ask("inbox", "SELECT count(*) FROM inbox") == Some(changes.len() as i64 + 2)
    });
    assert_nothing_can_be_released(&world, changes.len() as i64 + 1, 1);
    expect(&world, &["release", "3"], 1, &["not_before_ms"]);
    assert!(
        !expect(&world, &["show", "3"], 0, &["onceward cancel"])
            .out
            .contains("onceward release")
    );
    assert_eq!(
        (
            world.requests(&good),
            world.vendor.ledger().totals().arrived
        ),
        (1, 1)
    );
}

#[test]
fn adopting_an_outbox_does_not_make_invalid_rows_releasable() {
    let world = World::new();
    let insert = |key| world.insert_with(key, &[("not_before_ms", "203501050900")]);
    insert("already parked");
    let agent = world.start();
    assert_nothing_can_be_released(&world, 1, 1);
    agent.stop();
    insert("still in the outbox");
    world
        .open("outbox")
        .execute(
            "UPDATE outbox_meta SET value = 'other' WHERE key = 'served_by'",
            [],
        )
        .unwrap();
    expect(&world, &["adopt"], 0, &[]);
    let _agent = world.start();
    assert_nothing_can_be_released(&world, 2, 0);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn rows_in_postgres_follow_the_same_rules() {
    let server = Server::start();
    let world = World::with(&Server::settings(server.port));
    server.insert("order", 3);
    server
        .sql("UPDATE onceward.outbox SET not_before_ms = 203501050900 WHERE dedup_key = 'order:1'");
    server.sql(
        "UPDATE onceward.outbox SET not_before_ms = 20350105090000 WHERE dedup_key = 'order:2'",
    );
    let _agent = world.start();
    wait("the due rows are read", || {
        world.count("SENT") + world.count("PARKED") == 2
    });
    // Fetches the row that would not be due for centuries.
    world.exits(1, &["hold", "order:2"]);
    assert_nothing_can_be_released(&world, 2, 1);
    assert_eq!(world.vendor.ledger().totals().arrived, 1);
}
