//! What the outcome of a request means for its message.

use std::time::Duration;

use crate::base::clock;
use crate::config::RetrySettings;
use crate::model::lifecycle::Status;
use crate::model::message::{NotSentKind, Outcome};
use crate::policy::idempotency::NoRetry;
use crate::policy::retry;
use crate::store::inbox::NextStatus;

/// A message whose request began too late, or whose rules could not be read, is tried again after this.
const POSTPONED_MS: i64 = 1_000;

/// What an unknown outcome means at a destination.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Unknown {
    /// Never sent again by itself.
    Error,
    /// The receiver really deduplicates.
    Again,
    /// The same, and no message gets a clear answer: then the message loses no attempt.
    AgainForFree,
}

/// What an outcome means for the message.
pub(super) fn next_status(
    outcome: &Outcome,
    unknown: Unknown,
    attempt: u32,
    retry: &RetrySettings,
    now_ms: i64,
) -> NextStatus {
    let next = |status, due_ms, counts| NextStatus { status, due_ms: Some(due_ms), counts };
    let keeps_its_place = NextStatus { status: Status::Pending, due_ms: None, counts: false };
    match outcome {
        Outcome::Accepted { .. } => next(Status::Sent, now_ms, true),
        Outcome::Rejected { .. } => next(Status::Failed, now_ms, true),
        Outcome::Unknown { .. } if unknown == Unknown::Error => next(Status::Error, now_ms, true),
        Outcome::Unknown { .. } if unknown == Unknown::AgainForFree => keeps_its_place,
        Outcome::Unknown { .. } | Outcome::NotSent { kind: NotSentKind::Refused, .. } => {
            match retry::pause(retry, attempt) {
                Some(pause) => next(Status::Pending, now_ms + clock::ms(pause), true),
                None => next(Status::Parked, now_ms, true),
            }
        }
        Outcome::NotSent { kind, .. } => match kind {
            NotSentKind::NotAllowed => next(Status::Skipped, now_ms, false),
            NotSentKind::Expired => next(Status::Expired, now_ms, false),
            NotSentKind::Postponed => next(Status::Pending, now_ms + POSTPONED_MS, false),
            // The destination's trouble, not the message's.
            NotSentKind::Unreachable
            | NotSentKind::Throttled(_)
            | NotSentKind::Denied
            | NotSentKind::Refused => keeps_its_place,
        },
    }
}

/// Fits the retry of a message in doubt into its idempotency window, or gives up.
pub(super) fn within_window(
    retry: NextStatus,
    outcome: &Outcome,
    window: Result<Duration, NoRetry>,
    now_ms: i64,
) -> NextStatus {
    let is_refusal =
        matches!(outcome, Outcome::NotSent { kind: NotSentKind::Refused | NotSentKind::Denied, .. });
    match window {
        Ok(left) if !is_refusal => {
            let latest_ms = now_ms + clock::ms(left / 2);
            NextStatus { due_ms: retry.due_ms.map(|due_ms| due_ms.min(latest_ms)), ..retry }
        }
        _ => NextStatus { status: Status::Error, due_ms: Some(now_ms), counts: true },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Settings;
    use crate::model::message::NotSentProof;

    #[test]
    fn what_an_outcome_means_for_the_message() {
        let settings: Settings = "[[destination]]\nname = 'd'\ntype = 'http'\nurl = 'https://d.example'"
            .parse()
            .expect("settings");
        let not_sent = |kind| Outcome::NotSent {
            kind,
            code: None,
            reason: String::new(),
            proof: NotSentProof::before_the_request(),
        };
        let unknown = Outcome::Unknown { code: None, reason: String::new() };
        for (outcome, told, attempt, status, wait_s, counts) in [
            (&unknown, Unknown::Error, 1, Status::Error, 0, true),
            (&unknown, Unknown::Again, 1, Status::Pending, 1, true),
            (&unknown, Unknown::Again, 6, Status::Parked, 0, true),
            // While nobody gets an answer, nothing is parked, however long it takes.
            (&unknown, Unknown::AgainForFree, 100, Status::Pending, 0, false),
            (&not_sent(NotSentKind::Unreachable), Unknown::Error, 100, Status::Pending, 0, false),
            (&not_sent(NotSentKind::Throttled(None)), Unknown::Error, 100, Status::Pending, 0, false),
            (&not_sent(NotSentKind::Denied), Unknown::Error, 100, Status::Pending, 0, false),
            (&not_sent(NotSentKind::Refused), Unknown::Error, 3, Status::Pending, 600, true),
            (&not_sent(NotSentKind::Refused), Unknown::Error, 6, Status::Parked, 0, true),
            (&not_sent(NotSentKind::Postponed), Unknown::Error, 100, Status::Pending, 1, false),
            (&not_sent(NotSentKind::NotAllowed), Unknown::Error, 1, Status::Skipped, 0, false),
            (&not_sent(NotSentKind::Expired), Unknown::Error, 1, Status::Expired, 0, false),
        ] {
            // Without a wait it keeps its place.
            let due_ms = (status != Status::Pending || wait_s > 0).then_some(1_000 * wait_s);
            let expected = NextStatus { status, due_ms, counts };
            assert_eq!(
                next_status(outcome, told, attempt, &settings.retry, 0),
                expected,
                "{outcome:?} {attempt}"
            );
        }
    }
}
