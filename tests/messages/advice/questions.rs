//! When `resend` and `release --replace` ask on a terminal, and what the answer covers.

use std::fs::File;
use std::io::{BufRead, BufReader, Write};
use std::process::Stdio;

use rustix::fs::{Mode, OFlags};
use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};

use crate::support::{World, wait};

fn resend(world: &World, arguments: &[&str], answer: impl FnOnce() -> &'static str) -> bool {
    asks(world, &[&["resend"], arguments].concat(), answer)
}

/// Runs a command on a terminal. Returns whether it has asked, and so called `answer`.
pub(super) fn asks(
    world: &World,
    arguments: &[&str],
    answer: impl FnOnce() -> &'static str,
) -> bool {
    let keyboard = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY).unwrap();
    grantpt(&keyboard).unwrap();
    unlockpt(&keyboard).unwrap();
    let name = ptsname(&keyboard, Vec::new()).unwrap();
    let terminal = rustix::fs::open(name, OFlags::RDWR | OFlags::NOCTTY, Mode::empty()).unwrap();
    let mut keyboard = File::from(keyboard);

    let mut command = world.program(arguments);
    command.stdin(terminal).stdout(Stdio::null());
    let mut child = command.stderr(Stdio::piped()).spawn().unwrap();

    let mut lines = BufReader::new(child.stderr.take().unwrap()).lines();
    let has_asked = lines.any(|line| line.unwrap().contains("[y/N]"));
    if has_asked {
        writeln!(keyboard, "{}", answer()).unwrap();
    }
    lines.for_each(drop);
    child.wait().unwrap();
    has_asked
}

fn rejected(world: &World, key: &str, destination: &str) -> String {
    let id = world.insert_with(key, &[("destination", &format!("'{destination}'"))]);
    world.ends(&id, "FAILED", 0);
    id
}

fn copies(world: &World) -> String {
    let sql = "SELECT parent FROM inbox WHERE role = 'COPY' ORDER BY parent";
    world.rows("inbox", sql)
}

#[test]
fn a_yes_for_several_destinations_covers_only_what_had_failed_before_the_question() {
    let world =
        World::with("[[destination]]\nname = 'other'\ntype = 'http'\nurl = 'http://VENDOR/other'");
    world.faults(&["status=400"]);
    let _agent = world.start();
    rejected(&world, "a", "gateway");
    rejected(&world, "b", "other");
    let filter = ["--state", "FAILED"];

    assert!(resend(&world, &filter, || "n"));
    assert_eq!(copies(&world), "");

    assert!(resend(&world, &filter, || {
        rejected(&world, "late", "other");
        "y"
    }));
    assert_eq!(copies(&world), "a\nb");
}

#[test]
fn a_named_message_is_asked_about_while_its_correction_waits() {
    let world = World::new();
    world.faults(&["status=400"]);
    let _agent = world.start();
    let original = rejected(&world, "a", "gateway");
    world.insert_with("a", &[("recipient", "'01040000009'")]);
    wait("the correction is held", || world.count("HELD") == 1);

    assert!(resend(&world, &[&original], || "n"));
    assert_eq!(copies(&world), "");

    assert!(!resend(&world, &[&original, "--yes"], || "n"));
    assert_eq!(copies(&world), "a");
}

#[test]
fn a_replacement_asks_about_a_newer_version_and_a_yes_covers_no_later_one() {
    let world = World::new();
    world.faults(&["status=400"]);
    let _agent = world.start();
    let original = rejected(&world, "a", "gateway");
    let correct = |count: i64| {
        world.insert_with("a", &[("payload", &format!("'[{count}]'"))]);
        wait("the correction is held", || world.count("HELD") == count);
        world.rows(
            "inbox",
            "SELECT message_id FROM inbox ORDER BY id DESC LIMIT 1",
        )
    };
    let [older, newer] = [1, 2].map(correct);
    let replace = ["release", "--replace", &older];

    for (count, command) in [(3, &replace[..]), (4, &["resend", &original])] {
        assert!(asks(&world, command, || {
            correct(count);
            "y"
        }));
        assert_eq!((world.count("HELD"), copies(&world).as_str()), (count, ""));
    }

    assert!(
        world.exits(0, &replace).contains(&newer),
        "a script goes on"
    );
    assert_eq!(world.count("CANCELLED"), 3);
}
