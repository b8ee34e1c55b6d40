//! A payload's `region` or `country` is part of the recipient, wherever recipients are compared.

use super::{SMS, WEBHOOK, edit, insert, report, send, settings, world};
use crate::support::{World, wait};

const ABROAD: &str = "+12025550123";

fn insert_abroad(world: &World, key: &str) -> String {
    let payload = r#"'{"text":"a","region":"US"}'"#;
    world.insert_with(
        key,
        &[
            ("destination", "'biz'"),
            ("recipient", "'2025550123'"),
            ("payload", payload),
        ],
    )
}

#[test]
fn opt_outs_searches_and_erasure_use_the_region_of_the_payload() {
    for is_erased in [false, true] {
        let world = world(WEBHOOK);
        world.set_time_of_day(12);
        let _agent = world.start();
        let id = insert_abroad(&world, "first");
        world.ends(&id, "SENT", 1);
        assert!(
            world
                .command(&["queue", "--to", ABROAD, "--json"])
                .out
                .contains(&id)
        );
        if is_erased {
            world.exits(0, &["erase", "--to", ABROAD, "--yes"]);
            assert_eq!(
                world.ask("inbox", "SELECT recipient = '' FROM inbox"),
                Some(true)
            );
        }
        report(&world, &id, 6626);
        let next = world.insert_with(
            "next",
            &[
                ("class", "'ADVERTISING'"),
                ("recipient", &format!("'{ABROAD}'")),
            ],
        );
        world.ends(&next, "SKIPPED", 0);
        wait("it is listed", || {
            world.ask("outbox", "SELECT count(*) FROM suppress") == Some(1)
        });
    }
}

#[test]
fn naming_the_origin_does_not_evade_same_text() {
    let world = World::with(&format!(
        "{}\n[limits]\nsame_text = '10m'",
        settings("'off'")
    ));
    let _agent = world.start();
    let native = r#"{"type":"sms","content":{"sms":{"message":"a"}}}"#;
    for (payload, origin) in [(SMS, r#"{"region":"KR","#), (native, r#"{"country":"82","#)] {
        send(&world, payload, payload);
        world.ends(
            &insert(&world, origin, &payload.replacen('{', origin, 1)),
            "HELD",
            0,
        );
    }
}

#[test]
fn a_test_system_checks_the_number_that_is_dialled() {
    for (allowed, status, requests) in [(ABROAD, "SENT", 1), ("2025550123", "SKIPPED", 0)] {
        let world = world(WEBHOOK);
        let text = std::fs::read_to_string(world.path("onceward.toml")).expect("readable");
        let staging =
            format!("[agent]\nenvironment = 'staging'\nallowed_recipients = ['{allowed}']");
        world.write("onceward.toml", &text.replace("[agent]", &staging));
        let _agent = world.start();
        world.ends(&insert_abroad(&world, "a"), status, requests);
    }
}

#[test]
fn a_number_keeps_its_country_after_a_change_of_region() {
    let world = World::with(&format!(
        "{}\n{}",
        settings(WEBHOOK),
        "[[template]]\nname = 'old'\ntext = 'a'"
    ));
    std::fs::write(world.path("password"), super::SECRET).expect("written");
    edit(
        &world,
        "[agent]",
        "[agent]\nregion = 'US'\ntimezone = 'Asia/Tokyo'",
    );
    // Both the US and Germany have this number. Only Germany has the other.
    let [both, german] = ["'3022345678'", "'015112345678'"];
    let insert_for = |key, to, payload: &str| {
        world.insert_with(
            key,
            &[
                ("destination", "'biz'"),
                ("recipient", to),
                ("payload", &format!("'{payload}'")),
            ],
        )
    };
    let agent = world.start();
    let undelivered = insert_for("undelivered", both, SMS);
    world.ends(&undelivered, "SENT", 1);
    report(&world, &undelivered, 4410);
    world.exits(0, &["pause"]);
    insert_for("held", both, SMS);
    insert_for("unrendered", both, r#"{"template":"new"}"#);
    insert_for("invalid", german, SMS);
    wait("two are parked", || world.count("PARKED") == 2);
    world.exits(0, &["hold", "held"]);
    agent.stop();

    edit(&world, "'US'", "'DE'");
    edit(&world, "'old'", "'new'");
    let _agent = world.start();
    for command in [
        &["release", "held", "unrendered", "invalid"][..],
        &["resend", "undelivered"],
        &["resume"],
    ] {
        world.exits(0, command);
    }
    wait("all are sent", || world.count("SENT") == 5);
    let sql = "SELECT dedup_key, ifnull(rendered_payload ->> 'region', recipient) FROM inbox WHERE id > 1 ORDER BY id";
    assert_eq!(
        world.rows("inbox", sql),
        "held|US\nunrendered|US\ninvalid|DE\nundelivered#resend|+13022345678"
    );
}
