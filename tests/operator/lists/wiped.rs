//! Which rows a reminder stands for once it has lost its text, name and appointment.

use std::time::Duration;

use super::appointments::{Visit, messages, put_in_doubt, send, update};
use super::restores::{back_up, restore};
use super::{clinic, codes};
use crate::support::{World, wait};

const OTHER: Visit<'static> = ("Ga", 2, "20 14:00");

fn erase(world: &World) {
    world.exits(0, &["erase", "--to", "010-2000-0001", "--yes"]);
}

/// The last row was due at 9:00 today. Each second update no longer finds that time in the batch's
/// options.
#[track_caller]
fn assert_left_out_at_later_send_times(world: &World, visits: &[Visit<'_>]) {
    for flags in [
        ["--at", "17:00"],
        ["--at", "17:00"],
        ["--before", "0d"],
        ["--before", "0d"],
    ] {
        let report = send(world, visits, &[&flags[..], &["--update"]].concat());
        assert_eq!(report["new"], 0, "{flags:?}");
        assert!(
            codes(&report["left_out"]).contains(&"4 ALREADY_REMINDED".to_owned()),
            "{report}"
        );
    }
}

#[test]
#[ignore = "a long scenario"]
fn a_later_send_time_does_not_repeat_a_lost_reminder_at_an_erased_number() {
    let (world, visits) = (
        clinic(""),
        [OTHER, ("Jon", 1, "1 18:00"), ("Carl", 1, "1 19:00")],
    );
    let agent = world.start();
    send(&world, &visits[..2], &["--expires", "sending-day"]);
    messages(&world);
    back_up(&world, "backup");
    update(&world, &visits, &[]);
    assert_eq!(messages(&world)[0], "Carl 19:00 SENT");
    agent.stop();
    world.lose_disk();
    restore(&world, "backup");
    erase(&world);
    update(&world, &visits, &[]);
    world.exits(0, &["adopt", "--accounted", "--yes"]);
    let _agent = world.start();
    for flags in [["--at", "17:00"], ["--before", "0d"]] {
        update(&world, &visits, &flags);
        assert!(messages(&world).contains(&"Carl 19:00 HELD".to_owned()));
    }
}

#[test]
#[ignore = "a long scenario"]
fn a_later_send_time_does_not_repeat_a_reminder_that_moved_in_doubt_and_was_erased() {
    for is_released_and_removed in [false, true] {
        let (world, first, moved) = (clinic(""), ("Jon", 1, "1 18:00"), ("Jon", 1, "4 12:00"));
        put_in_doubt(&world, &[OTHER, first]);
        update(&world, &[OTHER, moved], &[]);
        if is_released_and_removed {
            world.exits(0, &["release", "--restored", "--yes"]);
            update(&world, &[OTHER], &[]);
        }
        erase(&world);
        assert_left_out_at_later_send_times(&world, &[OTHER, moved, first]);
    }
}

/// Jon's booking of the 15th day is removed, and retention wipes its message while that day is
/// still ahead.
fn with_a_wiped_booking(was_restored: bool, kept: &[Visit<'_>], flags: &[&str]) -> World {
    let world = clinic("[retention]\nbodies = '1d'");
    if was_restored {
        back_up(&world, "backup");
        world.lose_disk();
        restore(&world, "backup");
        world.exits(0, &["adopt", "--accounted", "--yes"]);
    }
    let agent = world.start();
    send(&world, &[kept, &[("Jon", 1, "15 10:00")]].concat(), flags);
    messages(&world);
    update(&world, kept, &[]);
    for _ in 0..3 {
        world.skip(Duration::from_secs(86_400));
        world.exits(0, &["purge"]);
    }
    assert_eq!(
        world.rows(
            "inbox",
            "SELECT length(payload) FROM inbox WHERE status = 'CANCELLED'"
        ),
        "0"
    );
    agent.stop();
    world
}

#[test]
fn a_customer_who_books_again_long_after_a_removal_is_reminded() {
    let world = with_a_wiped_booking(false, &[OTHER], &[]);
    assert_eq!(
        update(&world, &[("Ga", 2, "17 14:00"), ("Jon", 1, "5 11:00")], &[]),
        ["add Jon"]
    );
}

#[test]
#[ignore = "a long scenario"]
fn a_removal_of_long_ago_does_not_stop_a_reminder_that_moves_to_tomorrow() {
    for (was_restored, flags) in [(false, &["--expires", "sending-day"][..]), (true, &[])] {
        let world = with_a_wiped_booking(
            was_restored,
            &[("Jon", 1, "1 18:00"), ("Jon", 1, "9 10:00")],
            flags,
        );
        let _agent = world.start();
        assert_eq!(
            update(&world, &[("Jon", 1, "1 15:00")], &[]),
            ["update Jon"]
        );
        wait("it is sent", || world.count("SENT") == 2);
    }
}

#[test]
#[ignore = "a long scenario"]
fn a_reminder_without_its_appointment_is_recognised_under_former_options() {
    for (first, then) in [
        ("sending-day", ["--expires", "none"]),
        ("sending-day", ["--before", "0d"]),
        ("6h", ["--expires", "none"]),
    ] {
        // An upload without an update gives its deadline only to its own rows.
        for is_first_upload in [true, false] {
            let (world, jon) = (clinic(""), ("Jon", 1, "1 18:00"));
            let agent = world.start();
            if !is_first_upload {
                send(&world, &[OTHER], &[]);
            }
            send(&world, &[jon], &["--expires", first]);
            messages(&world);
            agent.stop();
            world
                .open("inbox")
                .execute("DELETE FROM sheet_row", [])
                .expect("deleted");
            for _ in 0..2 {
                let flags = [&then[..], &["--text", "#{Name}: come on #{Visit}"]].concat();
                let changes = update(&world, &[OTHER, jon], &flags);
                assert!(
                    !changes.contains(&"add Jon".to_owned()),
                    "{first} {then:?} {is_first_upload}"
                );
            }
            assert!(
                update(&world, &[OTHER, ("Jon", 1, "9 18:00")], &then)
                    .contains(&"add Jon".to_owned())
            );
        }
    }
}

#[test]
fn a_removed_and_erased_row_does_not_return_under_another_deadline() {
    let (world, visits) = (clinic(""), [OTHER, ("Jon", 1, "4 12:00")]);
    send(&world, &visits, &["--expires", "sending-day"]);
    update(&world, &[OTHER], &["--expires", "none"]);
    erase(&world);
    assert_eq!(update(&world, &visits, &[]), [""; 0]);
    assert_eq!(world.rows("inbox", "SELECT name FROM sheet_row"), "Ga");
}

#[test]
#[ignore = "a long scenario"]
fn a_restore_keeps_the_former_options_of_both_histories() {
    for (expires, is_from_0_3_0) in [("sending-day", false), ("6h", false), ("6h", true)] {
        let (world, visits) = (clinic(""), [OTHER, ("Jon", 1, "3 18:00")]);
        send(&world, &[OTHER], &[]);
        back_up(&world, "first");
        let agent = world.start();
        let flags = ["--before", "3d", "--expires", expires];
        if is_from_0_3_0 {
            update(&world, &visits, &flags);
        } else {
            send(&world, &visits, &flags);
        }
        assert_eq!(messages(&world)[1], "Jon 18:00 SENT");
        agent.stop();
        erase(&world);
        if is_from_0_3_0 {
            for (database, table) in [("inbox", "meta"), ("outbox", "outbox_meta")] {
                let sql = format!(
                    "UPDATE {table} SET value = json_remove(value, '$.leads', '$.deadlines_ms', '$.has_had_sending_day') WHERE key GLOB 'batch:*'"
                );
                assert_eq!(world.open(database).execute(&sql, []), Ok(1));
            }
        }
        back_up(&world, "second");
        world.lose_disk();
        restore(&world, "first");
        // This history gets the higher revision.
        for at in ["10:00", "11:00", "9:00"] {
            update(&world, &[OTHER], &["--at", at]);
        }
        restore(&world, "second");
        world.skip(Duration::from_secs(86_400));
        assert_eq!(
            send(&world, &[("Jon", 1, "2 18:00")], &[])["new"],
            0,
            "{expires} {is_from_0_3_0}"
        );
    }
}

#[test]
#[ignore = "a long scenario"]
fn a_booking_that_only_fits_the_deadline_of_an_erased_reminder_is_listed() {
    // By a former lead time, by the present one, and by a deadline that all rows share.
    for (lead, expires, time) in [
        ("7d", "sending-day", "7 11:00"),
        ("1d", "sending-day", "1 11:00"),
        ("1d", "6h", "1 11:00"),
    ] {
        let world = clinic("");
        let _agent = world.start();
        send(
            &world,
            &[OTHER, ("Na", 3, "1 14:00")],
            &["--before", lead, "--expires", expires],
        );
        update(&world, &[("Jon", 1, "1 18:00")], &[]);
        assert!(messages(&world).contains(&"Jon 18:00 SENT".to_owned()));
        erase(&world);
        for flags in [&[][..], &["--update"]] {
            let report = send(&world, &[("Carl", 1, time)], flags);
            assert_eq!(
                codes(&report["left_out"]),
                ["2 ALREADY_REMINDED"],
                "{lead} {expires}: {report}"
            );
            assert_eq!([&report["new"], &report["known"]["sent"]], [0, 0]);
        }
    }
}

#[test]
fn a_booking_that_only_fits_the_deadline_of_a_recovered_reminder_is_not_called_reminded() {
    let world = clinic("");
    let agent = world.start();
    send(
        &world,
        &[("Jon", 1, "1 18:00")],
        &["--expires", "sending-day"],
    );
    messages(&world);
    agent.stop();
    world
        .open("inbox")
        .execute("DELETE FROM sheet_row", [])
        .expect("deleted");
    let report = send(&world, &[("Carl", 1, "1 11:00")], &["--update"]);
    assert!(
        report["left_out"]
            .to_string()
            .contains("If it is a new booking"),
        "{report}"
    );
}

#[test]
fn a_booking_at_the_very_deadline_of_an_erased_reminder_is_listed() {
    let world = clinic("");
    let _agent = world.start();
    let deadline = format!("{} 12:00", super::reminders::day(&world, 1));
    send(&world, &[("Jon", 1, "1 18:00")], &["--expires", &deadline]);
    messages(&world);
    erase(&world);
    assert_eq!(
        codes(&send(&world, &[("Carl", 1, "1 12:00")], &[])["left_out"]),
        ["2 ALREADY_REMINDED"]
    );
}

#[test]
fn the_same_text_without_a_time_does_not_prove_that_a_later_booking_was_reminded() {
    let (world, text, jon) = (
        clinic(""),
        ["--text", "Your visit is soon"],
        ("Jon", 1, "1 18:00"),
    );
    let agent = world.start();
    send(
        &world,
        &[OTHER],
        &[text, ["--before", "7d"], ["--expires", "sending-day"]].concat(),
    );
    update(&world, &[OTHER, jon], &text);
    messages(&world);
    agent.stop();
    world
        .open("inbox")
        .execute("DELETE FROM sheet_row", [])
        .expect("deleted");
    assert_eq!(
        codes(&send(&world, &[OTHER, jon], &text)["left_out"]),
        [""; 0]
    );
    assert_eq!(
        codes(&send(&world, &[("Carl", 1, "7 11:00")], &text)["left_out"]),
        ["2 ALREADY_REMINDED"]
    );
}

#[test]
#[ignore = "a long scenario"]
fn a_booking_at_the_time_of_a_reminder_without_its_text_is_listed_until_it_is_over() {
    for (lead, is_erased) in [("7d", true), ("7d", false), ("1d", true)] {
        let (world, before) = (clinic("[retention]\nbodies = '1d'"), ["--before", lead]);
        let _agent = world.start();
        send(&world, &[("Jon", 1, "7 18:00")], &before);
        let (state, listed) = if lead == "7d" {
            ("SENT", "2 ALREADY_REMINDED")
        } else {
            ("PENDING", "2 CHANGED")
        };
        assert_eq!(messages(&world), [format!("Jon 18:00 {state}")]);
        if is_erased {
            erase(&world);
        }
        for _ in 0..3 {
            world.skip(Duration::from_secs(86_400));
            world.exits(0, &["purge"]);
        }
        assert_eq!(
            world.rows("inbox", "SELECT length(payload) FROM inbox"),
            "0"
        );
        for flags in [&[][..], &["--update"]] {
            let report = send(
                &world,
                &[("Carl", 1, "4 18:00")],
                &[&before, flags].concat(),
            );
            assert_eq!(
                codes(&report["left_out"]),
                [listed],
                "{lead} {is_erased}: {report}"
            );
            assert_eq!([&report["new"], &report["known"]["sent"]], [0, 0]);
        }
        world.skip(Duration::from_secs(5 * 86_400));
        assert_eq!(
            codes(&send(&world, &[("Carl", 1, "-1 18:00")], &before)["left_out"]),
            [""; 0]
        );
    }
}

#[test]
#[ignore = "a long scenario"]
fn a_sheets_past_rows_do_not_hide_a_booking_that_is_left_out() {
    let world = clinic("");
    send(&world, &[("Jon", 1, "7 18:00")], &[]);
    erase(&world);
    let mut visits = Vec::from_iter((2..252).map(|number| ("Ga", number, "-3 10:00")));
    visits.push(("Carl", 1, "7 18:00"));
    let report = send(&world, &visits, &[]);
    assert_eq!(
        codes(&report["left_out"])[199..],
        ["201 TOO_LATE", "252 CHANGED"]
    );
    assert!(
        !report["warnings"].to_string().contains("NOT_LISTED"),
        "{report}"
    );
}
