//! A template meets a change of region, a resend, an erasure and a restore. Each message must reach
//! the country for which it was queued, and one that the template refuses must never go.

use std::net::TcpListener;
use std::sync::mpsc::{Receiver, channel};

use onceward_wire::{Answer, Connection};

use crate::support::{SOON, World, wait};

const SETTINGS: &str = r#"content_type = 'text/plain'
    body = '{{ [recipient] | map("e164") | first }} {{ payload.at | date("%F") }}'"#;

/// A vendor that rejects the first request. Returns its address, and the bodies that it accepts.
fn serve() -> (String, Receiver<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").expect("bound");
    let address = listener.local_addr().expect("an address").to_string();
    let (sender, accepted) = channel();

    std::thread::spawn(move || {
        let mut status = 400;
        for socket in listener.incoming() {
            let mut connection = Connection::new(socket.expect("a socket"), SOON, SOON);
            let Ok(head) = connection.head() else {
                continue;
            };

            let body = String::from_utf8_lossy(connection.body(&head).expect("a body"));
            if status == 200 {
                sender.send(body.into_owned()).expect("the test listens");
            }
            let _ = connection.answer(&Answer::json(status, "{}"), false);
            status = 200;
        }
    });
    (address, accepted)
}

#[test]
#[ignore = "a long scenario"]
fn a_mapped_number_keeps_its_country_and_a_wrong_date_never_goes() {
    let (address, accepted) = serve();
    let world = World::with(SETTINGS);
    let edit = |old: &str, new: &str| {
        let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("read");
        world.write("onceward.toml", &settings.replace(old, new));
    };
    edit(&world.vendor.address().to_string(), &address);
    edit("[agent]", "[agent]\nregion = 'US'\ntimezone = 'Asia/Tokyo'");

    // Both the US and Germany have these numbers.
    let insert = |key: &str, at: i64, status: &str| {
        let recipient = format!("'302234567{key}'");
        let payload = format!(r#"'{{"at": {at}}}'"#);
        let id = world.insert_with(key, &[("recipient", &recipient), ("payload", &payload)]);
        wait(status, || world.status(&id) == status);
        id
    };

    let agent = world.start();
    let failed = insert("1", 0, "FAILED");
    world.exits(0, &["pause"]);
    insert("2", 0, "PENDING");
    agent.stop();

    edit("'US'", "'DE'");
    let agent = world.start();
    world.exits(0, &["resend", &failed]);
    world.exits(0, &["resume"]);
    wait("both have gone", || world.count("SENT") == 2);

    let mut bodies = Vec::from_iter(accepted.try_iter());
    bodies.sort();
    assert_eq!(
        bodies,
        ["+13022345671 1970-01-01", "+13022345672 1970-01-01"]
    );

    let in_seconds = insert("3", 1_799_107_201, "PARKED");
    world.exits(0, &["erase", "--to", "+13022345672", "--yes"]);
    let backup = world.path("backup");
    let backup = backup.to_str().expect("UTF-8");
    world.exits(0, &["backup", backup]);
    agent.stop();

    world.exits(0, &["restore", backup]);
    let _agent = world.start();
    world.exits(0, &["adopt", "--yes"]);
    insert("4", 0, "SENT");

    assert!(matches!(&world.status(&in_seconds)[..], "PARKED" | "HELD"));
    assert_eq!(
        Vec::from_iter(accepted.try_iter()),
        ["+493022345674 1970-01-01"]
    );
}
