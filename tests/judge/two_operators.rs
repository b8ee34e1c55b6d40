//! Two operators act at once on a list that takes several turns. **What one of them stops goes to
//! nobody, and no customer gets a text twice,** whichever command reaches the agent first.

use std::io::Write;
use std::process::Stdio;
use std::thread::scope;

use crate::support::{World, wait};
use std::time::Duration;

const ROWS: i64 = 800;
const SETTINGS: &str = r#"payload = 'neutral'
body = '{"to": {{ recipient }}, "text": {{ text }}}'
[limits]
same_text = '10m'
per_recipient = '20/d'"#;

fn shop() -> World {
    let world = World::with(SETTINGS);
    world.set_time_of_day(10);
    let rows = String::from_iter((0..ROWS).map(|n| format!("010-2000-{n:04}\n")));
    world.write("members.csv", &format!("Phone\n{rows}"));
    world
}

fn upload(world: &World, list: &str, exits: &[i32]) {
    let file = world.path("members.csv").display().to_string();
    let send = ["send", &file, "--batch", list, "--text=We move", "--yes"];
    world.command(&send).exited_with_one_of(exits);
}

fn wait_for_quiet(world: &World) {
    let unread = "SELECT count(*) FROM outbox WHERE status IN ('PENDING', 'PUBLISHING')";
    wait("nothing is on its way", || {
        world.ask("outbox", unread) == Some(0)
            && world.count("PENDING") + world.count("SENDING") == 0
    });
}

/// Leaves the list `move` with every row rejected.
fn fail_list(world: &World) {
    world.faults(&[&format!("first={ROWS},status=400")]);
    upload(world, "move", &[0]);
    wait("all have failed", || world.count("FAILED") == ROWS);
    world.faults(&[]);
}

/// Runs `stop` as soon as `action` has queued its first messages.
fn stop_midway(world: &World, action: &[&str], stop: &[&str]) {
    scope(|scope| {
        scope.spawn(|| world.exits(0, action));
        wait("it has begun", || world.count("PENDING") > 0);
        world.exits(0, stop);
    });
    assert_eq!(world.count("PENDING"), 0);
}

#[test]
fn a_list_that_is_held_during_its_release_stays_on_hold() {
    let world = shop();
    let agent = world.start();
    world.exits(0, &["pause"]);
    upload(&world, "move", &[0]);
    let hold = ["hold", "--batch=move"];
    world.exits(0, &hold);

    stop_midway(&world, &["release", "--batch=move", "--yes"], &hold);
    agent.kill();
    let _agent = world.start();
    assert_eq!(world.count("HELD"), ROWS);

    // The way back that `hold` has printed frees them all.
    world.exits(0, &["release", "--batch=move", "--operator-hold=", "--yes"]);
    assert_eq!(world.count("PENDING"), ROWS);
}

#[test]
#[ignore = "a long scenario"]
fn a_list_that_is_cancelled_during_its_resend_gets_no_further_copy() {
    let world = shop();
    let _agent = world.start();
    fail_list(&world);
    world.exits(0, &["pause"]);

    stop_midway(
        &world,
        &["resend", "--batch=move", "--yes"],
        &["cancel", "--batch=move", "--yes"],
    );
    world.exits(0, &["resume"]);
    wait_for_quiet(&world);
    assert_eq!(world.vendor.ledger().totals().accepted, 0);
}

#[test]
#[ignore = "a long scenario"]
fn a_resend_beside_an_upload_of_the_same_text_reaches_everybody_once() {
    let world = shop();
    let _agent = world.start();
    fail_list(&world);

    // The later command may be asked to try again.
    let resend = ["resend", "--batch=move", "--yes"];
    scope(|scope| {
        scope.spawn(|| upload(&world, "again", &[0, 1, 65, 75]));
        world.command(&resend).exited_with_one_of(&[0, 75]);
    });
    wait_for_quiet(&world);

    let sql = "SELECT count(*), count(DISTINCT phone) FROM inbox WHERE status = 'SENT'";
    let counts = world
        .open("inbox")
        .query_row(sql, [], |row| Ok((row.get(0)?, row.get(1)?)));
    assert_eq!(counts, Ok((ROWS, ROWS)));
}

#[test]
fn ids_from_a_pipe_do_not_undo_a_hold_that_came_after_the_command_began() {
    let world = shop();
    let _agent = world.start();
    world.exits(0, &["pause"]);
    let ids = ["stopped", "other"].map(|key| {
        let payload = format!(r#"'{{"text": "{key}"}}'"#);
        world.insert_with(key, &[("payload", &payload)])
    });
    wait("both wait", || world.count("PENDING") == 2);
    world.exits(0, &["hold", "--all"]);

    let mut release = world.program(&["release", "-"]);
    let mut release = release.stdin(Stdio::piped()).spawn().unwrap();
    let mut pipe = release.stdin.take().unwrap();
    // This is more than a pipe holds, so the command has begun to read.
    pipe.write_all(&[b'\n'; 200_000]).unwrap();
    world.exits(0, &["hold", "--all", "--key=stopped"]);
    pipe.write_all(ids.join("\n").as_bytes()).unwrap();
    drop(pipe);

    assert_eq!(release.wait().unwrap().code(), Some(1));
    assert_eq!(ids.map(|id| world.status(&id)), ["HELD", "PENDING"]);
}

#[test]
fn a_release_yields_to_a_hold_that_came_while_it_made_its_plan() {
    let world = shop();
    let _agent = world.start();
    world.exits(0, &["pause"]);
    upload(&world, "move", &[0]);
    let hold = ["hold", "--batch=move"];
    world.exits(0, &hold);

    let gate = format!("command-after-plan:{}", world.path("gate").display());
    let mut release = world.program(&["release", "--batch=move"]);
    let mut release = release.env("ONCEWARD_WAIT_AT", gate).spawn().unwrap();
    wait("it has a plan", || world.path("gate.reached").exists());
    world.exits(0, &hold);
    world.write("gate", "");
    release.wait().unwrap();
    assert_eq!(world.count("HELD"), ROWS);

    // A release that begins after the hold lifts it.
    world.exits(0, &["release", "--batch=move"]);
    assert_eq!(world.count("PENDING"), ROWS);
}

#[test]
fn an_unfiltered_release_asks_before_it_ends_the_hold_of_a_list_without_messages() {
    let world = shop();
    let _agent = world.start();
    fail_list(&world);
    world.exits(0, &["hold", "--batch=move"]);

    world.exits(64, &["release", "--all"]);
    let released = world.exits(0, &["release", "--all", "--yes"]);
    assert!(released.contains("move is no longer on hold"), "{released}");
}

#[test]
fn an_upload_that_waits_yields_to_a_cancellation_of_its_list() {
    let world = shop();
    let file = world.path("members.csv").display().to_string();
    let send = ["send", &file, "--batch=move", "--text=We move"];
    let preview = world.command(&[&send[..], &["--dry-run", "--json"]].concat());
    let preview: serde_json::Value = serde_json::from_str(&preview.out).unwrap();
    let confirm = ["--confirm", preview["confirmation"].as_str().unwrap()];
    let confirmed = [&send[..], &confirm].concat();

    let gate = format!("upload-before-wait:{}", world.path("gate").display());
    let _agent = world.start_with(&[("WAIT_AT", &gate)]);
    world.exits(0, &["pause"]);
    scope(|scope| {
        let waiting = scope.spawn(|| world.command(&confirmed));
        wait("it waits", || world.path("gate.reached").exists());
        // The list does not exist yet, but the cancellation still stops its first upload.
        world.exits(66, &["cancel", "--batch=move", "--yes"]);
        world.write("gate", "");
        let said = waiting.join().unwrap().unwrapped();
        assert!(said.contains("while the upload waited"), "{said}");
    });
    assert_eq!(world.ask("outbox", "SELECT count(*) FROM outbox"), Some(0));

    world.exits(0, &confirmed);
    wait("it is queued", || world.count("PENDING") == ROWS);
}

#[test]
fn a_list_that_overtakes_the_copies_of_a_resend_reaches_nobody_twice() {
    let world = shop();
    let _agent = world.start();
    world.faults(&["first=2,status=400"]);
    let numbers = ["01020000000", "01030000000"].map(|number| format!("'{number}'"));
    for number in &numbers {
        let text = ("payload", r#"'{"text": "We move"}'"#);
        world.insert_with(number.trim_matches('\''), &[("recipient", number), text]);
    }
    wait("both have failed", || world.count("FAILED") == 2);
    world.skip(Duration::from_secs(660));

    world.exits(0, &["pause"]);
    world.exits(0, &["resend", "--all", "--yes"]);
    world.exits(0, &["hold", "--all"]);
    world.write("members.csv", "Phone\n010-2000-0000\n");
    upload(&world, "move", &[0]);
    world.exits(0, &["resume"]);
    wait("the list has gone", || world.count("SENT") == 1);

    // The other customer is not in the list, so that copy goes.
    world.exits(0, &["release", "--operator-hold"]);
    wait_for_quiet(&world);
    let held = "SELECT recipient FROM inbox WHERE reason GLOB 'LIMIT_SAME_TEXT:*'";
    assert_eq!(world.rows("inbox", held), "01020000000");
    assert_eq!(world.vendor.ledger().totals().accepted, 2);
}
