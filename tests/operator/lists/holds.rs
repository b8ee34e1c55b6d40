//! A stop follows its message: the hold of a whole list, and a booking that gets another number.

use super::appointments::{Visit, key_of, messages, send, update};
use super::{clinic, codes};
use crate::support::{Agent, World, run, side_by_side, wait};

const ANN: Visit<'_> = ("Ann", 1, "3 14:00");
const BOB: Visit<'_> = ("Bob", 2, "3 15:00");
const CLEO: Visit<'_> = ("Cleo", 3, "3 16:00");
const HOLD: &[&str] = &["hold", "--batch", "week", "--note", "dates"];
const CONTINUE: &[&str] = &["release", "--batch", "week", "--operator-hold=dates"];

fn with_list(visits: &[Visit<'_>]) -> (World, Agent) {
    let world = clinic("");
    let agent = world.start();
    send(&world, visits, &[]);
    messages(&world);
    (world, agent)
}

#[test]
fn new_and_changed_rows_wait_for_the_end_of_their_lists_hold() {
    let (world, _agent) = with_list(&[ANN, BOB]);
    assert!(run(&world, HOLD).contains("new and changed rows are held too"));
    run(&world, &["release", &key_of(&world, "Bob")]);

    let report = send(&world, &[ANN, BOB, CLEO], &["--update"]);
    assert!(codes(&report["warnings"]).contains(&"LIST_HOLD".into()));
    assert_eq!(report["held"], 1);
    assert_eq!(
        messages(&world),
        ["Ann 14:00 HELD", "Bob 15:00 PENDING", "Cleo 16:00 HELD"]
    );

    update(&world, &[ANN, ("Bob", 2, "3 17:00"), CLEO], &[]);
    assert_eq!(world.count("HELD"), 3);
    let shown = world.command(&["show", &key_of(&world, "Bob")]).unwrapped();
    assert!(shown.contains("`onceward batch`"), "{shown}");
    assert!(run(&world, &["batch", "week"]).contains(&CONTINUE.join(" ")));

    run(
        &world,
        &["release", "--operator-hold=other", "--batch", "week"],
    );
    assert_eq!(world.count("HELD"), 3);
    let said = run(&world, CONTINUE);
    assert!(
        said.contains("week is no longer on hold") && !said.contains("causes"),
        "{said}"
    );

    send(&world, &[("Dan", 4, "3 18:00")], &[]);
    assert_eq!(messages(&world).len(), 4);
    assert_eq!(world.count("PENDING"), 4);
}

#[test]
fn only_a_whole_list_is_held_and_only_as_a_whole_is_it_released() {
    let held = |steps: &[&[&str]]| {
        let (world, _agent) = with_list(&[ANN, BOB]);
        for step in steps {
            run(&world, step);
        }
        send(&world, &[CLEO], &[]);
        messages(&world).contains(&"Cleo 16:00 HELD".into())
    };

    let of_ann = |action| [action, "--batch", "week", "--to", "0001"];
    let cases: [(&[&[&str]], bool); 9] = [
        (&[HOLD], true),
        (&[HOLD, &of_ann("release")], true),
        (&[HOLD, &of_ann("cancel")], true),
        (&[HOLD, &["release", "--batch", "week", "--dry-run"]], true),
        (&[&of_ann("hold")], false),
        (&[&["hold", "--batch", "week", "--dry-run"]], false),
        (&[HOLD, &["release", "--batch", "week"]], false),
        (&[HOLD, &["release", "--all", "--kind", "LIST"]], false),
        (&[HOLD, &["cancel", "--batch", "week"]], false),
    ];
    side_by_side(cases, |(steps, is_held)| {
        assert_eq!(held(steps), is_held, "{steps:?}");
    });
}

#[test]
fn a_corrected_date_continues_with_its_list_and_a_customers_own_hold_stays() {
    let (world, _agent) = with_list(&[ANN, BOB, CLEO]);
    run(&world, &["hold", &key_of(&world, "Cleo"), "--note", "ill"]);
    run(&world, HOLD);

    let corrected = [
        ("Ann", 1, "4 14:00"),
        ("Robert", 2, "4 16:30"),
        ("Cleo", 3, "4 16:00"),
    ];
    update(&world, &corrected, &[]);
    messages(&world);

    let said = run(&world, CONTINUE);
    assert!(said.contains("2 messages are released"), "{said}");
    assert_eq!(
        messages(&world),
        [
            "Ann 14:00 PENDING",
            "Bob 15:00 CANCELLED",
            "Cleo 16:00 HELD",
            "Robert 16:30 PENDING"
        ]
    );

    // The list's hold has left no stop behind.
    update(&world, &[ANN, BOB], &[]);
    messages(&world);
    assert_eq!((world.count("PENDING"), world.count("HELD")), (2, 0));
}

#[test]
fn a_customers_own_hold_stays_although_it_has_the_note_of_the_lists() {
    let (world, _agent) = with_list(&[ANN, BOB]);
    run(&world, &["hold", &key_of(&world, "Bob")]);
    run(&world, &["hold", "--batch", "week"]);
    update(&world, &[("Ann", 1, "4 14:00"), ("Bob", 2, "4 15:00")], &[]);
    messages(&world);

    let said = run(&world, &["release", "--batch", "week", "--operator-hold="]);
    assert!(said.contains("week is no longer on hold"), "{said}");
    assert_eq!(messages(&world), ["Ann 14:00 PENDING", "Bob 15:00 HELD"]);
}

#[test]
fn lifting_an_earlier_hold_leaves_the_lists() {
    let (world, _agent) = with_list(&[ANN, BOB]);
    run(&world, &["hold", &key_of(&world, "Bob"), "--note", "ill"]);
    run(&world, HOLD);

    let said = run(&world, &["release", "--operator-hold=ill"]);
    assert!(said.contains("1 message has another hold"), "{said}");
    assert_eq!(world.count("HELD"), 2);

    run(&world, CONTINUE);
    assert_eq!(world.count("PENDING"), 2);
}

#[test]
fn a_held_list_sends_no_failed_or_unknown_message_again_unless_it_is_named() {
    let world = rejecting();
    world.faults(&["recipient=0003,status=500", "status=400"]);
    let _agent = world.start();
    let due = [
        ("Ann", 1, "1 14:00"),
        ("Bob", 2, "1 15:00"),
        ("Cleo", 3, "1 16:00"),
    ];
    send(&world, &due, &[]);
    messages(&world);
    world.faults(&[]);
    run(&world, HOLD);

    let said = world.exits(0, &["resend", "--all", "--yes"]);
    assert_eq!(
        said.matches("because its list is on hold").count(),
        2,
        "{said}"
    );

    world.outwait_requests();
    let cleo = key_of(&world, "Cleo");
    let said = run(&world, &["settle", "--not-sent", &cleo, "--note=asked"]);
    assert!(said.contains("LIST_HOLD"), "{said}");
    run(&world, &["resend", &key_of(&world, "Ann")]);
    wait("one is sent, and one held", || {
        (world.count("SENT"), world.count("HELD")) == (1, 1)
    });

    run(&world, CONTINUE);
    run(&world, &["resend", "--all", "--yes"]);
    wait("all are sent", || world.count("SENT") == 3);
}

#[test]
fn a_restore_keeps_what_happened_last_to_a_lists_hold() {
    for (before, after, is_held) in [(&["status"][..], HOLD, true), (HOLD, CONTINUE, false)] {
        let (world, agent) = with_list(&[ANN]);
        let backup = world.path("backup").display().to_string();
        run(&world, before);
        run(&world, &["backup", &backup]);
        run(&world, after);
        agent.stop();

        run(&world, &["restore", &backup, "--yes"]);
        run(&world, &["adopt", "--yes"]);
        let _agent = world.start();
        let report = send(&world, &[BOB], &[]);
        wait("it is ingested", || {
            world.count("HELD") + world.count("PENDING") == 2
        });
        run(&world, &["release", "--restored", "--yes"]);
        assert_eq!(
            messages(&world).contains(&"Bob 15:00 HELD".into()),
            is_held,
            "{report}"
        );
    }
}

#[test]
fn a_stopped_reminder_stays_stopped_under_another_number() {
    let renumbered = ("Bob", 9, "3 15:00");
    let cases: [(&str, &[&str]); 3] = [
        ("hold", &["--update"]),
        ("cancel", &["--update"]),
        ("cancel", &[]),
    ];
    side_by_side(cases, |(stop, flags)| {
        let (world, _agent) = with_list(&[ANN, BOB]);
        run(&world, &[stop, &key_of(&world, "Bob")]);

        // A namesake at another time is another booking.
        let report = send(&world, &[ANN, renumbered, ("Bob", 8, "3 17:00")], flags);
        let warnings = report["warnings"].to_string();
        assert!(
            warnings.contains("until you release them: row 3"),
            "{warnings}"
        );
        assert_eq!(
            messages(&world)[1..],
            ["Bob 15:00 CANCELLED", "Bob 15:00 HELD", "Bob 17:00 PENDING"]
        );

        let held = world.rows(
            "inbox",
            "SELECT message_id FROM inbox WHERE status = 'HELD'",
        );
        run(&world, &["release", &held]);
        update(&world, &[ANN, renumbered, ("Bob", 8, "3 17:00")], &[]);
        assert_eq!(world.count("PENDING"), 3);
    });
}

#[test]
fn a_corrected_number_goes_if_nobody_has_stopped_its_booking() {
    let (world, _agent) = with_list(&[ANN, BOB]);
    run(&world, HOLD);
    update(&world, &[ANN, ("Bob", 9, "3 15:00")], &[]);
    messages(&world);

    run(&world, CONTINUE);
    assert_eq!((world.count("PENDING"), world.count("HELD")), (2, 0));
}

#[test]
fn a_key_cell_identifies_a_failed_message_unless_the_cells_start_again() {
    let first = "1,Ann,010-2000-0001\n2,Bob,010-2000-0400\n";
    let cases = [
        ("2,Robert,010-2000-0002\n", false),
        ("2,Robert,010-2000-0002\n3,Cleo,010-2000-0003\n", false),
        ("1,Cleo,010-2000-0003\n2,Dan,010-2000-0004\n", true),
    ];
    side_by_side(cases, |(rows, is_resent)| {
        let world = rejecting();
        world.faults(&["recipient=0400,status=400"]);
        let _agent = world.start();
        let upload = |rows: &str| {
            let flags = ["--key-column", "No", "--yes"];
            super::upload(&world, &format!("No,Name,Phone\n{rows}"), &flags)
        };
        upload(first).exited(0);
        wait("one is rejected", || world.count("FAILED") == 1);
        let said = upload(rows).unwrapped();
        assert!(said.contains("Added "), "{said}");
        assert_eq!(said.contains("phone numbers: 1"), !is_resent, "{said}");

        let plan = world.command(&["resend", "--all", "--dry-run"]);
        assert_eq!(
            plan.text().contains("1 message would be resent"),
            is_resent,
            "{}",
            plan.text()
        );
    });
}

fn rejecting() -> World {
    let world = clinic("");
    let neutral = "payload = 'neutral'";
    super::edit_settings(
        &world,
        neutral,
        &format!("{neutral}\nrejected = {{ status = [400] }}"),
    );
    world
}
