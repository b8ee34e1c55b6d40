//! The limits on the trials that staff ask for.

use std::time::Duration;

use super::*;
use crate::base::clock;
use crate::engine::dispatcher::Job;
use crate::engine::dispatcher::tests::{Rig, with_dispatcher};
use crate::model::lifecycle::Status;
use crate::model::message::{Message, NotSentKind};
use crate::model::reports::{Progress, VendorReport};
use crate::store::inbox::AccountState;
use crate::store::inbox::queue::signal::Occasion::{Confirmed, Resend};
use crate::store::inbox::queue::signal::TrialRequest;
use crate::store::inbox::tests::*;

const TEXTS: &str = "type = 'http'\nurl = 'http://127.0.0.1/send'\nthreads = 1
    close_after_unknown = 1\naccepted = { status = [200] }\npayload = 'neutral'\nbody = '{\"text\": {{ text }}}'";
const NO_CREDIT: &str = "NO_BALANCE: no credit";
const MINUTE: Duration = Duration::from_secs(60);

/// Only the kind `MOVES` fails over from `d` to `second`.
fn two_vendors() -> Rig {
    Rig::new(&format!(
        "[[destination]]\nname = 'd'\n{TEXTS}
         [[destination]]\nname = 'second'\n{TEXTS}
         [[route]]\nkind = 'MOVES'\ndestination = 'd'\nfallback = 'second'\nfallback_after = '1m'
         [[route]]\nkind = '*'\ndestination = 'd'"
    ))
}

/// Reports have closed `d`, and its next trial is two minutes away.
fn out_of_credit() -> Rig {
    let rig = two_vendors();
    rig.store(|turn| requested(turn, message("first"), Status::Sent));
    fail(&rig, "first", NO_CREDIT);

    rig.skip(MINUTE);
    insert(&rig, "second", "STAYS");
    rig.finish(rig.claim(), accepted(None));
    fail(&rig, "second", NO_CREDIT);
    rig
}

fn insert(rig: &Rig, id: &str, kind: &str) -> i64 {
    let text = Message {
        kind: kind.into(),
        payload: r#"{"text": "hello"}"#.into(),
        ..message(id)
    };
    rig.store(|turn| queue(turn, text))
}

fn fail(rig: &Rig, id: &'static str, reason: &'static str) {
    let failure = move || VendorReport {
        text: reason.into(),
        account_trouble: reason == NO_CREDIT,
        ..report(id, Progress::Failed)
    };
    rig.handle
        .write(move |turn| receive(turn, "d", failure()))
        .expect("stored");
}

/// Asks for a trial of `d`, and returns whether it was granted.
fn ask(rig: &Rig, occasion: Occasion) -> bool {
    let entries = || {
        rig.store(|turn| crate::store::inbox::actions(turn, "d"))
            .len()
    };
    let before = entries();

    let written = rig.handle.write(move |turn| {
        let who = "clerk".into();
        turn.request_trial(&DestinationName::new("d"), TrialRequest { who, occasion });
        Ok(())
    });
    written.expect("asked");
    entries() > before
}

fn with_destination<T>(at: usize, work: impl FnOnce(&mut Destination) -> T) -> T {
    with_dispatcher(|dispatcher| work(&mut dispatcher.destinations[at]))
}

fn fail_probe(at: usize, kind: NotSentKind, reason: &str) {
    with_destination(at, |destination| {
        destination.start_probe(clock::mono());
        destination.finish_probe(Err(&not_sent(kind, reason)), clock::mono());
    });
}

#[test]
fn staff_get_one_trial_a_minute() {
    let rig = out_of_credit();
    insert(&rig, "a", "STAYS");
    insert(&rig, "b", "STAYS");
    assert!(ask(&rig, Resend));
    rig.finish(rig.claim(), accepted(None));
    fail(&rig, "a", NO_CREDIT);

    rig.skip(MINUTE - Duration::from_secs(1));
    assert!(!ask(&rig, Confirmed) && !ask(&rig, Resend));

    assert!(rig.jobs().is_empty(), "a refused request is not kept");

    // Their trial has set the wait back to a minute.
    rig.skip(Duration::from_secs(1));
    rig.finish(rig.claim(), accepted(None));
    fail(&rig, "b", NO_CREDIT);

    let next = insert(&rig, "c", "STAYS");
    assert!(rig.jobs().is_empty());
    assert!(ask(&rig, Confirmed));
    assert_eq!(rig.state(next), "d SENDING");
}

#[test]
fn the_minute_counts_from_the_message_that_a_trial_has_waited_for() {
    let rig = out_of_credit();
    assert!(ask(&rig, Confirmed));
    assert_eq!(rig.handle.next_trials.of("d"), Some(NextTrial::Due));

    rig.skip(MINUTE);
    insert(&rig, "a", "STAYS");
    rig.finish(rig.claim(), accepted(None));
    fail(&rig, "a", NO_CREDIT);
    assert!(!ask(&rig, Confirmed));
}

#[test]
fn a_restart_gives_no_extra_trial() {
    let rig = two_vendors();
    let stored = AccountState {
        trouble: Some(NO_CREDIT.into()),
        is_reported: true,
        reports_from_ms: 0,
    };
    with_destination(0, |destination| {
        *destination = Destination::new(&rig.settings.destinations[0], true, clock::mono());
        destination.restore_account(stored, true, clock::mono());
    });

    assert!(!ask(&rig, Confirmed));
}

#[test]
fn none_starts_until_the_last_has_a_result() {
    let rig = out_of_credit();
    insert(&rig, "a", "STAYS");
    assert!(ask(&rig, Confirmed));
    let job = rig.claim();

    rig.skip(MINUTE);
    assert!(!ask(&rig, Confirmed));
    assert_eq!(
        rig.handle.next_trials.of("d"),
        Some(NextTrial::Awaited(None))
    );

    rig.finish(job, accepted(None));
    assert!(!ask(&rig, Confirmed));

    fail(&rig, "a", "UNDELIVERED: the phone is off");
    assert!(ask(&rig, Confirmed));
}

#[test]
fn none_passes_or_outlasts_a_pause() {
    let rig = out_of_credit();
    insert(&rig, "a", "STAYS");

    for scope in ["d", "ALL"] {
        rig.store(|turn| turn.pause(scope, &operator(Did::Pause)));
        assert!(!ask(&rig, Confirmed));

        rig.store(|turn| turn.resume(scope, &operator(Did::Resume)));
        assert!(rig.jobs().is_empty());
    }
}

#[test]
fn none_is_granted_while_sending_is_suspended() {
    let rig = out_of_credit();
    with_dispatcher(|dispatcher| dispatcher.stopping = true);
    assert!(!ask(&rig, Confirmed));
}

#[test]
fn unknown_outcomes_keep_their_wait() {
    let rig = two_vendors();
    insert(&rig, "a", "STAYS");
    insert(&rig, "b", "STAYS");
    rig.finish(rig.claim(), unknown("TIMEOUT: no response"));
    assert!(!ask(&rig, Resend));

    // The account is in trouble too.
    rig.store(|turn| requested(turn, message("earlier"), Status::Sent));
    fail(&rig, "earlier", NO_CREDIT);
    assert!(!ask(&rig, Confirmed));
    assert!(rig.jobs().is_empty());
}

#[test]
fn a_denied_login_is_tried_again_but_an_outage_is_not() {
    let rig = two_vendors();
    fail_probe(0, NotSentKind::Unreachable, "UNREACHABLE: no connection");
    assert!(!ask(&rig, Confirmed));

    fail_probe(0, NotSentKind::Denied, "ACCESS_DENIED: locked");
    assert!(ask(&rig, Confirmed));
    assert!(matches!(rig.jobs()[..], [Job::Probe]));
}

#[test]
fn a_pause_that_the_vendor_has_asked_for_stays() {
    let rig = out_of_credit();
    fail_probe(0, NotSentKind::throttled(Some(MINUTE)), "VENDOR_BUSY: wait");
    assert!(!ask(&rig, Confirmed));
}

#[test]
fn a_resend_starts_none_while_the_fallback_takes_messages() {
    let rig = out_of_credit();
    assert!(!ask(&rig, Resend), "the copies may not be due yet");

    let first = insert(&rig, "a", "MOVES");
    assert!(!ask(&rig, Resend));
    assert_eq!(rig.state(first), "second SENDING");

    let second = insert(&rig, "b", "STAYS");
    assert!(!ask(&rig, Resend));

    assert!(ask(&rig, Confirmed));
    assert_eq!(rig.state(second), "d SENDING");
}

#[test]
fn a_resend_starts_one_if_the_fallback_cannot_send() {
    for is_paused in [true, false] {
        let rig = out_of_credit();
        if is_paused {
            rig.store(|turn| turn.pause("second", &operator(Did::Pause)));
        } else {
            fail_probe(1, NotSentKind::Unreachable, "UNREACHABLE: no connection");
        }

        let copy = insert(&rig, "a", "MOVES");
        assert!(ask(&rig, Resend));
        assert_eq!(rig.state(copy), "d SENDING");
    }
}
