//! A message, the permission to send it, and the outcome of a request.
//!
//! Two types here carry the promise that a message is sent at most once. Only the code that has
//! established the fact behind one may call its constructor.
//!
//! # Invariants
//!
//! - **Every request has a SENDING row on disk.** An adapter needs a `Sending` value, which the
//!   dispatcher creates only after the commit.
//! - **An unknown outcome is not retried.** `Outcome::NotSent`, which requeues a message, needs a
//!   `NotSentProof`. The exception is a vendor that deduplicates requests
//!   (`src/policy/idempotency.rs`).

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use crate::base::named::named_enum;
use crate::model::reason::ReasonCode;
use crate::model::transcript::TranscriptSlot;

/// A message's permanent id, sent to the vendor as a reference. By default `ow-`, milliseconds and
/// 64 random bits in hex: 30 bytes.
#[derive(Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct MessageId(Arc<str>);

/// The name of a `[[destination]]`.
#[derive(Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct DestinationName(Arc<str>);

macro_rules! text_newtype {
    ($name:ident) => {
        impl $name {
            /// Wraps the text without validation.
            pub fn new(text: impl AsRef<str>) -> Self {
                Self(Arc::from(text.as_ref()))
            }

            /// The text.
            pub fn as_str(&self) -> &str {
                &self.0
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&self.0)
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&self.0)
            }
        }

        impl rusqlite::ToSql for $name {
            fn to_sql(&self, place: rusqlite::types::Assign) -> rusqlite::Result<()> {
                place.assign_transient_text(self.as_str())
            }
        }

        impl rusqlite::types::FromSql for $name {
            fn column_result(
                value: rusqlite::types::ValueRef<'_>,
            ) -> rusqlite::types::FromSqlResult<Self> {
                value.as_str().map(Self::new)
            }
        }
    };
}
text_newtype!(MessageId);
text_newtype!(DestinationName);

named_enum! {
    /// Message class: decides the hours in which a message may be sent. The spelling is that of the
    /// `class` column and of the settings.
    #[derive(Hash)]
    Class {
        /// May be sent at any hour.
        Transactional = "TRANSACTIONAL",
        /// May be sent only within the sending hours.
        Advertising = "ADVERTISING",
    }
}

/// The content of one outbox row. `Debug` omits recipient and payload, to keep phone numbers out of
/// logs.
#[derive(Clone)]
pub struct Message {
    /// The unique reference sent to the vendor.
    pub message_id: MessageId,
    /// Identifies the event, for deduplication.
    pub dedup_key: String,
    /// The event type, such as `GRADE_RENEWAL`. Routes match on it.
    pub kind: String,
    /// Decides the sending hours.
    pub class: Class,
    /// The destination after routing.
    pub destination: DestinationName,
    /// A phone number, or another address that the destination accepts.
    pub recipient: String,
    /// The content as JSON text.
    pub payload: String,
    /// Messages with the same key are sent one at a time, in order.
    pub ordering_key: Option<String>,
    /// 0 (most urgent) to 9.
    pub priority: u8,
    /// The scheduled time, or else the creation time, in UTC milliseconds.
    pub not_before_ms: i64,
    /// Deadline, UTC milliseconds.
    pub expires_at_ms: Option<i64>,
    /// When the row was written, UTC milliseconds.
    pub created_at_ms: i64,
    /// W3C trace context, passed to the vendor and the logs.
    pub traceparent: Option<String>,
}

impl Message {
    /// The *meant time*: the later of the message's insertion and its send time. Quiet hours,
    /// `max_age` and the limits count from it. SQL uses `max(created_at_ms, not_before_ms)`.
    pub(crate) fn meant_ms(&self) -> i64 {
        self.created_at_ms.max(self.not_before_ms)
    }

    /// The trace context, if it is valid W3C version 00. Applications can store any text, so an
    /// invalid value is ignored.
    pub fn trace_context(&self) -> Option<&str> {
        let text = self.traceparent.as_deref()?;
        let mut parts = text.split('-');
        let mut hex = |digits: usize| {
            parts.next().filter(|part| {
                part.len() == digits
                    && part
                        .bytes()
                        .all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
            })
        };

        let version = hex(2)?;
        let trace = hex(32)?;
        let parent = hex(16)?;
        let _flags = hex(2)?;

        let is_zero = |id: &str| id.bytes().all(|byte| byte == b'0');
        let is_valid =
            version == "00" && !is_zero(trace) && !is_zero(parent) && parts.next().is_none();
        is_valid.then_some(text)
    }

    /// A small message with this id and key.
    #[cfg(debug_assertions)]
    pub fn for_tests(id: &str) -> Self {
        Self {
            message_id: MessageId::new(id),
            dedup_key: id.into(),
            kind: "K".into(),
            class: Class::Transactional,
            destination: DestinationName::new("d"),
            recipient: "01000000001".into(),
            payload: "{}".into(),
            ordering_key: None,
            priority: 5,
            not_before_ms: 0,
            expires_at_ms: None,
            created_at_ms: 0,
            traceparent: None,
        }
    }

    /// A log suffix with the trace context, or an empty string.
    pub fn traced(&self) -> String {
        self.trace_context()
            .map(|trace| format!(" traceparent={trace}"))
            .unwrap_or_default()
    }
}

impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Message")
            .field("message_id", &self.message_id)
            .field("kind", &self.kind)
            .field("destination", &self.destination)
            .finish_non_exhaustive()
    }
}

/// Why a message was *certainly* not sent, which determines what happens next.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NotSentKind {
    /// DNS, TCP, TLS or the proxy failed. Closes the destination; does not count as an attempt.
    Unreachable,
    /// Rate-limited. The destination waits at least this long; does not count as an attempt.
    Throttled {
        /// The time that the vendor has asked for.
        wait: Option<Duration>,
        /// Whether the vendor has in fact denied a token that is now renewed. That is a refusal,
        /// but no account trouble.
        is_denial: bool,
    },
    /// The account is refused (password, IP allowlist, suspension). Closes the destination with an
    /// alert; does not count as an attempt.
    Denied,
    /// The message must wait, or the deadline for starting the request passed while connecting. The
    /// policies are checked again.
    Postponed,
    /// Blocked by an opt-out or by `allowed_recipients`: SKIPPED.
    NotAllowed,
    /// It can no longer be sent before its deadline, or within its sending hours: EXPIRED.
    Expired,
    /// A temporary refusal. Counts as an attempt; the message is retried, and finally PARKED.
    Refused,
}

impl NotSentKind {
    /// Throttling that is no denial.
    pub const fn throttled(wait: Option<Duration>) -> Self {
        Self::Throttled {
            wait,
            is_denial: false,
        }
    }
}

/// The outcome of one request. `Unknown` must never be treated as one of the others.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// Accepted by the vendor: SENT.
    Accepted {
        /// The vendor's code (or the HTTP status).
        code: String,
        /// The vendor's id for the message.
        vendor_ref: Option<String>,
    },
    /// Permanently rejected: FAILED.
    Rejected {
        /// The vendor's code (or the HTTP status).
        code: String,
        /// The code's meaning, never the vendor's free text (which may repeat a number).
        reason: String,
        /// Whether it probably comes from a proxy, and so concerns the destination, not the message.
        is_from_proxy: bool,
    },
    /// Provably not sent: the claim is released.
    NotSent {
        /// What happens next.
        kind: NotSentKind,
        /// The vendor's code or the HTTP status, if any.
        code: Option<String>,
        /// Shown to operators.
        reason: String,
        /// The evidence.
        proof: NotSentProof,
    },
    /// May have been sent: ERROR, unless the vendor deduplicates retries.
    Unknown {
        /// The vendor's code or the HTTP status, if any.
        code: Option<String>,
        /// Shown to operators.
        reason: String,
    },
}

/// Proof that a message was not sent: the HTTP client wrote no bytes, the vendor returned a
/// documented refusal, or the worker stopped before the request. No other code may create
/// one, so that no message is retried on a guess.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NotSentProof {
    _private: (),
}

impl NotSentProof {
    /// The proof from the HTTP client or a vendor's refusal. Only `adapters` and `net::client` may
    /// call this.
    pub(crate) fn vendor_only() -> Self {
        Self { _private: () }
    }

    /// A proof for a scripted vendor (debug builds).
    #[cfg(debug_assertions)]
    pub fn for_tests() -> Self {
        Self { _private: () }
    }

    /// The proof that no request was started. Only the worker may call this, before it calls
    /// `Vendor::send`.
    pub(crate) fn before_the_request() -> Self {
        Self { _private: () }
    }
}

/// Permission to make one request for one message, whose SENDING row is on disk. Dropping it
/// without [`Sending::finish`], as in a panic, reports an unknown outcome.
pub struct Sending {
    message_id: MessageId,
    /// The dispatcher checked the message's times relative to its arrival, so it may be sent while
    /// the clock is untrusted.
    pub(crate) is_timed_by_arrival: bool,
    /// The time from which its age counts. `None` stands for its meant time.
    pub(crate) age_from_ms: Option<i64>,
    /// The state of the opt-out list against which the dispatcher checked the message.
    pub(crate) cleared_at: Option<LogPosition>,
    /// How often jobs had added refusals by then.
    pub(crate) refusal_changes: u64,
    /// The message's deadline or the end of its sending hours, for vendors that can limit the time
    /// in their queue.
    pub(crate) deliver_before: Option<std::time::Instant>,
    /// Set if `check --reveal` waits to see the request and its response.
    pub(crate) transcript: Option<TranscriptSlot>,
    report: Option<Box<dyn FnOnce(Finished) + Send>>,
}

/// The result of a [`Sending`].
#[derive(Clone, Debug)]
pub struct Finished {
    /// When the request began, UTC milliseconds.
    pub started_at_ms: i64,
    /// The adapter's reply.
    pub reply: Reply,
}

/// An entry of `suppress_log`. Identifies one state of the opt-out list, even across copies of
/// `outbox.db`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct LogPosition {
    pub seq: i64,
    pub token: i64,
}

impl Sending {
    /// Creates the permission. Only the dispatcher may call this, after its commit.
    pub(crate) fn committed(
        message_id: MessageId,
        report: impl FnOnce(Finished) + Send + 'static,
    ) -> Self {
        Self {
            message_id,
            is_timed_by_arrival: false,
            age_from_ms: None,
            cleared_at: None,
            refusal_changes: 0,
            deliver_before: None,
            transcript: None,
            report: Some(Box::new(report)),
        }
    }

    /// A permission that reports to nobody, for adapters' tests.
    #[cfg(debug_assertions)]
    pub fn for_tests(message_id: MessageId) -> Self {
        Self {
            message_id,
            is_timed_by_arrival: false,
            age_from_ms: None,
            cleared_at: None,
            refusal_changes: 0,
            deliver_before: None,
            transcript: None,
            report: None,
        }
    }

    /// The message that may be sent.
    pub fn message_id(&self) -> &MessageId {
        &self.message_id
    }

    /// Reports the result to the dispatcher.
    pub fn finish(mut self, finished: Finished) {
        if let Some(report) = self.report.take() {
            report(finished);
        }
    }
}

impl Drop for Sending {
    fn drop(&mut self) {
        if let Some(report) = self.report.take() {
            let reason =
                ReasonCode::Internal.with("the worker crashed; the message may have been sent");
            let reply = Reply::without_answer(Outcome::Unknown { code: None, reason });
            report(Finished {
                started_at_ms: crate::base::clock::wall_ms(),
                reply,
            });
        }
    }
}

/// The durations of a request's phases.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Timing {
    /// DNS, TCP and TLS; zero on a reused connection.
    pub connecting: Duration,
    /// From the first request byte to the end of the response.
    pub answering: Duration,
}

/// An adapter's result for one request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Reply {
    /// The classified result.
    pub outcome: Outcome,
    /// The HTTP status code, if one was received.
    pub http_status: Option<u16>,
    /// How long the request took.
    pub timing: Timing,
    /// The vendor asks the whole destination to slow down (`RateLimit-*` with nothing remaining,
    /// `Retry-After`).
    pub pause: Option<Duration>,
}

impl Reply {
    /// A reply without an HTTP response.
    pub fn without_answer(outcome: Outcome) -> Self {
        Self {
            outcome,
            http_status: None,
            timing: Timing::default(),
            pause: None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_trace_context_passes_for_one() {
        let good = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
        for (text, passes) in [
            (good, true),
            (&good.replace("00-4b", "01-4b")[..], false),
            (&good.to_uppercase()[..], false),
            (&format!("{good}-00")[..], false),
            (
                "00-00000000000000000000000000000000-00f067aa0ba902b7-01",
                false,
            ),
            (
                "00-4bf92f3577b34da6a3ce929d0e0e4736-0000000000000000-01",
                false,
            ),
            ("01012345678", false),
            ("a\nalert cause=ERROR", false),
            ("", false),
        ] {
            let message = Message {
                traceparent: Some(text.to_owned()),
                ..Message::for_tests("ow-1")
            };
            assert_eq!(message.trace_context(), passes.then_some(text), "{text}");
        }
    }
}
