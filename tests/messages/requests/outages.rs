//! Downtime, unreadable files, crashes and restores.

use std::fs;

use super::{HOUR, Shop, cancel};
use crate::support::wait;

/// A stopped agent that has ingested `a` and `b`, due in one and two hours.
fn booked() -> Shop {
    let shop = Shop::new();
    shop.commit(&[&shop.book("a", 1), &shop.book("b", 2)]);
    let agent = shop.world.start();
    shop.wait_for("b", "PUBLISHED");
    agent.stop();
    shop
}

fn wait_until_blocked(shop: &Shop) {
    wait("both wait", || {
        shop.world
            .ask("inbox", "SELECT count(*) FROM inbox WHERE behind = 4")
            == Some(2)
    });
}

#[test]
fn a_backlog_of_requests_is_applied_before_anything_goes_out_after_downtime() {
    let shop = booked();
    shop.commit(&[&shop.book("unscheduled", 0)]);
    shop.run(&["resume"]); // ingests without sending
    let backlog: Vec<_> = (0..1_000).map(|nth| cancel(&nth.to_string())).collect();
    shop.commit(&[&backlog.join(";"), &cancel("a"), &cancel("unscheduled")]);
    shop.world.skip(3 * HOUR);
    let _agent = shop.world.start();
    shop.wait_for("b", "SENT");
    assert!(shop.results().ends_with("UNKNOWN_KEY APPLIED APPLIED"));
    assert_eq!(shop.sent(), 1);
}

#[test]
fn scheduled_messages_wait_while_the_file_is_locked() {
    let shop = booked();
    let _agent = shop.world.start();
    let application = shop.open();
    application
        .execute_batch(&format!("PRAGMA locking_mode = EXCLUSIVE; {}", cancel("a")))
        .expect("committed");
    shop.world.skip(3 * HOUR);
    wait_until_blocked(&shop);
    drop(application);
    shop.wait_for("b", "SENT");
    assert_eq!((shop.results().as_str(), shop.sent()), ("APPLIED", 1));
}

#[test]
fn only_scheduled_messages_wait_for_a_missing_file_and_only_until_its_source_is_removed() {
    let shop = booked();
    shop.commit(&[&shop.book("unscheduled", 0)]);
    shop.run(&["resume"]);
    fs::remove_file(shop.world.path("shop.db")).expect("removed");
    shop.world.skip(3 * HOUR);
    let _agent = shop.world.start();
    wait_until_blocked(&shop);
    wait("the unscheduled one is sent", || shop.sent() == 1);
    assert!(shop.run(&["show", "a"]).contains("the outbox of shop"));
    shop.run(&["hold", "a"]);
    shop.run(&["source", "remove", "shop"]);
    shop.run(&["release", "a"]);
    wait("all are sent", || shop.sent() == 3);
}

#[test]
fn a_crash_before_writing_back_changes_no_answer() {
    let shop = booked();
    // Applied again, the first would be refused.
    shop.commit(&[&shop.reschedule("a", 3), &cancel("a")]);
    shop.world.dies_at("relay-before-answers");
    assert_eq!(shop.query("SELECT count(result) FROM outbox_request"), "0");
    let _agent = shop.world.start();
    assert_eq!(shop.results(), "APPLIED APPLIED");
}

#[test]
#[expect(
    clippy::disallowed_methods,
    reason = "copies the file as an administrator would"
)]
fn a_restored_application_file_replays_nothing() {
    let shop = booked();
    let (file, copy) = (shop.world.path("shop.db"), shop.world.path("copy.db"));
    shop.commit(&[&shop.reschedule("a", 3)]);
    fs::copy(&file, &copy).expect("copied");
    shop.commit(&[&shop.reschedule("a", 5)]);
    let agent = shop.world.start();
    shop.results();
    agent.stop();
    fs::rename(&copy, &file).expect("restored");
    shop.commit(&[&cancel("b")]); // reuses the row id of the lost request
    let _agent = shop.world.start();
    assert_eq!(
        (shop.results().as_str(), shop.due_ms("a")),
        ("APPLIED APPLIED", Some(shop.hour(5)))
    );
    shop.wait_for("b", "CANCELLED");
}

#[test]
fn a_restored_inbox_revives_neither_a_message_nor_an_old_time() {
    let shop = booked();
    let backup = shop.world.path("backup").display().to_string();
    shop.commit(&[&shop.book("c", 1), &shop.book("d", 1)]);
    shop.run(&["backup", &backup]);
    let agent = shop.world.start();
    shop.commit(&[&cancel("a"), &shop.reschedule("b", 5)]);
    shop.results();
    agent.kill();
    shop.world.lose_disk();
    shop.run(&["restore", &backup]);
    shop.run(&["adopt"]);
    let _agent = shop.world.start();
    shop.run(&["cancel", "d"]);
    shop.commit(&[&cancel("c"), &cancel("c"), &cancel("d")]);
    assert_eq!(
        shop.results(),
        "APPLIED APPLIED TOO_LATE TOO_LATE TOO_LATE",
        "c and d may have been sent before the restore"
    );
    for command in ["resend", "release"] {
        let refused = shop.world.command(&[command, "c"]).text();
        assert!(refused.contains("may have been sent"), "{refused}");
    }
    shop.run(&["release", "--all", "--yes"]);
    assert_eq!(
        (shop.world.count("CANCELLED"), shop.due_ms("b")),
        (3, Some(shop.hour(5)))
    );
}

#[test]
fn a_restore_keeps_late_cancellations_and_held_corrections() {
    let shop = Shop::new();
    let other_content = |key| shop.book(key, 1).replace("'K'", "'OTHER'");
    let backup = shop.world.path("backup").display().to_string();
    shop.world.faults(&["once,status=500"]);
    let agent = shop.world.start();
    shop.commit(&[
        &shop.book("unknown", 0),
        &shop.book("both", 1),
        &other_content("both"),
        &shop.book("replaced", 1),
    ]);
    shop.wait_for("unknown", "ERROR");
    shop.run(&["backup", &backup]);
    shop.commit(&[
        &cancel("unknown"),
        &cancel("both"),
        &cancel("replaced"),
        &other_content("replaced"),
    ]);
    assert_eq!(shop.results(), "TOO_LATE APPLIED APPLIED");
    wait("the replacement is ingested", || {
        shop.query("SELECT count(*) FROM outbox_conflict") == "0"
    });
    agent.stop();

    shop.run(&["restore", &backup]);
    shop.run(&["adopt"]);
    let refused = shop
        .world
        .command(&["settle", "unknown", "--not-sent", "--note", "asked"]);
    assert!(
        refused.code == 1 && refused.text().contains("cancelled"),
        "{}",
        refused.text()
    );
    let held = shop.world.ask(
        "inbox",
        "SELECT group_concat(substr(dedup_key, 1, 9)) FROM inbox WHERE status = 'HELD'",
    );
    assert_eq!(held, Some("replaced#".to_owned()));
    shop.run(&["check", "--ledger"]);
}

#[test]
fn a_directory_of_dated_backups_is_not_a_backup() {
    let shop = Shop::new();
    let parent = shop.world.path("backups").display().to_string();
    shop.run(&["backup", &parent, "--keep", "2"]);
    let refused = shop.world.command(&["restore", &parent]);
    assert!(
        refused.code == 66 && refused.text().contains("dated backups"),
        "{}",
        refused.text()
    );
}
