//! `RUST_LOG`, and the form of the log's lines.

use std::os::unix::fs::MetadataExt;

use crate::support::{World, wait};

#[test]
fn requests_are_logged_from_the_level_debug() {
    for (filter, logs_requests) in [("info", false), ("debug", true)] {
        let world = World::new();
        let id = world.insert("K:1");
        let mut command = world.program(&["run"]);
        command.env("RUST_LOG", filter);
        let agent = world.spawn(command);
        wait("it is sent", || world.status(&id) == "SENT");
        assert_eq!(
            agent.log().contains(&format!("{id} to gateway")),
            logs_requests,
            "{filter}: {}",
            agent.log()
        );
    }
}

#[test]
fn only_the_journal_itself_gets_lines_without_a_time() {
    for is_journal in [true, false] {
        let world = World::new();
        world.write("log", "");
        let stream = world.path(if is_journal { "log" } else { "onceward.toml" });
        let stream = std::fs::metadata(stream).unwrap();

        let mut command = world.program(&["run"]);
        command.env(
            "JOURNAL_STREAM",
            format!("{}:{}", stream.dev(), stream.ino()),
        );
        let agent = world.spawn(command);
        wait("it is ready", || agent.log().contains(" is ready"));

        let start = if is_journal { "<" } else { "20" };
        assert!(agent.log().starts_with(start), "{}", agent.log());
    }
}

#[test]
fn debug_names_a_requests_destination_outcome_and_time_and_no_customer() {
    let world = World::new();
    let id = world.insert_with("order", &[("payload", r#"'{"text": "PRIVATE"}'"#)]);
    let mut command = world.program(&["run"]);
    command.env("RUST_LOG", "debug");
    let agent = world.spawn(command);
    world.ends(&id, "SENT", 1);

    let log = agent.log();
    assert!(
        log.contains(&format!("{id} to gateway: accepted (HTTP 200) after ")),
        "{log}"
    );
    assert!(!log.contains("PRIVATE") && !log.contains("01000000001"));
}
