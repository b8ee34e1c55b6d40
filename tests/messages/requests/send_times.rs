//! A new send time lasts, and a past one means at once.

use super::{Shop, reschedule};
use crate::support::{World, wait};

const DAY_MS: i64 = 86_400_000;

fn insert_for_next_week(world: &World, key: &str, class: &str) -> String {
    let time = (world.now_ms() + 7 * DAY_MS).to_string();
    let id = world.insert_with(
        key,
        &[("not_before_ms", &time), ("class", &format!("'{class}'"))],
    );
    wait("it is queued", || world.status(&id) == "PENDING");
    id
}

#[test]
fn release_now_outlasts_a_refusal_and_a_restart() {
    let world =
        World::with("not_sent = { status = [503] }\n[retry]\nquick = { times = 2, every = '1h' }");
    let agent = world.start();
    let id = insert_for_next_week(&world, "a", "TRANSACTIONAL");
    world.faults(&["status=503"]);
    assert_eq!(world.command(&["release", "--now", "a"]).code, 0);
    wait("it is refused", || {
        world.ask::<bool>("inbox", "SELECT count(*) > 0 FROM attempt") == Some(true)
    });
    agent.stop();
    world.faults(&[]);
    let _agent = world.start();
    wait("it is sent", || world.status(&id) == "SENT");
}

#[test]
fn release_now_outlasts_a_hold_and_reaches_the_outbox() {
    let shop = Shop::new();
    shop.commit(&[&shop.book("a", 20)]);
    let _agent = shop.world.start();
    shop.wait_for("a", "PUBLISHED");
    shop.run(&["pause"]);
    shop.run(&["release", "--now", "a"]);
    wait("the row has the new time", || {
        shop.query(&format!(
            "SELECT not_before_ms < {} FROM outbox",
            shop.hour(20)
        )) == "1"
    });
    for command in [&["hold", "a"][..], &["release", "a"], &["resume"]] {
        shop.run(command);
    }
    shop.wait_for("a", "SENT");
}

#[test]
fn advertising_goes_at_once_when_it_is_released_early_or_moved_to_the_past() {
    let world = World::new();
    world.set_time_of_day(12);
    let _agent = world.start();
    let [released, moved] =
        ["released", "moved"].map(|key| insert_for_next_week(&world, key, "ADVERTISING"));
    assert_eq!(world.command(&["release", "--now", "released"]).code, 0);
    world
        .open("outbox")
        .execute_batch(&reschedule("moved", world.now_ms() - 3 * DAY_MS))
        .expect("inserted");
    world.ends(&moved, "SENT", 1);
    world.ends(&released, "SENT", 1);
}

/// Messages expire six hours after they were meant to go.
fn world_with_max_age() -> World {
    let world = World::new();
    let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("readable");
    world.write(
        "onceward.toml",
        &settings.replace("kind = '*'", "kind = '*'\nmax_age = '6h'"),
    );
    world.set_time_of_day(12);
    world
}

#[test]
fn a_message_that_is_moved_to_the_past_is_not_too_old() {
    let world = world_with_max_age();
    let _agent = world.start();
    let [created, time] = [-3, 7].map(|days| (world.now_ms() + days * DAY_MS).to_string());
    let id = world.insert_with(
        "a",
        &[("created_at_ms", &created), ("not_before_ms", &time)],
    );
    wait("it is queued", || world.status(&id) == "PENDING");
    world
        .open("outbox")
        .execute_batch(&reschedule("a", world.now_ms() - DAY_MS))
        .expect("inserted");
    world.ends(&id, "SENT", 1);
}

#[test]
fn release_refuses_a_message_that_would_expire_at_once() {
    let world = world_with_max_age();
    let deadline = (world.now_ms() + DAY_MS).to_string();
    let [old, overdue] = [("old", "NULL"), ("overdue", &deadline)]
        .map(|(key, deadline)| world.insert_with(key, &[("expires_at_ms", deadline)]));
    world.exits(0, &["hold", "old", "overdue"]);
    world.skip(std::time::Duration::from_secs(3 * 86_400));
    let _agent = world.start();
    assert!(
        world
            .exits(1, &["release", "old"])
            .contains("release --now")
    );
    assert!(
        world
            .exits(1, &["release", "overdue", "--now"])
            .contains("would expire")
    );
    world.exits(0, &["release", "old", "--now"]);
    world.ends(&old, "SENT", 1);
    world.ends(&overdue, "HELD", 0);
}

#[test]
fn advertising_whose_day_is_over_goes_only_with_release_now() {
    let world = World::new();
    world.set_time_of_day(12);
    let id = world.insert_with(
        "a",
        &[
            ("class", "'ADVERTISING'"),
            ("not_before_ms", &world.now_ms().to_string()),
        ],
    );
    world.exits(0, &["hold", "a"]);
    world.skip(std::time::Duration::from_secs(3 * 86_400));
    let _agent = world.start();
    world.exits(1, &["release", "a"]);
    world.exits(0, &["release", "a", "--now"]);
    world.ends(&id, "SENT", 1);
}

#[test]
fn settle_warns_that_a_message_will_expire() {
    let world = World::new();
    world.faults(&["reset"]);
    let id = world.insert_with(
        "a",
        &[("expires_at_ms", &(world.now_ms() + DAY_MS).to_string())],
    );
    let _agent = world.start();
    world.ends(&id, "ERROR", 1);
    world.skip(std::time::Duration::from_secs(2 * 86_400));
    assert!(
        world
            .exits(0, &["settle", "a", "--not-sent", "--note", "asked"])
            .contains("will expire")
    );
    world.ends(&id, "EXPIRED", 1);
}
