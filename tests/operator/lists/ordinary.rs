//! Ordinary exports go at the first try, and without a warning. Beside each is the file that must not.

use std::time::Duration;

use serde_json::Value;

use super::desk::{Desk, REMINDERS, unsent};
use super::{codes, edit_settings, json, patients, says};

const DAY: Duration = Duration::from_secs(86_400);

fn desk_in(region: &str) -> Desk {
    let desk = Desk::new(false);
    edit_settings(
        &desk.world,
        "[agent]\n",
        &format!("[agent]\nregion = '{region}'\ntimezone = 'Asia/Tokyo'\n"),
    );
    desk
}

fn warnings(report: &Value) -> String {
    codes(&report["warnings"]).join(" ")
}

fn import(desk: &Desk, name: &str, csv: &str, flags: &[&str], code: i32) -> String {
    desk.world.write(name, csv);
    let file = desk.world.path(name).display().to_string();
    desk.world
        .exits(code, &[&["suppress", "import", &file], flags].concat())
}

#[test]
fn a_report_has_ranges_for_headings_and_ends_with_totals() {
    let rows = "A,303-555-0101,25.00,0.00,$25.00\nB,303-555-0102,0.00,140.50,$140.50\n";
    for (index, (top, total)) in [
        ("Guarantor,Mobile,0-30,31-60,Balance", "Totals"),
        (
            "Phone list\nGuarantor,Mobile,0 - 30,90+,Balance",
            "Grand Totals:",
        ),
        ("Guarantor,Contact number,0-30,31-60,Balance", "총합계"),
    ]
    .into_iter()
    .enumerate()
    {
        let desk = desk_in("US");
        desk.write(&format!("{top}\n{rows}{total},,25.00,140.50,$165.50\n"));
        let report = json(&desk.run(&format!("a{index}"), "You owe #{Balance}", "--json"));
        assert!(report["queued"] == 2 && report["invalid"] == 0, "{report}");
    }

    // A customer with a mistyped number is no heading, and no total.
    let desk = desk_in("US");
    desk.write("Name,Phone\nno phone,303-555\nTotalsen,\nB,303-555-0102\n");
    assert_eq!(
        unsent(&desk.send("b", "Hello", "")),
        "2 INVALID_NUMBER, 3 EMPTY_CELL"
    );
}

#[test]
fn a_customers_mobile_is_a_phone_column_and_an_employees_is_not() {
    let desk = desk_in("GB");
    for (heading, code) in [
        ("Tenant Mobile", 0),
        ("owner_cell", 0),
        ("ParentMobileNo", 0),
        ("Applicant Tel.", 0),
        ("Staff Mobile", 65),
        ("Hotel", 65),
    ] {
        desk.write(&format!("Tenant Name,{heading}\nA,07400 123401\n"));
        desk.run(heading, heading, "").exited(code);
    }

    desk.write("Phone,Do not contact mobile\n07400 123401,Y\n");
    let report = desk.send("a", "Hello", "--where=Do not contact mobile!=N");
    assert_eq!(unsent(&report), "2 REFUSES");
}

#[test]
fn the_shops_toll_free_number_is_no_recipient() {
    let desk = Desk::new(false);
    let csv = "수신거부번호,080번호,등록일시\n01020000001,0801234567,2027-03-11 14:22:10\n";
    let said = import(&desk, "080.csv", csv, &[], 0);
    assert!(
        said.contains("1 opt-out added, 0 already known, 0 rejected"),
        "{said}"
    );
    assert_eq!(
        desk.world.rows("outbox", "SELECT recipient FROM suppress"),
        "01020000001"
    );
    let said = import(
        &desk,
        "two.csv",
        &csv.replace("0801234567", "01020000002"),
        &[],
        65,
    );
    assert!(said.contains("could each hold the recipients"), "{said}");

    let desk = desk_in("US");
    desk.write("Mobile,Office Phone\n303-555-0101,800-555-0199\n");
    assert_eq!(desk.send("a", "Hello", "")["queued"], 1);
    // In Japan, 080 is a mobile.
    import(
        &desk_in("JP"),
        "two.csv",
        "Phone,Mobile\n090-1234-5678,080-1234-5678\n",
        &[],
        65,
    );
}

#[test]
fn a_complete_import_of_the_same_file_and_scope_ends_the_alert_of_a_refused_one() {
    crate::support::side_by_side([false, true], |has_agent| {
        let desk = Desk::new(false);
        let _agent = has_agent.then(|| desk.world.start());
        let is_open = || {
            desk.world
                .command(&["queue", "--trouble"])
                .unwrapped()
                .contains("suppress import")
        };
        let (bad, good) = ("Phone\n010-2000-0001\n010-20\n", "Phone\n010-2000-0001\n");

        import(&desk, "a.csv", bad, &[], 65);
        import(&desk, "b.csv", good, &[], 0);
        import(&desk, "a.csv", good, &["--class=ADVERTISING"], 0);
        import(&desk, "a.csv", good, &["--dry-run"], 0);
        let narrowed = "Phone,Marketing consent\n010-2000-0001,N\n";
        import(
            &desk,
            "a.csv",
            narrowed,
            &["--where=Marketing consent=N"],
            0,
        );
        assert!(is_open());

        import(&desk, "a.csv", good, &["--class=all"], 0);
        assert!(!is_open());
    });
}

#[test]
fn a_condition_warns_only_if_it_may_miss_a_value() {
    let desk = Desk::new(false);
    let cases = [
        (
            "Status",
            ["Booked", "Cancelled", "Completed"],
            "=Booked",
            false,
        ),
        (
            "Status",
            ["Booked", "Confirmed", "Booked"],
            "!=Cancelled",
            false,
        ),
        ("Consent", ["Y", "N", "No"], "=Y", false),
        ("Balance", ["0", "120", "65"], "!=0", false),
        ("Balance", ["0", "120", "0.00"], "!=0", true),
        ("Consent", ["Y", "Yes", "Y"], "=Y", true),
        ("Opted out", ["N", "No", "Y"], "=N", true),
        (
            "Status",
            ["Booked", "Postponed", "Cancelled"],
            "!=Cancelled",
            true,
        ),
        ("Status", ["Booked", "Booked", "Booked"], "=Boked", true),
    ];
    for (index, (heading, values, condition, warns)) in cases.into_iter().enumerate() {
        let rows = values
            .iter()
            .enumerate()
            .map(|(row, value)| format!("010-2000-000{row},{value}\n"));
        desk.write(&format!("Phone,{heading}\n{}", String::from_iter(rows)));
        let name = format!("list{index}");
        let report = desk.send(&name, &name, &format!("--where={heading}{condition}"));
        assert_eq!(
            warnings(&report) == "CHECK_CONDITION",
            warns,
            "{values:?} {condition}"
        );
    }
}

#[test]
fn the_same_text_warns_on_the_next_day_and_not_a_week_later() {
    let desk = Desk::new(false);
    let _agent = desk.world.start();
    desk.write(&patients(1..3)).send("first", "Class", "");
    desk.has("first", "SENT SENT");

    desk.world.skip(DAY);
    assert_eq!(warnings(&desk.send("second", "Class", "")), "OVERLAP");
    desk.has("second", "SENT SENT");
    desk.world.skip(7 * DAY);
    assert_eq!(warnings(&desk.send("third", "Class", "")), "");
}

#[test]
fn a_second_reminder_warns_only_on_the_same_day_or_with_the_same_text() {
    let desk = Desk::new(false);
    desk.write("Phone,Visit\n010-2000-0001,2036-01-20 14:00\n");
    desk.send("day", "See you", REMINDERS);

    for (name, text, before, expected) in [
        ("hours", "Soon", "2h", ""),
        ("week", "See you", "7d", ""),
        ("copy", "See you", "2d", "OVERLAP"),
        ("twin", "Until then", "1d", "OVERLAP"),
    ] {
        let report = desk.send(name, text, &format!("--at-column=Visit|--before={before}"));
        assert_eq!(warnings(&report), expected, "{name}");
    }
}

#[test]
fn a_new_memo_warns_only_if_no_condition_selects_the_status() {
    let desk = Desk::new(false);
    let sheet = |memo: &str| {
        format!("Phone,Visit,Status,Memo\n010-2000-0001,2036-01-20 14:00,Booked,{memo}\n")
    };
    for (name, condition, expected) in [("a", "--where=Status=Booked", false), ("b", "", true)] {
        let flags = format!("{REMINDERS}|{condition}");
        desk.write(&sheet("")).send(name, name, &flags);
        let report = desk
            .write(&sheet("Informed"))
            .send(name, name, &format!("{flags}|--update"));
        assert_eq!(warnings(&report).contains("STATUS_CHANGED"), expected);
    }
}

#[test]
fn a_job_does_not_warn_of_a_row_that_has_changed_after_its_reminder() {
    let desk = Desk::new(true);
    let _agent = desk.world.start();
    let flags = format!("{REMINDERS}|--update");
    let warns = |name: &str, balance: u32| {
        desk.write(&format!(
            "Name,Phone,Visit,Balance\n{name},010-2000-0001,2036-01-11 14:00,{balance}\n"
        ));
        desk.send("loans", "#{Balance} is due", &flags);
        desk.world
            .rows("inbox", "SELECT * FROM job")
            .contains("ROWS_LEFT_OUT")
    };

    assert!(!warns("A", 100));
    desk.has("loans", "SENT");
    assert!(!warns("A", 90));
    assert!(warns("B", 90));
}

#[test]
fn errors_name_only_the_flags_that_help_and_a_hold_takes_yes() {
    let desk = Desk::new(false);
    desk.write("Pet,Phone\nRex,010-2000-0001\nTom,010-2000-0001\n");
    let refused = desk.run("a", "#{Pet} is due", "");
    says(&refused, 65, "--key-column");
    says(&refused, 65, "--skip-invalid");
    desk.send("a", "#{Pet} is due", "--key-column=Pet");
    assert!(
        desk.world
            .exits(0, &["hold", "--batch=a", "--yes"])
            .contains("2 messages")
    );

    let refused = desk.write("Name,Phone\nA,010-2000\n").run("b", "Hello", "");
    assert!(refused.code == 65 && !refused.text().contains("--skip-invalid"));
}

#[test]
fn a_jobs_reminder_asks_for_a_call_only_after_another_name_or_number_or_an_earlier_time() {
    const OTHER: &str = "Name,Phone,Visit\nZ,010-2000-0009,2036-01-10 23:00\n";
    let loan = |name: &str, phone: u32, due: &str| {
        format!("{OTHER}{name},010-2000-000{phone},2036-01-{due}\n")
    };
    let cases = [
        (true, OTHER.to_owned(), 0),
        (true, loan("A", 1, "25 14:00"), 0),
        (true, loan("B", 1, "11 14:00"), 1),
        (true, loan("B", 1, "11 16:00"), 1),
        (true, loan("A", 2, "11 14:00"), 1),
        (true, loan("A", 1, "10 09:00"), 1),
        (false, OTHER.to_owned(), 1),
    ];
    crate::support::side_by_side(cases, |(is_job, changed, calls)| {
        let desk = Desk::new(is_job);
        let _agent = desk.world.start();
        let flags = format!("{REMINDERS}|--update");
        desk.write(&loan("A", 1, "11 14:00"))
            .send("loans", "#{Name}: #{Visit}", &flags);
        desk.has("loans", "SENT SENT");

        // The next run must not take that back.
        for _ in 0..2 {
            desk.write(&changed)
                .send("loans", "#{Name}: #{Visit}", &flags);
            let sql = "SELECT count(*) FROM fact WHERE kind = 'TO_CALL'";
            assert_eq!(desk.world.ask("inbox", sql), Some(calls), "{changed}");
        }
    });
}

#[test]
fn only_a_jobs_first_run_warns_of_reminders_that_go_at_once() {
    let desk = Desk::new(true);
    let _agent = desk.world.start();
    let mut csv = "Phone,Visit\n".to_owned();
    for (number, expected) in [(1, "SENT_AT_ONCE"), (2, "")] {
        csv += &format!("010-2000-000{number},2036-01-10 12:00\n");
        let report = desk.write(&csv).send("tables", "Soon", REMINDERS);
        assert_eq!(
            (warnings(&report).as_str(), &report["queued"]),
            (expected, &1.into())
        );
    }
}
