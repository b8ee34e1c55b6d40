//! A clerk who asks for trials at every chance while the balance stays empty: after an erasure,
//! during a failover, after a day's outage and after a restore.

use std::time::Duration;

use crate::credit::{branch, send_all_again, submit_twice};
use crate::support::{World, wait};

const TRIAL: &str = "/trial?to=biz";
const FALLBACK: &str = "destination = 'biz'
    fallback = 'second'
    fallback_after = '1s'
    [[destination]]
    name = 'second'
    type = 'http'
    url = 'http://VENDOR/second'
    accepted = { status = [200] }
    payload = 'neutral'
    body = '{\"text\": {{ text }}}'";

fn order(world: &World, customer: usize) -> String {
    let recipient = format!("'0102000100{customer}'");
    let columns = [
        ("recipient", &*recipient),
        ("payload", r#"'{"text": "Ready"}'"#),
    ];
    let id = world.insert_with(&format!("order {customer}"), &columns);

    wait("it is ingested", || !world.status(&id).is_empty());
    id
}

/// Skips no time, which on a busy machine would use up the wait for the next trial.
fn wait_for_failures(world: &World, count: usize) {
    let sql = "SELECT count(*) FROM inbox WHERE delivery = 'UNDELIVERED'";
    wait("the report has come", || {
        world.rows("inbox", sql) == count.to_string()
    });
}

fn trials(world: &World) -> String {
    world.rows("inbox", "SELECT count(*) FROM audit WHERE did = 'TRIAL'")
}

#[test]
#[ignore = "a long scenario"]
fn an_impatient_clerk_loses_only_trials_and_repeats_none() {
    let world = branch();
    world.faults(&["report=9070"]);
    let agent = world.start();
    for customer in 0..4 {
        world.skip(Duration::from_secs(600));
        order(&world, customer);
        wait_for_failures(&world, customer + 1);
    }

    let [erased, trial, spared] = [4, 5, 6].map(|customer| order(&world, customer));
    world.exits(0, &["erase", "--to", "01020001004", "--yes"]);
    submit_twice(&world, TRIAL);
    wait_for_failures(&world, 5);
    assert_eq!(
        [&erased, &trial, &spared].map(|id| world.requests(id)),
        [0, 1, 0]
    );

    let backup = world.path("backup").display().to_string();
    world.exits(0, &["backup", &backup]);

    // The fallback gets the waiting message, and all five copies.
    let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("read");
    let fallback = FALLBACK.replace("VENDOR", &world.vendor.address().to_string());
    world.write(
        "onceward.toml",
        &settings.replace("destination = 'biz'", &fallback),
    );
    world.exits(0, &["reload"]);
    world.hurry("it has moved", || world.status(&spared) == "SENT");

    // The next automatic trial comes a minute after the clerk's. It loses a copy, which is offered again.
    world.skip(Duration::from_secs(61));
    send_all_again(&world);
    wait_for_failures(&world, 6);
    send_all_again(&world);
    assert_eq!(trials(&world), "1");

    let moved = "SELECT message_id FROM inbox WHERE destination = 'second' AND status = 'SENT'";
    wait("all have moved", || {
        world.rows("inbox", moved).lines().count() == 6
    });
    let sent = world.rows("inbox", moved);
    agent.kill();
    world.skip(Duration::from_secs(86_400));

    // In the backup, that message still waits.
    std::fs::remove_dir_all(world.path("state/inbox")).expect("lost");
    std::fs::create_dir(world.path("state/inbox")).expect("created");
    world.exits(0, &["restore", &backup]);
    let agent = world.start();
    submit_twice(&world, TRIAL);
    assert_eq!(trials(&world), "1");

    world.exits(0, &["adopt", "--yes"]);
    world.skip(Duration::from_secs(61));
    submit_twice(&world, TRIAL);
    agent.stop();
    assert!(sent.lines().all(|id| world.requests(id) == 1));
}
