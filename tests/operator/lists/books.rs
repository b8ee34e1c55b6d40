//! Appointment books and exports, as desks keep them.

use std::time::Duration;

use super::appointments::{key_of, messages, run, send, update};
use super::reminders::{changes, day};
use super::{clinic, codes, json, says, xlsx};

#[test]
fn a_merged_date_covers_its_rows_and_a_cleared_slot_cancels() {
    let world = clinic("");
    let upload = |last: [&str; 2]| {
        let date = day(&world, 4);
        let rows = [
            ["Day", "Time", "Name", "Phone"],
            [&date, "09:00~09:30", "", ""],
            ["", "09:30~10:00", "Ga", "010-2000-0001"],
            ["", "10:00~10:30", "", ""],
            ["", "10:30~11:00", last[0], last[1]],
        ];
        let rows = rows
            .map(|cells| format!("<row>{}</row>", xlsx::texts(&cells)))
            .concat();
        let merges = ["A2:A5", "C3:C4", "D3:D4"]
            .map(|cells| format!(r#"<mergeCell ref="{cells}"/>"#))
            .concat();
        xlsx::write(
            &world.path("book.xlsx"),
            &[],
            &format!("<sheetData>{rows}</sheetData><mergeCells>{merges}</mergeCells>"),
        );
        let options =
            "--batch b --text #{Name}#{Day} --at-column Day,Time --before 1d --update --yes --json";
        let command = format!("send {} {options}", world.path("book.xlsx").display());
        json(&world.command(&Vec::from_iter(command.split(' '))))
    };

    assert_eq!(
        codes(&upload(["Na", "010-2000-0002"])["left_out"]),
        ["2 FREE_SLOT", "4 CONTINUED"]
    );
    assert_eq!(
        world.rows(
            "inbox",
            "SELECT name, substr(appointment, 12) FROM sheet_row ORDER BY 1"
        ),
        "Ga|09:30:00\nNa|10:30:00"
    );
    assert_eq!(codes(&upload(["Na", ""])["problems"]), ["5 EMPTY_CELL"]);
    assert_eq!(changes(&upload(["", ""])), ["remove Na"]);
}

#[test]
fn an_export_that_begins_tomorrow_asks_for_no_calls_about_today() {
    let world = clinic("");
    let _agent = world.start();
    send(
        &world,
        &[
            ("Ga", 1, "1 14:00"),
            ("Na", 2, "1 15:00"),
            ("Da", 3, "5 14:00"),
        ],
        &[],
    );
    messages(&world);
    world.skip(Duration::from_secs(86_400));
    assert_eq!(update(&world, &[("Da", 3, "4 14:00")], &[]), [""; 0]);
    assert_eq!(
        update(&world, &[("Na", 2, "0 15:00"), ("Da", 3, "4 14:00")], &[]),
        ["call Ga"]
    );
}

#[test]
fn an_upcoming_row_without_a_reminder_is_named_and_an_invalid_one_stays_in_its_list() {
    let world = clinic("");
    let _agent = world.start();
    world.exits(0, &["suppress", "add", "010-2000-0002"]);
    let mut visits = [
        ("Ga", 1, "4 14:00"),
        ("Na", 2, "4 15:00"),
        ("Dasom", 0, "4 16:00"),
    ];
    assert_eq!(
        codes(&send(&world, &visits, &["--skip-invalid"])["unreminded"]),
        ["3 BLOCKED"]
    );
    assert!(world.exits(0, &["batch", "week"]).contains("Dasom"));

    world.exits(0, &["cancel", &key_of(&world, "Ga")]);
    visits[2].1 = 3;
    let report = send(&world, &visits, &[]);
    assert_eq!(codes(&report["unreminded"]), ["2 CANCELLED", "3 BLOCKED"]);
    assert_eq!(report["unreminded"][0]["name"], "Ga");
    assert!(!world.exits(0, &["batch", "week"]).contains("Dasom"));
}

#[test]
fn a_time_that_may_be_misread_gets_a_warning() {
    let world = clinic("");
    let preview = |cells: &str, flags: &[&str]| {
        let csv = format!(
            "Name,Phone,Visit,Part\nGa,010-2000-0001,{}{cells}\n",
            day(&world, 4)
        );
        run(&world, &csv, &[flags, &["--json"]].concat())
    };
    for (cells, before, code) in [
        ("T05:00:00Z,x", "1d", "OTHER_TIME_ZONE"),
        (",08:30", "0d", "UNREAD_TIME"),
        (" 7:30,PM", "1d", "UNREAD_TIME"),
    ] {
        assert_eq!(
            codes(&json(&preview(cells, &["--before", before]))["warnings"]),
            [code]
        );
    }
    says(&preview(" soon,x", &[]), 65, "Write it as 2027-01-05 14:30");
}

#[test]
fn a_status_that_has_changed_gets_a_warning_whatever_its_words() {
    for (heading, old, new) in [
        ("Status", "Booked", "Postponed"),
        ("Code", "10", "90"),
        ("Off", "", "✓"),
    ] {
        let world = clinic("");
        let warnings = |values: [&str; 3], flags: &[&str]| {
            let row = |index: usize| {
                format!(
                    "P{index},010-2000-000{index},{} 14:00,{}\n",
                    day(&world, 4),
                    values[index]
                )
            };
            let csv = format!(
                "Name,Phone,Visit,{heading}\n{}",
                [0, 1, 2].map(row).concat()
            );
            codes(&json(&run(&world, &csv, &[flags, &["--json"]].concat()))["warnings"])
        };
        assert_eq!(warnings([old, old, new], &["--yes"]), [""; 0]);
        assert_eq!(warnings([old, old, new], &["--update"]), [""; 0]);
        assert_eq!(
            warnings([old, new, new], &["--update"]),
            ["STATUS_CHANGED"],
            "{heading}"
        );
    }
}
