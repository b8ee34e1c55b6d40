//! Adapters: each speaks with one kind of vendor. It encodes a message, makes one request, and says what the answer means. What
//! follows from that is decided elsewhere.

pub mod bizppurio;
mod capabilities;
pub(crate) mod contract;
mod destination;
mod destination_type;
pub mod http;
mod nhn;
pub(crate) mod registry;
mod rest;
mod solapi;
pub mod token;
mod twilio;

use std::sync::Arc;
use std::time::Instant;

use serde_json::Value;

use self::bizppurio::Sized;
pub(crate) use self::capabilities::{Capabilities, FollowUp, Idempotency, NeutralChannels};
pub use self::destination::{DestinationSettings, Reports, VendorSettings};
use crate::base::text::euckr;
use crate::model::message::{Message, MessageId, NotSentKind, NotSentProof, Outcome, Reply, Sending, Timing};
use crate::model::reason::ReasonCode;
use crate::model::reports::{LookedUp, Report};
use crate::net::client::{self, Answer, Exchange};
use crate::net::pace;

/// Longer values of a vendor are no ids and no codes.
const SHORT_TEXT_CHARS_MAX: usize = 200;

/// A message as a request, ready to be sent.
pub struct Prepared {
    /// The body.
    pub body: Vec<u8>,
    /// Headers that depend on the message.
    pub headers: Vec<(String, String)>,
    /// The request's first byte leaves before this moment, or not at all.
    pub begin_before: Option<Instant>,
}

/// What was found out about a message that can be sent.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Fit {
    /// The recipient as it should be stored, where that differs from what was given.
    pub recipient: Option<String>,
    /// Texts with a limit, as the vendor counts them.
    pub sizes: Vec<Sized>,
}

/// Why a message could never be sent as it is.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{reason}")]
pub struct Unfit {
    /// For people. It may name fields and sizes, never a number or a text.
    pub reason: String,
}

impl From<crate::model::content::ContentError> for Unfit {
    fn from(error: crate::model::content::ContentError) -> Self {
        Self::new(error.reason)
    }
}

impl Unfit {
    /// For this reason.
    pub fn new(reason: impl Into<String>) -> Self {
        Self { reason: reason.into() }
    }

    /// The payload does not have the vendor's format.
    fn payload(detail: impl std::fmt::Display) -> Self {
        Self::new(ReasonCode::InvalidPayload.with(detail))
    }

    fn missing_field(detail: impl std::fmt::Display) -> Self {
        Self::new(ReasonCode::MissingField.with(detail))
    }

    fn recipient(detail: String) -> Self {
        Self::new(ReasonCode::InvalidRecipient.with(detail))
    }
}

/// The adapter of a destination.
pub trait Vendor: Send + Sync {
    /// Encodes a message. Uses no clock and no network.
    fn prepare(&self, message: &Message) -> Result<Prepared, Unfit>;

    /// Logs in, if that is necessary. It carries no message, so whatever goes wrong is [`Outcome::NotSent`].
    fn ready(&self) -> Result<(), Box<Reply>> {
        Ok(())
    }

    /// Whether messages can be sent without logging in first.
    fn is_ready(&self) -> bool {
        true
    }

    /// Sends a message, with one request at most. Never retries, and follows no redirect.
    fn send(&self, sending: &Sending, message: &Message, prepared: &Prepared) -> Reply;

    /// Whether the receiver drops repeats of a message id, as the settings say. Only then is a message with an unknown
    /// outcome sent again.
    fn deduplicates(&self) -> bool {
        false
    }

    /// Where the vendor keeps reports to be fetched, if it does.
    fn report_source(&self) -> Option<&dyn ReportSource> {
        None
    }

    /// Asks the vendor once what became of a message. None if it cannot be asked, or does not say so clearly.
    fn look_up(&self, _message_id: &MessageId) -> Option<LookedUp> {
        None
    }

    /// Connects, and logs in where there is a login, without a message. Both texts are for people.
    fn probe(&self) -> Result<String, String>;
}

/// Reports that wait at the vendor until we say that they are on our disk. They go to whoever asks first, so there is one
/// asker for each account.
pub trait ReportSource: Send + Sync {
    /// Names the account; holds no secret.
    fn account(&self) -> String;
    /// Fetches what waits, the oldest first. It comes again until it is confirmed.
    fn fetch(&self) -> Result<Fetched, NoReports>;
    /// Says that reports are stored.
    fn confirm(&self, receipts: &[String]) -> Result<(), NoReports>;
}

/// What the vendor had to report.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fetched {
    /// The reports.
    pub reports: Vec<Report>,
    /// The vendor's ids by which they are confirmed.
    pub receipts: Vec<String>,
    /// There may be more.
    pub more: bool,
}

/// Why reports cannot be fetched or confirmed now; nothing is lost by it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NoReports {
    /// For people, without secrets.
    pub reason: String,
    /// The vendor asks for a pause.
    pub wait: Option<std::time::Duration>,
}

/// Builds the adapter of a destination. Opens no connection. Fails if the CA file or the proxy cannot be used.
pub(crate) fn build(settings: &DestinationSettings) -> Result<Arc<dyn contract::Queries>, String> {
    let client = client::ClientSettings {
        timeout: settings.timeout,
        connect_timeout: settings.connect_timeout,
        keep_alive: settings.keep_alive,
        idle_max: settings.threads,
        ca_file: settings.ca_file.clone(),
        proxy: settings.proxy.clone(),
    };
    settings.adapter().build(settings, &client)
}

/// An exchange as a reply; `read` is asked about whole answers only.
fn reply(exchange: Exchange, timing: Timing, read: impl FnOnce(&Answer) -> Outcome) -> Reply {
    let (outcome, http_status, pause) = match exchange {
        Exchange::NotSent { reason, proof, too_late } => {
            let kind = if too_late { NotSentKind::Postponed } else { NotSentKind::Unreachable };
            (Outcome::NotSent { kind, code: None, reason, proof }, None, None)
        }
        Exchange::Unknown { status, reason } => {
            (Outcome::Unknown { code: status.map(|status| status.to_string()), reason }, status, None)
        }
        Exchange::Answered(answer) => {
            let outcome = read(&answer);
            let pause = match &outcome {
                Outcome::NotSent { kind: NotSentKind::Throttled(Some(wait)), .. } => Some(*wait),
                _ => pace::pause(&answer),
            };
            (outcome, Some(answer.status), pause)
        }
    };
    Reply { outcome, http_status, timing, pause }
}

/// An outcome for which an adapter has proof: a documented refusal, or no request at all.
fn not_sent(kind: NotSentKind, code: Option<String>, reason: String) -> Outcome {
    Outcome::NotSent { kind, code, reason, proof: NotSentProof::vendor_only() }
}

/// A code or an id in an answer, if it is one: text or a number, not long, and without control characters.
fn short_text(value: &Value) -> Option<String> {
    let text = match value {
        Value::String(text) => text.trim().to_owned(),
        Value::Number(number) => number.to_string(),
        _ => return None,
    };
    let fits =
        !text.is_empty() && text.chars().count() <= SHORT_TEXT_CHARS_MAX && !text.contains(char::is_control);
    fits.then_some(text)
}

/// The right to send one message is none to send another. A mix-up is our bug, and the panic becomes an unknown outcome.
fn must_be_claimed(sending: &Sending, message: &Message) {
    assert_eq!(sending.message_id(), &message.message_id, "the claim is for another message");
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
