//! An event is its original, its copies and its key conflicts.

use std::time::Duration;

use serde_json::Value;

use super::*;

fn delivery(world: &World, id: &str, expected: &str) {
    wait(expected, || {
        world.skip(Duration::from_millis(100));
        inbox(
            world,
            &format!("SELECT delivery FROM inbox WHERE message_id = '{id}'"),
        ) == expected
    });
}

/// The agent is paused afterwards.
fn undelivered(world: &World, key: &str) -> String {
    world.faults(&["report=3041"]);
    world.exits(0, &["resume"]);
    let id = text_to(world, "sol", key, "old");
    delivery(world, &id, "UNDELIVERED");
    world.faults(&[]);
    world.exits(0, &["pause"]);
    id
}

#[test]
fn cancel_stops_the_copy_and_a_held_conflict() {
    let world = World::with(SOLAPI);
    let _agent = world.start();
    undelivered(&world, "order");
    world.exits(0, &["resend", "order"]);
    text_to(&world, "sol", "order", "new");
    let (copy, conflict) = (id_of(&world, "order#resend"), id_of(&world, "order#3:*"));
    assert_eq!(
        world.exits(0, &["queue", "--key", "order"]).lines().count(),
        4
    );

    has(
        &world.exits(1, &["cancel", "order", "--dry-run"]),
        &format!("would stop only {copy}"),
    );
    assert_eq!(world.status(&copy), "PENDING");
    has(
        &world.exits(1, &["cancel", "order"]),
        &format!("the held correction {conflict}"),
    );
    assert_eq!(
        [world.status(&copy), world.status(&conflict)],
        ["CANCELLED", "CANCELLED"]
    );
}

#[test]
fn cancel_by_the_originals_id_spares_its_released_correction() {
    let world = World::new();
    let original = world.insert("order");
    world.insert_with("order", &[("payload", "'[1]'")]);
    world.exits(0, &["pause"]);
    let correction = id_of(&world, "order#*");
    world.exits(0, &["release", &correction]);
    world.exits(0, &["cancel", &original]);
    assert_eq!(
        [world.status(&original), world.status(&correction)],
        ["CANCELLED", "PENDING"]
    );
    world.exits(1, &["cancel", "order"]);
    assert_eq!(world.status(&correction), "CANCELLED");
}

#[test]
fn a_cancel_during_a_request_stops_the_retry() {
    for (command, code) in [
        (&["cancel", "order"][..], 1),
        (&["cancel", "--all", "--kind", "K"], 0),
    ] {
        let world = World::with("not_sent = { status = [503] }\ntimeout = '60s'");
        world.faults(&["once,delay=3s,status=503"]);
        let id = world.insert("order");
        let _agent = world.start();
        wait("it is in flight", || {
            world.vendor.ledger().totals().arrived == 1
        });
        let done = world.command(command);
        // On a slow machine, the request has ended by now.
        assert!(done.code == code || done.code == 0, "{}", done.text());
        wait("it is cancelled", || world.status(&id) == "CANCELLED");
        assert_eq!(world.vendor.ledger().totals().accepted, 0);
    }
}

#[test]
fn reschedule_moves_the_waiting_copy_and_the_held_conflict() {
    let world = World::with(SOLAPI);
    let _agent = world.start();
    undelivered(&world, "order");
    world.exits(0, &["resend", "order"]);
    text_to(&world, "sol", "order", "new");
    id_of(&world, "order#3:*");
    world.exits(0, &["reschedule", "order", "--at", "2100-01-01 09:00"]);
    assert_eq!(
        inbox(
            &world,
            "SELECT not_before_ms > 4000000000000 FROM inbox ORDER BY id"
        ),
        "0\n1\n1"
    );
}

#[test]
fn a_restored_original_whose_copy_was_delivered_is_not_released() {
    for destination in ["sol", "gateway"] {
        let world = World::with(&format!(
            "rejected = {{ status = [400] }}\n{LOOKUP}\n{SOLAPI}"
        ));
        let original = text_to(&world, destination, "order", "hello");
        back_up(&world);
        let agent = start_failing(&world, destination, &original);
        world.exits(0, &["resend", "order"]);
        let copy = id_of(&world, "order#resend");
        world.ends(&copy, "SENT", 1);
        agent.stop();

        recover(&world);
        has(
            &world.exits(1, &["release", "order"]),
            "the customer may have the resent copy",
        );
        assert_eq!(
            [world.status(&original), world.status(&copy)],
            ["FAILED", "SENT"]
        );
    }
}

/// Starts the agent, and waits until the vendor has refused this message.
fn start_failing(world: &World, destination: &str, id: &str) -> crate::support::Agent {
    world.faults(&[&format!(
        "id={id},{}",
        if destination == "gateway" {
            "status=400"
        } else {
            "code=2000"
        }
    )]);
    let agent = world.start();
    wait("it is refused", || world.status(id) == "FAILED");
    agent
}

#[test]
fn a_polled_report_of_a_lost_copy_settles_its_original() {
    let world = World::with(&BIZPPURIO.replace("{ poll = '1s' }", "'off'"));
    let original = text_to(&world, "biz", "order", "hello");
    back_up(&world);
    let agent = start_failing(&world, "biz", &original);
    world.exits(0, &["resend", "order"]);
    let copy = id_of(&world, "order#resend");
    world.ends(&copy, "SENT", 1);
    agent.stop();

    world.configure(BIZPPURIO);
    recover(&world);
    let _agent = world.start();
    delivery(&world, &copy, "DELIVERED");
    assert_eq!(world.status(&original), "FAILED");
}

#[test]
fn a_bulk_resend_skips_what_was_superseded_or_withdrawn() {
    let world = World::with(SOLAPI);
    let _agent = world.start();
    for key in ["corrected", "withdrawn", "undecided", "overtaken"] {
        undelivered(&world, key);
    }
    world.exits(0, &["resend", "overtaken"]);
    for key in ["corrected", "undecided", "overtaken"] {
        text_to(&world, "sol", key, "new");
    }
    world.exits(
        0,
        &[
            "release",
            &id_of(&world, "corrected#3:*"),
            &id_of(&world, "overtaken#3:*"),
        ],
    );
    world.exits(1, &["cancel", "withdrawn"]);
    has(
        &world.exits(0, &["resend", "--undelivered"]),
        "1 message was skipped, because of a cancellation. 2 messages were skipped, because a correction",
    );
    let copies = "SELECT dedup_key, status FROM inbox WHERE dedup_key GLOB '*#resend' ORDER BY id";
    assert_eq!(inbox(&world, copies), "overtaken#resend|CANCELLED");

    world.exits(0, &["cancel", &id_of(&world, "undecided#3:*")]);
    world.exits(0, &["resend", "--undelivered"]);
    assert_eq!(
        inbox(&world, copies),
        "overtaken#resend|CANCELLED\nundecided#resend|PENDING"
    );
}

#[test]
fn a_batch_counts_events() {
    let world = World::with(&format!(
        "{SOLAPI}\n[[template]]\nname = 'hello'\ntext = 'Hello'"
    ));
    world.write("list.csv", "Phone\n010-2000-0001\n010-2000-0002\n");
    world.faults(&["first=2,report=3041"]);
    let _agent = world.start();
    world.exits(
        0,
        &[
            "send",
            &path(&world, "list.csv"),
            "--batch",
            "flu",
            "--template",
            "hello",
            "--dest",
            "sol",
            "--yes",
        ],
    );
    let progress = || {
        world.skip(Duration::from_millis(200));
        let batch: Value =
            serde_json::from_str(&world.exits(0, &["batch", "flu", "--json"])).expect("JSON");
        [
            &batch["total"],
            &batch["counts"]["sent"],
            &batch["counts"]["waiting"],
            &batch["undelivered"],
        ]
        .map(|count| count.as_u64().expect("a count"))
    };
    wait("both are undelivered", || progress() == [2, 2, 0, 2]);
    world.exits(0, &["pause"]);
    world.exits(0, &["resend", "--batch", "flu"]);
    assert_eq!(progress(), [2, 0, 2, 0]);
    world.exits(0, &["resume"]);
    wait("both copies have gone", || progress() == [2, 2, 0, 0]);
    let trouble: Value =
        serde_json::from_str(&world.exits(0, &["queue", "--trouble", "--json"])).expect("JSON");
    assert_eq!(trouble["messages"], serde_json::json!([]));
}

#[test]
fn a_restored_original_does_not_follow_its_delivered_correction() {
    let world = World::with(LOOKUP);
    let original = world.insert("order");
    world.insert_with("order", &[("payload", "'[1]'")]);
    world.exits(0, &["pause"]);
    let correction = id_of(&world, "order#*");
    back_up(&world);
    world.exits(0, &["cancel", &original]);
    world.exits(0, &["release", &correction]);
    world.exits(0, &["resume"]);
    let agent = world.start();
    wait("the correction is sent", || {
        world.status(&correction) == "SENT"
    });
    agent.stop();

    recover(&world);
    has(
        &world.exits(1, &["release", &original, "--yes"]),
        "a correction",
    );
    assert_eq!(
        [world.status(&original), world.status(&correction)],
        ["HELD", "SENT"]
    );
}

#[test]
fn a_key_that_is_also_the_id_names_the_whole_event() {
    let world = World::new();
    let shop = shop(&world);
    world.exits(0, &["pause"]);
    let _agent = world.start();
    sell(&shop, "sale");
    id_of(&world, "sale");
    let sql = "INSERT INTO outbox (dedup_key, kind, recipient, payload) VALUES ('sale', 'K', '01000000001', '[1]') ON CONFLICT DO NOTHING";
    shop.execute(sql, []).expect("inserted");
    let correction = id_of(&world, "sale#*");
    world.exits(0, &["release", &correction]);
    world.exits(0, &["cancel", "sale"]);
    assert_eq!(
        [world.status("sale"), world.status(&correction)],
        ["CANCELLED", "CANCELLED"]
    );
}
