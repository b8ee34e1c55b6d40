//! Turns a message into the URL, headers and body of a request. All three may contain secrets, so
//! they are never stored or logged. A dry run shows the result of the same code, with placeholders.

use std::borrow::Cow;

use super::auth::Request;
use super::headers::Source;
use super::session::token_lost;
use super::template::{Attempt, General, RenderError, Target, Template, Variables};
use super::{HttpSettings, charset};
use crate::adapters::{DestinationSettings, Prepared, Unfit, check_length, not_sent};
use crate::base::clock;
use crate::model::content::{Limits, Neutral, Number, Sms};
use crate::model::message::{Message, NotSentKind, Outcome};
use crate::model::reason::{Reason, ReasonCode};
use crate::model::recipient::Region;
use crate::settings::secret::Secret;

pub(super) type Header<'a> = (&'a str, Cow<'a, str>);

/// A message's request, as it is sent.
pub(super) struct Outgoing<'a> {
    pub url: Cow<'a, str>,
    pub headers: Vec<Header<'a>>,
    pub body: Cow<'a, [u8]>,
}

/// Builds the requests of one destination.
#[derive(Clone, Copy)]
pub(super) struct Encoder<'a> {
    pub settings: &'a HttpSettings,
    /// As it is written in the settings.
    pub url: &'a str,
    pub region: Region,
    /// The secrets and the attempt, or what stands for them.
    pub general: General<'a>,
}

impl<'a> Encoder<'a> {
    /// An encoder with stand-ins for the attempt.
    pub(super) fn new(settings: &'a HttpSettings, url: &'a str, region: Region) -> Self {
        Self {
            settings,
            url,
            region,
            general: General::new(&settings.secrets),
        }
    }

    pub(super) fn of(settings: &'a HttpSettings, destination: &'a DestinationSettings) -> Self {
        Self::new(settings, &destination.url, destination.region)
    }

    /// Whether the request is only shown, with placeholders for its credentials.
    fn is_shown(self) -> bool {
        self.general.observer.is_some_and(|one| one.is_shown())
    }

    /// An encoder for a real request, with a new time and nonce if a template needs them.
    pub(super) fn now(mut self, token: Option<&'a Secret>) -> Self {
        if self.settings.uses("request") {
            let token = token.map_or("", Secret::reveal);
            self.general.attempt = Attempt::new(clock::wall_ms(), token);
        }
        self
    }

    /// An encoder for the URL and the headers that go with this body.
    pub(super) fn with_body(mut self, body: &'a [u8]) -> Self {
        if self.settings.uses("request.body") {
            self.general.attempt.body = str::from_utf8(body).unwrap_or_default();
        }
        self
    }

    /// Validates the message, and renders its body and headers. Those that use `request` have only
    /// stand-ins yet, so [`Self::outgoing`] renders them again.
    pub(super) fn prepare(self, message: &Message) -> Result<Prepared, Unfit> {
        let body = match &self.settings.body {
            Some(template) => self.render(message, template, Template::fill)?,
            None => untouched_payload(self.settings, message)?,
        };
        let encoder = self.with_body(body.as_bytes());
        // Only a check. Each attempt renders the URL, which may sign that attempt's body.
        let url: Cow<'_, str> = match self.settings.url_template() {
            Some(template) => encoder.render(message, template, Template::fill)?.into(),
            None => self.url.into(),
        };
        charset::check(self.settings, &url, &body)?;

        let mut headers = self.id_headers(message)?;
        for (name, template) in self.headers_of_post() {
            let value = encoder.header(message, name, template)?;
            if !template.uses("request") {
                headers.push((name.to_owned(), value));
            }
        }

        Ok(Prepared {
            body: body.into_bytes(),
            headers,
            begin_before: None,
        })
    }

    /// The request of one attempt: first the body, then the URL and the headers, which may sign it.
    /// An error is always *not sent*.
    pub(super) fn outgoing(
        self,
        message: &Message,
        prepared: &'a Prepared,
        token: Option<&Secret>,
    ) -> Result<Outgoing<'a>, Outcome> {
        self.check_token(token)?;

        let body = match &self.settings.body {
            Some(template) if template.uses("request") => {
                let body = self.render(message, template, Template::fill);
                Cow::Owned(body.map_err(|unfit| refusal(template, unfit))?.into_bytes())
            }
            _ => Cow::Borrowed(&prepared.body[..]),
        };

        let encoder = self.with_body(&body);
        let url = match self.settings.url_template() {
            Some(template) => {
                let url = encoder.render(message, template, Template::fill);
                url.map_err(|unfit| refusal(template, unfit))?.into()
            }
            None => Cow::Borrowed(self.url),
        };

        let request = Request {
            method: "POST",
            url: &url,
            id: message.message_id.as_str(),
            body: &body,
            token,
        };
        let mut headers = self.prepared_headers(&request, prepared)?;

        for (name, template) in self.headers_of_post() {
            if !template.needs_message() {
                headers.push((name, encoder.general_text(template)?.into()));
            } else if template.uses("request") {
                let value = encoder.header(message, name, template);
                let value = value.map_err(|unfit| refusal(template, unfit))?;
                headers.push((name, value.into()));
            }
        }
        Ok(Outgoing { url, headers, body })
    }

    /// The message's URL, with marks around the inserted values.
    pub(super) fn marked_url(self, message: &Message) -> Result<String, Unfit> {
        match self.settings.url_template() {
            Some(template) => self.render(message, template, Template::marked_url),
            None => Ok(self.url.to_owned()),
        }
    }

    /// The configured headers that a lookup lacks.
    fn headers_of_post(self) -> impl Iterator<Item = (&'a str, &'a Template)> {
        let settings = self.settings;
        settings.headers.iter().filter_map(|(name, _)| {
            match settings.written_headers.source(name) {
                Source::Template(template) if template.needs_post() => Some((&name[..], template)),
                _ => None,
            }
        })
    }

    fn header(self, message: &Message, name: &str, template: &Template) -> Result<String, Unfit> {
        self.render(message, template, Template::fill)
            .map_err(|unfit| Unfit::new(format!("{} (header {name})", unfit.reason)))
    }

    /// The common headers, and those that `prepare` has rendered.
    fn prepared_headers(
        self,
        request: &Request<'_>,
        prepared: &'a Prepared,
    ) -> Result<Vec<Header<'a>>, Outcome> {
        let mut headers = self.common_headers(request)?;
        let common = headers.len();

        // Some servers refuse an empty body that claims to be JSON.
        let has_no_body = self
            .settings
            .body
            .as_ref()
            .is_some_and(|body| body.source().is_empty());
        if !has_no_body || self.settings.has_content_type {
            headers.push(("Content-Type", self.settings.content_type.as_str().into()));
        }

        for (name, value) in &prepared.headers {
            // A signature has set `webhook-id` already.
            let is_set = |(set, _): &Header<'_>| set.eq_ignore_ascii_case(name);
            if !headers[..common].iter().any(is_set) {
                headers.push((name, value.into()));
            }
        }
        Ok(headers)
    }

    /// The credentials, and the configured headers that need only the secrets and the token. A
    /// lookup has only these.
    pub(super) fn common_headers(self, request: &Request<'_>) -> Result<Vec<Header<'a>>, Outcome> {
        self.check_token(request.token)?;

        let mut headers: Vec<Header<'a>> = Vec::new();
        for (name, value) in &self.settings.headers {
            let value = match self.settings.written_headers.source(name) {
                Source::Secret if self.is_shown() => "SECRET".into(),
                Source::Secret | Source::Text => value.reveal().into(),
                Source::Template(template) if template.needs_post() => continue,
                Source::Template(template) => self.general_text(template)?.into(),
            };
            headers.push((name, value));
        }

        for scheme in self.settings.schemes_with_headers() {
            let added = if self.is_shown() {
                Some(scheme.placeholders(request.id))
            } else {
                scheme.headers(request, clock::wall_ms())
            };
            let Some(added) = added else {
                return Err(misconfigured(
                    "cannot sign the request; check `auth` and `url`",
                ));
            };
            headers.extend(added.into_iter().map(|(name, value)| (name, value.into())));
        }

        Ok(headers)
    }

    /// Another worker's request may have caused the token to be dropped.
    fn check_token(self, token: Option<&Secret>) -> Result<(), Outcome> {
        if token.is_none() && !self.is_shown() && self.settings.grant().is_some() {
            return Err(token_lost());
        }
        Ok(())
    }

    /// Renders a template that needs no message. Its failure would be the same for all messages.
    fn general_text(self, template: &Template) -> Result<String, Outcome> {
        let text = template.fill_general(self.general);
        text.map_err(|error| misconfigured(&error.detail))
    }

    /// The headers that identify the message and its trace.
    fn id_headers(self, message: &Message) -> Result<Vec<(String, String)>, Unfit> {
        let settings = self.settings;
        let id = message.message_id.as_str();
        check_length(
            "message id",
            id.len(),
            "bytes",
            settings.reference_bytes_max,
        )?;

        let id_headers = [&settings.reference_header, &settings.idempotency_header];
        let mut headers: Vec<(String, String)> = id_headers
            .into_iter()
            .filter(|name| !name.is_empty())
            .map(|name| (name.clone(), id.to_owned()))
            .collect();
        // Both settings may name the same header.
        headers.dedup_by(|one, other| one.0.eq_ignore_ascii_case(&other.0));
        if let Some(context) = message.trace_context() {
            headers.push(("traceparent".to_owned(), context.to_owned()));
        }
        Ok(headers)
    }

    /// Calls `how` with the message's variables.
    fn render(
        self,
        message: &Message,
        template: &Template,
        how: fn(&Template, &Variables<'_>) -> Result<String, RenderError>,
    ) -> Result<String, Unfit> {
        let (to, sms) = self
            .settings
            .neutral
            .map(|limits| text_message(message, &limits))
            .transpose()?
            .unzip();
        let recipient = to.as_ref().map_or(message.recipient.as_str(), Number::e164);
        let variables = Variables {
            message,
            recipient,
            sms: sms.as_ref(),
            region: self.region,
            general: self.general,
        };

        how(template, &variables).map_err(|error| Unfit::new(error.code.with(error.detail)))
    }
}

/// The outcome if a message that `prepare` has accepted cannot be rendered for its attempt.
fn refusal(template: &Template, unfit: Unfit) -> Outcome {
    if template.uses("request.token") {
        let detail = Reason::parse(&unfit.reason).detail;
        return misconfigured(&format!("with the login's token, {detail}"));
    }
    not_sent(NotSentKind::Refused, None, unfit.reason)
}

pub(super) fn misconfigured(why: &str) -> Outcome {
    let reason = ReasonCode::Misconfigured.with(why);
    not_sent(NotSentKind::Denied, None, reason)
}

pub(super) fn borrowed<'a>(headers: &'a [Header<'_>]) -> Vec<(&'a str, &'a str)> {
    headers
        .iter()
        .map(|(name, value)| (*name, value.as_ref()))
        .collect()
}

fn untouched_payload(settings: &HttpSettings, message: &Message) -> Result<String, Unfit> {
    if Target::body(&settings.content_type) == Target::Json {
        serde_json::from_str::<serde::de::IgnoredAny>(&message.payload).map_err(Unfit::not_json)?;
    }
    Ok(message.payload.clone())
}

/// The recipient and the text message of a neutral payload. For an Alimtalk, this is its fallback
/// text.
fn text_message(message: &Message, limits: &Limits) -> Result<(Number, Sms), Unfit> {
    let content = Neutral::required(message)?;
    let to = content.recipient(message)?;
    let Some(sms) = content.sms(&to, limits)? else {
        return Err(Unfit::missing_field(
            "this destination cannot send Alimtalk, and the payload has no text",
        ));
    };
    Ok((to, sms))
}
