//! The unit's system call filter allows the calls that the agent really makes. A denied call only
//! returns EPERM, so a gap in the filter can go unnoticed in production. `packaging/test` runs the
//! unit itself, under systemd.

use std::collections::BTreeSet;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use crate::support::{World, programs, wait_limit};
use rustix::process::{Pid, Signal, kill_process};

/// The system calls that a name in `SystemCallFilter=` stands for.
fn expand(name: &str) -> BTreeSet<String> {
    if !name.starts_with('@') {
        return BTreeSet::from([name.to_owned()]);
    }
    let mut analyze = programs::command(programs::find("systemd-analyze"));
    let output = analyze
        .args(["syscall-filter", name])
        .output()
        .expect("systemd-analyze runs");
    assert!(output.status.success(), "{output:?}");
    let listing = String::from_utf8_lossy(&output.stdout);
    let members = listing.lines().skip(1).map(str::trim);
    members
        .filter(|member| !member.is_empty() && !member.starts_with('#'))
        .flat_map(expand)
        .collect()
}

fn allowed_by(unit: &str) -> BTreeSet<String> {
    let mut allowed = BTreeSet::new();
    for filter in unit
        .lines()
        .filter_map(|line| line.strip_prefix("SystemCallFilter="))
    {
        let calls = filter
            .trim_start_matches('~')
            .split_whitespace()
            .flat_map(expand)
            .collect();
        allowed = if filter.starts_with('~') {
            &allowed - &calls
        } else {
            &allowed | &calls
        };
    }
    allowed
}

/// `strace` for an unprivileged user, as the service has, and a program that this user can run.
/// Root makes further calls, such as `fchown`, so it gives the world to another user.
fn unprivileged_strace(world: &World) -> (Command, PathBuf) {
    const NOBODY: u32 = 65_534;

    let mut strace = programs::command(programs::find("strace"));
    let program = env!("CARGO_BIN_EXE_onceward");
    if !rustix::process::geteuid().is_root() {
        return (strace, program.into());
    }

    let handed_over = programs::command("sh")
        .args([
            "-ec",
            &format!("cp \"$0\" onceward; chown -R {NOBODY}:{NOBODY} ."),
            program,
        ])
        .current_dir(world.path("."))
        .status();
    assert!(handed_over.expect("sh runs").success());

    strace.uid(NOBODY).gid(NOBODY).current_dir(world.path("."));
    (strace, world.path("onceward"))
}

/// The system calls of an agent that starts, sends a message, answers `check` and stops.
fn calls_of_an_agent() -> BTreeSet<String> {
    let world = World::new();
    world.insert("order");
    let (mut strace, program) = unprivileged_strace(&world);

    // Without the test clock of `World::program`, so that the agent queries the kernel. With -D the
    // agent is our own child.
    let agent = strace
        .args(["-D", "-f", "-o"])
        .arg(world.path("trace"))
        .arg(program)
        .args(["run", "--config"])
        .arg(world.path("onceward.toml"))
        .stderr(Stdio::piped())
        .spawn()
        .expect("strace runs");
    let is_sent = world.vendor.ledger().wait_for(1, wait_limit());
    world.exits(0, &["check"]);
    kill_process(Pid::from_child(&agent), Signal::TERM).expect("signalled");
    let output = agent.wait_with_output().expect("the agent ends");
    assert!(is_sent && output.status.success(), "{output:?}");

    // A line reads `1234  fdatasync(5) = 0`. A call that was cut off by the exit can appear as
    // `???`.
    let trace = std::fs::read_to_string(world.path("trace")).expect("a trace");
    let calls = trace
        .lines()
        .filter_map(|line| line.split_whitespace().nth(1)?.split_once('('));
    calls
        .map(|(name, _)| name.to_owned())
        .filter(|name| name != "???")
        .collect()
}

#[test]
#[ignore = "needs strace and systemd-analyze"]
fn the_unit_allows_the_system_calls_of_the_agent() {
    let calls = calls_of_an_agent();
    assert!(
        calls.iter().any(|call| call.contains("adjtime")),
        "the clock was never queried: {calls:?}"
    );
    let denied = &calls - &allowed_by(include_str!("../../systemd/onceward.service"));
    assert!(
        denied.is_empty(),
        "systemd/onceward.service denies {denied:?}"
    );
}
