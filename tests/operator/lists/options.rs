//! What later uploads inherit from an update that changes no message.

use super::appointments::{Visit, messages, send, sheet};
use super::{clinic, json, patients, says, upload, wait_until_sent};

const JON: Visit<'static> = ("Jon", 1, "1 18:00");

#[test]
fn an_update_that_changes_no_message_saves_its_options() {
    for (flags, time, expected) in [
        (&["--expires", "none"][..], "0 23:00", "Bea 23:00 SENT"),
        (&["--before", "3d"], "3 12:00", "Bea 12:00 SENT"),
        (&["--at", "17:00"], "1 12:00", "Bea 12:00 PENDING"),
    ] {
        let world = clinic("");
        let _agent = world.start();
        send(&world, &[JON], &["--expires", "sending-day"]);
        messages(&world);
        let upload = |visits: &[Visit<'_>], flags: &[&str]| {
            world.write("week.csv", &sheet(&world, visits));
            let file = world.path("week.csv").display().to_string();
            let update = [
                "send",
                &file,
                "--batch",
                "week",
                "--text",
                "#{Name}: #{Visit}",
                "--update",
            ];
            world.command(&[&update[..], flags].concat())
        };
        assert_eq!(upload(&[JON], &[]).code, 0);
        assert_eq!(json(&upload(&[JON], &["--json"]))["has_new_options"], false);
        says(
            &upload(&[JON], flags),
            0,
            "To remember the new options, add --yes",
        );
        assert_eq!(
            json(&upload(&[JON], &[flags, &["--yes", "--json"]].concat()))["has_new_options"],
            true
        );
        assert_eq!(upload(&[JON], flags).code, 0);
        assert_eq!(
            json(&upload(&[JON], &[flags, &["--json"]].concat()))["has_new_options"],
            false
        );
        upload(&[JON, ("Bea", 2, time)], &["--yes"]);
        assert_eq!(messages(&world), [expected, "Jon 18:00 SENT"]);
    }
}

#[test]
fn options_that_mean_the_same_are_not_new() {
    let world = clinic("");
    send(&world, &[JON], &[]);
    let same = [
        "--update",
        "--expires",
        "none",
        "--before",
        "1 day",
        "--at",
        "09:00",
        "--at-column",
        "D",
    ];
    assert_eq!(send(&world, &[JON], &same)["has_new_options"], false);
    assert_eq!(
        send(&world, &[JON], &["--before", "2d"])["has_new_options"],
        false
    );
}

#[test]
fn times_at_which_nothing_could_be_sent_are_not_saved() {
    let world = clinic("");
    let _agent = world.start();
    upload(&world, &patients(0..1), &["--yes"]).exited(0);
    wait_until_sent(&world, 1);
    let stored = || world.rows("inbox", "SELECT value FROM meta WHERE key GLOB 'batch:*'");
    let before = stored();
    for times in [
        &["--expires", "2026-01-01 10:00"][..],
        &["--at", "tomorrow 09:00", "--expires", "2h"],
    ] {
        let flags = [times, &["--update", "--yes"]].concat();
        says(
            &upload(&world, &patients(0..1), &flags),
            0,
            "the new options are not saved",
        );
        assert_eq!(stored(), before);
    }
    says(
        &upload(
            &world,
            &patients(0..1),
            &["--update", "--expires", "2d", "--yes"],
        ),
        0,
        "Saved the new options",
    );
    upload(&world, &patients(0..2), &["--yes"]).exited(0);
    wait_until_sent(&world, 2);
}

#[test]
fn a_deadline_that_passes_before_its_confirmation_is_reported() {
    let world = clinic("");
    let _agent = world.start();
    upload(&world, &patients(0..1), &["--yes"]).exited(0);
    wait_until_sent(&world, 1);
    let preview = json(&upload(
        &world,
        &patients(0..1),
        &["--update", "--expires", "1h", "--json"],
    ));
    world.skip(std::time::Duration::from_secs(7_200));
    let confirm = [
        "--update",
        "--expires",
        "1h",
        "--confirm",
        preview["confirmation"].as_str().expect("a code"),
    ];
    says(
        &upload(&world, &patients(0..1), &confirm),
        0,
        "the new options are not saved",
    );
}

#[test]
fn a_past_deadline_that_is_saved_with_other_changes_is_reported() {
    let world = clinic("");
    send(&world, &[JON], &[]);
    let report = send(
        &world,
        &[JON],
        &["--update", "--cancel-most", "--expires", "2026-01-01 10:00"],
    );
    assert!(
        report["warnings"]
            .to_string()
            .contains("Later rows need a new one"),
        "{report}"
    );
}
