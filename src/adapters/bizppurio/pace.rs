//! Caps the waits that BizPpurio's responses ask for. The unit of its `RateLimit-Reset` is
//! uncertain: the manual says milliseconds, and shows `0.299`. So only `Retry-After` can ask for a
//! long wait.

use std::time::Duration;

use crate::net::client::Answer;
use crate::net::pace::{self, UNCERTAIN_MAX};

pub(super) fn wait_after_refusal(answer: &Answer) -> Option<Duration> {
    capped(answer, pace::wait_after_refusal(answer))
}

pub(super) fn pause(answer: &Answer) -> Option<Duration> {
    capped(answer, pace::pause(answer))
}

/// The longest wait that a response can ask for.
pub(super) fn limit(answer: &Answer) -> Duration {
    if answer.header("retry-after").is_some() {
        pace::PAUSE_MAX
    } else {
        UNCERTAIN_MAX
    }
}

fn capped(answer: &Answer, wait: Option<Duration>) -> Option<Duration> {
    wait.map(|wait| wait.min(limit(answer)))
}
