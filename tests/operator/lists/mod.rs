//! Sending to a list, on the real program.

mod appointments;
mod between;
mod books;
mod cells;
mod consent;
mod currencies;
mod desk;
mod durability;
mod erased_conditions;
mod explanations;
mod exports;
mod formats;
mod former;
mod growth;
mod guesses;
mod headings;
mod holds;
mod households;
mod lookups;
mod meanings;
mod mistakes;
mod nobody_lost;
mod notices;
mod objections;
mod options;
mod ordinary;
mod other_lists;
mod recovered;
mod reminders;
mod restores;
mod results;
mod rule;
mod shared;
mod texts;
mod uncovered;
mod uploads;
mod wiped;
mod workbooks;
mod xlsx;

use std::ops::Range;

use crate::support::{Done, World, wait};
use serde_json::Value;

const SETTINGS: &str = r#"
payload = 'neutral'
body = '{"to": {{ recipient }}, "text": {{ text }}}'
[[template]]
name = 'reminder'
text = 'Hello #{name}'
"#;

fn clinic(more_settings: &str) -> World {
    let world = World::with(&format!("{SETTINGS}{more_settings}"));
    world.set_time_of_day(10); // at night, every preview has a warning
    world
}

/// For tests with dates in 2036.
fn clinic_on_26_december_2035() -> World {
    let world = clinic("");
    world.set_now_ms(
        "2035-12-26T10:00+09:00"
            .parse::<jiff::Timestamp>()
            .expect("a time")
            .as_millisecond(),
    );
    world
}

fn patients(numbers: Range<u32>) -> String {
    numbers.fold("Name,Phone\n".to_owned(), |csv, number| {
        csv + &format!("P{number},010-2000-{number:04}\n")
    })
}

/// Uploads a file to the batch `flu`.
#[must_use]
fn upload(world: &World, csv: &str, flags: &[&str]) -> Done {
    world.write("list.csv", csv);
    let file = world.path("list.csv").display().to_string();
    world.command(
        &[
            &["send", &file, "--batch", "flu", "--template", "reminder"],
            flags,
        ]
        .concat(),
    )
}

#[track_caller]
fn json(done: &Done) -> Value {
    serde_json::from_str(&done.out).unwrap_or_else(|_| panic!("{}", done.text()))
}

#[track_caller]
fn send(world: &World, csv: &str, flags: &[&str]) -> Value {
    json(&upload(world, csv, &[&["--yes", "--json"], flags].concat()))
}

#[track_caller]
fn says(done: &Done, code: i32, text: &str) {
    assert!(
        done.code == code && done.text().contains(text),
        "{}: {}",
        done.code,
        done.text()
    );
}

/// Such as `["3 EMPTY_CELL"]`, or only the codes of remarks without a row.
fn codes(remarks: &Value) -> Vec<String> {
    let describe = |remark: &Value| {
        let row = remark["row"].as_u64().map(|row| format!("{row} "));
        row.unwrap_or_default() + remark["code"].as_str().expect("a code")
    };
    remarks
        .as_array()
        .expect("a list")
        .iter()
        .map(describe)
        .collect()
}

#[track_caller]
fn wait_until_sent(world: &World, count: u32) {
    wait("the list is sent", || {
        world.ask(
            "outbox",
            "SELECT count(*) FROM outbox WHERE status = 'SENT'",
        ) == Some(count)
    });
    assert_eq!(world.vendor.ledger().totals().accepted, u64::from(count));
}

fn edit_settings(world: &World, old: &str, new: &str) {
    let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("settings");
    world.write("onceward.toml", &settings.replace(old, new));
}
