//! Unknown outcomes at a receiver that deduplicates.

use std::time::Duration;

use crate::support::{Agent, World, wait};
use crate::support::{reason, run};

const SETTINGS: &str =
    "idempotency_header = 'Idempotency-Key'\n[retry]\nquick = { times = 2, every = '1m' }";
const MINUTE: Duration = Duration::from_secs(60);

/// A message whose response was lost. Sending is paused before its retry.
fn in_doubt() -> (World, Agent, String) {
    in_doubt_with(SETTINGS)
}

fn in_doubt_with(settings: &str) -> (World, Agent, String) {
    let world = World::with(settings);
    world.faults(&["once,reset,accepted=no"]);
    let agent = world.start();
    let id = world.insert_with(
        "order",
        &[("expires_at_ms", &(world.now_ms() + 3_600_000).to_string())],
    );
    wait("the outcome is recorded", || {
        world.ask("inbox", "SELECT count(*) FROM attempt") == Some(1)
    });
    run(&world, &["pause"]);
    assert_eq!(world.status(&id), "PENDING");
    (world, agent, id)
}

fn resume(world: &World) {
    world.skip(MINUTE);
    run(world, &["resume"]);
}

#[test]
fn the_retry_survives_a_kill_and_commands_in_between() {
    let (world, agent, id) = in_doubt();
    agent.kill();
    assert!(run(&world, &["show", &id]).contains("may have been sent"));
    resume(&world);
    let _agent = world.start();
    world.ends(&id, "SENT", 2);
    assert_eq!(world.ask("inbox", "SELECT count(*) FROM doubt"), Some(0));
}

#[test]
fn another_receiver_or_key_gets_no_retry() {
    for (old, new) in [
        ("idempotency_header", "# idempotency_header"),
        ("Idempotency-Key", "Other-Key"),
        ("/send", "/other"),
        ("'gateway'", "'replacement'"),
        ("[retry]", "headers = { X-Account = 'other' }\n[retry]"),
    ] {
        let (world, agent, id) = in_doubt();
        agent.stop();
        let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
        world.write("onceward.toml", &settings.replace(old, new));
        resume(&world);
        let _agent = world.start();
        assert_eq!(world.command(&["release", &id]).code, 1, "{new}");
        world.ends(&id, "ERROR", 1);
    }
}

#[test]
fn the_elapsed_time_cannot_be_proven_after_a_reboot() {
    let (world, agent, id) = in_doubt();
    agent.stop();
    resume(&world);
    world.write("rebooted", "1");
    let _agent = world.start_with(&[("REBOOTED_FILE", world.path("rebooted").to_str().unwrap())]);
    world.ends(&id, "ERROR", 1);
}

#[test]
fn the_window_ends_during_a_pause_even_if_the_clock_is_set_back() {
    let (world, _agent, id) = in_doubt();
    world.set_clock_off(-300_000);
    world.skip(5 * MINUTE);
    world.ends(&id, "ERROR", 1);
    assert!(reason(&world, &id).contains("idempotency_window"));
    // A person's word resolves the doubt.
    world.outwait_requests();
    run(&world, &["settle", &id, "--not-sent", "--note", "asked"]);
    resume(&world);
    world.ends(&id, "SENT", 2);
}

#[test]
fn the_window_ends_when_only_the_wall_clock_has_advanced() {
    let (world, _agent, id) = in_doubt();
    world.set_clock_off(300_000);
    resume(&world);
    world.ends(&id, "ERROR", 1);
}

#[test]
fn a_refused_retry_proves_nothing_about_the_first_request() {
    for fault in ["status=422", "status=401"] {
        let (world, _agent, id) = in_doubt();
        world.faults(&[fault]);
        resume(&world);
        wait(fault, || world.told(&id) == "ERROR");
        assert_eq!(world.vendor.ledger().counts(&id).arrived, 2);
    }
}

#[test]
fn no_other_exit_claims_that_it_was_not_sent() {
    let exits: [fn(&World); 4] = [
        |world| assert_eq!(world.command(&["hold", "order"]).code, 1),
        |world| assert_eq!(world.command(&["cancel", "order"]).code, 1),
        |world| drop(run(world, &["suppress", "add", "01000000001"])),
        |world| world.set_clock_off(3_600_000),
    ];
    for exit in exits {
        let (world, _agent, id) = in_doubt();
        exit(&world);
        resume(&world);
        world.ends(&id, "ERROR", 1);
    }
}

#[test]
fn a_lookup_resends_neither_at_another_account_nor_after_a_cancel() {
    let settings = format!(
        "lookup = {{ url = 'http://VENDOR/messages/{{message_id}}', accepted = {{ status = [200] }}, \
                     never_received = {{ status = [404] }}, never_received_after = '1m' }}\n{SETTINGS}"
    );
    let in_body = r#"body = '{"account": "other", "to": {{ recipient }}}'"#;
    for other_account in [
        Some("headers = { X-Account = 'other' }"),
        Some(in_body),
        None,
    ] {
        let (world, agent, id) = in_doubt_with(&settings);
        agent.stop();
        match other_account {
            Some(setting) => world.configure(&format!("{setting}\n{settings}")),
            None => assert_eq!(world.command(&["cancel", &id]).code, 1),
        }
        let _agent = world.start();
        for _ in 0..3 {
            resume(&world);
            world.skip(5 * MINUTE);
            wait("it is looked up", || {
                world.ask("inbox", "SELECT due_ms FROM inbox") > Some(world.now_ms())
                    || world.status(&id) != "ERROR"
            });
            assert_eq!(
                (world.status(&id).as_str(), world.requests(&id)),
                ("ERROR", 1)
            );
        }
    }
}

#[test]
fn a_retry_keeps_its_pause_and_then_goes_before_the_backlog_of_its_priority() {
    let (world, _agent, id) = in_doubt_with(
        "threads = 1\nidempotency_header = 'Idempotency-Key'\nidempotency_window = '1h'
         [retry]\nquick = { times = 2, every = '10m' }",
    );
    world.faults(&[]);
    run(&world, &["resume"]);
    world.ends(&world.insert("during-the-pause"), "SENT", 1);
    assert_eq!(world.status(&id), "PENDING");

    run(&world, &["pause"]);
    world.insert("backlog");
    world.insert_with("urgent", &[("priority", "4")]);
    wait("all are ingested", || world.count("PENDING") == 3);
    world.skip(10 * MINUTE);
    run(&world, &["resume"]);

    wait("all are sent", || world.count("SENT") == 4);
    assert_eq!(
        world.rows(
            "inbox",
            "SELECT dedup_key, attempts FROM inbox ORDER BY change"
        ),
        "during-the-pause|1\nurgent|1\norder|2\nbacklog|1"
    );
}

#[test]
fn the_retries_of_a_few_bad_messages_do_not_close_the_destination_to_the_backlog() {
    let world = World::with(
        "rate = '30/m'\nclose_after_unknown = 4\nidempotency_header = 'Idempotency-Key'\nidempotency_window = '7d'",
    );
    world.faults(&["id=bad*,status=500"]);
    for key in ["bad-1", "bad-2", "good-1", "good-2"] {
        world.insert_with(key, &[("message_id", &format!("'{key}'"))]);
    }

    let _agent = world.start();
    let is_closed = || {
        world
            .rows("inbox", "SELECT state FROM destination")
            .contains("CLOSED")
    };
    world.hurry("the good ones are sent", || {
        world.count("SENT") == 2 || is_closed()
    });
    assert_eq!(world.count("SENT"), 2);
}
