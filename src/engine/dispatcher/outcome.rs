//! Maps a request's outcome to the message's next status.

use std::time::Duration;

use crate::base::clock;
use crate::config::RetrySettings;
use crate::model::lifecycle::Status;
use crate::model::message::{NotSentKind, Outcome};
use crate::policy::idempotency::NoRetry;
use crate::policy::retry;
use crate::store::inbox::NextStatus;

/// Retry delay for a message that the worker's final check has postponed.
const POSTPONED_MS: i64 = 1_000;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Unknown {
    Error,
    /// Retry the message, which is safe because the vendor deduplicates requests.
    Retry,
    /// Like `Retry`, but uses up no attempt, because the destination's breaker has tripped.
    FreeRetry,
}

pub(super) fn next_status(
    outcome: &Outcome,
    unknown: Unknown,
    attempt: u32,
    retry: &RetrySettings,
    now_ms: i64,
) -> NextStatus {
    let next = |status, due_ms, counts| NextStatus {
        status,
        due_ms: Some(due_ms),
        counts,
    };
    let keeps_its_place = NextStatus {
        status: Status::Pending,
        due_ms: None,
        counts: false,
    };
    match outcome {
        Outcome::Accepted { .. } => next(Status::Sent, now_ms, true),
        Outcome::Rejected { .. } => next(Status::Failed, now_ms, true),
        Outcome::Unknown { .. } if unknown == Unknown::Error => next(Status::Error, now_ms, true),
        Outcome::Unknown { .. } if unknown == Unknown::FreeRetry => keeps_its_place,
        Outcome::Unknown { .. }
        | Outcome::NotSent {
            kind: NotSentKind::Refused,
            ..
        } => match retry::pause(retry, attempt) {
            Some(pause) => next(Status::Pending, now_ms + clock::ms(pause), true),
            None => next(Status::Parked, now_ms, true),
        },
        Outcome::NotSent { kind, .. } => match kind {
            NotSentKind::NotAllowed => next(Status::Skipped, now_ms, false),
            NotSentKind::Expired => next(Status::Expired, now_ms, false),
            NotSentKind::Postponed => next(Status::Pending, now_ms + POSTPONED_MS, false),
            // The destination is at fault, so no attempt is used up.
            NotSentKind::Unreachable
            | NotSentKind::Throttled(_)
            | NotSentKind::Denied
            | NotSentKind::Refused => keeps_its_place,
        },
    }
}

/// Schedules the retry of a message in doubt within its idempotency window, the time for which the
/// vendor deduplicates the request. Returns ERROR if no retry is safe, or if the vendor refused the
/// latest request.
pub(super) fn within_window(
    retry: NextStatus,
    outcome: &Outcome,
    window: Result<Duration, NoRetry>,
    now_ms: i64,
) -> NextStatus {
    let is_refusal = matches!(
        outcome,
        Outcome::NotSent {
            kind: NotSentKind::Refused | NotSentKind::Denied,
            ..
        }
    );
    match window {
        Ok(left) if !is_refusal => {
            let latest_ms = now_ms + clock::ms(left / 2);
            NextStatus {
                due_ms: retry.due_ms.map(|due_ms| due_ms.min(latest_ms)),
                ..retry
            }
        }
        _ => NextStatus {
            status: Status::Error,
            due_ms: Some(now_ms),
            counts: true,
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Settings;
    use crate::model::message::NotSentProof;

    #[test]
    fn what_an_outcome_means_for_the_message() {
        let settings: Settings =
            "[[destination]]\nname = 'd'\ntype = 'http'\nurl = 'https://d.example'"
                .parse()
                .expect("settings");
        let not_sent = |kind| Outcome::NotSent {
            kind,
            code: None,
            reason: String::new(),
            proof: NotSentProof::before_the_request(),
        };
        let unknown = Outcome::Unknown {
            code: None,
            reason: String::new(),
        };
        for (outcome, handling, attempt, status, wait_s, counts) in [
            (&unknown, Unknown::Error, 1, Status::Error, 0, true),
            (&unknown, Unknown::Retry, 1, Status::Pending, 1, true),
            (&unknown, Unknown::Retry, 6, Status::Parked, 0, true),
            // An outage parks nothing, however long it lasts.
            (&unknown, Unknown::FreeRetry, 100, Status::Pending, 0, false),
            (
                &not_sent(NotSentKind::Unreachable),
                Unknown::Error,
                100,
                Status::Pending,
                0,
                false,
            ),
            (
                &not_sent(NotSentKind::Throttled(None)),
                Unknown::Error,
                100,
                Status::Pending,
                0,
                false,
            ),
            (
                &not_sent(NotSentKind::Denied),
                Unknown::Error,
                100,
                Status::Pending,
                0,
                false,
            ),
            (
                &not_sent(NotSentKind::Refused),
                Unknown::Error,
                3,
                Status::Pending,
                600,
                true,
            ),
            (
                &not_sent(NotSentKind::Refused),
                Unknown::Error,
                6,
                Status::Parked,
                0,
                true,
            ),
            (
                &not_sent(NotSentKind::Postponed),
                Unknown::Error,
                100,
                Status::Pending,
                1,
                false,
            ),
            (
                &not_sent(NotSentKind::NotAllowed),
                Unknown::Error,
                1,
                Status::Skipped,
                0,
                false,
            ),
            (
                &not_sent(NotSentKind::Expired),
                Unknown::Error,
                1,
                Status::Expired,
                0,
                false,
            ),
        ] {
            // Without a delay, the message keeps its place in the queue.
            let due_ms = (status != Status::Pending || wait_s > 0).then_some(1_000 * wait_s);
            let expected = NextStatus {
                status,
                due_ms,
                counts,
            };
            assert_eq!(
                next_status(outcome, handling, attempt, &settings.retry, 0),
                expected,
                "{outcome:?} {attempt}"
            );
        }
    }
}
