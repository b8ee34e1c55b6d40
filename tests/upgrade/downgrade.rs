//! Release 0.1.0 ignores format versions. It must not send from a migrated inbox, whose doubt it
//! would ignore too.

use crate::fixture::{self, UNSENT, assert_requests, assert_upgrade_completes};
use crate::inspect::Snapshot;
use crate::release::Release::{Current, Old};
use crate::support::{World, wait};

#[track_caller]
fn assert_old_release_commits_nothing(world: &World) {
    let inbox = world.database("inbox");
    let (rows, requests) = (Snapshot::of(&inbox), world.vendor.ledger().order());
    let mut agent = Old.launch(world);
    agent.wait_for_log("format version");
    Old.refuses(world, &["release", "held"]);
    agent.kill();
    Old.refuses(world, &["release", "held"]);
    // The rows include the turn number, which every commit raises.
    rows.assert_survives_in(&inbox);
    assert_eq!(world.vendor.ledger().order(), requests);
}

#[test]
#[ignore = "needs release 0.1.0"]
fn the_old_release_sends_nothing_from_the_first_commit_of_the_migration_on() {
    let world = fixture::world();
    world.dies_at("migrate-after-commit:1");
    assert_old_release_commits_nothing(&world);
    assert_upgrade_completes(&world);
}

#[test]
#[ignore = "needs release 0.1.0"]
fn the_old_release_still_works_if_the_migration_did_not_commit() {
    let world = fixture::world();
    world.dies_at("migrate-before-commit:1");
    let _agent = Old.start(&world);
    fixture::wait_for_status(&world.database("outbox"), "new", "SENT");
}

/// The current release has migrated everything, and was killed with the messages "in-doubt" and
/// "in-flight" at the vendor. Since then the key header was removed, and "waiting" was inserted.
fn used_by_the_current_release() -> World {
    let world = fixture::world();
    let [own, shop] = fixture::outboxes(&world);
    assert_upgrade_completes(&world);
    world.configure(
        "idempotency_header = 'Idempotency-Key'\ntimeout = '60s'\n[retry]\nquick.every = '2m'",
    );
    world.faults(&["id=in-doubt,reset", "id=in-flight,hang=60s"]);
    let mut agent = Current.start(&world);
    Current.run(&world, &["migrate"]);
    fixture::insert(&world, &own, "in-doubt");
    wait("the doubt is stored", || {
        world.requests("in-doubt") == 1 && world.status("in-doubt") == "PENDING"
    });
    fixture::insert(&world, &shop, "in-flight");
    wait("the request is in flight", || {
        world.requests("in-flight") == 1
    });
    agent.kill();
    world.configure("");
    world.faults(&[]);
    fixture::insert(&world, &own, "waiting");
    world
}

#[test]
#[ignore = "needs release 0.1.0"]
fn upgrading_again_after_a_downgrade_loses_nothing() {
    let world = used_by_the_current_release();
    assert_old_release_commits_nothing(&world);
    let agent = Current.start(&world);
    world.ends("waiting", "SENT", 1);
    world.ends("in-doubt", "ERROR", 1);
    world.ends("in-flight", "ERROR", 1);
    agent.stop();
    assert_requests(
        &world,
        &[UNSENT, &["in-doubt", "in-flight", "waiting"]].concat(),
    );
}

#[test]
#[ignore = "needs release 0.1.0"]
fn the_way_back_with_a_new_inbox_sends_nothing_twice() {
    let world = used_by_the_current_release();
    let [own, shop] = fixture::outboxes(&world);
    for outbox in [&own, &shop] {
        crate::inspect::execute(
            outbox,
            "DROP TRIGGER outbox_status; UPDATE outbox_meta SET value = 6 WHERE key = 'schema'",
        );
    }
    std::fs::rename(world.database("inbox"), world.path("state/inbox/newer.db")).expect("moved");
    Old.run(&world, &["init"]);
    let agent = Old.start(&world);
    Old.run(&world, &["source", "add", "shop", "shop.db"]);
    Old.run(&world, &["adopt"]);
    for id in ["in-doubt", "in-flight", "waiting"] {
        assert_eq!(world.status(id), "HELD", "{id}");
    }
    Old.run(&world, &["release", "waiting"]);
    crate::inspect::execute(&own, &fixture::text("events.sql"));
    fixture::insert(&world, &shop, "later");
    fixture::wait_until_idle(&world);
    agent.stop();
    let requests = [UNSENT, &["in-doubt", "in-flight", "waiting", "later"]].concat();
    assert_requests(&world, &requests);

    // The next upgrade finds a version 1 inbox beside migrated outboxes.
    let agent = Current.start(&world);
    fixture::insert(&world, &own, "last");
    fixture::wait_until_idle(&world);
    agent.stop();
    assert_requests(&world, &[&requests[..], &["last"]].concat());
}
