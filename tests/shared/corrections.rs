//! `release --replace` needs every version of the key on this server.

use crate::postgres::Server;
use crate::support::{World, wait};
use crate::{agents, the_vendor_agrees};

fn insert(server: &Server, text: &str, hours: i64) {
    server.sql(&format!(
        "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload, not_before_ms)
         VALUES ('a', 'K', '01000000001', '\"{text}\"', onceward.now_ms() + {hours} * 3600000)"
    ));
}

fn id_of(server: &Server, text: &str) -> String {
    server.sql(&format!(
        "SELECT message_id FROM onceward.outbox WHERE payload::text = '\"{text}\"'"
    ))
}

fn wait_for_correction(world: &World, server: &Server) -> String {
    let id = id_of(server, "Robert");
    wait("the correction is held", || world.status(&id) == "HELD");
    id
}

#[test]
#[ignore = "needs PostgreSQL"]
fn among_several_agents_a_correction_brings_its_unclaimed_original() {
    let server = Server::start();
    let [world, other] = <[World; 2]>::try_from(agents(2, server.port, ""))
        .ok()
        .unwrap();
    let second = other.start();
    wait("it is registered", || {
        server.sql("SELECT count(*) FROM onceward.agent") == "1"
    });
    second.stop();
    let _agent = world.start();
    insert(&server, "Bob", 1);
    insert(&server, "Robert", 0);
    let robert = wait_for_correction(&world, &server);

    world.ends(&id_of(&server, "Bob"), "HELD", 0);
    wait("it is replaced", || {
        world.command(&["release", "--replace", &robert]).code == 0
    });

    wait("only the correction goes", || {
        [server.count("SENT"), server.count("CANCELLED")] == [1, 1]
    });
    the_vendor_agrees(&world, &server);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn another_agents_version_is_not_replaced() {
    let server = Server::start();
    let worlds = agents(2, server.port, "");
    let first = worlds[0].start();
    insert(&server, "Bob", 0);
    wait("the original is sent", || server.count("SENT") == 1);
    first.stop();

    let _second = worlds[1].start();
    insert(&server, "Robert", 0);
    let robert = wait_for_correction(&worlds[1], &server);
    assert!(
        worlds[1]
            .exits(1, &["release", "--replace", &robert])
            .contains("is SENT")
    );
    assert_eq!(worlds[1].status(&robert), "HELD");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_corrected_number_that_is_due_later_holds_the_original() {
    let server = Server::start();
    let world = agents(1, server.port, "").remove(0);
    world.start().stop();
    insert(&server, "Bob", 0);
    server.sql(
        "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload, not_before_ms)
         VALUES ('a', 'K', '01000000002', '\"Robert\"', onceward.now_ms() + 3600000)",
    );

    let _agent = world.start();
    wait_for_correction(&world, &server);
    world.ends(&id_of(&server, "Bob"), "HELD", 0);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn the_only_agent_holds_a_scheduled_original_with_its_correction_at_once() {
    let server = Server::start();
    let world = agents(1, server.port, "").remove(0);
    let _agent = world.start();
    server.sql(
        "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload, not_before_ms)
         VALUES ('other', 'K', '01000000001', '{}', onceward.now_ms() + 3600000)",
    );
    insert(&server, "Bob", 5);
    insert(&server, "Robert", 5);

    let robert = wait_for_correction(&world, &server);
    world.ends(&id_of(&server, "Bob"), "HELD", 0);
    wait("it is replaced", || {
        world
            .command(&["release", "--replace", &robert, "--now", "--yes"])
            .code
            == 0
    });
    wait("only the correction goes", || {
        [server.count("SENT"), server.count("CANCELLED")] == [1, 1]
    });

    // The application can still change a row that nothing contradicts.
    assert_eq!(server.count("PENDING"), 1);
    the_vendor_agrees(&world, &server);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_row_that_is_too_far_ahead_needs_attention_unless_it_means_never() {
    let server = Server::start();
    let world = agents(1, server.port, "").remove(0);
    let _agent = world.start();
    server.sql(
        "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload, not_before_ms)
         VALUES ('never', 'K', '01000000001', '{}', 99999999999999), ('far', 'K', '01000000001', '{}', 91400000000000)",
    );

    let attention = "SELECT problem, dedup_key FROM v_attention";
    wait("it needs attention", || {
        world.rows("inbox", attention) == "FAR_AHEAD|far"
    });
    assert_eq!(server.count("PENDING"), 1);
}

fn insert_in_line(server: &Server, key: &str, text: &str, after_ms: i64) {
    server.sql(&format!(
        "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload, ordering_key, not_before_ms)
         VALUES ('{key}', 'K', '01000000001', '\"{text}\"', 'line', onceward.now_ms() + {after_ms})"
    ));
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_correction_waits_in_line_with_its_original_and_then_holds_it() {
    let server = Server::start();
    let world = agents(1, server.port, "").remove(0);
    insert_in_line(&server, "first", "First", 3_600_000);
    insert_in_line(&server, "second", "At 14:00", 3_600_000);
    insert_in_line(&server, "second", "At 15:30", 3_600_000);
    insert(&server, "Bob", 5);
    insert(&server, "Robert", 5);
    let _agent = world.start();

    // The same search has passed over the rows in line.
    wait("the others are held", || world.count("HELD") == 2);
    assert_eq!(server.count("PENDING"), 3);

    server.sql("UPDATE onceward.outbox SET not_before_ms = onceward.now_ms() WHERE ordering_key = 'line' AND reason IS NULL");
    wait("the first goes, and the second is held", || {
        [world.count("SENT"), world.count("HELD")] == [1, 4]
    });
    the_vendor_agrees(&world, &server);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_third_version_holds_a_replacement_after_a_restart_and_a_reschedule_moves_both() {
    let server = Server::start();
    let world = agents(1, server.port, "").remove(0);
    let agent = world.start();
    insert(&server, "Bob", 5);
    insert(&server, "Robert", 5);
    let robert = wait_for_correction(&world, &server);
    world.ends(&id_of(&server, "Bob"), "HELD", 0);
    world.exits(0, &["release", "--replace", &robert, "--yes"]);
    agent.stop();
    assert_eq!(world.count("PENDING"), 1);

    let _agent = world.start();
    insert(&server, "Rob", 5);
    wait("both are held", || world.count("HELD") == 2);

    world.exits(0, &["release", &robert, "--yes"]);
    server.sql(
        "INSERT INTO onceward.outbox_request (dedup_key, action, not_before_ms)
         SELECT dedup_key, 'reschedule', onceward.now_ms() + 30 * 86400000::bigint FROM onceward.outbox WHERE status = 'CANCELLED'",
    );
    let moved = "SELECT count(*) FROM inbox WHERE not_before_ms > created_at_ms + 29 * 86400000";
    wait("both are moved", || world.rows("inbox", moved) == "2");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_due_row_behind_a_reminder_of_next_week_is_reported_and_can_go_ahead() {
    let server = Server::start();
    let world = agents(1, server.port, "").remove(0);
    insert_in_line(&server, "reminder", "Tomorrow", 7 * 86_400_000);
    insert_in_line(&server, "confirmation", "Booked", 0);
    let [reminder, confirmation] = ["reminder", "confirmation"].map(|key| {
        server.sql(&format!(
            "SELECT message_id FROM onceward.outbox WHERE dedup_key = '{key}'"
        ))
    });
    let _agent = world.start();

    let advice = format!("`onceward hold {confirmation}`");
    wait("status names both", || {
        let status = world.command(&["status"]).unwrapped();
        status.contains(&reminder) && status.contains(&advice)
    });
    world.exits(0, &["hold", &confirmation]);
    world.exits(0, &["release", &confirmation]);
    world.ends(&confirmation, "SENT", 1);
    assert_eq!(server.count("PENDING"), 1);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_return_during_an_outage_holds_the_replacement_that_has_fallen_due() {
    let server = Server::start();
    let world = agents(1, server.port, "").remove(0);
    let agent = world.start();
    insert(&server, "Bob", 5);
    insert(&server, "Robert", 5);
    let robert = wait_for_correction(&world, &server);
    world.exits(0, &["reschedule", &robert, "--at", "1m"]);
    wait("it is replaced", || {
        world
            .command(&["release", "--replace", &robert, "--yes"])
            .code
            == 0
    });
    wait("PostgreSQL knows that", || server.count("CANCELLED") == 1);
    agent.kill();

    insert(&server, "Bob", 5);
    world.skip(std::time::Duration::from_secs(90));
    let _agent = world.start();
    wait("both are held", || world.count("HELD") == 2);
    assert_eq!(world.requests(&robert), 0);
}
