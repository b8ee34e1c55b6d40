//! What the commands say about a reminder is true, and is enough to decide.

use super::reminders::upload;
use super::{clinic_on_26_december_2035, says};
use crate::support::{Done, World, wait};

const ANN: &str = "Ann,010-2000-0011,2035-12-28 16:00,Booked";
const BOB: &str = "Bob,010-2000-0012,2035-12-28 15:00,Booked";
const CHO: &str = "Cho,010-2000-0013,2035-12-29 09:30,Booked";
const DAN: &str = "Dan,010-2000-0014,2035-12-29 11:00,Booked";

#[track_caller]
#[must_use]
fn update(world: &World, rows: &[&str]) -> Done {
    let csv = format!("Name,Phone,Visit,Status\n{}\n", rows.join("\n"));
    let flags = "--at-column Visit --before 1d --at 10:00 --where Status=Booked --update --cancel-most --yes";
    let done = upload(world, &csv, &Vec::from_iter(flags.split(' ')));
    says(&done, 0, "Added");

    wait("the rows are ingested", || {
        world.ask::<i64>("inbox", "SELECT count(*) FROM inbox")
            == world.ask("outbox", "SELECT count(*) FROM outbox")
    });
    done
}

fn field(world: &World, column: &str, number: &str) -> String {
    let sql = format!("SELECT {column} FROM inbox WHERE recipient GLOB '*{number}'");
    world.rows("inbox", &sql)
}

#[test]
fn release_now_warns_that_no_later_reminder_goes() {
    let world = clinic_on_26_december_2035();
    let _agent = world.start();
    update(&world, &[ANN, BOB, CHO]).exited(0);

    let ann = field(&world, "message_id", "0011");
    let warning =
        "the appointment on Fri 28 Dec 16:00 was planned for Thu 27 Dec 10:00. No later reminder";
    says(
        &world.command(&["release", "--now", &ann, "--dry-run"]),
        0,
        warning,
    );
    assert_eq!(world.count("PENDING"), 3);

    // A script goes on, and its log gets no text.
    let done = world.command(&["release", "--now", &ann]);
    says(&done, 0, warning);
    assert!(!done.text().contains("Ann"), "{}", done.text());
    wait("it is sent", || world.count("SENT") == 1);

    let all = world.command(&["release", "--now", "--batch", "week", "--dry-run"]);
    says(&all, 0, "2 reminders were planned for later");

    let payload = ("payload", r#"'{"text":"Hi"}'"#);
    let other = world.insert_with("other", &[payload, ("not_before_ms", "4102412400000")]);
    wait("it is ingested", || world.count("PENDING") == 3);
    assert!(
        !world
            .exits(0, &["release", "--now", &other])
            .contains("reminder")
    );
}

#[test]
fn a_cancelled_reminder_has_its_true_reason_and_is_not_counted() {
    let world = clinic_on_26_december_2035();
    let _agent = world.start();
    update(&world, &[ANN, BOB, CHO, DAN]).exited(0);

    // A command gets no question about a new status.
    let confirmed = BOB.replace("Booked", "Confirmed");
    let corrected = ANN.replace("2000-0011", "2000-9911");
    let done = update(&world, &[&corrected, &confirmed, DAN]);
    says(&done, 0, "row 3: Status is Confirmed (Bob)");
    says(&done, 0, "new phone number (the hidden digits changed)");

    for (number, reason) in [
        ("0011", "the phone number in its row changed"),
        (
            "0012",
            "its status changed to one that its list does not send",
        ),
        ("0013", "it is no longer in its list"),
    ] {
        assert_eq!(
            field(&world, "reason", number),
            format!("ROW_REMOVED: {reason}")
        );
    }
    says(&world.command(&["batch", "week"]), 0, "0 of 2 sent");

    // Whatever the reason, the reminder returns with its row.
    let moved = "Dan,010-2000-9914,2035-12-29 12:00,Booked";
    let done = update(&world, &[&corrected, BOB, moved]);
    says(&done, 0, "not the same number as the removed row");
    assert_eq!(field(&world, "status", "0012"), "PENDING");

    // With a new number and a new time, Dan may well be booked still.
    assert_eq!(
        field(&world, "reason", "0014"),
        "ROW_REMOVED: its row is gone, and a new row may replace it"
    );
}
