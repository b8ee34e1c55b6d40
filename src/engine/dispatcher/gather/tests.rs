use std::time::Instant;

use super::*;
use crate::engine::dispatcher::FinishedRequest;
use crate::model::message::{Finished, Reply};
use crate::store::inbox::tests::accepted;

fn response_after(ms: u64) -> Event {
    let mut reply = Reply::without_answer(accepted(None));
    reply.timing.answering = Duration::from_millis(ms);

    Event::Finished(FinishedRequest {
        destination: 0,
        id: 1,
        kind: "K".into(),
        began: Instant::now(),
        attempt: 1,
        finished: Finished {
            started_at_ms: 0,
            reply,
        },
    })
}

#[test]
fn only_a_vendor_that_is_faster_than_a_turn_is_awaited() {
    for (response_ms, turn_ms, expected_ms) in [
        (None, 2, None),
        (Some(1), 2, Some(2)),
        (Some(3), 2, None),
        (Some(1), 5_000, Some(10)),
        (Some(50), 5_000, None),
    ] {
        let events = Vec::from_iter(response_ms.map(response_after));
        let gathering = Gathering::after(&events, Duration::from_millis(turn_ms));

        let timeout_ms = gathering.map(|(gathering, _)| gathering.timeout.as_millis());
        assert_eq!(timeout_ms, expected_ms, "{response_ms:?}, {turn_ms}");
    }
}

#[test]
fn a_request_that_hangs_does_not_stop_the_next_turn() {
    let (gathering, _in_flight) = Gathering::after(&[response_after(0)], WAIT_MAX).unwrap();
    gathering.wait();
}
