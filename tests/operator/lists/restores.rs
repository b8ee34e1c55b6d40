//! A list through restores: of two backups, of files that have forked, and after a period that is
//! lost.

use super::appointments::messages;
use super::reminders::{begin, changes, sheet, update, upload, wait_for_write_back};
use super::{clinic, codes, json, says};
use crate::support::{World, wait};

const ALL: [(u32, i64); 3] = [(1, 5), (2, 5), (3, 5)];
const WITHOUT_2: [(u32, i64); 2] = [(1, 5), (3, 5)];
const WITH_2_DUE: [(u32, i64); 3] = [(1, 5), (2, 0), (3, 5)];

pub(super) fn back_up(world: &World, name: &str) {
    world.exits(0, &["backup", world.path(name).to_str().expect("UTF-8")]);
}

/// Returns what `restore` and `adopt` say.
pub(super) fn restore(world: &World, name: &str) -> String {
    world.exits(0, &["restore", world.path(name).to_str().expect("UTF-8")])
        + &world.exits(0, &["adopt"])
}

pub(super) fn lose_inbox(world: &World) {
    std::fs::remove_dir_all(world.path("state/inbox")).expect("deleted");
    world.exits(0, &["init"]);
}

fn release(world: &World) {
    world.exits(0, &["release", "--restored", "--yes"]);
}

/// The status of each patient's reminder.
fn states(world: &World) -> String {
    world
        .rows("inbox", "SELECT status FROM inbox ORDER BY recipient, id")
        .replace('\n', " ")
}

#[test]
fn a_contradicted_reminder_in_doubt_stays_on_hold_until_its_release() {
    let world = clinic("");
    let agent = world.start();
    begin(&world, &ALL);
    wait_for_write_back(&world);
    back_up(&world, "backup");
    agent.stop();
    world.lose_disk();
    restore(&world, "backup");

    let renamed = sheet(&world, &ALL).replace("Patient2", "Patient9");
    upload(&world, &renamed, &["--skip-invalid", "--yes"]).exited_with_one_of(&[0, 65]);
    release(&world);
    assert_eq!(states(&world), "PENDING HELD PENDING");

    update(&world, &ALL);
    assert_eq!(states(&world), "PENDING HELD PENDING");
    release(&world);
    assert_eq!(states(&world), "PENDING PENDING PENDING");
}

#[test]
#[ignore = "a long scenario"]
fn a_row_that_returned_and_was_sent_in_lost_history_is_not_sent_again() {
    for (loses_disk, repeats_return, expected) in [
        (false, false, "HELD SENT HELD"),
        (true, false, "HELD CANCELLED HELD HELD"),
        (true, true, "HELD HELD HELD"),
    ] {
        let world = clinic("");
        let agent = world.start();
        begin(&world, &ALL);
        update(&world, &WITHOUT_2);
        wait_for_write_back(&world);
        back_up(&world, "backup");
        update(&world, &ALL);
        update(&world, &WITH_2_DUE);
        wait("it is sent", || {
            world.rows(
                "outbox",
                "SELECT count(*) FROM outbox WHERE status = 'SENT'",
            ) == "1"
        });
        agent.stop();
        if loses_disk {
            world.lose_disk()
        } else {
            lose_inbox(&world)
        }
        restore(&world, "backup");
        if repeats_return {
            update(&world, &ALL);
            assert_eq!(states(&world), "HELD HELD HELD");
        }
        update(&world, &WITH_2_DUE);
        let _agent = world.start();
        messages(&world);
        assert_eq!(states(&world), expected);
    }
}

#[test]
fn no_lookup_clears_a_returning_reminder_that_only_the_outbox_knew() {
    let world = clinic("");
    let agent = world.start();
    back_up(&world, "backup");
    begin(&world, &ALL);
    update(&world, &WITHOUT_2);
    wait_for_write_back(&world);
    agent.stop();
    lose_inbox(&world);
    restore(&world, "backup");
    update(&world, &ALL);
    let returned =
        "SELECT is_traceable FROM doubt JOIN inbox ON id = message WHERE recipient GLOB '*2'";
    assert_eq!(world.rows("inbox", returned), "0");
}

#[test]
#[ignore = "a long scenario"]
fn a_removal_survives_in_whichever_file_has_it() {
    for order in [
        &["daily"][..],
        &["daily", "newer"],
        &["newer", "daily"],
        &["daily", "newer", "daily"],
    ] {
        let world = clinic("");
        let agent = world.start();
        begin(&world, &ALL);
        wait_for_write_back(&world);
        back_up(&world, "daily");
        update(&world, &WITHOUT_2);
        wait_for_write_back(&world);
        back_up(&world, "newer");
        agent.stop();
        if order.len() == 1 {
            lose_inbox(&world)
        } else {
            world.lose_disk()
        }
        for name in order {
            restore(&world, name);
            release(&world);
        }
        assert_eq!(states(&world), "PENDING CANCELLED PENDING", "{order:?}");
        assert_eq!(
            changes(&update(&world, &ALL)),
            ["return Patient2"],
            "{order:?}"
        );
    }
}

#[test]
#[ignore = "a long scenario"]
fn a_row_that_two_histories_have_changed_is_held() {
    for only_outbox_survives in [false, true] {
        let world = clinic("");
        begin(&world, &ALL);
        back_up(&world, "daily");
        update(&world, &WITHOUT_2);
        back_up(&world, "newer");
        world.lose_disk();
        restore(&world, "daily");
        let agent = world.start();
        update(&world, &[(1, 5), (2, 6), (3, 7)]);
        wait_for_write_back(&world);
        agent.stop();
        if only_outbox_survives {
            lose_inbox(&world);
        }
        restore(&world, "newer");
        release(&world);
        assert_eq!(states(&world), "PENDING HELD PENDING");
        assert!(
            world
                .exits(0, &["queue", "--state", "HELD"])
                .contains("changed it differently")
        );
        assert_eq!(changes(&update(&world, &[(1, 5), (2, 6), (3, 7)])), [""; 0]);
    }
}

#[test]
#[ignore = "a long scenario"]
fn a_corrected_word_reaches_the_reminders_that_a_restore_has_held_or_released() {
    for is_released in [false, true] {
        let world = clinic("");
        begin(&world, &ALL);
        back_up(&world, "backup");
        world.lose_disk();
        restore(&world, "backup");
        if is_released {
            release(&world);
        }
        let before = states(&world);
        let corrected = sheet(&world, &ALL).replace("Patient", "Dear");
        says(
            &upload(&world, &corrected, &["--update", "--yes"]),
            0,
            "Updated 3, brought back 0, cancelled 0",
        );
        assert_eq!(states(&world), before);
        assert_eq!(
            world.rows(
                "inbox",
                "SELECT count(*) FROM inbox WHERE payload GLOB '*Dear*'"
            ),
            "3"
        );
        assert_eq!(
            world.rows("inbox", "SELECT count(*) FROM doubt"),
            if is_released { "0" } else { "3" }
        );
    }
}

#[test]
fn new_rows_are_held_until_the_missing_period_is_accounted_for() {
    let world = clinic("");
    begin(&world, &ALL[..1]);
    back_up(&world, "backup");
    world.skip(std::time::Duration::from_secs(2 * 3_600));
    world.lose_disk();
    let said = restore(&world, "backup");
    for part in [
        "10:0",
        "12:0",
        "is missing",
        "1. Repeat the opt-outs",
        "`onceward adopt --accounted`",
    ] {
        assert!(said.contains(part), "{part}: {said}");
    }
    let steps = || {
        world
            .command(&["status"])
            .out
            .split_once("Next steps:")
            .map(|(_, steps)| steps.to_owned())
    };
    assert!(
        steps().is_some_and(
            |steps| steps.contains("release --restored") && steps.contains("--accounted")
        )
    );

    assert!(
        codes(
            &json(&upload(
                &world,
                &sheet(&world, &ALL[..2]),
                &["--yes", "--json"]
            ))["warnings"]
        )
        .contains(&"RESTORED".into())
    );
    assert!(world.exits(64, &["adopt", "--accounted"]).contains("twice"));
    let _agent = world.start();
    wait("the new row is held", || states(&world) == "HELD HELD");
    wait_for_write_back(&world);
    world.hurry("the period is accounted for", || {
        world.command(&["adopt", "--accounted", "--yes"]).code == 0
    });
    update(&world, &ALL);
    wait("the last row is queued", || {
        states(&world) == "HELD HELD PENDING"
    });
    assert!(steps().is_some_and(|steps| !steps.contains("--accounted")));
    release(&world);
    assert_eq!(steps(), None);
}

#[test]
fn nothing_is_missing_after_two_restores_over_intact_files() {
    let world = clinic("");
    begin(&world, &ALL[..1]);
    back_up(&world, "backup");
    for _ in 0..2 {
        let said = restore(&world, "backup");
        assert!(!said.contains("missing"), "{said}");
    }
}

#[test]
fn a_list_that_two_histories_have_started_is_not_released_in_bulk() {
    let world = clinic("");
    back_up(&world, "daily");
    begin(&world, &ALL[..1]);
    back_up(&world, "newer");
    world.lose_disk();
    restore(&world, "daily");
    begin(&world, &ALL[..1]);
    restore(&world, "newer");
    release(&world);
    assert_eq!(states(&world), "HELD HELD");
}

#[test]
#[ignore = "a long scenario"]
fn a_removal_that_loses_to_an_unknown_outcome_still_keeps_the_row_from_going() {
    for loses_inbox in [false, true] {
        let world = clinic("");
        world.faults(&["reset"]);
        let agent = world.start();
        begin(&world, &WITH_2_DUE);
        wait("its outcome is unknown", || {
            world.rows(
                "outbox",
                "SELECT count(*) FROM outbox WHERE status = 'ERROR'",
            ) == "1"
        });
        world.exits(0, &["pause"]);
        back_up(&world, "backup");
        let id = world.rows(
            "inbox",
            "SELECT message_id FROM inbox WHERE status = 'ERROR'",
        );
        world.outwait_requests();
        let settle = ["settle", &id, "--not-sent", "--note", "asked"];
        world.exits(0, &settle);
        update(&world, &WITHOUT_2);
        wait_for_write_back(&world);
        agent.stop();
        if loses_inbox {
            lose_inbox(&world);
        }
        restore(&world, "backup");
        world.exits(1, &settle);
    }
}

#[test]
fn a_surviving_result_brings_the_text_that_was_sent() {
    let world = clinic("");
    let agent = world.start();
    begin(&world, &ALL);
    back_up(&world, "backup");
    update(&world, &WITH_2_DUE);
    wait("it is sent", || {
        world.rows(
            "outbox",
            "SELECT count(*) FROM outbox WHERE status = 'SENT'",
        ) == "1"
    });
    agent.stop();
    let sent = || world.rows("inbox", "SELECT payload FROM inbox WHERE status = 'SENT'");
    let before = sent();
    lose_inbox(&world);
    restore(&world, "backup");
    assert_eq!(sent(), before);
}

#[test]
fn an_erasure_reaches_a_copy_that_a_later_restore_brings() {
    let world = clinic("");
    world.faults(&["status=400"]);
    let agent = world.start();
    begin(&world, &WITH_2_DUE);
    wait("it has failed", || {
        world.rows(
            "outbox",
            "SELECT count(*) FROM outbox WHERE status = 'FAILED'",
        ) == "1"
    });
    world.exits(0, &["pause"]);
    back_up(&world, "daily");
    world.exits(
        0,
        &[
            "resend",
            &world.rows(
                "inbox",
                "SELECT message_id FROM inbox WHERE status = 'FAILED'",
            ),
        ],
    );
    back_up(&world, "newer");
    world.exits(0, &["erase", "--to", "010-2000-0002", "--yes"]);
    agent.stop();
    lose_inbox(&world);
    restore(&world, "daily");
    restore(&world, "newer");
    assert_eq!(
        world.rows("inbox", "SELECT status FROM inbox WHERE role IS NOT NULL"),
        "CANCELLED"
    );
    assert_eq!(
        world.rows(
            "inbox",
            "SELECT count(*) FROM inbox WHERE recipient LIKE '%0002'"
        ),
        "0"
    );
}
