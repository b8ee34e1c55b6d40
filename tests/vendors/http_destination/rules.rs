//! The settings decide what a response means: redirects, a declined card, a firewall's 403
//! and a proxy's 404.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use onceward_wire::Answer;

use super::receiver::Receiver;
use super::{column, wait_for_status, wait_until_closed, world_for};
use crate::support::{World, wait};

fn insert_many(world: &World, count: u32) {
    for number in 0..count {
        world.insert(&number.to_string());
    }
}

#[test]
fn a_gateway_that_sends_and_then_redirects_gets_one_request() {
    for (rules, status) in [("", "ERROR"), ("accepted = { status = [307] }", "SENT")] {
        let receiver = Receiver::start(|_, _| Answer::text(307, "").header("Location", "/done"));
        let world = world_for(&receiver.url, rules);
        let id = world.insert("1");

        let agent = world.start();
        wait_for_status(&world, &id, status);
        agent.stop();
        assert_eq!(receiver.bodies().len(), 1);
    }
}

#[test]
fn a_declined_card_is_charged_once_and_stops_nobody_else() {
    let receiver = Receiver::start(|_, body| match body {
        "\"bad\"" => Answer::json(403, r#"{"code": "REJECT_CARD_COMPANY"}"#),
        _ => Answer::json(200, "{}"),
    });
    let rule = "rejected = { status = [403], json = '/code', equals = ['REJECT_CARD_COMPANY'] }";
    let world = world_for(&receiver.url, &format!("{rule}\nthreads = 1"));
    let declined = world.insert_with("1", &[("payload", "'\"bad\"'")]);
    let good = world.insert("2");

    let agent = world.start();
    wait_for_status(&world, &good, "SENT");
    agent.stop();

    assert_eq!(world.status(&declined), "FAILED");
    assert!(column(&world, &declined, "reason").contains("REJECT_CARD_COMPANY"));
    assert_eq!(receiver.bodies().len(), 2);
}

#[test]
fn a_proxys_404_fails_only_a_few_and_the_rest_go_when_the_gateway_is_back() {
    let is_back = Arc::new(AtomicBool::new(false));
    let receiver = Receiver::start({
        let is_back = is_back.clone();
        move |_, _| match is_back.load(Ordering::SeqCst) {
            true => Answer::json(200, "{}"),
            false => Answer::text(404, "not found\n"),
        }
    });
    let world = world_for(&receiver.url, "threads = 1");
    insert_many(&world, 30);

    let _agent = world.start();
    assert!(wait_until_closed(&world).contains("status 404 without JSON"));
    assert_eq!([world.count("FAILED"), world.count("PENDING")], [10, 20]);

    is_back.store(true, Ordering::SeqCst);
    world.exits(0, &["check", "gateway"]);
    wait("the rest is sent", || world.count("SENT") == 20);
    assert_eq!(receiver.bodies().len(), 30);
}

#[test]
fn real_rejections_in_a_row_delay_nobody() {
    for (rules, body) in [
        ("", r#"{"error": "no such user"}"#),
        ("rejected = { status = [400, 404, 422] }", "not found"),
    ] {
        let receiver = Receiver::start(move |_, _| Answer::json(404, body));
        let world = world_for(&receiver.url, &format!("{rules}\nthreads = 1"));
        insert_many(&world, 30);

        let _agent = world.start();
        wait("all have failed", || world.count("FAILED") == 30);
    }
}

#[test]
fn a_kind_that_gets_404s_between_successes_is_not_delayed() {
    let receiver = Receiver::start(|_, body| match body {
        "{}" => Answer::json(200, "{}"),
        _ => Answer::text(404, "not found"),
    });
    let world = world_for(&receiver.url, "threads = 1");
    for number in 0..8 {
        world.insert_with(
            &format!("gone-{number}"),
            &[("kind", "'GONE'"), ("payload", "'1'")],
        );
        world.insert(&number.to_string());
    }

    let _agent = world.start();
    wait("all have ended", || {
        [world.count("FAILED"), world.count("SENT")] == [8, 8]
    });
}

#[test]
fn a_firewalls_403_page_is_an_unknown_outcome_and_trips_the_breaker() {
    let page = "<html><body><h1>403 Forbidden</h1></body></html>";
    let receiver = Receiver::start(move |_, _| Answer::new(403, "text/html", page));
    let world = world_for(&receiver.url, "threads = 1\nclose_after_unknown = 3");
    let first = world.insert("first");
    insert_many(&world, 4);

    let _agent = world.start();
    wait_until_closed(&world);

    assert_eq!([world.count("ERROR"), world.count("PENDING")], [3, 2]);
    assert_eq!(receiver.bodies().len(), 3);
    let reason = column(&world, &first, "reason");
    assert!(
        reason.contains("denied = { status = [401, 403] }"),
        "{reason}"
    );
}

#[test]
fn the_reason_has_a_code_as_the_vendor_wrote_it() {
    let receiver = Receiver::start(|_, _| Answer::json(200, r#"{"code": "0021"}"#));
    let rule = "accepted = { status = [200], json = '/code', equals = ['OK'] }";
    let world = world_for(&receiver.url, rule);
    let id = world.insert("1");

    let _agent = world.start();
    wait_for_status(&world, &id, "ERROR");
    assert!(column(&world, &id, "reason").contains("(code 0021)"));
}

#[test]
fn check_warns_if_rejected_drops_its_default() {
    let world = World::new();
    let by_code = "json = '/code', equals = [9]";

    for (rule, expected) in [
        (
            "{ status = [402] }",
            "rejected = [{ status = [402] }, { status = [400, 404, 422] }]",
        ),
        ("{ status = [402, 422] }", "the status 400, 404 now"),
        (&format!("{{ status = [402], {by_code} }}"), "400, 404, 422"),
        (&format!("{{ status = [200], {by_code} }}"), "400, 404, 422"),
        ("[{ status = [402] }, { status = [400, 404, 422] }]", ""),
        ("{ status = [400] }", ""),
        (&format!("{{ status = [400, 403], {by_code} }}"), ""),
        (&format!("{{ status = [403], {by_code} }}"), ""),
        ("[]", ""),
    ] {
        world.configure(&format!(
            "accepted = {{ status = [201] }}\nrejected = {rule}"
        ));
        let said = world.exits(0, &["check"]);

        let is_warned = said.contains("`rejected` replaces its default");
        assert_eq!(is_warned, !expected.is_empty(), "{rule}: {said}");
        assert!(said.contains(expected), "{said}");
    }
}

#[test]
fn an_acceptance_pauses_the_destination_only_if_the_quota_is_exhausted() {
    let receiver = Receiver::start(|_, body| {
        let accepted = Answer::json(202, "{}").header("Retry-After", "3000");
        if body.contains("last") {
            return accepted.header("RateLimit", "limit=3, remaining=0, reset=600");
        }
        accepted
    });
    let world = world_for(&receiver.url, "threads = 1");
    let _agent = world.start();
    let state = || {
        world.rows(
            "inbox",
            "SELECT state FROM destination WHERE name = 'gateway'",
        )
    };

    for key in ["one", "two"] {
        wait_for_status(&world, &world.insert(key), "SENT");
        assert_ne!(state(), "WAITING");
    }

    world.insert_with("three", &[("payload", r#"'{"last": true}'"#)]);
    wait("it pauses", || state() == "WAITING");
}
