//! `settle --from` after a restore, with a history that has only numbers and times.

use std::time::Duration;

use jiff::Timestamp;
use serde_json::Value;

use super::has;
use super::shop::{CUSTOMER, Shop};
use crate::support::{World, side_by_side, wait};

const HOUR: Duration = Duration::from_secs(3_600);
/// A destination that can send a list.
const TEXTS: &str =
    "[[destination]]\nname = 'biz'\ntype = 'bizppurio'\nurl = 'http://VENDOR'\naccount = 'shop'
    password = 'file:password'\nfrom = '0212345678'\nreports = 'off'\n";

/// The keys for which a history with these ids and times has proposals.
fn proposed(shop: &Shop, rows: &[[&str; 2]]) -> String {
    let mut history = "refkey,phone,time,result\n".to_owned();
    for [id, time] in rows {
        history += &format!("{id},{CUSTOMER},{time},성공\n");
    }
    shop.write("home/history.csv", &history);

    let done = shop.answer("onceward settle --from history.csv --dry-run --json", "");
    let answer: Value = serde_json::from_str(&done.out).unwrap();
    let mut keys = Vec::new();
    for one in answer["matches"].as_array().unwrap() {
        if one["finding"] == "proposed" {
            let id = one["message_id"].as_str().unwrap();
            keys.push(shop.rows(
                "inbox",
                &format!("SELECT dedup_key FROM inbox WHERE message_id = '{id}'"),
            ));
        }
    }
    keys.join(" ")
}

#[test]
fn a_confirmations_row_is_not_proposed_for_its_reminder() {
    // A surviving mirror knows that the confirmation was sent.
    let cases = [
        ("/var/lib/onceward", "confirmation", "confirmation reminder"),
        ("/var/lib/onceward/inbox", "", "reminder"),
    ];
    side_by_side(cases, |(lost, for_one_row, for_two_rows)| {
        let mut shop = Shop::new();
        shop.run("onceward backup /var/backups/monday");
        shop.sell("confirmation");
        shop.remind("reminder", CUSTOMER);
        let soon_ms = shop.now_ms() + 9 * 60_000;
        shop.sql(&format!("INSERT INTO onceward_log (dedup_key, action, not_before_ms) VALUES ('reminder', 'reschedule', {soon_ms})"));
        let time = Timestamp::from_second(shop.now_ms() / 1_000)
            .unwrap()
            .to_string();
        let id = shop.vendor.ledger().order().remove(0);

        shop.stop_agent();
        shop.run(&format!(
            "rm -r {lost}\nonceward init\nonceward restore /var/backups/monday\nonceward adopt"
        ));

        let row = ["", time.as_str()];
        assert_eq!(proposed(&shop, &[row]), for_one_row);
        assert_eq!(proposed(&shop, &[row, row]), for_two_rows);
        assert_eq!(proposed(&shop, &[["", ""]]), for_two_rows);
        assert_eq!(proposed(&shop, &[row, [&id, &time]]), "reminder");

        has(
            &shop.run("onceward settle --from history.csv"),
            &["KEY SEND TIME", "reminder 20"],
        );
    });
}

/// Runs a job and uploads a list. Each has one message.
fn run_job_and_list(world: &World) {
    let line = r#"{"dedup_key": "job", "kind": "K", "recipient": "01020000001", "payload": {}}"#;
    world.exits(
        0,
        &[
            "enqueue",
            "--job",
            "shipped",
            "--overdue",
            "9h",
            "--",
            "echo",
            line,
        ],
    );

    world.write("list.csv", "phone\n010-2000-0002\n");
    let list = world.path("list.csv").display().to_string();
    world.exits(
        0,
        &[
            "send", &list, "--batch", "visits", "--text", "Hello", "--dest", "biz", "--yes",
        ],
    );
}

fn now(world: &World) -> Timestamp {
    Timestamp::from_second(world.now_ms() / 1_000).unwrap()
}

/// For each message, the rows that are proposed from a history with each number at these times.
fn rows_proposed(world: &World, times: &[Timestamp]) -> Vec<String> {
    let mut history = "phone,sent at,result\n".to_owned();
    for number in ["01020000001", "01020000002"] {
        for time in times {
            history += &format!("{number},{time},delivered\n");
        }
    }
    world.write("history.csv", &history);

    let file = world.path("history.csv").display().to_string();
    let done = world.command(&["settle", "--from", &file, "--json"]);
    let answer: Value = serde_json::from_str(&done.out).expect(&done.error);

    let mut proposals = Vec::new();
    for one in answer["matches"].as_array().unwrap() {
        assert_eq!(one["finding"], "proposed");
        assert_eq!(one["send_at_ms"], Value::Null, "the rerun's time misleads");
        let rows = [one]
            .into_iter()
            .chain(one["other_rows"].as_array().unwrap());
        proposals.push(Vec::from_iter(rows.map(|row| row["row"].as_str().unwrap())).join(" "));
    }
    proposals.sort();
    proposals
}

#[test]
fn what_a_rerun_has_created_may_have_gone_at_any_time_in_the_missing_period() {
    let world = World::with(TEXTS);
    let backup = world.path("backup").display().to_string();
    let restore_and_adopt = || {
        world.lose_disk();
        world.exits(0, &["restore", &backup]);
        let agent = world.start();
        world.exits(0, &["adopt"]);
        agent
    };

    let before_the_backup = now(&world);
    world.skip(HOUR);
    world.exits(0, &["backup", &backup]);
    world.skip(HOUR);
    let times = [before_the_backup, now(&world)];
    world.skip(HOUR);

    let agent = restore_and_adopt();
    run_job_and_list(&world);
    wait("both are held", || world.count("HELD") == 2);
    assert_eq!(rows_proposed(&world, &times), ["3", "5"]);

    // The start of the period is now unknown, and that of a later period says nothing about it.
    world.exits(0, &["adopt", "--accounted", "--yes"]);
    assert_eq!(rows_proposed(&world, &times), ["3 2", "5 4"]);

    agent.stop();
    world.skip(HOUR);
    std::fs::remove_dir_all(&backup).unwrap();
    world.exits(0, &["backup", &backup]);
    let _agent = restore_and_adopt();
    assert_eq!(rows_proposed(&world, &times), ["3 2", "5 4"]);
}

#[test]
fn no_earlier_row_is_ruled_out_if_the_period_has_no_known_start() {
    let world = World::with(TEXTS);
    let long_ago = now(&world);
    world.skip(48 * HOUR);
    world.start().stop();
    std::fs::remove_dir_all(world.path("state/inbox")).unwrap();
    world.exits(0, &["init"]);

    let _agent = world.start();
    world.exits(0, &["adopt"]);
    run_job_and_list(&world);
    wait("both are held", || world.count("HELD") == 2);
    assert_eq!(rows_proposed(&world, &[long_ago]), ["2", "3"]);
}

#[test]
fn a_jobs_confirmation_explains_its_row_although_a_rerun_has_created_it() {
    let world = World::new();
    let backup = world.path("backup").display().to_string();
    world.exits(0, &["backup", &backup]);
    world.skip(HOUR);
    let sent_at = now(&world);
    world.skip(HOUR);

    world.lose_disk();
    world.exits(0, &["restore", &backup]);
    let _agent = world.start();
    world.exits(0, &["adopt"]);

    let line = |key: &str, time: &str| {
        format!(
            r#"{{"dedup_key":"{key}","kind":"K","recipient":"01020000001","payload":{{}}{time}}}"#
        )
    };
    let tomorrow = format!(r#","not_before_ms":{}"#, world.now_ms() + 86_400_000);
    let lines = line("confirmation", "") + "\n" + &line("reminder", &tomorrow);
    world.exits(
        0,
        &[
            "enqueue",
            "--job",
            "j",
            "--overdue",
            "9h",
            "--",
            "echo",
            &lines,
        ],
    );

    let history = format!("phone,sent at,result\n01020000001,{sent_at},delivered\n");
    world.write("history.csv", &history);
    let file = world.path("history.csv").display().to_string();
    let proposed = || {
        let done = world.command(&["settle", "--from", &file, "--json"]);
        let answer: Value = serde_json::from_str(&done.out).expect(&done.error);
        let matches = answer["matches"].as_array().unwrap().iter();
        Vec::from_iter(matches.map(|one| one["dedup_key"].clone()))
    };
    assert_eq!(proposed(), ["confirmation"]);

    world.exits(0, &["settle", "confirmation", "--sent"]);
    assert!(proposed().is_empty());
}
