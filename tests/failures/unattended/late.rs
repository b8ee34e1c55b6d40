//! What happens to a backlog when sending resumes.

use super::*;
use crate::postgres::Server;
use crate::support::reason;

fn aged(world: &World, key: &str, hours: i64, more: &[(&str, &str)]) -> String {
    let created = (world.now_ms() - hours * HOUR_MS).to_string();
    world.insert_with(
        key,
        &[&[("created_at_ms", created.as_str())], more].concat(),
    )
}

fn from_now(world: &World, ms: i64) -> String {
    (world.now_ms() + ms).to_string()
}

#[test]
fn late_messages_wait_for_the_morning_and_fresh_ones_only_behind_their_ordering_key() {
    let world = World::new();
    set_quiet_hours(&world);
    world.set_time_of_day(3);
    let late = aged(&world, "late", 30, &[("ordering_key", "'a'")]);
    let behind = aged(&world, "behind", 0, &[("ordering_key", "'a'")]);
    let doomed = aged(
        &world,
        "doomed",
        2,
        &[("expires_at_ms", &from_now(&world, HOUR_MS))],
    );
    let released = aged(&world, "released", 2, &[]);
    let go = [
        aged(&world, "urgent", 30, &[("priority", "0")]),
        aged(&world, "fresh", 0, &[]),
        aged(
            &world,
            "scheduled for now",
            30,
            &[("not_before_ms", &from_now(&world, 0))],
        ),
    ];
    let _agent = world.start();
    go.iter().for_each(|id| world.ends(id, "SENT", 1));
    world.ends(&doomed, "EXPIRED", 0);
    let waits_for = |why: &str| {
        world
            .exits(0, &["queue", "--json"])
            .matches(&format!("\"waits_for\": \"{why}"))
            .count()
    };
    wait("the late ones wait", || {
        (waits_for("SENDING_HOURS"), waits_for("EARLIER_MESSAGE")) == (2, 1)
    });
    assert!(
        world
            .exits(0, &["show", "late"])
            .contains("deferred until 08:00")
    );

    world.exits(0, &["release", "--now", "released"]);
    world.ends(&released, "SENT", 1);
    assert_eq!((world.requests(&late), world.requests(&behind)), (0, 0));
    skip_to(&world, 8);
    world.ends(&behind, "SENT", 1);
    assert_eq!(world.vendor.ledger().order()[4..], [late, behind]);
}

#[test]
fn after_a_reboot_old_messages_wait_until_the_clock_can_tell_their_age() {
    let world = World::new();
    set_quiet_hours(&world);
    world.set_time_of_day(12);
    world.vendor.refuse(true).expect("closed");
    let old = world.insert("old");
    let agent = world.start();
    wait("it is ingested", || world.status(&old) == "PENDING");
    agent.kill();

    // The clock has stood still while the power was off.
    world.vendor.refuse(false).expect("open");
    world.write("steady", "86400000");
    world.write("rebooted", "1");
    let _agent = world.start_with(&[(
        "REBOOTED_FILE",
        world.path("rebooted").to_str().expect("UTF-8"),
    )]);
    wait("it waits for the clock", || {
        reason(&world, &old).starts_with("CLOCK")
    });
    world.ends(&world.insert("fresh"), "SENT", 1);
    world.set_time_of_day(3);
    world.write("steady", "1");
    wait("it waits for the morning", || {
        reason(&world, &old).starts_with("QUIET_HOURS")
    });
}

#[test]
fn after_a_reboot_max_age_alone_also_waits_for_the_clock() {
    let world = World::new();
    edit(
        &world,
        "[[route]]",
        "[[route]]\nkind = 'K'\ndestination = 'gateway'\nmax_age = '6h'\n[[route]]",
    );
    world.vendor.refuse(true).expect("closed");
    let (old, agent) = (world.insert("old"), world.start());
    wait("it is ingested", || world.status(&old) == "PENDING");
    agent.kill();

    world.vendor.refuse(false).expect("open");
    world.write("steady", "86400000");
    world.write("rebooted", "1");
    let _agent = world.start_with(&[(
        "REBOOTED_FILE",
        world.path("rebooted").to_str().expect("UTF-8"),
    )]);
    wait("it waits for the clock", || {
        reason(&world, &old).starts_with("CLOCK")
    });
    world.set_clock_off(72 * HOUR_MS);
    world.write("steady", "1");
    world.ends(&old, "EXPIRED", 0);
}

#[test]
fn max_age_expires_messages_during_an_outage_and_counts_from_the_send_time() {
    let world = World::new();
    edit(
        &world,
        "[[route]]",
        "[[route]]\nkind = 'REMINDER'\ndestination = 'gateway'\nmax_age = '6h'\n[[route]]",
    );
    world.vendor.refuse(true).expect("closed");
    let many = format!(
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 600)
         INSERT INTO outbox (dedup_key, kind, recipient, payload, created_at_ms) SELECT i, iif(i > 300, 'REMINDER', 'K'), '01000000001', '{{}}', {} FROM n",
        world.now_ms()
    );
    world.open("outbox").execute(&many, []).expect("inserted");
    let later = world.insert_with(
        "later",
        &[
            ("kind", "'REMINDER'"),
            ("not_before_ms", &from_now(&world, 5 * HOUR_MS)),
        ],
    );
    let _agent = world.start();
    wait("all are ingested", || world.status(&later) == "PENDING");
    world.skip(7 * HOUR);
    wait("the reminders expire", || {
        sql(
            &world,
            "SELECT count(*) FROM inbox WHERE reason GLOB 'MAX_AGE:*'",
        ) == "300"
    });
    world.vendor.refuse(false).expect("open");
    hurry(&world, "the others are sent", || world.count("SENT") == 301);
    assert_eq!((world.count("EXPIRED"), world.requests(&later)), (300, 1));
}

#[test]
fn older_than_selects_by_the_time_at_which_a_message_was_due() {
    let world = World::new();
    aged(&world, "three days", 72, &[]);
    aged(&world, "two days", 48, &[]);
    aged(&world, "new", 1, &[]);
    aged(
        &world,
        "for tomorrow",
        72,
        &[("not_before_ms", &from_now(&world, 24 * HOUR_MS))],
    );
    let listed = |age| {
        world
            .exits(0, &["queue", "--older-than", age, "--json"])
            .matches("\"dedup_key\"")
            .count()
    };
    assert_eq!(
        [listed("1d"), listed("60h"), listed("4d")],
        [2, 1, 0],
        "in the outbox"
    );
    world.exits(0, &["pause"]);
    let _agent = world.start();
    assert_eq!(
        [listed("1d"), listed("60h"), listed("4d")],
        [2, 1, 0],
        "in the inbox"
    );
    assert_eq!(
        world
            .command(&["queue", "--older-than", "1d", "--csv"])
            .out
            .lines()
            .count(),
        3
    );
    world.exits(64, &["cancel", "--older-than", "1d"]);
    world.exits(64, &["cancel", "--all", "--older-than", "soon"]);
    assert!(
        world
            .command(&["cancel", "--all", "--older-than", "4d"])
            .text()
            .contains("the given age")
    );
    world.exits(0, &["cancel", "--all", "--older-than", "60h"]);
    world.exits(0, &["hold", "--all", "--older-than", "1d"]);
    assert_eq!(
        sql(&world, "SELECT status FROM inbox ORDER BY id"),
        "CANCELLED\nHELD\nPENDING\nPENDING"
    );
}

#[test]
fn close_deadlines_go_first_among_equals_but_keep_their_ordering_key() {
    let world = World::with("threads = 1");
    let insert = |key, seconds: i64, more: &[(&str, &str)]| {
        let deadline = if seconds > 0 {
            from_now(&world, seconds * 1_000)
        } else {
            "NULL".into()
        };
        world.insert_with(
            key,
            &[
                &[
                    ("expires_at_ms", deadline.as_str()),
                    ("message_id", &format!("'{key}'")),
                ],
                more,
            ]
            .concat(),
        );
    };
    insert("backlog", 0, &[]);
    insert("first-in-line", 0, &[("ordering_key", "'a'")]);
    insert("next-in-line", 200, &[("ordering_key", "'a'")]);
    insert("distant", 3_600, &[]);
    insert("less-urgent", 200, &[("priority", "6")]);
    insert(
        "not-due",
        210,
        &[("not_before_ms", &from_now(&world, 205_000))],
    );
    insert("close", 280, &[]);
    insert("closest", 240, &[]);
    insert("more-urgent", 0, &[("priority", "4")]);
    world.exits(0, &["pause"]);
    let _agent = world.start();
    world.exits(0, &["resume"]);
    wait("all that is due is sent", || world.count("SENT") == 8);
    let expected = [
        "more-urgent",
        "closest",
        "close",
        "backlog",
        "first-in-line",
        "next-in-line",
        "distant",
        "less-urgent",
    ];
    assert_eq!(world.vendor.ledger().order(), expected);
}

#[test]
fn a_close_deadline_fails_over_ahead_of_the_backlog() {
    let second = BIZPPURIO
        .replace("'biz'", "'second'")
        .replace("'branch'", "'other'");
    let down = onceward_sandbox::Sandbox::start(Default::default()).expect("started");
    down.refuse(true).expect("closed");
    let world = World::with(&format!(
        "{}\n{second}\nthreads = 1",
        BIZPPURIO.replace("VENDOR", &down.address().to_string())
    ));
    edit(
        &world,
        "destination = 'gateway'",
        "destination = 'biz'\nfallback = 'second'\nfallback_after = '0s'",
    );
    (0..20).for_each(|number| drop(world.insert_with(&number.to_string(), &[TEXT])));
    let close = world.insert_with(
        "close",
        &[TEXT, ("expires_at_ms", &from_now(&world, 280_000))],
    );
    world.exits(0, &["pause"]);
    let _agent = world.start();
    world.exits(0, &["resume"]);
    wait("all are sent", || world.count("SENT") == 21);
    assert_eq!(world.vendor.ledger().order()[0], close);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn in_a_shared_outbox_a_close_deadline_overtakes_the_backlog_and_old_rows_can_be_cancelled() {
    let server = Server::start();
    let world = World::with(&format!("threads = 1\n{}", Server::settings(server.port)));
    server.sql(
        "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload, created_at_ms)
         SELECT i, 'K', '01000000001', '{}', onceward.now_ms() - CASE WHEN i <= 5 THEN 172800000 ELSE 0 END FROM generate_series(1, 205) AS i;
         INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload, expires_at_ms, message_id)
         VALUES ('close', 'K', '01000000001', '{}', onceward.now_ms() + 280000, 'close')",
    );
    world.exits(0, &["pause"]);
    let _agent = world.start();
    wait("the old ones are cancelled", || {
        world
            .command(&["cancel", "--all", "--older-than", "1d"])
            .exited_with_one_of(&[0, 1, 75]);
        world.count("CANCELLED") == 5
    });
    world.exits(0, &["resume"]);
    wait("all are sent", || world.count("SENT") == 201);
    let place = world
        .vendor
        .ledger()
        .order()
        .iter()
        .position(|id| id == "close");
    assert!(place < Some(20), "{place:?}");
}

#[test]
fn limits_count_a_backlog_by_when_it_was_meant_to_go() {
    let world = World::with("[limits]\nsame_text = '10m'\nper_recipient = '20/d'");
    let insert = |key: &str, to: u32, text: i64, minutes_ago: i64| {
        let (recipient, payload) = (format!("'0100000000{to}'"), format!("'{{\"n\":{text}}}'"));
        let created = from_now(&world, -minutes_ago * 60_000);
        world.insert_with(
            key,
            &[
                ("recipient", &recipient),
                ("payload", &payload),
                ("created_at_ms", &created),
            ],
        );
    };
    (0..54).for_each(|i| insert(&format!("regular:{i}"), 1, i, i * 80)); // 18 a day
    (0..3).for_each(|i| insert(&format!("daily:{i}"), 2, 0, i * 1_440));
    (0..30).for_each(|i| insert(&format!("repeating:{i}"), 3, 0, 2_000));
    (0..30).for_each(|i| insert(&format!("flooding:{i}"), 4, i, 2_000 + i));
    let _agent = world.start();
    let held = "SELECT rtrim(dedup_key, '0123456789'), count(*) FROM inbox WHERE status = 'HELD' GROUP BY 1";
    wait("all are decided", || {
        world.count("SENT") + world.count("HELD") == 117
    });
    assert_eq!(sql(&world, held), "daily:|2\nflooding:|10\nrepeating:|29");

    // One that is released later, or has waited for the morning, is also compared with those that
    // have overtaken it.
    insert("overtaken:1", 4, 99, 2_100);
    insert("the day before:1", 4, 98, 3_600);
    wait("both are decided", || {
        world.count("SENT") + world.count("HELD") == 119
    });
    assert_eq!(
        sql(&world, held),
        "daily:|2\nflooding:|10\novertaken:|1\nrepeating:|29"
    );
}
