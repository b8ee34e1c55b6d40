//! No due message waits unseen, and no send time that nobody will live to see.

use std::time::Duration;

use serde_json::Value;

use crate::support::{World, wait};

const DAY_MS: i64 = 86_400_000;

/// The problem of this kind, or null.
fn problem(world: &World, kind: &str) -> Value {
    let status: Value = serde_json::from_str(&world.command(&["status", "--json"]).out).unwrap();
    let mut problems = status["problems"].as_array().unwrap().iter();
    problems
        .find(|one| one["kind"] == kind)
        .cloned()
        .unwrap_or_default()
}

fn in_line(world: &World, key: &str, in_ms: Option<i64>) -> String {
    let time = in_ms.map_or("NULL".into(), |ms| (world.now_ms() + ms).to_string());
    let id = world.insert_with(
        key,
        &[("ordering_key", "'booking'"), ("not_before_ms", &time)],
    );
    wait("it is ingested", || !world.status(&id).is_empty());
    id
}

#[test]
fn a_wait_of_over_a_day_alerts_at_once_and_a_person_lets_the_message_go_ahead() {
    let world = World::new();
    let agent = world.start();
    let reminder = in_line(&world, "reminder", Some(7 * DAY_MS));
    let confirmation = in_line(&world, "confirmation", None);
    let third = in_line(&world, "third", None);

    assert!(
        problem(&world, "LATE")["detail"]
            .to_string()
            .contains(&reminder)
    );
    world.hurry("the alert", || agent.log().contains(&reminder));
    assert!(world.exits(0, &["show", &confirmation]).contains("--now"));

    world.exits(1, &["release", "--all", "--now", "--key=third"]);
    let refusal = world.exits(1, &["release", &third, "--now"]);
    assert!(refusal.contains("ordering key"), "{refusal}");
    world.exits(0, &["release", &confirmation, "--now"]);
    world.ends(&confirmation, "SENT", 1);
    assert_eq!(
        [&reminder, &third].map(|id| world.status(id)),
        ["PENDING"; 2]
    );

    world.exits(0, &["release", &reminder, "--now"]);
    world.ends(&third, "SENT", 1);
    assert_eq!(problem(&world, "LATE"), Value::Null);
}

#[test]
fn each_new_line_that_waits_over_a_day_raises_another_alert() {
    let world = World::new();
    let agent = world.start();
    let next_week = (world.now_ms() + 7 * DAY_MS).to_string();
    let lines = ["'a'", "'b'"];
    let reminders = lines.map(|line| {
        world.insert_with(
            &line[1..2],
            &[("ordering_key", line), ("not_before_ms", &next_week)],
        )
    });

    for (line, reminder) in lines.iter().zip(&reminders).rev() {
        world.insert_with(&format!("behind {reminder}"), &[("ordering_key", line)]);
        world.hurry("the alert", || agent.log().contains(reminder));
        world.skip(Duration::from_secs(15 * 60));
    }
}

#[test]
fn a_shorter_wait_is_late_after_the_usual_time_unless_it_has_its_own_alert() {
    let world = World::new();
    let _agent = world.start();
    let first = in_line(&world, "first", Some(DAY_MS / 2));
    let second = in_line(&world, "second", None);
    assert_eq!(problem(&world, "LATE"), Value::Null);

    world.skip(Duration::from_secs(31 * 60));
    assert!(
        problem(&world, "LATE")["detail"]
            .to_string()
            .contains(&first)
    );

    world.exits(0, &["hold", &first]);
    assert_eq!(problem(&world, "LATE"), Value::Null);
    world.exits(1, &["release", &second, "--now"]);
}

#[test]
fn a_feed_keeps_its_order_through_an_outage_whatever_is_released() {
    let world = World::new();
    world.vendor.refuse(true).unwrap();
    let _agent = world.start();
    let ids = ["1", "2", "3"].map(|key| in_line(&world, key, None));
    world.skip(Duration::from_secs(26 * 3_600));
    world
        .command(&["release", &ids[2], "--now"])
        .exited_with_one_of(&[0, 1]);

    world.vendor.refuse(false).unwrap();
    world.hurry("all have gone", || world.count("SENT") == 3);
    let order = "SELECT dedup_key FROM inbox ORDER BY change";
    assert_eq!(world.rows("inbox", order), "1\n2\n3");
}

#[test]
fn a_send_time_over_ten_years_ahead_needs_attention_unless_it_means_never() {
    let world = World::new();
    let agent = world.start();
    let schedule =
        |ms: i64| world.insert_with(&ms.to_string(), &[("not_before_ms", &ms.to_string())]);
    let in_years = |years: i64| world.now_ms() + years * 365 * DAY_MS;

    let soon = schedule(in_years(9));
    for never in [
        32_503_593_600_000,
        253_402_214_400_000,
        9_999_999_999_999,
        99_999_999_999_999,
    ] {
        schedule(never);
    }
    wait("they are scheduled", || world.count("PENDING") == 5);
    assert_eq!(problem(&world, "FAR_AHEAD"), Value::Null);

    let mistake = schedule(91_400_000_000_000);
    let warranty = schedule(in_years(15));
    let request = "INSERT INTO outbox_request (dedup_key, action, not_before_ms)
                   SELECT dedup_key, 'reschedule', ?2 FROM outbox WHERE message_id = ?1";
    world
        .open("outbox")
        .execute(request, (&soon, in_years(11)))
        .unwrap();
    wait("three need attention", || {
        problem(&world, "FAR_AHEAD")["count"] == 3
    });
    world.hurry("the alert", || agent.log().contains("over ten years"));
    assert!(world.exits(0, &["queue", "--trouble"]).contains(&mistake));

    world.exits(0, &["handled", &warranty]);
    world.exits(0, &["cancel", &mistake]);
    world.exits(0, &["reschedule", &soon, "--at", "2d"]);
    assert_eq!(problem(&world, "FAR_AHEAD"), Value::Null);
    assert_eq!(world.status(&warranty), "PENDING");
}
