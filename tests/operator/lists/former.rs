//! A reminder's hold, and that it may have gone, still count after it has got another name or time.

use serde_json::Value;

use super::appointments::{Visit, key_of, messages, put_in_doubt, run, send, sheet, update};
use super::reminders::wait_for_write_back;
use super::{clinic, codes, json, says};
use crate::support::World;

const OTHER: Visit<'_> = ("Ga", 2, "4 14:00");

fn restore(world: &World, backup: &str) {
    for command in [&["restore", backup][..], &["adopt"]] {
        world.exits(0, command);
    }
}

#[test]
#[ignore = "a long scenario"]
fn a_reminder_in_doubt_that_has_moved_still_counts_for_its_first_time() {
    for event in ["nothing", "release", "restore", "lost inbox", "later"] {
        let world = clinic("");
        put_in_doubt(&world, &[OTHER, ("John", 1, "1 10:00")]);
        let backup = world.path("second").display().to_string();
        world.exits(0, &["backup", &backup]);
        let agent = world.start();
        if event == "later" {
            update(&world, &[OTHER, ("John", 1, "1 10:00")], &["--at", "18:00"]);
        }
        update(&world, &[OTHER, ("John", 1, "1 12:00")], &[]);
        wait_for_write_back(&world);
        if event == "release" {
            world.exits(0, &["release", &key_of(&world, "John"), "--yes"]);
            assert!(messages(&world).contains(&"John 12:00 SENT".to_owned()));
        }
        agent.stop();
        if event == "lost inbox" {
            std::fs::remove_dir_all(world.path("state/inbox")).expect("deleted");
            world.exits(0, &["init"]);
        }
        if matches!(event, "restore" | "lost inbox") {
            restore(&world, &backup);
        }
        update(&world, &[OTHER], &[]);
        for _ in 0..2 {
            let report = send(&world, &[OTHER, ("Jon", 1, "1 10:00")], &["--update"]);
            assert_eq!(
                codes(&report["left_out"]),
                ["3 ALREADY_REMINDED"],
                "{event}"
            );
        }
        let copy = send(
            &world,
            &[("John", 1, "1 10:00")],
            &["--batch", "copy", "--before", "1 day"],
        );
        assert_eq!(codes(&copy["left_out"]), ["2 IN_OTHER_BATCH"], "{event}");
    }
}

#[test]
#[ignore = "a long scenario"]
fn a_customer_whose_held_reminder_has_passed_to_another_name_returns_on_hold() {
    for (name, time, flags) in [
        ("Jon", "4 10:00", &["--update"][..]),
        ("John", "1 12:00", &["--update"]),
        ("Jon", "4 10:00", &[]),
    ] {
        let (world, beatrice) = (clinic(""), ("Beatrice", 1, "4 10:00"));
        let _agent = world.start();
        send(&world, &[("Jon", 1, "4 10:00")], &[]);
        world.exits(0, &["hold", &key_of(&world, "Jon")]);
        update(&world, &[beatrice], &[]);
        let report = send(&world, &[beatrice, (name, 1, time)], flags);
        assert_eq!(
            messages(&world),
            [
                "Beatrice 10:00 HELD".to_owned(),
                format!("{name} {} HELD", &time[2..])
            ]
        );
        assert_eq!(report["held"], 1);
        assert!(
            codes(&report["warnings"]).contains(&"HELD_AGAIN".to_owned()),
            "{report}"
        );

        // A release is for one message. That moves if it still waits, and a further one is held
        // again.
        world.exits(0, &["release", &key_of(&world, name)]);
        messages(&world);
        update(&world, &[beatrice, (name, 1, "5 15:00")], &[]);
        let status = if time.starts_with("4 ") {
            "PENDING"
        } else {
            "HELD"
        };
        assert!(
            messages(&world).contains(&format!("{name} 15:00 {status}")),
            "{:?}",
            messages(&world)
        );
    }
}

#[test]
fn a_respelled_name_does_not_undo_a_cancellation() {
    let world = clinic("");
    let _agent = world.start();
    send(&world, &[("Jon", 1, "4 10:00")], &[]);
    world.exits(0, &["cancel", &key_of(&world, "Jon")]);
    update(&world, &[("John", 1, "4 10:00")], &[]);
    assert_eq!(messages(&world), ["John 10:00 HELD", "Jon 10:00 CANCELLED"]);
}

#[test]
fn the_reminded_name_counts_although_the_text_does_not_quote_it_and_is_erased() {
    let (world, flags) = (clinic(""), ["--text", "#{No}: #{Visit}", "--update"]);
    let _agent = world.start();
    let [jon, john, beatrice] = ["Jon", "John", "Beatrice"].map(|name| (name, 1, "1 14:00"));
    send(&world, &[jon, OTHER], &flags);
    messages(&world);
    send(&world, &[OTHER, beatrice], &flags);
    let report = send(&world, &[OTHER, beatrice, john], &flags);
    assert!(
        codes(&report["left_out"]).contains(&"4 ALREADY_REMINDED".to_owned()),
        "{report}"
    );
    let is_stored = || {
        world
            .rows("inbox", "SELECT * FROM sheet_row")
            .contains("Jon")
    };
    assert!(is_stored());
    world.exits(0, &["erase", "--to", "010-2000-0001", "--yes"]);
    assert!(!is_stored());
}

#[test]
fn a_respelled_customer_gets_a_call_when_her_reminded_companion_leaves() {
    let world = clinic("");
    let _agent = world.start();
    let [jon, katherine, catherine] =
        ["Jon", "Katherine", "Catherine"].map(|name| (name, 1, "1 14:00"));
    send(&world, &[jon], &[]);
    messages(&world);
    world.exits(0, &["pause"]);
    update(&world, &[jon, katherine], &[]);
    assert_eq!(
        update(&world, &[catherine], &[]),
        ["call Catherine", "remove Katherine"]
    );
}

#[test]
#[ignore = "a long scenario"]
fn a_hold_follows_its_visit_and_every_name_that_may_be_its_customers() {
    let (first, held, moved) = (
        ("Jon", 1, "4 09:00"),
        ("Jon", 1, "6 10:00"),
        ("Jon", 1, "6 11:00"),
    );
    let joan = ("Joan", 1, held.2);
    let cases: [(&[&[Visit<'_>]], &str); 8] = [
        (
            &[&[first, held], &[first], &[("Jon", 1, "4 12:00"), moved]],
            "Jon 12:00 HELD",
        ),
        (
            &[&[first, held], &[("Beatrice", 1, held.2), moved]],
            "Jon 11:00 HELD",
        ),
        (
            &[&[first, held], &[moved, ("Jon", 1, "8 12:00")]],
            "Jon 12:00 HELD",
        ),
        (
            &[&[held, ("Joan", 1, "7 09:00")], &[("Joan", 1, "7 12:00")]],
            "Joan 12:00 PENDING",
        ),
        (&[&[first, held], &[moved]], "Jon 11:00 HELD"),
        (
            &[&[first, held], &[("Jon", 1, "7 11:00")]],
            "Jon 11:00 HELD",
        ),
        (
            &[&[first, held], &[("Jon", 1, "7 09:00"), moved]],
            "Jon 11:00 HELD",
        ),
        (
            &[&[joan], &[joan, ("John", 1, "1 12:00")]],
            "John 12:00 HELD",
        ),
    ];
    for (uploads, expected) in cases {
        let world = clinic("");
        let _agent = world.start();
        send(&world, &[held], &[]);
        world.exits(0, &["hold", &key_of(&world, "Jon")]);
        for visits in uploads {
            update(&world, visits, &[]);
        }
        assert!(
            messages(&world).contains(&expected.to_owned()),
            "{uploads:?}"
        );
    }
}

#[test]
fn a_hold_survives_in_a_sheet_without_names_and_the_preview_shows_it() {
    for flags in [&[][..], &["--key-column", "Who"]] {
        let world = clinic("");
        let _agent = world.start();
        let flags = [flags, &["--text", "#{Who}: #{Visit}", "--update", "--yes"]].concat();
        let upload = |visits: &[Visit<'_>]| {
            run(
                &world,
                &sheet(&world, visits).replace("Name", "Who"),
                &flags,
            )
        };
        let beatrice = ("Beatrice", 1, "4 10:00");
        upload(&[("Jon", 1, "4 10:00")]);
        world.exits(0, &["hold", "--batch", "week"]);
        says(&upload(&[beatrice]), 0, "new text; on hold as batch:week:");
        says(
            &upload(&[beatrice, ("Jon", 1, "1 12:00")]),
            0,
            "new; on hold as batch:week:",
        );
        assert_eq!(messages(&world), ["Beatrice 10:00 HELD", "Jon 12:00 HELD"]);
    }
}

#[test]
fn a_hold_that_was_released_for_its_customer_does_not_come_back() {
    let world = clinic("");
    let _agent = world.start();
    let [jon, moved, beatrice] = [
        ("Jon", 1, "4 10:00"),
        ("Jon", 1, "4 11:00"),
        ("Beatrice", 1, "4 11:00"),
    ];
    send(&world, &[jon], &[]);
    world.exits(0, &["hold", &key_of(&world, "Jon")]);
    update(&world, &[moved], &[]);
    world.exits(0, &["release", &key_of(&world, "Jon")]);
    for visits in [&[moved, jon][..], &[beatrice], &[beatrice, jon]] {
        update(&world, visits, &[]);
    }
    assert_eq!(
        messages(&world),
        ["Beatrice 11:00 PENDING", "Jon 10:00 PENDING"]
    );
}

#[test]
fn a_removed_reminder_holds_its_customers_others_until_one_is_released() {
    let world = clinic("");
    let _agent = world.start();
    send(&world, &[OTHER, ("Jon", 1, "4 10:00")], &[]);
    let removed = key_of(&world, "Jon");
    world.exits(0, &["hold", &removed]);
    update(&world, &[OTHER], &[]);
    update(&world, &[OTHER, ("Jon", 1, "5 11:00")], &[]);
    assert_eq!(
        messages(&world)[1..],
        ["Jon 10:00 CANCELLED", "Jon 11:00 HELD"]
    );
    world.exits(0, &["release", &id_with(&world, "11:00")]);
    update(&world, &[OTHER, ("Jon", 1, "5 12:00")], &[]);
    assert_eq!(
        messages(&world)[1..],
        ["Jon 10:00 CANCELLED", "Jon 12:00 PENDING"]
    );
}

#[test]
fn a_reminder_that_was_released_from_its_doubt_is_not_announced_as_held() {
    let (world, jon) = (clinic(""), ("Jon", 1, "4 10:00"));
    put_in_doubt(&world, &[OTHER, jon]);
    let _agent = world.start();
    world.exits(0, &["release", &key_of(&world, "Jon"), "--yes"]);
    update(&world, &[OTHER], &[]);
    assert_eq!(send(&world, &[OTHER, jon], &["--update"])["held"], 0);
    assert_eq!(messages(&world), ["Ga 14:00 HELD", "Jon 10:00 PENDING"]);
}

#[test]
#[ignore = "a long scenario"]
fn fifty_customers_of_one_number_are_neither_reminded_twice_nor_released() {
    for (time, status) in [("1 10:00", "SENT"), ("4 10:00", "HELD")] {
        let (world, mut dice) = (clinic(""), fastrand::Rng::with_seed(1));
        let _agent = world.start();
        let names =
            Vec::from_iter((0..50).map(|_| String::from_iter((0..10).map(|_| dice.lowercase()))));
        send(
            &world,
            &Vec::from_iter(names.iter().map(|name| (&name[1..], 1, time))),
            &[],
        );
        messages(&world);
        let new_time = if status == "HELD" {
            world.exits(0, &["hold", "--batch", "week"]);
            "5 10:00"
        } else {
            time
        };
        assert_eq!(world.count(status), 50);
        update(&world, &[OTHER], &[]);
        update(
            &world,
            &Vec::from_iter(names.iter().map(|name| (name.as_str(), 1, new_time))),
            &[],
        );
        messages(&world);
        assert_eq!(
            (world.count(status), world.count("PENDING")),
            (50, 0),
            "{status}"
        );
    }
}

fn id_with(world: &World, text: &str) -> String {
    messages(world);
    world.rows(
        "inbox",
        &format!("SELECT message_id FROM inbox WHERE instr(payload, '{text}')"),
    )
}

/// Uploads a sheet whose names are in a column that is not known as theirs.
fn update_nameless(world: &World, visits: &[Visit<'_>]) -> Value {
    let flags = [
        "--text",
        "#{Who}: #{Visit}",
        "--update",
        "--cancel-most",
        "--yes",
        "--json",
    ];
    json(&run(
        world,
        &sheet(world, visits).replace("Name", "Who"),
        &flags,
    ))
}

#[test]
#[ignore = "a long scenario"]
fn a_nameless_companion_cannot_take_the_doubt_from_a_customer() {
    let [jon, john, beatrice] = ["Jon", "John", "Beatrice"].map(|name| (name, 1, "1 10:00"));
    for visits in [&[beatrice, john][..], &[beatrice]] {
        let world = clinic("");
        update_nameless(&world, &[jon]);
        let backup = world.path("backup").display().to_string();
        world.exits(0, &["backup", &backup]);
        world.lose_disk();
        restore(&world, &backup);
        world.exits(0, &["adopt", "--accounted", "--yes"]);
        let _agent = world.start();
        let report = update_nameless(&world, visits);
        assert_eq!(messages(&world), ["Jon 10:00 CANCELLED"]);
        assert_eq!(
            codes(&report["left_out"]),
            ["2 ALREADY_REMINDED", "3 ALREADY_REMINDED"][..visits.len()]
        );

        update_nameless(&world, &[beatrice, jon]);
        assert_eq!(messages(&world), ["Beatrice 10:00 SENT", "Jon 10:00 HELD"]);
    }
}

#[test]
fn nameless_customers_who_may_have_changed_places_are_both_held() {
    let [jon, beatrice] = [("Jon", 1, "4 10:00"), ("Beatrice", 1, "4 11:00")];
    for (visits, expected) in [
        (
            [("Jon", 1, beatrice.2), ("Beatrice", 1, jon.2)],
            ["Beatrice 10:00 HELD", "Jon 11:00 HELD"],
        ),
        (
            [jon, ("Beatrice", 1, "4 12:00")],
            ["Beatrice 12:00 PENDING", "Jon 10:00 HELD"],
        ),
    ] {
        let world = clinic("");
        let _agent = world.start();
        update_nameless(&world, &[jon, beatrice]);
        world.exits(0, &["hold", &id_with(&world, "Jon:")]);
        update_nameless(&world, &visits);
        assert_eq!(messages(&world), expected);
    }
}

#[test]
#[ignore = "a long scenario"]
fn many_other_reminders_of_a_number_do_not_hide_one_that_has_gone() {
    let world = clinic("");
    let _agent = world.start();
    let times = Vec::from_iter((10..60).map(|minute| format!("1 10:{minute}")));
    let upload = |other: &str, names: &[&str]| {
        let others = times.iter().map(|time| (other, 1, time.as_str()));
        let last = names.iter().map(|name| (*name, 1, "1 14:00"));
        update_nameless(&world, &Vec::from_iter(others.chain(last)))
    };
    upload("Ga", &["Jon"]);
    messages(&world);
    world.exits(0, &["pause"]);
    upload("Ga", &["Jon", "Katherine"]);
    let report = upload("Na", &["Catherine", "John"]);
    world.exits(0, &["resume"]);
    assert_eq!(
        messages(&world)[times.len()..],
        ["Jon 14:00 SENT", "Katherine 14:00 CANCELLED"]
    );
    assert_eq!(
        codes(&report["left_out"])[times.len()..],
        ["52 ALREADY_REMINDED", "53 ALREADY_REMINDED"]
    );
}

#[test]
fn the_preview_shows_that_a_missing_period_holds_a_new_row() {
    let world = clinic("");
    send(&world, &[OTHER], &[]);
    let backup = world.path("backup").display().to_string();
    world.exits(0, &["backup", &backup]);
    world.lose_disk();
    restore(&world, &backup);
    let csv = sheet(&world, &[OTHER, ("Jon", 1, "1 10:00")]);
    says(
        &run(&world, &csv, &["--update", "--yes"]),
        0,
        "new; on hold",
    );
    let _agent = world.start();
    assert_eq!(messages(&world), ["Ga 14:00 HELD", "Jon 10:00 HELD"]);
}

#[test]
fn a_doubt_outlasts_the_heading_of_the_names() {
    let world = clinic("");
    let [jon, john, beatrice] = ["Jon", "John", "Beatrice"].map(|name| (name, 1, "1 10:00"));
    put_in_doubt(&world, &[jon]);
    let _agent = world.start();
    update_nameless(&world, &[beatrice, john]);
    assert_eq!(messages(&world), ["Jon 10:00 CANCELLED"]);
}

#[test]
#[ignore = "a long scenario"]
fn a_nameless_customer_stays_on_hold_in_a_companions_place() {
    for (short, long) in [("Ann", "Anna"), ("Ann", "Mary Ann"), ("김민", "김민수")] {
        let (held, other, moved) = (
            (short, 1, "4 10:00"),
            (long, 1, "4 11:00"),
            (short, 1, "4 11:00"),
        );
        for uploads in [
            &[&[moved, (long, 1, held.2)][..]][..],
            &[&[other], &[moved]],
            &[&[moved]],
        ] {
            let world = clinic("");
            let _agent = world.start();
            update_nameless(&world, &[held]);
            world.exits(0, &["hold", "--batch", "week", "--to", "010-2000-0001"]);
            update_nameless(&world, &[held, other]);
            assert!(messages(&world).contains(&format!("{long} 11:00 PENDING")));
            for visits in uploads {
                update_nameless(&world, visits);
            }
            assert!(
                messages(&world).contains(&format!("{short} 11:00 HELD")),
                "{uploads:?}"
            );
        }
    }
}

#[test]
fn if_a_text_quotes_only_the_time_a_hold_follows_its_key_cell_and_no_new_wording() {
    let world = clinic("");
    let _agent = world.start();
    let upload = |text, visits: &[Visit<'_>]| {
        let flags = ["--text", text, "--key-column", "Who", "--update", "--yes"];
        run(
            &world,
            &sheet(&world, visits).replace("Name", "Who"),
            &flags,
        )
        .exited(0);
        messages(&world)
    };
    let visits = [
        ("Jon", 1, "4 10:00"),
        ("Jon", 1, "5 12:00"),
        ("Beatrice", 1, "4 11:00"),
    ];
    upload("At: #{Visit}", &visits);
    world.exits(0, &["hold", &id_with(&world, "10:00")]);
    assert_eq!(
        upload("On: #{Visit}", &visits),
        ["On 10:00 HELD", "On 11:00 PENDING", "On 12:00 PENDING"]
    );
    let exchanged = [("Jon", 1, "4 11:00"), visits[1], ("Beatrice", 1, "4 10:00")];
    assert_eq!(
        upload("On: #{Visit}", &exchanged),
        ["On 10:00 HELD", "On 11:00 HELD", "On 12:00 PENDING"]
    );
}

#[test]
#[ignore = "a long scenario"]
fn a_removed_reminder_in_doubt_does_not_return_to_a_customer_who_got_another() {
    for name in ["Jon", "Jon B"] {
        let world = clinic("");
        let [jon, jonn] = ["Jon", "Jonn"].map(|name| (name, 1, "1 10:00"));
        put_in_doubt(&world, &[OTHER, jon, jonn]);
        update(&world, &[OTHER, jonn], &[]);
        let _agent = world.start();
        world.exits(0, &["release", "--restored", "--yes"]);
        let before = messages(&world);
        assert_eq!(
            before,
            ["Ga 14:00 PENDING", "Jon 10:00 CANCELLED", "Jonn 10:00 SENT"]
        );
        update(&world, &[OTHER], &[]);
        let report = send(&world, &[OTHER, (name, 1, jon.2)], &["--update"]);
        assert_eq!(messages(&world), before);
        assert_eq!(codes(&report["left_out"]), ["3 ALREADY_REMINDED"]);
    }
}
