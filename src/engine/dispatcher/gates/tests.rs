//! The gates that matter only after an earlier request, and the deadlines of a claim.

use super::*;
use crate::engine::dispatcher::tests::{HTTP, Rig};
use crate::engine::dispatcher::{Event, Job, SourcePermission};
use crate::model::message::NotSentKind;
use crate::model::reports::Progress;
use crate::store::inbox::actions::resend::CopyTerms;
use crate::store::inbox::tests::*;
use crate::store::inbox::{Did, OWN};

fn deadline(job: &Job) -> Option<Instant> {
    match job {
        Job::Send(_, _, begin_before) => *begin_before,
        _ => panic!("the job is no message"),
    }
}

/// `Planner::finish` applies such a cancellation first, when it records the attempt.
#[test]
fn a_cancellation_that_arrived_during_the_last_attempt_prevents_the_next() {
    let rig = Rig::new(HTTP);
    let id = rig.store(|turn| {
        let id = queue(turn, message("a"))?;
        turn.claim(id)?;
        turn.cancel(&record(turn, id)?, None, &operator(Did::Cancel))?;
        finish(turn, id, Status::Pending)?;
        Ok(id)
    });
    assert_eq!(rig.state(id), "d PENDING");

    assert!(rig.jobs().is_empty());
    assert_eq!(rig.state(id), "d CANCELLED");
}

#[test]
fn a_copy_is_not_retried_once_its_original_has_arrived() {
    let rig = Rig::new(HTTP);
    let copy = rig.store(|turn| {
        let original = requested(turn, message("a"), Status::Failed)?;
        turn.resend(
            original,
            &CopyTerms::default(),
            &operator(Did::Resend),
            None,
        )?
        .unwrap();
        turn.last_row()
    });

    // A copy that waits is cancelled with the report, but this one is in flight.
    let job = rig.claim();
    rig.store(|turn| receive(turn, "d", report("a", Progress::Delivered)));
    rig.finish(
        job,
        not_sent(NotSentKind::Refused, "VENDOR_BUSY: try later"),
    );
    rig.skip(Duration::from_secs(3_600));

    assert!(rig.jobs().is_empty());
    assert_eq!(rig.state(copy), "d CANCELLED");
}

#[test]
fn a_retry_in_doubt_must_begin_within_the_idempotency_window() {
    let rig = Rig::new(&format!(
        "{HTTP}idempotency_header = 'Key'\nidempotency_window = '60s'"
    ));
    let window_end = clock::mono() + Duration::from_secs(60);
    rig.store(|turn| queue(turn, message("a")));

    let first = rig.claim();
    assert_eq!(deadline(&first), None);
    rig.finish(first, unknown("TIMEOUT: no response"));

    rig.skip(Duration::from_secs(45));
    assert_eq!(deadline(&rig.claim()), Some(window_end));
}

#[test]
fn a_request_must_begin_before_the_lease_ends() {
    let rig = Rig::new(HTTP);
    let until = clock::mono() + Duration::from_secs(10);
    let lease = SourcePermission {
        source: OWN.into(),
        until,
        agents: 1,
    };
    rig.handle.send(Event::Permission(lease));

    rig.store(|turn| queue(turn, message("a")));
    assert_eq!(deadline(&rig.claim()), Some(until));
}
