//! F12, F21, F22, F35: a destination that does not take everything at once.

use std::time::Duration;

use rusqlite::OptionalExtension;

use crate::support::{World, wait};

const DAY: Duration = Duration::from_secs(86_400);

/// How a destination is, and when it is tried next.
fn state(world: &World) -> (String, i64) {
    let ask = "SELECT state, coalesce(until_ms, 0) FROM destination WHERE name = 'gateway'";
    world
        .open("inbox")
        .query_row(ask, [], |row| Ok((row.get(0)?, row.get(1)?)))
        .optional()
        .expect("it runs")
        .unwrap_or_default()
}

#[test]
fn f21_after_three_days_without_the_vendor_everything_goes_in_order_at_the_set_rate() {
    let world = World::with("threads = 1\nrate = '50/s'");
    world.set_time_of_day(12);
    world.vendor.refuse(true).expect("refuses");
    let in_a_day = (world.now_ms() + DAY.as_millis() as i64).to_string();
    let expired = [
        world.insert_with("offer", &[("expires_at_ms", &in_a_day)]),
        world.insert_with("old advertising", &[("class", "'ADVERTISING'")]),
    ];
    let agent = world.start();
    wait("it is closed", || state(&world).0 == "CLOSED");
    let mut orders = Vec::new();
    for day in 0..4 {
        orders.extend((0..10).map(|number| world.insert(&format!("order:{day}:{number}"))));
        if day < 3 {
            world.skip(DAY);
            wait("it is tried again", || state(&world).1 > world.now_ms());
        }
    }
    let advertising = world.insert_with("advertising", &[("class", "'ADVERTISING'")]);
    let urgent = world.insert_with("urgent", &[("priority", "0")]);
    wait("all are taken over", || {
        world.count("PENDING") == 43 && world.count("EXPIRED") == 1
    });
    let tried = world.ask("inbox", "SELECT count(*) FROM attempt");
    assert_eq!(tried, Some(1), "later tries risk no message");

    world.vendor.refuse(false).expect("listens again");
    world.skip(Duration::from_secs(60));
    wait("all have ended", || {
        world.count("PENDING") + world.count("SENDING") == 0
    });
    expired.iter().for_each(|id| world.ends(id, "EXPIRED", 0));
    let expected: Vec<String> = [urgent]
        .into_iter()
        .chain(orders)
        .chain([advertising])
        .collect();
    assert_eq!(world.vendor.ledger().order(), expected);
    let span =
        "SELECT max(started_at_ms) - min(started_at_ms) FROM attempt WHERE outcome = 'ACCEPTED'";
    assert!(world.ask::<i64>("inbox", span) > Some(41 * 1_000 / 50 - 50));
    agent.stop();
}

#[test]
fn f12_a_vendor_that_refuses_connections_costs_no_attempt() {
    let world = World::new();
    world.vendor.refuse(true).expect("refuses");
    let ids: Vec<String> = (0..20)
        .map(|number| world.insert(&number.to_string()))
        .collect();
    let agent = world.start();
    wait("it is closed", || state(&world).0 == "CLOSED");
    world.vendor.refuse(false).expect("listens again");
    wait("all are sent", || world.count("SENT") == 20);
    assert_eq!(
        world.ask("inbox", "SELECT max(attempts) FROM inbox"),
        Some(1)
    );
    ids.iter().for_each(|id| assert_eq!(world.requests(id), 1));
    agent.stop();
}

#[test]
fn f22_a_destination_that_asks_us_to_slow_down_gets_the_time_it_wants() {
    let world = World::with("threads = 1");
    world.faults(&["status=429,retry_after=600,first=1"]);
    let ids = ["1", "2", "3"].map(|key| world.insert(key));
    let agent = world.start();
    wait("it waits", || state(&world).0 == "WAITING");
    assert!(state(&world).1 > world.now_ms() + 590_000);
    world.skip(Duration::from_secs(600));
    ids.iter().for_each(|id| world.ends(id, "SENT", 1));
    assert_eq!(
        world.ask("inbox", "SELECT max(attempts) FROM inbox"),
        Some(1)
    );
    agent.stop();
}

#[test]
fn f35_a_kind_that_always_fails_waits_alone() {
    let world = World::new();
    world.faults(&["recipient=0500,status=500"]);
    let bad = [
        ("kind", "'BROKEN'"),
        ("recipient", "'01000000500'"),
        ("payload", r#"'{"to":"01000000500"}'"#),
    ];
    (0..60).for_each(|number| drop(world.insert_with(&format!("bad:{number}"), &bad)));
    let good: Vec<String> = (0..20)
        .map(|number| world.insert(&format!("good:{number}")))
        .collect();
    let agent = world.start();
    wait("the destination closes", || state(&world).0 == "CLOSED");
    world.skip(Duration::from_secs(60));
    good.iter()
        .for_each(|id| wait("the others go", || world.status(id) == "SENT"));
    wait("a person sees why", || {
        world.command(&["status"]).out.contains("BROKEN")
    });
    let (errors, waiting) = (world.count("ERROR"), world.count("PENDING"));
    assert!(
        errors <= 20 && errors + waiting == 60,
        "{errors} ERROR, {waiting} PENDING"
    );
    agent.stop();
}
