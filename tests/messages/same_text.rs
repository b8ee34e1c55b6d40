//! `same_text` compares a message only with those that a vendor may have.

use std::time::Duration;

use crate::support::{World, wait};
use crate::support::{reason, run};

fn world() -> World {
    World::with(
        "not_sent = { status = [503] }\n[limits]\nsame_text = '1d'\n[retry]\nquick = { times = 2, every = '1h' }",
    )
}

/// Inserts a message that is counted, refused, and then waits for its retry.
fn insert_refused(world: &World, key: &str, columns: &[(&str, &str)]) -> String {
    world.faults(&["status=503"]);
    let id = world.insert_with(key, columns);
    let attempts = format!(
        "SELECT count(*) FROM attempt JOIN inbox ON id = message WHERE dedup_key = '{key}'"
    );
    wait("it is tried or held", || {
        world.ask("inbox", &attempts) != Some(0) || world.status(&id) == "HELD"
    });
    assert_eq!(world.status(&id), "PENDING", "{key}");
    world.faults(&[]);
    id
}

#[track_caller]
fn assert_is_repeat(world: &World, key: &str) {
    let id = world.insert(key);
    world.ends(&id, "HELD", 0);
    assert!(reason(world, &id).starts_with("LIMIT_SAME_TEXT"));
}

#[test]
fn a_message_that_ended_unsent_can_be_replaced_once() {
    let world = world();
    let _agent = world.start();
    insert_refused(&world, "cancelled", &[]);
    assert_is_repeat(&world, "while the first one waits");
    run(&world, &["cancel", "cancelled"]);

    let deadline = (world.now_ms() + 600_000).to_string();
    let expired = insert_refused(&world, "expired", &[("expires_at_ms", &deadline)]);
    world.skip(Duration::from_secs(601));
    wait("it expires", || world.status(&expired) == "EXPIRED");

    let skipped = insert_refused(&world, "skipped", &[]);
    run(&world, &["suppress", "add", "01000000001"]);
    run(&world, &["release", "--now", "skipped"]);
    wait("it is skipped", || world.status(&skipped) == "SKIPPED");
    run(&world, &["suppress", "remove", "01000000001"]);

    world.ends(&world.insert("replacement"), "SENT", 1);
    assert_is_repeat(&world, "second replacement");
}

#[test]
fn a_cancelled_message_that_may_have_been_sent_still_counts() {
    let world = world();
    let _agent = world.start();
    world.faults(&["reset"]);
    world.ends(&world.insert("unknown"), "ERROR", 1);
    world.faults(&[]);
    run(&world, &["pause"]);
    world.outwait_requests();
    run(
        &world,
        &["settle", "unknown", "--not-sent", "--note", "a guess"],
    );
    run(&world, &["cancel", "unknown"]);
    run(&world, &["resume"]);
    assert_is_repeat(&world, "replacement");
}

#[test]
fn a_cancellation_that_arrives_with_the_claim_of_its_replacement_comes_first() {
    let world = world();
    let _agent = world.start();
    insert_refused(&world, "first", &[]);
    let cancel_at_claim = "CREATE TRIGGER mine AFTER UPDATE OF status ON outbox WHEN NEW.status = 'PUBLISHING'
                           BEGIN INSERT INTO outbox_request (dedup_key, action) VALUES ('first', 'cancel'); END";
    world
        .open("outbox")
        .execute_batch(cancel_at_claim)
        .expect("created");
    world.ends(&world.insert("replacement"), "SENT", 1);
}

#[test]
fn a_backlog_of_one_text_reaches_a_phone_once_and_a_record_without_one_every_time() {
    let world = World::with("[limits]\nsame_text = '10m'\nper_recipient = '2/h'");
    for days in (0..5).rev() {
        let created = (world.now_ms() - days * 86_400_000).to_string();
        let other_text = format!("'{days}'");
        for (name, to, payload) in [
            ("phone", "'01000000001'", "'{}'"),
            ("record", "'store-1'", "'{}'"),
            ("news", "'01000000002'", &other_text),
        ] {
            let columns = [
                ("recipient", to),
                ("payload", payload),
                ("created_at_ms", &created),
            ];
            world.insert_with(&format!("{name}:{days}"), &columns);
        }
    }

    let _agent = world.start();
    wait("all are decided", || {
        world.count("SENT") + world.count("HELD") == 15
    });
    let held = "SELECT DISTINCT recipient, substr(reason, 1, 15), count(*) FROM inbox WHERE status = 'HELD'";
    assert_eq!(world.rows("inbox", held), "01000000001|LIMIT_SAME_TEXT|4");

    world.skip(Duration::from_secs(601));
    world.ends(&world.insert("later"), "SENT", 1);
}
