//! Dates and other cells are read as a person reads them.

use serde_json::Value;

use super::{clinic, codes, json, xlsx};
use crate::support::World;

fn preview(world: &World, file: &str, flags: &[&str]) -> Value {
    let file = world.path(file).display().to_string();
    json(
        &world.command(
            &[
                &["send", &file, "--batch", "b", "--text", "#{Day}", "--json"],
                flags,
            ]
            .concat(),
        ),
    )
}

/// The days on which the rows go, or else their problems.
fn days(world: &World, cells: &[&str]) -> String {
    let rows = (1..)
        .zip(cells)
        .map(|(number, cell)| format!("010-2000-000{number},{cell}\n"));
    world.write(
        "days.csv",
        &format!("Phone,Day\n{}", String::from_iter(rows)),
    );
    let report = preview(world, "days.csv", &["--at-column", "Day"]);
    match codes(&report["problems"]) {
        problems if problems.is_empty() => {
            Vec::from_iter(report["days"].as_object().expect("days").keys().cloned()).join(" ")
        }
        problems => problems.join(" "),
    }
}

#[test]
fn a_cell_or_its_column_tells_the_day_from_the_month() {
    let world = super::clinic_on_26_december_2035();
    for (cells, expected) in [
        (&["12/28(금) 오후 2시 반"][..], "2035-12-28"),
        (&["12/28(월) 오후 2시 반"], "2 INVALID_TIME"),
        (&["1/5 오후 2시"], "2036-01-05"),
        (&["1/5 오후 2시", "28/12 14:00"], "2 INVALID_TIME"),
        (&["14:10 29/12/2035"], "2035-12-29"),
        (&["1/5 14:00"], "2 INVALID_TIME"),
        (&["Sat 1/5 14:00"], "2036-01-05"),
        (&["Thu 1/5 14:00"], "2036-05-01"),
        (&["1/5 14:00", "12/28 14:00"], "2035-12-28 2036-01-05"),
        (
            &["4.3.2036 14:00", "13.3.2036 14:00"],
            "2036-03-04 2036-03-13",
        ),
        (
            &["4/3/2036 14:00", "13/3/2036 14:00", "3/14/2036 14:00"],
            "2 INVALID_TIME",
        ),
        (
            &["10.30", "9-13", "46/1/5 14:00"],
            "2 INVALID_TIME 3 INVALID_TIME 4 INVALID_TIME",
        ),
    ] {
        assert_eq!(days(&world, cells), expected, "{cells:?}");
    }
}

fn write_date(world: &World, value: f64, format: &str) {
    let (headings, cells) = (
        xlsx::texts(&["Phone", "Day"]),
        xlsx::texts(&["010-2000-0001"]) + &xlsx::number(value, 2),
    );
    xlsx::write(
        &world.path("book.xlsx"),
        &[format],
        &format!("<sheetData><row>{headings}</row><row>{cells}</row></sheetData>"),
    );
}

#[test]
fn a_workbooks_date_is_what_the_sheet_shows_or_gets_a_remark() {
    let world = clinic("");
    write_date(&world, 49_738.0 + 850.0 / 1_440.0, "hh:mm dd/mm/yyyy");
    assert_eq!(
        preview(&world, "book.xlsx", &[])["samples"][0]["texts"][0]["text"],
        "14:10 04/03/2036"
    );
    write_date(&world, 0.0, r#"m"월" d"일""#);
    assert_eq!(
        codes(&preview(&world, "book.xlsx", &[])["problems"]),
        ["2 EMPTY_CELL"]
    );
    write_date(&world, 45_662.0, r#"mm"월" dd"일""#);
    let report = preview(
        &world,
        "book.xlsx",
        &["--at-column", "Day", "--before", "1d"],
    );
    assert_eq!(codes(&report["warnings"]), ["LONG_AGO"]);
    assert!(
        report["warnings"][0].to_string().contains("2025-01-05"),
        "{report}"
    );
}

#[test]
fn a_text_mark_is_not_sent() {
    let world = clinic("");
    for (cell, expected) in [("'0042", "0042"), ("'24", "'24"), ("'t Hart", "'t Hart")] {
        world.write("marks.csv", &format!("Phone,Day\n010-2000-0001,{cell}\n"));
        assert_eq!(
            preview(&world, "marks.csv", &[])["samples"][0]["texts"][0]["text"],
            expected
        );
    }
}
