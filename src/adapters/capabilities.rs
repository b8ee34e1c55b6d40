//! What a destination can do with its current settings. Code outside the adapters asks this instead
//! of the destination's type.

use std::time::Duration;

use crate::net::client::certificate::Expiry;

/// The features of a destination. The default is a destination that only sends, to phone numbers.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Capabilities {
    /// The channels for vendor-neutral payloads. None: the payload is passed on without being
    /// interpreted.
    pub neutral: Option<NeutralChannels>,
    /// The settings name the Kakao channel that a neutral Alimtalk needs.
    pub kakao_channel: bool,
    /// Recipients and channels are free-form, such as email addresses.
    pub any_recipient: bool,
    /// Interval at which the account's reports are polled.
    pub poll_reports: Option<Duration>,
    /// The vendor accepts messages without credit and reports the failure only later, so a slow
    /// poll loses messages.
    pub accepts_without_credit: bool,
    /// Polling removes reports at the vendor, so an account can have only one poller.
    pub polling_consumes: bool,
    /// When to ask for the reports of single messages. None: the agent does not ask.
    pub follow_up: Option<FollowUp>,
    /// When the client certificate expires. None: there is none, or the secrets were not read.
    pub certificate_expiry: Option<Expiry>,
    /// The vendor posts reports to the agent.
    pub webhook: bool,
    /// A posted report of an opt-out may name only the vendor's id of the message.
    pub opt_outs_by_vendor_ref: bool,
    /// The vendor can be asked about a message whose outcome is unknown.
    pub lookup: bool,
    /// A lookup may miss a message that the vendor has, so only a hit counts.
    pub lookup_may_miss: bool,
    /// The settings define the lookup, so only its response shows whether it is conclusive.
    pub lookup_by_rules: bool,
    /// A lookup searches the messages to one recipient, so a single one covers all ids of an event.
    pub looks_up_by_recipient: bool,
    /// How long to wait before a lookup's "never received" permits a retry. None: never retry.
    pub never_received_after: Option<Duration>,
    /// The account's balance can be read.
    pub balance: bool,
    /// Interval at which the vendor's opt-out list is polled.
    pub poll_opt_outs: Option<Duration>,
    /// A probe authenticates. Denied requests are then retried more slowly, because failed logins
    /// can lock an account.
    pub probe_logs_in: bool,
    /// Why nothing may be sent until the settings change.
    pub must_stay_closed: Option<&'static str>,
    /// The settings define the request and read the response, so `check --reveal` shows both.
    pub reveals_exchange: bool,
    pub idempotency: Option<Idempotency>,
}

/// The channels on which a destination can send a vendor-neutral payload, besides SMS and LMS.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct NeutralChannels {
    pub alimtalk: bool,
    pub brand: bool,
}

/// When to ask for the report of an accepted message. The interval grows with the age of the
/// message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct FollowUp {
    /// Delay before the first request, and the shortest interval.
    pub after: Duration,
    /// Maximum number of messages per call.
    pub batch: u32,
}

/// How the receiver deduplicates requests, if its adapter says that it does.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Idempotency {
    pub header: String,
    pub window: Duration,
}

impl Capabilities {
    pub(crate) fn poll_balance(&self) -> Option<Duration> {
        self.balance.then_some(Duration::from_secs(60))
    }

    /// The shortest interval between polls for reports, used while many messages are being
    /// accepted.
    pub(crate) fn poll_reports_early(&self) -> Option<Duration> {
        if !self.accepts_without_credit {
            return None;
        }

        let every = self.poll_reports?;
        Some((every / 6).max(Duration::from_secs(1)).min(every))
    }

    /// How often a worker has to check whether anything is due for polling.
    pub(crate) fn poll_interval(&self) -> Option<Duration> {
        let follow_up = self
            .follow_up
            .map(|rule| rule.after.min(Duration::from_secs(30)));
        [
            self.poll_reports,
            follow_up,
            self.poll_opt_outs,
            self.poll_balance(),
        ]
        .into_iter()
        .flatten()
        .min()
    }

    pub(crate) fn has_reports(&self) -> bool {
        self.webhook || self.poll_reports.is_some() || self.follow_up.is_some()
    }
}
