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
    edit_settings(
        &world,
        "[agent]\n",
        "[agent]\nregion = 'US'\ntimezone = 'Asia/Tokyo'\n",
    );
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

/// Imports a file with one further column, and returns what the command said.
fn import(world: &World, heading: &str, values: [&str; 2], flags: &[&str], code: i32) -> String {
    world.write("list.csv", &list(heading, values));
    let file = world.path("list.csv").display().to_string();
    world.exits(code, &[&["suppress", "import", &file], flags].concat())
}

#[test]
fn an_import_by_a_column_about_advertising_blocks_only_that_and_each_names_its_scope() {
    let cases = [
        ("Marketing consent", "N", &[][..], "ADVERTISING"),
        ("광고수신거부", "Y", &[], "ADVERTISING"),
        ("Marketing consent", "N", &["--class=all"], ""),
        ("Marketing consent", "N", &["--class="], ""),
        ("SMS consent", "N", &[], ""),
        ("Non-marketing SMS", "N", &[], ""),
        ("광고 및 알림 문자 수신", "N", &[], ""),
    ];
    for (heading, refusal, flags, class) in cases {
        let world = World::new();
        let condition = format!("--where={heading}={refusal}");
        let flags = [&[condition.as_str()], flags].concat();
        let said = import(&world, heading, ["Y", "N"], &flags, 0);

        assert_eq!(
            world.rows("outbox", "SELECT '<' || class FROM suppress"),
            format!("<{class}")
        );
        let scope = if class.is_empty() {
            "Scope: all messages."
        } else {
            "Scope: only advertising."
        };
        assert!(said.contains(scope), "{said}");
        assert_eq!(said.contains("--class all"), !class.is_empty(), "{said}");
    }
}

#[test]
fn an_import_of_opt_outs_refuses_a_column_with_both_answers() {
    let status = ["subscribed", "unsubscribed"];
    let cases = [
        ("Status", status, &[][..], 0),
        ("SMS", ["수신", "수신거부"], &[], 0),
        ("Status", ["member", "unsubscribed"], &[], 0),
        ("Opted out", ["X", ""], &[], 0),
        ("수신거부일", ["2026-12-01", ""], &[], 0),
        ("비고", ["", "수신거부"], &[], 2),
        ("TxtMsgOk", ["Yes", "No"], &[], 0),
        ("SMS consent", ["Y", ""], &[], 0),
        ("Opted out", ["Y", ""], &[], 0),
        ("SMS consent", ["Yes", "N"], &["--where=SMS consent!=Y"], 0),
        ("Status", ["opted out", "unsubscribed"], &[], 2),
        ("Insured", ["Yes", "No"], &[], 2),
        (
            "수신거부일시",
            ["2026-12-01 10:00", "2026-12-02 11:00"],
            &[],
            2,
        ),
        ("Opt-out reason", ["too many", ""], &[], 2),
        ("SMS consent", ["N", "No"], &[], 2),
        ("Status", status, &["--where=Status=unsubscribed"], 1),
        ("Status", status, &["--ignore-column=Status"], 2),
    ];
    crate::support::side_by_side(cases, |(heading, values, flags, count)| {
        let world = clinic("");
        let code = if count == 0 { 65 } else { 0 };
        let said = import(&world, heading, values, flags, code);

        assert_eq!(said.contains("--ignore-column"), count == 0, "{said}");
        assert_eq!(said.contains("only some rows"), heading == "비고", "{said}");
        let stored = world.ask("outbox", "SELECT count(*) FROM suppress");
        assert_eq!(stored, Some(count), "{heading}");
    });
}

#[test]
fn an_import_names_the_refusals_that_its_condition_misses() {
    let world = clinic("");
    let condition = ["--where=Opted out=Y"];
    let said = import(&world, "Opted out", ["Y", "Yes"], &condition, 65);
    assert!(said.contains("row 3: also refuses"), "{said}");
    assert!(said.contains("1 opt-out added"), "{said}");

    import(&world, "Opted out", ["Y", "N"], &condition, 0);
    let other_scope = ["광고수신거부", "수신거부"];
    import(
        &world,
        "Status",
        other_scope,
        &["--where=Status=광고수신거부"],
        0,
    );
}

#[test]
fn an_import_that_is_refused_off_a_terminal_raises_an_alert() {
    let world = clinic("");
    let agent = world.start();
    import(&world, "SMS consent", ["Y", "N"], &["--dry-run"], 65);
    world.exits(0, &["status"]);

    import(&world, "SMS consent", ["Y", "N"], &[], 65);
    world.hurry("the alert is raised", || {
        agent.log().contains("opt-outs are missing")
    });
    let said = world.command(&["queue", "--trouble"]).unwrapped();
    assert!(said.contains("no opt-out was imported"), "{said}");
}
