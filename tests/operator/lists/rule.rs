//! The rules for reminders, one at a time. `docs/operators/reminders.md` has them, with these
//! examples.

use std::time::Duration;

use super::appointments::{Visit, key_of, messages, run, send, sheet, update};
use super::reminders::{changes, day};
use super::restores::{back_up, restore};
use super::{clinic, codes, json};

const OTHER: Visit<'_> = ("Zoe", 2, "9 14:00");

#[test]
fn bob_who_returns_as_robert_gets_a_call() {
    let world = clinic("");
    let _agent = world.start();
    send(&world, &[OTHER, ("Bob", 1, "1 14:00")], &[]);
    let sent = messages(&world);
    update(&world, &[OTHER], &[]);

    let report = send(&world, &[OTHER, ("Robert", 1, "1 14:00")], &["--update"]);
    assert_eq!(
        [changes(&report), codes(&report["left_out"])].concat(),
        ["call Robert", "3 ALREADY_REMINDED"]
    );
    assert_eq!(report["update"]["changes"][0]["earlier"]["name"], "Bob");
    assert_eq!(messages(&world), sent);
    assert_eq!(
        world.rows(
            "inbox",
            "SELECT name FROM sheet_row JOIN inbox USING (dedup_key) WHERE status = 'SENT'"
        ),
        "Bob"
    );

    assert_eq!(
        update(&world, &[OTHER, ("B OB", 1, "1 14:00")], &[]),
        [""; 0]
    );
    assert_eq!(
        world.rows("inbox", "SELECT count(*) FROM fact WHERE kind = 'TO_CALL'"),
        "0"
    );
}

#[test]
fn a_cancelled_booking_that_moves_is_held_unless_a_key_column_decides() {
    let world = clinic("");
    let _agent = world.start();
    send(&world, &[("Bob", 1, "4 14:00")], &[]);
    world.exits(0, &["cancel", &key_of(&world, "Bob")]);
    update(&world, &[("Bob", 1, "4 14:10")], &[]);
    assert_eq!(messages(&world), ["Bob 14:00 CANCELLED", "Bob 14:10 HELD"]);
    world.exits(0, &["release", "--batch", "week"]);
    update(&world, &[("Bob", 1, "4 14:20")], &[]);
    assert_eq!(
        messages(&world),
        ["Bob 14:00 CANCELLED", "Bob 14:20 PENDING"]
    );

    let flags = ["--batch", "keyed", "--key-column", "No", "--update"];
    send(&world, &[("Ann", 3, "2 14:00")], &flags);
    world.exits(0, &["cancel", &key_of(&world, "Ann")]);
    assert_eq!(
        codes(&send(&world, &[("Ann", 3, "8 14:10")], &flags)["left_out"]),
        ["2 CHANGED"]
    );
    world.skip(Duration::from_secs(3 * 86_400)); // beyond the first time
    assert_eq!(
        codes(&send(&world, &[("Ann", 3, "5 14:10")], &flags)["left_out"]),
        ["2 CHANGED"]
    );
    let report = send(&world, &[OTHER, ("Ann", 3, "6 15:00")], &flags);
    assert_eq!(changes(&report), ["add Zoe", "add Ann"]);
    assert_eq!(codes(&report["warnings"]), ["CANCELLED_UNDER_OTHER_KEY"]);
}

#[test]
fn a_release_ends_no_stop_that_did_not_hold_it() {
    let (world, next) = (clinic(""), ("Bob", 1, "8 10:00"));
    let _agent = world.start();
    send(&world, &[("Bob", 1, "4 14:00")], &[]);
    let first = key_of(&world, "Bob");
    update(&world, &[("Bob", 1, "4 14:00"), next], &[]);
    world.exits(0, &["cancel", &first]);
    update(&world, &[next], &[]);

    world.exits(0, &["hold", "--batch", "week"]);
    world.exits(0, &["release", "--batch", "week"]);
    update(&world, &[next, ("Bob", 1, "4 14:10")], &[]);
    assert_eq!(
        messages(&world),
        ["Bob 10:00 PENDING", "Bob 14:00 CANCELLED", "Bob 14:10 HELD"]
    );
}

#[test]
fn a_request_that_did_not_go_leaves_no_mark() {
    let world = clinic("");
    world.vendor.refuse(true).expect("it obeys");
    let agent = world.start();
    send(&world, &[("Bob", 1, "1 14:00")], &[]);
    crate::support::wait("it was tried", || {
        world.ask::<u32>("inbox", "SELECT count(*) FROM attempt") > Some(0)
    });
    agent.stop();
    assert_eq!(
        update(&world, &[("Robert", 1, "1 14:00")], &[]),
        ["update Robert"]
    );
}

#[test]
fn namesakes_at_one_slot_are_told_apart_by_their_quoted_cells() {
    let world = clinic("");
    let _agent = world.start();
    for children in [&["Ga"][..], &["Na", "Ga"], &["Ga"], &["Ga", "Na", "Da"]] {
        let rows = children
            .iter()
            .map(|child| format!("Mother,{child},010-2000-0001,{} 14:00\n", day(&world, 1)));
        let flags = [
            "--text",
            "#{Child}: #{Visit}",
            "--key-column",
            "Child",
            "--update",
            "--yes",
            "--json",
        ];
        let report = json(&run(
            &world,
            &format!("Name,Child,Phone,Visit\n{}", String::from_iter(rows)),
            &flags,
        ));
        assert_eq!(codes(&report["left_out"]), [""; 0]);
        messages(&world);
    }
    assert_eq!(
        messages(&world),
        ["Da 14:00 SENT", "Ga 14:00 SENT", "Na 14:00 SENT"]
    );
}

#[test]
fn a_restore_keeps_the_marks_of_both_histories() {
    let world = clinic("");
    send(&world, &[("Bob", 1, "4 09:00")], &[]);
    back_up(&world, "first");
    let agent = world.start();
    update(&world, &[("Bob", 1, "1 14:00")], &[]);
    messages(&world);
    agent.stop();
    back_up(&world, "second");

    world.lose_disk();
    restore(&world, "first");
    update(&world, &[("Bob", 1, "1 15:00")], &[]);
    restore(&world, "second");
    world.exits(0, &["adopt", "--accounted", "--yes"]);
    let report = send(
        &world,
        &[("Robert", 1, "1 14:00"), ("Robert", 1, "1 15:00")],
        &["--update"],
    );
    assert_eq!(
        codes(&report["left_out"]),
        ["2 ALREADY_REMINDED", "3 ALREADY_REMINDED"]
    );
}

#[test]
fn marks_lose_their_names_with_an_erasure_and_end_after_their_appointment() {
    let world = clinic("");
    let _agent = world.start();
    send(&world, &[("Bob", 1, "1 14:00")], &[]);
    messages(&world);
    let robert = sheet(&world, &[("Robert", 1, "1 14:00")]);
    run(&world, &robert, &["--update", "--yes"]).exited(0);
    world.exits(0, &["erase", "--to", "010-2000-0001", "--yes"]);
    run(&world, &robert, &["--update", "--yes"]).exited(0);
    assert_eq!(
        world.rows(
            "inbox",
            "SELECT DISTINCT name_digest FROM mark UNION ALL SELECT name FROM sheet_row"
        ),
        "0"
    );

    for _ in 0..7 {
        world.skip(Duration::from_secs(86_400));
        world.exits(0, &["purge"]);
    }
    assert_eq!(world.rows("inbox", "SELECT count(*) FROM mark"), "0");
}
