//! A row whose cells speak against its message does not get it, through the command or a job.

use super::desk::{Desk, REMINDERS, by_command_and_job, unsent};
use super::{codes, says};

/// A heading, the cells of rows 2 and 3 under it, further flags, and the rows without a message.
type Case<'a> = (&'a str, [&'a str; 2], &'a str, &'a str);

fn check(desk: &Desk, common_flags: &str, cases: &[Case<'_>]) {
    for (index, (heading, [first, second], flags, expected)) in cases.iter().enumerate() {
        desk.write(&format!(
            "Name,Phone,Visit,{heading}\nA,010-2000-0001,2036-01-15 14:00,{first}\nB,010-2000-0002,2036-01-15 15:00,{second}\n"
        ));
        let (batch, text) = (format!("list-{index}"), format!("Hello {index}"));
        let report = desk.send(&batch, &text, &format!("{common_flags}|{flags}"));

        let case = format!("{heading}: {second} {flags}");
        assert_eq!(unsent(&report), *expected, "{case}");
        assert_eq!(
            report["queued"],
            2 - usize::from(!expected.is_empty()),
            "{case}"
        );
    }
}

#[test]
fn a_row_that_refuses_is_invalid() {
    #[rustfmt::skip]
    let cases = [
        ("Status", ["subscribed", "unsubscribed"], "", "3 REFUSES"),
        ("비고", ["", "문자 수신거부"], "", "3 REFUSES"),
        ("SMS", ["Fine", "No - call only"], "", "3 REFUSES"),
        ("카톡", ["○", "×"], "", "3 REFUSES"),
        ("Promotions", ["Yes", "No"], "", "3 REFUSES"),
        ("Newsletter", ["Yes", "No"], "", "3 REFUSES"),
        ("홍보", ["Y", "N"], "", "3 REFUSES"),
        ("TxtMsgOk", ["1", "0"], "", "3 REFUSES"),
        ("NoTxt", ["No", "Yes"], "", "3 REFUSES"),
        ("SMS consent", ["Y", "No"], "--where=SMS consent!=N", "3 REFUSES"),
        ("수신거부", ["N", "Yes"], "--where=수신거부!=Y", "3 REFUSES"),
        ("Enabled SMS text,Opted out", ["on,0", "off,0"], "--where=Opted out=0", "3 REFUSES"),
        ("IsMessagingEnabled,IsMessagingOptedOut", ["1,0", "0,0"], "--where=IsMessagingOptedOut=0", "3 REFUSES"),
    ];
    by_command_and_job(|desk| check(desk, "", &cases));
}

#[test]
fn a_no_that_is_decided_or_about_something_else_stops_nothing() {
    #[rustfmt::skip]
    let cases = [
        ("Email status", ["subscribed", "unsubscribed"], "--ignore-column=Email status", ""),
        ("Status", ["subscribed", "unsubscribed"], "--where=Status=unsubscribed", "2 EXCLUDED"),
        ("SMS consent", ["Y", "No"], "--where=SMS consent=Y", "3 EXCLUDED"),
        ("수신거부", ["N", "No"], "--where=수신거부!=Y", ""),
        ("동의/거부", ["Y", "N"], "--where=동의/거부!=N", "3 EXCLUDED"),
        ("Messages sent", ["1", "0"], "", ""),
        ("Messages", ["3", "0"], "", ""),
        ("Insured", ["Yes", "No"], "", ""),
        ("Contact", ["Nora", "Noah"], "", ""),
        ("Remark", ["", "Has never opted out"], "", ""),
        ("Delivery message", ["Ring twice", "No bell"], "", ""),
    ];
    by_command_and_job(|desk| check(desk, "", &cases));
}

#[test]
fn a_no_to_advertising_stops_a_reminder_only_if_that_is_advertising() {
    #[rustfmt::skip]
    let cases = [
        ("Promotions", ["Yes", "No"], "", ""),
        ("비고", ["", "광고 수신거부"], "", ""),
        ("Promotions", ["Yes", "No"], "--advertising|--where=Promotions!=N", "3 REFUSES"),
        ("비고", ["", "수신거부"], "", "3 REFUSES"),
        ("광고수신동의", ["Y", "N"], "--where=광고수신동의=Y", "3 EXCLUDED"),
    ];
    by_command_and_job(|desk| check(desk, REMINDERS, &cases));
}

#[test]
fn a_row_that_says_cancelled_is_invalid_unless_that_is_decided() {
    #[rustfmt::skip]
    let cases = [
        ("Status", ["Booked", "Cancelled"], "", "3 MARKED_VOID"),
        ("비고", ["", "취소"], "", "3 MARKED_VOID"),
        ("상태", ["예약", "예약취소"], "--where=상태!=취소", "3 MARKED_VOID"),
        ("취소여부(Y/N)", ["N", "Y"], "", "3 MARKED_VOID"),
        ("취소유무", ["무", "유"], "", "3 MARKED_VOID"),
        ("미취소여부", ["N", "Y"], "", ""),
        ("무료취소", ["no", "yes"], "", ""),
        ("Not cancelled", ["no", "yes"], "", ""),
        ("취소가능여부", ["N", "Y"], "", ""),
        ("Membership", ["Gold", "Cancelled"], "--ignore-column=Membership", ""),
        ("Status", ["Booked", "Cancelled"], "--where=Status=Cancelled", "2 EXCLUDED"),
    ];
    by_command_and_job(|desk| {
        check(desk, REMINDERS, &cases);

        let quoted = desk.send("news", "Your visit is #{Status}", "");
        assert_eq!(quoted["queued"], 2);

        desk.write("Phone,Visit,Status\n010-2000-0001,2036-01-09 14:00,Cancelled\n");
        assert_eq!(unsent(&desk.send("past", "Hi", REMINDERS)), "2 TOO_LATE");
    });
}

#[test]
fn the_error_names_the_cell_and_the_ways_past_it() {
    let desk = Desk::new(false);
    desk.write("Name,Phone,Note\nA,010-2000-0001,unsubscribed\nB,010-2000-0002,Cancelled\n");

    let done = desk.run("a", "Hi", "");
    for words in [
        "row 2, column C (Note)",
        "--where",
        "--ignore-column",
        "(B)",
    ] {
        says(&done, 65, words);
    }
    assert_eq!(desk.world.rows("outbox", "SELECT 1 FROM outbox"), "");
}

#[test]
fn a_struck_name_is_a_struck_row_and_a_struck_note_is_not() {
    by_command_and_job(|desk| {
        desk.write_workbook("Name,Phone,Note\n!A,010-2000-0001,x\nB,010-2000-0002,!x");
        let report = desk.send("a", "Hello", "");
        assert_eq!(
            (unsent(&report).as_str(), &report["queued"]),
            ("2 STRUCK", &1.into())
        );
    });
}

#[test]
fn a_number_with_a_yes_and_a_no_is_left_out_unless_the_rows_are_appointments() {
    let sheet = "Name,Phone,Visit,SMS consent\nA,010-2000-0001,2036-01-15 14:00,Y\nB,010-2000-0001,2036-01-15 15:00,N\n\
                 C,010-2000-0002,2036-01-15 16:00,Y\nD,010-2000-0002,2036-01-15 17:00,";
    let condition = "--where=SMS consent=Y";
    by_command_and_job(|desk| {
        let report = desk.write(sheet).send("a", "Sale", condition);
        assert_eq!(unsent(&report), "2 CONSENT_DIFFERS, 3 EXCLUDED, 5 EXCLUDED");
        assert_eq!(report["queued"], 1);
        assert!(
            desk.world
                .exits(0, &["batch", "a"])
                .contains("row 3 has the same number")
        );

        let filtered = desk.write_workbook(&sheet.replace("\nB", "\n~B"));
        assert_eq!(filtered.send("b", "Other sale", condition)["queued"], 1);

        let reminders = desk.send("c", "Hi #{Name}", &format!("{condition}|{REMINDERS}"));
        assert_eq!(reminders["queued"], 2);
    });
}

#[test]
fn an_update_cancels_the_message_of_a_hidden_or_excluded_row_that_objects() {
    let sheet = |rows: [(&str, &str); 6]| {
        let row = |(index, (start, cells)): (usize, (&str, &str))| {
            format!("\n{start}P{index},010-2000-000{index},2036-01-15 14:00,{cells}")
        };
        "Name,Phone,Visit,Doctor,Status,TxtOk".to_owned()
            + &String::from_iter(rows.into_iter().enumerate().map(row))
    };

    for times in [REMINDERS, "--at=2d"] {
        by_command_and_job(|desk| {
            let _agent = desk.world.start();
            desk.write(&sheet([("", "Kim,Booked,Yes"); 6]));
            desk.send("a", "Hi", times);

            desk.write_workbook(&sheet([
                ("", "Kim,Booked,Yes"),
                ("~", "Kim,Booked,Yes"),
                ("", "Lee,Booked,Yes"),
                ("~", "Kim,Cancelled,Yes"),
                ("", "Lee,Cancelled,Yes"),
                ("~", "Kim,Booked,No"),
            ]));
            let update = "--update|--where=Doctor=Kim";
            let ignoring = format!("{update}|--ignore-column=Status|--ignore-column=TxtOk");
            assert_eq!(desk.send("a", "Hi", &ignoring)["update"]["removed"], 0);

            assert_eq!(desk.send("a", "Hi", update)["invalid"], 0);
            desk.has("a", "PENDING PENDING PENDING CANCELLED CANCELLED CANCELLED");
        });
    }
}

#[test]
fn a_cancelled_row_holds_only_its_own_reminder() {
    let sheet = |status: &str, second_time: &str| {
        format!(
            "Name,Phone,Visit,Status\nA,010-2000-0001,2036-01-15 14:00,{status}\nA,010-2000-0001,2036-01-16 {second_time},Booked\n"
        )
    };
    let update = format!("{REMINDERS}|--update");
    by_command_and_job(|desk| {
        let _agent = desk.world.start();
        desk.write(&sheet("Booked", "14:00"))
            .send("a", "Hi", &update);
        desk.has("a", "PENDING PENDING");

        let report = desk
            .write(&sheet("Cancelled", "15:00"))
            .send("a", "Hi", &update);
        assert_eq!(report["update"]["updated"], 1);
        desk.has("a", "HELD PENDING");

        desk.write(&sheet("Booked", "15:00"))
            .send("a", "Hi", &update);
        desk.has("a", "PENDING PENDING");
    });
}

#[test]
fn a_list_that_selects_a_yes_to_advertising_must_say_what_it_is() {
    by_command_and_job(|desk| {
        for (index, (heading, [yes, no], condition)) in [
            ("광고수신동의", ["Y", "N"], "=Y"),
            ("Marketing", ["Yes", "No"], "!=No"),
            ("광고수신거부", ["N", "Y"], "=N"),
            ("마케팅 동의일", ["2035-03-01", ""], "!="),
        ]
        .into_iter()
        .enumerate()
        {
            desk.write(&format!(
                "Phone,{heading}\n010-2000-0001,{yes}\n010-2000-0002,{no}\n"
            ));
            let (batch, text) = (format!("sale-{index}"), format!("Sale {index}"));
            let condition = format!("--where={heading}{condition}");

            let refused = desk.run(&batch, &text, &condition);
            says(&refused, 65, "--advertising");
            says(&refused, 65, "A notice needs no such condition");
            assert!(!refused.text().contains("ignore"), "{}", refused.text());

            let marked = desk.send(&batch, &text, &format!("{condition}|--advertising"));
            assert_eq!(marked["queued"], 1, "{heading}");
        }

        desk.write(
            "Phone,광고수신동의,Promotion\n010-2000-0001,Y,Spring\n010-2000-0002,N,Spring\n",
        );
        for (batch, text, flags, queued) in [
            ("marked", "(광고) Sale", "--where=광고수신동의=Y", 1),
            (
                "refusers",
                "Your refusal is recorded",
                "--where=광고수신동의=N",
                1,
            ),
            (
                "notice",
                "We are closed",
                "--ignore-column=광고수신동의|--where=Promotion=Spring",
                2,
            ),
        ] {
            let report = desk.send(batch, text, flags);
            assert_eq!(report["queued"], queued, "{text}");
        }
    });
}

const BOOKED: &str = "Name,Phone,Visit,Doctor,Status\nA,010-2000-0001,2036-01-15 14:00,Kim,Booked\n\
                      B,010-2000-0002,2036-01-15 15:00,Kim,Booked";

#[test]
fn a_row_that_contradicts_its_waiting_message_is_invalid_and_holds_it() {
    let text = "#{Name} at #{Visit}";
    by_command_and_job(|desk| {
        let _agent = desk.world.start();
        for (index, (times, old, new, flags)) in [
            (REMINDERS, "15:00", "16:00", ""),
            (REMINDERS, "15:00,Kim,Booked", "15:00,Kim,Cancelled", ""),
            (
                REMINDERS,
                "15:00,Kim,Booked",
                "15:00,Kim,Cancelled",
                "--where=Status=Booked",
            ),
            (REMINDERS, "\nB", "\n!B", ""),
            ("--at=2d", "\nB", "\nBea", ""),
            (
                "--at=2d",
                "B,010-2000-0002,2036-01-15 15:00,Kim,Booked",
                "~B,010-2000-0002,2036-01-15 15:00,Kim,unsubscribed",
                "",
            ),
        ]
        .into_iter()
        .enumerate()
        {
            let (batch, text) = (&format!("list-{index}"), &format!("{index}: {text}"));
            desk.write(BOOKED).send(batch, text, times);

            desk.write_workbook(&BOOKED.replace(old, new));
            if !desk.is_job {
                says(
                    &desk.run(batch, text, flags),
                    65,
                    "whole sheet as an update with --update",
                );
            }
            for held in [1, 0] {
                let report = desk.send(batch, text, flags);
                assert_eq!(codes(&report["problems"])[0], "3 CONTRADICTED", "{new}");
                assert_eq!(report["contradicted"], held, "{new}");
                desk.has(batch, "PENDING HELD");
            }

            desk.write(BOOKED).send(batch, text, "--update");
            desk.has(batch, "PENDING PENDING");
            desk.world.exits(0, &["cancel", "--batch", batch]);
        }
    });
}

#[test]
fn another_number_for_a_waiting_booking_is_invalid_and_holds_its_message() {
    let corrected = BOOKED.replace("0002", "0003");
    by_command_and_job(|desk| {
        let _agent = desk.world.start();
        for (batch, flags) in [
            ("named", REMINDERS),
            ("keyed", "--at=2d|--key-column=Visit"),
        ] {
            desk.write(BOOKED).send(batch, batch, flags);

            desk.write(&corrected);
            for held in [1, 0] {
                let report = desk.send(batch, batch, "");
                assert_eq!(unsent(&report), "3 CONTRADICTED", "{batch}");
                assert_eq!(report["contradicted"], held, "{batch}");
                desk.has(batch, "PENDING HELD");
            }

            desk.send(batch, batch, "--update");
            desk.has(batch, "PENDING CANCELLED PENDING");
        }
    });
}

#[test]
fn a_booking_is_found_although_more_than_its_number_has_changed() {
    let desk = Desk::new(false);
    let _agent = desk.world.start();
    let flags = format!("{REMINDERS}|--key-column=No|--where=Status=Booked");
    for (index, second) in [
        "B1,Anne,01020000002,2036-01-15 14:00,Booked",
        "B1,Ann,01020000002,2036-01-15 15:00,Booked",
        "B2,Ann,01020000002,2036-01-15 14:00,Booked",
        "B1,Ann,0102000,2036-01-15 14:00,Booked",
        "B1,Ann,01020000002,2036-01-15 14:00,Cancelled",
    ]
    .into_iter()
    .enumerate()
    {
        let batch = &format!("list-{index}");
        let others = "No,Name,Phone,Visit,Status\nB9,Bo,01020000009,2036-01-15 16:00,Booked";
        desk.write(&format!(
            "{others}\nB1,Ann,01020000001,2036-01-15 14:00,Booked"
        ));
        desk.send(batch, batch, &flags);

        desk.write(&format!("{others}\n{second}"));
        let report = desk.send(batch, batch, &flags);
        assert_eq!(report["invalid"], 1, "{second}");
        desk.has(batch, "HELD PENDING");
    }
}

#[test]
fn a_second_guardian_a_namesake_and_a_shared_key_cell_are_new_rows() {
    #[rustfmt::skip]
    let cases = [
        ("Name,Phone,Visit", "A,01020000001,2036-01-15 14:00", "A,01020000001,2036-01-15 14:00\nA,01020000003,2036-01-15 14:00", REMINDERS),
        ("Name,Phone,Visit", "A,01020000001,2036-01-15 14:00", "A,01020000003,2036-01-15 15:00", REMINDERS),
        ("Phone,Visit", "01020000001,2036-01-15 14:00", "01020000003,2036-01-15 14:00", REMINDERS),
        ("Name,Phone", "A,01020000001", "A,01020000003", "--at=2d"),
        ("Phone,Month", "01020000001,May\n01020000002,May", "01020000003,May", "--at=2d|--key-column=Month"),
        ("Phone,Month", "01020000001,May", "01020000002,May\n01020000003,May", "--at=2d|--key-column=Month"),
        ("Name,Phone,Month", "A,01020000001,May\nB,01020000002,May", "A,01020000003,May", "--at=2d|--key-column=Month"),
    ];
    let desk = Desk::new(false);
    let _agent = desk.world.start();
    for (index, (headings, first, second, flags)) in cases.into_iter().enumerate() {
        let batch = &format!("list-{index}");
        desk.write(&format!("{headings}\n{first}"));
        desk.send(batch, batch, flags);

        desk.write(&format!("{headings}\n{second}"));
        let report = desk.send(batch, batch, flags);
        assert_eq!(report["invalid"], 0, "{second}");
        assert_ne!(report["queued"], 0, "{second}");
    }
}

#[test]
fn an_upload_in_parts_contradicts_nothing() {
    by_command_and_job(|desk| {
        let _agent = desk.world.start();
        desk.write(BOOKED).send("a", "Hi #{Name}", REMINDERS);

        // An earlier booking of B was cancelled, but not the one whose reminder waits.
        let rest = "\nC,010-2000-0003,2036-01-15 16:00,Lee,Booked\nB,010-2000-0002,2036-01-14 09:00,Kim,Cancelled";
        desk.write_workbook(&(BOOKED.replace("\nA", "\n~A") + rest));
        let report = desk.send("a", "Hi #{Name}", "--where=Doctor=Lee");

        assert_eq!(report["invalid"], 0);
        desk.has("a", "PENDING PENDING PENDING");
    });
}

#[test]
fn waiting_messages_do_not_stay_unmarked_when_a_later_upload_is_advertising() {
    by_command_and_job(|desk| {
        let _agent = desk.world.start();
        desk.write(BOOKED).send("a", "Sale", "--at=2d");
        desk.send("a", "Sale", "--advertising");
        desk.has("a", "HELD HELD");

        desk.send("a", "Sale", "--advertising|--update");
        desk.has("a", "PENDING PENDING");
    });
}

#[test]
fn a_first_no_in_an_empty_column_costs_only_its_row() {
    by_command_and_job(|desk| {
        let _agent = desk.world.start();
        let sheet = "Phone,Reminder\n010-2000-0001,\n010-2000-0002,\n010-2000-0003,\n";
        let flags = "--update|--at=2h";
        desk.write(sheet).send("a", "Soon", flags);

        let changed = sheet
            .replace("0001,", "0001,No")
            .replace("010-2000-0002,\n", "");
        assert_eq!(
            unsent(&desk.write(&changed).send("a", "Soon", flags)),
            "2 REFUSES"
        );
        desk.has("a", "HELD CANCELLED PENDING");
    });
}

#[test]
fn objections_are_read_as_people_and_exports_write_them() {
    let desk = Desk::new(false);
    let cases: [(&str, &str, &[&str], &[&str]); 6] = [
        ("Texts", "|--where=Texts!=N", &["0"], &["1", "NULL", "-"]),
        (
            "수신거부",
            "|--where=수신거부!=Y",
            &["거부함", "V", "2026-12-01"],
            &["X", "N", ""],
        ),
        (
            "Opted out",
            "|--where=Opted out!=Y",
            &["X"],
            &["N", "0000-00-00"],
        ),
        (
            "비고",
            "",
            &[
                "수신거부 요청",
                "수신거부(12/3)",
                "080 수신거부",
                "광고 거부",
                "STOP",
                "Unsubscribed 2026-12-01",
            ],
            &["수신거부 해제", "수신거부 080-123-4567", "Bus stop"],
        ),
        (
            "상태",
            "",
            &["취소(환자)", "취소 - 개인사정", "Late cancel"],
            &["미취소", "Not cancelled"],
        ),
        ("Call answered", "", &[], &["N", "no answer"]),
    ];

    for (index, (heading, flags, objecting, others)) in cases.into_iter().enumerate() {
        let values = objecting.iter().chain(others).enumerate();
        let rows = String::from_iter(
            values.map(|(row, value)| format!("010-200{index}-000{row},{value}\n")),
        );
        desk.write(&format!("Phone,{heading}\n{rows}"));

        let report = desk.send(
            &format!("list-{index}"),
            "Sale",
            &format!("--advertising{flags}"),
        );
        let counts = [&report["invalid"], &report["new"]];
        assert_eq!(
            counts,
            [objecting.len(), others.len()],
            "{heading}: {}",
            unsent(&report)
        );
    }
}

#[test]
fn a_cell_in_another_encoding_may_object() {
    let desk = Desk::new(false);
    let refusal = encoding_rs::EUC_KR.encode("수신거부").0;
    let csv = "Name,Phone,Note\n김민수,010-2000-0001,\nB,010-2000-0002,";
    std::fs::write(desk.world.path("list"), [csv.as_bytes(), &refusal].concat()).unwrap();

    assert_eq!(unsent(&desk.send("a", "Sale", "")), "3 UNREADABLE_CELL");
    assert_eq!(desk.send("a", "Sale", "--ignore-column=Note")["queued"], 1);
}
