//! Correct work in one list does not stop another's messages, and what one sheet plainly says
//! reaches the others. Whoever gets nothing is seen.

use std::time::Duration;

use super::desk::{Desk, REMINDERS, by_command_and_job, unsent};
use super::uploads::api;
use super::{codes, patients, says};
use crate::support::wait;

const DAY: Duration = Duration::from_secs(86_400);
const UPDATE: &str = "--update|--cancel-most";
const ASK: &str = "Please confirm, #{Name}";
const REMIND: &str = "#{Name}, see you at #{Visit}";
const PARCEL: &str = "A parcel has come";

/// Each row is a patient's digit, a time in January 2036 and a status.
fn visits(rows: &[(u32, &str, &str)]) -> String {
    let row = |(id, visit, status): &(u32, &str, &str)| {
        format!("P{id},010-2000-000{id},2036-01-{visit},{status}\n")
    };
    "Name,Phone,Visit,Status\n".to_owned() + &String::from_iter(rows.iter().map(row))
}

#[test]
fn a_row_that_one_list_excludes_is_gone_for_another_only_if_that_is_a_fact() {
    by_command_and_job(|desk| {
        desk.listen();
        let _agent = desk.world.start();
        let sheet = |statuses: [&str; 4]| {
            let rows = (1..).zip(statuses).map(|(id, one)| (id, "15 14:00", one));
            desk.write(&visits(&Vec::from_iter(rows)))
        };
        let ask = "--at-column=Visit|--before=3d|--where=Status=Unconfirmed";
        sheet(["Unconfirmed"; 4]).send("ask", ASK, ask);
        desk.send("all", REMIND, REMINDERS);
        let own = "--at-column=Visit|--before=2h|--where=Status!=Postponed";
        desk.send("own", "Soon", own);

        sheet(["Confirmed", "Unconfirmed", "Unconfirmed", "Unconfirmed"]);
        let report = desk.send("ask", ASK, &format!("{ask}|{UPDATE}|--cancel-related"));
        assert_eq!(report["related"].as_array().map(Vec::len), Some(0));

        sheet(["Confirmed", "Cancelled", "Postponed", "Unconfirmed"]);
        desk.send("ask", ASK, &format!("{ask}|{UPDATE}"));
        desk.has("ask", "CANCELLED CANCELLED CANCELLED PENDING");
        desk.has("all", "PENDING HELD PENDING PENDING");
        desk.has("own", "PENDING HELD HELD PENDING");
        wait("it alerts", || desk.alerts().contains("on hold"));
    });
}

#[test]
fn a_second_parcel_that_is_left_to_the_mornings_list_alerts_once() {
    by_command_and_job(|desk| {
        desk.listen();
        let _agent = desk.world.start();
        desk.write(&patients(1..3)).send("noon", PARCEL, "");
        desk.has("noon", "SENT SENT");
        desk.send("other-words", "Another parcel has come", "");
        assert_eq!(desk.unused(), "");

        desk.write(&patients(1..4)).send("evening", PARCEL, "");
        desk.send("evening", PARCEL, "");
        assert_eq!(desk.unused(), "batch:evening:elsewhere");
        wait("it alerts", || desk.alerts().contains("partly ignored"));
        let trouble = desk.world.command(&["queue", "--trouble"]).unwrapped();
        assert!(trouble.contains("one list with a key column, or other words"));

        desk.world.exits(0, &["handled", "--unused"]);
        desk.send("evening", PARCEL, "");
        assert_eq!(desk.unused(), "");
    });
}

#[test]
fn the_api_reports_rows_left_to_another_list_but_no_preview_or_reminder_does() {
    let desk = Desk::new(false);
    let _agent = desk.world.start();
    desk.write(&visits(&[(1, "15 14:00", "Booked")]));
    desk.send("monday", REMIND, REMINDERS);
    assert_eq!(desk.send("tuesday", REMIND, REMINDERS)["duplicates"], 1);
    desk.write(&patients(1..2)).send("noon", "Parcel", "");
    desk.has("noon", "SENT");

    let route = "POST /v1/batches?batch=evening&text=Parcel";
    let preview = api(&desk.world, route, &patients(1..2), 200);
    assert_eq!(desk.unused(), "");

    let code = preview["confirmation"].as_str().expect("a code");
    let confirm = format!("{route}&confirm={code}");
    api(&desk.world, &confirm, &patients(1..2), 200);
    assert_eq!(desk.unused(), "batch:evening:elsewhere");
}

/// Two classes that share the third and fourth families.
fn schedule_two_classes(desk: &Desk) {
    desk.write(&patients(1..5)).send("a", PARCEL, "--at=15:00");
    desk.has("a", "PENDING PENDING PENDING PENDING");
    let report = desk.write(&patients(3..7)).send("b", PARCEL, "--at=15:00");
    assert_eq!(unsent(&report), "2 IN_OTHER_BATCH, 3 IN_OTHER_BATCH");
}

#[test]
fn shared_families_are_left_out_and_only_more_than_half_refuse_a_class() {
    by_command_and_job(|desk| {
        let _agent = desk.world.start();
        schedule_two_classes(desk);

        desk.write(&(patients(1..3) + "P9,010-2000-0009\n"));
        let refused = desk.run("c", PARCEL, "--at=15:00");
        says(&refused, 1, "Upload this file under that name");
        assert_eq!(desk.send("a", PARCEL, "")["queued"], 1);

        desk.world.skip(DAY / 4);
        desk.has("a", "SENT SENT SENT SENT SENT");
        desk.has("b", "SENT SENT");
    });
}

#[test]
fn a_cancellation_names_the_lists_that_rely_on_it_and_their_upload_then_sends() {
    let desk = Desk::new(false);
    let _agent = desk.world.start();
    schedule_two_classes(&desk);
    let cancel = |flags: &[&str]| {
        let said = desk
            .world
            .exits(0, &[&["cancel", "--batch=a"], flags].concat());
        said.contains("their messages: b.")
    };

    assert!(!cancel(&["--to=010-2000-0001"]));
    assert!(cancel(&["--to=010-2000-0003"]));
    assert_eq!(unsent(&desk.send("b", PARCEL, "")), "3 IN_OTHER_BATCH");

    assert!(cancel(&[]));
    assert_eq!(desk.send("b", PARCEL, "")["queued"], 1);
    desk.has("b", "PENDING PENDING PENDING PENDING");
    assert_eq!(desk.unused(), "");
}

#[test]
fn a_message_cancelled_for_one_customer_is_not_brought_back_by_a_job_or_a_reminder() {
    let desk = Desk::new(true);
    let _agent = desk.world.start();
    schedule_two_classes(&desk);
    desk.world
        .exits(0, &["cancel", "--batch=a", "--to=010-2000-0003"]);
    assert_eq!(desk.send("b", PARCEL, "--at=15:00")["queued"], 0);

    let desk = Desk::new(false);
    let _agent = desk.world.start();
    desk.write(&visits(&[
        (1, "15 14:00", "Booked"),
        (2, "15 14:00", "Booked"),
    ]));
    desk.send("monday", REMIND, REMINDERS);
    desk.send("tuesday", REMIND, REMINDERS);
    desk.has("monday", "PENDING PENDING");
    let cancel = ["cancel", "--batch=monday", "--to=010-2000-0001"];
    assert!(!desk.world.exits(0, &cancel).contains("tuesday"));
    assert!(desk.world.exits(0, &cancel[..2]).contains("tuesday"));
    let report = desk.send("tuesday", REMIND, REMINDERS);
    assert_eq!(unsent(&report), "2 IN_OTHER_BATCH");
}

#[test]
fn an_update_that_removes_a_shared_row_names_the_list_that_relies_on_it() {
    by_command_and_job(|desk| {
        let _agent = desk.world.start();
        schedule_two_classes(desk);
        desk.world.exits(0, &["handled", "--unused"]);

        let report = desk.write(&patients(2..5)).send("a", PARCEL, UPDATE);
        assert_eq!(codes(&report["warnings"]), [""; 0]);
        let report = desk.write(&patients(2..4)).send("a", PARCEL, UPDATE);
        assert_eq!(codes(&report["warnings"]), ["LEFT_TO_THIS_BATCH"]);
        assert_eq!(desk.unused(), "batch:b:uncovered");

        let report = desk.write(&patients(3..7)).send("b", PARCEL, "");
        assert_eq!(unsent(&report), "2 IN_OTHER_BATCH");
        assert_eq!(desk.unused(), "");
    });
}

#[test]
fn a_condition_on_a_quoted_column_can_be_dropped() {
    let desk = Desk::new(false);
    let text = "Dr #{Doctor} is off";
    desk.write("Phone,Doctor\n010-2000-0001,Kim\n010-2000-0002,Lee\n");
    let ignore = "--ignore-column=Doctor";
    says(&desk.run("a", text, ignore), 65, "cannot be ignored");

    desk.send("a", text, "--where=Doctor=Kim");
    says(&desk.run("a", text, ""), 65, "ignore that column");
    assert_eq!(desk.send("a", text, ignore)["queued"], 1);
}

#[test]
fn a_list_that_announces_a_cancellation_holds_the_reminder_and_is_not_held_itself() {
    let desk = Desk::new(false);
    let _agent = desk.world.start();
    desk.write(&visits(&MONDAY[..2]))
        .send("monday", REMIND, BOOKED);

    desk.write(&visits(&[MONDAY[0], (2, "15 14:00", "Cancelled")]));
    let cancelled = "--at-column=Visit|--before=2d|--where=Status=Cancelled";
    desk.send("sorry", "Your visit is cancelled", cancelled);
    desk.has("monday", "PENDING HELD");

    assert_eq!(desk.send("tuesday", REMIND, BOOKED)["contradicted"], 0);
    desk.has("sorry", "PENDING");
}

#[test]
fn each_plain_refusal_holds_an_advertisement_even_in_a_sheet_of_reminders() {
    let desk = Desk::new(false);
    let _agent = desk.world.start();
    desk.write(&patients(1..7))
        .send("sale", "Sale", "--advertising|--at=15:00");

    for (id, (heading, cell, flags)) in (1..).zip([
        ("광고수신동의", "N", REMINDERS),
        ("Consent", "N", "--where=Consent=Y"),
        (
            "Marketing consent",
            "N",
            "--advertising|--where=Marketing consent=Y",
        ),
        ("수신거부", "Y", "--where=수신거부=N"),
        ("Note", "unsubscribed", ""),
    ]) {
        let other = if heading == "수신거부" { "N" } else { "Y" };
        let rows = format!(
            "010-2000-000{id},2036-01-15 14:00,{cell}\n010-2000-0006,2036-01-15 14:00,{other}\n"
        );
        desk.write(&format!("Phone,Visit,{heading}\n{rows}"));
        let report = desk.send(&format!("list-{id}"), &format!("{id}: #{{Visit}}"), flags);
        assert_eq!(report["contradicted"], 1, "{heading}");
    }
    desk.has("sale", "HELD HELD HELD HELD HELD PENDING");
}

#[test]
fn a_later_upload_does_not_lose_the_lists_condition_unless_it_is_a_job() {
    by_command_and_job(|desk| {
        let graded = "Name,Phone,Grade\nP1,010-2000-0001,Gold\nP2,010-2000-0002,Silver\n";
        desk.write(graded).send("a", PARCEL, "--where=Grade=Gold");
        if desk.is_job {
            assert_eq!(desk.send("a", PARCEL, "--update")["queued"], 1);
            return;
        }

        for flags in ["", "--update|--where=Name!=P1"] {
            says(&desk.run("a", PARCEL, flags), 65, "this upload has none");
        }
        assert_eq!(unsent(&desk.send("a", PARCEL, "--update")), "3 EXCLUDED");
        assert_eq!(desk.send("a", PARCEL, "--where=Grade=Silver")["queued"], 1);

        desk.write(&patients(1..4));
        for flags in ["", "--update"] {
            says(&desk.run("a", PARCEL, flags), 65, "which the file lacks");
        }
        let typo = "--ignore-column=Grade|--ignore-column=Typo";
        says(&desk.run("a", PARCEL, typo), 65, "needs a column");
        let dropped = desk.send("a", PARCEL, "--update|--ignore-column=Grade");
        assert_eq!(dropped["queued"], 1);
        assert_eq!(
            desk.write(&patients(1..5)).send("a", PARCEL, "")["queued"],
            1
        );
    });
}

#[test]
fn last_weeks_advertisement_is_no_notice_for_other_customers_either() {
    by_command_and_job(|desk| {
        let _agent = desk.world.start();
        desk.write(&patients(1..2));
        desk.send("sale", "20% off", "--advertising");
        desk.has("sale", "SENT");
        desk.send("mistake", "Closed", "--advertising|--at=15:00");
        desk.world.exits(0, &["cancel", "--batch=mistake"]);

        desk.world.skip(7 * DAY);
        desk.write(&patients(2..3));
        says(&desk.run("again", "20%  off", ""), 65, "with --advertising");
        assert_eq!(desk.send("again", "20% off", "--advertising")["queued"], 1);
        assert_eq!(desk.send("closed", "Closed", "")["queued"], 1);
        desk.has("again", "SENT");

        desk.world.skip(31 * DAY);
        assert_eq!(desk.send("much-later", "20% off", "")["queued"], 1);
    });
}

const MONDAY: [(u32, &str, &str); 5] = [
    (1, "15 09:00", "Booked"),
    (2, "15 14:00", "Booked"),
    (3, "15 15:00", "Booked"),
    (4, "15 16:00", "Booked"),
    (5, "20 16:00", "Booked"),
];
const BOOKED: &str = "--at-column=Visit|--before=1d|--at=10:00|--where=Status=Booked";

#[test]
fn a_cancelled_row_under_a_new_name_holds_yesterdays_reminder_once() {
    by_command_and_job(|desk| {
        desk.listen();
        let _agent = desk.world.start();
        desk.write(&visits(&MONDAY)).send("monday", ASK, BOOKED);

        // Besides the first: booked again, only excluded, another time, and a relative.
        let today = visits(&[
            (1, "15 09:00", "Cancelled"),
            (2, "15 14:00", "Cancelled"),
            (2, "15 14:00", "Booked"),
            (3, "15 15:00", "Unconfirmed"),
            (4, "15 17:00", "Cancelled"),
        ]) + "Sister,010-2000-0005,2036-01-20 16:00,Cancelled\n";
        let report = desk.write(&today).send("tuesday", REMIND, BOOKED);
        assert_eq!(report["contradicted"], 1);
        assert!(codes(&report["warnings"]).contains(&"HOLDS_OTHER_BATCH".to_owned()));
        desk.has("monday", "HELD PENDING PENDING PENDING PENDING");
        wait("it alerts", || desk.alerts().contains("on hold"));

        desk.world.exits(1, &["release", "--batch=monday", "--yes"]);
        let held = desk.world.rows(
            "inbox",
            "SELECT message_id FROM inbox WHERE status = 'HELD'",
        );
        desk.world.exits(0, &["release", &held]);
        for batch in ["tuesday", "wednesday"] {
            assert_eq!(desk.send(batch, REMIND, BOOKED)["contradicted"], 0);
        }
    });
}

#[test]
fn a_moved_booking_holds_its_old_reminder_only_in_the_same_book() {
    by_command_and_job(|desk| {
        let _agent = desk.world.start();
        desk.write(&visits(&MONDAY)).send("monday", REMIND, BOOKED);

        // The second has moved, the third comes twice, and the last is outside the sheet's days.
        let today = [
            MONDAY[0],
            (2, "16 14:00", "Booked"),
            MONDAY[2],
            (3, "16 15:00", "Booked"),
            (5, "16 16:00", "Booked"),
        ];
        desk.write(&visits(&today)).send("other-text", ASK, BOOKED);
        let other_doctor = [(2, "15 11:00", "Booked")];
        desk.write(&visits(&other_doctor))
            .send("lee", REMIND, BOOKED);
        desk.has("monday", "PENDING PENDING PENDING PENDING PENDING");

        desk.write(&visits(&today)).send("tuesday", REMIND, BOOKED);
        desk.has("monday", "PENDING HELD PENDING PENDING PENDING");

        // Yesterday's sheet again is no news about today's reminders.
        desk.write(&visits(&MONDAY));
        assert_eq!(desk.send("monday", REMIND, BOOKED)["contradicted"], 0);
        desk.has("tuesday", "PENDING PENDING PENDING");
    });
}

#[test]
fn a_refusal_in_todays_sheet_holds_an_advertisement_that_waits_and_no_notice() {
    by_command_and_job(|desk| {
        desk.listen();
        let _agent = desk.world.start();
        desk.write(&patients(1..4));
        let sale = "--advertising|--at=15:00|--update";
        desk.send("sale", "20% off", sale);
        desk.send("closed", "Closed on Friday", "--at=15:00");

        let today = "Phone,Status\n010-2000-0001,unsubscribed\n010-2000-0002,paused\n010-2000-0003,active\n";
        let active = "--where=Status=active";
        assert_eq!(
            desk.write(today).send("news", "News", active)["contradicted"],
            1
        );
        desk.has("sale", "HELD PENDING PENDING");
        desk.has("closed", "PENDING PENDING PENDING");
        wait("it alerts", || {
            desk.alerts().contains("refuses advertising")
        });

        // Only a person who names the message lifts the hold, and that lasts.
        desk.write(&patients(1..4)).send("sale", "25% off", sale);
        let _ = desk.world.command(&["release", "--batch=sale", "--yes"]);
        desk.has("sale", "HELD PENDING PENDING");
        let held = "SELECT message_id FROM inbox WHERE status = 'HELD'";
        let id = desk.world.rows("inbox", held);
        desk.world.exits(0, &["release", &id]);
        assert_eq!(
            desk.write(today).send("news", "News", active)["contradicted"],
            0
        );
    });
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_cancelled_row_holds_a_reminder_in_a_shared_outbox_too() {
    let (server, desk) = (crate::postgres::Server::start(), Desk::new(false));
    let sheet = |status| visits(&[MONDAY[0], (2, "15 14:00", status)]).replace("2036", "2100");
    desk.write(&sheet("Booked")).send("monday", REMIND, BOOKED);
    super::shared::share(&desk.world, "monday", &server);
    // That release has kept the definition in both databases, and the rows only in the shared one.
    let moved = "SET value = json_set(value, '$.source', 'shop') WHERE key = 'batch:monday'";
    let unguarded =
        "INSERT INTO outbox_meta VALUES ('writing', ''); UPDATE outbox SET status = 'CANCELLED';
                     DELETE FROM outbox; DELETE FROM outbox_meta WHERE key = 'writing'";
    for (database, sql) in [
        ("inbox", format!("UPDATE meta {moved}; DELETE FROM inbox")),
        ("outbox", format!("UPDATE outbox_meta {moved}; {unguarded}")),
    ] {
        desk.world
            .open(database)
            .execute_batch(&sql)
            .expect("moved");
    }

    let source = crate::postgres::Server::settings(server.port);
    desk.world
        .configure(&format!("{}{source}", super::SETTINGS));
    desk.world.set_clock_off(0); // as the database's
    desk.listen();
    let _agent = desk.world.start();
    wait("it has reconciled", || {
        server.sql("SELECT count(compared), onceward.all_known() FROM onceward.agent") == "1|t"
    });
    desk.write(&sheet("Cancelled"))
        .send("tuesday", REMIND, BOOKED);

    wait("it is held", || desk.world.count("HELD") == 1);
    wait("it alerts", || desk.alerts().contains("on hold"));
}

#[test]
fn a_siblings_reminder_is_not_lost_with_the_one_that_it_was_left_to() {
    for is_by_update in [true, false] {
        let desk = Desk::new(false);
        let _agent = desk.world.start();
        let text = "Class at #{Visit}";
        desk.write(&visits(&MONDAY[..3])).send("a", text, BOOKED);
        let second = visits(&MONDAY[..2]).replace("P1", "Brother");
        assert_eq!(desk.write(&second).send("b", text, BOOKED)["duplicates"], 2);
        desk.has("a", "PENDING PENDING PENDING");

        if is_by_update {
            let cancelled = visits(&MONDAY[..3]).replacen("Booked", "Cancelled", 2);
            let report = desk
                .write(&cancelled)
                .send("a", text, &format!("{BOOKED}|{UPDATE}"));
            assert_eq!(report["overlaps"][0]["uncovered"], 1);
            assert_eq!(desk.unused(), "batch:b:uncovered");
        } else {
            let cancel = |number| {
                desk.world
                    .exits(0, &["cancel", "--batch=a", "--to", number])
            };
            assert!(cancel("010-2000-0001").contains("their messages: b."));
            assert!(!cancel("010-2000-0002").contains("their messages"));
            assert_eq!(unsent(&desk.send("b", text, BOOKED)), "3 IN_OTHER_BATCH");
        }
    }
}

#[test]
fn an_advertisement_that_quotes_only_names_is_the_same_for_other_names() {
    let desk = Desk::new(false);
    let [discount, form] = ["#{Name}, 20% off", "#{Name}: #{News}"];
    desk.write("Name,Phone,News\nAnn,010-2000-0001,Sale\n");
    desk.send("discount", discount, "--advertising");
    desk.send("form", form, "--advertising");

    desk.write("Name,Phone,News\nCho,010-2000-0003,Closed\n");
    says(&desk.run("again", discount, ""), 65, "with --advertising");
    assert_eq!(desk.send("notice", form, "")["queued"], 1);
}
