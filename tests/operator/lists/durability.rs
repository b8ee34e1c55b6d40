//! Whatever happens between two uploads, the second one repeats no message.

use std::time::Duration;

use serde_json::Value;

use super::{
    clinic, clinic_on_26_december_2035, codes, edit_settings, json, patients, says, send, upload,
    wait_until_sent,
};
use crate::support::World;

/// With the first three patients sent, and the agent stopped.
fn after_first_upload() -> World {
    let world = clinic("");
    let agent = world.start();
    send(&world, &patients(0..3), &[]);
    wait_until_sent(&world, 3);
    agent.stop();
    world
}

fn lose(world: &World, database: &str) {
    std::fs::remove_dir_all(world.path(&format!("state/{database}"))).expect("removed");
    for command in ["init", "adopt"] {
        says(&world.command(&[command]), 0, "");
    }
}

#[test]
fn an_upload_continues_after_a_crash() {
    let (world, csv) = (clinic(""), patients(0..210));
    let mut agent = world.start_with(&[("KILL_AT", "list-after-chunk")]);
    says(
        &upload(&world, &csv, &["--yes", "--at", "2h"]),
        69,
        "did not respond",
    );
    agent.wait_for_end();
    says(
        &upload(&world, &csv, &["--yes", "--at", "2h"]),
        0,
        "200 already queued, 10 new",
    );
    assert_eq!(
        world.ask(
            "outbox",
            "SELECT count(*) FROM outbox GROUP BY not_before_ms"
        ),
        Some(210)
    );
}

#[test]
fn either_database_is_enough() {
    for database in ["inbox", "outbox"] {
        let world = after_first_upload();
        lose(&world, database);
        says(
            &upload(&world, &patients(0..4), &["--yes"]),
            0,
            "3 already sent, 1 new",
        );
    }
}

#[test]
fn only_a_backup_without_the_batchs_secret_closes_it() {
    let world = clinic("");
    let folder = |name: &str| world.path(name).display().to_string();
    for (name, count) in [("none", 1), ("some", 2), ("all", 2)] {
        says(&world.command(&["backup", &folder(name)]), 0, "");
        send(&world, &patients(0..count), &[]);
    }
    for (name, code, text) in [
        ("none", 1, "history is missing"),
        ("some", 0, "1 on hold, 2 new"),
        ("all", 0, "2 on hold, 1 new"),
    ] {
        lose_databases(&world);
        says(&world.command(&["restore", &folder(name)]), 0, "");
        says(&world.command(&["adopt"]), 0, "");
        says(&upload(&world, &patients(0..3), &["--yes"]), code, text);
    }
    assert_eq!(
        codes(&send(&world, &patients(0..4), &[])["warnings"]),
        ["RESTORED"]
    );
    world.exits(0, &["adopt", "--accounted", "--yes"]);
    assert!(codes(&send(&world, &patients(0..5), &[])["warnings"]).is_empty());
}

#[test]
fn a_restore_over_intact_files_keeps_the_batch_open() {
    let world = clinic("");
    let backup = back_up(&world, "backup");
    send(&world, &patients(0..2), &[]);
    for command in [&["restore", &backup][..], &["adopt"]] {
        says(&world.command(command), 0, "");
    }
    says(
        &upload(&world, &patients(0..3), &["--yes"]),
        0,
        "2 on hold, 1 new",
    );
}

/// The witness directory stays.
fn lose_databases(world: &World) {
    for name in ["inbox", "outbox"] {
        std::fs::remove_file(world.database(name)).expect("deleted");
    }
}

fn back_up(world: &World, name: &str) -> String {
    let folder = world.path(name).display().to_string();
    says(&world.command(&["backup", &folder]), 0, "");
    folder
}

#[track_caller]
fn assert_new_rows_are_held_after_restore(world: &World, backup: &str) {
    for command in [&["restore", backup][..], &["adopt"]] {
        says(&world.command(command), 0, "");
    }
    says(
        &upload(world, &patients(0..4), &["--yes"]),
        0,
        "put on hold",
    );
    world.exits(0, &["resume"]);
    assert_eq!(world.count("PENDING"), 0);
    assert_eq!(
        world.rows(
            "inbox",
            "SELECT count(*) FROM doubt JOIN inbox ON id = message WHERE recipient GLOB '*0003'"
        ),
        "1"
    );
}

#[test]
fn a_batch_from_another_machine_holds_new_rows_and_one_with_two_secrets_is_closed() {
    let old = after_first_upload();
    let backup = back_up(&old, "backup");
    assert_new_rows_are_held_after_restore(&clinic(""), &backup);

    let with_same_name = clinic("");
    send(&with_same_name, &patients(0..1), &[]);
    for command in [
        &["restore", &backup][..],
        &["adopt"],
        &["adopt", "--accounted", "--yes"],
    ] {
        says(&with_same_name.command(command), 0, "");
        says(
            &upload(&with_same_name, &patients(0..4), &["--yes"]),
            1,
            "history is missing",
        );
    }
}

#[test]
fn a_batch_that_began_after_the_backup_is_held_on_a_new_disk() {
    let world = clinic("");
    let backup = back_up(&world, "backup");
    send(&world, &patients(0..4), &[]);
    world.lose_disk();
    assert_new_rows_are_held_after_restore(&world, &backup);
}

#[test]
fn a_batch_that_the_backup_lacks_is_held_if_it_is_uploaded_before_adopt() {
    let (old, new) = (clinic(""), clinic(""));
    says(&new.command(&["restore", &back_up(&old, "backup")]), 0, "");
    let _agent = new.start();
    assert_eq!(
        codes(&send(&new, &patients(0..3), &[])["warnings"]),
        ["RESTORED"]
    );
    says(&new.command(&["adopt"]), 0, "3 messages are on hold");
}

#[test]
#[expect(
    clippy::disallowed_methods,
    reason = "copies the file as an administrator would"
)]
fn a_backup_whose_outbox_is_from_before_the_upload_holds_new_rows() {
    let world = clinic("");
    back_up(&world, "before");
    send(&world, &patients(0..3), &[]);
    let backup = back_up(&world, "after");
    std::fs::copy(
        world.path("before/outbox.db"),
        world.path("after/outbox.db"),
    )
    .expect("copied");
    let inbox = rusqlite::Connection::open(world.path("after/inbox.db")).expect("opened");
    inbox
        .execute("DELETE FROM inbox WHERE id > 1", [])
        .expect("only one row was ingested by then");
    drop(inbox);
    lose_databases(&world);
    assert_new_rows_are_held_after_restore(&world, &backup);
}

#[test]
fn a_restore_after_an_unfinished_upload_holds_new_rows() {
    let world = clinic("");
    let mut agent = world.start_with(&[("KILL_AT", "list-after-chunk")]);
    says(
        &upload(&world, &patients(0..3), &["--yes", "--at", "2h"]),
        69,
        "did not respond",
    );
    agent.wait_for_end();
    assert_new_rows_are_held_after_restore(&world, &back_up(&world, "backup"));
}

#[test]
fn erased_and_wiped_rows_stay_known_until_the_batch_is_too_old() {
    let (world, day) = (after_first_upload(), Duration::from_secs(86_400));
    says(
        &world.command(&["erase", "--to", "010-2000-0001", "--yes"]),
        0,
        "",
    );
    says(
        &upload(&world, &patients(0..3), &["--yes"]),
        0,
        "3 already sent, 0 new",
    );
    for days in [1, 40] {
        world.skip(day * days);
        says(&world.command(&["purge"]), 0, "");
    }
    assert_eq!(
        world.ask("inbox", "SELECT count(*) FROM inbox WHERE recipient = ''"),
        Some(3)
    );
    says(
        &upload(&world, &patients(0..3), &["--yes"]),
        0,
        "3 already sent, 0 new",
    );
    world.skip(day * 400);
    says(
        &upload(&world, &patients(0..3), &["--yes"]),
        1,
        "older than",
    );
}

#[test]
fn a_changed_region_does_not_reinterpret_numbers() {
    let world = after_first_upload();
    edit_settings(
        &world,
        "[agent]",
        "[agent]\nregion = 'CN'\ntimezone = 'Asia/Tokyo'",
    );
    assert_eq!(
        codes(&send(&world, &patients(0..1), &[])["problems"]),
        ["2 REGION_CHANGED"]
    );
    says(
        &upload(
            &world,
            &patients(0..3).replace(",010", ",+82-10"),
            &["--yes"],
        ),
        0,
        "3 already sent, 0 new",
    );
}

/// Korea and Australia both have these numbers.
const NATIONAL: &str = "0491 570 ";
const AUSTRALIAN: &str = "+61 491 570 ";

fn move_to_australia(world: &World) {
    let place = "[agent]\nregion = 'AU'\ntimezone = 'Australia/Darwin'";
    edit_settings(world, "[agent]", place);
}

/// Uploads these rows as an update, and returns the report.
fn update_news(world: &World, heading: &str, rows: &[String], flags: &[&str]) -> Value {
    world.write("news.csv", &format!("{heading}\n{}\n", rows.join("\n")));
    let file = world.path("news.csv").display().to_string();
    let send = ["send", &file, "--batch", "news", "--text", "News", "--yes"];
    let update = ["--json", "--update", "--cancel-most"];
    json(&world.command(&[&send, &update[..], flags].concat()))
}

#[test]
fn a_row_that_was_sent_in_the_former_region_does_not_go_again_with_its_country_code() {
    let world = clinic("");
    let sheet =
        |start: &str, ends: &[&str]| Vec::from_iter(ends.iter().map(|end| format!("{start}{end}")));
    let agent = world.start();
    update_news(&world, "Phone", &sheet(NATIONAL, &["006", "110"]), &[]);
    wait_until_sent(&world, 2);
    agent.stop();
    update_news(
        &world,
        "Phone",
        &sheet(NATIONAL, &["006", "110", "156"]),
        &[],
    );
    move_to_australia(&world);

    // 156 has not gone, 157 is new, and the Korean 110 is another customer.
    let mut rows = sheet(AUSTRALIAN, &["006", "110", "156", "157"]);
    rows.push("+82 491 570 110".to_owned());
    let refused = update_news(&world, "Phone", &rows, &[]);
    assert_eq!(codes(&refused["problems"]), ["2 REGION_CHANGED"]);
    assert_eq!(world.ask("outbox", "SELECT count(*) FROM outbox"), Some(3));

    let _agent = world.start();
    for queued in [3, 0] {
        let report = update_news(&world, "Phone", &rows, &["--skip-invalid"]);
        assert_eq!(codes(&report["problems"]), ["2 REGION_CHANGED"]);
        assert_eq!(report["queued"], queued);
        wait_until_sent(&world, 5);
    }

    let missed = format!("Name,Phone\nP,{AUSTRALIAN}006\n");
    assert_eq!(send(&world, &missed, &[])["queued"], 1);
    wait_until_sent(&world, 6);
}

#[test]
fn a_reminder_of_the_former_region_stops_only_its_own_appointment() {
    let world = clinic_on_26_december_2035();
    let flags = ["--at-column", "When", "--before", "2d", "--skip-invalid"];
    let visit = |start: &str, day: u32| format!("{start}006,2035-12-{day} 14:30");
    let agent = world.start();
    update_news(&world, "Phone,When", &[visit(NATIONAL, 27)], &flags);
    wait_until_sent(&world, 1);
    agent.stop();
    move_to_australia(&world);

    let visits = [visit(AUSTRALIAN, 27), visit(AUSTRALIAN, 31)];
    let report = update_news(&world, "Phone,When", &visits, &flags);
    assert_eq!(codes(&report["problems"]), ["2 REGION_CHANGED"]);
    assert_eq!(report["queued"], 1);
}

/// The expected key is from Python's `hmac`. If this fails, an upgrade would send stored batches
/// again.
#[test]
fn the_stored_format_and_the_derivation_of_keys_never_change() {
    let world = clinic("");
    let definition = serde_json::json!({
        "name": "flu", "secret": "known", "source": "outbox", "host": "a", "region": "KR", "key_column": "Name",
        "created_at_ms": world.now_ms(), "revision": 2,
    });
    world
        .open("outbox")
        .execute(
            "INSERT INTO outbox_meta VALUES ('batch:flu', ?1)",
            [definition.to_string()],
        )
        .expect("stored");
    world.write(
        "state-witness/batch-92f75a33d5898073e05d74e0e7a5be53",
        "2\n",
    );
    send(&world, "Name,Phone\n0Ａ  b,010-2000-0001", &[]);
    assert_eq!(
        world.ask("outbox", "SELECT dedup_key FROM outbox"),
        Some("batch:flu:902366555d13681ce0e2-84654ac928ed".to_owned())
    );
}

#[test]
fn a_message_that_is_cancelled_after_a_restore_is_never_called_unsent() {
    let world = clinic("");
    send(&world, &patients(0..1), &[]);
    let folder = back_up(&world, "backup");
    lose_databases(&world);
    for command in [
        &["restore", &folder][..],
        &["adopt"],
        &["cancel", "--batch", "flu"],
    ] {
        says(&world.command(command), 0, "");
    }
    says(
        &upload(&world, &patients(0..1), &["--dry-run"]),
        0,
        "1 possibly sent",
    );
    says(&world.command(&["report"]), 0, "wrong vendor, day or type");
    let id: String = world
        .ask("inbox", "SELECT message_id FROM inbox")
        .expect("a message");
    for command in ["resend", "release"] {
        says(&world.command(&[command, &id]), 1, "may have been sent");
    }
}
