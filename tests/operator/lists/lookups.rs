//! What a vendor's records say about a reminder, after a restore has lost a period.

use std::time::Duration;

use super::appointments::{Visit, key_of, messages, put_in_doubt, run, send, sheet, update};
use super::reminders::wait_for_write_back;
use super::restores::{back_up, lose_inbox, restore};
use super::{clinic, codes, json};
use crate::support::{World, wait};

const LOOKUP: &str =
    "lookup = { url = 'http://VENDOR/messages/{message_id}', accepted = { status = [200] } }";
const BY_NAME: &[&str] = &["--key-column", "Name"];
const OTHER: Visit<'_> = ("Ga", 2, "4 14:00");
const UNTRACEABLE: &str = "SELECT substr(payload ->> 'text', 1, 3) FROM doubt JOIN inbox ON id = message WHERE NOT is_traceable";

fn clinic_with_lookups() -> World {
    let world = clinic("");
    world.configure(&format!("{LOOKUP}{}", super::SETTINGS));
    world
}

/// Jon is reminded of 10:00, between the backups "older" and "newer". The older one is restored.
fn remind_and_lose_disk(world: &World, first: impl FnOnce()) {
    back_up(world, "older");
    let agent = world.start();
    first();
    book(world, "1 10:00");
    back_up(world, "newer");
    agent.stop();
    world.lose_disk();
    restore(world, "older");
}

/// Returns Jon's messages.
fn book(world: &World, time: &str) -> Vec<String> {
    update(world, &[OTHER, ("Jon", 1, time)], &[]);
    messages(world).split_off(1)
}

/// Returns Jon's messages. The exit code depends on whether the agent's lookup or the command's
/// comes first.
fn release(world: &World) -> Vec<String> {
    let done = world.command(&["release", "--restored", "--yes"]);
    assert_eq!(world.count("HELD"), 0, "{}", done.text());
    messages(world).split_off(1)
}

#[test]
#[ignore = "a long scenario"]
fn a_lost_reminder_is_found_for_its_own_appointment_and_not_for_a_new_booking() {
    for (flags, was_removed) in [(&[][..], true), (BY_NAME, false), (BY_NAME, true)] {
        for (time, sent) in [("1 10:00", 1), ("1 12:00", 2)] {
            let world = clinic_with_lookups();
            send(&world, &[OTHER], flags);
            if was_removed {
                update(&world, &[OTHER, ("Jon", 1, "5 09:00")], &[]);
                update(&world, &[OTHER], &[]);
            }
            remind_and_lose_disk(&world, || ());
            let _agent = world.start();
            let booked = book(&world, time);
            assert!(
                sent == 1 || booked.contains(&"Jon 12:00 HELD".to_owned()),
                "{booked:?}"
            );
            assert_eq!(
                release(&world).last(),
                Some(&format!("Jon {} SENT", &time[2..]))
            );
            assert_eq!(
                world.vendor.ledger().totals().accepted,
                sent,
                "{flags:?} {time}"
            );
        }
    }
}

#[test]
#[ignore = "a long scenario"]
fn a_restore_keeps_both_appointments_that_one_key_cell_had_in_two_histories() {
    for (time, status, sent) in [("1 12:00", "SENT", 2), ("4 12:00", "PENDING", 1)] {
        for loses_inbox in [false, true] {
            let world = clinic_with_lookups();
            send(&world, &[OTHER], BY_NAME);
            remind_and_lose_disk(&world, || ());
            let agent = world.start();
            book(&world, time);
            release(&world);
            wait_for_write_back(&world);
            agent.stop();
            if loses_inbox {
                lose_inbox(&world);
            }
            restore(&world, "newer");
            let _agent = world.start();
            let expected = ["Jon 10:00 SENT".to_owned(), format!("Jon 12:00 {status}")];
            assert_eq!(release(&world), expected);
            assert_eq!(book(&world, time), expected);
            assert_eq!(world.vendor.ledger().totals().accepted, sent);
        }
    }
}

#[test]
fn a_released_reminder_that_moves_while_a_period_is_missing_is_held_again() {
    let world = clinic_with_lookups();
    send(&world, &[OTHER, ("Jon", 1, "4 09:00")], &[]);
    remind_and_lose_disk(&world, || drop(update(&world, &[OTHER], &[])));
    let _agent = world.start();
    assert_eq!(release(&world), ["Jon 09:00 PENDING"]);
    let report = send(&world, &[OTHER, ("Jon", 1, "1 10:00")], &["--update"]);
    assert_eq!(report["held"], 1);
    assert!(
        codes(&report["warnings"]).contains(&"RESTORED".to_owned()),
        "{report}"
    );
    assert_eq!(messages(&world)[1..], ["Jon 10:00 HELD"]);
    assert_eq!(world.rows("inbox", UNTRACEABLE), "Jon");
}

#[test]
#[ignore = "a long scenario"]
fn a_customer_is_to_be_called_if_a_reminder_moves_before_a_lookup_finds_it() {
    let world = clinic_with_lookups();
    send(&world, &[OTHER], &[]);
    remind_and_lose_disk(&world, || ());
    world.vendor.refuse(true).expect("it obeys");
    let _agent = world.start();
    book(&world, "1 10:00");
    assert!(update(&world, &[OTHER, ("Jon", 1, "1 12:00")], &[]).contains(&"call Jon".to_owned()));
    world.vendor.refuse(false).expect("open");
    assert_eq!(release(&world), ["Jon 12:00 SENT"]);
    for time in ["1 12:00", "2 14:00"] {
        book(&world, time);
        assert_eq!(
            world.rows("inbox", "SELECT count(*) FROM fact WHERE kind = 'TO_CALL'"),
            "1"
        );
    }
}

#[test]
#[ignore = "a long scenario"]
fn a_customer_is_to_be_called_if_a_lookup_finds_a_reminder_before_it_is_due() {
    let (world, visits) = (clinic_with_lookups(), [OTHER, ("Jon", 1, "4 09:00")]);
    send(&world, &visits, &[]);
    remind_and_lose_disk(&world, || ());
    let _agent = world.start();
    assert_eq!(release(&world), ["Jon 09:00 SENT"]);
    for _ in 0..2 {
        assert_eq!(update(&world, &visits, &[]), ["call Jon"]);
    }
    world.exits(0, &["adopt", "--accounted", "--yes"]);
    book(&world, "4 15:00");
    assert_eq!(
        world.rows("inbox", "SELECT count(*) FROM fact WHERE kind = 'TO_CALL'"),
        "1"
    );
    assert_eq!(world.vendor.ledger().totals().accepted, 1);
}

#[test]
fn no_lookup_clears_a_due_reminder_whose_list_may_have_been_updated_in_a_lost_period() {
    let world = clinic("");
    let plain = super::send(&world, &super::patients(5..6), &["--expires", "2h"]);
    assert_eq!(plain["new"], 1);
    put_in_doubt(&world, &[OTHER, ("Jon", 1, "1 10:00")]);
    assert_eq!(world.rows("inbox", UNTRACEABLE), "Jon");
}

#[test]
fn no_lookup_clears_a_due_reminder_whose_appointment_is_not_stored() {
    let world = clinic("");
    send(&world, &[OTHER, ("Jon", 1, "1 10:00")], &[]);
    // As release 0.3.0 leaves it.
    rusqlite::Connection::open(world.path("state/inbox/inbox.db"))
        .and_then(|inbox| inbox.execute("UPDATE sheet_row SET appointment = NULL", []))
        .expect("written");
    back_up(&world, "backup");
    world.lose_disk();
    restore(&world, "backup");
    assert_eq!(world.rows("inbox", UNTRACEABLE), "Jon");
}

#[test]
#[ignore = "a long scenario"]
fn a_row_that_a_repeated_upload_leaves_out_counts_as_reminded() {
    let [jon, john, beatrice] = ["Jon", "John", "Beatrice"].map(|name| (name, 1, "1 10:00"));
    for lost in [&[john, beatrice][..], &[beatrice]] {
        let world = clinic_with_lookups();
        send(&world, &[jon], &[]);
        back_up(&world, "backup");
        let flags = ["--text", "#{Name}: come on #{Visit}"];
        update(&world, lost, &flags);
        let agent = world.start();
        messages(&world);
        agent.stop();
        world.lose_disk();
        restore(&world, "backup");
        let _agent = world.start();
        release(&world);
        if lost.len() > 1 {
            let preview = run(
                &world,
                &sheet(&world, lost),
                &[&flags[..], &["--update"]].concat(),
            );
            assert!(
                preview.code == 1 && preview.error.contains("add --yes"),
                "{}",
                preview.text()
            );
        }
        update(&world, lost, &flags);
        world.exits(0, &["adopt", "--accounted", "--yes"]);
        update(&world, &[jon], &[]);
        let report = send(&world, &[jon, beatrice], &["--update"]);
        assert_eq!(
            codes(&report["left_out"]),
            ["3 ALREADY_REMINDED"],
            "{lost:?}"
        );
        assert_eq!(messages(&world), ["Jon 10:00 SENT"]);
        world.exits(0, &["erase", "--to", "010-2000-0001", "--yes"]);
        assert_eq!(world.rows("inbox", "SELECT * FROM sheet_row"), "");
    }
}

/// Tomorrow's reminders expire tonight. The update to `lost` is sent, is lost, and is repeated
/// after midnight. With `was_removed`, its last row is one that returns.
fn repeat_after_the_deadline(first: &[Visit<'_>], lost: &[Visit<'_>], was_removed: bool) {
    let world = clinic_with_lookups();
    let [first, lost] = [first, lost].map(|visits| sheet(&world, visits));
    let upload = |csv: &str, flags: &[&str]| {
        json(&run(&world, csv, &[flags, &["--yes", "--json"]].concat()))
    };
    let reworded = [
        "--update",
        "--cancel-most",
        "--text",
        "#{Name}: come on #{Visit}",
    ];
    upload(
        if was_removed { &lost } else { &first },
        &["--expires", "sending-day"],
    );
    upload(&first, &["--update", "--cancel-most"]);
    back_up(&world, "backup");
    upload(&lost, &reworded);
    let agent = world.start();
    messages(&world);
    agent.stop();
    let accepted = world.vendor.ledger().totals().accepted;
    world.lose_disk();
    restore(&world, "backup");
    let _agent = world.start();
    release(&world);
    world.skip(Duration::from_secs(20 * 3_600));
    upload(&lost, &reworded);
    wait("the period is accounted for", || {
        world.command(&["adopt", "--accounted", "--yes"]).code == 0
    });
    let extended = ["--update", "--cancel-most", "--expires", "none"];
    upload(&first, &extended);
    let last_row = lost.lines().last().expect("a row");
    let report = upload(&format!("{first}{last_row}\n"), &extended);
    assert_eq!(report["too_late"], 0, "{report}");
    messages(&world);
    assert_eq!(world.vendor.ledger().totals().accepted, accepted);
}

#[test]
#[ignore = "a long scenario"]
fn a_longer_deadline_does_not_remind_a_row_that_a_repeated_upload_left_out() {
    let [jon, john, beatrice] = ["Jon", "John", "Beatrice"].map(|name| (name, 1, "1 19:00"));
    repeat_after_the_deadline(&[jon], &[john, beatrice], false);
}

#[test]
#[ignore = "a long scenario"]
fn a_longer_deadline_does_not_remind_a_row_whose_upload_was_repeated_too_late() {
    let lost = [OTHER, ("Jon", 1, "1 19:00")];
    repeat_after_the_deadline(&[OTHER], &lost, false);
    repeat_after_the_deadline(&[OTHER], &lost, true);
    repeat_after_the_deadline(&[OTHER, ("Jon", 1, "4 09:00")], &lost, false);
}

#[test]
#[ignore = "a long scenario"]
fn an_erased_reminder_stands_for_the_rows_that_a_repeated_upload_left_out() {
    let [jon, john, beatrice] = ["Jon", "John", "Beatrice"].map(|name| (name, 1, "1 10:00"));
    let (world, carl) = (clinic_with_lookups(), ("Carl", 1, "1 12:00"));
    send(&world, &[jon], &["--expires", "sending-day"]);
    back_up(&world, "backup");
    update(&world, &[john, beatrice, carl], &[]);
    let agent = world.start();
    messages(&world);
    agent.stop();
    world.lose_disk();
    restore(&world, "backup");
    let _agent = world.start();
    release(&world);
    world.exits(0, &["erase", "--to", "010-2000-0001", "--yes"]);
    update(&world, &[john, beatrice, carl], &[]);
    wait("the period is accounted for", || {
        world.command(&["adopt", "--accounted", "--yes"]).code == 0
    });
    assert_eq!(
        update(&world, &[jon, OTHER, ("Carl", 1, "4 12:00")], &[]),
        ["call Carl", "update Carl", "add Ga"]
    );
    let csv = sheet(&world, &[jon, OTHER, ("Carl", 1, "4 12:00"), carl]);
    for (hours, expires) in [(0, "sending-day"), (0, "none"), (0, "none"), (20, "none")] {
        world.skip(Duration::from_secs(hours * 3_600));
        let report = json(&run(
            &world,
            &csv,
            &["--update", "--expires", expires, "--yes", "--json"],
        ));
        assert_eq!(report["new"], 0, "{hours} {expires}");
        assert!(
            codes(&report["left_out"]).contains(&"5 ALREADY_REMINDED".to_owned()),
            "{report}"
        );
    }
}

#[test]
fn a_row_that_is_held_past_its_deadline_says_so_and_can_be_settled() {
    let (world, visits) = (clinic(""), [OTHER, ("Jon", 1, "0 19:00")]);
    send(&world, &[OTHER], &["--expires", "sending-day"]);
    back_up(&world, "backup");
    world.lose_disk();
    restore(&world, "backup");
    let _agent = world.start();
    let report = send(&world, &visits, &["--update"]);
    assert!(
        codes(&report["warnings"]).contains(&"PAST_DEADLINE".to_owned()),
        "{report}"
    );
    let key = key_of(&world, "Jon");
    update(&world, &visits, &["--text", "#{Name}: come on #{Visit}"]);
    assert_eq!(messages(&world)[1..], ["Jon 19:00 HELD"]);
    let refusal = world.command(&["release", "--restored", "--yes"]).text();
    assert!(refusal.contains("settle or cancel it"), "{refusal}");
    world.exits(0, &["settle", &key, "--sent"]);
    assert_eq!(world.vendor.ledger().totals().accepted, 0);
}

#[test]
fn a_repeated_row_is_not_in_doubt_if_an_outbox_has_kept_its_reminder() {
    let world = clinic_with_lookups();
    send(&world, &[OTHER], &[]);
    back_up(&world, "backup");
    let agent = world.start();
    book(&world, "1 10:00");
    wait_for_write_back(&world);
    agent.stop();
    lose_inbox(&world);
    restore(&world, "backup");
    let report = send(&world, &[OTHER, ("Jon", 1, "1 10:00")], &["--update"]);
    assert_eq!([&report["new"], &report["new_doubts"]], [0, 0]);
}

#[test]
fn a_repeated_upload_stores_no_erased_name() {
    let (world, visits) = (
        clinic_with_lookups(),
        [("Jon", 1, "1 10:00"), ("Beatrice", 1, "4 11:00")],
    );
    let agent = world.start();
    send(&world, &visits[..1], &[]);
    messages(&world);
    world.exits(0, &["erase", "--to", "010-2000-0001", "--yes"]);
    update(&world, &visits, &[]);
    wait("it is ingested", || world.count("PENDING") == 1);
    agent.stop();
    back_up(&world, "backup");
    world.lose_disk();
    restore(&world, "backup");
    update(&world, &visits, &[]);
    let report = send(
        &world,
        &[visits[0], visits[1], ("John", 1, "1 10:00")],
        &["--update"],
    );
    assert!(report["new_doubts"].as_u64() > Some(0), "{report}");
    let stored = world.rows("inbox", "SELECT * FROM sheet_row");
    assert!(
        stored.contains("Beatrice") && !stored.contains("Jon"),
        "{stored}"
    );
}

#[test]
fn a_repeated_upload_stores_no_erased_name_after_the_deadline_has_changed() {
    let (world, jon, beatrice) = (
        clinic(""),
        ("Jon", 1, "1 18:00"),
        ("Beatrice", 1, "4 11:00"),
    );
    let agent = world.start();
    send(&world, &[jon], &["--expires", "sending-day"]);
    messages(&world);
    agent.stop();
    world.exits(0, &["erase", "--to", "010-2000-0001", "--yes"]);
    update(&world, &[jon, beatrice], &["--expires", "none"]);
    back_up(&world, "backup");
    world.lose_disk();
    restore(&world, "backup");
    let report = send(
        &world,
        &[jon, beatrice, ("Al", 1, "1 09:00")],
        &["--update"],
    );
    assert_eq!(report["new_doubts"], 1, "{report}");
    let stored = world.rows("inbox", "SELECT * FROM sheet_row");
    assert!(
        stored.contains("Beatrice") && !stored.contains("Jon"),
        "{stored}"
    );
}

#[test]
fn the_time_from_which_a_reminder_moved_in_doubt_is_not_reminded_after_an_erasure() {
    let (world, first, moved) = (clinic(""), ("Jon", 1, "1 18:00"), ("Jon", 1, "4 12:00"));
    put_in_doubt(&world, &[OTHER, first]);
    update(&world, &[OTHER, moved], &[]);
    world.exits(0, &["erase", "--to", "010-2000-0001", "--yes"]);
    let report = send(&world, &[OTHER, moved, first], &["--update"]);
    assert_eq!(report["new"], 0);
    assert_eq!(
        codes(&report["left_out"]),
        ["3 ALREADY_REMINDED", "4 ALREADY_REMINDED"]
    );
}

#[test]
fn a_preview_stays_valid_when_a_reminder_in_doubt_is_settled() {
    let world = clinic("");
    let [jon, john, beatrice] = ["Jon", "John", "Beatrice"].map(|name| (name, 1, "1 10:00"));
    put_in_doubt(&world, &[jon]);
    let csv = sheet(&world, &[john, beatrice]).replace("Name", "Who");
    let flags = ["--text", "#{Who}: come on #{Visit}", "--update", "--json"];
    let preview = json(&run(&world, &csv, &flags));
    world.exits(0, &["settle", &key_of(&world, "Jon"), "--sent"]);
    let code = preview["confirmation"].as_str().expect("a code");
    let report = json(&run(
        &world,
        &csv,
        &[&flags[..], &["--confirm", code]].concat(),
    ));
    assert_eq!(report["queued"], 0, "{report}");
    assert_eq!(
        codes(&report["left_out"]),
        ["2 ALREADY_REMINDED", "3 ALREADY_REMINDED"]
    );
}
