//! The generic HTTP adapter. The settings define the POST request and classify its responses; any
//! other response is *unknown*.
//!
//! `encode.rs` renders the request with `template/`, `auth.rs` and `session.rs` add the credentials,
//! and `rules/` classifies the response. `lookup.rs` and `webhook.rs` read what the receiver says
//! later. `show.rs` and `warnings.rs` serve `check` and dry runs.

mod address;
mod auth;
mod body;
mod certificate;
mod charset;
mod encode;
mod headers;
mod login;
mod login_refusal;
mod lookup;
mod lookup_probe;
mod masking;
mod matching;
mod oauth2;
pub(crate) mod presets;
mod registration;
mod rule_syntax;
mod rule_warnings;
mod rules;
mod session;
mod settings;
mod show;
pub(crate) mod template;
mod token_life;
mod token_record;
mod warnings;
mod webhook;

use std::sync::{Mutex, PoisonError};

use self::auth::Request;
use self::encode::{Encoder, borrowed};
pub(crate) use self::lookup::LookUpSettings;
use self::lookup_probe::LookupProbe;
pub(crate) use self::registration::TYPE;
use self::session::{Renewal, Session, TokenInUse};
pub(crate) use self::settings::HttpSettings;
use self::template::percent_encoded;
pub(crate) use self::template::url::origin;
use super::contract::Found;
use super::link::Link;
use super::token::{login_failure, overtaken_by_login};
use super::{
    DestinationSettings, NoReports, Prepared, Unfit, Vendor, answer_of, is_denial, throttled_wait,
};
use crate::base::clock;
use crate::model::message::{Message, MessageId, Outcome, Reply, Sending};
use crate::model::reason::{Reason, ReasonCode};
use crate::model::recipient::Region;
use crate::model::transcript::Transcript;
use crate::net::client::{Answer, Client, Demand, Exchange, NO_REQUEST};
use crate::settings::secret::Secret;

/// The id that a probe looks up. It has the form of a generated message id, so that a receiver's
/// validation accepts it.
const PROBE_ID: &str = "ow-000000000000000000000000000";

/// The adapter of one `type = "http"` destination, shared by its workers.
pub(crate) struct Http {
    name: String,
    client: Client,
    url: String,
    region: Region,
    settings: HttpSettings,
    /// The login, if `auth` has one.
    session: Option<Session>,
    link: Link,
    lookup_probe: LookupProbe,
    /// Whether the server asked the last probe for a certificate.
    demand: Mutex<Demand>,
}

impl Http {
    /// Builds the client; opens no connection.
    pub(crate) fn new(
        destination: &DestinationSettings,
        settings: &HttpSettings,
    ) -> Result<Self, String> {
        let certificate = settings.loaded_certificate().cloned();
        Ok(Self {
            name: destination.name.clone(),
            client: Client::with_certificate(&destination.client_settings(), certificate)?
                .for_adapter()
                .with_lookup_retry(destination.default_connect_timeout),
            url: destination.url.clone(),
            region: destination.region,
            settings: settings.clone(),
            session: settings.grant().map(Session::new),
            link: Link::default(),
            lookup_probe: LookupProbe::default(),
            demand: Mutex::default(),
        })
    }

    fn token_for_lookup(&self) -> Option<TokenInUse<'_>> {
        let session = self.session.as_ref()?;
        session.use_token(session.tokens.begin_query())
    }

    fn encoder(&self) -> Encoder<'_> {
        Encoder::new(&self.settings, &self.url, self.region)
    }

    /// Describes an exchange for `check --reveal`.
    fn transcript(
        &self,
        encoder: Encoder<'_>,
        message: &Message,
        token: Option<&Secret>,
        exchange: &Exchange,
    ) -> Transcript {
        let answer = match exchange {
            Exchange::Answered(answer) => Some(answer),
            Exchange::NotSent { .. } | Exchange::Unknown { .. } => None,
        };

        Transcript {
            request: show::request(encoder, message).unwrap_or_default(),
            response: answer.map(|answer| show::response(encoder, message, token, answer)),
            rule: answer.map(|answer| rules::explain(&self.settings, answer)),
        }
    }

    /// Logs in, if the destination has a login. With `force`, it does so even if the token is
    /// fresh.
    fn log_in(&self, force: bool) -> Result<(), Box<Reply>> {
        let Some(session) = &self.session else {
            return Ok(());
        };

        // A login also tests the link. A gateway that limits logins would refuse a second one.
        if session.renew(&self.client, force)? == Renewal::LoggedIn {
            self.link.set_suspect(false);
        }
        Ok(())
    }

    /// Replaces a token that may be stale. A failure closes nothing, because the token may be valid.
    fn take_precaution(&self) {
        let Some(session) = &self.session else {
            return;
        };

        match session.take_precaution(&self.client) {
            None => {}
            // That has also tested the link.
            Some(Ok(_)) => self.link.set_suspect(false),
            Some(Err(reply)) => log::warn!(
                "destination {} keeps its access token: {}",
                self.name,
                login_failure(reply.outcome)
            ),
        }
    }

    /// Makes the request of a lookup.
    fn get(
        &self,
        lookup: &LookUpSettings,
        message_id: &str,
        token: Option<&Secret>,
    ) -> Result<Exchange, String> {
        let encoded_id = percent_encoded(message_id);
        let url = &lookup.url_for(&encoded_id);
        // A receiver that deduplicates by `webhook-id` must not take the lookup for the message.
        let id = &format!("lookup-{}-{encoded_id}", clock::wall_ms());
        let request = Request {
            method: "GET",
            url,
            id,
            body: b"",
            token,
        };
        let headers = self
            .encoder()
            .now(token)
            .common_headers(&request)
            .map_err(login_failure)?;

        let (exchange, _) = self.client.get_once(url, &borrowed(&headers));
        if let Exchange::Answered(answer) = &exchange {
            let is_denied = is_denial(&rules::read(&self.settings, answer));
            self.client.hear_destination(url, answer, is_denied);
        }
        Ok(exchange)
    }

    /// Looks up an id that no message has. Fails only on silence or a portal's response, so that
    /// other trouble with lookups does not stop the sending. Returns the response, if the request
    /// could be made.
    fn test_link(&self, lookup: &LookUpSettings) -> Result<Option<Answer>, String> {
        match self.get(lookup, PROBE_ID, None)? {
            Exchange::Answered(answer) if answer.may_be_a_portal() => {
                Err(ReasonCode::HtmlResponse.with(format_args!(
                    "lookup.url returned a web page or a redirect (status {}); check for a captive portal",
                    answer.status
                )))
            }
            Exchange::Answered(answer) => Ok(Some(answer)),
            Exchange::Unknown { reason, .. } => {
                let cause = Reason::parse(&reason);
                Err(cause.code.with(format_args!("lookup.url: {}", cause.detail)))
            }
            Exchange::NotSent { .. } => Ok(None),
        }
    }

    /// Tests the link with a lookup, and says what its response is worth.
    fn probe_lookup(&self, lookup: &LookUpSettings) -> Result<Option<&'static str>, String> {
        let tested = self.test_link(lookup);
        let was_answered = tested.as_ref().map(Option::is_some).map_err(String::clone);
        self.lookup_probe.review(was_answered)?;

        let Ok(Some(answer)) = tested else {
            return Ok(None);
        };
        Ok(Some(match lookup.interpret(&self.settings, &answer) {
            Ok(Found::Inconclusive(_)) | Err(_) => {
                "a test lookup got a response that proves nothing"
            }
            Ok(_) => "the lookup succeeded",
        }))
    }

    /// Looks a message up.
    fn ask(&self, message_id: &MessageId) -> Result<Found, NoReports> {
        let Some(lookup) = &self.settings.lookup else {
            return Ok(Found::Nothing);
        };

        let failed = |reason| NoReports { reason, wait: None };
        self.take_precaution();
        self.log_in(false).map_err(|reply| NoReports {
            wait: throttled_wait(&reply.outcome),
            reason: login_failure(reply.outcome),
        })?;

        let in_use = self.token_for_lookup();
        let token = in_use.as_ref().map(|in_use| &in_use.token);
        let exchange = self
            .get(lookup, message_id.as_str(), token)
            .map_err(failed)?;
        let answer = answer_of(exchange)?;

        let found = lookup.interpret(&self.settings, &answer);

        match &in_use {
            Some(_) if self.settings.lookup_lacks_token() => {}
            Some(in_use) if answer.status == 401 => in_use.forget(),
            Some(in_use) if found.is_err() => in_use.note_failed_lookup(),
            _ => {}
        }
        found
    }
}

impl Vendor for Http {
    fn prepare(&self, message: &Message) -> Result<Prepared, Unfit> {
        self.encoder().prepare(message)
    }

    fn ready(&self) -> Result<(), Box<Reply>> {
        // A login would be in vain. The probe that follows names the cause.
        if self.settings.why_closed().is_some() {
            return Ok(());
        }

        // The probe of a suspect link logs in anyway.
        if !self.link.is_suspect() {
            self.take_precaution();
        }
        self.log_in(false)
    }

    fn is_ready(&self) -> bool {
        let can_test_link = self.session.is_some() || self.settings.lookup.is_some();
        let is_logged_in = self.session.as_ref().is_none_or(Session::is_ready);
        self.settings.why_closed().is_none()
            && is_logged_in
            && !(can_test_link && self.link.is_suspect())
    }

    fn distrust_token(&self) {
        if let Some(session) = &self.session {
            session.distrust();
        }
    }

    fn send(&self, sending: &Sending, message: &Message, prepared: &Prepared) -> Reply {
        super::must_be_claimed(sending, message);

        let mut in_use = None;
        if let Some(session) = &self.session {
            let Some(in_flight) = session.tokens.begin_message() else {
                return overtaken_by_login();
            };
            in_use = session.use_token(in_flight);
        }

        let token = in_use.as_ref().map(|in_use| &in_use.token);
        let encoder = self.encoder().now(token);
        let request = match encoder.outgoing(message, prepared, token) {
            Ok(request) => request,
            Err(outcome) => return Reply::without_answer(outcome),
        };

        let (exchange, timing) = self.client.post_before(
            prepared.begin_before,
            &request.url,
            &borrowed(&request.headers),
            &request.body,
        );
        if let Some(slot) = &sending.transcript {
            slot.put(self.transcript(encoder, message, token, &exchange));
        }

        self.link.reply(exchange, timing, |answer| {
            let outcome = rules::read(&self.settings, answer);
            self.client
                .hear_destination(&request.url, answer, is_denial(&outcome));
            if matches!(outcome, Outcome::Accepted { .. }) {
                self.lookup_probe.note_acceptance();
            }

            match &in_use {
                Some(in_use) => in_use.review(&message.message_id, answer.status, outcome),
                None => outcome,
            }
        })
    }

    fn probe(&self) -> Result<String, String> {
        if let Some(why) = self.settings.why_closed() {
            return Err(ReasonCode::Misconfigured.with(why));
        }

        let probed = self.client.probe(origin(&self.url))?;
        *self.demand.lock().unwrap_or_else(PoisonError::into_inner) = probed.demand;
        let connected = probed.text;

        self.log_in(self.link.is_suspect())
            .map_err(|reply| login_failure(reply.outcome))?;

        let success = if self.session.is_some() {
            Some("login accepted")
        } else if let Some(lookup) = &self.settings.lookup {
            self.probe_lookup(lookup)?
        } else {
            None
        };
        self.link.set_suspect(false);

        match success {
            Some(success) => Ok(format!(
                "{}; {success}",
                connected.trim_end_matches(NO_REQUEST)
            )),
            None => Ok(connected),
        }
    }

    fn deduplicates(&self) -> bool {
        !self.settings.idempotency_header.is_empty()
    }
}

#[cfg(test)]
mod tests;
