//! On a terminal, `adopt` lists the steps that come before it, and asks.

use std::io::Write;
use std::process::Stdio;

use super::{back_up, has, restore};
use crate::support::{World, programs};

const QUESTION: &str = "Continue? [y/N]";

/// Runs `adopt` on a terminal, where somebody types `answer`. Returns what the terminal shows.
#[track_caller]
fn adopt(world: &World, flags: &str, answer: &str, code: i32) -> String {
    let program = programs::onceward();
    let command = format!("{} adopt {flags} --config onceward.toml", program.display());
    let mut terminal = programs::command(programs::find("script"))
        .args(["-qec", &command, "/dev/null"])
        .current_dir(world.path(""))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("it runs");

    let mut keyboard = terminal.stdin.take().expect("a pipe");
    writeln!(keyboard, "{answer}").expect("typed");
    let output = terminal.wait_with_output().expect("it ends");

    let shown = String::from_utf8_lossy(&output.stdout).into_owned();
    assert_eq!(output.status.code(), Some(code), "{shown}");
    shown
}

fn after_a_dead_disk() -> World {
    let world = World::new();
    back_up(&world);
    world.lose_disk();
    restore(&world);
    world
}

fn is_suspended(world: &World) -> bool {
    world.rows("inbox", "SELECT suspension FROM v_agent") == "NEEDS_ADOPT"
}

#[test]
#[ignore = "needs script"]
fn the_question_leaves_time_to_add_the_lost_opt_outs() {
    let world = after_a_dead_disk();
    let _agent = world.start();

    let shown = adopt(&world, "", "n", 1);
    for part in ["is missing", "suppress add", "source list", QUESTION] {
        has(&shown, part);
    }
    assert!(is_suspended(&world));

    world.exits(0, &["suppress", "add", "01000000001"]);
    has(&adopt(&world, "", "y", 0), "Next steps");
    world.ends(&world.insert("new"), "SKIPPED", 0);

    assert!(!adopt(&world, "", "n", 0).contains(QUESTION));
}

#[test]
#[ignore = "needs script"]
fn yes_answers_the_question_also_without_an_agent() {
    let world = after_a_dead_disk();
    has(&adopt(&world, "", "", 1), QUESTION);

    assert!(!adopt(&world, "--yes", "n", 0).contains(QUESTION));
    assert!(!is_suspended(&world));
}

#[test]
#[ignore = "needs script"]
fn nobody_is_asked_if_no_period_is_missing() {
    let world = World::new();
    world.start().stop();
    back_up(&world);
    restore(&world);
    assert!(is_suspended(&world));

    assert!(!adopt(&world, "", "n", 0).contains(QUESTION));
    assert!(!is_suspended(&world));
}
