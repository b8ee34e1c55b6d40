//! A reminder belongs to an appointment: somebody at a number, and a time.

use std::time::Duration;

use serde_json::{Value, json};

use super::reminders::{changes, day};
use super::{clinic, codes, json, says};
use crate::support::{Done, World, wait};

const TEXT: &str = "#{Name}: #{Visit}";

/// A name, the last digit of a number, and a time such as `3 14:30`, whose day counts from today.
/// Tomorrow's reminders are due at once.
pub(super) type Visit<'a> = (&'a str, u32, &'a str);

/// Its first column is a running number.
pub(super) fn sheet(world: &World, visits: &[Visit<'_>]) -> String {
    let line = |(index, (name, number, time)): (usize, &Visit<'_>)| {
        let (days, hour) = time.split_once(' ').expect("a day and a time");
        let phone = if *number == 0 {
            "none".to_owned()
        } else {
            format!("010-2000-{number:04}")
        };
        format!(
            "{},{name},{phone},{} {hour}\n",
            index + 1,
            day(world, days.parse().expect("a number"))
        )
    };
    format!(
        "No,Name,Phone,Visit\n{}",
        visits.iter().enumerate().map(line).collect::<String>()
    )
}

/// `flags` can replace the batch, the text and the lead time.
#[must_use]
pub(super) fn run(world: &World, csv: &str, flags: &[&str]) -> Done {
    world.write("week.csv", csv);
    let file = world.path("week.csv").display().to_string();
    let defaults = [
        ["--batch", "week"],
        ["--text", TEXT],
        ["--before", "1d"],
        ["--at", "9:00"],
        ["--at-column", "Visit"],
    ];
    let defaults = Vec::from_iter(
        defaults
            .into_iter()
            .filter(|[flag, _]| !flags.contains(flag))
            .flatten(),
    );
    world.command(&[&["send", &file][..], &defaults, flags].concat())
}

#[track_caller]
pub(super) fn send(world: &World, visits: &[Visit<'_>], flags: &[&str]) -> Value {
    json(&run(
        world,
        &sheet(world, visits),
        &[flags, &["--yes", "--json"]].concat(),
    ))
}

#[track_caller]
pub(super) fn update(world: &World, visits: &[Visit<'_>], flags: &[&str]) -> Vec<String> {
    changes(&send(
        world,
        visits,
        &[flags, &["--update", "--cancel-most"]].concat(),
    ))
}

/// Such as `Ga 14:30 SENT`, once the agent has done what is due.
#[track_caller]
pub(super) fn messages(world: &World) -> Vec<String> {
    wait("all that is due has gone", || {
        let due = format!(
            "SELECT count(*) FROM inbox WHERE status = 'SENDING' OR status = 'PENDING' AND due_ms <= {}",
            world.now_ms()
        );
        world.ask::<u32>("outbox", "SELECT count(*) FROM outbox")
            == world.ask("inbox", "SELECT count(*) FROM inbox")
            && world.ask("inbox", &due) == Some(0)
    });
    assert_eq!(world.vendor.ledger().totals().duplicates, 0);
    let sql = "SELECT substr(text, 1, instr(text, ':') - 1) || ' ' || substr(text, -5) || ' ' || status FROM (SELECT payload ->> 'text' AS text, status FROM inbox WHERE payload <> '') ORDER BY 1";
    world
        .rows("inbox", sql)
        .lines()
        .map(str::to_owned)
        .collect()
}

pub(super) fn key_of(world: &World, name: &str) -> String {
    messages(world);
    world
        .ask(
            "inbox",
            &format!("SELECT dedup_key FROM sheet_row WHERE name = '{name}'"),
        )
        .expect("stored")
}

#[test]
#[ignore = "a long scenario"]
fn one_number_has_a_reminder_for_each_appointment_whatever_the_key_cells_say() {
    for flags in [
        &[][..],
        &["--key-column", "No"],
        &["--key-column", "Name", "--key-column", "No"],
    ] {
        let world = clinic("");
        let _agent = world.start();
        let mut visits = vec![
            ("Ga", 1, "1 14:00"),
            ("Na", 1, "1 14:00"),
            ("Da", 1, "1 14:30"),
            ("Ra", 2, "1 15:00"),
            ("Ra", 2, "4 16:00"),
        ];
        assert_eq!(send(&world, &visits, flags)["new"], 5);
        let expected = [
            "Da 14:30 SENT",
            "Ga 14:00 SENT",
            "Na 14:00 SENT",
            "Ra 15:00 SENT",
            "Ra 16:00 PENDING",
        ];
        assert_eq!(messages(&world), expected);

        visits.reverse();
        visits.push(visits[1]);
        let report = send(&world, &visits, &[]);
        assert_eq!(
            (&report["new"], codes(&report["left_out"])),
            (&json!(0), vec!["7 REPEATED".to_owned()])
        );
        assert_eq!(update(&world, &visits, &[]), [""; 0]);
        assert_eq!(
            update(
                &world,
                &visits,
                &["--text", "#{Name}: please come on #{Visit}"]
            ),
            ["update Ra"]
        );
        assert_eq!(messages(&world), expected);
    }
}

#[test]
fn one_appointment_in_two_spellings_is_invalid() {
    let world = clinic("");
    for second in [("Ga", 1, "3 2:30 PM"), ("G a", 1, "3 14:30")] {
        assert_eq!(
            codes(&send(&world, &[("Ga", 1, "3 14:30"), second], &[])["problems"]),
            ["3 COLLISION"]
        );
    }
}

#[test]
fn a_new_time_moves_a_waiting_reminder_and_follows_one_that_has_gone() {
    for flags in [
        &[][..],
        &["--key-column", "No"],
        &["--expires", "sending-day"],
    ] {
        let world = clinic("");
        let _agent = world.start();
        send(
            &world,
            &[
                ("Ga", 1, "1 14:00"),
                ("Na", 2, "1 14:00"),
                ("Da", 3, "4 14:00"),
            ],
            flags,
        );
        let held = key_of(&world, "Da");
        world.exits(0, &["hold", &held]);
        let moved = [
            ("Ga", 1, "1 16:00"),
            ("Na", 2, "6 15:00"),
            ("Da", 3, "5 17:00"),
        ];
        let report = send(&world, &moved, &[]);
        assert_eq!(codes(&report["left_out"]), ["2 CHANGED", "3 CHANGED"]);
        assert_eq!(codes(&report["problems"]), ["4 CONTRADICTED"]);
        // Na's next reminder comes too late to keep her from coming tomorrow.
        assert_eq!(
            update(&world, &moved, &[]),
            ["call Na", "update Da", "add Ga", "add Na"]
        );
        assert_eq!(update(&world, &moved, &[]), ["call Na"]);
        world.exits(
            0,
            &[
                "handled",
                &world.rows("inbox", "SELECT subject FROM fact WHERE kind = 'TO_CALL'"),
            ],
        );
        assert_eq!(update(&world, &moved, &[]), [""; 0]);
        assert_eq!(
            messages(&world),
            [
                "Da 17:00 HELD",
                "Ga 14:00 SENT",
                "Ga 16:00 SENT",
                "Na 14:00 SENT",
                "Na 15:00 PENDING"
            ]
        );
        assert_eq!(key_of(&world, "Da"), held);

        let back = [moved[0], ("Na", 2, "1 14:00"), moved[2]];
        assert_eq!(update(&world, &back, &[]), ["remove Na"]);
        assert_eq!(
            world.ask("inbox", "SELECT count(*) FROM fact WHERE kind = 'TO_CALL'"),
            Some(0)
        );
        world.skip(Duration::from_secs(48 * 3_600));
        assert_eq!(
            update(&world, &[("Ga", 1, "7 11:00"), ("Da", 3, "3 17:00")], &[]),
            ["add Ga"]
        );
    }
}

#[test]
fn sisters_who_change_places_are_told_and_one_can_take_the_others_cancelled_time() {
    let world = clinic("");
    let _agent = world.start();
    send(
        &world,
        &[
            ("Ga", 1, "1 14:00"),
            ("Na", 1, "1 14:30"),
            ("Da", 2, "4 14:00"),
            ("Ra", 2, "4 14:30"),
        ],
        &["--key-column", "No"],
    );
    world.exits(0, &["cancel", &key_of(&world, "Da")]);
    let changed = update(
        &world,
        &[
            ("Na", 1, "1 14:00"),
            ("Ga", 1, "1 14:30"),
            ("Ra", 2, "4 14:00"),
        ],
        &[],
    );
    assert_eq!(changed, ["update Ra", "add Na", "add Ga"]);
    assert_eq!(
        messages(&world),
        [
            "Da 14:00 CANCELLED",
            "Ga 14:00 SENT",
            "Ga 14:30 SENT",
            "Na 14:00 SENT",
            "Na 14:30 SENT",
            "Ra 14:00 PENDING"
        ]
    );
}

#[test]
#[ignore = "a long scenario"]
fn a_reminder_whose_appointment_is_not_stored_is_not_repeated() {
    let deadline = ["--expires", "tomorrow 08:00"];
    for flags in [&[][..], &["--expires", "sending-day"], &deadline] {
        let world = clinic("");
        let agent = world.start();
        let visits = [("Ga", 1, "1 14:00"), ("Na", 1, "1 14:30")];
        send(&world, &visits, flags);
        assert_eq!(messages(&world).len(), 2);
        agent.stop();
        // As on another server, or after the loss of the inbox.
        world
            .open("inbox")
            .execute("DELETE FROM sheet_row", [])
            .expect("deleted");
        let other = ["--text", "#{Name}, see you", "--expires", "none"];
        assert_eq!(update(&world, &visits, &other), [""; 0], "{flags:?}");
    }
}

#[test]
#[ignore = "a long scenario"]
fn a_reminder_that_has_lost_its_name_may_be_that_of_a_customer_with_a_next_visit() {
    let visits = [
        ("Beatrice", 1, "1 10:00"),
        ("Beatrice", 1, "4 11:00"),
        ("Jon", 1, "1 10:00"),
    ];
    let new = [true, false].map(|is_erased| {
        let world = clinic("");
        let agent = world.start();
        send(&world, &visits[..1], &[]);
        messages(&world);
        agent.stop();
        if is_erased {
            world.exits(0, &["erase", "--to", "010-2000-0001", "--yes"]);
        }
        assert_eq!(update(&world, &visits[..2], &[]), ["add Beatrice"]);
        world
            .open("inbox")
            .execute("DELETE FROM sheet_row WHERE number = 2", [])
            .expect("deleted");
        send(
            &world,
            &visits,
            &["--update", "--text", "#{Name}: come on #{Visit}"],
        )["new"]
            .clone()
    });
    assert_eq!(new, [0, 0]);
}

#[test]
fn the_same_sheet_under_another_name_repeats_nothing() {
    let world = clinic("");
    world.faults(&["recipient=0002,reset", "recipient=0006,status=400"]);
    let _agent = world.start();
    let visits = [
        ("Ga", 1, "1 14:00"),
        ("Na", 2, "1 14:00"),
        ("Da", 3, "4 14:00"),
        ("Ra", 4, "4 14:00"),
        ("Ma", 5, "4 14:00"),
        ("Ba", 6, "1 14:00"),
    ];
    send(&world, &visits, &[]);
    messages(&world);
    world.exits(0, &["cancel", "--batch", "week", "--to", "010-2000-0004"]);
    assert_eq!(
        update(&world, &[&visits[..4], &visits[5..]].concat(), &[]),
        ["remove Ma"]
    );
    let preview = |flags: &[&str]| {
        json(&run(
            &world,
            &sheet(&world, &visits),
            &[flags, &["--batch", "copy", "--json"]].concat(),
        ))
    };

    let report = preview(&["--update"]);
    assert_eq!(
        codes(&report["left_out"]),
        [2, 3, 4, 5, 7].map(|row| format!("{row} IN_OTHER_BATCH"))
    );
    let overlap = &report["overlaps"][0];
    assert_eq!(
        json!(["batch", "left_out", "rows", "cancelled_rows"].map(|field| &overlap[field])),
        json!(["week", 5, [], [6]])
    );
    assert!(codes(&report["warnings"]).ends_with(&["NO_SUCH_BATCH".to_owned()]));
    // Another text or day is a second reminder.
    for flags in [["--text", "Hello #{Name}"], ["--before", "0d"]] {
        let report = preview(&flags);
        assert_eq!(report["new"], 6);
        assert!(
            report["warnings"][0]["text"]
                .as_str()
                .is_some_and(|text| text.contains("the list week")),
            "{report}"
        );
    }
    // Whoever cancels a whole list may want to start it again.
    world.exits(0, &["cancel", "--batch", "week"]);
    assert_eq!(
        codes(&preview(&[])["left_out"]),
        [2, 3, 5].map(|row| format!("{row} IN_OTHER_BATCH"))
    );
}

#[test]
fn a_plain_list_that_repeats_a_text_on_another_day_gets_a_warning() {
    let world = clinic("");
    world.write("all.csv", "Name,Phone\nGa,010-2000-0001\n");
    let file = world.path("all.csv").display().to_string();
    let upload = |batch, text, at| {
        json(&world.command(&[
            "send", &file, "--batch", batch, "--text", text, "--at", at, "--yes", "--json",
        ]))
    };
    upload("one", "Closed on 5 May", "now");
    assert_eq!(
        codes(&upload("two", "Closed on 6 May", "now")["warnings"]),
        [""; 0]
    );
    let report = upload("three", "Closed on 5 May", "1d");
    assert_eq!(
        (&report["new"], &report["overlaps"][0]["batch"]),
        (&json!(1), &json!("one"))
    );
    assert_eq!(codes(&report["warnings"]), ["OVERLAP"]);
}

#[test]
fn an_update_names_the_other_batchs_reminders_and_can_cancel_them() {
    let world = clinic("");
    let visits = [
        ("Ga", 1, "6 14:00"),
        ("Na", 1, "6 14:00"),
        ("Da", 2, "6 15:00"),
        ("Ra", 3, "6 16:00"),
    ];
    send(&world, &visits, &[]);
    send(&world, &visits, &["--batch", "early", "--before", "3d"]);
    let changed = [visits[0], ("Da", 2, "7 17:00"), ("Ra", 4, "6 16:00")];
    let preview = run(&world, &sheet(&world, &changed), &["--update", "--dry-run"]);
    ["early, Na", "early, Da", "early, Ra", "--cancel-related"]
        .into_iter()
        .for_each(|part| says(&preview, 0, part));
    assert!(!preview.out.contains("early, Ga"));

    update(&world, &changed, &[]);
    update(&world, &changed, &["--cancel-related"]);
    let early =
        "SELECT group_concat(name) FROM (SELECT name FROM sheet_row JOIN inbox USING (dedup_key)
                  WHERE dedup_key GLOB 'batch:early:*' AND status = 'CANCELLED' ORDER BY name)";
    assert_eq!(world.rows("inbox", early), "Da,Na,Ra");
    assert_eq!(
        update(&world, &changed, &["--batch", "early", "--before", "3d"]),
        ["add Da", "add Ra"]
    );
}

#[test]
fn an_update_can_go_on_without_invalid_rows_and_holds_what_may_be_theirs() {
    let world = clinic("");
    let _agent = world.start();
    let visits = [
        ("Ga", 1, "4 14:00"),
        ("Na", 2, "4 15:00"),
        ("Da", 3, "4 16:00"),
        ("Ra", 4, "4 17:00"),
    ];
    send(&world, &visits, &[]);
    let broken = [
        ("Ga", 0, "4 14:00"),
        ("Na", 2, "4 99:00"),
        ("Na", 2, "5 11:00"),
        visits[3],
    ];
    says(
        &run(&world, &sheet(&world, &broken), &["--update", "--yes"]),
        65,
        "--skip-invalid",
    );
    let report = send(&world, &broken, &["--update", "--skip-invalid"]);
    assert_eq!(
        codes(&report["problems"]),
        ["2 INVALID_NUMBER", "3 INVALID_TIME"]
    );
    assert_eq!(
        messages(&world),
        [
            "Da 16:00 CANCELLED",
            "Ga 14:00 HELD",
            "Na 11:00 PENDING",
            "Na 15:00 HELD",
            "Ra 17:00 PENDING"
        ]
    );

    assert_eq!(
        update(&world, &[visits[0], broken[2], visits[3]], &[]),
        ["remove Na", "update Ga"]
    );
    assert_eq!(
        update(&world, &[visits[0], visits[1], broken[2], visits[3]], &[]),
        ["return Na"]
    );
    assert_eq!(world.count("PENDING"), 4);
    says(
        &run(
            &world,
            &sheet(&world, &visits[..3]),
            &["--update", "--yes", "--expect-rows", "4"],
        ),
        65,
        "truncated",
    );
    says(
        &run(
            &world,
            &sheet(&world, &visits),
            &["--update", "--yes", "--expect-rows", "4"],
        ),
        0,
        "cancelled 1",
    );
}

#[test]
fn tomorrow_does_not_arrive_on_the_day() {
    let world = clinic("");
    let (visits, text) = (
        [("Ga", 1, "2 14:00")],
        ["--text", "내일 진료 예약이 있습니다."],
    );
    says(
        &run(
            &world,
            &sheet(&world, &visits),
            &[&text[..], &["--dry-run"]].concat(),
        ),
        0,
        "no later than its sending day",
    );
    assert_eq!(
        codes(
            &send(
                &world,
                &visits,
                &[&text[..], &["--expires", "sending-day"]].concat()
            )["warnings"]
        ),
        [""; 0]
    );
    assert_eq!(
        codes(&send(&world, &[visits[0], ("Na", 2, "2 15:00")], &text)["warnings"]),
        [""; 0]
    );
    world.skip(Duration::from_secs(47 * 3_600));
    let _agent = world.start();
    wait("both expire", || world.count("EXPIRED") == 2);
    assert_eq!(world.vendor.ledger().totals().arrived, 0);
}

#[test]
fn the_preview_has_a_status_columns_values_and_the_holds() {
    let world = clinic("[limits]\nper_recipient = '1/d'");
    let visits = [
        ("Ga", 1, "3 14:00"),
        ("Na", 1, "3 15:00"),
        ("Da", 1, "5 14:00"),
    ];
    let states = ["State", "booked", "gone elsewhere", "booked"];
    let csv: String = sheet(&world, &visits)
        .lines()
        .zip(states)
        .map(|(line, state)| format!("{line},{state}\n"))
        .collect();

    let report = json(&run(&world, &csv, &["--json"]));
    let values = Vec::from_iter(
        report["columns"]
            .as_array()
            .expect("a list")
            .iter()
            .map(|column| column["values"].clone()),
    );
    assert_eq!(
        json!(values),
        json!([[], [], [], [], [{"value": "booked", "rows": 2}, {"value": "gone elsewhere", "rows": 1}]])
    );
    assert_eq!(report["held"], 1);
    assert_eq!(
        report["days"],
        json!({day(&world, 2): 1, day(&world, 4): 1})
    );

    says(&run(&world, &csv, &["--yes"]), 0, "\"gone elsewhere\" (1)");
    let _agent = world.start();
    for _ in 0..4 {
        world.skip(Duration::from_secs(24 * 3_600));
        messages(&world);
    }
    assert_eq!(world.count("SENT"), 2);
}

#[test]
fn the_preview_counts_the_parts_of_a_long_text() {
    let world = clinic(
        "[[destination]]\nname = 'us'\ntype = 'twilio'\nurl = 'http://VENDOR'\naccount_sid = 'AC00000000000000000000000000000000'
         auth_token = 'file:password'\nfrom = '+12025550100'",
    );
    let texts = [
        "x".repeat(160),
        "x".repeat(307),
        "€".repeat(81),
        "가".repeat(70),
        "가".repeat(135),
    ];
    for (text, parts) in texts.iter().zip([1, 3, 2, 1, 3]) {
        let report = json(&run(
            &world,
            &sheet(&world, &[("Ga", 1, "3 14:00")]),
            &["--text", text, "--dest", "us", "--json"],
        ));
        assert_eq!(report["billed_parts"], parts, "{text}");
    }
}

#[test]
#[ignore = "a long scenario"]
fn a_sister_who_is_added_does_not_take_over_a_reminder_that_has_gone() {
    let (text, flags) = (["--text", "#{Name}: 00:00"], ["--expires", "sending-day"]);
    for loss in ["erasure", "sheet rows"] {
        let world = clinic("");
        let agent = world.start();
        send(&world, &[("Ga", 1, "1 14:00")], &[text, flags].concat());
        messages(&world);
        if loss == "erasure" {
            world.exits(0, &["erase", "--to", "010-2000-0001", "--yes"]);
        }
        agent.stop();
        world
            .open("inbox")
            .execute("DELETE FROM sheet_row", [])
            .expect("deleted");
        let visits = [("Na", 1, "1 09:30"), ("Ga", 1, "1 14:00")];
        let report = send(&world, &visits, &[&text[..], &["--update"]].concat());
        // The erased reminder has its mark. The other has only a deadline, which fits both times.
        let expected: &[&str] = if loss == "erasure" {
            &["add Na", "3 ALREADY_REMINDED"]
        } else {
            &["call Na", "2 ALREADY_REMINDED"]
        };
        assert_eq!(
            [changes(&report), codes(&report["left_out"])].concat(),
            expected
        );
    }

    // Without a column of names, only the text tells them apart.
    let world = clinic("");
    let _agent = world.start();
    let upload = |visits: &[Visit<'_>], text| {
        json(&run(
            &world,
            &sheet(&world, visits).replace("Name", "Who"),
            &["--text", text, "--update", "--yes", "--json"],
        ))
    };
    upload(&[("Ga", 1, "1 14:00")], "#{Who}: #{Visit}");
    messages(&world);
    let both = [("Na", 1, "1 14:00"), ("Ga", 1, "1 14:00")];
    assert_eq!(
        codes(&upload(&both, "#{No}: on #{Visit}")["left_out"]),
        ["2 ALREADY_REMINDED", "3 ALREADY_REMINDED"]
    );
    upload(&both, "#{Who}: on #{Visit}");
    assert_eq!(messages(&world), ["Ga 14:00 SENT", "Na 14:00 SENT"]);
}

#[test]
fn the_end_of_a_day_is_not_taken_for_the_next_days_appointment() {
    let world = clinic("");
    let agent = world.start();
    let csv = format!(
        "No,Name,Phone,Visit\n1,Ga,010-2000-0001,{}\n2,Ga,010-2000-0001,{}\n",
        day(&world, 0),
        day(&world, 1)
    );
    let flags = [
        "--before",
        "0d",
        "--key-column",
        "No",
        "--update",
        "--yes",
        "--json",
    ];
    run(&world, &csv, &flags).exited(0);
    messages(&world);
    agent.stop();
    // As release 0.3.0 leaves it.
    world
        .open("inbox")
        .execute("UPDATE sheet_row SET appointment = NULL", [])
        .expect("changed");
    assert_eq!(changes(&json(&run(&world, &csv, &flags))), [""; 0]);
    assert_eq!(
        changes(&json(&run(
            &world,
            &csv,
            &[&flags[..], &["--text", "Hello"]].concat()
        ))),
        ["update Ga"]
    );
}

#[test]
fn a_customer_is_called_if_the_reminder_that_put_things_right_is_gone() {
    let world = clinic("");
    let _agent = world.start();
    send(&world, &[("Ga", 1, "1 14:00"), ("Na", 2, "4 14:00")], &[]);
    world.exits(0, &["cancel", &key_of(&world, "Na")]);
    assert_eq!(
        update(&world, &[("Ga", 1, "2 14:00"), ("Da", 2, "4 14:00")], &[]),
        ["add Ga", "add Da"]
    );
    assert_eq!(
        update(&world, &[("Ga", 1, "9 14:00"), ("Da", 2, "4 14:00")], &[]),
        ["call Ga", "update Ga"]
    );
}

#[test]
fn a_row_that_was_left_to_another_batch_is_not_forgotten() {
    let world = clinic("");
    let (shared, own) = (
        ("Ga", 1, "4 14:00"),
        [("Na", 2, "4 15:00"), ("Da", 3, "4 16:00")],
    );
    send(&world, &[shared, own[0]], &[]);
    send(&world, &own[1..], &["--batch", "other"]);
    assert_eq!(
        send(&world, &[shared, own[1]], &["--batch", "other", "--update"])["duplicates"],
        1
    );
    let preview = |visits: &[Visit<'_>], batch| {
        json(&run(
            &world,
            &sheet(&world, visits),
            &["--batch", batch, "--update", "--json"],
        ))
    };
    assert_eq!(
        codes(&preview(&own[..1], "week")["warnings"]),
        ["LEFT_TO_THIS_BATCH"]
    );
    assert_eq!(
        preview(&own[1..], "other")["related"][0]["row"]["name"],
        "Ga"
    );

    let newer = preview(&[("Ga", 1, "5 14:00"), own[0]], "copy");
    assert_eq!(
        (
            &newer["overlaps"][0]["moved_rows"],
            &newer["overlaps"][0]["is_twin"]
        ),
        (&json!([2]), &json!(true))
    );
}

#[test]
fn the_preview_shows_an_unknown_status_and_a_dropped_condition() {
    let world = clinic("");
    let csv = |state| {
        format!(
            "Name,Phone,Visit,State\nGa,010-2000-0001,{} 14:00,{state}\n",
            day(&world, 5)
        )
    };
    says(
        &run(
            &world,
            &csv("12/26 전화 못 온다고 함"),
            &["--where", "Name=Ga", "--yes"],
        ),
        0,
        "못 온다고 함",
    );
    let renamed = format!(
        "{}Na,010-2000-0002,{} 14:00,ok\n",
        csv("ok"),
        day(&world, 5)
    )
    .replace("Name", "Who");
    says(
        &run(
            &world,
            &renamed,
            &["--text", "#{Who}", "--update", "--dry-run"],
        ),
        0,
        "had a condition on the column Name",
    );
}

#[test]
fn a_sister_who_takes_a_time_that_was_given_up_gets_a_call() {
    let world = clinic("");
    let _agent = world.start();
    let other = ("Ma", 3, "4 14:00");
    send(
        &world,
        &[("Ga", 1, "1 14:00"), ("Da", 2, "1 14:00"), other],
        &[],
    );
    messages(&world);
    assert_eq!(
        update(
            &world,
            &[("Ra", 2, "1 14:00"), ("Da", 2, "1 16:00"), other],
            &[]
        ),
        ["call Ga", "call Ra", "add Da"]
    );
    world.exits(0, &["handled", "--all", "--yes"]);
    assert_eq!(
        update(
            &world,
            &[
                ("Ra", 2, "1 14:00"),
                ("Da", 2, "1 16:00"),
                other,
                ("Na", 1, "1 14:00")
            ],
            &[]
        ),
        ["call Na"]
    );
    assert_eq!(
        world.rows(
            "inbox",
            "SELECT count(*) FROM troubled_message WHERE problem = 'TO_CALL'"
        ),
        "1"
    );
}

#[test]
fn a_cancellation_counts_after_its_row_has_left() {
    let (world, other) = (clinic(""), ("Ma", 3, "4 14:00"));
    let _agent = world.start();
    send(
        &world,
        &[("Bob", 1, "4 14:00"), ("Eve", 2, "4 14:00"), other],
        &[],
    );
    let keys = ["Bob", "Eve"].map(|name| key_of(&world, name));
    update(&world, &[("Bob", 1, "4 tbd"), other], &["--skip-invalid"]);
    world.exits(0, &["cancel", &keys[0], &keys[1]]);

    update(
        &world,
        &[("Bob", 1, "4 14:10"), ("Eve", 2, "4 14:10"), other],
        &[],
    );
    assert_eq!(
        messages(&world)[..4],
        [
            "Bob 14:00 CANCELLED",
            "Bob 14:10 HELD",
            "Eve 14:00 CANCELLED",
            "Eve 14:10 HELD"
        ]
    );
}

#[test]
fn a_hold_follows_the_child_whose_parent_has_two_bookings() {
    let world = clinic("");
    let _agent = world.start();
    let upload = |visits: &[Visit<'_>]| {
        let csv = sheet(&world, visits).replace("No,Name", "No,Name,Child");
        json(&run(
            &world,
            &csv,
            &[
                "--text",
                "#{Child}: #{Visit}",
                "--key-column",
                "Child",
                "--update",
                "--yes",
                "--json",
            ],
        ));
        messages(&world)
    };
    upload(&[("Mom,Na", 1, "4 14:00")]);
    upload(&[("Mom,Na", 1, "4 14:00"), ("Mom,Ga", 1, "4 14:00")]);
    world.exits(
        0,
        &[
            "hold",
            &world.rows(
                "inbox",
                "SELECT dedup_key FROM inbox WHERE payload LIKE '%Ga:%'",
            ),
        ],
    );

    assert_eq!(
        upload(&[("Mom,Ga", 1, "4 14:10"), ("Mom,Na", 1, "4 14:20")]),
        ["Ga 14:10 HELD", "Na 14:20 PENDING"]
    );
}

#[test]
fn a_name_outranks_an_equal_text() {
    let (world, text) = (clinic(""), ["--text", "#{No}: #{Visit}"]);
    let _agent = world.start();
    send(&world, &[("Ga", 1, "4 14:00"), ("Na", 1, "4 14:00")], &text);
    world.exits(0, &["cancel", &key_of(&world, "Ga")]);
    assert_eq!(
        update(&world, &[("Na", 1, "4 14:00")], &text),
        ["update Na"]
    );
}

#[test]
fn a_corrected_name_is_not_reminded_again() {
    let spellings = [
        ("김민수", "김민주"),
        ("김민수(보호자)", "김민수 님"),
        ("金民秀", "김민수"),
        ("Katherine Lee", "Catharine Lee"),
        ("Ann Lee", "Lee, Ann"),
        ("Jon", "John"),
    ];
    let world = clinic("");
    let _agent = world.start();
    let upload = |batch: &str, visits: &[Visit<'_>]| {
        let csv = sheet(&world, visits).replace("Lee, Ann", "\"Lee, Ann\"");
        let report = json(&run(
            &world,
            &csv,
            &["--batch", batch, "--update", "--yes", "--json"],
        ));
        messages(&world);
        report
    };
    let each = |name: fn((&'static str, &'static str)) -> &'static str, time: &'static str| {
        Vec::from_iter(
            spellings
                .into_iter()
                .zip(1..)
                .map(|(names, number)| (name(names), number, time)),
        )
    };
    let all_left_out = Vec::from_iter((2..8).map(|row| format!("{row} ALREADY_REMINDED")));

    // The rows are deleted, and return.
    upload("one", &each(|(old, _)| old, "1 14:00"));
    upload("one", &[("Ma", 9, "4 14:00")]);
    for _ in 0..2 {
        let report = upload(
            "one",
            &[each(|(_, new)| new, "1 14:00"), vec![("Ma", 9, "4 14:00")]].concat(),
        );
        assert_eq!(
            (&report["new"], &codes(&report["left_out"])),
            (&json!(0), &all_left_out)
        );
    }

    // The next visit is booked under the old spelling.
    upload("two", &each(|(old, _)| old, "1 16:00"));
    for new in [6, 0] {
        let both = [
            each(|(_, new)| new, "1 16:00"),
            each(|(old, _)| old, "8 11:00"),
        ]
        .concat();
        let report = upload("two", &both);
        assert_eq!(
            (&report["new"], &codes(&report["left_out"])),
            (&json!(new), &all_left_out)
        );
    }
    assert_eq!(world.vendor.ledger().totals().arrived, 12);
}

#[test]
#[ignore = "a long scenario"]
fn a_corrected_name_does_not_take_the_reminder_of_its_next_visit() {
    let (old, new, other) = (
        ("Jon", 1, "1 14:00"),
        ("John", 1, "1 14:00"),
        ("Ma", 9, "4 14:00"),
    );
    let (next, later, sister) = (
        ("John", 1, "4 11:00"),
        ("John", 1, "6 12:00"),
        ("Beatrix", 1, "1 14:00"),
    );
    let histories: [&[&[Visit<'_>]]; 6] = [
        &[&[], &[new, next], &[new]],
        &[&[], &[new, next], &[new, later]],
        &[&[], &[new, ("John", 1, "1 16:00")], &[new]],
        &[&[("Jon", 1, next.2), new], &[next, new], &[new]],
        &[&[old, next], &[("Jon", 1, later.2), new]],
        // A sister has had the row meanwhile.
        &[&[sister], &[sister, new], &[new]],
    ];
    for history in histories {
        let world = clinic("");
        let _agent = world.start();
        send(&world, &[old, other], &[]);
        for visits in history {
            messages(&world);
            update(&world, &[visits, &[other][..]].concat(), &[]);
        }
        let mut found = messages(&world);
        found.retain(|message| message.starts_with("Jo") && message.contains("14:00"));
        assert_eq!(found, ["Jon 14:00 SENT"], "{history:?}");
    }
}

#[test]
fn the_name_that_was_sent_counts_after_another_has_replaced_it() {
    let spellings = [
        ("Jon", "Jon Smith"),
        ("金民秀", "김민수"),
        ("Ann Lee", "Lee Ann"),
        ("Jon", "Tom"),
    ];
    let each = |name: fn((&'static str, &'static str)) -> &'static str| {
        Vec::from_iter(
            spellings
                .into_iter()
                .zip(1..)
                .map(|(names, number)| (name(names), number, "1 14:00")),
        )
    };
    let (text, sisters) = (
        ["--text", "#{Name}: tomorrow, #{Visit}"],
        each(|_| "Beatrix"),
    );
    let world = clinic("");
    let _agent = world.start();
    send(&world, &each(|(old, _)| old), &text);
    messages(&world);
    update(&world, &sisters, &text);
    let both = [sisters, each(|(_, new)| new)].concat();
    let upload = |text: [&str; 2]| {
        let report = send(&world, &both, &[&text[..], &["--update"]].concat());
        let mut left_out = codes(&report["left_out"]);
        left_out.retain(|code| !code.ends_with("CHANGED"));
        (report["new"].clone(), left_out)
    };
    let all = Vec::from_iter((2..10).map(|row| format!("{row} ALREADY_REMINDED")));
    assert_eq!(
        upload(["--text", "Dear #{Name}: #{Visit}"]),
        (json!(0), all.clone())
    );
    assert_eq!(upload(text), (json!(0), all));
    assert_eq!(messages(&world).len(), 4);
}

#[test]
fn a_removed_spelling_does_not_return_after_the_other_was_reminded() {
    let world = clinic("");
    let _agent = world.start();
    send(
        &world,
        &[("Jon", 1, "2 14:00"), ("John", 1, "2 14:00")],
        &[],
    );
    assert_eq!(
        update(&world, &[("Jon", 1, "2 14:00")], &[]),
        ["remove John"]
    );
    world.skip(Duration::from_secs(24 * 3_600));
    for _ in 0..3 {
        assert_eq!(messages(&world), ["John 14:00 CANCELLED", "Jon 14:00 SENT"]);
        update(&world, &[("John", 1, "1 14:00")], &[]);
    }
}

#[test]
fn an_excluded_row_under_the_old_spelling_does_not_make_a_second_person() {
    let world = clinic("");
    let _agent = world.start();
    let old = [("Jon", 1, "1 14:00"), ("Ga", 2, "1 14:00")];
    send(&world, &old, &[]);
    messages(&world);
    let visits = [old, [("John", 1, "1 14:00"), ("Beatrix", 2, "1 14:00")]].concat();
    let report = send(
        &world,
        &visits,
        &["--update", "--where", "No!=1", "--where", "No!=2"],
    );
    assert_eq!(
        codes(&report["left_out"])[2..],
        ["4 ALREADY_REMINDED", "5 ALREADY_REMINDED"]
    );
    assert_eq!(messages(&world), ["Ga 14:00 SENT", "Jon 14:00 SENT"]);
}

#[test]
fn two_rows_that_may_both_be_the_reminded_customer_stay_left_out_in_each_upload() {
    let world = clinic("");
    let _agent = world.start();
    let flags = ["--text", "#{No}: #{Visit}", "--update"];
    send(
        &world,
        &[
            ("Ga", 2, "1 14:00"),
            ("Na", 3, "1 14:00"),
            ("Jon", 1, "1 14:00"),
        ],
        &flags,
    );
    let sent = messages(&world);
    for _ in 0..2 {
        let report = send(
            &world,
            &[("Don", 1, "1 14:00"), ("John", 1, "1 14:00")],
            &flags,
        );
        assert_eq!(messages(&world), sent);
        assert_eq!(
            codes(&report["left_out"]),
            ["2 ALREADY_REMINDED", "3 ALREADY_REMINDED"]
        );
    }
}

#[test]
fn a_name_that_returns_in_another_order_and_spelling_is_not_reminded_again() {
    let world = clinic("");
    let _agent = world.start();
    let other = ("Ga", 2, "1 14:00");
    send(&world, &[other, ("Jon Baker", 1, "1 14:00")], &[]);
    let sent = messages(&world);
    update(&world, &[other], &[]);
    let report = send(
        &world,
        &[other, ("Baker John", 1, "1 14:00")],
        &["--update"],
    );
    assert_eq!(messages(&world), sent);
    assert_eq!(codes(&report["left_out"]), ["3 ALREADY_REMINDED"]);
}

#[test]
#[ignore = "a long scenario"]
fn new_texts_do_not_give_a_reminded_customer_the_waiting_message_of_a_companion() {
    // `Who` is not taken for a column of names. With `Name`, the inbox loses the companion's.
    for heading in ["Name", "Who"] {
        let world = clinic("");
        let upload = |visits: &[Visit<'_>], text: &str| {
            let flags = [
                "--text",
                text,
                "--update",
                "--cancel-most",
                "--yes",
                "--json",
            ];
            json(&run(
                &world,
                &sheet(&world, visits).replace("Name", heading),
                &flags,
            ))
        };
        let [jon, john, companion] = ["Jon", "John", "Beatrix"].map(|name| (name, 1, "1 14:00"));
        let (text, backup) = (
            format!("#{{{heading}}}: #{{Visit}}"),
            world.path("backup").display().to_string(),
        );
        let agent = world.start();
        upload(&[jon], &text);
        messages(&world);
        world.exits(0, &["pause"]);
        world.exits(0, &["backup", &backup]);
        upload(&[jon, companion], &text);
        agent.stop();
        if heading == "Name" {
            std::fs::remove_dir_all(world.path("state/inbox")).expect("deleted");
            for command in [&["init"][..], &["restore", &backup], &["adopt"]] {
                world.exits(0, command);
            }
        }
        for visits in [[john, companion], [companion, john]] {
            let report = upload(&visits, "No. #{No}: #{Visit}");
            assert_eq!(
                world.count("PENDING") + world.count("HELD"),
                0,
                "{heading}: {report}"
            );
            assert_eq!(
                codes(&report["left_out"]),
                ["2 ALREADY_REMINDED", "3 ALREADY_REMINDED"],
                "{heading}"
            );
        }
    }
}

/// Uploads the rows, and restores them after a dead disk.
pub(super) fn put_in_doubt(world: &World, visits: &[Visit<'_>]) {
    let backup = world.path("backup").display().to_string();
    send(world, visits, &[]);
    world.exits(0, &["backup", &backup]);
    world.lose_disk();
    for command in [
        &["restore", &backup][..],
        &["adopt"],
        &["adopt", "--accounted", "--yes"],
    ] {
        world.exits(0, command);
    }
}

#[test]
#[ignore = "a long scenario"]
fn a_reminder_in_doubt_stays_with_its_customer_while_another_name_has_the_number() {
    let (other, jon) = (("Ga", 2, "1 14:00"), ("Jon", 1, "1 14:00"));
    for (time, is_removed_first) in [("1 14:00", false), ("1 14:00", true), ("1 16:00", false)] {
        let world = clinic("");
        put_in_doubt(&world, &[other, jon]);
        if is_removed_first {
            update(&world, &[other], &[]);
        }
        let beatrix = ("Beatrix", 1, time);
        for _ in 0..2 {
            let report = send(&world, &[other, beatrix], &["--update", "--cancel-most"]);
            let expected = Vec::from_iter((time == jon.2).then_some("3 ALREADY_REMINDED"));
            assert_eq!(codes(&report["left_out"]), expected, "{report}");
        }
        update(&world, &[other, beatrix, jon], &[]);
        let _agent = world.start();
        let expected = [
            format!("Beatrix {} SENT", &time[2..]),
            "Ga 14:00 HELD".into(),
            "Jon 14:00 HELD".into(),
        ];
        assert_eq!(messages(&world), expected);
    }
}

#[test]
fn an_alike_name_at_another_time_does_not_free_a_reminder_in_doubt() {
    let world = clinic("");
    let [jon, beatrix] = ["Jon", "Beatrix"].map(|name| (name, 1, "1 14:00"));
    let ron = ("Ron", 1, "1 16:00");
    put_in_doubt(&world, &[jon]);
    let report = send(&world, &[beatrix, ron], &["--update", "--cancel-most"]);
    assert_eq!(codes(&report["left_out"]), ["2 ALREADY_REMINDED"]);
    update(&world, &[beatrix, ron, jon], &[]);
    let _agent = world.start();
    assert_eq!(
        messages(&world),
        ["Beatrix 14:00 SENT", "Jon 14:00 HELD", "Ron 16:00 SENT"]
    );
}

#[test]
fn a_companion_who_is_respelled_and_then_moves_keeps_her_hold() {
    let world = clinic("");
    let _agent = world.start();
    let [jon, john, beatrix, beatrice] =
        ["Jon", "John", "Beatrix", "Beatrice"].map(|name| (name, 1, "1 14:00"));
    send(&world, &[jon], &[]);
    messages(&world);
    world.exits(0, &["pause"]);
    update(&world, &[jon, beatrix], &[]);
    world.exits(0, &["hold", "--all"]);
    world.exits(0, &["resume"]);
    update(&world, &[john, beatrice], &[]);
    update(&world, &[john, ("Beatrice", 1, "1 16:00")], &[]);
    assert_eq!(
        messages(&world),
        [
            "Beatrice 16:00 HELD",
            "Beatrix 14:00 CANCELLED",
            "Jon 14:00 SENT"
        ]
    );
}

#[test]
fn a_new_customer_is_held_and_does_not_take_the_hold_of_a_removed_one() {
    let world = clinic("");
    let _agent = world.start();
    let (other, jon, beatrix) = (
        ("Ga", 2, "4 14:00"),
        ("Jon", 1, "4 14:00"),
        ("Beatrix", 1, "4 16:00"),
    );
    send(&world, &[other, jon], &[]);
    world.exits(0, &["hold", &key_of(&world, "Jon")]);
    for visits in [&[other][..], &[other, beatrix], &[other, beatrix, jon]] {
        update(&world, visits, &[]);
    }
    assert_eq!(
        messages(&world),
        ["Beatrix 16:00 HELD", "Ga 14:00 PENDING", "Jon 14:00 HELD"]
    );
}

#[test]
fn sisters_with_alike_names_can_change_places() {
    let world = clinic("");
    let _agent = world.start();
    send(
        &world,
        &[("김서연", 1, "1 14:00"), ("김서윤", 1, "4 15:00")],
        &[],
    );
    messages(&world);
    let report = send(
        &world,
        &[("김서연", 1, "4 15:00"), ("김서윤", 1, "1 14:00")],
        &["--update"],
    );
    assert!(
        codes(&report["warnings"]).contains(&"REMINDED_UNDER_OTHER_NAME".to_owned()),
        "{report}"
    );
    assert_eq!(
        messages(&world),
        [
            "김서연 14:00 SENT",
            "김서연 15:00 PENDING",
            "김서윤 14:00 SENT"
        ]
    );
}

#[test]
fn an_unlike_name_at_a_reminded_time_gets_a_call() {
    let world = clinic("");
    let _agent = world.start();
    send(&world, &[("김가람", 1, "1 14:00")], &[]);
    messages(&world);
    let report = send(
        &world,
        &[("김나래", 1, "1 14:00"), ("김가람", 1, "1 16:00")],
        &["--update"],
    );
    assert_eq!(changes(&report), ["call 김나래", "add 김가람"]);
    assert_eq!(messages(&world), ["김가람 14:00 SENT", "김가람 16:00 SENT"]);
}

#[test]
fn a_copy_that_shares_only_a_moved_customer_gets_a_warning_and_next_week_does_not() {
    let world = clinic("");
    send(&world, &[("Ga", 1, "3 14:00"), ("Na", 2, "5 14:00")], &[]);
    let moved_rows = |visits: &[Visit<'_>]| {
        let report = json(&run(
            &world,
            &sheet(&world, visits),
            &["--batch", "copy", "--json"],
        ));
        let is_warned = codes(&report["warnings"]).contains(&"OVERLAP".to_owned());
        assert_eq!(
            is_warned,
            report["overlaps"][0]["batch"] == "week",
            "{report}"
        );
        report["overlaps"][0]["moved_rows"].clone()
    };
    assert_eq!(moved_rows(&[("Ga", 1, "9 14:00")]), json!([2]));
    assert_eq!(
        moved_rows(&[("Da", 3, "4 14:00"), ("Ga", 1, "9 14:00")]),
        json!([3])
    );
    assert_eq!(
        moved_rows(&[("Da", 3, "11 14:00"), ("Ga", 1, "10 14:00")]),
        Value::Null
    );
}

#[test]
fn a_key_cell_tells_an_erased_customer_who_has_moved_from_a_companion() {
    for (time, status) in [("3 10:00", "CANCELLED"), ("1 10:00", "SENT")] {
        let world = clinic("");
        let _agent = world.start();
        send(&world, &[("Jon", 1, "6 10:00")], &["--key-column", "Name"]);
        update(&world, &[("Jon", 1, time)], &[]);
        messages(&world);
        world.exits(0, &["erase", "--to", "010-2000-0001", "--yes"]);
        let report = send(
            &world,
            &[("Mary", 1, "4 11:00"), ("Jon", 1, "4 12:00")],
            &["--update"],
        );
        let is_listed = codes(&report["left_out"]) == ["3 CHANGED"]
            || changes(&report) == ["call Jon", "add Mary"];
        assert!(is_listed, "{report}");
        wait("Mary's reminder is queued", || world.count("PENDING") == 1);
        assert_eq!(world.rows("inbox", "SELECT name FROM sheet_row"), "Mary");
        assert_eq!(world.count(status), 1);
    }
}

#[test]
fn erasure_reaches_a_row_that_was_left_to_another_batch() {
    let world = clinic("");
    let visits = [
        ("Ga", 1, "4 14:00"),
        ("Na", 2, "4 15:00"),
        ("Da", 3, "4 16:00"),
    ];
    send(&world, &visits[..2], &[]);
    assert_eq!(send(&world, &visits, &["--batch", "copy"])["duplicates"], 2);
    let names = || {
        world.rows(
            "inbox",
            "SELECT group_concat(name) FROM (SELECT name FROM sheet_row ORDER BY 1)",
        )
    };
    assert_eq!(names(), "Da,Ga,Ga,Na,Na");
    world.exits(0, &["cancel", "--batch", "week", "--to", "010-2000-0001"]);
    world.exits(0, &["erase", "--to", "010-2000-0001", "--yes"]);
    assert_eq!(names(), "Da,Na,Na");
    assert_eq!(send(&world, &visits, &["--batch", "copy"])["new"], 0);
}

#[test]
#[ignore = "a long scenario"]
fn a_preview_says_how_many_changed_rows_it_does_not_list() {
    let world = clinic("");
    let visits = |time| Vec::from_iter((1..=203).map(|number| ("Ga", number, time)));
    send(&world, &visits("7 10:00"), &[]);
    world.exits(0, &["cancel", "--batch", "week"]);
    let report = send(&world, &visits("7 10:00"), &["--text", "Other words"]);
    assert_eq!(codes(&report["left_out"]).len(), 200);
    assert!(
        report["warnings"]
            .to_string()
            .contains("are not listed: 3."),
        "{report}"
    );
}

#[test]
fn a_cancelled_booking_without_a_stored_name_is_known_by_its_key_cell() {
    let world = clinic("");
    let upload = |visits: &[Visit<'_>]| {
        let csv = sheet(&world, visits).replace("No,Name", "No,Bk");
        json(&run(
            &world,
            &csv,
            &[
                "--text",
                "Visit: #{Visit}",
                "--key-column",
                "Bk",
                "--update",
                "--yes",
                "--json",
            ],
        ));
    };
    let agent = world.start();
    upload(&[("A", 1, "4 14:00")]);
    messages(&world);
    world.exits(
        0,
        &[
            "cancel",
            &world.rows("inbox", "SELECT dedup_key FROM inbox"),
        ],
    );
    agent.stop();
    // As the migration leaves a row of release 0.4.0.
    world
        .open("inbox")
        .execute_batch("UPDATE sheet_row SET name_digest = NULL")
        .expect("updated");

    let _agent = world.start();
    upload(&[("B", 1, "4 14:00"), ("A", 1, "4 15:00")]);
    assert_eq!(
        messages(&world),
        ["Visit 14:00 CANCELLED", "Visit 14:00 HELD"]
    );
}
