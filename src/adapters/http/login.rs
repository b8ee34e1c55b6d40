//! `auth.login`: a POST of the vendor's own design, whose response has a token.

use std::collections::BTreeMap;

use toml::de::DeValue;

use super::address::{self, NO_METHOD};
use super::auth::{AUTHORIZATION, Basic};
use super::headers::{Headers, Source, media_type};
use super::rule_syntax::json_pointer;
use super::session::TokenRequest;
use super::template::url::origin;
use super::template::{Attempt, General, RenderError, Scope, Template};
use crate::base::clock;
use crate::settings::reader::{Section, wrong};
use crate::settings::secret::{Secret, Secrets};
use crate::settings::values::{safe_url, yes_or_no};

#[derive(Clone, PartialEq, Debug)]
pub(super) struct Login {
    url: Part,
    body: Part,
    pub headers: Headers,
    pub basic: Option<Basic>,
    pub content_type: String,
    /// JSON pointer to the token in the response.
    pub token: String,
    /// The destination's `secrets`.
    secrets: BTreeMap<String, Secret>,
}

/// The URL or the body of a login.
#[derive(Clone, PartialEq, Debug, Default)]
struct Part {
    /// What the account hash covers: the text as it is sent, or the source of a template that gives
    /// another text for each login.
    text: Secret,
    template: Option<Template>,
}

impl Part {
    fn of(template: Template, scope: Scope<'_>) -> Result<Self, String> {
        let rendered = template.fill_general(General::new(scope.secrets));
        let mut text = rendered.map_err(|error| error.detail)?;
        if template.uses("request") {
            text = template.source().to_owned();
        }

        Ok(Self {
            text: Secret::new(text),
            template: Some(template),
        })
    }

    fn render(&self, general: General<'_>) -> Result<String, RenderError> {
        match &self.template {
            Some(template) => template.fill_general(general),
            None => Ok(self.text.reveal().to_owned()),
        }
    }
}

impl Login {
    pub(super) fn read(section: &Section<'_>, secrets: Secrets<'_>, scope: Scope<'_>) -> Self {
        let insecure_http = section.get("insecure_http", "false", yes_or_no);
        let content_type = section.get("content_type", "'application/json'", media_type);
        section.refuse("method", NO_METHOD);

        let url = |value: &DeValue<'_>| {
            let text = value.as_str().unwrap_or_default();
            let Some(template) = address::template(text, scope)? else {
                safe_url(insecure_http)(value)?;
                let text = Secret::new(text.to_owned());
                return Ok(Part {
                    text,
                    template: None,
                });
            };
            safe_url(insecure_http)(&DeValue::String(origin(text).into()))?;
            Part::of(template, scope)
        };
        let body = |value: &DeValue<'_>| {
            let source = value.as_str().ok_or_else(|| wrong(value, "a template"))?;
            Part::of(Template::compile_body(source, &content_type, scope)?, scope)
        };

        let url = section.required("url", "\"https://api.example.com/token\"", url);
        let body = section.get("body", "''", body);
        let basic = section.table("basic");

        let headers = Headers::read(&section.table("headers"), secrets, scope);
        if section.has("basic") && headers.has(AUTHORIZATION) {
            let what = "sets the header Authorization, which `basic` also sets; remove one";
            section.problem("headers", what);
        }

        Self {
            url,
            body,
            headers,
            basic: section.has("basic").then(|| Basic::read(&basic, secrets)),
            token: section.get("token", "'/access_token'", json_pointer),
            secrets: scope.secrets.clone(),
            content_type,
        }
    }

    /// The URL as it is written, unless it is a template.
    pub(super) fn literal_url(&self) -> Option<&str> {
        self.url.template.is_none().then(|| self.url.text.reveal())
    }

    pub(super) fn templates(&self) -> impl Iterator<Item = &Template> {
        let url_and_body = self.url.template.iter().chain(&self.body.template);
        url_and_body.chain(self.headers.written.templates())
    }

    pub(super) fn signs_the_time(&self) -> bool {
        self.templates().any(|one| one.uses("request.time_ms"))
    }

    pub(super) fn identity(&self) -> Vec<&str> {
        let mut parts = vec!["login", self.url.text.reveal(), self.body.text.reveal()];
        parts.extend(self.basic.iter().flat_map(Basic::identity));
        for (name, value) in &self.headers.values {
            parts.extend([name, value.reveal()]);
        }
        parts
    }

    pub(super) fn origin(&self) -> &str {
        origin(self.url.text.reveal())
    }

    /// The identity, with the secrets that its templates may read, and the place of the token.
    pub(super) fn credentials(&self) -> Vec<&str> {
        // The first part is only the name of the scheme.
        let mut parts = self.identity().split_off(1);
        parts.push(&self.token);
        for (name, value) in &self.secrets {
            parts.extend([name, value.reveal()]);
        }
        parts
    }

    /// The credentials that a response must not show.
    pub(super) fn secrets(&self) -> Vec<String> {
        let mut all = Vec::from_iter(self.basic.iter().flat_map(Basic::secrets));
        for (name, value) in &self.headers.values {
            if matches!(self.headers.written.source(name), Source::Secret) {
                all.push(value.reveal().to_owned());
            }
        }
        all
    }

    /// Renders a new login: first the body, then the URL and the headers, which may sign it.
    pub(super) fn request(&self) -> Result<TokenRequest<'_>, RenderError> {
        let mut general = General::new(&self.secrets);
        general.attempt = Attempt::new(clock::wall_ms(), "");

        let body = self.body.render(general)?;
        general.attempt.body = &body;
        let url = self.url.render(general)?;

        let mut headers =
            Vec::from_iter(self.basic.iter().map(|one| (AUTHORIZATION, one.header())));
        for (name, value) in &self.headers.values {
            let value = match self.headers.written.source(name) {
                Source::Secret | Source::Text => value.reveal().to_owned(),
                Source::Template(template) => template.fill_general(general)?,
            };
            headers.push((name, value));
        }

        Ok(TokenRequest {
            url,
            content_type: &self.content_type,
            headers,
            body,
        })
    }
}
