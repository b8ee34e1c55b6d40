//! Consent and cancellations as real exports write them. `objections.rs` has the rules.

use serde_json::Value;

use super::{clinic, codes, edit_settings, json};
use crate::support::World;

fn list(heading: &str, values: [&str; 2]) -> String {
    let [first, second] = values;
    format!("Name,Phone,{heading}\nA,010-2000-0001,{first}\nB,010-2000-0002,{second}\n")
}

fn sample(name: &str) -> String {
    format!(
        "{}/tests/operator/lists/samples/{name}.csv",
        env!("CARGO_MANIFEST_DIR")
    )
}

fn in_the_us() -> World {
    let world = clinic("");
    edit_settings(&world, "[agent]\n", "[agent]\nregion = 'US'\n");
    world
}

fn preview(world: &World, file: &str, flags: &[&str]) -> Value {
    let send = [
        "send",
        file,
        "--batch=a",
        "--text=Hello",
        "--dry-run",
        "--json",
    ];
    json(&world.command(&[&send, flags].concat()))
}

#[test]
fn a_status_that_refuses_is_invalid() {
    for (world, name) in [
        (in_the_us(), "status-unsubscribed"),
        (clinic(""), "status-refused"),
    ] {
        let report = preview(&world, &sample(name), &[]);

        assert_eq!(codes(&report["problems"]), ["3 REFUSES"]);
        assert_eq!(report["new"], 2);
    }
}

#[test]
fn a_number_that_says_yes_and_no_is_left_out() {
    let report = preview(
        &in_the_us(),
        &sample("yes-then-no"),
        &["--where=SMS consent=Yes"],
    );
    assert_eq!(codes(&report["left_out"])[0], "2 CONSENT_DIFFERS");
    assert_eq!(report["new"], 1);
}

/// The agent's peak memory in KiB after a preview of 10,000 rows, of which every other has no
/// consent, and that preview.
fn preview_mixed_consent(phone: fn(u32) -> u32) -> (u64, Value) {
    let mut csv = "Id,Name,Phone,SMS consent\n".to_owned();
    for row in 0..10_000 {
        let consent = ["Yes", "No"][row as usize % 2];
        csv += &format!("{row},A,010-2000-{:04},{consent}\n", phone(row));
    }

    let world = clinic("");
    let agent = world.start();
    let flags = ["--key-column=Id", "--where=SMS consent=Yes"];
    world.write("mixed.csv", &csv);
    let report = preview(&world, world.path("mixed.csv").to_str().unwrap(), &flags);

    let status = std::fs::read_to_string(format!("/proc/{}/status", agent.pid())).unwrap();
    let (_, peak) = status.split_once("VmHWM:").unwrap();
    let peak_kib = peak.split_whitespace().next().unwrap().parse().unwrap();
    (peak_kib, report)
}

#[test]
#[ignore = "a long scenario"]
fn a_placeholder_number_takes_no_more_memory_than_distinct_numbers() {
    let (usual_kib, _) = preview_mixed_consent(|row| row);
    let (peak_kib, report) = preview_mixed_consent(|_| 1);

    assert_eq!(report["skipped"]["CONSENT_DIFFERS"], 5_000);
    assert!(peak_kib < usual_kib * 3 / 2, "{peak_kib} {usual_kib}");
}

#[test]
fn a_note_to_the_courier_is_no_refusal() {
    let report = preview(
        &clinic(""),
        &sample("delivery-notes"),
        &["--column=수취인연락처1"],
    );

    assert_eq!(
        (&report["new"], codes(&report["warnings"])),
        (&3.into(), vec![])
    );
}

#[test]
fn a_yes_under_canceled_is_a_cancelled_row() {
    let flags = ["--at-column=Start Date & Time", "--before=1d"];
    let world = in_the_us();
    world.set_now_ms(1_893_459_600_000); // 1 January 2030
    let report = preview(&world, &sample("canceled-true"), &flags);

    assert_eq!(codes(&report["problems"]), ["3 MARKED_VOID"]);
    assert_eq!(report["new"], 2);
}

#[test]
fn an_import_warns_if_only_some_rows_refuse_and_takes_them_all() {
    for (heading, values, flags, warns) in [
        ("Status", ["subscribed", "unsubscribed"], &[][..], true),
        ("SMS", ["수신", "수신거부"], &[], true),
        ("TxtMsgOk", ["Yes", "No"], &[], true),
        ("Status", ["opted out", "unsubscribed"], &[], false),
        ("Insured", ["Yes", "No"], &[], false),
        (
            "Status",
            ["subscribed", "unsubscribed"],
            &["--where=Status=unsubscribed"],
            false,
        ),
    ] {
        let world = clinic("");
        world.write("list.csv", &list(heading, values));
        let file = world.path("list.csv").display().to_string();

        let said = world.exits(0, &[&["suppress", "import", &file], flags].concat());

        assert_eq!(said.contains("Warning"), warns, "{heading}: {said}");
        let count = if flags.is_empty() { 2 } else { 1 };
        assert_eq!(
            world.ask("outbox", "SELECT count(*) FROM suppress"),
            Some(count)
        );
    }
}
