//! The final check, for whatever changes between the claim and the request.

use super::*;
use crate::engine::dispatcher::tests::{HTTP, Rig};
use crate::model::message::Class;
use crate::store::inbox::tests::{message, queue, record};

/// Gives a job to a worker, and records its outcome. Returns the deadlines of the requests so far.
fn work(rig: &Rig, job: Job) -> Vec<Option<Instant>> {
    let worker = Worker {
        destination: 0,
        vendor: rig.vendor.clone(),
        jobs: crossbeam_channel::never(),
        dispatcher: rig.handle.clone(),
        policy: Arc::new(Policy::new(&rig.settings)),
        reports: Arc::new(Fetcher::new("d")),
    };

    worker.work(job);
    rig.turn();
    rig.vendor.requests.lock().expect("intact").clone()
}

fn reason_code(rig: &Rig, id: i64) -> ReasonCode {
    let reason = rig.store(|turn| record(turn, id)).reason;
    Reason::parse(&reason.expect("a reason")).code
}

#[test]
fn the_deadline_of_the_claim_reaches_the_adapter() {
    let rig = Rig::new(HTTP);
    let id = rig.store(|turn| queue(turn, message("a")));
    let Job::Send(sending, message, _) = rig.claim() else {
        panic!("the job is no message");
    };

    let deadline = Some(clock::mono() + Duration::from_secs(10));
    assert_eq!(
        work(&rig, Job::Send(sending, message, deadline)),
        [deadline]
    );
    assert_eq!(rig.state(id), "d SENT");
}

#[test]
fn an_opt_out_after_the_claim_prevents_the_request() {
    let rig = Rig::new(HTTP);
    let id = rig.store(|turn| queue(turn, message("a")));
    let job = rig.claim();

    rig.opt_out("", "");
    assert_eq!(work(&rig, job), []);
    assert_eq!(rig.state(id), "d SKIPPED");
}

#[test]
fn a_message_waits_while_the_opt_outs_cannot_be_read() {
    let rig = Rig::new(HTTP);
    let id = rig.store(|turn| queue(turn, message("a")));
    let job = rig.claim();

    std::fs::remove_file(rig.outbox_path()).expect("removed");
    assert_eq!(work(&rig, job), []);
    assert_eq!(rig.state(id), "d PENDING");
    assert_eq!(reason_code(&rig, id), ReasonCode::OptOuts);
}

#[test]
fn an_advertisement_waits_if_its_hours_end_after_the_claim() {
    let rig = Rig::new(HTTP);
    let advertisement = Message {
        class: Class::Advertising,
        ..message("a")
    };
    let id = rig.store(|turn| queue(turn, advertisement));
    let job = rig.claim();

    rig.skip(Duration::from_secs(9 * 3_600)); // until 21:00
    assert_eq!(work(&rig, job), []);
    assert_eq!(rig.state(id), "d PENDING");
    assert_eq!(reason_code(&rig, id), ReasonCode::Window);
}
