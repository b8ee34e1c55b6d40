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
fn an_unclaimed_original_must_be_fetched_first() {
    let server = Server::start();
    let world = agents(1, server.port, "").remove(0);
    let _agent = world.start();
    insert(&server, "Bob", 1);
    insert(&server, "Robert", 0);
    let robert = wait_for_correction(&world, &server);

    let advice = format!("onceward hold {}", id_of(&server, "Bob"));
    assert!(
        world
            .exits(1, &["release", "--replace", &robert])
            .contains(&advice)
    );
    world.exits(0, &["hold", &id_of(&server, "Bob")]);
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
