//! BizPpurio (Daou Technology), BIZAPI v3.11.1: a login, then one request per message.
//!
//! The vendor has no deduplication and no lookup, so an unknown outcome stays unknown until a
//! delivery report arrives.

pub(crate) mod codes;
mod content;
pub(crate) mod decode;
pub(crate) mod encode;
mod login;
mod neutral;
pub(crate) mod report_codes;
pub(crate) mod reports;
pub(crate) mod results;
pub(crate) mod settings;
mod sizes;
mod text;

use std::time::Duration;

use self::settings::BizPpurioSettings;
pub(crate) use self::settings::TYPE;
use super::link::Link;
use super::token::{Tokens, login_failure, overtaken_by_login};
use super::{DestinationSettings, Prepared, Unfit, Vendor, is_denial, not_sent, rest};
use crate::adapters::code_tables::CodeTable;
use crate::model::message::{Message, NotSentKind, Reply, Sending};
use crate::model::reason::ReasonCode;
use crate::net::client::{Client, ClientSettings, NO_REQUEST};

/// Retry delay if another thread invalidated the token between `ready` and `send`.
const TOKEN_LOST_WAIT: Duration = Duration::from_secs(1);

/// The adapter of one destination, shared by its workers.
pub(crate) struct BizPpurio {
    token_url: String,
    message_url: String,
    settings: BizPpurioSettings,
    client: Client,
    /// The client for the report API, which has larger responses and must not wait for a message's
    /// connection.
    results: Client,
    tokens: Tokens,
    link: Link,
}

pub(crate) use self::sizes::{Sized, sizes};

impl BizPpurio {
    /// Builds the client; opens no connection.
    pub(crate) fn new(
        destination: &DestinationSettings,
        settings: &BizPpurioSettings,
    ) -> Result<Self, String> {
        let base = destination.url.trim_end_matches('/');
        let client = destination.client_settings();
        let report_client = ClientSettings {
            idle_max: 1,
            ..client.clone()
        };

        Ok(Self {
            token_url: format!("{base}/v1/token"),
            message_url: format!("{base}/v3/message"),
            settings: settings.clone(),
            client: Client::new(&client)?
                .for_adapter()
                .with_lookup_retry(destination.default_connect_timeout),
            results: Client::new(&report_client)?
                .for_adapter()
                .with_lookup_retry(destination.default_connect_timeout)
                .with_answers_up_to(results::ANSWER_BYTES_MAX),
            tokens: Tokens::default(),
            link: Link::default(),
        })
    }
}

impl Vendor for BizPpurio {
    fn prepare(&self, message: &Message) -> Result<Prepared, Unfit> {
        encode::body(&self.settings, message).map(rest::prepared)
    }

    fn ready(&self) -> Result<(), Box<Reply>> {
        self.tokens.wait_until_resumed();

        // A successful login also shows that a suspect link works.
        self.tokens.renew(self.link.is_suspect(), || {
            let issued = self.login()?;
            self.link.set_suspect(false);
            Ok(issued)
        })
    }

    fn is_ready(&self) -> bool {
        self.tokens.is_ready() && !self.link.is_suspect()
    }

    fn send(&self, sending: &Sending, message: &Message, prepared: &Prepared) -> Reply {
        super::must_be_claimed(sending, message);

        let Some(_in_flight) = self.tokens.begin_message() else {
            return overtaken_by_login();
        };
        let Some(token) = self.tokens.at_hand() else {
            let reason = ReasonCode::AccessDenied.with(
                "the access token became invalid just before the request and will be renewed",
            );
            let kind = NotSentKind::throttled(Some(TOKEN_LOST_WAIT));
            return Reply {
                pause: Some(TOKEN_LOST_WAIT),
                ..Reply::without_answer(not_sent(kind, None, reason))
            };
        };

        let bearer = format!("Bearer {}", token.reveal());
        let (exchange, timing) = self.client.post_before(
            prepared.begin_before,
            &self.message_url,
            &headers(&bearer),
            &prepared.body,
        );

        self.link.reply(exchange, timing, |answer| {
            let outcome = decode::message(answer, message.message_id.as_str());
            self.client
                .hear_destination(&self.message_url, answer, is_denial(&outcome));
            if decode::refuses_token(&outcome) {
                self.tokens.forget(&token);
            }
            outcome
        })
    }

    fn probe(&self) -> Result<String, String> {
        let connected = self.client.connect_only(&self.token_url)?;
        self.ready().map_err(|reply| login_failure(reply.outcome))?;

        // The login was a request, so drop the "no request" suffix.
        let connected = connected.trim_end_matches(NO_REQUEST);
        Ok(format!("{connected}; login accepted"))
    }
}

/// The headers of every request.
fn headers(authorization: &str) -> [(&str, &str); 2] {
    [
        ("Authorization", authorization),
        ("Content-Type", "application/json; charset=utf-8"),
    ]
}

pub(super) fn code_tables() -> Vec<CodeTable> {
    const SOURCE: &str = "bizppurio.github.io, response codes, b69602c of 2026-10-19";
    vec![
        CodeTable {
            title: "Responses",
            source: SOURCE,
            is_of_reports: false,
            rows: codes::rows(),
        },
        CodeTable {
            title: "Results",
            source: SOURCE,
            is_of_reports: true,
            rows: report_codes::rows(),
        },
    ]
}
