//! A destination's HTTP client: one POST per message, and GET requests for everything else.

use std::fmt::Display;
use std::time::Duration;

use crate::adapters::http::template::percent_encoded;
use crate::adapters::link::Link;
use crate::adapters::{
    DestinationSettings, NoReports, Prepared, answer_of, is_denial, redirected, refusal_code,
};
use crate::model::message::{Outcome, Reply};
use crate::model::reason::{Reason, ReasonCode};
use crate::net::client::{Answer, Client, Exchange};
use crate::net::pace;

/// Maximum size of a response: enough for a full page of long messages.
const ANSWER_BYTES_MAX: u64 = 8 * 1024 * 1024;
/// A longer response with status 200 is a list, which is not parsed twice to look for an error.
const ERROR_BYTES_MAX: usize = 512;
/// The pause after a 429 that gives no wait time and leaves the outcome unknown.
const RATE_LIMIT_PAUSE: Duration = Duration::from_secs(10);

pub(crate) struct Api {
    client: Client,
    url: String,
    link: Link,
}

impl Api {
    /// Builds a client that is not ready until a probe has verified the credentials.
    pub(crate) fn new(destination: &DestinationSettings) -> Result<Self, String> {
        let link = Link::default();
        link.set_suspect(true);
        Ok(Self {
            client: Client::new(&destination.client_settings())?
                .for_adapter()
                .with_lookup_retry(destination.default_connect_timeout)
                .with_answers_up_to(ANSWER_BYTES_MAX),
            url: destination.url.trim_end_matches('/').to_owned(),
            link,
        })
    }

    /// Skips the first probe. This is for a vendor whose documented response to a wrong key is a
    /// certain refusal, so that the first message needs no probe.
    pub(crate) fn verified(self) -> Self {
        self.link.set_suspect(false);
        self
    }

    /// The destination's URL, without a trailing slash.
    pub(crate) fn url(&self) -> &str {
        &self.url
    }

    /// Makes the single POST for a message. `read` classifies a complete response.
    pub(crate) fn submit(
        &self,
        url: &str,
        headers: &[(&str, &str)],
        request: &Prepared,
        read: impl FnOnce(&Answer) -> Outcome,
    ) -> Reply {
        let (exchange, timing) =
            self.client
                .post_before(request.begin_before, url, headers, &request.body);
        let is_from_api = matches!(&exchange, Exchange::Answered(answer) if answer.status < 500);

        let classify = |answer: &Answer| {
            if let Some(outcome) = redirected(answer) {
                return outcome;
            }

            let outcome = read(answer);
            self.client
                .hear_destination(url, answer, is_denial(&outcome));
            outcome
        };
        let mut reply = self.link.reply(exchange, timing, classify);

        // An undocumented error may be a wrong key, so a probe must pass before the next message.
        if is_from_api && matches!(reply.outcome, Outcome::Unknown { .. }) {
            match reply.http_status {
                Some(429) => reply.pause = reply.pause.or(Some(RATE_LIMIT_PAUSE)),
                _ => self.link.set_suspect(true),
            }
        }
        reply
    }

    /// Makes a query. `failure` says why the vendor has refused it, if it has.
    pub(crate) fn get(
        &self,
        url: &str,
        header: (&str, &str),
        failure: impl FnOnce(&Answer) -> Option<NoReports>,
    ) -> Result<Answer, NoReports> {
        let (exchange, _) = self.client.get_once(url, &[header]);
        let answer = answer_of(exchange)?;
        let may_have_failed = answer.status != 200 || answer.body.len() <= ERROR_BYTES_MAX;
        let is_denied = may_have_failed
            && failure(&answer)
                .is_some_and(|why| Reason::parse(&why.reason).code.is_about_the_account());
        self.client.hear_destination(url, &answer, is_denied);
        Ok(answer)
    }

    /// Whether a probe has succeeded since the start and since the last undocumented error. That
    /// error might mean a wrong key or a broken link, which would otherwise leave one message after
    /// another in ERROR.
    pub(crate) fn is_verified(&self) -> bool {
        !self.link.is_suspect()
    }

    /// Turns an authenticated query into the result of a probe.
    pub(crate) fn probed<T>(&self, query: Result<T, NoReports>) -> Result<String, String> {
        query.map_err(|failure| failure.reason)?;
        self.link.set_suspect(false);
        Ok("the vendor accepted the credentials; no message was sent".to_owned())
    }
}

/// A query that the vendor refused. `reason` explains the vendor's code, if it is known.
pub(crate) fn query_failed(answer: &Answer, reason: Option<String>) -> NoReports {
    let by_status = || match answer.status {
        200 => unexpected("is not in the documented format").reason,
        status @ (401 | 403) => ReasonCode::AccessDenied.with(format_args!(
            "HTTP {status}; check the credentials in the settings"
        )),
        status => refusal_code(status).with(format_args!(
            "the vendor responded to a query with HTTP {status}"
        )),
    };
    NoReports {
        reason: reason.unwrap_or_else(by_status),
        wait: pace::pause(answer),
    }
}

/// The error for a query's response that cannot be used. Such a response must not pass for an empty
/// list.
pub(crate) fn unexpected(problem: impl Display) -> NoReports {
    NoReports {
        reason: ReasonCode::UnclearResponse.with(format_args!("the vendor's response {problem}")),
        wait: None,
    }
}

pub(crate) fn url_encoded(fields: &[(&str, &str)]) -> String {
    let fields = fields
        .iter()
        .map(|(name, value)| format!("{name}={}", percent_encoded(value)));
    fields.collect::<Vec<_>>().join("&")
}
