//! What one list's messages and updates mean for another list, through the command or a job.

use std::time::Duration;

use super::desk::{Desk, REMINDERS, by_command_and_job, unsent};
use super::{patients, says};

const HOUR: Duration = Duration::from_secs(3_600);
const SALE: &str = "20% off\nall week";

#[test]
fn a_text_is_not_repeated_on_its_day_under_another_name_nor_by_a_later_upload() {
    by_command_and_job(|desk| {
        let _agent = desk.world.start();
        desk.write(&patients(1..3)).send("first", SALE, "");
        desk.has("first", "SENT SENT");
        desk.world.skip(HOUR);

        let marked = "(광고)Shop\n20% off all week\n무료수신거부 080-123-4567";
        for (batch, text) in [("spaces", "20%  off all week "), ("marks", marked)] {
            let report = desk.send(batch, text, "");
            assert_eq!(unsent(&report), "2 IN_OTHER_BATCH, 3 IN_OTHER_BATCH");
        }
        assert_eq!(desk.send("other-words", "30% off", "")["queued"], 2);

        desk.write(&patients(1..4)).send("second", SALE, "");
        desk.has("second", "SENT");
        assert!(
            desk.world
                .exits(0, &["batch", "second"])
                .contains("left to the list first")
        );

        // Even after the first list is no longer compared.
        for days in [1, 40] {
            desk.world.skip(24 * days * HOUR);
            for flags in ["", "--update"] {
                let report = desk.send("second", SALE, flags);
                assert_eq!(unsent(&report), "2 IN_OTHER_BATCH, 3 IN_OTHER_BATCH");
            }
        }
        desk.write(&patients(1..3));
        assert_eq!(desk.send("marks", marked, "")["queued"], 0);
        assert_eq!(desk.world.vendor.ledger().totals().accepted, 5);
    });
}

#[test]
fn a_repeat_on_the_next_day_goes() {
    by_command_and_job(|desk| {
        let _agent = desk.world.start();
        desk.write(&patients(1..3)).send("first", SALE, "");
        desk.has("first", "SENT SENT");

        assert_eq!(desk.send("planned", SALE, "--at=3d")["queued"], 2);
        desk.world.skip(24 * HOUR);
        desk.send("second", SALE, "");
        desk.has("second", "SENT SENT");
    });
}

#[test]
fn an_advertisement_that_was_skipped_for_an_opt_out_does_not_go_as_a_notice() {
    by_command_and_job(|desk| {
        let _agent = desk.world.start();
        let refusal = ["suppress", "add", "010-2000-0001", "--class=ADVERTISING"];
        desk.world.exits(0, &refusal);
        desk.write(&patients(1..3))
            .send("first", SALE, "--advertising");
        desk.has("first", "SKIPPED SENT");

        says(&desk.run("again", SALE, ""), 65, "with --advertising");
        let report = desk.send("again", SALE, "--advertising");
        assert_eq!(unsent(&report), "3 IN_OTHER_BATCH");
        desk.has("again", "SKIPPED");

        desk.world.skip(7 * 24 * HOUR);
        says(&desk.run("next-week", SALE, ""), 65, "with --advertising");
        assert_eq!(desk.send("closed", "We are closed", "")["queued"], 2);

        // A list that is not new is not refused.
        desk.write(&patients(3..4)).send("running", "Hello", "");
        let report = desk.write(&patients(1..2)).send("running", SALE, "");
        assert_eq!(unsent(&report), "2 IN_OTHER_BATCH");
    });
}

#[test]
fn an_upload_is_refused_while_the_same_message_waits_in_another_list() {
    by_command_and_job(|desk| {
        let _agent = desk.world.start();
        desk.write(&patients(1..3))
            .send("first", SALE, "--at=15:00");
        desk.has("first", "PENDING PENDING");

        let refused = desk.run("second", SALE, "");
        says(&refused, 1, "the list first is still waiting");
        says(&refused, 1, "Upload this file under that name");

        // One customer was cancelled alone, and the other with the list.
        desk.world
            .exits(0, &["cancel", "--batch=first", "--to=010-2000-0001"]);
        desk.world.exits(0, &["cancel", "--batch=first"]);
        assert_eq!(unsent(&desk.send("second", SALE, "")), "2 IN_OTHER_BATCH");
        desk.has("second", "SENT");
    });
}

#[test]
fn an_advertisement_that_waits_for_the_morning_has_that_day_too() {
    let desk = Desk::new(false);
    desk.world.set_time_of_day(22);
    desk.write(&patients(1..3))
        .send("first", SALE, "--advertising");

    let second = desk.run("second", SALE, "--advertising|--at=tomorrow 11:00");
    says(&second, 1, "the list first is still waiting");
}

#[test]
fn a_row_that_was_left_out_goes_once_the_other_message_can_never_go() {
    by_command_and_job(|desk| {
        desk.world.faults(&["first=1,status=500"]);
        let _agent = desk.world.start();
        desk.write(&patients(1..2)).send("first", SALE, "");
        desk.has("first", "ERROR");
        assert_eq!(desk.send("second", SALE, "")["duplicates"], 1);

        let id = desk.world.rows("inbox", "SELECT message_id FROM inbox");
        desk.world.exits(0, &["settle", &id, "--failed"]);
        assert_eq!(
            desk.send("second", SALE, "")["duplicates"],
            1,
            "it can be resent"
        );

        desk.world.exits(0, &["cancel", "--batch=first"]);
        assert_eq!(desk.send("second", SALE, "")["queued"], 1);
    });
}

fn bookings(rows: &[(u32, &str)]) -> String {
    let row = |(id, visit): &(u32, &str)| format!("P{id},010-2000-000{id},2036-01-{visit}\n");
    "Name,Phone,Visit\n".to_owned() + &String::from_iter(rows.iter().map(row))
}

const WEEK: [(u32, &str); 4] = [
    (1, "14 14:00"),
    (2, "15 14:00"),
    (3, "15 15:00"),
    (4, "15 16:00"),
];
const UPDATE: &str = "--update|--cancel-most";

fn start_two_lists(desk: &Desk) {
    desk.write(&bookings(&WEEK));
    desk.send("day", "Hi #{Name}", REMINDERS);
    desk.send("hour", "Soon, #{Name}", "--at-column=Visit|--before=2h");
    desk.has("hour", "PENDING PENDING PENDING PENDING");
}

#[test]
fn an_update_holds_a_second_lists_reminders_of_dropped_bookings_once() {
    by_command_and_job(|desk| {
        let _agent = desk.world.start();
        start_two_lists(desk);

        // The first booking is before the file's first day, one is deleted, and one has moved.
        let changed = bookings(&[WEEK[1], (4, "15 17:00")]);
        desk.write(&changed).send("day", "Hi #{Name}", UPDATE);
        desk.has("hour", "PENDING PENDING HELD HELD");

        desk.write(&bookings(&WEEK))
            .send("hour", "Soon, #{Name}", UPDATE);
        desk.has("hour", "PENDING PENDING PENDING PENDING");
        desk.write(&changed).send("day", "Hi #{Name}", UPDATE);
        desk.has("hour", "PENDING PENDING PENDING PENDING");

        // A booking that returns and is deleted again is held again.
        let returned = bookings(&[WEEK[1], WEEK[2], (4, "15 17:00")]);
        desk.write(&returned).send("day", "Hi #{Name}", UPDATE);
        desk.write(&changed).send("day", "Hi #{Name}", UPDATE);
        desk.has("hour", "PENDING PENDING HELD PENDING");
    });
}

#[test]
fn cancel_related_cancels_them_instead() {
    by_command_and_job(|desk| {
        let _agent = desk.world.start();
        start_two_lists(desk);

        desk.write(&bookings(&WEEK[1..3]));
        desk.send("day", "Hi #{Name}", &format!("{UPDATE}|--cancel-related"));
        desk.has("hour", "PENDING PENDING PENDING CANCELLED");
    });
}

#[test]
fn a_reminder_that_was_left_out_stays_so_when_it_is_reworded() {
    by_command_and_job(|desk| {
        desk.write(&bookings(&WEEK[..1]))
            .send("day", "Hi #{Name}", REMINDERS);
        desk.write(&bookings(&WEEK[..2]));
        assert_eq!(desk.send("copy", "Hi  #{Name}", REMINDERS)["duplicates"], 1);

        assert_eq!(desk.send("copy", "Dear #{Name}", UPDATE)["duplicates"], 1);
        let second_reminder = format!("{UPDATE}|--before=2h");
        assert_eq!(desk.send("copy", "Soon", &second_reminder)["queued"], 1);
    });
}

#[test]
fn a_rejected_message_is_repeated_only_once_it_cannot_be_resent() {
    let desk = Desk::new(false);
    let _agent = desk.world.start();
    desk.world.faults(&["status=400"]);
    desk.write(&patients(1..2)).send("first", SALE, "");
    desk.has("first", "FAILED");
    desk.world.faults(&[]);
    desk.world.skip(HOUR);

    assert_eq!(unsent(&desk.send("second", SALE, "")), "2 IN_OTHER_BATCH");

    let _ = desk.world.command(&["cancel", "--batch=first", "--yes"]);
    desk.send("second", SALE, "");
    desk.has("second", "SENT");
    let _ = desk.world.command(&["resend", "--batch=first", "--yes"]);
    desk.has("first", "FAILED");
}

#[test]
fn a_text_that_is_advertising_only_by_its_mark_does_not_go_as_a_notice_either() {
    let desk = Desk::new(false);
    let _agent = desk.world.start();
    let refusal = ["suppress", "add", "010-2000-0001", "--class=ADVERTISING"];
    desk.world.exits(0, &refusal);
    desk.write(&patients(1..3)).send("first", "(광고) Sale", "");
    desk.has("first", "SKIPPED SENT");

    let second = desk.run("second", "Sale", "--at=tomorrow 10:00");
    says(&second, 65, "with --advertising");
}

#[test]
fn a_row_that_waits_in_another_list_does_not_stop_an_update() {
    by_command_and_job(|desk| {
        let _agent = desk.world.start();
        desk.write(&patients(1..2)).send("first", SALE, "--at=2h");
        let flags = "--update|--at=2h|--cancel-most";
        desk.write(&patients(2..4)).send("second", SALE, flags);

        let report = desk.write(&patients(1..3)).send("second", SALE, flags);
        assert_eq!(unsent(&report), "2 IN_OTHER_BATCH");
        desk.has("second", "PENDING CANCELLED");
    });
}
