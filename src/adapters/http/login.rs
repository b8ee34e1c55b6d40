//! `auth.login`: a POST of the vendor's own design, whose response has a bearer token.

use serde_json::Value;
use toml::de::DeValue;

use super::address::{self, NO_METHOD};
use super::auth::Basic;
use super::headers::media_type;
use super::rule_syntax::json_pointer;
use super::session::{self, TokenRequest};
use super::template::url::origin;
use super::template::{Escaping, Scope, Target, Template};
use crate::adapters::token::Issued;
use crate::base::text::identifier;
use crate::net::client::Answer;
use crate::settings::reader::{Section, wrong};
use crate::settings::secret::{Secret, Secrets};
use crate::settings::values::{safe_url, yes_or_no};

/// The most fields of a response that an error names.
const FIELDS_SHOWN: usize = 8;

#[derive(Clone, PartialEq, Debug)]
pub(super) struct Login {
    /// The URL and the body need no message, so they are rendered once.
    url: Secret,
    body: Secret,
    pub basic: Option<Basic>,
    pub content_type: String,
    /// JSON pointer to the token in the response.
    token: String,
    /// The templates of the URL and the body.
    pub templates: Vec<Template>,
}

impl Login {
    pub(super) fn read(section: &Section<'_>, secrets: Secrets<'_>, scope: Scope<'_>) -> Self {
        let insecure_http = section.get("insecure_http", "false", yes_or_no);
        let content_type = section.get("content_type", "'application/json'", media_type);
        section.refuse("method", NO_METHOD);

        let render = |template: Template| {
            let text = template.fill_secrets(scope.secrets);
            Ok((text.map_err(|error| error.detail)?, Some(template)))
        };
        let url = |value: &DeValue<'_>| {
            let text = value.as_str().unwrap_or_default();
            let Some(template) = address::template(text, scope)? else {
                return safe_url(insecure_http)(value).map(|_| (text.to_owned(), None));
            };
            safe_url(insecure_http)(&DeValue::String(origin(text).into()))?;
            render(template)
        };
        let body = |value: &DeValue<'_>| {
            let source = value.as_str().ok_or_else(|| wrong(value, "a template"))?;
            let target = Target::Body(Escaping::of(&content_type));
            render(Template::compile_in(source, target, scope)?)
        };

        let (url, url_template) = section.required("url", "\"https://api.example.com/token\"", url);
        let (body, body_template) = section.get("body", "''", body);
        let basic = section.table("basic");

        Self {
            url: Secret::new(url),
            body: Secret::new(body),
            basic: section.has("basic").then(|| Basic::read(&basic, secrets)),
            token: section.get("token", "'/access_token'", json_pointer),
            templates: Vec::from_iter(url_template.into_iter().chain(body_template)),
            content_type,
        }
    }

    pub(super) fn identity(&self) -> Vec<&str> {
        let mut parts = vec!["login", self.url.reveal(), self.body.reveal()];
        parts.extend(self.basic.iter().flat_map(Basic::identity));
        parts
    }

    pub(super) fn request(&self) -> TokenRequest<'_> {
        TokenRequest {
            url: self.url.reveal(),
            content_type: &self.content_type,
            authorization: self.basic.as_ref().map(Basic::header),
            body: self.body.reveal().to_owned(),
        }
    }

    /// The token in a successful response.
    pub(super) fn issued(&self, json: &Value, now_ms: i64) -> Option<Issued> {
        session::issued(json, &self.token, now_ms)
    }

    /// Says what a response has instead of the token. Its values could be secrets, so it names only
    /// fields.
    pub(super) fn describe(&self, answer: &Answer) -> String {
        let json = answer.json().filter(|_| answer.status < 300);
        let json = json.unwrap_or_default();
        if let Some(value) = json.pointer(&self.token) {
            return format!(
                "no usable token from auth.login.url: {} {}",
                self.token,
                flaw(value)
            );
        }

        let mut fields = Vec::new();
        list_fields(&json, "", &mut fields);
        fields.truncate(FIELDS_SHOWN);

        let lack = format!("no token at {} from auth.login.url", self.token);
        if fields.is_empty() {
            return lack;
        }
        format!(
            "{lack}, which has {}; check the credentials, and `token`",
            fields.join(", ")
        )
    }
}

/// Says why a value is no token, without quoting it.
fn flaw(value: &Value) -> &'static str {
    match value {
        Value::String(text) if !text.trim().is_empty() => {
            "has a space or a character outside ASCII, or is too long for a header; check `token`"
        }
        Value::String(_) | Value::Null => "is empty; check the credentials",
        Value::Object(_) | Value::Array(_) => {
            "has fields of its own; make `token` name one of them"
        }
        Value::Bool(_) | Value::Number(_) => "is not a string; check the credentials, and `token`",
    }
}

/// Collects the pointers to the fields of an object, and of the objects in it.
fn list_fields(json: &Value, parent: &str, fields: &mut Vec<String>) {
    for (name, value) in json.as_object().into_iter().flatten() {
        // A name with a digit could itself be a token.
        if !identifier::is_plain(name) || name.contains(char::is_numeric) {
            continue;
        }

        let pointer = format!("{parent}/{name}");
        if value.is_object() && parent.is_empty() {
            list_fields(value, &pointer, fields);
        } else {
            fields.push(pointer);
        }
    }
}
