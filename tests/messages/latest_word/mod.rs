//! A scheduled message goes unasked only while it is the last thing that its application has said, in
//! every kind of source.

mod application;
mod histories;

use std::time::Duration;

use serde_json::json;

use self::application::Source::{self, *};
use self::application::{Application, NUMBERS, Row, row};
use crate::support::{reason, side_by_side, wait};

const LOCAL: [Source; 4] = [Table, Outbox, Api, Job];

fn correct(application: &mut Application, key: &str) {
    application.say(key, &row("14:00"));
    application.say(key, &row("15:30"));
}

fn returns(application: &mut Application) {
    // After the replacement.
    correct(application, "late");
    application.run("release --replace late --yes");
    application.say("late", &row("15:30"));
    application.has("late", "14:00=CANCELLED 15:30=PENDING");
    application.say("late", &row("14:00"));
    application.has("late", "14:00=CANCELLED 15:30=HELD 14:00=HELD");

    // Before any decision.
    for key in ["early", "named"] {
        correct(application, key);
        application.say(key, &row("14:00"));
    }
    application.run("release --replace named --yes");
    application.has("named", "14:00=PENDING 15:30=CANCELLED");

    // Two producers that alternate change no message, so no alert follows either.
    let changes = |one: &Application| one.world.rows("inbox", "SELECT max(change) FROM inbox");
    let before = changes(application);
    for text in ["15:30", "14:00", "15:30", "14:00"] {
        application.say("early", &row(text));
        application.say("late", &row(text));
    }
    assert_eq!(changes(application), before);

    application.attempt("release --all --yes");
    application.has("early", "14:00=HELD 15:30=HELD");
    application.run("release --all --replace --yes");
    application.has("early", "14:00=PENDING 15:30=CANCELLED");
    application.has("late", "14:00=CANCELLED 15:30=CANCELLED 14:00=PENDING");

    // Once a person has overruled a return, the producers may go on alternating.
    correct(application, "overruled");
    application.run("release --replace overruled --yes");
    application.say("overruled", &row("14:00"));
    application.run(&format!("cancel {}", application.id("overruled", "14:00")));
    for text in ["15:30", "14:00", "15:30", "14:00"] {
        application.say("overruled", &row(text));
    }
    application.has("overruled", "14:00=CANCELLED 15:30=PENDING 14:00=CANCELLED");

    // The first number.
    let other = Row {
        to: NUMBERS[1],
        ..row("Hello")
    };
    application.say("number", &row("Hello"));
    application.say("number", &other);
    application.run("release --replace number --yes");
    application.say("number", &row("Hello"));
    application.has("number", "Hello=CANCELLED Hello=HELD Hello=HELD");
    assert_eq!(application.unused(), "");
}

fn returns_that_cannot_be_sent(application: &mut Application) {
    correct(application, "gone");
    application.send_now(&application.id("gone", "14:00"));
    application.run(&format!(
        "release {} --yes",
        application.id("gone", "15:30")
    ));
    application.say("gone", &row("14:00"));
    application.has("gone", "14:00=SENT 15:30=HELD");

    application.say("gone", &row("15:30"));
    application.send_now(&application.id("gone", "15:30"));
    application.say("gone", &row("15:30"));
    assert_eq!(application.unused(), "");
    application.say("gone", &row("14:00"));
    application.has("gone", "14:00=SENT 15:30=SENT");
    assert_eq!(application.unused(), "gone");
    assert!(application.attempt("status").contains("partly ignored"));

    correct(application, "cancelled");
    let said = application.run("cancel cancelled");
    assert!(
        said.contains(&application.id("cancelled", "15:30")),
        "{said}"
    );
    application.say("cancelled", &row("14:00"));
    application.say("cancelled", &row("15:30"));
    application.has("cancelled", "14:00=CANCELLED 15:30=CANCELLED");
    application.say("cancelled", &row("16:00"));
    application.say("cancelled", &row("14:00"));
    application.has("cancelled", "14:00=CANCELLED 15:30=CANCELLED 16:00=HELD");

    let hers = Row {
        to: NUMBERS[1],
        ..row("Hers")
    };
    application.say("erased", &hers);
    application.say("erased", &row("His"));
    application.run("release --replace erased --yes");
    application.run(&format!("erase --to {} --yes", NUMBERS[1]));
    application.say("erased", &hers);
    let texts = application.select("erased", "payload LIKE '%Hers%'", "TRUE");
    assert_eq!(texts, ["0", "0"], "{:?}", application.source);
}

fn times(application: &mut Application) {
    let at = |hours| Row {
        hours,
        deadline_hours: Some(40),
        ..row("Soon")
    };
    for key in ["repeated", "retried", "staff", "moved", "back", "refused"] {
        application.say(key, &at(5));
    }
    application.say("repeated", &at(30));
    application.say("retried", &at(6));
    if application.source == Job {
        return application.has("repeated", "Soon=PENDING");
    }

    correct(application, "chosen");
    application.run(&format!("cancel {}", application.id("chosen", "15:30")));
    application.say("chosen", &row("15:30"));
    application.has("chosen", "14:00=PENDING 15:30=CANCELLED");
    application.say(
        "chosen",
        &Row {
            hours: 30,
            ..row("15:30")
        },
    );
    application.has("chosen", "14:00=HELD 15:30=CANCELLED");

    correct(application, "replaced");
    application.say(
        "replaced",
        &Row {
            hours: 30,
            ..row("15:30")
        },
    );
    let said = application.run("release --replace replaced --dry-run");
    assert!(said.contains("named another send time"), "{said}");

    application.run("reschedule staff --at 20h");
    application.say("staff", &at(5));
    application
        .world
        .exits(1, &["reschedule", "retried", "--at", "60h"]);
    for (key, repeated_at) in [("moved", 30), ("back", 5)] {
        application.reschedule(key, 30);
        application.say(key, &at(repeated_at));
    }
    application.reschedule("refused", 60);

    for key in ["retried", "staff", "moved"] {
        assert_eq!(
            application.going(key).len(),
            1,
            "{key} in {:?}",
            application.source
        );
    }
    for key in ["repeated", "back", "refused"] {
        application.has(key, "Soon=HELD");
        assert!(
            reason(&application.world, &application.id(key, "Soon")).starts_with("ROW_CHANGED")
        );
    }

    // A person's release outlasts retries of the row that caused the hold.
    application.run("release repeated");
    application.say("repeated", &at(30));
    application.has("repeated", "Soon=PENDING");
}

fn unchanged_words(application: &mut Application) {
    let visit = |paid: &str, hours| Row {
        payload: json!({"text": "At #{time}", "variables": {"time": "14:00", "paid": paid}}),
        hours,
        ..row("")
    };
    for (key, hours) in [("same", 5), ("another-day", 30)] {
        application.say(key, &visit("no", 5));
        application.say(key, &visit("yes", hours));
    }
    application.has("same", "At #{time}=PENDING At #{time}=HELD");
    application.has("another-day", "At #{time}=HELD At #{time}=HELD");
}

/// The agent is down from before the return until after the send time.
fn an_outage(application: &mut Application) {
    for key in ["returned", "kept"] {
        correct(application, key);
        application.run(&format!("release --replace {key} --yes"));
    }
    application.kill();
    application.say("returned", &row("14:00"));
    application.say("kept", &row("15:30"));
    application.world.skip(Duration::from_secs(6 * 3_600));

    application.start();
    let kept = application.id("kept", "15:30");
    wait("the other goes", || {
        application.world.status(&kept) == "SENT"
    });
    application.settle();
    application.has("returned", "14:00=CANCELLED 15:30=HELD 14:00=HELD");
}

fn in_each_local_source(scene: fn(&mut Application)) {
    side_by_side(LOCAL, |source| scene(&mut Application::new(source)));
}

#[test]
fn a_return_holds_what_waits_and_is_the_latest() {
    in_each_local_source(returns);
}

#[test]
fn a_return_to_what_has_gone_was_cancelled_or_erased_adds_no_version() {
    in_each_local_source(returns_that_cannot_be_sent);
}

#[test]
fn another_time_holds_but_a_retry_does_not() {
    in_each_local_source(times);
}

#[test]
fn a_correction_with_the_same_words_and_time_does_not_hold_its_original() {
    in_each_local_source(unchanged_words);
}

#[test]
fn a_return_is_read_before_anything_goes_after_an_outage() {
    in_each_local_source(an_outage);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn the_same_holds_in_postgresql() {
    let scenes = [returns, returns_that_cannot_be_sent, times, unchanged_words];
    side_by_side(scenes, |scene| scene(&mut Application::new(Postgres)));
}

#[test]
#[ignore = "needs PostgreSQL"]
fn the_versions_of_a_key_stay_together_through_a_clean_stop_in_postgresql() {
    let mut application = Application::new(Postgres);
    correct(&mut application, "a");
    application.say("a", &row("14:00"));
    correct(&mut application, "cancelled");
    application.run("release --replace cancelled --yes");
    application.stop();
    correct(&mut application, "moved");
    application.reschedule("moved", 12);
    application.start();
    application.settle();

    application.attempt("cancel cancelled");
    application.has("cancelled", "14:00=CANCELLED 15:30=CANCELLED");
    application.run("release --all --replace --yes");
    application.has("a", "14:00=PENDING 15:30=CANCELLED");
    assert_eq!(application.going("moved"), ["1|15:30|12"]);
}

#[test]
fn a_table_that_is_read_again_holds_nothing() {
    let mut application = Application::new(Table);
    correct(&mut application, "returned");
    application.run("release --replace returned --yes");
    application.say("returned", &row("14:00"));
    application.run("release --replace returned --yes");
    application.say("moved", &row("Soon"));
    application.say(
        "moved",
        &Row {
            hours: 30,
            ..row("Soon")
        },
    );
    application.run("release moved");

    application.stop();
    std::fs::remove_dir_all(application.world.path("state/mirrors")).unwrap();
    application.start();
    application.settle();
    application.has("returned", "14:00=CANCELLED 15:30=CANCELLED 14:00=PENDING");
    application.has("moved", "Soon=PENDING");

    application.say("returned", &row("15:30"));
    application.has(
        "returned",
        "14:00=CANCELLED 15:30=CANCELLED 14:00=HELD 15:30=HELD",
    );
}

#[test]
fn a_correction_also_holds_a_replacement_that_has_another_hold() {
    let mut application = Application::new(Outbox);
    correct(&mut application, "a");
    application.run("release --replace a --yes");
    application.run(&format!("hold {}", application.id("a", "15:30")));
    application.say("a", &row("16:00"));

    application.run("release --operator-hold --yes");
    application.has("a", "14:00=CANCELLED 15:30=HELD 16:00=HELD");
}

#[test]
fn only_a_cancelled_correction_lets_a_bulk_release_send_its_original() {
    let mut application = Application::new(Outbox);
    for key in ["failed", "cancelled"] {
        correct(&mut application, key);
    }
    application.say("expired", &row("14:00"));
    application.say(
        "expired",
        &Row {
            hours: 1,
            deadline_hours: Some(2),
            ..row("15:30")
        },
    );

    let failed = application.id("failed", "15:30");
    application.world.faults(&["status=400"]);
    application.run(&format!("release {failed} --now --yes"));
    application.world.ends(&failed, "FAILED", 0);
    let cancelled = application.id("cancelled", "15:30");
    application.run(&format!("release {cancelled} --yes"));
    application.run(&format!("cancel {cancelled}"));
    let expired = application.id("expired", "15:30");
    application.run("pause");
    application.run(&format!("release {expired} --yes"));
    application.world.skip(Duration::from_secs(3 * 3_600));
    application.run("resume");
    application
        .world
        .hurry("it expires", || application.world.count("EXPIRED") == 1);

    application.run("release --all --yes");
    application.has("failed", "14:00=HELD 15:30=FAILED");
    application.has("expired", "14:00=HELD 15:30=EXPIRED");
    application.has("cancelled", "14:00=PENDING 15:30=CANCELLED");
}

#[test]
fn a_repeated_cancellation_of_all_that_is_held_frees_the_originals_that_an_interrupted_one_has_left()
 {
    let mut application = Application::new(Outbox);
    for key in ["left", "untouched"] {
        correct(&mut application, key);
    }
    // As after a kill between the cancellation of a correction and the release of its original.
    let correction = application.id("left", "15:30");
    application.run(&format!("release {correction} --yes"));
    application.run(&format!("cancel {correction}"));
    application.has("left", "14:00=HELD 15:30=CANCELLED");

    let said = application.run("cancel --all --state HELD");
    assert!(said.contains("2 originals will"), "{said}");
    for key in ["left", "untouched"] {
        application.has(key, "14:00=PENDING 15:30=CANCELLED");
    }
}
