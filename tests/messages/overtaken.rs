//! Sending a message again after a later one with its ordering key has gone.

use crate::support::{World, wait};

const WARNING: &str = "a later one with the same ordering_key";

/// Queues a stock level of an item, and lets its request end in `status`.
fn level(world: &World, key: &str, item: &str, status: &str) {
    world.faults(match status {
        "ERROR" => &["reset,accepted=no"],
        "FAILED" => &["status=422"],
        _ => &[],
    });
    let id = world.insert_with(key, &[("ordering_key", &format!("'{item}'"))]);
    wait("it has ended", || world.status(&id) == status);
}

fn warns(world: &World, command: &[&str]) -> bool {
    let said = world.exits(0, command);
    world.exits(0, &["drain", "--timeout", "2m"]);
    said.contains(WARNING)
}

#[test]
fn settle_warns_only_of_the_same_ordering_key_and_still_sends() {
    let world = World::new();
    let _agent = world.start();
    level(&world, "nine", "tea", "ERROR");
    level(&world, "zero", "tea", "SENT");
    level(&world, "five", "rice", "ERROR");
    level(&world, "other", "rice#", "SENT");

    world.outwait_requests();
    let settle = |key| warns(&world, &["settle", key, "--not-sent", "--note", "asked"]);
    assert!(settle("nine"));
    assert!(!settle("five"));
    assert_eq!(world.count("SENT"), 4);
}

#[test]
fn a_copy_has_the_place_of_its_original() {
    let world = World::new();
    let _agent = world.start();
    let resend = |key| warns(&world, &["resend", key, "--yes"]);
    for key in ["first", "second", "third"] {
        level(&world, key, "tea", "FAILED");
    }
    assert!(!resend("first"));

    world.faults(&[]);
    assert!(!resend("second"));
    assert!(resend("first#resend"));
    assert!(!resend("third"));
    assert_eq!(world.count("SENT"), 3);
}

#[test]
fn a_bulk_resend_counts_the_overtaken_messages() {
    let world = World::new();
    let _agent = world.start();
    for (key, status) in [
        ("a", "FAILED"),
        ("b", "SENT"),
        ("c", "FAILED"),
        ("d", "FAILED"),
    ] {
        level(&world, key, "tea", status);
    }

    world.faults(&[]);
    for mode in ["--dry-run", "--yes"] {
        let said = world.exits(0, &["resend", "--all", mode]);
        assert!(
            said.contains(&format!("for 1 message, {WARNING}")),
            "{said}"
        );
    }
}

#[test]
fn a_later_message_counts_if_it_is_named_first_or_is_due() {
    let world = World::new();
    let _agent = world.start();
    for (key, item) in [("old", "tea"), ("new", "tea"), ("five", "rice")] {
        level(&world, key, item, "FAILED");
    }
    assert!(warns(&world, &["resend", "new", "old", "--yes"]));

    world.exits(0, &["pause"]);
    level(&world, "four", "rice", "PENDING");
    assert!(
        world
            .exits(0, &["resend", "five", "--yes"])
            .contains(WARNING)
    );
}
