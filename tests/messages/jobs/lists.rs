//! `send --job`, and empty lists.

use super::output::warnings;
use super::{HOUR, problems, status};
use crate::support::{World, wait};

const REMINDERS: &str = "send --batch visits --text #{Name} --at-column Time --before 1d --update";
const JOB: &str = "--job visits --overdue 15m --yes";
const HEADINGS: &str = "Name\tPhone\tTime\n";
const KIM: &str = "Kim\t010-2000-0001\t2027-01-09 14:00\n";

fn clinic() -> World {
    let world = World::with(
        "payload = 'neutral'\nbody = '{\"to\": {{ recipient }}, \"text\": {{ text }}}'",
    );
    world.set_now_ms(1_798_761_600_000);
    world
}

/// `arguments` are followed by the file.
#[track_caller]
fn send(world: &World, code: i32, arguments: &str, rows: &[&str]) -> String {
    world.write("list", &rows.concat());
    let command = format!("{REMINDERS} {arguments} {}", world.path("list").display());
    world.exits(code, &Vec::from_iter(command.split(' ')))
}

#[track_caller]
fn is(world: &World, status: &str) {
    wait(status, || {
        world.rows("inbox", "SELECT status FROM inbox") == status
    });
}

#[test]
fn an_empty_result_cancels_the_last_appointment_only_with_cancel_most() {
    let world = clinic();
    let _agent = world.start();
    let (careful, bold) = (
        format!("{JOB} -- cat"),
        format!("{JOB} --cancel-most -- cat"),
    );
    send(&world, 64, "--job visits --overdue 15m -- cat", &[]);
    send(&world, 0, &careful, &[]);

    for empty in ["", HEADINGS] {
        assert!(
            !send(&world, 0, &careful, &[HEADINGS, KIM]).contains("Kim"),
            "a journal gets no names"
        );
        is(&world, "PENDING");
        send(&world, 1, &careful, &[empty]);
        assert!(problems(&world).contains("JOB_FAILED"));
        send(&world, 65, &bold, &["Error: no such column: phone\n"]);
        is(&world, "PENDING");

        send(&world, 0, &bold, &[empty]);
        is(&world, "CANCELLED");
        assert_eq!(problems(&world), "JOB_CANCELLED_MOST");
    }
}

#[test]
fn a_file_with_only_headings_needs_expect_rows_0() {
    let world = clinic();
    let _agent = world.start();
    send(&world, 0, "--yes", &[HEADINGS, KIM]);
    send(&world, 65, "--dry-run", &[HEADINGS]);
    assert_eq!(problems(&world), "");
    send(&world, 65, "--yes --cancel-most", &[HEADINGS]);
    send(&world, 65, "--yes --cancel-most --expect-rows 0", &[]);
    assert_eq!(
        status(&world)["unused_input"][0]["dedup_key"],
        "batch:visits"
    );

    send(
        &world,
        0,
        "--yes --cancel-most --expect-rows 0",
        &[HEADINGS],
    );
    is(&world, "CANCELLED");
    assert_eq!(problems(&world), "");
}

#[test]
fn an_invalid_row_is_reported_once_wherever_it_stands() {
    let world = clinic();
    let _agent = world.start();
    let (job, lee) = (format!("{JOB} -- cat"), "Lee\t010-12\t2027-01-09 15:00\n");
    send(&world, 0, &job, &[HEADINGS, KIM, lee]);
    assert_eq!(
        status(&world)["unused_input"][0]["field"],
        "row 3, column B"
    );
    world.exits(0, &["handled", "--all", "--yes"]);
    send(&world, 0, &job, &[HEADINGS, lee, KIM]);
    assert_eq!(problems(&world), "");

    send(
        &world,
        0,
        &job,
        &[HEADINGS, KIM, &lee.replace("-12", "-123")],
    );
    assert_eq!(problems(&world), "INPUT_UNUSED");
    send(
        &world,
        0,
        &job,
        &[HEADINGS, KIM, &lee.replace("-12", "-2000-0002")],
    );
    assert_eq!(problems(&world), "");
}

#[test]
fn a_slow_run_does_not_bring_back_what_a_later_one_has_cancelled() {
    let world = clinic();
    let agent = world.start();
    let job = format!("{JOB} --cancel-most -- cat");
    send(&world, 0, &job, &[HEADINGS, KIM]);

    let command = format!("{REMINDERS} {JOB} -- sh -c");
    let script = "cat list; touch read; until [ -e go ]; do sleep 0.1; done";
    let mut slow = world
        .program(&Vec::from_iter(command.split(' ').chain([script])))
        .current_dir(world.path(""))
        .spawn()
        .unwrap();
    wait("it has read the list", || world.path("read").exists());
    send(&world, 0, &job, &[]);
    agent.stop();
    let _agent = world.start();
    world.write("go", "");
    assert!(slow.wait().unwrap().success());
    is(&world, "CANCELLED");
}

#[test]
fn a_row_whose_send_time_has_passed_is_unused_input() {
    let world = clinic();
    let _agent = world.start();
    let list = format!("{HEADINGS}{}", KIM.replace("2027-01-09", "2026-12-30"));
    let command = format!("send --batch b --text Hello --at-column Time --update {JOB} -- printf");
    for output in [list.as_str(), HEADINGS] {
        world.exits(0, &Vec::from_iter(command.split(' ').chain([output])));
        assert_eq!(problems(&world), "INPUT_UNUSED");
    }
}

#[test]
fn a_job_that_the_backup_lacks_repeats_nothing_after_the_period_is_accounted_for() {
    let world = clinic();
    let backup = world.path("backup").display().to_string();
    let (job, due) = (format!("{JOB} -- cat"), KIM.replace("01-09", "01-01"));
    world.exits(0, &["backup", &backup]);
    let agent = world.start();
    send(&world, 0, &job, &[HEADINGS, &due]);
    is(&world, "SENT");
    agent.stop();

    world.lose_disk();
    for command in [
        &["restore", &backup][..],
        &["adopt"],
        &["adopt", "--accounted", "--yes"],
    ] {
        world.exits(0, command);
    }
    let _agent = world.start();
    send(&world, 0, &job, &[HEADINGS, &due]);
    is(&world, "HELD");
    assert!(
        status(&world)["problems"]
            .to_string()
            .contains("PERIOD_MISSING")
    );

    world.hurry("it is accounted for", || {
        world.command(&["adopt", "--accounted", "--yes"]).code == 0
    });
    send(
        &world,
        0,
        &job,
        &[HEADINGS, &due, &due.replace("0001", "0002")],
    );
    wait("only the new row goes", || {
        world.count("SENT") == 1 && world.count("HELD") == 1
    });
}

#[test]
fn rows_that_a_quotation_mark_or_a_cr_joins_or_cuts_get_a_warning() {
    let world = clinic();
    let _agent = world.start();
    let job = format!("{JOB} --cancel-most -- cat");
    let lee = "Lee\"\t010-2000-0002\t2027-01-09 15:00\n";
    let quoted_csv = "Name,Phone,Time\r\n\"Kim,\r\nJr.\",010-2000-0001,2027-01-09 14:00\r\n";

    for (rows, expected) in [
        (&[HEADINGS, "\"", KIM, lee][..], Some("MISREAD_ROWS")),
        (
            &[HEADINGS, &KIM.replace("Kim", "Kim\r\\nJr.")],
            Some("MISREAD_ROWS"),
        ),
        // This row is invalid, so nothing damaged is sent.
        (&[HEADINGS, &KIM.replace("Kim", "Kim\\nJr.")], None),
        (&[HEADINGS, KIM, lee], None),
        (&[quoted_csv], None),
    ] {
        world.skip(25 * HOUR);
        send(&world, 0, &job, rows);
        assert_eq!(
            problems(&world).contains("JOB_OUTPUT_DAMAGED"),
            expected.is_some(),
            "{rows:?}"
        );
        if let Some(code) = expected {
            assert!(warnings(&world).contains(code), "{rows:?}");
        }
    }
}

#[test]
fn a_list_that_has_only_ever_had_headings_says_so() {
    let world = clinic();
    let says_so =
        || send(&world, 0, "--job visits --dry-run -- cat", &[HEADINGS]).contains("never printed");
    assert!(says_so());

    send(&world, 0, &format!("{JOB} -- cat"), &[HEADINGS, KIM]);
    assert!(!says_so());
}

#[test]
fn an_overdue_reminder_waits_for_the_morning_unless_it_would_expire_first() {
    let world = clinic();
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    world.write(
        "onceward.toml",
        &settings.replace("[agent]", "[agent]\nquiet_hours = ['21:00', '08:00']"),
    );
    world.set_now_ms(
        "2027-01-09T00:02+09:00"
            .parse::<jiff::Timestamp>()
            .unwrap()
            .as_millisecond(),
    );
    let _agent = world.start();

    let job = format!("{JOB} -- cat");
    let rows = [HEADINGS, KIM, "Lee\t010-2000-0002\t2027-01-09 07:30\n"];
    let statuses = || world.rows("inbox", "SELECT status FROM inbox ORDER BY recipient");
    assert!(send(&world, 0, "--job visits --dry-run -- cat", &rows).contains("quiet hours end"));
    send(&world, 0, &job, &rows);
    wait("only the early one goes", || statuses() == "PENDING\nSENT");

    world.skip(7 * HOUR);
    send(&world, 0, &job, &rows);
    let due = "SELECT time(not_before_ms / 1000, 'unixepoch', '+9 hours') FROM inbox WHERE status = 'PENDING'";
    assert_eq!(world.rows("inbox", due), "08:00:00");

    world.skip(HOUR);
    send(&world, 0, &job, &rows);
    wait("the other goes in the morning", || {
        statuses() == "SENT\nSENT"
    });
}

#[test]
fn a_reminder_that_a_restore_has_lost_does_not_look_scheduled_at_night() {
    let world = clinic();
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    world.write(
        "onceward.toml",
        &settings.replace("[agent]", "[agent]\nquiet_hours = ['21:00', '08:00']"),
    );
    world.set_now_ms(
        "2027-01-08T22:00+09:00"
            .parse::<jiff::Timestamp>()
            .unwrap()
            .as_millisecond(),
    );
    let backup = world.path("backup").display().to_string();
    world.exits(0, &["backup", &backup]);
    world.lose_disk();
    world.exits(0, &["restore", &backup]);
    world.exits(0, &["adopt"]);
    let _agent = world.start();

    send(&world, 0, &format!("{JOB} -- cat"), &[HEADINGS, KIM]);
    is(&world, "HELD");
    world.exits(0, &["release", "--restored", "--scheduled", "--yes"]);
    is(&world, "HELD");
}

#[test]
#[ignore = "a long scenario"]
fn a_large_list_can_be_previewed_while_the_agent_runs() {
    let world = clinic();
    let _agent = world.start();
    let note = "x".repeat(1_000);
    let row = |number| format!("Kim\t010-2000-{number:04}\t2027-01-09 14:00\t{note}\n");
    let rows = String::from_iter((0..1_200).map(row));

    let arguments = "--job visits --overdue 15m --dry-run -- cat";
    let said = send(&world, 0, arguments, &["Name\tPhone\tTime\tNote\n", &rows]);
    assert!(said.contains("1200") || said.contains("1,200"), "{said}");
}

#[test]
fn a_row_that_says_cancelled_costs_only_its_own_reminder_and_alerts_once() {
    let world = clinic();
    let agent = world.start();
    let job = format!("{JOB} -- cat");
    let headings = HEADINGS.replace('\n', "\tNote\n");
    let cancelled = KIM.replace('\n', "\tcancelled\n");
    let lee = "Lee\t010-2000-0002\t2027-01-09 15:00\t\n";
    let alerts = || agent.log().matches("alert: ").count();

    send(&world, 0, &job, &[&headings, &cancelled, lee]);
    is(&world, "PENDING");
    assert_eq!(problems(&world), "INPUT_UNUSED");
    world.hurry("the alert", || alerts() > 0);

    world.exits(0, &["handled", "--all", "--yes"]);
    send(&world, 0, &job, &[&headings, lee, &cancelled]);
    assert_eq!(problems(&world), "");
    assert_eq!(
        world.rows("inbox", "SELECT recipient FROM inbox"),
        "01020000002"
    );
}

#[test]
fn a_problem_that_only_an_earlier_release_raises_ends_with_the_next_start() {
    let world = clinic();
    send(&world, 0, &format!("{JOB} -- cat"), &[HEADINGS, KIM]);
    let stored = "INSERT INTO problem (kind, subject, severity, since_ms, what, to_do, suspends)
                  VALUES ('JOB_MARKED_VOID', 'visits', 'warning', 1, 'x', 'y', 0);
                  UPDATE job SET warnings = json_object('MARKED_VOID', since_ms)";
    world.open("inbox").execute_batch(stored).unwrap();
    assert!(
        !world
            .command(&["status"])
            .text()
            .contains("JOB_MARKED_VOID")
    );

    let _agent = world.start();
    assert_eq!(problems(&world), "");
    world.hurry("it is no longer stored", || {
        world
            .rows("inbox", "SELECT kind FROM problem WHERE subject = 'visits'")
            .is_empty()
    });
}
