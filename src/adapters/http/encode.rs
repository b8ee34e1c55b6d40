//! Turns a message into the URL, headers and body of a request. All three may contain secrets, so
//! they are never stored or logged. A dry run shows the result of the same code, with placeholders.

use std::borrow::Cow;
use std::collections::BTreeMap;

use super::HttpSettings;
use super::auth::Request;
use super::headers::Source;
use super::session::token_lost;
use super::template::{Escaping, RenderError, Template, Variables};
use crate::adapters::{DestinationSettings, Prepared, Unfit, not_sent};
use crate::base::{clock, json};
use crate::model::content::{Limits, Neutral, Number, Sms};
use crate::model::message::{Message, NotSentKind, Outcome};
use crate::model::reason::ReasonCode;
use crate::model::recipient::Region;
use crate::settings::secret::Secret;

pub(super) type Header<'a> = (&'a str, Cow<'a, str>);

/// Builds the requests of one destination.
#[derive(Clone, Copy)]
pub(super) struct Encoder<'a> {
    pub settings: &'a HttpSettings,
    /// As it is written in the settings.
    pub url: &'a str,
    pub region: Region,
    /// What stands for `secrets` in a request that is only shown. `None` for a real one.
    pub placeholders: Option<&'a BTreeMap<String, Secret>>,
}

impl<'a> Encoder<'a> {
    pub(super) fn new(settings: &'a HttpSettings, destination: &'a DestinationSettings) -> Self {
        Self {
            settings,
            url: &destination.url,
            region: destination.region,
            placeholders: None,
        }
    }

    /// The body and the headers that depend on the message. Also fails if it does not fit the URL.
    pub(super) fn prepare(self, message: &Message) -> Result<Prepared, Unfit> {
        let body = match &self.settings.body {
            Some(template) => self.render(message, template, Template::fill)?,
            None => untouched_payload(self.settings, message)?,
        };
        self.url(message)?;

        let mut headers = self.id_headers(message)?;
        for (name, value) in &self.settings.headers {
            if let Source::Template(template) = self.settings.written_headers.source(name, value)
                && template.needs_message()
            {
                let rendered = self.render(message, template, Template::fill);
                let named = |unfit: Unfit| Unfit::new(format!("{} (header {name})", unfit.reason));
                headers.push((name.clone(), rendered.map_err(named)?));
            }
        }

        Ok(Prepared {
            body: body.into_bytes(),
            headers,
            begin_before: None,
        })
    }

    /// The message's URL. `Prepared` is public, and has no place for it.
    pub(super) fn url(self, message: &Message) -> Result<Cow<'a, str>, Unfit> {
        match self.settings.url_template(self.url) {
            Some(template) => Ok(self.render(message, template, Template::fill)?.into()),
            None => Ok(self.url.into()),
        }
    }

    /// Like [`Self::url`], with marks around the inserted values.
    pub(super) fn marked_url(self, message: &Message) -> Result<String, Unfit> {
        match self.settings.url_template(self.url) {
            Some(template) => self.render(message, template, Template::marked),
            None => Ok(self.url.to_owned()),
        }
    }

    /// All headers of a message's request. An error is always *not sent*.
    pub(super) fn headers(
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

    /// The credentials, and the configured headers that need no message. A lookup has only these.
    pub(super) fn common_headers(self, request: &Request<'_>) -> Result<Vec<Header<'a>>, Outcome> {
        let misconfigured = |why: &str| {
            not_sent(
                NotSentKind::Denied,
                None,
                ReasonCode::Misconfigured.with(why),
            )
        };

        let mut headers: Vec<Header<'a>> = Vec::new();
        for (name, value) in &self.settings.headers {
            let value = match self.settings.written_headers.source(name, value) {
                Source::Secret if self.placeholders.is_some() => "SECRET".into(),
                Source::Secret | Source::Text => value.reveal().into(),
                Source::Template(template) if template.needs_message() => continue,
                Source::Template(template) => match template.fill_secrets(self.secrets()) {
                    Ok(rendered) => rendered.into(),
                    Err(error) => return Err(misconfigured(&error.detail)),
                },
            };
            headers.push((name, value));
        }

        for scheme in &self.settings.auth {
            let added = match self.placeholders {
                Some(_) => Some(scheme.placeholders(request.id)),
                None => scheme.headers(request, clock::wall_ms()),
            };
            let Some(added) = added else {
                return Err(match scheme.grant() {
                    Some(_) => token_lost(),
                    None => misconfigured("cannot sign the request; check `auth` and `url`"),
                });
            };
            headers.extend(added.into_iter().map(|(name, value)| (name, value.into())));
        }

        Ok(headers)
    }

    /// The headers that identify the message and its trace.
    fn id_headers(self, message: &Message) -> Result<Vec<(String, String)>, Unfit> {
        let settings = self.settings;
        let id = message.message_id.as_str();
        if id.len() > settings.reference_bytes_max {
            let bytes = id.len();
            let limit = settings.reference_bytes_max;
            return Err(Unfit::new(ReasonCode::TooLong.with(format_args!(
                "message id has {bytes} bytes; the limit is {limit}"
            ))));
        }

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

    fn secrets(self) -> &'a BTreeMap<String, Secret> {
        self.placeholders.unwrap_or(&self.settings.secrets)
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
            secrets: self.secrets(),
            region: self.region,
        };

        how(template, &variables).map_err(|error| Unfit::new(error.code.with(error.detail)))
    }
}

pub(super) fn borrowed<'a>(headers: &'a [Header<'_>]) -> Vec<(&'a str, &'a str)> {
    headers
        .iter()
        .map(|(name, value)| (*name, value.as_ref()))
        .collect()
}

fn untouched_payload(settings: &HttpSettings, message: &Message) -> Result<String, Unfit> {
    if Escaping::of(&settings.content_type) == Escaping::Json {
        serde_json::from_str::<serde::de::IgnoredAny>(&message.payload).map_err(|error| {
            Unfit::new(
                ReasonCode::InvalidJson
                    .with(format_args!("payload is not JSON: {}", json::place(&error))),
            )
        })?;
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
