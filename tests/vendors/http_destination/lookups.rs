//! A lookup's "not found" counts only if the lookup would have found the message.

use std::time::Duration;

use onceward_wire::Answer;

use super::receiver::Receiver;
use super::{edit_settings, wait_for_status, world_for};
use crate::support::{World, wait};

const USER_HEADER: &str = "headers.X-User = '{{ recipient }}'";
pub(super) const BY_STATUS: &str = "never_received = { status = [404] }";

/// A world whose lookup has this path and this further rule.
pub(super) fn with_lookup(receiver: &Receiver, keys: &str, path: &str, rule: &str) -> World {
    let settings = format!(
        "{keys}
         [destination.lookup]
         url = '{}{path}'
         accepted = {{ status = [200], json = '/state', equals = ['sent'] }}
         never_received_after = '1s'
         {rule}",
        receiver.origin()
    );
    world_for(&receiver.url, &settings)
}

/// Restores a backup in which the messages were waiting. Returns what `adopt` says.
pub(crate) fn recover(world: &World) -> String {
    let backup = world.path("backup").display().to_string();
    world.exits(0, &["backup", &backup]);
    world.lose_disk();
    world.exits(0, &["restore", &backup]);
    world.exits(0, &["adopt"])
}

pub(super) fn count(receiver: &Receiver, method: &str) -> usize {
    let requests = receiver.requests();
    let is_probe = |target: &str| target.contains("ow-0000000000");
    requests
        .iter()
        .filter(|(head, _)| head.method == method && !is_probe(&head.target))
        .count()
}

#[test]
fn the_id_may_be_spelled_as_in_a_template() {
    for path in ["/m/{{message_id}}", "/m/{{ message_id }}"] {
        let mut sent = String::new();
        let receiver = Receiver::start(move |head, _| {
            if head.method == "POST" {
                sent = format!("/m/{}", head.header("X-Reference").unwrap());
                return Answer::json(500, "{}");
            }
            let status = if head.target == sent { 200 } else { 404 };
            Answer::json(status, r#"{"state": "sent"}"#)
        });
        let world = with_lookup(&receiver, "", path, BY_STATUS);
        assert!(!world.exits(0, &["check"]).contains("lookup.url"));
        let id = world.insert("1");

        let _agent = world.start();
        world.hurry("a lookup settles it", || world.status(&id) == "SENT");
        assert_eq!(count(&receiver, "POST"), 1);
    }
}

#[test]
fn a_lookup_that_may_miss_settles_nothing_by_not_found() {
    for (keys, path, rule) in [
        ("", "/{{payload.store}}/{message_id}", BY_STATUS),
        ("", "/${message_id}", BY_STATUS),
        (
            USER_HEADER,
            "/{message_id}",
            "rejected = { status = [404] }",
        ),
    ] {
        let receiver = Receiver::start(|head, _| {
            Answer::json(if head.method == "POST" { 500 } else { 404 }, "{}")
        });
        let world = with_lookup(&receiver, keys, path, rule);
        let id = world.insert("1");
        let _agent = world.start();
        wait("it was sent", || count(&receiver, "POST") > 0);

        wait("it was looked up four times", || {
            world.skip(Duration::from_secs(30));
            count(&receiver, "GET") >= 4 || world.status(&id) == "FAILED"
        });
        wait_for_status(&world, &id, "ERROR");
        assert_eq!(count(&receiver, "POST"), 1, "{path}");
    }
}

#[test]
fn release_warns_if_the_lookup_lacks_a_header_and_still_believes_a_hit() {
    let by_body = "never_received = { status = [200], json = '/state', equals = ['none'] }";

    for (keys, status, rule) in [
        (USER_HEADER, 404, ""),
        (USER_HEADER, 200, by_body),
        ("", 404, ""),
    ] {
        let receiver = Receiver::start(move |head, _| match head.path() {
            "/found" => Answer::json(200, r#"{"state": "sent"}"#),
            _ => Answer::json(status, r#"{"state": "none"}"#),
        });
        let world = with_lookup(&receiver, keys, "/{message_id}", rule);
        world.insert_with("found", &[("message_id", "'found'")]);
        let missed = world.insert("missed");

        let is_unproven = !keys.is_empty();
        let said = recover(&world);
        assert_eq!(said.contains("cannot rule out"), is_unproven, "{said}");

        let said = world.exits(0, &["release", "missed"]);
        assert_eq!(said.contains("may get it twice"), is_unproven, "{said}");
        assert_eq!(world.status(&missed), "PENDING");

        world.exits(1, &["release", "found"]);
        assert_eq!(world.status("found"), "SENT");
    }
}

#[test]
fn check_warns_of_never_received_if_the_path_depends_on_the_message() {
    let receiver = Receiver::start(|_, _| Answer::json(404, "{}"));

    for (path, rule, is_warned) in [
        ("/stores/{{ payload.store }}/send", BY_STATUS, true),
        ("/{{recipient|digits}}?a=1", BY_STATUS, true),
        ("/stores/{{ payload.store }}/send", "", false),
        ("/type/{{ message_id }}/text", BY_STATUS, false),
        (
            "/{{ secrets.text }}?text={{ payload.text }}",
            BY_STATUS,
            false,
        ),
    ] {
        let world = with_lookup(
            &receiver,
            "secrets.text = 'file:key'",
            "/{message_id}",
            rule,
        );
        edit_settings(&world, "/send'", &format!("{path}'"));

        let said = world.exits(0, &["check"]);
        assert_eq!(
            said.contains("remove that rule"),
            is_warned,
            "{path}: {said}"
        );
    }
}
