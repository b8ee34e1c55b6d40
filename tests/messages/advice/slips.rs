//! Forgotten quotes, a word processor's dash and an empty variable: a person is asked, and a script
//! acts as it always has.

use std::fs::File;
use std::process::Stdio;

use super::questions::asks;
use super::{assert_has, run};
use crate::support::{World, wait};

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

fn states(world: &World) -> String {
    world.rows(
        "inbox",
        "SELECT dedup_key, status, not_before_ms FROM inbox ORDER BY id",
    )
}

/// The messages `A` and `B` have this status, and sending is paused.
fn two(status: &str) -> World {
    let world = World::new();
    world.faults(match status {
        "ERROR" => &["status=500"],
        _ => &["status=400"],
    });
    if status == "HELD" {
        world.exits(0, &["pause"]);
    }

    let agent = world.start();
    let ids = ["A", "B"].map(|key| world.insert(key));
    if status == "HELD" {
        world.exits(0, &["hold", "A", "B"]);
    }
    wait(status, || ids.iter().all(|id| world.status(id) == status));
    world.exits(0, &["pause"]);
    agent.stop();
    world
}

#[test]
fn the_words_of_a_note_without_quotes_cause_a_question() {
    for (status, command, after) in [
        ("ERROR", "settle A --not-sent", "PENDING"),
        ("ERROR", "settle A --sent", "SENT"),
        ("FAILED", "resend A", "PENDING"),
        ("HELD", "release A", "PENDING"),
        ("HELD", "cancel A", "CANCELLED"),
    ] {
        let line = format!("{command} --note vendor has only B");
        let world = two(status);
        let before = states(&world);

        assert!(asks(&world, &words(&line), || ""), "{line}");
        assert_eq!(states(&world), before, "{line}");

        let _agent = world.start();
        assert!(asks(&world, &words(&line), || "y"), "{line}");
        wait(&line, || world.count(after) == 2);

        let world = two(status);
        world.exits(66, &words(&line));
        assert_eq!(world.count(after), 2, "a script: {line}");
    }
}

#[test]
fn a_name_right_after_a_note_of_one_word_causes_a_question_too() {
    let world = two("ERROR");
    for note in ["--note only B", "--note=only B"] {
        let line = format!("settle A --not-sent {note}");
        assert!(asks(&world, &words(&line), || ""), "{line}");
    }
    assert_eq!(world.count("ERROR"), 2);

    assert!(!asks(
        &world,
        &words("settle --not-sent --note asked A B"),
        || ""
    ));
    assert_eq!(world.count("PENDING"), 2);
}

#[test]
fn a_list_whose_preview_is_lost_is_not_queued() {
    let world = World::with("payload = 'neutral'\nbody = '{{ text }}'");
    world.write("list.csv", "Phone\n010-2000-0001\n");

    run(
        &world,
        74,
        "onceward send list.csv --batch b --text Hi --yes > /dev/full",
    );

    assert_eq!(world.rows("outbox", "SELECT count(*) FROM outbox"), "0");
}

#[test]
fn nothing_asks_if_it_stops_or_is_confirmed_or_all_arguments_agree() {
    let world = two("HELD");
    for line in [
        "release A typo --dry-run",
        "cancel A typo --dry-run",
        "resend A typo --dry-run",
        "cancel typo other",
        "release A B",
        "hold A typo",
        "hold --all --key *",
        "cancel --all --key * --dry-run",
        "cancel --all --key * --kind other",
        "release A typo --yes",
        "cancel A typo --yes",
    ] {
        assert!(!asks(&world, &words(line), || "n"), "{line}");
    }
    assert_eq!([world.count("CANCELLED"), world.count("HELD")], [1, 1]);
}

#[test]
fn a_flag_with_a_long_dash_is_a_usage_error() {
    let world = two("HELD");
    world.exits(0, &["suppress", "add", "01000000009"]);
    let before = states(&world);

    for line in [
        "release A –dry-run",
        "release A —now",
        "release A --now −dry–run",
        "resend A –dry-run",
        "settle A --sent --note asked —source=shop",
        "cancel A –dry-run",
        "suppress remove 01000000009 —class ADVERTISING",
        "suppress remove 01000000009 —class\u{a0}ADVERTISING",
    ] {
        assert_has(&world.exits(64, &words(line)), &["long dash"]);
    }
    assert_eq!(states(&world), before);
    assert_eq!(world.rows("outbox", "SELECT count(*) FROM suppress"), "1");
}

#[test]
fn other_long_dashes_are_names_as_before() {
    let world = two("HELD");
    world.insert("–dry-run");

    world.exits(0, &["hold", "–dry-run"]);
    world.exits(0, &["release", "--note", "–now", "--", "–dry-run"]);
    assert_eq!(world.count("PENDING"), 1);

    world.exits(66, &["release", "A", "–unknown"]);
    world.exits(66, &["cancel", "B", "–note"]);
    assert_eq!([world.count("PENDING"), world.count("CANCELLED")], [2, 1]);
}

#[test]
fn a_pattern_of_only_wildcards_counts_as_no_filter() {
    for (status, line, after) in [
        ("HELD", "cancel --all --key *", "CANCELLED"),
        ("HELD", "cancel --all --source outbox --key *", "CANCELLED"),
        ("HELD", "release --all --key ** --kind *", "PENDING"),
        ("FAILED", "resend --all --key *", "PENDING"),
    ] {
        let world = two(status);
        let before = states(&world);
        assert_has(&world.exits(64, &words(line)), &["--yes"]);
        assert_eq!(states(&world), before, "{line}");

        world.exits(0, &words(&format!("{line} --yes")));
        assert_eq!(world.count(after), 2, "{line}");
    }

    let world = two("HELD");
    world.exits(0, &words("cancel --all --key A*"));
    world.exits(0, &words("release --all --key * --state HELD"));
    assert_eq!([world.count("CANCELLED"), world.count("PENDING")], [1, 1]);
}

#[test]
fn json_that_lacks_some_matches_says_so_beside_it() {
    let world = two("HELD");
    for (limit, is_cut) in [("1", true), ("2", false)] {
        let done = world.command(&["queue", "--json", "--limit", limit]);
        serde_json::from_str::<serde_json::Value>(&done.out).unwrap();
        assert_eq!(done.error.contains("More messages match"), is_cut);
    }
}

/// The message `old` has this status, and a later one with its ordering key was sent.
fn overtaken(world: &World, fault: &str, status: &str) -> String {
    let item = [("ordering_key", "'tea'")];
    world.faults(&[fault]);
    let old = world.insert_with("old", &item);
    wait(status, || world.status(&old) == status);

    world.faults(&[]);
    world.ends(&world.insert_with("new", &item), "SENT", 1);
    old
}

#[test]
fn an_overtaken_message_is_asked_about_before_it_is_queued() {
    for (fault, status, line) in [
        ("status=500", "ERROR", "settle old --not-sent --note asked"),
        ("status=400", "FAILED", "resend old"),
        ("status=400", "FAILED", "resend --state FAILED"),
    ] {
        let world = World::new();
        let _agent = world.start();
        overtaken(&world, fault, status);
        let before = states(&world);

        assert!(asks(&world, &words(line), || ""), "{line}");
        assert_eq!(states(&world), before, "{line}");

        assert!(asks(&world, &words(line), || "y"), "{line}");
        wait("it is sent", || world.count("SENT") == 2);
    }
}

#[test]
fn a_yes_does_not_settle_a_request_that_was_made_during_the_question() {
    let world = World::new();
    let _agent = world.start();
    let old = overtaken(&world, "status=500", "ERROR");
    world.faults(&["status=500"]);
    let settle = words("settle old --not-sent --note asked");

    assert!(asks(&world, &settle, || {
        world.exits(0, &settle);
        world.ends(&old, "ERROR", 2);
        "y"
    }));

    world.exits(0, &["drain", "--timeout", "1m"]);
    world.ends(&old, "ERROR", 2);
}

#[test]
fn output_to_a_full_disk_exits_with_74() {
    let world = two("HELD");
    for line in [
        "status",
        "queue",
        "queue --json",
        "queue --csv",
        "show A",
        "events",
        "events --follow",
        "schema",
        "man",
        "completions bash",
        "--help",
        "cancel A B",
    ] {
        let full = File::options().write(true).open("/dev/full").unwrap();
        let done = world.program(&words(line)).stdout(full).output().unwrap();

        let said = String::from_utf8_lossy(&done.stderr);
        assert_eq!(done.status.code(), Some(74), "{line}: {said}");
        assert_eq!(
            said.matches("cannot write the output").count(),
            1,
            "{line}: {said}"
        );
    }
    assert_eq!(world.count("CANCELLED"), 2);
}

#[test]
fn a_closed_pipe_stays_quiet() {
    let world = two("HELD");
    for line in ["queue", "queue --csv", "completions bash"] {
        let (reader, writer) = std::io::pipe().unwrap();
        drop(reader);

        let mut command = world.program(&words(line));
        let done = command
            .stdout(writer)
            .stderr(Stdio::piped())
            .output()
            .unwrap();
        assert_eq!(String::from_utf8_lossy(&done.stderr), "", "{line}");
    }
}
