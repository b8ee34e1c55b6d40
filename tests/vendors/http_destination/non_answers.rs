//! A proxy's 404 and the vendor's refusal do not pass for "no record" in a lookup.

use std::fs::File;
use std::io::Write;
use std::sync::Arc;
use std::sync::atomic::{AtomicI32, Ordering};
use std::time::Duration;

use onceward_wire::Answer;
use rustix::fs::{Mode, OFlags};
use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};

use super::edit_settings;
use super::lookups::{BY_STATUS, count, recover, with_lookup};
use super::receiver::Receiver;
use crate::support::{World, wait};

fn proxy() -> Receiver {
    Receiver::start(|head, _| match head.path() {
        "/send" => Answer::text(502, "Bad Gateway"),
        _ => Answer::text(404, "404 page not found\n"),
    })
}

fn release_but_decline(world: &World, key: &str) -> String {
    release_on_terminal(world, key, "n")
}

fn release_on_terminal(world: &World, key: &str, answer: &str) -> String {
    on_terminal(world, &["release", key], answer)
}

/// Runs a command on a terminal, and gives this answer to any question.
pub(crate) fn on_terminal(world: &World, arguments: &[&str], answer: &str) -> String {
    let keyboard = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY).unwrap();
    grantpt(&keyboard).unwrap();
    unlockpt(&keyboard).unwrap();
    let name = ptsname(&keyboard, Vec::new()).unwrap();
    let terminal = rustix::fs::open(name, OFlags::RDWR | OFlags::NOCTTY, Mode::empty()).unwrap();
    let mut keyboard = File::from(keyboard);
    writeln!(keyboard, "{answer}").unwrap();

    let output = world.program(arguments).stdin(terminal).output();
    String::from_utf8(output.unwrap().stderr).unwrap()
}

#[test]
fn a_proxys_404_leaves_the_outcome_unknown() {
    let receiver = proxy();
    let world = with_lookup(&receiver, "", "/{message_id}", BY_STATUS);
    let id = world.insert("1");
    let _agent = world.start();
    wait("the outcome is unknown", || world.status(&id) == "ERROR");

    wait("it was looked up four times", || {
        world.skip(Duration::from_secs(30));
        count(&receiver, "GET") >= 4
    });
    assert_eq!(count(&receiver, "POST"), 1);
    assert_eq!(world.status(&id), "ERROR");
    assert!(world.exits(0, &["show", "1"]).contains("a proxy may have"));

    let checked = world.command(&["check"]).unwrapped();
    assert!(
        checked.contains("response that proves nothing"),
        "{checked}"
    );
}

#[test]
fn release_warns_and_asks_after_a_proxys_404() {
    let receiver = Receiver::start(|head, _| match head.path() {
        "/proxied" => Answer::text(404, "404 page not found\n"),
        _ => Answer::json(404, "{}"),
    });
    let world = with_lookup(&receiver, "", "/{message_id}", BY_STATUS);
    world.insert_with("absent", &[("message_id", "'absent'")]);
    let id = world.insert_with("1", &[("message_id", "'proxied'")]);
    recover(&world);

    let said = release_but_decline(&world, "1");
    assert!(said.contains("may get it twice"), "{said}");
    assert_eq!(world.status(&id), "HELD");

    release_but_decline(&world, "absent");
    assert_eq!(world.status("absent"), "PENDING");

    let said = world.exits(0, &["release", "1", "--yes"]);
    assert!(said.contains("may get it twice"), "{said}");
    assert_eq!(world.status(&id), "PENDING");
}

#[test]
fn release_refuses_if_the_vendor_denies_the_lookup_with_status_200() {
    let receiver = Receiver::start(|_, _| Answer::json(200, r#"{"code": -101}"#));
    let denied = "denied = { status = [200], json = '/code', equals = [-101] }";
    let world = with_lookup(&receiver, denied, "/{message_id}", "");
    let id = world.insert("1");
    recover(&world);

    assert!(
        world
            .exits(1, &["release", "1"])
            .contains("the lookup failed")
    );
    assert_eq!(world.status(&id), "HELD");
}

#[test]
fn check_warns_until_never_received_tests_the_body() {
    let receiver = proxy();
    let world = with_lookup(&receiver, "", "/{message_id}", BY_STATUS);
    assert!(world.exits(0, &["check"]).contains("tests only the status"));

    edit_settings(&world, "[404]", "[404], matches = 'No such message'");
    assert!(!world.exits(0, &["check"]).contains("never_received"));
}

#[test]
fn a_proxys_404_after_the_sample_needs_a_question_too() {
    let answers_left = Arc::new(AtomicI32::new(i32::MAX));
    let left = answers_left.clone();
    let receiver = Receiver::start(move |_, _| {
        if left.fetch_sub(1, Ordering::SeqCst) > 0 {
            Answer::json(404, "{}")
        } else {
            Answer::text(404, "404 page not found\n")
        }
    });
    let world = with_lookup(&receiver, "", "/{message_id}", BY_STATUS);
    let id = world.insert("1");
    let scripted = world.insert("2");
    recover(&world);

    answers_left.store(1, Ordering::SeqCst);
    let said = release_on_terminal(&world, "1", "y");
    assert!(!said.contains("[y/N]"), "{said}");
    assert_eq!(world.status(&id), "HELD");

    // Again, a sample would find nothing wrong.
    answers_left.store(1, Ordering::SeqCst);
    let said = release_but_decline(&world, "1");
    assert!(said.contains("[y/N]"), "{said}");

    answers_left.store(0, Ordering::SeqCst);
    release_on_terminal(&world, "1", "y");
    assert_eq!(world.status(&id), "PENDING");

    answers_left.store(1, Ordering::SeqCst);
    let said = world.exits(0, &["release", "2"]);
    assert!(said.contains("may get it twice"), "{said}");
    assert_eq!(world.status(&scripted), "PENDING");
}

#[test]
fn settle_warns_after_a_proxys_404() {
    let receiver = proxy();
    let world = with_lookup(&receiver, "", "/{message_id}", BY_STATUS);
    let id = world.insert("1");
    let _agent = world.start();
    wait("the outcome is unknown", || world.status(&id) == "ERROR");

    let said = world.exits(0, &["settle", "1", "--not-sent", "--note", "asked"]);
    assert!(said.contains("may get it twice"), "{said}");
}
