use super::{Reloaded, follow_reload};
use crate::engine::tests::Server;
use crate::store::tests::{add_message, run, select};

#[test]
fn a_start_queues_nothing_that_may_have_been_sent_and_strands_nothing() {
    let server = Server::new();
    drop(server.start());
    let inbox = server.inbox();
    add_message(&inbox, "in flight", "status = 'SENDING'");
    let retry = add_message(&inbox, "retry at another account", "");
    run(
        &inbox,
        &format!("INSERT INTO doubt VALUES ({retry}, 0, 1 << 62, 1 << 62, 'RETRY', 1)"),
    );
    add_message(&inbox, "without a destination", "destination = 'removed'");
    add_message(&inbox, "blocked by the last run", "behind = 4");

    let _agent = server.start();
    assert_eq!(server.states(), "ERROR, ERROR, PARKED, PENDING");
    assert_eq!(select(&inbox, "SELECT max(behind) FROM inbox"), "0");
}

#[test]
fn a_shared_outbox_has_no_lease_at_a_start_even_if_it_has_left_the_settings() {
    let server = Server::new();
    let inbox = server.inbox();
    run(
        &inbox,
        "INSERT INTO source (name, path, added_at_ms) VALUES ('shop', 'postgres://127.0.0.1:9/shop', 0)",
    );
    add_message(&inbox, "shared", "source = 'shop'");
    add_message(&inbox, "own", "");

    for _ in 0..2 {
        server.start_sending().jobs();
    }
    assert_eq!(server.states(), "PENDING, ERROR");
}

#[test]
fn a_reload_ends_the_retries_at_another_account() {
    let server = Server::new();
    let agent = server.start();
    let retry = add_message(&server.inbox(), "a", "");
    run(
        &server.inbox(),
        &format!("INSERT INTO doubt VALUES ({retry}, 0, 1 << 62, 1 << 62, 'RETRY', 1)"),
    );

    let settings = server.settings.clone();
    let reloaded = Reloaded {
        have_hours_changed: false,
    };
    agent.write(move |turn| follow_reload(turn, &settings, reloaded).unwrap());
    assert_eq!(server.states(), "ERROR");
}
