//! What an adapter provides: an [`AdapterType`] for the registry, [`Adapter`] on its settings, and
//! [`Vendor`] with [`Queries`] on its client. Scheduling, storage and every decision about a
//! message are shared, and are no part of an adapter.
//!
//! # Sending at most once
//!
//! Two types from `src/model/message.rs` guard the two ends of [`Vendor::send`]:
//!
//! - `Sending` is the permission to make the request. Only the dispatcher creates one, after it has
//!   committed the message's SENDING row. After a crash, that row shows that the vendor may have
//!   the message. A `Sending` that is dropped without a result, as in a panic, reports an unknown
//!   outcome.
//! - `NotSentProof` is the permission to try again. `Outcome::NotSent` cannot be built without one,
//!   so every place that claims "not sent" is easy to find. The HTTP client creates one if it wrote
//!   no byte (`src/net/client/`), an adapter through `not_sent` in `mod.rs`, and the engine if it
//!   stops a message before its request.
//!
//! | What happened | Outcome |
//! |---|---|
//! | No request with the message was made, or none of its bytes was written. | `NotSent` |
//! | A complete response is a documented acceptance. | `Accepted` |
//! | A complete response is a documented, permanent refusal of this message. | `Rejected` |
//! | A complete response is a documented refusal that may pass, such as a rate limit. | `NotSent` |
//! | Anything else: a timeout, a reset, a gateway's error, an unlisted code, a contradiction. | `Unknown` |
//!
//! For `type = "http"`, the rules in the settings take the place of the vendor's documentation.
//!
//! The two possible mistakes are not alike. A needless `Unknown` leaves a message for a report, a
//! lookup or an operator to settle. A wrong `NotSent` sends it twice. So in doubt, the outcome is
//! `Unknown`, even if the vendor's manual advises a retry.
//!
//! # Invariants
//!
//! - **Every request has a SENDING row on disk.** A message leaves only through [`Vendor::send`],
//!   which needs a `Sending`, and checks with `must_be_claimed` that it is for this message.
//!   Logins, probes and [`Queries`] carry no message, so they need none and may be repeated.
//! - **`send` makes at most one request.** It does not retry, even after a refused token, and it
//!   follows no redirect. Only the dispatcher starts another attempt.
//! - **An unknown outcome is not retried.** An adapter returns `NotSent` only with proof. The
//!   exception is a vendor that deduplicates requests ([`Vendor::deduplicates`]): the outcome is
//!   still `Unknown`, the message is recorded as in doubt, and `src/policy/idempotency.rs` decides
//!   whether a retry is safe.
//! - **An adapter stores nothing and derives no result.** What a vendor says about a message later
//!   is returned as a report. The inbox stores all reports, and derives the result from them.

use std::any::Any;
use std::fmt::Debug;
use std::sync::Arc;

use super::code_tables::CodeTable;
use super::token::Tokens;
use super::{Capabilities, DestinationSettings, Fit, NoReports, Unfit, Vendor};
use crate::model::content::Limits;
use crate::model::message::Message;
use crate::model::reports::{
    AwaitedReport, Balance, Delivery, LookedUp, LookupQuery, OptOutScope, Resemblance,
    VendorOptOut, VendorReport,
};
use crate::settings::reader::Section;
use crate::settings::secret::{Secret, Secrets};

/// A value of `type` in `[[destination]]`.
pub(crate) struct AdapterType {
    pub name: &'static str,
    /// The default of `url` as a TOML value, such as `"'https://api.example'"`. None makes `url`
    /// required.
    pub default_url: Option<&'static str>,
    /// The default of `rate` as a TOML value: `"'20/s'"`, or `"''"` for no limit.
    pub default_rate: &'static str,
    /// The upper limit of `keep_alive`. A request on a connection that the vendor is closing has an
    /// unknown outcome.
    pub keep_alive_max: &'static str,
    /// TOML lines that make `read` visit its optional tables, so that `config::keys` lists
    /// their keys.
    #[cfg(test)]
    pub optional_tables: &'static str,
    /// The adapter's own lines in the settings that `init` writes.
    pub sample: &'static str,
    /// The files that `sample` refers to with `file:`.
    pub sample_secrets: &'static [&'static str],
    /// Reads the adapter's own keys, and records errors in the section.
    pub read: fn(&Section<'_>, Secrets<'_>) -> Arc<dyn Adapter>,
}

/// An adapter's settings, and the operations that need no network. Most commands load the settings
/// with empty secrets.
pub(crate) trait Adapter: SameSettings + Debug + Send + Sync {
    fn capabilities(&self) -> Capabilities;

    /// These settings without polls, if polling removes the account's reports at the vendor.
    fn without_consuming_polls(&self) -> Option<Arc<dyn Adapter>> {
        None
    }

    /// Names the account at the destination's URL. Contains no secret. Stored cursors are dropped
    /// when it changes.
    fn account(&self) -> String;

    /// Everything besides the URL that decides which account gets a request, secrets included. Only
    /// a hash is stored.
    fn identity(&self) -> Vec<String> {
        vec![self.account()]
    }

    /// The URLs besides the destination's `url` that get requests. Only their servers matter.
    fn other_urls(&self, _destination: &DestinationSettings) -> Vec<String> {
        Vec::new()
    }

    /// Whether the message could ever be sent. Needs no secret.
    fn check(&self, destination: &DestinationSettings, message: &Message) -> Result<Fit, Unfit>;

    /// The request that would send a message, without secrets or the recipient's number. `None` if
    /// the settings do not define the request.
    fn show_request(
        &self,
        _destination: &DestinationSettings,
        _message: &Message,
    ) -> Option<String> {
        None
    }

    /// The settings that would damage a text in that request.
    fn text_warnings(&self, _destination: &DestinationSettings) -> Vec<String> {
        Vec::new()
    }

    /// What a dry run points out about that request.
    fn request_notes(&self, _destination: &DestinationSettings, _message: &Message) -> Vec<String> {
        Vec::new()
    }

    /// The settings that are valid, but probably do not do what their author expects.
    fn warnings(&self, destination: &DestinationSettings) -> Vec<String> {
        let text = "`url` contains {{, which is sent literally. Only type = \"http\" has templates";
        Vec::from_iter(destination.url.contains("{{").then(|| text.to_owned()))
    }

    /// The limits by which a neutral text becomes an SMS or an LMS. None if the vendor has no LMS.
    fn text_limits(&self) -> Option<Limits> {
        Some(Limits::COMMON)
    }

    /// Builds the client. Opens no connection.
    fn build(&self, destination: &DestinationSettings) -> Result<Arc<dyn Queries>, String>;

    /// Whether the code of an [`Outcome::Rejected`](crate::model::message::Outcome::Rejected) means
    /// that the recipient has opted out.
    fn opt_out_in_refusal(&self, _code: &str) -> Option<OptOutScope> {
        None
    }

    /// The vendor's documented codes. Empty if the settings decide what a response means.
    fn code_tables(&self) -> Vec<CodeTable> {
        Vec::new()
    }

    /// What a result code in the vendor's downloaded history means, if that is certain.
    fn delivery_of_code(&self, _code: &str) -> Option<Delivery> {
        None
    }

    /// Verifies and reads a request to `/v1/reports/DESTINATION`, or to a path below it.
    fn read_webhook(&self, _request: &WebhookRequest<'_>) -> Result<Posted, WebhookError> {
        Err(WebhookError::Unverified)
    }
}

/// `PartialEq` for `dyn Adapter`. Deriving `PartialEq` implements it.
pub(crate) trait SameSettings: Any {
    fn same_as(&self, other: &dyn Any) -> bool;
}

impl<T: Any + PartialEq> SameSettings for T {
    fn same_as(&self, other: &dyn Any) -> bool {
        other.downcast_ref() == Some(self)
    }
}

/// Requests that carry no message. Each is called only if the [`Capabilities`] announce it, and is
/// repeated later if it fails.
pub(crate) trait Queries: Vendor {
    /// Names the account, if polling consumes its reports, so that it must have only one poller.
    /// Contains no secret. Agents of different releases compare this text, so it never changes.
    fn polled_account(&self) -> Option<String> {
        None
    }

    /// The next page of the account's reports. `cursor` is that of the last stored page.
    fn poll_reports(
        &self,
        _cursor: Option<&str>,
        _now_ms: i64,
    ) -> Result<Page<VendorReport>, NoReports> {
        Ok(Page::default())
    }

    /// Acknowledges the receipts of a page, after its reports are on disk.
    fn confirm_reports(&self, _receipts: &[String]) -> Result<(), NoReports> {
        Ok(())
    }

    /// The reports of accepted messages that have no final report yet.
    fn reports_for(&self, _messages: &[AwaitedReport]) -> Result<Vec<VendorReport>, NoReports> {
        Ok(Vec::new())
    }

    /// Searches for a message whose outcome is unknown.
    fn find(&self, _query: &LookupQuery) -> Result<Found, NoReports> {
        Ok(Found::Nothing)
    }

    /// The adapter's login, if that gives it a token.
    fn token_login(&self) -> Option<TokenLogin<'_>> {
        None
    }

    /// Announces that a command's login has replaced the token with this one.
    fn note_login(&self, _token: &Secret) {}

    /// What `check` should say after a successful [`Vendor::probe`]. None of it stops the sending.
    fn findings(&self) -> Vec<Finding> {
        Vec::new()
    }

    /// The account's credit, if it has a balance.
    fn balance(&self) -> Result<Option<Balance>, NoReports> {
        Ok(None)
    }

    /// The next page of the vendor's opt-out list. Entries may repeat.
    fn poll_opt_outs(
        &self,
        _cursor: Option<&str>,
        _now_ms: i64,
    ) -> Result<Page<VendorOptOut>, NoReports> {
        Ok(Page::default())
    }
}

/// What `running.rs` needs to keep a command's login from revoking an adapter's token.
pub(crate) struct TokenLogin<'a> {
    /// The scheme, host and port of the login.
    pub origin: &'a str,
    /// Logins with an equal account may revoke each other's tokens. It can contain secrets.
    pub account: Vec<&'a str>,
    /// Logins with equal credentials can use each other's tokens.
    pub credentials: Vec<&'a [u8]>,
    pub tokens: &'a Tokens,
}

/// Something that a probe has noticed, as a text for the operator.
pub(crate) enum Finding {
    Warning(String),
    /// Messages will very probably be refused.
    Fault(String),
}

/// One page of a list that is polled from the vendor.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Page<T> {
    pub items: Vec<T>,
    /// The position in the list. It is stored after the items, and passed to the next call, even
    /// after a restart.
    pub cursor: Option<String>,
    /// The ids to acknowledge, for vendors that repeat reports until they are acknowledged.
    pub receipts: Vec<String>,
    /// Requests the next page without waiting for the poll interval.
    pub more: bool,
}

impl<T> Default for Page<T> {
    fn default() -> Self {
        Self {
            items: Vec::new(),
            cursor: None,
            receipts: Vec::new(),
            more: false,
        }
    }
}

/// The result of a lookup.
#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Found {
    /// Records that carry our message id. They are stored as reports.
    Ours(Vec<VendorReport>),
    /// Records that only resemble the message. They are shown to an operator, and settle nothing.
    Similar(Vec<Resemblance>),
    /// No record was found. That proves nothing, so the lookup is repeated later.
    Nothing,
    /// A "not found" that may not be the vendor's, with the reason. Unlike a failed lookup, it lets
    /// an operator send the message, after a warning.
    Inconclusive(String),
    /// The verdict of the `lookup` rules in the settings.
    ByRule(LookedUp),
}

/// An unauthenticated request to a destination's webhook.
#[derive(Clone, Copy, Default)]
pub(crate) struct WebhookRequest<'a> {
    pub method: &'a str,
    /// The decoded path segments after `/v1/reports/DESTINATION`.
    pub path: &'a [&'a str],
    /// The query string as received, without the `?`.
    pub query: &'a str,
    pub headers: &'a [(String, String)],
    pub body: &'a [u8],
    /// The current time, for signatures that expire.
    pub now_ms: i64,
}

impl WebhookRequest<'_> {
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.headers
            .iter()
            .find(|(found, _)| found.eq_ignore_ascii_case(name))
            .map(|(_, value)| value.as_str())
    }
}

/// The content of a verified webhook request.
#[derive(Clone, PartialEq, Debug, Default)]
pub(crate) struct Posted {
    pub reports: Vec<VendorReport>,
    pub opt_outs: Vec<VendorOptOut>,
}

/// Why a webhook request is refused.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum WebhookError {
    /// No webhook is configured, or the secret or signature is wrong. The caller is not told which.
    Unverified,
    /// The request is authentic, but cannot be read.
    Malformed(String),
}
