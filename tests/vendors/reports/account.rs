//! Account trouble stops the destination and spares its messages.

use std::time::Duration;

use super::{SMS, SOLAPI, WEBHOOK, insert, report, send, state, world};
use crate::support::{World, programs, wait};

/// Waits for the pause after a trial to end, and returns the next trial.
fn next_trial(world: &World) -> String {
    let before = world.count("SENT");
    world.skip(Duration::from_secs(300));
    wait("a trial is sent", || world.count("SENT") > before);
    world
        .ask(
            "inbox",
            "SELECT message_id FROM inbox WHERE status = 'SENT' ORDER BY updated_at_ms DESC",
        )
        .expect("one")
}

#[test]
fn an_empty_balance_stops_sending_until_a_trial_is_delivered() {
    let world = world(WEBHOOK);
    let agent = world.start();
    let [paid, burned, late] = ["paid", "burned", "late"].map(|key| send(&world, key, SMS));
    report(&world, &burned, 9070);
    report(&world, &paid, 4100);
    (0..10).for_each(|number| drop(insert(&world, &number.to_string(), SMS)));
    wait("they are queued", || world.count("PENDING") == 10);
    drop(agent);

    let agent = world.start();
    wait("the alert names the cause", || {
        std::fs::read_to_string(world.path("log"))
            .expect("the log")
            .contains("biz has run out of credit: prepaid balance used up")
    });
    assert!(
        world
            .command(&["check"])
            .text()
            .contains("prepaid balance used up")
    );
    assert_eq!(
        world.ask("inbox", "SELECT count(*) FROM inbox WHERE attempts = 0"),
        Some(10)
    );
    report(&world, &next_trial(&world), 9070);
    assert_eq!(world.command(&["check", "biz"]).code, 0);
    wait("a person has started a trial", || world.count("SENT") == 5);
    let trial = next_trial(&world);
    assert_eq!(
        (state(&world, "biz").as_str(), world.count("PENDING")),
        ("CLOSED", 7)
    );
    report(&world, &trial, 4100);
    wait("the rest is sent", || world.count("SENT") == 13);
    drop(agent);

    let _agent = world.start();
    report(&world, &late, 9070);
    assert_eq!(state(&world, "biz"), "OPEN");
    report(&world, &send(&world, "empty again", SMS), 9070);
    assert_eq!(state(&world, "biz"), "CLOSED");
}

#[test]
fn many_accepted_messages_bring_the_next_poll_forward() {
    let world = world("{ poll = '1h' }");
    let _agent = world.start();
    (0..12).for_each(|number| drop(send(&world, &number.to_string(), SMS)));
    world.vendor.set_balance(0);
    send(&world, "burned", SMS);
    assert_eq!(state(&world, "biz"), "OPEN");
    world.skip(Duration::from_secs(601));
    wait("the empty balance is noticed", || {
        state(&world, "biz") == "CLOSED"
    });
}

#[test]
fn check_notices_a_new_password_and_nothing_else_with_a_relative_config() {
    let world = world(WEBHOOK);
    let mut run = programs::command(env!("CARGO_BIN_EXE_onceward"));
    run.args(["run", "--config", "onceward.toml"])
        .current_dir(world.path(""));
    let _agent = world.spawn(run);
    send(&world, "a", SMS);
    wait("it listens", || world.path("socket").exists());
    let has_changed = || world.command(&["check"]).text().contains("have changed");
    assert!(!has_changed());
    std::fs::write(world.path("password"), "another-secret-that-is-long").expect("written");
    assert!(has_changed());
}

#[test]
fn a_wrong_key_uses_no_attempts_and_never_looks_ready() {
    let world = World::new();
    world.faults(&["status=401"]);
    (0..20).for_each(|number| drop(world.insert(&number.to_string())));
    let _agent = world.start();
    let is_idle = || state(&world, "gateway") == "CLOSED" && world.count("PENDING") == 20;
    wait("it is closed", is_idle);
    let since = || {
        world.ask::<i64>(
            "inbox",
            "SELECT since_ms FROM destination WHERE name = 'gateway'",
        )
    };
    let closed_at = since();
    for _ in 0..7 {
        let before = world.vendor.ledger().totals().arrived;
        assert!(
            world
                .command(&["check", "gateway"])
                .text()
                .contains("status 401")
        );
        wait("a trial is refused", || {
            world.vendor.ledger().totals().arrived > before && is_idle()
        });
    }
    assert_eq!(since(), closed_at);
    assert_eq!(
        world.ask("inbox", "SELECT sum(attempts) FROM inbox"),
        Some(0)
    );
    world.faults(&[]);
    world.skip(Duration::from_secs(61));
    wait("all are sent", || world.count("SENT") == 20);
}

#[test]
fn one_forbidden_message_does_not_block_the_others() {
    let world = World::with("threads = 1\ndenied = { status = [403] }");
    let forbidden = world.insert_with("forbidden", &[("priority", "0")]);
    world.faults(&[&format!("id={forbidden},status=403")]);
    (0..5).for_each(|number| drop(world.insert(&number.to_string())));
    let _agent = world.start();
    wait("it is closed", || state(&world, "gateway") == "CLOSED");
    world.skip(Duration::from_secs(6));
    wait("the others are sent", || world.count("SENT") == 5);
    assert_eq!(state(&world, "gateway"), "OPEN");
    assert_eq!(
        world.ask("inbox", "SELECT attempts > 0 FROM inbox WHERE priority = 0"),
        Some(true)
    );
}

#[test]
fn a_low_balance_is_shown_and_warned_about() {
    let world = World::with(&format!("{SOLAPI}\nlow_balance = 500"));
    let says = |command: &str, text: &str| world.command(&[command]).text().contains(text);
    world.vendor.set_balance(499);
    let agent = world.start();
    wait("the alert is raised", || {
        agent.log().contains("The balance of sol is low: 499 KRW")
    });
    assert!(says("status", "is low: 499 KRW") && says("check", "is low: 499 KRW"));
    assert!(says(
        "metrics",
        r#"onceward_destination_balance{destination="sol",currency="KRW"} 499"#
    ));
    world.vendor.set_balance(500);
    world.skip(Duration::from_secs(61));
    wait("it is read again", || says("status", "500 KRW"));
    assert!(!says("status", "is low"));
}

#[test]
fn a_check_of_everything_risks_no_message_after_unknown_outcomes() {
    let world = World::with("threads = 1");
    world.faults(&["status=500"]);
    for number in 0..30 {
        world.insert_with(&format!("{number}"), &[("kind", &format!("'K{number}'"))]);
    }
    let _agent = world.start();
    wait("the breaker trips", || {
        world.ask(
            "inbox",
            "SELECT state = 'CLOSED' FROM destination WHERE name = 'gateway'",
        ) == Some(true)
    });
    let before = world.count("ERROR");
    for _ in 0..5 {
        assert!(
            world
                .command(&["check"])
                .text()
                .contains("sending has stopped")
        );
    }
    assert!(
        world.count("ERROR") < before + 3,
        "only the breaker's own trials"
    );
    world.faults(&[]);
    world.exits(0, &["check", "gateway"]);
    wait("the rest is sent", || {
        world.count("SENT") + world.count("ERROR") == 30
    });
}

#[test]
fn a_plain_check_starts_no_trial_after_any_reported_trouble() {
    let world = World::with(&format!("{SOLAPI}\nreports = {{ poll = '1s' }}"));
    let payload = format!("'{SMS}'");
    let insert = |key| world.insert_with(key, &[("destination", "'sol'"), ("payload", &payload)]);
    world.faults(&["report=3013"]);
    let _agent = world.start();
    insert("lost");
    wait("the account is closed", || state(&world, "sol") == "CLOSED");
    let spared = insert("spared");
    wait("it is queued", || world.status(&spared) == "PENDING");

    world.command(&["check"]).exited_with_one_of(&[0, 1]);
    // This write follows any trial that the check has asked for.
    world.exits(0, &["pause", "gateway"]);
    assert_eq!(world.status(&spared), "PENDING");

    world.command(&["check", "sol"]).exited_with_one_of(&[0, 1]);
    wait("a named check starts a trial", || {
        world.status(&spared) == "SENT"
    });
}

#[test]
fn a_balance_that_cannot_be_fetched_is_no_problem_of_its_own_during_an_outage() {
    let world = World::with(super::SOLAPI);
    world.faults(&["path=/cash,status=500"]);
    let _agent = world.start();
    let has = |kind| world.command(&["status", "--json"]).out.contains(kind);
    world.hurry("the balance is unknown", || has("BALANCE_UNKNOWN"));

    world.faults(&["path=/cash,status=500", "status=401"]);
    let payload = format!("'{}'", super::SMS);
    world.insert_with("a", &[("destination", "'sol'"), ("payload", &payload)]);
    world.hurry("the destination is closed", || has("CLOSED"));
    assert!(!has("BALANCE_UNKNOWN"));
}
