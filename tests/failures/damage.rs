//! Somebody has changed a table or a row by hand.

use std::io::{Read, Write};
use std::os::unix::net::UnixStream;

use crate::support::{World, wait};
use crate::support::{reason, run};

fn is_ready(world: &World) -> bool {
    let (mut socket, mut response) = (
        UnixStream::connect(world.path("socket")).unwrap(),
        String::new(),
    );
    socket
        .write_all(b"GET /readyz HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
        .unwrap();
    socket.read_to_string(&mut response).unwrap();
    response.starts_with("HTTP/1.1 200")
}

#[test]
fn an_outcome_that_cannot_be_recorded_is_kept_and_stops_claims() {
    let world = World::with("threads = 1");
    let gate = format!("worker-after-request:{}", world.path("gate").display());
    let agent = world.start_with(&[("WAIT_AT", &gate)]);
    let ids = ["first", "second"].map(|key| world.insert(key));
    wait("a request is in flight", || world.requests(&ids[0]) == 1);
    world
        .open("inbox")
        .execute_batch("ALTER TABLE attempt RENAME COLUMN code TO other")
        .unwrap();
    world.write("gate", "");
    world.hurry("the alert", || {
        agent.log().contains("inbox.db cannot be written")
    });
    assert!(!is_ready(&world));
    assert_eq!(
        (world.command(&["check"]).code, world.requests(&ids[1])),
        (1, 0)
    );
    world
        .open("inbox")
        .execute_batch("ALTER TABLE attempt RENAME COLUMN other TO code")
        .unwrap();
    ids.iter().for_each(|id| world.ends(id, "SENT", 1));
    assert!(is_ready(&world));
}

#[test]
fn an_agent_that_could_not_record_makes_no_first_request() {
    let world = World::new();
    let id = world.insert("order");
    run(&world, &["check"]);
    world
        .open("inbox")
        .execute_batch("ALTER TABLE attempt RENAME COLUMN code TO other")
        .unwrap();
    let agent = world.launch(&[]);
    wait("it notices", || {
        agent.log().contains("no column named code")
    });
    assert_eq!(
        (world.status(&id).as_str(), world.requests(&id)),
        ("PENDING", 0)
    );
}

#[test]
fn an_impossible_value_in_any_column_stops_no_other_message() {
    let world = World::new();
    let inbox = world.open("inbox");
    let mut columns = inbox
        .prepare(
            "SELECT name, type FROM pragma_table_info('inbox') WHERE name NOT IN ('id', 'status')",
        )
        .unwrap();
    let mut cases = vec![
        ("class".to_owned(), "'OTHER'"),
        ("behind".into(), "1"),
        ("behind".into(), "2"),
        ("message_id".into(), "char(10)"),
    ];
    for column in columns
        .query_map([], |row| {
            Ok((row.get::<_, String>(0)?, row.get::<_, String>(1)?))
        })
        .unwrap()
    {
        let (name, kind) = column.unwrap();
        let values: &[&str] = match kind.as_str() {
            "TEXT" => &["CAST(x'ff' AS TEXT)"],
            _ => &["-9223372036854775808", "9223372036854775807"],
        };
        cases.extend(values.iter().map(|value| (name.clone(), *value)));
    }
    let ids: Vec<String> = (0..cases.len())
        .map(|number| world.insert(&format!("key:{number}")))
        .collect();
    wait("all are in the inbox", || {
        run(&world, &["pause"]);
        world.count("PENDING") == ids.len() as i64
    });
    for ((column, value), id) in cases.iter().zip(&ids) {
        inbox
            .execute(
                &format!("UPDATE inbox SET {column} = {value} WHERE message_id = ?1"),
                [id],
            )
            .unwrap();
    }
    let agent = world.start();
    for command in ["status", "metrics", "queue", "resume"] {
        run(&world, &[command]);
    }
    world.ends(&world.insert("healthy"), "SENT", 1);
    for ((column, _), id) in cases
        .iter()
        .zip(&ids)
        .filter(|((column, _), _)| column != "message_id")
    {
        if [
            "priority",
            "attempts",
            "class",
            "payload",
            "recipient",
            "urgency",
            "behind",
        ]
        .contains(&column.as_str())
        {
            world.ends(id, "PARKED", 0);
            assert!(
                reason(&world, id).ends_with(column) && agent.log().contains(id),
                "{column}"
            );
        }
        run(&world, &["show", id]);
    }
    for command in ["status", "metrics", "queue", "check"] {
        run(&world, &[command]);
    }
}

#[test]
fn an_unknown_class_in_an_outbox_is_parked() {
    let world = World::new();
    let id = world.insert("offer");
    world
        .open("outbox")
        .execute_batch("UPDATE outbox SET class = 'MARKETING'")
        .unwrap();
    let _agent = world.start();
    world.ends(&id, "PARKED", 0);
}
