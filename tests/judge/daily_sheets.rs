//! A desk that uploads each day's sheet under a new name. A cancelled booking, a moved one and a
//! refusal hold the earlier lists' messages, and that meets a kill, a restore, an erasure and a
//! long outage.

use std::time::Duration;

use crate::support::{World, wait};

const SETTINGS: &str = r#"payload = 'neutral'
body = '{"to": {{ recipient }}, "text": {{ text }}}'
advertising = { name = 'Shop', opt_out_number = '080-123-4567' }"#;

const MONDAY: &str = "Name,Phone,Visit,Status\nA,010-2000-0001,2036-01-15 14:00,Booked\nB,010-2000-0002,2036-01-15 14:00,Booked\n\
                      C,010-2000-0003,2036-01-15 14:00,Booked\nD,010-2000-0004,2036-01-15 14:00,Booked\n";
const TUESDAY: &str = "Name,Phone,Visit,Status\nA,010-2000-0001,2036-01-15 14:00,Booked\nB,010-2000-0002,2036-01-15 14:00,Cancelled\n\
                       C,010-2000-0003,2036-01-15 16:00,Booked\nD,010-2000-0004,2036-01-15 14:00,unsubscribed\n";
const REMINDERS: &str = "--text=#{Name}:#{Visit} --at-column=Visit --before=1d --at=10:00";

fn upload(world: &World, batch: &str, csv: &str, flags: &str) {
    world.write("sheet.csv", csv);
    let file = world.path("sheet.csv").display().to_string();
    let send = [
        "send",
        &file,
        "--batch",
        batch,
        "--where=Status=Booked",
        "--yes",
    ];
    world.exits(0, &Vec::from_iter(send.into_iter().chain(flags.split(' '))));
}

/// The last digits of the numbers whose messages have this status.
fn customers(world: &World, status: &str) -> String {
    let sql = format!("SELECT substr(phone, -1) FROM inbox WHERE status = '{status}' ORDER BY 1");
    world.rows("inbox", &sql).replace('\n', " ")
}

#[test]
fn what_a_later_sheet_has_held_stays_held_and_the_rest_goes_once() {
    let world = World::with(SETTINGS);
    let backup = world.path("backup").display().to_string();
    let now: jiff::Timestamp = "2036-01-10T10:00+09:00".parse().expect("a time");
    world.set_now_ms(now.as_millisecond());

    let agent = world.start();
    upload(&world, "monday", MONDAY, REMINDERS);
    upload(&world, "sale", MONDAY, "--text=Sale --advertising --at=4d");
    wait("all wait", || world.count("PENDING") == 8);
    world.exits(0, &["backup", &backup]);
    upload(&world, "tuesday", TUESDAY, REMINDERS);
    wait("the new time waits", || world.count("PENDING") == 6);
    assert_eq!(customers(&world, "HELD"), "2 3 4");
    agent.kill();

    // The backup has none of the holds.
    world.exits(0, &["restore", &backup]);
    world.exits(0, &["adopt", "--yes"]);
    let agent = world.start();
    world.exits(0, &["release", "--all", "--yes"]);
    upload(&world, "tuesday", TUESDAY, REMINDERS);
    assert_eq!(customers(&world, "HELD"), "2 3 4");

    world.exits(0, &["erase", "--to=01020000002", "--yes"]);
    upload(&world, "wednesday", TUESDAY, REMINDERS);
    agent.stop();

    world.skip(Duration::from_secs(4 * 86_400 + 3_600));
    let _agent = world.start();
    world.hurry("all have gone", || {
        world.count("PENDING") + world.count("SENDING") == 0
    });
    assert_eq!(customers(&world, "HELD"), "3 4");
    assert_eq!(customers(&world, "SENT"), "1 1 3 3 4");
    assert_eq!(world.vendor.ledger().totals().accepted, 5);
}

#[test]
fn a_later_sheet_also_stops_what_has_failed_or_has_an_unknown_outcome() {
    for (fault, status) in [("status=400", "FAILED"), ("reset", "ERROR")] {
        let world = World::with(SETTINGS);
        let now: jiff::Timestamp = "2036-01-14T09:00+09:00".parse().expect("a time");
        world.set_now_ms(now.as_millisecond());
        world.faults(&[
            &format!("recipient=0002,{fault}"),
            &format!("recipient=0004,{fault}"),
        ]);

        let agent = world.start();
        upload(&world, "monday", MONDAY, REMINDERS);
        upload(&world, "sale", MONDAY, "--text=Sale --advertising");
        wait("the reminders wait", || world.count("PENDING") == 4);
        world.skip(Duration::from_secs(3_600));
        world.hurry("all have ended", || {
            world.count("SENT") == 4 && world.count(status) == 4
        });
        world.faults(&[]);
        upload(&world, "tuesday", TUESDAY, REMINDERS);
        wait("the new time is told", || world.count("SENT") == 5);
        agent.kill();

        // B's reminder and D's advertisement must stay. Their other messages must go.
        let _agent = world.start();
        world.outwait_requests();
        let ids = format!("SELECT message_id FROM inbox WHERE status = '{status}'");
        let ids = world.rows("inbox", &ids);
        let mut again = match status {
            "FAILED" => vec!["resend", "--all", "--yes"],
            _ => vec!["settle", "--not-sent", "--note=asked"],
        };
        if status == "ERROR" {
            again.extend(ids.lines());
        }
        let said = world.exits(0, &again);
        assert!(said.contains("REFUSED_IN_LIST"), "{said}");
        world.hurry("the others have gone", || {
            customers(&world, "SENT") == "1 1 2 3 3 3 4"
        });
        assert_eq!(customers(&world, "HELD"), "2 4");

        // A person's release lasts.
        let held = "SELECT message_id FROM inbox WHERE reason GLOB 'REFUSED_IN_LIST:*'";
        world.exits(0, &["release", &world.rows("inbox", held)]);
        world.hurry("it has gone", || {
            customers(&world, "SENT") == "1 1 2 3 3 3 4 4"
        });
    }
}

#[test]
fn a_refusal_that_arrives_during_a_request_stops_its_retry() {
    let world = World::with(SETTINGS);
    let now: jiff::Timestamp = "2036-01-10T10:00+09:00".parse().expect("a time");
    world.set_now_ms(now.as_millisecond());
    world.faults(&["once,status=429,delay=3s,retry_after=600"]);

    let _agent = world.start();
    upload(&world, "sale", MONDAY, "--text=Sale --advertising");
    wait("all are in flight", || {
        world.vendor.ledger().totals().arrived == 4
    });
    upload(&world, "tuesday", TUESDAY, REMINDERS);

    wait("the vendor has answered", || world.count("SENDING") == 0);
    world.skip(Duration::from_secs(600));
    world.hurry("the others are retried", || {
        world.count("SENT") + world.count("HELD") == 4
    });
    assert_eq!(customers(&world, "SENT"), "1 2 3");
    assert_eq!(customers(&world, "HELD"), "4");
}
