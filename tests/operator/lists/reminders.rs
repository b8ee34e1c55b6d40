//! A time for each row, and a batch that follows its sheet.

use std::time::Duration;

use serde_json::{Value, json};

use super::{clinic, codes, json, says, xlsx};
use crate::support::{Done, World, rows_as_text, wait};

const HOUR: Duration = Duration::from_secs(3_600);
const OPTIONS: [&str; 8] = [
    "--key-column",
    "Booking",
    "--at-column",
    "Visit",
    "--before",
    "1d",
    "--at",
    "11:00",
];

/// The date in Seoul, a number of days from now.
pub(super) fn day(world: &World, days: i64) -> String {
    jiff::Timestamp::from_millisecond(world.now_ms() + 9 * 3_600_000 + days * 86_400_000)
        .expect("valid")
        .strftime("%F")
        .to_string()
}

/// Each row is a patient's number and the day of the visit.
pub(super) fn sheet(world: &World, rows: &[(u32, i64)]) -> String {
    let line = |(number, days): &(u32, i64)| {
        format!(
            "B{number},Patient{number},010-2000-{number:04},{} 14:30,ok\n",
            day(world, *days)
        )
    };
    format!(
        "Booking,Name,Phone,Visit,Status\n{}",
        rows.iter().map(line).collect::<String>()
    )
}

#[must_use]
pub(super) fn upload(world: &World, csv: &str, flags: &[&str]) -> Done {
    world.write("week.csv", csv);
    let file = world.path("week.csv").display().to_string();
    world.command(
        &[
            &[
                "send",
                &file,
                "--batch",
                "week",
                "--text",
                "#{Name}: #{Visit}",
            ],
            flags,
        ]
        .concat(),
    )
}

pub(super) fn begin(world: &World, rows: &[(u32, i64)]) {
    let done = upload(
        world,
        &sheet(world, rows),
        &[&OPTIONS[..], &["--yes"]].concat(),
    );
    // While a period is missing, every row is held, and none has a day.
    let all_held = format!("To be held     {}\n", rows.len());
    says(
        &done,
        0,
        if done.out.contains(&all_held) {
            "Added"
        } else {
            "Messages per day"
        },
    );
}

/// The time options come from the batch.
#[track_caller]
pub(super) fn update(world: &World, rows: &[(u32, i64)]) -> Value {
    json(&upload(
        world,
        &sheet(world, rows),
        &["--update", "--yes", "--json"],
    ))
}

/// Such as `remove Patient2`.
pub(super) fn changes(report: &Value) -> Vec<String> {
    let describe =
        |change: &Value| format!("{} {}", change["action"], change["row"]["name"]).replace('"', "");
    report["update"]["changes"]
        .as_array()
        .expect("an update")
        .iter()
        .map(describe)
        .collect()
}

/// The page's test compares the requests themselves.
fn texts_at_the_vendor(world: &World) -> Vec<String> {
    let text = |id: &String| {
        world.ask("inbox", &format!("SELECT coalesce(rendered_payload, payload) ->> 'text' FROM inbox WHERE message_id = '{id}'")).expect("stored")
    };
    assert_eq!(world.vendor.ledger().totals().duplicates, 0);
    let mut texts: Vec<String> = Vec::from_iter(world.vendor.ledger().all().keys().map(text));
    texts.sort();
    texts
}

fn key_of(world: &World, name: &str) -> String {
    world
        .ask(
            "inbox",
            &format!("SELECT dedup_key FROM sheet_row WHERE name = '{name}'"),
        )
        .expect("stored")
}

pub(super) fn wait_for_write_back(world: &World) {
    let state = "SELECT dedup_key, payload, coalesce(not_before_ms, 0), expires_at_ms, status = 'CANCELLED' FROM";
    let of = |table: &str| {
        rows_as_text(&world.open(table), &format!("{state} {table} ORDER BY 1")).expect("read")
    };
    wait("the outbox has the changes", || of("inbox") == of("outbox"));
}

#[test]
fn each_row_gets_its_time_from_one_column_or_two() {
    let world = clinic("");
    let (later, today) = (day(&world, 3), day(&world, 0));
    let local = "SELECT strftime('%F %H:%M', not_before_ms / 1000, 'unixepoch', '+9 hours'), strftime('%F %H:%M', expires_at_ms / 1000, 'unixepoch', '+9 hours')";
    for (index, (cells, flags, expected)) in [
        (
            format!("{later} 14:30,"),
            &["--before", "1d"][..],
            format!("{} 14:30|{later} 14:30", day(&world, 2)),
        ),
        (
            format!("{later},오후 2:30"),
            &["--at-column", "Time", "--before", "2시간 전"],
            format!("{later} 12:30|{later} 14:30"),
        ),
        (
            format!("{},", later.replace('-', ".")),
            &["--before", "하루 전", "--at", "10:00"],
            format!("{} 10:00|{later} 00:00", day(&world, 2)),
        ),
        (
            format!("{later}T05:30:00Z,"),
            &["--before", "0d", "--at", "9:00"],
            format!("{later} 09:00|{later} 14:30"),
        ),
        (format!("{later} 14:30,"), &[], format!("{later} 14:30|")),
    ]
    .into_iter()
    .enumerate()
    {
        world.write(
            "one.csv",
            &format!("Phone,Day,Time\n010-2000-0001,{cells}\n"),
        );
        let (file, batch) = (
            world.path("one.csv").display().to_string(),
            format!("b{index}"),
        );
        world.exits(
            0,
            &[
                &[
                    "send",
                    &file,
                    "--batch",
                    &batch,
                    "--text",
                    &batch,
                    "--at-column",
                    "Day",
                    "--yes",
                ],
                flags,
            ]
            .concat(),
        );
        let stored = rows_as_text(
            &world.open("outbox"),
            &format!("{local} FROM outbox ORDER BY id DESC LIMIT 1"),
        )
        .expect("read");
        assert_eq!(
            stored.trim().replace("NULL", ""),
            expected,
            "{cells} {flags:?}"
        );
    }

    let csv = sheet(&world, &[(1, -1), (2, 0), (3, 1), (4, 3), (5, 3)]);
    let report = json(&upload(&world, &csv, &[&OPTIONS[..], &["--json"]].concat()));
    assert_eq!(
        (codes(&report["left_out"]), codes(&report["warnings"])),
        (
            vec!["2 TOO_LATE".to_owned()],
            vec!["SENT_AT_ONCE".to_owned()]
        )
    );
    assert_eq!(report["days"], json!({today: 2, day(&world, 2): 2}));
    for visit in [
        "tomorrow 10:00",
        "1/5",
        "10:00",
        "46392",
        "2027-02-30",
        "2036-01-02 (월) 10:00",
    ] {
        let csv = format!("Booking,Name,Phone,Visit\nB1,A,010-2000-0001,{visit}\n");
        assert_eq!(
            codes(&json(&upload(&world, &csv, &[&OPTIONS[..], &["--json"]].concat()))["problems"]),
            ["2 INVALID_TIME"],
            "{visit}"
        );
    }
}

#[test]
fn a_workbooks_date_has_its_year_even_if_the_sheet_shows_none() {
    let world = super::clinic_on_26_december_2035();
    let cells = [
        xlsx::texts(&["010-2000-0001"]),
        xlsx::number(49_679.0, 2),
        xlsx::number(0.604_166_666_666_666_6, 3),
    ]
    .concat();
    let body = format!(
        "<sheetData><row>{}</row><row>{cells}</row></sheetData>",
        xlsx::texts(&["Phone", "Day", "Time"])
    );
    xlsx::write(&world.path("book.xlsx"), &["m/d", "h.mm"], &body);
    let file = world.path("book.xlsx").display().to_string();
    let flags = [
        "--batch",
        "b",
        "--text",
        "#{Day} #{Time}",
        "--at-column",
        "Day,Time",
        "--before",
        "1d",
        "--json",
    ];
    let report = json(&world.command(&[&["send", &file][..], &flags].concat()));
    assert_eq!(
        (&report["days"], &report["samples"][0]["texts"][0]["text"]),
        (&json!({"2036-01-04": 1}), &json!("1/5 14.30"))
    );
}

#[test]
fn the_batch_follows_the_sheet_whether_the_agent_runs_or_not() {
    for runs in [true, false] {
        let world = clinic("");
        let mut agent = runs.then(|| world.start());
        begin(&world, &[(1, 2), (2, 2), (3, 2), (4, 2), (5, 2)]);
        let (keys, second) = (
            key_of(&world, "Patient1"),
            [(6, 2), (1, 3), (3, 2), (4, 2), (5, 2)],
        );
        assert_eq!(
            codes(&json(&upload(&world, &sheet(&world, &second), &["--json"]))["problems"]),
            ["3 CONTRADICTED"]
        );
        assert_eq!(
            changes(&update(&world, &second)),
            ["remove Patient2", "update Patient1", "add Patient6"]
        );
        assert_eq!(
            (
                changes(&update(&world, &second)),
                key_of(&world, "Patient1")
            ),
            (vec![], keys)
        );
        assert_eq!(
            changes(&update(&world, &[(6, 2), (1, 3), (2, 2), (4, 2), (5, 2)])),
            ["remove Patient3", "return Patient2"]
        );
        assert_eq!(
            changes(&update(&world, &[(6, 2), (1, 3), (2, 4), (4, 2), (5, 2)])),
            ["update Patient2"]
        );

        let expected = [(1, 3), (2, 4), (4, 2), (5, 2), (6, 2)]
            .map(|(number, days)| format!("Patient{number}: {} 14:30", day(&world, days)));
        agent.get_or_insert_with(|| world.start());
        wait_for_write_back(&world);
        for (hours, sent) in [(26, 3), (24, 4), (24, 5)] {
            world.skip(hours * HOUR);
            wait("the day's reminders are sent", || {
                world.count("SENT") == sent
            });
        }
        assert_eq!(
            (texts_at_the_vendor(&world), world.count("HELD")),
            (expected.to_vec(), 0)
        );
        let results = world.command(&["queue", "--batch", "week", "--csv"]).out;
        let ends = Vec::from_iter(results.lines().map(|line| {
            Vec::from_iter(line.split(',').skip(15).take(3))
                .join(",")
                .replace('"', "")
        }));
        assert_eq!(
            ends[..4],
            [
                "Row,Key cell,Name",
                "2,B6,Patient6",
                "3,B1,Patient1",
                "4,B2,Patient2"
            ]
        );
        assert!(ends[6].ends_with(",B3,Patient3"), "{results}");
    }
}

#[test]
fn a_row_that_may_have_been_sent_is_listed_and_its_text_never_sent_again() {
    let world = clinic("");
    world.faults(&["recipient=0002,reset", "recipient=0003,status=400"]);
    let _agent = world.start();
    begin(&world, &[(1, 1), (2, 1), (3, 1), (4, 1), (5, 1), (6, 4)]);
    world.skip(2 * HOUR);
    wait("the first day is done", || {
        world.count("PENDING") == 1 && world.count("SENDING") == 0 && world.count("SENT") == 3
    });
    let csv = sheet(&world, &[(1, 3), (2, 3), (3, 3), (5, 3), (6, 4)]).replace("B5", "B50");
    let report = json(&upload(&world, &csv, &["--update", "--yes", "--json"]));
    let mut listed = changes(&report);
    listed.sort();
    let named = |action: &str, numbers: &[u32]| {
        Vec::from_iter(
            numbers
                .iter()
                .map(|number| format!("{action} Patient{number}")),
        )
    };
    assert_eq!(
        listed,
        [named("add", &[1, 2, 3, 5]), named("call", &[1, 2, 3, 4, 5])].concat()
    );
    world.faults(&[]);
    says(
        &world.command(&["resend", "--batch", "week", "--yes"]),
        0,
        "skipped",
    );
    world.skip(48 * HOUR);
    wait("the new times are sent", || world.count("SENT") == 7);
    world.skip(24 * HOUR);
    wait("the last one is sent", || world.count("SENT") == 8);
    assert_eq!(world.vendor.ledger().totals().arrived, 10);
}

#[test]
fn only_rows_that_an_update_removed_return() {
    let (world, all) = (
        clinic(""),
        Vec::from_iter((1..=9).map(|number| (number, 3))),
    );
    let _agent = world.start();
    begin(&world, &all);
    wait("all are ingested", || world.count("PENDING") == 9);
    world.exits(0, &["cancel", &key_of(&world, "Patient1")]);
    world.exits(0, &["hold", &key_of(&world, "Patient4")]);
    assert_eq!(changes(&update(&world, &all[4..])).len(), 3);
    world.exits(0, &["erase", "--to", "010-2000-0002", "--yes"]);
    world.exits(0, &["cancel", &key_of(&world, "Patient3")]);
    assert_eq!(changes(&update(&world, &all)), ["return Patient4"]);
    assert_eq!(
        ["CANCELLED", "HELD", "PENDING"].map(|status| world.count(status)),
        [3, 1, 5]
    );
    for file in ["inbox", "outbox"].map(|name| world.database(name)) {
        let bytes = [
            std::fs::read(&file),
            std::fs::read(file.with_extension("db-wal")),
        ]
        .map(Result::unwrap_or_default)
        .concat();
        assert!(
            !String::from_utf8_lossy(&bytes).contains("Patient2"),
            "{file:?}"
        );
    }

    let excluded = sheet(&world, &all).replace("ok\nB6", "no\nB6");
    let report = json(&upload(
        &world,
        &excluded,
        &["--update", "--where", "Status=ok", "--json"],
    ));
    assert_eq!(
        (changes(&report), codes(&report["warnings"])),
        (vec![], vec!["STAYS_QUEUED".to_owned()])
    );
    says(
        &upload(&world, &sheet(&world, &all[8..]), &["--update", "--yes"]),
        1,
        "--cancel-most",
    );
    assert_eq!(world.count("PENDING"), 5);
    says(
        &upload(
            &world,
            &sheet(&world, &all[8..]),
            &["--update", "--yes", "--cancel-most"],
        ),
        0,
        "cancelled 5",
    );
}

#[test]
fn a_confirmation_survives_its_own_crash_but_not_another_upload() {
    let world = clinic("");
    begin(&world, &[(1, 2), (2, 2), (3, 2)]);
    let csv = sheet(&world, &[(1, 3), (3, 2), (4, 2)]);
    let code = || {
        json(&upload(&world, &csv, &["--update", "--json"]))["confirmation"]
            .as_str()
            .expect("a code")
            .to_owned()
    };
    let stale = code();
    update(&world, &[(1, 2), (2, 2), (3, 2), (5, 2)]);
    says(
        &upload(&world, &csv, &["--update", "--confirm", &stale]),
        1,
        "changed since the preview",
    );

    let mut agent = world.start_with(&[("KILL_AT", "list-after-update")]);
    let code = code();
    assert_ne!(
        upload(&world, &csv, &["--update", "--confirm", &code]).code,
        0
    );
    agent.wait_for_end();
    let _agent = world.start();
    says(
        &upload(&world, &csv, &["--update", "--confirm", &code]),
        0,
        "Updated 1",
    );
    says(
        &upload(&world, &csv, &["--update", "--confirm", &code]),
        0,
        "Added 0 rows",
    );
    wait_for_write_back(&world);
    assert_eq!(
        ["CANCELLED", "HELD", "PENDING"].map(|status| world.count(status)),
        [2, 0, 3]
    );
}

#[test]
fn an_update_survives_a_restore_and_the_loss_of_the_inbox() {
    for loses_inbox in [false, true] {
        let world = clinic("");
        let agent = world.start();
        begin(&world, &[(1, 2), (2, 2), (3, 2), (4, 2)]);
        update(&world, &[(1, 2), (3, 2), (4, 2)]);
        wait_for_write_back(&world);
        let backup = world.path("backup").display().to_string();
        world.exits(0, &["backup", &backup]);
        update(&world, &[(1, 3), (2, 3), (4, 2)]);
        wait_for_write_back(&world);
        agent.stop();
        if loses_inbox {
            for suffix in ["db", "db-wal", "db-shm"] {
                let _ = std::fs::remove_file(world.database("inbox").with_extension(suffix));
            }
        }
        world.exits(0, &["restore", &backup]);
        world.exits(0, &["adopt"]);
        let waiting =
            "SELECT payload ->> 'text' FROM inbox WHERE status IN ('PENDING', 'HELD') ORDER BY 1";
        let expected = [(1, 3), (2, 3), (4, 2)]
            .map(|(number, days)| format!("Patient{number}: {} 14:30", day(&world, days)));
        assert_eq!(
            Vec::from_iter(
                rows_as_text(&world.open("inbox"), waiting)
                    .expect("read")
                    .lines()
            ),
            expected,
            "{loses_inbox}"
        );
    }
}

#[test]
fn a_bulk_cancel_also_keeps_removed_rows_from_returning() {
    let (world, all) = (clinic(""), [(1, 3), (2, 3), (3, 3), (4, 3), (5, 3)]);
    let _agent = world.start();
    begin(&world, &all);
    update(&world, &all[2..]);
    world.exits(0, &["cancel", "--batch", "week", "--to", "010-2000-0001"]);
    assert_eq!(changes(&update(&world, &all)), ["return Patient2"]);
}

#[test]
fn a_reminder_that_an_update_makes_overdue_is_not_too_old() {
    let world = clinic("");
    let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("read");
    world.write(
        "onceward.toml",
        &settings.replace("kind = '*'", "kind = '*'\nmax_age = '2h'"),
    );
    let _agent = world.start();
    begin(&world, &[(1, 5)]);
    world.skip(6 * HOUR);
    assert_eq!(changes(&update(&world, &[(1, 1)])), ["update Patient1"]);
    wait("it ends", || {
        world.count("PENDING") + world.count("SENDING") == 0
    });
    assert_eq!(world.count("SENT"), 1);
}

#[test]
fn a_past_appointment_neither_blocks_a_new_booking_nor_is_called_about() {
    let world = clinic("");
    let _agent = world.start();
    begin(&world, &[(1, 0), (2, 0)]);
    wait("both are sent", || world.count("SENT") == 2);
    world.skip(24 * HOUR);
    let csv = sheet(&world, &[(1, 4), (2, -1)])
        .replace("B1,", "B9,")
        .replace("Patient2", "Renamed");
    assert_eq!(
        changes(&json(&upload(
            &world,
            &csv,
            &["--update", "--yes", "--json"]
        ))),
        ["add Patient1"]
    );
}

#[test]
fn a_message_that_was_released_despite_doubt_is_not_cancelled_by_a_new_time() {
    let world = clinic("");
    world.faults(&["reset"]);
    let _agent = world.start();
    begin(&world, &[(1, 1)]);
    world.skip(2 * HOUR);
    wait("its outcome is unknown", || world.count("ERROR") == 1);
    world.exits(0, &["pause", "ALL"]);
    world.outwait_requests();
    world.exits(
        0,
        &[
            "settle",
            &key_of(&world, "Patient1"),
            "--not-sent",
            "--note",
            "asked",
        ],
    );
    let report = json(&upload(
        &world,
        &sheet(&world, &[(1, 1)]),
        &["--update", "--at", "13:00", "--yes", "--json"],
    ));
    assert_eq!(
        (changes(&report), world.count("PENDING")),
        (vec!["update Patient1".into()], 1)
    );
}

#[test]
fn keys_that_change_places_repeat_no_text_and_a_cancelled_booking_blocks_no_other() {
    let world = clinic("");
    let _agent = world.start();
    let csv = |first: i64, second: i64| {
        sheet(&world, &[(1, first), (2, second)])
            .replace("Patient2,010-2000-0002", "Patient1,010-2000-0001")
    };
    says(
        &upload(&world, &csv(0, 9), &[&OPTIONS[..], &["--yes"]].concat()),
        0,
        "2 new",
    );
    wait("the first is sent", || world.count("SENT") == 1);
    assert_eq!(
        changes(&json(&upload(&world, &csv(9, 0), &["--update", "--json"]))),
        [""; 0]
    );

    world.exits(0, &["cancel", "--batch", "week"]);
    for (days, new) in [(9, 0), (8, 1)] {
        assert_eq!(
            json(&upload(
                &world,
                &csv(0, days).replace("B2,", "B7,"),
                &["--update", "--json"]
            ))["new"],
            new
        );
    }
}

#[test]
fn another_lead_time_keeps_the_time_of_day_and_an_hour_before_dawn_gets_a_warning() {
    let world = clinic("");
    begin(&world, &[(1, 5)]);
    let report = json(&upload(
        &world,
        &sheet(&world, &[(1, 5)]).replace("14:30", "2:30"),
        &["--update", "--before", "2d", "--json"],
    ));
    let change = &report["update"]["changes"][0];
    assert_eq!(
        change["from_ms"]
            .as_i64()
            .zip(change["to_ms"].as_i64())
            .map(|(from, to)| from - to),
        Some(86_400_000)
    );
    assert_eq!(codes(&report["warnings"]), [""; 0]);
}

#[test]
fn a_forgotten_condition_is_refused_and_a_dropped_one_gets_a_warning() {
    let world = clinic("");
    let csv = sheet(&world, &[(1, 3), (2, 3)]).replacen(",ok", ",no", 1);
    says(
        &upload(
            &world,
            &csv,
            &[&OPTIONS[..], &["--where", "Status=ok", "--yes"]].concat(),
        ),
        0,
        "1 new",
    );
    says(&upload(&world, &csv, &["--json"]), 65, "--ignore-column");
    let dropped = upload(&world, &csv, &["--ignore-column=Status", "--json"]);
    assert!(codes(&json(&dropped)["warnings"]).contains(&"CONDITION_MISSING".to_owned()));
}

#[test]
fn an_update_removes_the_rows_that_fail_the_batchs_own_condition() {
    let world = clinic("");
    let csv = sheet(&world, &[(1, 3), (2, 3), (3, 3), (4, 3)]).replace("ok\nB2", "no\nB2");
    says(
        &upload(
            &world,
            &csv,
            &[&OPTIONS[..], &["--where", "Status=ok", "--yes"]].concat(),
        ),
        0,
        "3 new",
    );
    let update = |csv: &str, flags: &[&str]| {
        json(&upload(
            &world,
            csv,
            &[&["--update", "--yes", "--json"], flags].concat(),
        ))
    };
    let without_2 = csv.replace("ok\nB3", "no\nB3");
    assert_eq!(changes(&update(&without_2, &[])), ["remove Patient2"]);
    assert_eq!(
        changes(&update(&csv, &["--where", "Status=ok"])),
        ["return Patient2"]
    );

    // After another condition, a row may fail one of them without having changed.
    assert_eq!(
        changes(&update(&csv, &["--where", "Status=no"])),
        ["add Patient1"]
    );
    let report = update(&csv, &["--where", "Status=no"]);
    assert_eq!(
        (changes(&report), &report["days"]),
        (vec![], &json!({day(&world, 2): 4}))
    );
}

#[test]
fn an_update_that_ignores_the_column_of_the_batchs_condition_drops_it() {
    let world = clinic("");
    let csv = sheet(&world, &[(1, 3), (2, 3)]).replacen(",ok", ",no", 1);
    says(
        &upload(
            &world,
            &csv,
            &[&OPTIONS[..], &["--where", "Status=ok", "--yes"]].concat(),
        ),
        0,
        "1 new",
    );
    let report = json(&upload(
        &world,
        &csv,
        &["--update", "--ignore-column", "Status", "--json"],
    ));
    assert_eq!(changes(&report), ["add Patient1"]);
    assert_eq!(codes(&report["warnings"]), ["CONDITION_MISSING"]);
}

#[test]
fn the_preview_warns_of_what_is_wrong_and_of_nothing_else() {
    let world = clinic("[limits]\nsame_text = '10m'");
    let warnings = |csv: &str, flags: &[&str]| {
        world.write("week.csv", csv);
        let file = world.path("week.csv").display().to_string();
        let command = [
            &[
                "send", &file, "--batch", "week", "--text", "Hello", "--json",
            ][..],
            &OPTIONS,
            flags,
        ]
        .concat();
        codes(&json(&world.command(&command))["warnings"])
    };
    let twice = |second| sheet(&world, &[(1, 3), (2, second)]).replace("0002", "0001");
    assert_eq!(
        warnings(&twice(3).replacen("14:30", "15:30", 1), &[]),
        ["LIMIT_SAME_TEXT"]
    );
    assert_eq!(warnings(&twice(5), &[]), [""; 0]);
    assert_eq!(warnings(&twice(5), &["--update"]), ["NO_SUCH_BATCH"]);
}

#[test]
fn names_are_wiped_with_their_texts() {
    let world = clinic("[retention]\nbodies = '1d'");
    let _agent = world.start();
    begin(&world, &[(1, 0), (2, 9)]);
    wait("the first is sent", || world.count("SENT") == 1);
    wait("its name is wiped", || {
        world.skip(3 * HOUR);
        world.exits(0, &["purge"]);
        world.ask("inbox", "SELECT group_concat(name) FROM sheet_row")
            == Some("Patient2".to_owned())
    });
}
