//! Maps a request's outcome to the message's next status.
//!
//! | Outcome | Next status |
//! |---|---|
//! | The vendor accepted it | SENT |
//! | The vendor rejected it for good | FAILED |
//! | Not sent: the vendor refused it for now | PENDING again, and PARKED after the last attempt |
//! | Not sent: the destination is at fault | PENDING again, without using up an attempt |
//! | Not sent: the worker's final check stopped it | SKIPPED, EXPIRED, or PENDING again |
//! | Unknown | ERROR |
//!
//! `Turn::finish` can overrule this: a report wins, and a message in doubt ends only as SENT or
//! ERROR.
//!
//! # Invariant
//!
//! **An unknown outcome is not retried.** `Outcome::NotSent` cannot be built without a
//! `NotSentProof`. The one exception is a vendor that deduplicates requests: the message is then
//! recorded as in doubt, and retried only within that vendor's window.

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

/// What to do about an unknown outcome.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum OnUnknown {
    /// Leave the message to a report, a lookup or a person.
    Error,
    /// Retry the message, which is safe because the vendor deduplicates requests.
    Retry,
    /// Like `Retry`, but uses up no attempt, because the destination's breaker has tripped.
    FreeRetry,
}

pub(super) fn next_status(
    outcome: &Outcome,
    on_unknown: OnUnknown,
    attempt: u32,
    retry: &RetrySettings,
    now_ms: i64,
) -> NextStatus {
    let spent_attempt = |status, due_ms| NextStatus {
        status,
        due_ms: Some(due_ms),
        counts: true,
    };
    let free_attempt = |status, due_ms| NextStatus {
        status,
        due_ms,
        counts: false,
    };
    let retry_or_park = || match retry::pause(retry, attempt) {
        Some(pause) => spent_attempt(Status::Pending, now_ms + clock::ms(pause)),
        None => spent_attempt(Status::Parked, now_ms),
    };
    let keep_its_place = free_attempt(Status::Pending, None);

    match outcome {
        Outcome::Accepted { .. } => spent_attempt(Status::Sent, now_ms),
        Outcome::Rejected { .. } => spent_attempt(Status::Failed, now_ms),
        Outcome::Unknown { .. } => match on_unknown {
            OnUnknown::Error => spent_attempt(Status::Error, now_ms),
            OnUnknown::Retry => retry_or_park(),
            OnUnknown::FreeRetry => keep_its_place,
        },
        Outcome::NotSent { kind, .. } => match kind {
            NotSentKind::Refused => retry_or_park(),
            NotSentKind::NotAllowed => free_attempt(Status::Skipped, Some(now_ms)),
            NotSentKind::Expired => free_attempt(Status::Expired, Some(now_ms)),
            NotSentKind::Postponed => free_attempt(Status::Pending, Some(now_ms + POSTPONED_MS)),
            // The destination is at fault, so no attempt is used up.
            NotSentKind::Unreachable | NotSentKind::Throttled { .. } | NotSentKind::Denied => {
                keep_its_place
            }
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
            kind: NotSentKind::Refused
                | NotSentKind::Denied
                | NotSentKind::Throttled {
                    is_denial: true,
                    ..
                },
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
            (&unknown, OnUnknown::Error, 1, Status::Error, 0, true),
            (&unknown, OnUnknown::Retry, 1, Status::Pending, 1, true),
            (&unknown, OnUnknown::Retry, 6, Status::Parked, 0, true),
            // An outage parks nothing, however long it lasts.
            (
                &unknown,
                OnUnknown::FreeRetry,
                100,
                Status::Pending,
                0,
                false,
            ),
            (
                &not_sent(NotSentKind::Unreachable),
                OnUnknown::Error,
                100,
                Status::Pending,
                0,
                false,
            ),
            (
                &not_sent(NotSentKind::throttled(None)),
                OnUnknown::Error,
                100,
                Status::Pending,
                0,
                false,
            ),
            (
                &not_sent(NotSentKind::Denied),
                OnUnknown::Error,
                100,
                Status::Pending,
                0,
                false,
            ),
            (
                &not_sent(NotSentKind::Refused),
                OnUnknown::Error,
                3,
                Status::Pending,
                600,
                true,
            ),
            (
                &not_sent(NotSentKind::Refused),
                OnUnknown::Error,
                6,
                Status::Parked,
                0,
                true,
            ),
            (
                &not_sent(NotSentKind::Postponed),
                OnUnknown::Error,
                100,
                Status::Pending,
                1,
                false,
            ),
            (
                &not_sent(NotSentKind::NotAllowed),
                OnUnknown::Error,
                1,
                Status::Skipped,
                0,
                false,
            ),
            (
                &not_sent(NotSentKind::Expired),
                OnUnknown::Error,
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
