//! One event is one message, whatever its key looks like.

use crate::run;
use crate::support::{World, wait};

#[test]
fn a_key_that_is_not_utf8_gets_its_status_and_is_recognised_again() {
    let world = World::new();
    let _agent = world.start();
    let insert = "INSERT INTO outbox (dedup_key, kind, recipient, payload)
                  VALUES (CAST(x'c1d6b9ae' AS TEXT), 'K', '1', '{}'), (CAST(x'c1d6b9af' AS TEXT), 'K', '1', '{}')";
    let are_sent = || world.ask("outbox", "SELECT count(*) FROM outbox WHERE status = 'SENT'") == Some(2);
    world.open("outbox").execute_batch(insert).unwrap();
    wait("both are parked", || world.count("PARKED") == 2);
    run(&world, &["release", "--all", "--yes"]);
    wait("the statuses are written back", are_sent);
    world.open("outbox").execute_batch(&format!("DELETE FROM outbox; {insert}")).unwrap();
    wait("both are recognised", are_sent);
    assert_eq!(world.vendor.ledger().totals().arrived, 2);
    run(&world, &["check", "--ledger"]);
}
