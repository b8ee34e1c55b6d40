//! `[limits]`: what is held, what is not, and how an operator overrides it.

use std::io::{Read, Write};
use std::os::unix::net::UnixStream;
use std::time::Duration;

use crate::support::{World, wait};

const DAY_MS: i64 = 86_400_000;

/// Inserts a message. Returns `SENT`, or the code of the reason why it is not sent.
fn outcome(world: &World, key: &str, columns: &[(&str, &str)]) -> String {
    let id = world.insert_with(key, columns);
    wait("the message is sent or held", || {
        !matches!(world.status(&id).as_str(), "" | "PENDING" | "SENDING")
    });
    let sql = format!(
        "SELECT iif(status = 'SENT', status, substr(reason, 1, instr(reason, ':') - 1)) FROM inbox WHERE message_id = '{id}'"
    );
    world.ask("inbox", &sql).expect("the message")
}

#[test]
fn a_runaway_job_sends_one_message_and_raises_one_alert() {
    let world = World::with("[limits]\nsame_text = '10m'\nper_recipient = '20/d'");
    let job = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 500)
               INSERT INTO outbox (dedup_key, kind, recipient, payload)
               SELECT 'job:' || i, 'K', iif(i % 2, '010-0000-0001', '+82 10 0000 0001'), iif(i % 3, '{\"a\":1}', '{ \"a\": 1 }') FROM n";
    world.open("outbox").execute(job, []).expect("inserted");
    let agent = world.start();
    wait("all but one are held", || {
        (world.count("SENT"), world.count("HELD")) == (1, 499)
    });
    wait("the alert", || agent.log().contains("LIMIT_SAME_TEXT"));
    assert_eq!(outcome(&world, "another text", &[]), "SENT");
    assert_eq!(
        outcome(
            &world,
            "another customer",
            &[("recipient", "'01000000002'")]
        ),
        "SENT"
    );
    assert_eq!(world.command(&["release", "job:500"]).code, 0);
    assert_eq!(
        world.command(&["cancel", "--over-limit", "same_text"]).code,
        0
    );
    wait("the released one is sent", || {
        (world.count("SENT"), world.count("CANCELLED")) == (4, 498)
    });
    assert_eq!(agent.log().matches(" on hold. ").count(), 1);
}

#[test]
fn windows_slide_and_survive_restarts_and_clock_jumps() {
    let world = World::with("[limits]\nsame_text = '10m'\nper_recipient = '2/h'\ntotal = '3/d'");
    let to = |key, recipient: u32, text: u32| {
        outcome(
            &world,
            key,
            &[
                ("recipient", &format!("'0100000000{recipient}'")),
                ("payload", &format!("'{{\"n\":{text}}}'")),
            ],
        )
    };
    let minutes_pass = |minutes: u64| world.skip(Duration::from_secs(60 * minutes));
    let agent = world.start();
    assert_eq!(to("a", 1, 1), "SENT");
    agent.kill();
    world.set_clock_off(30 * DAY_MS);
    let agent = world.start();
    assert_eq!(to("b", 1, 1), "LIMIT_SAME_TEXT");
    world.set_clock_off(0);
    minutes_pass(11);
    assert_eq!(
        [to("c", 1, 1), to("d", 1, 2)],
        ["SENT", "LIMIT_PER_RECIPIENT"]
    );
    minutes_pass(50);
    assert_eq!(
        [to("e", 1, 3), to("f", 1, 4), to("g", 2, 1)],
        ["SENT", "LIMIT_PER_RECIPIENT", "LIMIT_TOTAL"]
    );
    minutes_pass(23 * 60);
    assert_eq!([to("h", 2, 1), to("i", 3, 1)], ["SENT", "LIMIT_TOTAL"]);

    let admissions = || world.ask::<i64>("inbox", "SELECT count(*) FROM admission");
    minutes_pass(120);
    wait("old admissions are deleted", || admissions() == Some(1));
    agent.stop();
    world.configure("");
    let _agent = world.start();
    assert_eq!((to("j", 2, 1).as_str(), admissions()), ("SENT", Some(0)));
}

#[test]
fn records_for_different_days_are_no_repeats_even_if_they_are_sent_together() {
    let world = World::with("[limits]\nsame_text = '1d'");
    let _agent = world.start();
    let now_ms = world.now_ms();
    let days_ago = |days: i64| (now_ms - days * DAY_MS).to_string();
    let reminder = |key, days| {
        outcome(
            &world,
            key,
            &[
                ("recipient", "'store-1'"),
                ("created_at_ms", &days_ago(9)),
                ("not_before_ms", &days_ago(days)),
            ],
        )
    };
    assert_eq!(
        [
            reminder("monday", 2),
            reminder("tuesday", 1),
            reminder("tuesday again", 1)
        ],
        ["SENT", "SENT", "LIMIT_SAME_TEXT"]
    );
}

#[test]
fn a_retry_counts_once_and_a_resend_is_no_repeat() {
    let world = World::with("[limits]\nsame_text = '10m'\ntotal = '2/d'");
    let _agent = world.start();
    world.faults(&["reset"]);
    let id = world.insert("key");
    world.ends(&id, "ERROR", 1);
    world.faults(&[]);
    world.outwait_requests();
    assert_eq!(
        world
            .command(&["settle", &id, "--not-sent", "--note", "asked"])
            .code,
        0
    );
    world.ends(&id, "SENT", 2);
    let copy = |key, id| outcome(&world, key, &[("message_id", id)]);
    assert_eq!(
        outcome(&world, "own#resend", &[]),
        "LIMIT_SAME_TEXT",
        "an application's key is no copy"
    );
    assert_eq!(
        [
            copy("key#resend", "'ow-r1'"),
            copy("other#resend", "'ow-r2'")
        ],
        ["SENT", "LIMIT_TOTAL"]
    );
}

#[test]
fn a_bulk_release_overrides_one_limit_and_leaves_other_holds() {
    let world = World::with("[limits]\nsame_text = '10m'\ntotal = '1/d'");
    let _agent = world.start();
    assert_eq!(
        [
            outcome(&world, "first", &[]),
            outcome(&world, "repeat", &[])
        ],
        ["SENT", "LIMIT_SAME_TEXT"]
    );
    for recipient in ["01000000002", "01000000003"] {
        assert_eq!(
            outcome(
                &world,
                recipient,
                &[("recipient", &format!("'{recipient}'"))]
            ),
            "LIMIT_TOTAL"
        );
    }
    assert_eq!(
        world
            .command(&["release", "--over-limit", "total", "--to", "0002"])
            .code,
        64
    );
    assert!(
        world
            .command(&["release", "--over-limit", "total", "--dry-run"])
            .out
            .contains("2 messages")
    );
    let mut api = UnixStream::connect(world.path("socket")).expect("the agent listens");
    api.write_all(
        b"POST /v1/limits/total/release HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n",
    )
    .expect("sent");
    let mut response = String::new();
    api.read_to_string(&mut response).expect("a response");
    assert!(response.contains("\"changed\":2"), "{response}");
    wait("both are sent", || {
        (world.count("SENT"), world.count("HELD")) == (3, 1)
    });
}

#[test]
fn same_text_compares_the_rendered_text() {
    let world = World::with(
        "[[destination]]\nname = 'sms'\ntype = 'bizppurio'\nurl = 'http://VENDOR'\naccount = 'a'\npassword = 'file:password'
         from = '0212345678'\n[[template]]\nname = 'hello'\ntext = 'Hello #{name}'\n[limits]\nsame_text = '10m'",
    );
    let _agent = world.start();
    for (key, payload, expected) in [
        (
            "a",
            r#"'{"template": "hello", "variables": {"name": "Kim", "run": 1}}'"#,
            "SENT",
        ),
        (
            "b",
            r#"'{"template": "hello", "variables": {"name": "Kim", "run": 2}}'"#,
            "LIMIT_SAME_TEXT",
        ),
        ("c", r#"'{"text": "Hello Kim"}'"#, "LIMIT_SAME_TEXT"),
        (
            "d",
            r#"'{"template": "hello", "variables": {"name": "Lee"}}'"#,
            "SENT",
        ),
    ] {
        assert_eq!(
            outcome(
                &world,
                key,
                &[("destination", "'sms'"), ("payload", payload)]
            ),
            expected,
            "{key}"
        );
    }
}

#[test]
fn releasing_a_quota_does_not_send_the_repeats_that_it_held() {
    let world = World::with("[limits]\nsame_text = '10m'\ntotal = '1/d'");
    let _agent = world.start();
    assert_eq!(outcome(&world, "first", &[]), "SENT");
    for key in ["a", "b", "c"] {
        assert_eq!(
            outcome(&world, key, &[("payload", r#"'{"n":1}'"#)]),
            "LIMIT_TOTAL"
        );
    }
    for (limit, sent, held) in [("total", 2, 2), ("same_text", 4, 0)] {
        assert_eq!(world.command(&["release", "--over-limit", limit]).code, 0);
        wait(limit, || {
            (world.count("SENT"), world.count("HELD")) == (sent, held)
        });
    }
}
