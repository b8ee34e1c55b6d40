//! SQLite files of a future format version are refused with both version numbers, and left
//! untouched.

use crate::fixture::{self, assert_requests, assert_upgrade_completes};
use crate::inspect::{bytes, query, set_version};
use crate::release::Release::Current;
use crate::support::wait;
use crate::{INBOX_VERSION, OUTBOX_VERSION};

pub const ENQUEUE: &[&str] = &[
    "enqueue",
    "--key=enqueued",
    "--kind=K",
    "--to=01000000001",
    "--payload={}",
];
const OWN_FILES: [(&str, u32); 2] = [("inbox", INBOX_VERSION), ("outbox", OUTBOX_VERSION)];

/// Whether one line names both version 99 and the supported version.
pub fn names_both_versions(output: &str, supported: u32) -> bool {
    output.lines().any(|line| {
        let has = |number: u32| {
            line.split(' ')
                .any(|word| word.trim_end_matches(['.', ',']).parse() == Ok(number))
        };
        has(99) && has(supported)
    })
}

#[test]
fn an_own_file_is_refused() {
    for (name, supported) in OWN_FILES {
        let world = fixture::world();
        let file = world.database(name);
        set_version(&file, 99);
        let before = bytes(&file);
        for command in [
            &["run"][..],
            &["check"],
            &["source", "add", "shop", "shop.db"],
            &["migrate"],
            &["pause"],
        ] {
            let output = Current.refuses(&world, command);
            assert!(
                names_both_versions(&output, supported),
                "{name}, {command:?}: {output}"
            );
            assert!(bytes(&file) == before, "{command:?} has changed {name}");
        }
        for command in [&["init"][..], &["status"], &["backup", "copy"]] {
            Current
                .program(&world, command)
                .output()
                .expect("the command starts");
            assert!(bytes(&file) == before, "{command:?} has changed {name}");
        }
        assert_requests(&world, &[]);
    }
}

#[test]
fn a_backup_is_refused_and_replaces_nothing() {
    for (name, supported) in OWN_FILES {
        let world = fixture::world();
        let backup = world.path(&format!("backup/{name}.db"));
        set_version(&backup, 99);
        let files = || {
            [&backup, &world.database("inbox"), &world.database("outbox")].map(|file| bytes(file))
        };
        let before = files();
        let output = Current.refuses(&world, &["restore", "backup"]);
        assert!(names_both_versions(&output, supported), "{name}: {output}");
        assert!(files() == before, "a file has changed");
        assert_upgrade_completes(&world);
    }
}

#[test]
fn an_applications_file_stops_only_its_own_source() {
    for journal_mode in ["DELETE", "WAL"] {
        let world = fixture::world();
        let shop = world.path("shop.db");
        query(&shop, &format!("PRAGMA journal_mode = {journal_mode}"));
        set_version(&shop, 99);
        let before = bytes(&shop);
        let agent = Current.start(&world);
        world.ends("new", "SENT", 1);
        wait("status names both versions", || {
            names_both_versions(&world.command(&["status"]).out, OUTBOX_VERSION)
        });
        for command in [&["check"][..], &["migrate"], &["migrate", "shop", "--sql"]] {
            let output = Current.refuses(&world, command);
            assert!(
                names_both_versions(&output, OUTBOX_VERSION),
                "{command:?}: {output}"
            );
        }
        agent.stop();
        assert!(
            bytes(&shop) == before,
            "shop.db has changed in {journal_mode} mode"
        );
        assert_eq!(world.requests("shop-new"), 0);
        set_version(&shop, 1);
        assert_upgrade_completes(&world);
    }
}

#[test]
fn a_running_agent_notices_that_a_source_has_become_too_new() {
    let world = fixture::world();
    let shop = world.path("shop.db");
    let agent = Current.start(&world);
    fixture::wait_until_idle(&world);
    set_version(&shop, 99);
    fixture::insert(&world, &shop, "later");
    wait("the log names both versions", || {
        names_both_versions(&agent.log(), OUTBOX_VERSION)
    });
    world.ends(&world.insert("own"), "SENT", 1);
    assert_eq!(world.status("later"), "");
    set_version(&shop, 1);
    fixture::wait_for_status(&shop, "later", "SENT");
}

fn assert_refused(file: &str, journal_mode: &str, supported: u32, command: &[&str]) {
    let world = fixture::world();
    let file = world.path(file);
    query(&file, &format!("PRAGMA journal_mode = {journal_mode}"));
    set_version(&file, 99);
    let before = bytes(&file);
    let output = Current.refuses(&world, command);
    assert!(names_both_versions(&output, supported), "{output}");
    assert!(bytes(&file) == before, "the file has changed");
}

#[test]
fn enqueue_refuses_the_outbox() {
    assert_refused("state/outbox/outbox.db", "WAL", OUTBOX_VERSION, ENQUEUE);
}

#[test]
fn enqueue_refuses_the_inbox() {
    assert_refused("state/inbox/inbox.db", "WAL", INBOX_VERSION, ENQUEUE);
}

#[test]
fn source_add_refuses_an_applications_file() {
    assert_refused(
        "shop.db",
        "DELETE",
        OUTBOX_VERSION,
        &["source", "add", "shop", "shop.db"],
    );
}

#[test]
fn source_add_does_not_checkpoint_a_refused_file() {
    assert_refused(
        "shop.db",
        "WAL",
        OUTBOX_VERSION,
        &["source", "add", "shop", "shop.db"],
    );
}
