//! What a list's own text means for its rows: words such as "tomorrow", and notations that would be
//! sent as they are.

use std::time::Duration;

use super::desk::{Desk, REMINDERS, by_command_and_job, unsent};
use super::{codes, patients, says};

const DAY: Duration = Duration::from_secs(86_400);
/// Booked for today, for tomorrow, and for next week.
const VISITS: &str = "Name,Phone,Visit\n내일,010-2000-0001,2036-01-10 15:00\nB,010-2000-0002,2036-01-11 15:00\n\
                      C,010-2000-0003,2036-01-15 15:00\n";

#[test]
fn tomorrow_never_arrives_on_the_day_itself() {
    by_command_and_job(|desk| {
        let report = desk.write(VISITS).send("a", "See you tomorrow", REMINDERS);
        assert_eq!(unsent(&report), "2 TOO_LATE");
        assert_eq!(report["day_word"], "tomorrow");

        // The server is off until the morning of the second visit.
        desk.world.skip(DAY);
        let _agent = desk.world.start();
        desk.has("a", "EXPIRED PENDING");
    });
}

#[test]
fn a_reminder_whose_word_is_wrong_as_planned_is_invalid() {
    let desk = Desk::new(false);
    desk.write(VISITS);
    let wrong = "2 WRONG_DAY, 3 WRONG_DAY, 4 WRONG_DAY";

    for (index, (text, flags, expected)) in [
        ("See you tomorrow", "--before=2d", wrong),
        ("모레 뵙겠습니다", "--before=1d", wrong),
        ("내일은 예약일입니다", "--before=2h|--expires=30d", wrong),
        (
            "See you the day after tomorrow",
            "--before=2d",
            "2 TOO_LATE, 3 TOO_LATE",
        ),
        ("Until tomorrow", "--before=1d|--expires=30d", "2 TOO_LATE"),
        ("We are closed tomorrow", "--before=2d|--expires=none", ""),
        ("오늘도 좋은 하루", "--before=1d", ""),
        ("#{Name}님, 명일동 치과입니다", "--before=2d", ""),
    ]
    .into_iter()
    .enumerate()
    {
        let flags = format!("--at-column=Visit|{flags}");
        let report = desk.send(&format!("list-{index}"), text, &flags);
        assert_eq!(unsent(&report), expected, "{text}");
    }

    let later = desk.send("list-5", "We are closed tomorrow", "--update");
    assert_eq!(later["invalid"], 0, "the list keeps --expires none");
    let refused = desk.run("new", "See you tomorrow", "--at-column=Visit|--before=2d");
    says(&refused, 65, "--expires none");
}

#[test]
fn a_notice_with_such_a_word_expires_with_its_day_however_often_it_is_updated() {
    let desk = Desk::new(true);
    desk.write(&patients(1..2));
    for (batch, text) in [
        ("a", "Closed tomorrow"),
        ("b", "Closed today"),
        ("c", "Closed"),
    ] {
        desk.send(batch, text, "--update");
    }
    desk.send("reworded", "Open tomorrow", "--update");
    desk.send("reworded", "Open on Friday", "--update");

    desk.world.skip(DAY);
    assert_eq!(
        desk.send("a", "Closed tomorrow", "--update")["update"]["updated"],
        0
    );
    let _agent = desk.world.start();
    for (batch, state) in [
        ("a", "EXPIRED"),
        ("b", "EXPIRED"),
        ("c", "SENT"),
        ("reworded", "SENT"),
    ] {
        desk.has(batch, state);
    }
}

#[test]
fn a_first_upload_is_refused_if_every_message_would_expire_before_it_may_go() {
    by_command_and_job(|desk| {
        desk.world.set_time_of_day(22);
        desk.write(&patients(1..3));
        let text = "Sale starts tomorrow!";

        if desk.is_job {
            let report = desk.send("a", text, "--advertising");
            assert_eq!(codes(&report["warnings"]), ["EXPIRES_UNSENT"]);
            return;
        }
        says(
            &desk.run("a", text, "--advertising"),
            65,
            "expires at midnight",
        );
        says(
            &desk.run("a", "Sale", "--advertising|--expires=2h"),
            65,
            "nothing would be sent",
        );

        assert_eq!(
            desk.send("a", text, "--advertising|--at=tomorrow 10:00")["queued"],
            2
        );
        let update = desk.send("a", text, "--update|--at=now");
        assert!(codes(&update["warnings"]).contains(&"EXPIRES_UNSENT".to_owned()));
        assert_eq!(desk.send("b", "Sale", "--advertising")["queued"], 2);
    });
}

#[test]
fn a_text_with_a_heading_in_braces_or_a_typed_line_break_is_refused() {
    let desk = Desk::new(false);
    desk.write("Name,Phone,Due day\nA,010-2000-0001,Friday\n");

    for (text, words) in [
        ("Dear {Name}", "write #{Name}"),
        ("{SPRING} until {{due day}}", "write #{due day}"),
        ("Until {Due day}", "write #{Due day}"),
        ("[Name], hello", "write #{Name}"),
        ("Dear $Name", "write #{Name}"),
        (r"Hello\nBye", "press Enter"),
    ] {
        says(&desk.run("a", text, ""), 65, words);
    }

    let fine = [
        "Code {SPRING}",
        "A & B <3",
        "<안내> 24\" monitor",
        "[Due day] #{Due day}",
        "Hello\nBye",
    ];
    for (index, text) in fine.into_iter().enumerate() {
        assert_eq!(
            desk.send(&format!("b{index}"), text, "")["queued"],
            1,
            "{text}"
        );
    }

    desk.write("Phone,Note\n010-2000-0001,a\\nb\n");
    assert_eq!(unsent(&desk.send("c", "#{Note}", "")), "2 TYPED_LINE_BREAK");
    assert_eq!(desk.send("c", "No note", "")["queued"], 1);
}
