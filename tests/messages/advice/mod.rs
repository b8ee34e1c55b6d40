//! Following our own advice never sends twice, also on a branch where much else is waiting.
//!
//! `branch.rs` builds that branch. `manual.rs` runs the manual's procedures on it, `page.rs` the
//! page's bulk buttons, and `holds.rs` and `versions.rs` test the rules behind them.
//! `notified.rs` asks whether a customer was notified, and `payments.rs` resends beside charges.
//! `counts.rs` checks the page's headings, counts and masks.

mod again;
mod branch;
mod counts;
mod holds;
mod manual;
mod notified;
mod page;
mod payments;
mod questions;
mod quoting;
mod slips;
mod versions;

use std::io::Write;
use std::process::{Command, Stdio};

use crate::support::{Done, World, programs};

/// A shell that runs `script`, in which `onceward` is the program with this world's settings.
fn shell(world: &World, script: &str) -> Command {
    let mut shell = programs::command("sh");
    shell.args(["-c", &with_functions(script)]);
    prepare(world, &mut shell);
    shell
}

fn with_functions(script: &str) -> String {
    let functions =
        r#"onceward() { "$PROGRAM" "$@"; }; sudo() { "$@"; }; systemctl() { onceward "$1"; }"#;
    format!("{functions}\n{script}")
}

fn prepare(world: &World, command: &mut Command) {
    for (name, value) in world.program(&[]).get_envs() {
        command.envs(value.map(|value| (name, value)));
    }
    command
        .env("PROGRAM", programs::onceward())
        .env("ONCEWARD_CONFIG", world.path("onceward.toml"))
        .current_dir(world.path(""))
        .stdin(Stdio::null());
}

/// Runs a command line as a script would. It must exit with `code`.
#[track_caller]
fn run(world: &World, code: i32, line: &str) -> String {
    let done = finish(shell(world, line).output().unwrap());
    assert_eq!(done.code, code, "{line}: {}", done.text());
    done.text()
}

/// Runs a command line on a terminal, where somebody types `answer`.
#[must_use]
fn on_terminal(world: &World, line: &str, answer: &str) -> Done {
    let mut script = programs::command(programs::find("script"));
    script.args(["-qec", &with_functions(line), "/dev/null"]);
    prepare(world, &mut script);

    let script = script
        .env("SHELL", "/bin/sh")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped());
    let mut child = script.spawn().unwrap();
    // Closing the pipe would end the terminal's input early.
    let mut keyboard = child.stdin.take().unwrap();
    writeln!(keyboard, "{answer}").unwrap();
    finish(child.wait_with_output().unwrap())
}

#[must_use]
fn finish(output: std::process::Output) -> Done {
    Done {
        code: output.status.code().unwrap_or(-1),
        out: String::from_utf8_lossy(&output.stdout).into_owned(),
        error: String::from_utf8_lossy(&output.stderr).into_owned(),
    }
}

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "{part:?} is missing from:\n{text}");
    }
}

#[test]
#[ignore = "needs script"]
fn a_cancellation_without_a_filter_does_not_ask_if_nothing_waits() {
    let world = World::new();
    world.faults(&["status=400"]);
    let _agent = world.start();
    world.ends(&world.insert("rejected"), "FAILED", 0);

    let done = on_terminal(&world, "onceward cancel --all", "n");
    assert_eq!(done.code, 0, "{}", done.text());
    let said = run(&world, 0, "onceward resend --all --dry-run");
    assert!(said.contains("has matched a bulk cancellation"), "{said}");
}
