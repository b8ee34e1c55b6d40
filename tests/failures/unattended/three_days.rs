//! Three days offline with the settings of `init`, a reboot and a half-working link. The link
//! returns at 03:00.

use std::time::Instant;

use super::*;
use crate::support::load;

/// Every three hours for three days.
const STEPS: i64 = 24;
const RUNAWAY: i64 = 200;

fn per_step() -> i64 {
    load::size(84, 834)
}

/// Inserts the messages of the last three hours. Of every 20, one is urgent, two are advertising,
/// four have a deadline, and four are reminders. Each customer gets about three a day, with
/// different texts.
fn insert_step(world: &World, step: i64) {
    let sql = r#"
        WITH RECURSIVE n(i) AS (SELECT ?1 * ?2 UNION ALL SELECT i + 1 FROM n WHERE i + 1 < (?1 + 1) * ?2),
             m AS (SELECT i, i % 20 AS sort, ?3 - 10800000 * ((?1 + 1) * ?2 - i) / ?2 AS at FROM n)
        INSERT INTO outbox (dedup_key, kind, recipient, payload, class, priority, created_at_ms, not_before_ms, expires_at_ms)
        SELECT 'event:' || i, iif(sort BETWEEN 7 AND 10, 'REMINDER', 'ORDER'), printf('0105555%04d', i % ?4), json_object('text', 'hello ' || i),
               iif(sort IN (1, 2), 'ADVERTISING', 'TRANSACTIONAL'), iif(sort = 0, 0, 5), at,
               iif(sort BETWEEN 7 AND 10, at + 600000, NULL), iif(sort BETWEEN 3 AND 6, at + 21600000, NULL) FROM m"#;
    world
        .open("outbox")
        .execute(
            sql,
            [step, per_step(), world.now_ms(), load::size(201, 2_001)],
        )
        .expect("inserted");
    let is_new = "SELECT count(*) FROM outbox WHERE status = 'PENDING' OR status = 'PUBLISHING'";
    wait("they are ingested", || {
        world.ask("outbox", is_new) == Some(0)
    });
}

#[test]
fn three_days_offline_wake_nobody_and_are_summed_up_once() {
    let hook = Receiver::start();
    let world = World::new();
    // The file that `init` writes, with this test's vendor and webhook.
    let sample = onceward::internal::config::sample(&world.path("state"), &world.path("socket"));
    let zone = sample
        .lines()
        .find(|line| line.starts_with("timezone"))
        .expect("a zone");
    world.write("onceward.toml", &sample.replace(zone, ""));
    edit(&world, "#[alert]", "[alert]");
    edit(&world, "#webhook", "webhook");
    edit(
        &world,
        "\"http://127.0.0.1:7790\"",
        &format!(
            "'http://{}'\nreports = 'off'\nthreads = 16\nadvertising = {{ name = 'Shop', opt_out_number = '080-123-4567' }}",
            world.vendor.address()
        ),
    );
    edit(&world, "\"20/s\"", "''");
    edit(
        &world,
        "[[route]]",
        "[[route]]\nkind = 'REMINDER'\ndestination = 'bizppurio'\nmax_age = '1d'\n[[route]]",
    );
    write_secret(
        &world,
        onceward::internal::config::SAMPLE_PASSWORD_FILE,
        "secret",
    );
    write_secret(&world, "webhook-url", &hook.url("/hook"));
    world.set_time_of_day(3);
    let count = |condition: &str| {
        sql(
            &world,
            &format!("SELECT count(*) FROM inbox WHERE {condition}"),
        )
        .parse::<i64>()
        .expect("a count")
    };
    let mut agent = world.start();
    world.ends(&world.insert_with("before", &[TEXT]), "SENT", 1);

    // A portal redirects every request, then the line is dead, and after the reboot it drops every
    // request.
    world.faults(&["path=/,status=302"]);
    hook.respond(Some((503, "")));
    world.insert_with("into the portal", &[TEXT, ("recipient", "'01000000002'")]);
    wait("its outcome is unknown", || world.count("ERROR") == 1);
    world.insert_with("spared", &[TEXT, ("recipient", "'01000000004'")]);
    wait("it closes", || state(&world, "bizppurio") == "CLOSED");
    for step in 0..STEPS {
        world.skip(3 * HOUR);
        insert_step(&world, step);
        match step {
            5 => world.vendor.refuse(true).expect("closed"),
            10 => {
                let job = r#"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?1)
                    INSERT INTO outbox (dedup_key, kind, recipient, payload, created_at_ms) SELECT 'runaway:' || i, 'ORDER', '01000000009', '{"text":"again"}', ?2 + i FROM n"#;
                world
                    .open("outbox")
                    .execute(job, [RUNAWAY, world.now_ms()])
                    .expect("inserted");
            }
            15 => {
                agent.kill();
                world.faults(&["path=/,reset,accepted=no"]);
                world.vendor.refuse(false).expect("open");
                world.write("rebooted", "1");
                agent = world.start_with(&[(
                    "REBOOTED_FILE",
                    world.path("rebooted").to_str().expect("UTF-8"),
                )]);
            }
            _ => {}
        }
    }
    assert_eq!((world.count("SENT"), world.count("ERROR")), (1, 1));
    assert!(hook.with("An outage").is_empty());

    // 03:00. Urgent messages go first whatever their age, so the fresh one is timed after them,
    // while the late ones are being postponed.
    world.faults(&[]);
    hook.respond(Some((200, "ok")));
    let returned_ms = world.now_ms();
    hurry(&world, "sending resumes", || {
        state(&world, "bizppurio") == "OPEN"
    });
    let due = |condition: &str| {
        count(&format!(
            "status = 'PENDING' AND due_ms <= {} AND {condition}",
            world.now_ms()
        ))
    };
    wait("the urgent and the recent ones are sent", || {
        due(&format!(
            "(priority = 0 OR due_ms > {returned_ms} - 1800000)"
        )) == 0
    });
    let (begun, fresh) = (
        Instant::now(),
        world.insert_with("fresh", &[TEXT, ("recipient", "'01000000003'")]),
    );
    wait("the fresh one is sent", || world.requests(&fresh) == 1);
    let (took, still_due) = (begun.elapsed(), due("TRUE"));
    println!(
        "the fresh message took {took:?}, with {still_due} late ones still ahead of it in the queue"
    );
    assert!(
        still_due > 0 || took < Duration::from_secs(2),
        "it has waited for the backlog"
    );

    wait("nothing is due", || due("TRUE") == 0);
    hurry(&world, "the summary", || !hook.with("An outage").is_empty());
    let woken = format!(
        "priority > 0 AND EXISTS (SELECT 1 FROM attempt WHERE message = id AND outcome = 'ACCEPTED' AND started_at_ms >= {returned_ms}
                                     AND started_at_ms > max(created_at_ms, not_before_ms) + {HOUR_MS} + 1000)"
    );
    assert_eq!(count(&woken), 0);
    assert_eq!(count("priority = 0 AND status <> 'SENT'"), 0);
    let summary = hook.with("An outage").remove(0);
    println!("{summary}");
    let counts = format!("{} expired, 0 held, 1 unknown, ", world.count("EXPIRED"));
    assert!(
        summary.contains("An outage of 3 days has ended: bizppurio was unavailable")
            && summary.contains(&counts),
        "{summary}"
    );

    skip_to(&world, 8);
    wait("the backlog is sent", || {
        count("status = 'PENDING'") + count("status = 'SENDING'") == 0
    });
    println!(
        "{}",
        sql(&world, "SELECT status, count(*) FROM inbox GROUP BY 1")
    );
    assert_eq!(count("TRUE"), STEPS * per_step() + RUNAWAY + 4);
    assert_eq!(
        [
            count("status = 'HELD'"),
            count("status = 'HELD' AND dedup_key GLOB 'runaway:*'")
        ],
        [RUNAWAY - 1; 2]
    );
    assert_eq!(
        count(
            "status <> 'SENT' AND dedup_key GLOB 'event:*' AND kind = 'ORDER' AND class = 'TRANSACTIONAL' AND expires_at_ms IS NULL"
        ),
        0
    );
    let totals = world.vendor.ledger().totals();
    assert_eq!(
        (
            totals.accepted as i64,
            totals.repeated,
            world.count("ERROR")
        ),
        (world.count("SENT"), 0, 1)
    );
    hurry(&world, "status has the final counts", || {
        sql(&world, "SELECT what FROM v_problem").contains("199 held, 1 unknown, 0 still waiting")
    });
    assert_eq!(hook.with("An outage").len(), 1);
    agent.stop();
    world.exits(0, &["check", "--ledger"]);
}
