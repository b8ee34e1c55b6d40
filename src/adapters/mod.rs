//! One adapter per vendor: it encodes a message, makes one request and classifies the response. The
//! dispatcher decides on retries.
//!
//! An adapter is a folder here and a line in `registry.rs`. `contract.rs` defines what it provides,
//! and its part in sending at most once. Other code asks a destination for its `Capabilities`,
//! never for its type.
//!
//! This file has the trait [`Vendor`], through which a worker sends, and the helpers with which
//! every adapter turns an HTTP exchange into an outcome.
//!
//! # Adding an adapter
//!
//! A vendor needs an adapter only if its reports must be polled, or if the rules of an HTTP
//! destination (`docs/administrators/http.md`) cannot read its responses.
//!
//! 1. Create a folder here, after the example of `solapi/`. `contract.rs` documents the traits, and
//!    `rest/` has shared parts.
//! 2. Declare the module, add its line to `registry.rs`, and list its keys in
//!    `docs/reference/settings.md`.
//! 3. Add the protocol to `crates/sandbox/src/protocol/`, and the vendor to `mod.rs` and
//!    `conformance/adapters.rs` in `tests/vendors/adapters/`.
//! 4. Explain each of its `VENDOR_REJECTED` codes in `src/wording/rejections.rs`, and add its table
//!    of codes to the test there.
//!
//! A listed refusal or failure allows another send, so list a code only if the vendor documents it.
//! Never make a report from the record of a refused request: any report means that the vendor has
//! the message.

pub(crate) mod bizppurio;
mod capabilities;
pub(crate) mod code_tables;
pub(crate) mod contract;
mod destination;
mod destination_type;
pub(crate) mod http;
mod link;
mod nhn;
pub(crate) mod registry;
mod report_settings;
mod rest;
pub(crate) mod running;
mod solapi;
pub(crate) mod token;
mod twilio;

use std::fmt::Display;
use std::sync::Arc;
use std::time::{Duration, Instant};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;

use self::bizppurio::Sized;
pub(crate) use self::capabilities::{Capabilities, FollowUp, Idempotency, NeutralChannels};
pub use self::destination::DestinationSettings;
pub(crate) use self::nhn::falls_back_after;
pub(crate) use self::report_settings::Reports;
use crate::base::json;
use crate::base::text::euckr;
use crate::model::message::{Message, NotSentKind, NotSentProof, Outcome, Reply, Sending, Timing};
use crate::model::reason::ReasonCode;
use crate::net::client::{Answer, Exchange};
use crate::net::pace;

/// What a probe says if the vendor has accepted credentials that cannot reach a phone.
pub(crate) const TEST_CREDENTIALS: &str = "the vendor accepted test credentials, which cannot send real messages or read reports, messages or the balance";

/// Maximum length of a vendor's id or code.
const SHORT_TEXT_CHARS_MAX: usize = 200;

/// An encoded request, ready to be sent.
pub struct Prepared {
    /// The body.
    pub body: Vec<u8>,
    /// Headers that depend on the message.
    pub headers: Vec<(String, String)>,
    /// Deadline for writing the request's first byte.
    pub begin_before: Option<Instant>,
}

/// The result of validating a sendable message.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Fit {
    /// The normalized recipient, if it differs from the input.
    pub recipient: Option<String>,
    /// The sizes of length-limited texts, as the vendor counts them.
    pub sizes: Vec<Sized>,
}

/// Why a message is invalid for its vendor.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{reason}")]
pub struct Unfit {
    /// The explanation for operators. It may name fields and sizes, but never a recipient or
    /// message text.
    pub reason: String,
}

impl From<crate::model::content::ContentError> for Unfit {
    fn from(error: crate::model::content::ContentError) -> Self {
        Self::new(error.reason)
    }
}

impl Unfit {
    /// Wraps a reason.
    pub fn new(reason: impl Into<String>) -> Self {
        Self {
            reason: reason.into(),
        }
    }

    fn payload(detail: impl Display) -> Self {
        Self::new(ReasonCode::InvalidPayload.with(detail))
    }

    fn missing_field(detail: impl Display) -> Self {
        Self::new(ReasonCode::MissingField.with(detail))
    }

    fn recipient(detail: String) -> Self {
        Self::new(ReasonCode::InvalidRecipient.with(detail))
    }

    fn not_json(error: serde_json::Error) -> Self {
        let place = json::place(&error);
        Self::new(ReasonCode::InvalidJson.with(format_args!("payload is not JSON: {place}")))
    }
}

/// Refuses a part of a message that is longer than `allowed`.
fn check_length(
    what: impl Display,
    length: usize,
    unit: &str,
    allowed: usize,
) -> Result<(), Unfit> {
    if length > allowed {
        let detail = format!("{what} has {length} {unit}; the limit is {allowed}");
        return Err(Unfit::new(ReasonCode::TooLong.with(detail)));
    }
    Ok(())
}

/// The adapter of a destination.
pub trait Vendor: Send + Sync {
    /// Encodes a message. Uses no clock and no network.
    fn prepare(&self, message: &Message) -> Result<Prepared, Unfit>;

    /// Logs in if necessary. No message is involved, so every failure is [`Outcome::NotSent`].
    fn ready(&self) -> Result<(), Box<Reply>> {
        Ok(())
    }

    /// Whether messages can be sent without logging in first.
    fn is_ready(&self) -> bool {
        true
    }

    /// Announces a request that a stale token must not spoil: a circuit breaker's trial, or a
    /// message's last quick retry. An adapter that wants a new login first stops being ready.
    fn distrust_token(&self) {}

    /// Sends a message, with one request at most. Never retries, and follows no redirect.
    ///
    /// `sending` proves that the message's SENDING row is on disk. Whatever does not prove an
    /// acceptance or a refusal must be reported as [`Outcome::Unknown`].
    fn send(&self, sending: &Sending, message: &Message, prepared: &Prepared) -> Reply;

    /// Whether the vendor is configured to deduplicate by message id. Only then is an unknown
    /// outcome retried.
    fn deduplicates(&self) -> bool {
        false
    }

    /// Tests the connection and any login without sending a message. Both results are texts for the
    /// operator.
    fn probe(&self) -> Result<String, String>;
}

/// A failure to fetch or confirm reports. No report is lost.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NoReports {
    /// The explanation for operators. It contains no secret.
    pub reason: String,
    /// The backoff that the vendor requested.
    pub wait: Option<Duration>,
}

/// Builds the adapter of a destination. Opens no connection. Fails if the CA file or the proxy
/// cannot be used.
pub(crate) fn build(settings: &DestinationSettings) -> Result<Arc<dyn contract::Queries>, String> {
    settings.adapter().build(settings)
}

/// The response to a query, if a complete one has arrived.
fn answer_of(exchange: Exchange) -> Result<Answer, NoReports> {
    match exchange {
        Exchange::Answered(answer) => Ok(answer),
        Exchange::NotSent { reason, .. } | Exchange::Unknown { reason, .. } => {
            Err(NoReports { reason, wait: None })
        }
    }
}

/// Turns an HTTP exchange into a reply. The client's *not sent* and *unknown* are kept as they are:
/// the adapter's `read` classifies only a complete response.
fn reply(exchange: Exchange, timing: Timing, read: impl FnOnce(&Answer) -> Outcome) -> Reply {
    match exchange {
        Exchange::NotSent {
            reason,
            proof,
            too_late,
        } => {
            let kind = if too_late {
                NotSentKind::Postponed
            } else {
                NotSentKind::Unreachable
            };
            Reply {
                outcome: Outcome::NotSent {
                    kind,
                    code: None,
                    reason,
                    proof,
                },
                http_status: None,
                timing,
                pause: None,
            }
        }
        Exchange::Unknown { status, reason } => Reply {
            outcome: Outcome::Unknown {
                code: status.map(|status| status.to_string()),
                reason,
            },
            http_status: status,
            timing,
            pause: None,
        },
        Exchange::Answered(answer) => {
            let outcome = read(&answer);
            let pause = match &outcome {
                // Here `Retry-After` says when to ask for the result of this one message.
                Outcome::Accepted { .. } if (200..300).contains(&answer.status) => {
                    pace::quota_pause(&answer)
                }
                _ => throttled_wait(&outcome).or_else(|| pace::pause(&answer)),
            };
            Reply {
                outcome,
                http_status: Some(answer.status),
                timing,
                pause,
            }
        }
    }
}

/// Declares that a message was not sent, which allows a retry. This is the only place where an
/// adapter creates a `NotSentProof`. The caller must have a documented refusal, or must have made
/// no request with the message.
fn not_sent(kind: NotSentKind, code: Option<String>, reason: String) -> Outcome {
    Outcome::NotSent {
        kind,
        code,
        reason,
        proof: NotSentProof::vendor_only(),
    }
}

/// Whether the vendor has refused the account, rather than one message.
fn is_denial(outcome: &Outcome) -> bool {
    matches!(
        outcome,
        Outcome::NotSent {
            kind: NotSentKind::Denied,
            ..
        }
    )
}

/// The wait that a rate-limited request was told to keep.
fn throttled_wait(outcome: &Outcome) -> Option<Duration> {
    match outcome {
        Outcome::NotSent {
            kind: NotSentKind::Throttled { wait, .. },
            ..
        } => *wait,
        _ => None,
    }
}

/// The value of `Authorization` for a user and a password.
fn basic_auth(user: &str, password: &str) -> String {
    format!("Basic {}", STANDARD.encode(format!("{user}:{password}")))
}

/// Reads a vendor's code or id: a short string or number without control characters.
fn short_text(value: &Value) -> Option<String> {
    let text = match value {
        Value::String(text) => text.trim().to_owned(),
        Value::Number(number) => number.to_string(),
        _ => return None,
    };

    let fits = !text.is_empty()
        && text.chars().count() <= SHORT_TEXT_CHARS_MAX
        && !text.contains(char::is_control);
    fits.then_some(text)
}

/// Panics unless `sending` is the permission for this message. A mismatch is a bug, and the panic
/// is reported as an unknown outcome.
fn must_be_claimed(sending: &Sending, message: &Message) {
    assert_eq!(
        sending.message_id(),
        &message.message_id,
        "the claim is for another message"
    );
}

/// The outcome if a built-in vendor's response is a redirect. That proves nothing, whatever its body
/// says, because a gateway may send first and redirect then.
fn redirected(answer: &Answer) -> Option<Outcome> {
    let status = answer.status;
    (300..400).contains(&status).then(|| Outcome::Unknown {
        code: Some(status.to_string()),
        reason: ReasonCode::UnclearResponse.with(format_args!(
            "status {status}: redirected, not followed; check `url`"
        )),
    })
}

/// The reason code of a refusal for which only the HTTP status is known.
fn refusal_code(status: u16) -> ReasonCode {
    match status {
        307 | 308 => ReasonCode::Misconfigured,
        401 | 403 => ReasonCode::AccessDenied,
        429 | 503 => ReasonCode::VendorBusy,
        _ => ReasonCode::VendorRefused,
    }
}
