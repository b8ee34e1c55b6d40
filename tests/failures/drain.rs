//! `drain` never says "Nothing is left" too early.

use crate::postgres::Server;
use crate::support::{World, wait};
use crate::unsynchronised::{code, unsynchronised, waits_for_the_clock};

fn drain(world: &World) -> i32 {
    world.command(&["drain", "--timeout", "1s"]).code
}

#[test]
fn a_message_on_its_way_into_the_inbox_is_counted() {
    let world = World::new();
    crate::support::run(&world, &["pause"]);
    let _agent = world.start();
    for inserted in 1..=200 {
        world.insert(&inserted.to_string());
        let request = onceward::internal::operations::GetStatus::default();
        let status = onceward::internal::operations::ask_agent(&world.path("socket"), &request)
            .unwrap()
            .unwrap();
        assert!(
            status.total.waiting + status.total.later >= inserted
                || status.sources[0].waiting.is_none(),
            "{inserted}"
        );
    }
}

#[test]
fn a_message_that_waits_for_the_clock_is_left() {
    let world = unsynchronised("");
    let id = code(&world, "code", 60_000);
    let _agent = world.start();
    waits_for_the_clock(&world, &id);
    assert_eq!(drain(&world), 1);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_shared_row_is_left_before_the_first_start_and_during_its_handover() {
    let server = Server::start();
    let world = World::with(&Server::settings(server.port));
    server.insert("order", 1);
    assert_eq!(drain(&world), 69);
    let _agent = world.start_with(&[(
        "WAIT_AT",
        &format!("relay-before-handover:{}", world.path("gate").display()),
    )]);
    wait("it is claimed", || server.count("PUBLISHING") == 1);
    assert_eq!(drain(&world), 1);
}
