//! What becomes of a row that was left to another list, when its own text is corrected, or when that
//! list is cancelled or reworded.

use std::time::Duration;

use super::desk::{Desk, REMINDERS, by_command_and_job, unsent};
use super::patients;

const HOUR: Duration = Duration::from_secs(3_600);
const LATER: &str = "--at=2036-01-30 15:00";

/// The lists a and b, which share the customer 3.
fn two_classes(desk: &Desk, time_of_a: &str, time_of_b: &str) {
    desk.write(&patients(1..4)).send("a", "Class", time_of_a);
    let report = desk.write(&patients(3..6)).send("b", "Class", time_of_b);
    assert_eq!(unsent(&report), "2 IN_OTHER_BATCH");
    let _ = desk.world.command(&["handled", "--unused"]);
}

fn needs_attention(desk: &Desk) -> bool {
    let trouble = desk.world.command(&["queue", "--trouble"]).unwrapped();
    let list = desk.world.exits(0, &["batch", "b"]);
    let is_listed = trouble.contains("batch:b:uncovered") || trouble.contains("batch:b:reworded");
    assert_eq!(
        list.contains("upload this list again"),
        is_listed,
        "{trouble}{list}"
    );
    is_listed
}

#[test]
fn an_update_of_its_own_text_compares_the_row_again() {
    by_command_and_job(|desk| {
        let _agent = desk.world.start();
        two_classes(desk, "", "--at=15:00");
        desk.has("a", "SENT SENT SENT");

        for same in ["Class", " Class "] {
            assert_eq!(
                unsent(&desk.send("b", same, "--update|--at=3d")),
                "2 IN_OTHER_BATCH"
            );
        }
        assert_eq!(desk.send("b", "Class on Sunday", "--update")["queued"], 1);
        desk.has("b", "PENDING PENDING PENDING");
    });
}

#[test]
fn it_stays_left_out_once_its_list_has_gone() {
    let desk = Desk::new(false);
    let _agent = desk.world.start();
    two_classes(&desk, "--at=15:00", "--at=11:00");
    desk.world.skip(2 * HOUR);
    desk.has("b", "SENT SENT");
    let report = desk.send("b", "Class on Sunday", "--update");
    assert_eq!(report["queued"], 0);
    assert!(
        report["left_out"].to_string().contains("its earlier text"),
        "{report}"
    );
}

#[test]
fn cancelling_the_other_list_needs_attention_until_somebody_decides_or_the_day_ends() {
    let endings: [fn(&Desk); 4] = [
        |desk| assert_eq!(desk.send("b", "Class", "")["queued"], 1),
        |desk| drop(desk.world.exits(0, &["cancel", "--batch=b"])),
        |desk| drop(desk.world.exits(0, &["handled", "--unused"])),
        |desk| desk.world.skip(11 * 24 * HOUR),
    ];
    crate::support::side_by_side(endings, |end| {
        let desk = Desk::new(false);
        desk.listen();
        let _agent = desk.world.start();
        two_classes(&desk, LATER, LATER);
        desk.world.exits(0, &["cancel", "--batch=a", "--dry-run"]);
        assert!(!needs_attention(&desk));

        desk.world.exits(0, &["cancel", "--batch=a"]);
        desk.world.hurry("it has alerted", || {
            desk.alerts().contains("partly ignored")
        });
        // Other unused input ends after a week.
        desk.world.skip(10 * 24 * HOUR);
        assert!(needs_attention(&desk));

        end(&desk);
        assert!(!needs_attention(&desk));
    });
}

#[test]
fn so_it_is_for_reminders_for_rejected_messages_and_for_an_update() {
    let desk = Desk::new(false);
    let agent = desk.world.start();
    let visits = "Name,Phone,Visit\nA,010-2000-0001,2036-01-12 14:00\n";
    desk.write(visits).send("a", "See you", REMINDERS);
    desk.write(&format!("{visits}B,010-2000-0002,2036-01-12 15:00\n"))
        .send("b", "See you", REMINDERS);
    desk.world.exits(0, &["cancel", "--batch=a"]);
    desk.world.skip(51 * HOUR);
    assert!(needs_attention(&desk));
    desk.world.skip(2 * HOUR);
    assert!(!needs_attention(&desk));
    agent.stop();

    let desk = Desk::new(false);
    let agent = desk.world.start();
    desk.world.faults(&["status=400"]);
    desk.write(&patients(3..4)).send("a", "Class", "");
    desk.has("a", "FAILED");
    desk.write(&patients(3..6)).send("b", "Class", "--at=15:00");
    let _ = desk.world.command(&["cancel", "--batch=a"]);
    assert!(needs_attention(&desk));
    agent.stop();

    let desk = Desk::new(false);
    let _agent = desk.world.start();
    two_classes(&desk, LATER, LATER);
    desk.write(&patients(1..3)).send("a", "Class", "--update");
    assert!(needs_attention(&desk));
}

#[test]
fn nothing_needs_attention_if_nobody_wants_the_row() {
    let decisions: [fn(&Desk); 5] = [
        |desk| drop(desk.world.exits(0, &["cancel", "--batch=b"])),
        |desk| {
            drop(
                desk.world
                    .exits(0, &["cancel", "--batch=a", "--to=01020000003"]),
            )
        },
        |desk| drop(desk.world.exits(0, &["cancel", "--all", "--yes"])),
        |desk| drop(desk.write(&patients(4..6)).send("b", "Class", "--update")),
        |desk| drop(desk.send("b", "Class on Sunday", "--update")),
    ];
    crate::support::side_by_side(decisions, |decide| {
        let desk = Desk::new(false);
        let _agent = desk.world.start();
        two_classes(&desk, LATER, LATER);

        decide(&desk);
        let _ = desk.world.command(&["cancel", "--batch=a"]);
        desk.has("a", "CANCELLED CANCELLED CANCELLED");
        assert!(!needs_attention(&desk));
    });
}

#[test]
fn an_upload_of_another_part_of_the_list_ends_neither_its_reliance_nor_the_attention() {
    let desk = Desk::new(false);
    let _agent = desk.world.start();
    desk.write(&patients(1..4)).send("a", "Class", LATER);
    desk.write("Phone,Room\n010-2000-0003,A\n010-2000-0004,A\n010-2000-0005,A\n010-2000-0006,B\n");
    desk.send("b", "Class", &format!("{LATER}|--where=Room=A"));
    desk.send("b", "Class", "--where=Room=B|--update");

    desk.world.exits(0, &["cancel", "--batch=a"]);
    assert!(needs_attention(&desk));
    desk.write("Phone,Room\n010-2000-0007,B\n")
        .send("b", "Class", "--where=Room=B");
    assert!(needs_attention(&desk));
}

#[test]
fn a_correction_that_is_undone_compares_the_row_again() {
    let desk = Desk::new(false);
    let _agent = desk.world.start();
    two_classes(&desk, LATER, LATER);
    desk.write(&patients(1..4)).send("a", "New", "--update");
    assert_eq!(
        desk.write(&patients(3..6)).send("b", "New", "--update")["duplicates"],
        1
    );

    assert_eq!(desk.send("b", "Class", "--update")["queued"], 1);
}

#[test]
fn the_attention_ends_with_the_lists_deadline() {
    let desk = Desk::new(false);
    let _agent = desk.world.start();
    two_classes(&desk, "--at=15:00", "--at=11:00|--expires=12:00");
    desk.world.exits(0, &["cancel", "--batch=a"]);
    assert!(needs_attention(&desk));

    desk.world.skip(3 * HOUR);
    assert!(!needs_attention(&desk));
}

#[test]
fn rewording_the_other_list_needs_attention_until_an_upload_sends_the_row() {
    let visit = |number| format!("P{number},010-2000-000{number},2036-01-15 14:00\n");
    let sheet = |numbers: [u32; 3]| "Name,Phone,Visit\n".to_owned() + &numbers.map(visit).concat();
    crate::support::side_by_side([LATER, REMINDERS], |times| {
        let desk = Desk::new(false);
        let _agent = desk.world.start();
        let reword = |text| desk.write(&sheet([1, 2, 3])).send("a", text, "--update");
        let repeat =
            || desk.write(&sheet([3, 4, 5])).send("b", "No class", times)["queued"].clone();
        desk.write(&sheet([1, 2, 3])).send("a", "No class", times);
        assert_eq!(repeat(), 2);

        reword("No  class");
        assert!(!needs_attention(&desk));

        // A rewording that is undone leaves nothing to send.
        reword("Class A takes place");
        reword("No class");
        assert_eq!(repeat(), 0);

        reword("Class A takes place");
        assert!(needs_attention(&desk));
        desk.world
            .exits(0, &["release", "--now", "--batch=a", "--yes"]);
        desk.has("a", "SENT SENT SENT");
        assert_eq!(repeat(), 1);
        assert!(!needs_attention(&desk));
        assert_eq!(repeat(), 0);
    });
}

#[test]
fn a_job_never_sends_the_row_of_a_reworded_message() {
    let desk = Desk::new(true);
    let _agent = desk.world.start();
    two_classes(&desk, LATER, LATER);
    desk.write(&patients(1..4)).send("a", "New", "--update");

    let report = desk.write(&patients(3..7)).send("b", "Class", "--update");
    assert_eq!(
        (unsent(&report).as_str(), &report["queued"]),
        ("2 IN_OTHER_BATCH", &1.into())
    );
    assert!(needs_attention(&desk));
    desk.world.exits(0, &["handled", "--unused"]);
    assert!(!needs_attention(&desk));
}

#[test]
fn a_row_whose_text_may_have_gone_before_the_rewording_stays_left_out() {
    let desk = Desk::new(false);
    let agent = desk.world.start();
    two_classes(&desk, LATER, LATER);
    desk.has("a", "PENDING PENDING PENDING");
    agent.stop();
    super::restores::back_up(&desk.world, "backup");
    desk.world.lose_disk();
    super::restores::restore(&desk.world, "backup");
    let _agent = desk.world.start();
    desk.has("a", "HELD HELD HELD");

    desk.write(&patients(1..4)).send("a", "New", "--update");
    assert!(!needs_attention(&desk));
    let report = desk.write(&patients(3..6)).send("b", "Class", "");
    assert_eq!(unsent(&report), "2 IN_OTHER_BATCH");
}
