//! The OAuth2 client credentials grant (RFC 6749, section 4.4). A login carries no message, so
//! every failure is *not sent*.
//!
//! A token is renewed before it expires, and after a 401.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use percent_encoding::utf8_percent_encode;
use serde_json::Value;
use toml::de::DeValue;

use super::auth::{basic, identifier};
use super::template::ENCODED;
use crate::adapters::token::{Issued, Tokens};
use crate::adapters::{not_sent, refusal_code, short_text};
use crate::model::message::{NotSentKind, Outcome, Reply};
use crate::model::reason::{Reason, ReasonCode};
use crate::net::client::{Answer, Client, Exchange};
use crate::net::pace;
use crate::settings::reader::Section;
use crate::settings::secret::{Secret, Secrets};
use crate::settings::values::{safe_url, text, yes_or_no};

/// The token lifetime that is assumed if the server does not send `expires_in`.
const DEFAULT_LIFE: Duration = Duration::from_secs(3_600);
const LIFE_MAX: Duration = Duration::from_secs(86_400);
const TOKEN_BYTES_MAX: usize = 16 * 1024;
/// The pause before a lost token is replaced.
const RENEWAL_WAIT: Duration = Duration::from_millis(100);
/// The error codes of section 5.2. Other text from the server is not repeated, because it could
/// echo the secret.
const ERRORS: [&str; 6] = [
    "invalid_request",
    "invalid_client",
    "invalid_grant",
    "unauthorized_client",
    "unsupported_grant_type",
    "invalid_scope",
];

#[derive(Clone, PartialEq, Debug)]
pub(super) struct OAuth2 {
    token_url: String,
    client_id: Secret,
    client_secret: Secret,
    scope: String,
    audience: String,
    credentials_in_body: bool,
}

impl OAuth2 {
    pub(super) fn read(section: &Section<'_>, secrets: Secrets<'_>) -> Self {
        let string = text("a string", |text| Some(text.to_owned()));
        let insecure_http = section.get("insecure_http", "false", yes_or_no);
        let url = |value: &DeValue<'_>| safe_url(insecure_http)(value).map(|url| url.to_string());

        Self {
            token_url: section.required(
                "token_url",
                "\"https://api.example.com/oauth/token\"",
                url,
            ),
            client_id: section.required("client_id", "\"shop\"", identifier(secrets, |_| Ok(()))),
            client_secret: section.required(
                "client_secret",
                "\"file:client.secret\"",
                secrets.get(|_| Ok(())),
            ),
            scope: section.get("scope", "''", &string),
            audience: section.get("audience", "''", &string),
            credentials_in_body: section.get("credentials_in_body", "false", yes_or_no),
        }
    }

    pub(super) fn identity(&self) -> Vec<&str> {
        vec![
            "oauth2",
            &self.token_url,
            self.client_id.reveal(),
            self.client_secret.reveal(),
            &self.scope,
            &self.audience,
        ]
    }

    fn log_in(&self, client: &Client) -> Result<Issued, Box<Reply>> {
        let encoded = |text: &str| utf8_percent_encode(text, ENCODED).to_string();
        let id = self.client_id.reveal();
        let secret = self.client_secret.reveal();
        let authorization = basic(&encoded(id), &encoded(secret));

        let mut headers = vec![
            ("Content-Type", "application/x-www-form-urlencoded"),
            ("Accept", "application/json"),
        ];
        let mut fields = vec![
            ("grant_type", "client_credentials"),
            ("scope", &self.scope),
            ("audience", &self.audience),
        ];
        if self.credentials_in_body {
            fields.extend([("client_id", id), ("client_secret", secret)]);
        } else {
            headers.push(("Authorization", &authorization));
        }

        fields.retain(|(_, value)| !value.is_empty());
        let form: Vec<String> = fields
            .iter()
            .map(|(name, value)| format!("{name}={}", encoded(value)))
            .collect();

        let (exchange, _) = client.post_once(&self.token_url, &headers, form.join("&").as_bytes());
        let outcome = match exchange {
            Exchange::Answered(answer) => match issued(&answer) {
                Some(issued) => return Ok(issued),
                None => refusal(&answer),
            },
            Exchange::NotSent { reason, .. } | Exchange::Unknown { reason, .. } => {
                let cause = Reason::parse(&reason);
                let reason = cause.code.with(format_args!("login: {}", cause.detail));
                not_sent(NotSentKind::Unreachable, None, reason)
            }
        };
        Err(Box::new(Reply::without_answer(outcome)))
    }
}

/// The usable bearer token in a login's response, if there is one.
fn issued(answer: &Answer) -> Option<Issued> {
    if !(200..300).contains(&answer.status) {
        return None;
    }

    let json = answer.json()?;
    let token = json["access_token"].as_str()?;
    let is_usable = (1..=TOKEN_BYTES_MAX).contains(&token.len())
        && token.bytes().all(|byte| byte.is_ascii_graphic())
        && json["token_type"]
            .as_str()
            .is_none_or(|kind| kind.eq_ignore_ascii_case("bearer"));
    if !is_usable {
        return None;
    }

    // Some servers send the number as a string.
    let life = short_text(&json["expires_in"])
        .and_then(|seconds| Duration::try_from_secs_f64(seconds.parse().ok()?).ok());
    Some(Issued {
        token: Secret::new(token.to_owned()),
        life: life.unwrap_or(DEFAULT_LIFE).min(LIFE_MAX),
    })
}

/// Classifies a login's response that has no usable token.
fn refusal(answer: &Answer) -> Outcome {
    let status = answer.status;
    let json = answer.json().unwrap_or(Value::Null);
    let error = ERRORS.into_iter().find(|error| json["error"] == *error);

    let (kind, code) = match (status, error) {
        (429, _) => (
            NotSentKind::Throttled(pace::wait_after_refusal(answer)),
            ReasonCode::VendorBusy,
        ),
        (400 | 401 | 403, _) | (_, Some(_)) => (NotSentKind::Denied, ReasonCode::AccessDenied),
        _ => (NotSentKind::Unreachable, refusal_code(status)),
    };

    let detail = format!(
        "login: status {status} and {} from auth.oauth2.token_url",
        error.unwrap_or("no bearer token")
    );
    not_sent(kind, Some(status.to_string()), code.with(detail))
}

/// A destination's OAuth2 login, shared by its workers.
pub(super) struct Session {
    settings: OAuth2,
    pub tokens: Tokens,
    /// The last token with which a message was accepted.
    proven: Mutex<Option<Secret>>,
}

impl Session {
    pub(super) fn new(settings: &OAuth2) -> Self {
        Self {
            settings: settings.clone(),
            tokens: Tokens::default(),
            proven: Mutex::default(),
        }
    }

    pub(super) fn renew(&self, client: &Client, force: bool) -> Result<(), Box<Reply>> {
        self.tokens.renew_or_force(force, || {
            let issued = self.settings.log_in(client)?;
            // A server may reissue the same token. A second 401 for it must then count as account
            // trouble.
            self.proven
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .take_if(|proven| *proven == issued.token);
            Ok(issued)
        })
    }

    /// Drops a refused token. A 401 for a token that has worked means an early expiry, not account
    /// trouble.
    pub(super) fn review(&self, token: &Secret, status: u16, outcome: Outcome) -> Outcome {
        let is_denied = matches!(
            outcome,
            Outcome::NotSent {
                kind: NotSentKind::Denied,
                ..
            }
        );
        if status == 401 || is_denied {
            self.tokens.forget(token);
        }

        let mut proven = self.proven.lock().unwrap_or_else(PoisonError::into_inner);
        let has_worked = proven.as_ref() == Some(token);
        if !has_worked && matches!(outcome, Outcome::Accepted { .. }) {
            *proven = Some(token.clone());
        }

        if status == 401 && is_denied && has_worked {
            token_lost()
        } else {
            outcome
        }
    }
}

/// The outcome if the token is gone: the message waits for the next login, and uses no attempt.
pub(super) fn token_lost() -> Outcome {
    let reason =
        ReasonCode::AccessDenied.with("the access token is no longer valid and will be renewed");
    not_sent(NotSentKind::Throttled(Some(RENEWAL_WAIT)), None, reason)
}
