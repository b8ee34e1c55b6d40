//! An Alimtalk that is lost to an empty balance, together with its fallback text.

use std::time::Duration;

use serde_json::json;

use super::{SMS, SOLAPI, WEBHOOK, post, report, result, send, world};
use crate::http_destination::non_answers::on_terminal;
use crate::support::{World, wait};

const ALIMTALK: &str = r#"{"alimtalk": {"template": "READY", "text": "Ready"}, "text": "Ready"}"#;

fn fail_on_kakao(world: &World, id: &str, code: u16) {
    post(
        world,
        &json!({"MSGID": id, "REFKEY": id, "MEDIA": "KAT", "RESULT": code}),
    );
}

fn attention(world: &World) -> String {
    world.rows(
        "inbox",
        "SELECT dedup_key FROM v_attention WHERE problem = 'UNDELIVERED' ORDER BY 1",
    )
}

fn copies(world: &World) -> String {
    world.rows(
        "inbox",
        "SELECT parent FROM inbox WHERE role = 'COPY' ORDER BY 1",
    )
}

#[test]
fn it_needs_attention_at_once_until_its_fallback_is_reported() {
    let world = world(WEBHOOK);
    // The view of an earlier release knows nothing of such messages.
    let earlier = "DROP VIEW troubled_message; CREATE VIEW troubled_message AS SELECT 0 AS id, '' AS problem, 0 AS updated_at_ms";
    world.open("inbox").execute_batch(earlier).unwrap();
    let agent = world.start();
    let ids = ["a", "b", "kakao"].map(|key| send(&world, key, ALIMTALK));
    wait("the outbox is told", || world.told(&ids[2]) == "SENT");
    let for_programs = || {
        [
            world.rows("inbox", "SELECT * FROM event"),
            world.rows("outbox", "SELECT * FROM outbox"),
        ]
    };
    let before = for_programs();

    for (id, code) in ids.iter().zip([9070, 9071, 7436]) {
        fail_on_kakao(&world, id, code);
    }
    assert_eq!(attention(&world), "a\nb");

    // A script cannot resend them, so its cleanup must not hide them.
    assert!(
        world
            .exits(0, &["handled", "--undelivered"])
            .contains("skipped")
    );
    world.exits(0, &["handled", "--all"]);
    assert_eq!(attention(&world), "a\nb");

    assert!(
        world
            .exits(0, &["queue", "--trouble", "--undelivered"])
            .contains(&ids[0])
    );
    assert!(
        world
            .command(&["show", "a"])
            .unwrapped()
            .contains("on a terminal")
    );
    world.hurry("the alert names the way", || {
        agent.log().contains("on a terminal, without --yes")
    });
    assert_eq!(result(&world, &ids[0]), "SENT");
    assert_eq!(for_programs(), before);

    report(&world, &ids[0], 4100);
    report(&world, &ids[1], 4999); // unlisted, so the fallback may have arrived
    assert_eq!(attention(&world), "");
    on_terminal(&world, &["resend", "a", "b", "kakao"], "y");
    assert_eq!(copies(&world), "");
}

#[test]
fn only_a_persons_answer_resends_it_and_that_waives_nothing_else() {
    let world = world(WEBHOOK);
    let _agent = world.start();
    let ids = ["a", "b", "cancelled", "handled"]
        .map(|key| send(&world, key, &ALIMTALK.replace("Ready", key)));
    world.exits(0, &["pause"]);
    for id in &ids {
        fail_on_kakao(&world, id, 9070);
    }
    world.exits(1, &["cancel", "cancelled"]);
    world.exits(0, &["handled", "handled"]);

    for (code, selection) in [(1, "a"), (0, "--undelivered")] {
        assert!(
            world
                .exits(code, &["resend", selection])
                .contains("on a terminal")
        );
        on_terminal(&world, &["resend", selection, "--yes"], "y");
        on_terminal(&world, &["resend", selection], "n");
    }
    on_terminal(&world, &["resend", "cancelled"], "y");
    assert_eq!(copies(&world), "");

    let asked = on_terminal(&world, &["resend", "--undelivered"], "y");
    assert!(
        asked.contains("For 2 messages") && asked.contains("infers"),
        "{asked}"
    );
    assert_eq!(copies(&world), "a\nb");
    report(&world, &ids[0], 4100);
    assert_eq!(world.count("CANCELLED"), 1);

    world.skip(Duration::from_secs(3 * 86_400));
    world.hurry("three days have passed", || {
        result(&world, &ids[3]) == "SENT UNDELIVERED"
    });
    world.exits(1, &["resend", "handled", "--yes"]);
    on_terminal(&world, &["resend", "handled"], "y");
    assert_eq!(copies(&world), "a\nb\nhandled");
}

#[test]
fn solapi_loses_it_in_the_same_way() {
    let world = World::with(&format!(
        "{SOLAPI}\nkakao_channel = 'shop'\nreports = {{ poll = '1s' }}"
    ));
    world.faults(&["report=9070"]);
    let id = world.insert_with(
        "a",
        &[
            ("destination", "'sol'"),
            ("payload", &format!("'{ALIMTALK}'")),
        ],
    );
    let _agent = world.start();

    world.hurry("it needs attention", || attention(&world) == "a");
    assert_eq!(result(&world, &id), "SENT");
    on_terminal(&world, &["resend", "a"], "y");
    assert_eq!(copies(&world), "a");
}

#[test]
fn a_delivered_fallback_needs_no_corrected_number() {
    let world = world(WEBHOOK);
    let _agent = world.start();
    let id = send(&world, "a", ALIMTALK);
    fail_on_kakao(&world, &id, 7308);
    report(&world, &id, 4100);

    let shown = world.command(&["show", "a"]).unwrapped();
    assert!(
        shown.contains("It was delivered") && !shown.contains("To correct it"),
        "{shown}"
    );
}

#[test]
fn an_unclear_report_after_the_answer_stops_the_copy() {
    let world = world(WEBHOOK);
    let _agent = world.start();
    let id = send(&world, "a", ALIMTALK);
    world.exits(0, &["pause"]);
    fail_on_kakao(&world, &id, 9070);
    let listed = world.exits(0, &["queue", "--trouble"]);
    assert!(listed.contains("probably not delivered"), "{listed}");

    on_terminal(&world, &["resend", "a"], "y");
    report(&world, &id, 4999);
    world.exits(0, &["resume"]);
    world.hurry("the copy is cancelled", || world.count("CANCELLED") == 1);
    assert_eq!(world.vendor.ledger().totals().arrived, 1);
}

#[test]
fn the_loss_does_not_write_the_applications_row_again() {
    let world = world(WEBHOOK);
    let trigger = "CREATE TABLE told (dedup_key);
        CREATE TRIGGER tell AFTER UPDATE OF status ON outbox WHEN new.status = 'SENT' AND new.reason IS NULL
        BEGIN INSERT INTO told VALUES (new.dedup_key); END";
    world.open("outbox").execute_batch(trigger).unwrap();
    let _agent = world.start();

    // The row of a key with `#` is written by another statement.
    let ids = ["a", "b#1"].map(|key| send(&world, key, ALIMTALK));
    wait("the outbox is told", || world.told(&ids[1]) == "SENT");
    for id in &ids {
        fail_on_kakao(&world, id, 9070);
    }

    let last = world.rows("inbox", "SELECT max(change) FROM inbox");
    wait("the cursor has passed the losses", || {
        world.rows("outbox", "SELECT value FROM outbox_meta WHERE key = 'told'") == last
    });
    assert_eq!(
        world.rows("outbox", "SELECT * FROM told ORDER BY 1"),
        "a\nb#1"
    );

    world.exits(0, &["erase", "--to", "01000000001", "--yes"]);
    wait("the rows are wiped", || {
        world.rows("outbox", "SELECT count(*) FROM outbox WHERE recipient = ''") == "2"
    });
}

#[test]
fn a_script_is_not_advised_to_name_it() {
    let world = world(WEBHOOK);
    let _agent = world.start();
    let ids = ["a", "handled", "copied"].map(|key| send(&world, key, ALIMTALK));
    let text = send(&world, "text", SMS);
    fail_on_kakao(&world, &ids[2], 7315);
    report(&world, &ids[2], 4401);
    world.exits(0, &["resend", "copied"]);
    wait("the copy is sent", || world.count("SENT") == 5);

    let copy = world.rows("inbox", "SELECT message_id FROM inbox WHERE role = 'COPY'");
    for id in [&ids[0], &ids[1], &copy] {
        fail_on_kakao(&world, id, 9070);
    }
    world.exits(0, &["handled", "handled"]);

    let said = world.exits(0, &["resend", "--undelivered"]);
    assert!(said.contains("the loss of 3 of those"), "{said}");
    assert!(!said.contains("name it"), "{said}");
    world.exits(1, &["resend", &ids[0]]);

    // The advice stays for a message that its ID does send.
    report(&world, &text, 4401);
    world.exits(0, &["cancel", "--all", "--key", "text"]);
    let said = world.exits(0, &["resend", "--undelivered"]);
    assert!(said.contains("name its ID"), "{said}");
}

#[test]
fn a_bulk_cancellation_makes_a_script_skip_it_even_after_three_days() {
    let world = world(WEBHOOK);
    let _agent = world.start();
    let id = send(&world, "a", ALIMTALK);
    fail_on_kakao(&world, &id, 9070);
    world.exits(0, &["cancel", "--all", "--kind", "K"]);

    world.skip(Duration::from_secs(3 * 86_400));
    world.hurry("three days have passed", || {
        result(&world, &id) == "SENT UNDELIVERED"
    });
    let said = world.exits(0, &["resend", "--undelivered"]);
    assert!(said.contains("matched a bulk cancellation"), "{said}");

    on_terminal(&world, &["resend", "--undelivered"], "y");
    assert_eq!(copies(&world), "");
    on_terminal(&world, &["resend", "a"], "y");
    assert_eq!(copies(&world), "a");
}

#[test]
fn a_fallback_has_three_days_for_its_report_and_then_no_failure_is_claimed() {
    let world = world(WEBHOOK);
    let agent = world.start();
    let ids = ["late", "silent", "text"].map(|key| send(&world, key, ALIMTALK));
    for id in &ids[..2] {
        fail_on_kakao(&world, id, 7319);
    }
    let problems = || world.rows("inbox", "SELECT dedup_key, problem FROM v_attention");

    world.skip(Duration::from_secs(53 * 3_600));
    world.hurry("an ordinary report is overdue", || !problems().is_empty());
    assert_eq!(problems(), "text|NO_RESULT");
    report(&world, &ids[0], 6642);
    assert_eq!(result(&world, &ids[0]), "SENT DELIVERED");

    const NONE_CAME: &str = "no report of the fallback came";
    let reason = |database, table| {
        world.rows(
            database,
            &format!("SELECT reason FROM {table} WHERE dedup_key = 'silent'"),
        )
    };
    world.skip(Duration::from_secs(20 * 3_600));
    world.hurry("the wait ends", || {
        reason("outbox", "outbox").contains(NONE_CAME)
    });
    assert!(reason("inbox", "v_record").contains(NONE_CAME));
    assert!(
        world
            .command(&["show", "silent"])
            .unwrapped()
            .contains(NONE_CAME)
    );

    world.hurry("the alert says so", || {
        agent.log().contains("may still have arrived")
    });

    report(&world, &ids[1], 4401);
    wait("the report replaces that", || {
        reason("outbox", "outbox").contains("has reported")
    });
}
