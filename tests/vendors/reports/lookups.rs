//! Lookups settle unknown outcomes as fast as they arise.

use super::result;
use crate::support::{World, wait};

/// The clock is not advanced, so this would time out at one lookup per second, or if the circuit
/// breaker stayed tripped.
#[test]
fn two_hundred_lost_responses_settle_without_a_person() {
    let world = World::with(
        "lookup = { url = 'http://VENDOR/messages/{message_id}', accepted = { status = [200] } }",
    );
    world.faults(&["reset"]);
    let insert = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 200)
                  INSERT INTO outbox (dedup_key, kind, recipient, payload) SELECT 'k' || i, 'K', 'someone', '{}' FROM n";
    world.open("outbox").execute(insert, []).expect("inserted");
    let _agent = world.start();
    wait("all are settled", || world.count("SENT") == 200);
    assert_eq!(world.vendor.ledger().totals().arrived, 200);
}

#[test]
fn a_rejection_found_by_a_lookup_is_stored_as_final() {
    let world = World::with(
        "lookup = { url = 'http://VENDOR/messages/{message_id}', accepted = { status = [201] }, rejected = { status = [200] } }",
    );
    world.faults(&["reset"]);
    let id = world.insert("order");
    let _agent = world.start();
    world.ends(&id, "FAILED", 1);
    assert_eq!(result(&world, &id), "FAILED UNDELIVERED final");
}

#[test]
fn release_after_a_restore_looks_the_message_up_first() {
    let world = World::with(
        "lookup = { url = 'http://VENDOR/messages/{message_id}', accepted = { status = [200] } }",
    );
    let (id, backup) = (
        world.insert("order"),
        world.path("backup").display().to_string(),
    );
    assert_eq!(world.command(&["backup", &backup]).code, 0);
    let agent = world.start();
    world.ends(&id, "SENT", 1);
    agent.stop();
    assert_eq!(world.command(&["restore", &backup]).code, 0);
    assert_eq!(world.command(&["adopt"]).code, 0);
    assert_eq!(
        (
            world.command(&["release", &id]).code,
            world.status(&id).as_str()
        ),
        (1, "SENT")
    );
}
