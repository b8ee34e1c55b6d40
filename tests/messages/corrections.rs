//! A key with several versions: `release --replace`, the warning of a plain release, and bulk
//! releases under `keep_first`.

use std::io::Write;
use std::os::unix::net::UnixStream;

use serde_json::Value;

use crate::support::{World, wait};

const PHONE: &str = "01020000001";
const OTHER_PHONE: &str = "01020000002";

/// The vendor rejects the ids `rejected*`, reports the ids `invalid*` as wrong numbers, and loses
/// its response to `lost*`.
fn shop() -> World {
    let world = World::with(
        "[[destination]]\nname = 'biz'\ntype = 'bizppurio'\nurl = 'http://VENDOR'\naccount = 'shop'\npassword = 'file:password'
         from = '0212345678'\nrate = ''\nreports = { poll = '1s' }",
    );
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    let routes = "[[route]]\nkind = 'GRADE'\ndestination = 'biz'\non_conflict = 'keep_first'
                  [[route]]\nkind = 'ORDER'\ndestination = 'biz'\n[[route]]";
    world.write("onceward.toml", &settings.replace("[[route]]", routes));
    world.faults(&[
        "id=rejected*,code=2000",
        "id=invalid*,report=4410",
        "id=lost*,reset",
    ]);
    world
}

/// The key's first word is its kind, and the second is the id of its original. Returns the id of
/// this version.
fn insert(world: &World, key: &str, to: &str, text: &str) -> String {
    let (kind, id) = key.split_once(' ').unwrap();
    let values = [
        ("kind", kind),
        ("message_id", id),
        ("recipient", to),
        ("payload", &format!(r#"{{"text": "{text}"}}"#)),
    ]
    .map(|(column, value)| (column, format!("'{value}'")));
    world.insert_with(
        key,
        &values
            .each_ref()
            .map(|(column, value)| (*column, value.as_str())),
    );

    let sql = format!(
        "SELECT message_id FROM inbox WHERE dedup_key GLOB '{key}*' AND payload ->> 'text' = '{text}'"
    );
    wait("it is ingested", || !world.rows("inbox", &sql).is_empty());
    world.rows("inbox", &sql)
}

#[track_caller]
fn has(world: &World, versions: &str) {
    let sql = "SELECT (payload ->> 'text') || '=' || ifnull(nullif(delivery, 'DELIVERED'), status) FROM inbox ORDER BY id";
    world.hurry(versions, || {
        world.rows("inbox", sql).replace('\n', " ") == versions
    });
}

fn advice(world: &World, id: &str) -> Vec<String> {
    let story: Value = serde_json::from_str(&world.exits(0, &["show", id, "--json"])).unwrap();
    let choices = story["you_can"].as_array().unwrap().iter();
    choices
        .map(|choice| choice["command"].as_str().unwrap().replace(id, "ID"))
        .collect()
}

#[test]
fn a_correction_replaces_the_waiting_versions() {
    let world = shop();
    world.exits(0, &["pause"]);
    let _agent = world.start();
    let bob = insert(&world, "ORDER a", PHONE, "Bob");
    let rob = insert(&world, "ORDER a", PHONE, "Rob");
    let robert = insert(&world, "ORDER a", PHONE, "Robert");

    assert_eq!(advice(&world, &robert)[0], "onceward release ID --replace");
    for command in [&["status"][..], &["queue", "--trouble"], &["show", &bob]] {
        assert!(
            world
                .command(command)
                .unwrapped()
                .contains("release --replace"),
            "{command:?}"
        );
    }

    assert!(
        world
            .exits(1, &["release", "--replace", &rob, &robert])
            .contains("one for each key")
    );
    assert!(
        world
            .exits(1, &["release", "--replace", "ORDER a"])
            .contains("2 corrections")
    );
    assert!(
        world
            .exits(0, &["release", "--replace", &robert, "--dry-run"])
            .contains("would cancel 2")
    );
    has(&world, "Bob=PENDING Rob=HELD Robert=HELD");

    world.exits(0, &["release", "--replace", &robert]);
    world.exits(0, &["resume"]);
    has(&world, "Bob=CANCELLED Rob=CANCELLED Robert=SENT");
    world.ends(&bob, "CANCELLED", 0);
    assert_eq!(world.vendor.ledger().totals().accepted, 1);
}

#[test]
fn a_corrected_number_takes_one_step_and_nothing_advises_a_resend() {
    let world = shop();
    let _agent = world.start();
    let invalid = insert(&world, "ORDER invalid", PHONE, "a");
    has(&world, "a=UNDELIVERED");
    assert_eq!(advice(&world, &invalid), [""; 0]);
    assert!(
        !world
            .command(&["status", "--json"])
            .text()
            .contains("resend")
    );

    let rejected = insert(&world, "ORDER rejected", PHONE, "b");
    has(&world, "a=UNDELIVERED b=FAILED");
    assert_eq!(advice(&world, &rejected), ["onceward resend ID"]);
    insert(&world, "ORDER invalid", OTHER_PHONE, "A");
    insert(&world, "ORDER rejected", OTHER_PHONE, "B");
    assert_eq!(advice(&world, &rejected), [""; 0]);

    world.exits(
        0,
        &["release", "--replace", "ORDER invalid", "ORDER rejected"],
    );
    has(&world, "a=UNDELIVERED b=FAILED A=SENT B=SENT");
    assert_eq!(world.rows("inbox", "SELECT problem FROM v_attention"), "");
    assert!(
        world
            .exits(0, &["resend", "--all", "--yes"])
            .contains("skipped, because a correction was released.")
    );
    assert!(world.exits(1, &["resend", &rejected]).contains("cancelled"));
}

#[test]
fn a_replacement_can_follow_a_plain_release_and_can_be_repeated() {
    let world = shop();
    world.exits(0, &["pause"]);
    let _agent = world.start();
    let bob = insert(&world, "ORDER a", PHONE, "Bob");
    world.exits(0, &["reschedule", &bob, "--at", "30h"]);
    let robert = insert(&world, "ORDER a", PHONE, "Robert");
    world.exits(0, &["release", &robert]);

    assert!(
        world
            .exits(0, &["release", "--replace", "ORDER a"])
            .contains("on its own schedule")
    );
    world.exits(0, &["release", "--replace", "ORDER a"]);
    has(&world, "Bob=CANCELLED Robert=PENDING");

    world.exits(0, &["resume"]);
    has(&world, "Bob=CANCELLED Robert=SENT");
    assert!(
        world
            .exits(1, &["release", "--replace", "ORDER a"])
            .contains("already accepted")
    );
    assert!(
        world
            .exits(1, &["release", &bob])
            .contains("a correction has replaced it")
    );
}

#[test]
fn a_version_that_may_have_arrived_is_not_replaced_and_a_plain_release_names_it() {
    let world = shop();
    world.faults(&["id=lost*,reset,report=no", "id=rejected*,code=2000"]);
    let _agent = world.start();
    for (key, text) in [
        ("ORDER sent", "a"),
        ("ORDER lost", "b"),
        ("ORDER rejected", "c"),
    ] {
        insert(&world, key, PHONE, text);
    }
    has(&world, "a=SENT b=ERROR c=FAILED");
    world.exits(0, &["settle", "lost", "--failed"]);
    world.exits(0, &["resend", "rejected"]);
    has(&world, "a=SENT b=FAILED c=FAILED c=SENT");

    for (key, why) in [
        ("ORDER sent", "was sent"),
        ("ORDER lost", "may have"),
        ("ORDER rejected", "was sent"),
    ] {
        let correction = insert(&world, key, PHONE, "new");
        assert!(!advice(&world, &correction).concat().contains("--replace"));
        assert!(
            world
                .exits(1, &["release", "--replace", &correction])
                .contains(why),
            "{key}"
        );

        let plain = world.command(&["release", &correction]);
        assert!(
            plain.code == 0
                && plain.error.contains("would be released")
                && plain.error.contains(why),
            "{}",
            plain.text()
        );
    }
}

#[test]
fn the_replacement_tests_again_in_its_turn() {
    let world = shop();
    world.exits(0, &["pause"]);
    let go = world.path("go").display().to_string();
    let _agent = world.start_with(&[("WAIT_AT", &format!("replace-after-plan:{go}"))]);
    insert(&world, "ORDER a", PHONE, "Bob");
    let robert = insert(&world, "ORDER a", PHONE, "Robert");

    std::thread::scope(|scope| {
        scope.spawn(|| world.exits(1, &["release", "--replace", &robert, "--yes"]));
        wait("it is planned", || world.path("go.reached").exists());
        world.exits(0, &["resume"]);
        wait("the original is sent", || world.status("a") == "SENT");
        world.write("go", "");
    });
    has(&world, "Bob=SENT Robert=HELD");
}

#[test]
fn a_filter_takes_the_newest_correction_of_each_key() {
    let world = shop();
    world.exits(0, &["pause"]);
    let _agent = world.start();
    for (key, text) in [
        ("a", "a1"),
        ("a", "a2"),
        ("a", "a3"),
        ("b", "b1"),
        ("b", "b2"),
        ("c", "c1"),
    ] {
        insert(&world, &format!("ORDER {key}"), PHONE, text);
    }
    world.exits(0, &["hold", "c"]);

    assert!(
        world
            .exits(64, &["release", "--replace", "--all"])
            .contains("would cancel 3")
    );
    world.exits(0, &["release", "--replace", "--all", "--yes"]);
    has(
        &world,
        "a1=CANCELLED a2=CANCELLED a3=PENDING b1=CANCELLED b2=PENDING c1=HELD",
    );
}

#[test]
fn after_a_restore_a_replaced_version_is_cancelled_or_held() {
    for loses_outbox in [false, true] {
        let world = shop();
        let backup = world.path("backup").display().to_string();
        world.exits(0, &["pause"]);
        let agent = world.start();
        let bob = insert(&world, "ORDER a", PHONE, "Bob");
        let robert = insert(&world, "ORDER a", PHONE, "Robert");
        world.exits(0, &["backup", &backup]);
        world.exits(0, &["release", "--replace", &robert]);
        world.ends(&bob, "CANCELLED", 0);
        agent.stop();

        if loses_outbox {
            world.lose_disk();
        }
        world.exits(0, &["restore", &backup]);
        world.exits(0, &["adopt"]);
        assert_eq!(
            world.status(&bob),
            if loses_outbox { "HELD" } else { "CANCELLED" }
        );
    }
}

#[test]
fn under_keep_first_a_bulk_release_sends_one_version_to_each_recipient() {
    let world = shop();
    let _agent = world.start();
    insert(&world, "GRADE rejected", PHONE, "1");
    has(&world, "1=FAILED");
    let second = insert(&world, "GRADE rejected", PHONE, "2");
    for (to, text) in [(PHONE, "3"), (OTHER_PHONE, "other"), ("010-2000-0001", "4")] {
        insert(&world, "GRADE rejected", to, text);
    }

    for _ in 0..2 {
        assert!(
            world
                .exits(0, &["release", "--all", "--yes"])
                .contains("2 versions stay on hold")
        );
        has(&world, "1=FAILED 2=HELD 3=HELD other=SENT 4=SENT");
    }

    world.exits(0, &["release", &second]);
    has(&world, "1=FAILED 2=SENT 3=HELD other=SENT 4=SENT");
}

#[test]
fn the_api_replaces_too() {
    let world = shop();
    world.exits(0, &["pause"]);
    let _agent = world.start();
    insert(&world, "ORDER a", PHONE, "Bob");

    for (name, action, body) in [
        ("Rob", "release", r#"{"replace": true}"#),
        ("Robert", "replace", "{}"),
    ] {
        let id = insert(&world, "ORDER a", PHONE, name);
        assert!(
            world
                .exits(0, &["show", &id, "--json"])
                .contains("\"replace\"")
        );

        let mut socket = UnixStream::connect(world.path("socket")).unwrap();
        let head = format!(
            "POST /v1/messages/{id}/{action} HTTP/1.1\r\nHost: localhost\r\nConnection: close"
        );
        write!(
            socket,
            "{head}\r\nContent-Length: {}\r\n\r\n{body}",
            body.len()
        )
        .unwrap();
        let response = std::io::read_to_string(socket).unwrap();
        assert!(
            response.starts_with("HTTP/1.1 200") && response.contains(r#""replaced":1"#),
            "{response}"
        );
    }
    has(&world, "Bob=CANCELLED Rob=CANCELLED Robert=PENDING");
}
