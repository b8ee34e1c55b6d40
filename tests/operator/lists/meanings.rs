//! Correct lists that a careless reading of their cells would stop, each beside its closest opposite.

use super::desk::{Desk, REMINDERS, by_command_and_job, unsent};
use super::{clinic, says};

/// A sheet with a number and an appointment for each of these cells.
fn sheet(headings: &str, cells: &[&str]) -> String {
    let row = |(index, cells)| format!("\nP{index},010-2000-000{index},2036-01-15 14:00,{cells}");
    format!("Name,Phone,Visit,{headings}") + &String::from_iter(cells.iter().enumerate().map(row))
}

#[test]
fn a_no_under_send_stops_its_row_and_a_no_to_consent_stops_the_number() {
    by_command_and_job(|desk| {
        for (batch, heading, expected) in [
            ("shipped", "발송여부", "3 EXCLUDED"),
            ("today", "당일발송가능", "3 EXCLUDED"),
            ("consent", "수신동의", "2 CONSENT_DIFFERS, 3 EXCLUDED"),
        ] {
            desk.write(&format!(
                "주문번호,휴대폰,{heading}\n1001,010-2000-0001,Y\n1002,010-2000-0001,N\n1003,010-2000-0002,Y"
            ));
            let flags = format!("--key-column=주문번호|--where={heading}=Y");
            let report = desk.send(batch, &format!("{batch} #{{주문번호}}"), &flags);
            assert_eq!(unsent(&report), expected);
        }

        desk.write("이름,휴대폰,문자발송\n가람,010-2000-0001,O\n나래,010-2000-0001,X");
        let report = desk.send("absent", "#{이름} 결석", "--where=문자발송!=N");
        assert_eq!(unsent(&report), "3 MARKED_VOID");
    });
}

#[test]
fn a_cell_that_is_about_something_else_stops_no_row() {
    #[rustfmt::skip]
    let cases: [(&str, &[&str], &str, &str); 16] = [
        ("메모", &["지난번 취소함", "Cancelled last time", "당일취소 2회", "취소 나면 연락 요청"], "", ""),
        ("메모", &["당일취소", "Cancelled 1/5", ""], "", "2 MARKED_VOID, 3 MARKED_VOID"),
        ("Cancelled Visits", &["0", "1", "3"], "", ""),
        ("Cancelled", &["0", "1"], "", "3 MARKED_VOID"),
        ("주문상태,클레임상태", &["취소,취소완료", "배송중,"], "--where=주문상태=취소", "3 EXCLUDED"),
        ("주문상태,클레임상태", &["결제,취소완료", "결제,"], "--where=주문상태=결제", "2 MARKED_VOID"),
        ("주문상태,메모", &["취소,수신거부", "취소,"], "--where=주문상태=취소", "2 REFUSES"),
        ("수신자", &["모", "부"], "", ""),
        ("수신여부", &["여", "부"], "--where=수신여부!=N", "3 REFUSES"),
        ("Email Status,SMS Status", &["unsubscribed,subscribed", "subscribed,unsubscribed"], "", "3 REFUSES"),
        ("Email consent,Reminder Sent", &["No,No", "Yes,"], "", ""),
        ("발송여부", &["N", "N"], "", ""),
        ("초상권동의,전화수신여부,우천시취소", &["N,N,Y", "Y,Y,N"], "", ""),
        ("이메일/메시지 수신동의", &["Y", "N"], "--where=이메일/메시지 수신동의!=X", "3 REFUSES"),
        ("예약상태", &["하루 전에 취소", "취소(타원 이전)", "예약"], "", "2 MARKED_VOID, 3 MARKED_VOID"),
        ("수신동의,수신동의일,수신거부일", &["Y,2026-03-02,", "Y,2025-01-01,2026-06-01"], "--where=수신동의=Y", "3 REFUSES"),
    ];
    by_command_and_job(|desk| {
        for (index, (headings, cells, flags, expected)) in cases.iter().enumerate() {
            desk.write(&sheet(headings, cells));
            let report = desk.send(&format!("list-{index}"), &format!("Hi {index}"), flags);
            assert_eq!(unsent(&report), *expected, "{headings}: {cells:?}");
        }
    });
}

#[test]
fn only_a_reminder_that_quotes_its_appointment_needs_no_decision_on_advertising() {
    let desk = Desk::new(false);
    desk.write(&sheet("Marketing Opt-In", &["Yes", "No"]));
    let advertising = format!("{REMINDERS}|--advertising");
    for (text, flags) in [
        ("Sale", REMINDERS),
        ("Sale on #{Visit}", &advertising),
        ("On #{Visit}", ""),
    ] {
        says(
            &desk.run("a", text, flags),
            65,
            "column D (Marketing Opt-In)",
        );
    }
    assert_eq!(
        desk.send("a", "See you on #{Visit}", REMINDERS)["queued"],
        2
    );

    for heading in ["SMS Opt-In", "Reminder Sent", "Email and SMS consent"] {
        desk.write(&sheet(heading, &["Yes", "No"]));
        let refused = desk.run("b", "Come on #{Visit}", REMINDERS);
        says(&refused, 65, "looks like a consent column");
    }
}

#[test]
fn a_note_holds_the_message_of_a_hidden_or_excluded_row_and_a_status_cancels_it() {
    for times in [REMINDERS, "--at=2d"] {
        by_command_and_job(|desk| {
            let _agent = desk.world.start();
            let headings = "Doctor,Status,Note";
            desk.write(&sheet(headings, &["Kim,Booked,"; 5]));
            desk.send("a", "Hi", times);

            let cells = [
                "Kim,Booked,",
                "Kim,Booked,Cancelled last time",
                "Kim,Booked,Cancelled 1/5",
                "Kim,Cancelled,Cancelled 1/5",
                "Lee,Booked,당일취소",
            ];
            let mut changed = sheet(headings, &cells);
            for name in ["P1", "P2", "P3"] {
                changed = changed.replace(name, &format!("~{name}"));
            }
            desk.write_workbook(&changed);
            desk.send("a", "Hi", "--update|--where=Doctor=Kim");
            desk.has("a", "PENDING PENDING HELD CANCELLED HELD");
            desk.world.hurry("the holds need attention", || {
                let trouble = desk.world.command(&["queue", "--trouble"]);
                trouble.out.contains("HELD")
            });

            desk.write(&sheet(headings, &["Kim,Booked,"; 5]));
            desk.send("a", "Hi", "--update|--where=Doctor=Kim");
            desk.has("a", "PENDING PENDING PENDING PENDING PENDING");
        });
    }
}

#[test]
fn a_total_does_not_make_a_count_of_a_column_of_0_and_1() {
    let desk = Desk::new(false);
    desk.write("Name,Phone,SMS\nA,010-2000-0001,0\nB,010-2000-0002,1\nC,010-2000-0003,1\n합계,,2");
    let report = desk.send("a", "Closed", "");
    assert_eq!(unsent(&report), "2 REFUSES, 5 NOT_A_CUSTOMER");
}

#[test]
fn the_date_of_another_consent_still_needs_a_decision() {
    let desk = Desk::new(false);
    desk.write(&sheet("수신동의,마케팅동의일", &["Y,2026-03-02", "Y,"]));
    let refused = desk.run("a", "Sale", "--advertising|--where=수신동의=Y");
    says(&refused, 65, "(마케팅동의일) looks like a consent column");
}

#[test]
fn a_no_to_advertising_in_a_sheet_of_reminders_holds_only_an_advertisement() {
    let desk = Desk::new(false);
    let _agent = desk.world.start();
    desk.write(&sheet("Status", &["Booked"; 2]));
    desk.send("sale", "Sale", "--advertising|--at=2d");
    desk.send("week", "See you on #{Visit}", REMINDERS);

    desk.write(&sheet("광고수신동의", &["N", "Y"]));
    desk.send("fast", "Do not eat before #{Visit}", REMINDERS);
    desk.has("sale", "HELD PENDING");
    desk.has("week", "PENDING PENDING");
}

#[test]
fn a_greeting_for_today_sets_no_deadline() {
    let desk = Desk::new(false);
    desk.write(&sheet("Note", &[""]));
    for (batch, text, has_deadline) in
        [("a", "오늘도 좋은 하루", false), ("b", "오늘은 휴진", true)]
    {
        let report = desk.send(batch, text, "");
        assert_eq!(report["expires_at_ms"].is_number(), has_deadline, "{text}");
    }
}

#[test]
fn the_error_offers_an_opt_out_only_for_a_refusal() {
    let desk = Desk::new(false);
    for (note, is_offered) in [("unsubscribed", true), ("Cancelled", false)] {
        let done = desk.write(&sheet("Note", &["", note])).run("a", "Hi", "");
        done.exited(65);
        assert_eq!(done.unwrapped().contains("suppress add NUMBER"), is_offered);
    }
}

#[test]
fn an_import_of_opt_outs_in_which_everybody_consents_is_refused() {
    #[rustfmt::skip]
    let cases: [(&str, &[&str], &[&str], i64); 10] = [
        ("SMS consent", &["Y", "Yes"], &[], 0),
        ("SMS", &["Y", "Y"], &[], 0),
        ("마케팅 수신동의,이메일 수신동의", &["동의,N", "동의,N"], &[], 0),
        ("SMS consent", &["Y", "Y"], &["--ignore-column=SMS consent"], 2),
        ("SMS consent", &["Y", "Y"], &["--where=SMS consent=Y"], 2),
        ("수신동의,광고수신동의", &["Y,N", "Y,N"], &[], 2),
        ("개인정보동의", &["Y", "Y"], &[], 2),
        ("Email consent", &["Y", "Y"], &[], 2),
        ("수신거부", &["Y", "Y"], &[], 2),
        ("수신동의일", &["2026-01-05", "2026-02-05"], &[], 2),
    ];
    crate::support::side_by_side(cases, |(headings, cells, flags, count)| {
        let world = clinic("");
        world.write("list.csv", &sheet(headings, cells));
        let file = world.path("list.csv").display().to_string();
        let done = world.command(&[&["suppress", "import", &file], flags].concat());

        done.exited(if count == 0 { 65 } else { 0 });
        assert_eq!(
            done.unwrapped().contains("every customer accepts"),
            count == 0
        );
        let stored = world.ask("outbox", "SELECT count(*) FROM suppress");
        assert_eq!(stored, Some(count), "{headings}");
    });
}

#[test]
fn one_damaged_byte_in_a_cp949_file_does_not_opt_everybody_out() {
    let desk = Desk::new(false);
    let path = desk.world.path("list");
    let write = |csv: &str, end: &[u8]| {
        std::fs::write(&path, [&encoding_rs::EUC_KR.encode(csv).0, end].concat()).unwrap();
    };
    let import = |flags: &[&str]| {
        let command = ["suppress", "import", path.to_str().unwrap()];
        desk.world.command(&[&command, flags].concat())
    };
    let members = "이름,휴대폰,수신동의,메모\r\n고객 가,010-2000-0001,동의,오전에 배송 요청\r\n고객 나,010-2000-0002,거부,오전에 배송 요";
    let (half_syllable, condition) = (b"\xc3\r\n", ["--where=수신동의=거부"]);

    write(members, half_syllable);
    for done in [import(&[]), import(&condition), desk.run("a", "Hi", "")] {
        done.exited(65);
        assert!(
            done.unwrapped().contains("neither UTF-8 nor intact CP949"),
            "{}",
            done.text()
        );
    }

    write(members, b"\r\n");
    says(&import(&condition), 0, "1 opt-out added");
    write("휴대폰\r\n010-2000-0003\r\n010-2000-0004 요", half_syllable);
    says(&import(&[]), 0, "2 opt-outs added");
}
