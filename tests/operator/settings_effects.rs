//! The keys outside `[[destination]]` that no other scenario sets have their effect.

use std::time::Duration;

use crate::scripted_server::{Authority, Flaw, Security, Server, Step};
use crate::support::{Agent, World, wait};

const MINUTE: Duration = Duration::from_secs(60);

#[test]
fn retries_follow_both_schedules_and_then_park_the_message() {
    let world = World::with(
        "not_sent = { status = [409] }
         [retry]\nquick = { times = 1, every = '1m' }\nlater = { times = 2, every = '2h' }",
    );
    world.faults(&["status=409,accepted=no"]);
    let id = world.insert("a");
    let _agent = world.start();

    for (attempts, minutes) in [(1, 1), (2, 120), (3, 120)] {
        let pause = format!(
            "SELECT due_ms - updated_at_ms FROM inbox WHERE status = 'PENDING' AND attempts = {attempts}"
        );
        wait(&format!("pause {attempts} has {minutes} minutes"), || {
            world.ask("inbox", &pause) == Some(minutes * 60_000)
        });
        world.skip(minutes * MINUTE);
    }

    wait("it is parked", || world.status(&id) == "PARKED");
    assert_eq!(world.vendor.ledger().counts(&id).arrived, 4);
}

#[test]
fn advertising_waits_from_relay_until_to_the_next_window() {
    let world =
        World::with("[class.ADVERTISING]\nwindow = ['06:00', '18:00']\nrelay_until = '12:00'");
    world.set_time_of_day(12);
    let _agent = world.start();

    let id = world.insert_with("sale", &[("class", "'ADVERTISING'")]);
    wait("it waits", || {
        world
            .command(&["show", &id])
            .unwrapped()
            .contains("only from")
    });
    assert_eq!(world.requests(&id), 0);

    world.skip(18 * 60 * MINUTE);
    world.ends(&id, "SENT", 1);
}

#[test]
fn failed_decides_whether_a_rejection_raises_an_alert() {
    for is_on in [true, false] {
        let world = World::with(&format!("[alert]\nfailed = {is_on}"));
        world.faults(&["status=400"]);
        let agent = world.start();
        let id = world.insert("rejected");
        wait("it fails", || world.status(&id) == "FAILED");

        world.insert_with("later", &[("destination", "'nowhere'")]);
        world.hurry("a later alert is raised", || {
            agent.log().contains("(PARKED")
        });
        agent.stop();

        let log = std::fs::read_to_string(world.path("log")).unwrap();
        assert_eq!(log.contains("(FAILED"), is_on);
    }
}

#[test]
fn command_timeout_ends_a_slow_command() {
    let world = World::with("[alert]\ncommand = ['/bin/sleep', '25']\ncommand_timeout = '1s'");
    let said = world.exits(1, &["check", "--alerts"]);
    assert!(said.contains("did not exit in time"), "{said}");
}

#[test]
fn backlog_age_decides_when_messages_are_late() {
    let world = World::with("threads = 1\ntimeout = '5m'\n[alert]\nbacklog_age = '2h'");
    world.faults(&["hang=300s"]);
    world.insert("in flight");
    world.insert("behind it");
    let _agent = world.start();
    wait("the request hangs", || {
        world.vendor.ledger().totals().arrived == 1
    });
    let is_late = || {
        world
            .command(&["status", "--json"])
            .out
            .contains("\"LATE\"")
    };

    world.skip(100 * MINUTE);
    assert!(!is_late());
    world.skip(21 * MINUTE);
    wait("it is late", is_late);
}

#[test]
fn events_last_for_keep_but_no_longer_than_keys() {
    for (settings, days) in [
        ("keep = '2d'", 2),
        ("keep = '60d'", 60),
        ("[retention]\nbodies = '1d'\nkeys = '3d'", 3),
    ] {
        let world = World::with(&format!("[events]\n{settings}"));
        let _agent = world.start();
        world.ends(&world.insert("a"), "SENT", 1);

        for (hours, events) in [(24 * days - 2, 1), (4, 0)] {
            world.skip(hours * 60 * MINUTE);
            wait("the clock is trusted", || {
                world.command(&["purge"]).code == 0
            });
            let listed = crate::support::run(&world, &["events", "--json"]);
            assert_eq!(listed.lines().count(), events, "{settings}");
        }
    }
}

/// Starts an agent that has one event for this webhook.
fn push_event(world: &World, url: &str, keys: &str) -> Agent {
    world.configure(&format!(
        "[events]\nwebhook = '{url}'\nsecret = 'env:ONCEWARD_SECRET'\n{keys}"
    ));
    let agent = world.start_with(&[("SECRET", "whsec_dGVzdC1zZWNyZXQtdGVzdC1zZWNyZXQh")]);
    world.insert("a");
    agent
}

#[test]
fn the_event_webhook_uses_its_ca_file() {
    let world = World::new();
    let tls = Authority::new("Private", &world.path("ca.pem")).server(Flaw::None);
    let server = Server::start(Security::Tls(tls), vec![vec![Step::Request, Step::Close]]);

    let url = format!("https://{}/", server.address);
    let _agent = push_event(&world, &url, "ca_file = 'ca.pem'");
    wait("the event arrives", || server.counts().1 > 0);
}

#[test]
fn the_event_webhook_uses_its_proxy() {
    let world = World::new();
    let tunnel = Step::Say("HTTP/1.1 200 OK\r\n\r\n".into());
    let proxy = Server::start(Security::Plain, vec![vec![Step::Head, tunnel]]);

    let keys = format!(
        "proxy = 'http://shop@{}'\nproxy_password = 'file:password'",
        proxy.address
    );
    let _agent = push_event(&world, "http://VENDOR/events", &keys);
    wait("the event enters the tunnel", || proxy.counts().1 > 0);

    // printf %s shop:secret | base64
    assert!(proxy.seen.texts.lock().unwrap()[0].contains("Basic c2hvcDpzZWNyZXQ="));
}

#[test]
fn the_event_webhook_gives_up_after_its_timeout() {
    let world = World::new();
    world.faults(&["path=/events,delay=8s"]);

    let _agent = push_event(&world, "http://VENDOR/events", "timeout = '1s'");
    wait("the request times out", || {
        let state = world.rows(
            "inbox",
            "SELECT value FROM meta WHERE key = 'event webhook'",
        );
        state.contains("within 1 s")
    });
}
