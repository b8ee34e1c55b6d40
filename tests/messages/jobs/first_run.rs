//! After a start, a job's scheduled messages wait for its first successful run.

use std::time::Duration;

use serde_json::{Value, json};

use super::{HOUR, JOB, established, has, line_with, output, run};
use crate::support::{World, wait};

const MINUTE: Duration = Duration::from_secs(60);

fn in_an_hour(world: &World, key: &str) -> Value {
    line_with(key, "not_before_ms", world.now_ms() + 3_600_000)
}

/// The agent has been stopped until these lines are due.
fn stopped_with(lines: impl Fn(&World) -> Vec<Value>) -> World {
    let world = World::new();
    world.set_time_of_day(10);
    let agent = established(&world);
    run(&world, 0, &lines(&world));
    agent.stop();
    world.skip(HOUR + MINUTE);
    world
}

#[track_caller]
fn wait_until_waiting(world: &World, keys: &str) {
    let sql = "SELECT dedup_key FROM inbox WHERE status = 'PENDING' AND reason GLOB '*first run*' ORDER BY id";
    wait(keys, || world.rows("inbox", sql).replace('\n', " ") == keys);
}

#[test]
fn a_reminder_that_was_cancelled_during_a_stop_does_not_go() {
    let world = stopped_with(|world| vec![in_an_hour(world, "b"), in_an_hour(world, "c")]);
    let _agent = world.start();
    wait_until_waiting(&world, "b c");
    let story = world.command(&["show", "b"]).unwrapped();
    assert!(story.contains("first run of the job shipped"), "{story}");

    // A failed run does not end the wait, and other messages do not wait.
    world.exits(1, &[&JOB[..], &["false"]].concat());
    world.ends(&world.insert("order"), "SENT", 1);
    has(&world, "a=SENT b=PENDING c=PENDING order=SENT");

    run(&world, 0, &[json!({"action": "cancel", "dedup_key": "b"})]);
    has(&world, "a=SENT b=CANCELLED c=SENT order=SENT");
}

#[test]
fn the_wait_ends_after_15_minutes_and_long_before_a_deadline() {
    let world = stopped_with(|world| {
        let mut urgent = in_an_hour(world, "c");
        urgent["expires_at_ms"] = (world.now_ms() + 71 * 60_000).into();
        vec![in_an_hour(world, "b"), urgent]
    });
    let _agent = world.start();
    wait_until_waiting(&world, "b c");

    world.skip(6 * MINUTE);
    has(&world, "a=SENT b=PENDING c=SENT");
    world.skip(10 * MINUTE);
    has(&world, "a=SENT b=SENT c=SENT");
}

#[test]
fn after_a_move_the_wait_begins_at_adopt() {
    let world = stopped_with(|world| ["b", "c"].map(|key| in_an_hour(world, key)).into());
    let backup = world.path("move").display().to_string();
    world.exits(0, &["backup", "--final", &backup]);
    world.lose_disk();
    world.exits(0, &["restore", &backup]);

    let _agent = world.start();
    world.skip(20 * MINUTE);
    world.exits(0, &["adopt", "--moved"]);
    wait_until_waiting(&world, "b c");

    run(&world, 0, &[json!({"action": "cancel", "dedup_key": "b"})]);
    has(&world, "a=SENT b=CANCELLED c=SENT");
}

#[test]
fn after_adopt_only_a_run_since_the_suspension_ends_the_wait() {
    let world = World::new();
    world.set_time_of_day(10);
    let agent = established(&world);
    run(&world, 0, &[in_an_hour(&world, "b")]);

    let revoked = "an off-site snapshot was ahead of inbox.db when this machine booted";
    std::fs::write(world.path("state-witness/witness"), revoked).expect("written in place");
    world.hurry("it is suspended", || {
        agent.log().contains("sending is suspended")
    });
    world.skip(HOUR + MINUTE);
    world.exits(0, &["adopt"]);
    world.exits(0, &["release", "b", "--yes"]);
    wait_until_waiting(&world, "b");

    run(&world, 0, &[]);
    has(&world, "a=SENT b=SENT");
}

#[test]
fn a_message_waits_only_for_its_own_job_and_not_for_one_that_is_removed() {
    let world = stopped_with(|world| {
        let file = output(world, &[in_an_hour(world, "b")]);
        world.exits(
            0,
            &["enqueue", "--job=other", "--overdue=1h", "--", "cat", &file],
        );
        world.exits(0, &["release", "--job=other"]);
        vec![in_an_hour(world, "c")]
    });
    let _agent = world.start();
    wait_until_waiting(&world, "b c");

    run(&world, 0, &[]);
    has(&world, "a=SENT b=PENDING c=SENT");
    world.exits(0, &["source", "remove", "--job", "other"]);
    has(&world, "a=SENT b=SENT c=SENT");
}

#[test]
fn the_reminders_of_a_jobs_list_wait_and_those_of_another_list_do_not() {
    let world = World::with(super::output::NEUTRAL);
    world.set_time_of_day(10);
    let send = |arguments: &str, csv: &str| {
        world.write("list", csv);
        let file = world.path("list").display().to_string();
        let arguments = format!("send --yes --update {arguments}");
        world.exits(0, &Vec::from_iter(arguments.split(' ').chain([&*file])));
    };
    let job = "--batch=visits --text=Soon --job=clinic --overdue=1h --cancel-most";
    let states = |expected: &str| {
        let sql = "SELECT status || iif(status = 'PENDING' AND reason GLOB '*first run*', '+', '') FROM inbox ORDER BY recipient";
        wait(expected, || {
            world.rows("inbox", sql).replace('\n', " ") == expected
        });
    };

    let agent = world.start();
    send(
        &format!("{job} --at=1h -- cat"),
        "Phone\n010-2000-0001\n010-2000-0002\n",
    );
    send(
        "--batch=notice --text=Hello --at=1h",
        "Phone\n010-2000-0003\n",
    );
    states("PENDING PENDING PENDING");
    agent.stop();

    world.skip(2 * HOUR);
    let _agent = world.start();
    states("PENDING+ PENDING+ SENT");
    send(&format!("{job} -- cat"), "Phone\n010-2000-0002\n");
    states("CANCELLED SENT SENT");
}
