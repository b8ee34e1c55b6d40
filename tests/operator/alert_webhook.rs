//! Alert webhooks: rate limits, permanent errors, proxies and private CAs.

use std::time::{Duration, Instant};

use crate::scripted_server::{Authority, Flaw, Security, Server, Step};
use crate::support::{Agent, World, wait};

/// A script for one connection. `head` is the status, and any further header lines.
fn respond(head: &str, body: &str) -> Vec<Step> {
    let response = format!(
        "HTTP/1.1 {head}\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    );
    vec![Step::Request, Step::Say(response.into())]
}

fn world(settings: &str) -> World {
    World::with(&format!(
        "[alert]\nwebhook = 'env:ONCEWARD_HOOK'\ndisk_free = '0'\n{settings}"
    ))
}

fn start(world: &World, scheme: &str, server: &Server) -> Agent {
    world.start_with(&[("HOOK", &format!("{scheme}://{}/hunter2", server.address))])
}

fn cause_alert(world: &World) {
    world.insert_with("parked", &[("destination", "'nowhere'")]);
}

fn is_failing(world: &World) -> bool {
    world
        .command(&["metrics"])
        .out
        .contains("onceward_alert_hook_ok{hook=\"webhook\"} 0")
}

#[test]
fn retry_after_delays_the_retry() {
    let limited = respond(
        "429 Too Many Requests\r\nRetry-After: 12",
        "/hunter2 is limited",
    );
    let server = Server::start(Security::Plain, vec![limited, respond("200 OK", "ok")]);
    let world = world("");
    let agent = start(&world, "http", &server);
    cause_alert(&world);
    // In real time, because skipped time could hide a retry that comes too early.
    wait("the first post", || server.counts().1 == 1);
    let first = Instant::now();
    wait("the retry", || server.counts().1 == 2);
    assert!(
        first.elapsed() >= Duration::from_secs(12),
        "{:?}",
        first.elapsed()
    );
    world.hurry("the failure is cleared", || !is_failing(&world));
    assert!(!agent.log().contains("hunter2"));
}

#[test]
fn a_permanent_error_is_reported_and_not_retried() {
    let gone = respond("410 Gone", "channel_is_archived");
    let server = Server::start(
        Security::Plain,
        vec![gone.clone(), gone, respond("200 OK", "ok")],
    );
    let world = world("");
    let agent = start(&world, "http", &server);
    cause_alert(&world);
    world.hurry("the first post", || server.counts().1 == 1);
    world.hurry("another hook reports the failure", || {
        assert_eq!(server.counts().1, 1);
        agent.log().contains("alert: The alert webhook is failing")
    });
    assert!(agent.log().contains("not retried: 1 message is parked"));
    assert!(is_failing(&world));
    for command in ["status", "check"] {
        assert!(
            world
                .command(&[command])
                .out
                .contains("channel_is_archived"),
            "{command}"
        );
    }

    world.faults(&["reset"]);
    world.insert("unknown");
    world.hurry("a new alert is posted", || {
        agent
            .log()
            .contains("not retried: 1 message for gateway has an unknown outcome")
    });
    agent.stop();
    assert!(is_failing(&world));

    let _agent = start(&world, "http", &server);
    wait("the repaired webhook learns of the rejected alerts", || {
        !is_failing(&world)
    });
    assert_eq!(server.counts().1, 3);
}

#[test]
fn the_webhook_uses_its_proxy() {
    let tunnel = vec![Step::Head, Step::Say("HTTP/1.1 200 OK\r\n\r\n".into())];
    let proxy = Server::start(
        Security::Plain,
        vec![[tunnel, respond("200 OK", "ok")].concat()],
    );
    let direct = Server::start(Security::Plain, vec![respond("200 OK", "ok")]);
    let world = world(&format!("proxy = 'http://{}'", proxy.address));
    let _agent = start(&world, "http", &direct);
    assert_eq!(world.command(&["check", "--alerts"]).code, 0);
    assert_eq!((proxy.counts().1, direct.counts().1), (1, 0));
}

#[test]
fn the_webhook_uses_its_ca_file() {
    let world = world("ca_file = 'ca.pem'");
    let tls = Authority::new("private", &world.path("ca.pem")).server(Flaw::None);
    let server = Server::start(Security::Tls(tls), vec![respond("200 OK", "ok")]);
    let _agent = start(&world, "https", &server);
    assert_eq!(world.command(&["check", "--alerts"]).code, 0);
    assert_eq!(server.counts().1, 1);
}
