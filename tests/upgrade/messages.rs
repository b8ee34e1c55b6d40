//! What the upgrade means for messages of 0.1.0: forgotten doubt, fingerprints, keys that are not
//! UTF-8, and opt-outs.

use std::collections::BTreeSet;

use crate::fixture::{
    self, UNFINISHED_IN_DOUBT, UNSENT, WIPED, assert_requests, wait_for_status, wait_until_idle,
};
use crate::inspect::{execute, query};
use crate::release::Release::Current;
use crate::support::wait;

#[test]
fn unfinished_messages_in_doubt_become_error_until_a_person_settles_them() {
    let world = fixture::world();
    // Without the key header, 0.1.0 would now send duplicates.
    world.configure("");
    let _agent = Current.start(&world);
    wait_until_idle(&world);
    for id in UNFINISHED_IN_DOUBT {
        world.ends(id, "ERROR", 0);
    }
    world.ends("settled-not-sent", "SENT", 1);
    Current.run(
        &world,
        &[
            "settle",
            "doubt-held",
            "--not-sent",
            "--note",
            "not in the list",
        ],
    );
    world.ends("doubt-held", "SENT", 1);
}

#[test]
fn a_command_before_the_first_start_cannot_clear_doubt() {
    for command in [
        ["release", "doubt-held"],
        ["cancel", "doubt-parked"],
        ["hold", "doubt-pending"],
    ] {
        let world = fixture::world();
        println!("{}", world.command(&command).text());
        fixture::assert_upgrade_completes(&world);
    }
}

#[test]
fn finished_messages_in_doubt_keep_their_status_and_show_the_doubt() {
    let world = fixture::world();
    fixture::assert_upgrade_completes(&world);
    for status in ["failed", "skipped", "expired", "cancelled"] {
        for (id, in_doubt) in [
            (format!("doubt-{status}"), true),
            (status.to_owned(), false),
        ] {
            let shown = Current.run(&world, &["show", &id]);
            assert_eq!(shown.contains("may have been sent"), in_doubt, "{shown}");
        }
    }
    assert!(
        !Current
            .run(&world, &["show", "doubt-sent"])
            .contains("may have been sent")
    );
}

/// Pins fingerprint version 3: a changed rule would hold a repeat, and an ignored fingerprint would
/// absorb other content.
#[test]
fn wiped_events_are_absorbed_and_other_content_is_held() {
    let world = fixture::world();
    let (inbox, outbox, events) = (
        world.database("inbox"),
        world.database("outbox"),
        fixture::text("events.sql"),
    );
    let insert = |sql: &str| {
        execute(&outbox, sql);
        wait_until_idle(&world);
        query(
            &inbox,
            "SELECT dedup_key FROM inbox WHERE dedup_key GLOB 'wiped-*' AND status = 'HELD'",
        )
    };
    let agent = Current.start(&world);
    assert_eq!(insert(&events), "");
    assert_eq!(
        insert(
            &events
                .replace("'01000000001'", "'+82 10 0000 0001'")
                .replace("'{}'", "'{ }'")
        ),
        ""
    );
    execute(&outbox, "DELETE FROM outbox WHERE dedup_key GLOB 'wiped-*'");
    assert_eq!(insert(&events), "");
    assert_eq!(
        insert(&events.replace("'K'", "'OTHER'")).lines().count(),
        WIPED
    );
    agent.stop();
    assert_requests(&world, UNSENT);
}

/// Release 0.1.0 sent this message, but lost its key and left its row PUBLISHED.
fn assert_key_is_recovered(outbox: &str, id: &str) {
    const KEY: &str = "CAST(x'c1d6b9ae3a31' AS TEXT)";
    let world = fixture::world();
    let agent = Current.start(&world);
    let outbox = &world.path(outbox);
    wait_for_status(outbox, id, "SENT");
    // As after restoring an older outbox: the row is gone, and the application repeats the event.
    execute(
            outbox,
            &format!(
                "DELETE FROM outbox WHERE dedup_key = {KEY};
                 INSERT INTO outbox (dedup_key, kind, recipient, payload) VALUES ({KEY}, '{id}', '01000000001', '{{}}')"
            ),
        );
    wait_until_idle(&world);
    assert_eq!(
        query(
            &world.database("inbox"),
            &format!("SELECT message_id FROM inbox WHERE kind = '{id}'")
        ),
        id
    );
    wait_for_status(outbox, id, "SENT");
    agent.stop();
    assert_requests(&world, UNSENT);
}

#[test]
fn a_key_that_is_not_utf8_gets_its_status_and_is_recognised_again() {
    assert_key_is_recovered("state/outbox/outbox.db", "ow-not-utf8");
}

#[test]
fn a_key_that_is_not_utf8_is_recovered_if_the_application_chose_the_message_id() {
    assert_key_is_recovered("shop.db", "shop-not-utf8");
}

#[test]
fn opt_outs_still_apply() {
    let world = fixture::world();
    let _agent = Current.start(&world);
    world.ends(
        &world.insert_with("all", &[("recipient", "'01000000002'")]),
        "SKIPPED",
        0,
    );
    let recipient = ("recipient", "'01000000003'");
    world.ends(
        &world.insert_with("advert", &[recipient, ("class", "'ADVERTISING'")]),
        "SKIPPED",
        0,
    );
    world.ends(&world.insert_with("order", &[recipient]), "SENT", 1);
}

#[test]
fn the_ledger_balances_after_the_upgrade() {
    let world = fixture::world();
    let _agent = Current.start(&world);
    wait_until_idle(&world);
    let mut reports = BTreeSet::new();
    wait("`check --ledger` finds nothing missing", || {
        let check = world.command(&["check", "--ledger"]);
        if reports.insert(check.text()) {
            println!("{}", check.text());
        }
        check.code == 0
    });
}
