//! A column that only may be about consent causes a warning, and stops nothing.

use serde_json::Value;

use super::{clinic, codes, edit_settings, json, upload, wait_until_sent};
use crate::support::World;

fn list(heading: &str, values: [&str; 2]) -> String {
    let [first, second] = values;
    format!("Name,Phone,{heading}\nA,010-2000-0001,{first}\nB,010-2000-0002,{second}\n")
}

#[test]
fn a_no_in_a_column_about_texts_is_named() {
    let world = clinic("");
    for (heading, values, flags, warns) in [
        ("SMS", ["수신", "수신거부"], &[][..], true),
        ("문자", ["받음", "수신 안 함"], &[], true),
        ("카톡", ["○", "×"], &[], true),
        ("TxtMsgOk", ["Yes", "No"], &[], true),
        ("TxtMsgOk", ["1", "0"], &[], true),
        ("Texting", ["Unknown", "Opted out"], &[], true),
        ("TxtMsgOk", ["Yes", "Unknown"], &[], false),
        (
            "SMS",
            ["수신거부", "거절"],
            &["--where=SMS!=수신거부"],
            true,
        ),
        ("수신거부", ["Y", "N"], &["--where=수신거부!=Y"], false),
        (
            "SMS",
            ["수신", "수신거부 (2026-03-02 본인이 전화로 요청함)"],
            &[],
            true,
        ),
        ("SMS", ["Fine", "No - call only"], &[], true),
        ("Group", ["Gold", "Opted out"], &[], true),
        ("Remark", ["", "DO NOT TEXT"], &[], true),
        ("비고", ["", "문자 수신거부"], &[], true),
        ("Remark", ["", "Has never opted out"], &[], false),
        (
            "Group",
            ["Gold", "Opted out"],
            &["--where=Group=Gold"],
            false,
        ),
        (
            "Group",
            ["Gold", "Opted out"],
            &["--ignore-column=Group"],
            false,
        ),
        ("Delivery message", ["Ring twice", "No bell"], &[], false),
        ("NoTxt", ["", "No"], &[], false),
        ("Insured", ["Yes", "No"], &[], false),
        ("SMS count", ["3", "0"], &[], false),
        ("Contact", ["Nora", "Noah"], &[], false),
        ("TxtMsgOk", ["Yes", "No"], &["--where=TxtMsgOk=Yes"], false),
        ("TxtMsgOk", ["Yes", "No"], &["--where=Name=A"], false),
        ("Txt", ["Yes", "No"], &["--ignore-column=Txt"], false),
    ] {
        let flags = [&["--dry-run", "--json"], flags].concat();
        let done = upload(&world, &list(heading, values), &flags);
        done.exited(0);

        let said = json(&done)["warnings"].to_string();
        assert_eq!(said.contains("CONSENT_COLUMN"), warns, "{heading}: {said}");
        if warns {
            assert!(said.contains(heading) && said.contains("row 3"), "{said}");
        }
    }
}

#[test]
fn a_job_with_such_a_column_warns_and_still_sends() {
    let world = clinic("");
    let _agent = world.start();
    world.write("list.csv", &list("TxtMsgOk", ["Yes", "No"]));

    let file = world.path("list.csv").display().to_string();
    let send = ["send", "--batch=b", "--text=Hi", "--yes"];
    let job = ["--job=j", "--overdue=15m", "--", "cat", &file];
    let said = world.exits(0, &[&send[..], &job].concat());

    assert!(said.contains("CONSENT_COLUMN"), "{said}");
    wait_until_sent(&world, 2);

    let preview = world.exits(0, &[&send[..3], &["--dry-run"], &job].concat());
    assert!(preview.contains("say no"), "{preview}");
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

/// The text of the one warning with this code.
#[track_caller]
fn warning(report: &Value, code: &str) -> String {
    let warnings = report["warnings"].as_array().unwrap().iter();
    let found = Vec::from_iter(warnings.filter(|one| one["code"] == code));
    assert_eq!(found.len(), 1, "{}", report["warnings"]);
    found[0].to_string()
}

#[test]
fn a_status_that_refuses_is_named_and_still_sent() {
    for (world, name) in [
        (in_the_us(), "status-unsubscribed"),
        (clinic(""), "status-refused"),
    ] {
        let report = preview(&world, &sample(name), &[]);

        assert!(warning(&report, "CONSENT_COLUMN").contains("row 3"));
        assert_eq!(report["new"], 3);
    }
}

#[test]
fn a_number_that_says_yes_and_no_is_named_unless_the_column_is_a_status() {
    let world = in_the_us();
    let report = preview(&world, &sample("yes-then-no"), &["--where=SMS consent=Yes"]);
    assert!(warning(&report, "CONSENT_DIFFERS").contains("row 2"));
    assert_eq!(report["new"], 2);

    for status in ["Cancelled", "unsubscribed"] {
        let bookings =
            format!("Name,Phone,Status\nA,303-555-0161,Booked\nA,303-555-0161,{status}\n");
        let done = upload(
            &world,
            &bookings,
            &["--where=Status=Booked", "--dry-run", "--json"],
        );
        assert_eq!(codes(&json(&done)["warnings"]), [""; 0], "{status}");
    }
}

#[test]
fn a_yes_under_a_negated_heading_is_no_cancelled_row() {
    let world = clinic("");
    for (heading, warns) in [
        ("Cancelled", true),
        ("Not cancelled", false),
        ("미취소", false),
        ("무료취소", false),
    ] {
        let done = upload(
            &world,
            &list(heading, ["yes", "no"]),
            &["--dry-run", "--json"],
        );
        assert_eq!(done.out.contains("MARKED_VOID"), warns, "{heading}");
    }
}

#[test]
fn a_korean_heading_may_end_with_its_word_for_yes_or_no() {
    let world = clinic("");
    for (heading, values, warns) in [
        ("취소여부", ["N", "Y"], true),
        ("예약 취소 여부", ["X", "O"], true),
        ("취소여부(Y/N)", ["N", "Y"], true),
        ("취소유무", ["무", "유"], true),
        ("취소여부", ["N", "N"], false),
        ("취소가능여부", ["N", "Y"], false),
        ("미취소여부", ["N", "Y"], false),
        ("보험유무", ["무", "유"], false),
    ] {
        let done = upload(&world, &list(heading, values), &["--dry-run", "--json"]);

        let report = json(&done);
        let is_warned = done.out.contains("MARKED_VOID");
        assert_eq!(is_warned, warns, "{heading}: {report}");
        assert_eq!(report["new"], 2, "{heading}");
    }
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

    assert!(warning(&report, "CONSENT_DIFFERS").contains("rows 2, 4"));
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

    assert!(warning(&report, "MARKED_VOID").contains("row 3"));
    assert_eq!(report["new"], 3);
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
