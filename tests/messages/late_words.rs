//! A "see you tomorrow" that is late by a day waits for a person.

use std::time::Duration;

use crate::support::{World, reason, wait};

const HOUR_MS: i64 = 3_600_000;
const TOMORROW: &str = r#"'{"text":"See you tomorrow"}'"#;
const SETTINGS: &str = "payload = 'neutral'\nbody = '{\"text\": {{ text }}}'
    [[destination]]\nname = 'raw'\ntype = 'http'\nurl = 'http://VENDOR/raw'";

/// A world at 17:00.
fn afternoon() -> World {
    let world = World::with(SETTINGS);
    world.set_time_of_day(17);
    world
}

fn schedule(world: &World, key: &str, in_minutes: i64, more: &[(&str, &str)]) -> String {
    let time = (world.now_ms() + in_minutes * 60_000).to_string();
    let columns = [("not_before_ms", time.as_str()), ("payload", TOMORROW)];
    world.insert_with(key, &[&columns, more].concat())
}

fn skip_minutes(world: &World, minutes: u64) {
    world.skip(Duration::from_secs(minutes * 60));
}

#[test]
fn only_a_text_whose_day_has_ended_an_hour_late_is_held() {
    let world = afternoon();
    world.exits(0, &["pause"]);
    let agent = world.start();
    let deadline = (world.now_ms() + 48 * HOUR_MS).to_string();
    let korean = r#"'{"text":"모레 뵙겠습니다"}'"#;
    let today = r#"'{"text":"Booked for today at 20:00"}'"#;
    let late = [
        schedule(&world, "english", 60, &[]),
        schedule(&world, "korean", 60, &[("payload", korean)]),
        schedule(&world, "today", 60, &[("payload", today)]),
        world.insert_with("unscheduled", &[("payload", TOMORROW)]),
        schedule(&world, "deadline", 60, &[("expires_at_ms", &deadline)]),
    ];
    let released = schedule(&world, "released", 60, &[]);
    let released_early = schedule(&world, "released early", 60, &[]);
    let rescheduled = schedule(&world, "rescheduled", 60, &[]);
    let policy = r#"'{"text":"14시 이후 주문은 익일 발송됩니다"}'"#;
    let spared = [
        schedule(
            &world,
            "today by",
            60,
            &[("payload", today), ("expires_at_ms", &deadline)],
        ),
        schedule(&world, "policy", 60, &[("payload", policy)]),
        schedule(&world, "raw", 60, &[("destination", "'raw'")]),
        schedule(&world, "under an hour", 410, &[]),
        world.insert_with("unscheduled today", &[("payload", today)]),
    ];
    wait("they wait", || world.count("PENDING") == 13);
    world.exits(0, &["hold", &released, &released_early]);
    world.exits(0, &["release", &released_early]);

    // It is 00:20.
    skip_minutes(&world, 440);
    world.exits(0, &["release", &released]);
    world.exits(0, &["reschedule", &rescheduled, "--at", "1m"]);
    skip_minutes(&world, 2);
    world.exits(0, &["resume"]);

    for id in spared.iter().chain([&released, &rescheduled]) {
        world.ends(id, "SENT", 1);
    }
    for id in late.iter().chain([&released_early]) {
        world.ends(id, "HELD", 0);
        assert!(reason(&world, id).starts_with("DAY_PASSED: "));
    }
    world.hurry("the alert", || agent.log().contains("DAY_PASSED"));
    world.exits(0, &["release", &late[0]]);
    world.ends(&late[0], "SENT", 1);
}

#[test]
fn every_bulk_release_holds_a_late_text_and_keeps_it_held_unless_it_is_for_that_hold() {
    let world = afternoon();
    let _agent = world.start();
    let timeless = [("payload", r#"'{"text":"See you on Friday"}'"#)];
    let held = [
        schedule(&world, "late", 60, &[]),
        schedule(&world, "timeless", 60, &timeless),
    ];
    schedule(&world, "corrected", 60, &timeless);
    schedule(&world, "corrected", 60, &[]);
    wait("both versions are held", || world.count("HELD") == 2);
    world.exits(0, &["hold", &held[0], &held[1]]);

    skip_minutes(&world, 16 * 60);
    for way in [&["--operator-hold"][..], &["--all", "--replace"]] {
        let said = world.exits(0, &[&["release", "--yes"], way].concat());
        assert!(said.contains("(DAY_PASSED)"), "{said}");
    }
    world.ends(&held[1], "SENT", 1);

    let said = world.exits(1, &["release", "--all", "--yes"]);
    assert!(
        said.contains("2 messages keep the hold DAY_PASSED"),
        "{said}"
    );
    let question = world.exits(64, &["release", "--held-for", "DAY_PASSED"]);
    assert!(
        question.contains("2 messages") && question.contains("on the wrong day"),
        "{question}"
    );
    world.exits(0, &["release", "--held-for", "ROW_CHANGED", "--yes"]);
    world.exits(
        0,
        &[
            "release",
            "--held-for",
            "DAY_PASSED",
            "--kind",
            "OTHER",
            "--yes",
        ],
    );
    assert_eq!(world.count("HELD"), 2);

    world.exits(0, &["release", "--held-for", "DAY_PASSED", "--yes"]);
    wait("both go", || world.count("SENT") == 3);
}

#[test]
fn it_goes_late_on_its_own_day_but_not_after_the_quiet_hours() {
    for (quiet_hours, status) in [("[]", "SENT"), ("['21:00', '08:00']", "HELD")] {
        let world = afternoon();
        let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
        let agent = format!("[agent]\nquiet_hours = {quiet_hours}");
        world.write("onceward.toml", &settings.replace("[agent]", &agent));
        let id = schedule(&world, "visit", 60, &[]);

        // The server is off until 22:00.
        skip_minutes(&world, 300);
        let _agent = world.start();
        wait("it is judged", || {
            world.status(&id) == "SENT" || reason(&world, &id).starts_with("QUIET_HOURS")
        });
        skip_minutes(&world, 601);
        world.ends(&id, status, u32::from(status == "SENT"));
    }
}

#[test]
fn a_decision_on_its_correction_is_no_release_of_a_late_text() {
    let world = afternoon();
    let _agent = world.start();
    let original = schedule(&world, "visit", 60, &[]);
    schedule(&world, "visit", 60, &[("recipient", "'01020000002'")]);
    wait("both are held", || world.count("HELD") == 2);

    skip_minutes(&world, 16 * 60);
    let correction = world.rows(
        "inbox",
        "SELECT message_id FROM inbox WHERE role = 'CONFLICT'",
    );
    world.exits(0, &["cancel", &correction]);
    wait("it is held again", || {
        reason(&world, &original).starts_with("DAY_PASSED")
    });
    assert_eq!(world.requests(&original), 0);
}

#[test]
fn a_dry_run_names_the_hold_only_for_a_bulk_resend_on_a_later_day() {
    let world = afternoon();
    world.faults(&["status=400"]);
    let _agent = world.start();
    let id = schedule(&world, "visit", 1, &[]);
    world.hurry("it has failed", || world.status(&id) == "FAILED");
    let is_predicted = |what: &str| {
        let plan = world.exits(0, &["resend", what, "--dry-run"]);
        assert!(plan.contains("1 message would be resent"), "{plan}");
        plan.contains("DAY_PASSED")
    };

    skip_minutes(&world, 3 * 60);
    assert!(!is_predicted("--all"));

    skip_minutes(&world, 14 * 60);
    assert!(is_predicted("--all"));
    assert!(!is_predicted(&id));
}
