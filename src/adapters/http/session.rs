//! Keeps the bearer token of `auth.oauth2` or `auth.login`. A login carries no message, so every
//! failure is *not sent*.
//!
//! A token is renewed before it expires, and after a 401.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use serde_json::Value;

use super::login::Login;
use super::oauth2::{self, OAuth2};
use crate::adapters::token::{Issued, Tokens};
use crate::adapters::{not_sent, refusal_code, short_text};
use crate::model::message::{NotSentKind, Outcome, Reply};
use crate::model::reason::{Reason, ReasonCode};
use crate::net::client::{Answer, Client, Exchange};
use crate::net::pace;
use crate::settings::secret::Secret;

/// The token lifetime that is assumed if the server does not send `expires_in`.
const DEFAULT_LIFE: Duration = Duration::from_secs(3_600);
const LIFE_MAX: Duration = Duration::from_secs(86_400);
const TOKEN_BYTES_MAX: usize = 16 * 1024;
/// The pause before a lost token is replaced.
const RENEWAL_WAIT: Duration = Duration::from_millis(100);

/// A way to get a token.
#[derive(Clone, PartialEq, Debug)]
pub(super) enum Grant {
    OAuth2(OAuth2),
    Login(Login),
}

/// The POST that asks for a token.
pub(super) struct TokenRequest<'a> {
    pub url: &'a str,
    pub content_type: &'a str,
    pub authorization: Option<String>,
    pub body: String,
}

impl Grant {
    fn log_in(&self, client: &Client) -> Result<Issued, Box<Reply>> {
        let request = match self {
            Self::OAuth2(oauth2) => oauth2.request(),
            Self::Login(login) => login.request(),
        };
        let mut headers = vec![
            ("Content-Type", request.content_type),
            ("Accept", "application/json"),
        ];
        if let Some(authorization) = &request.authorization {
            headers.push(("Authorization", authorization));
        }

        let (exchange, _) = client.post_once(request.url, &headers, request.body.as_bytes());
        let outcome = match exchange {
            Exchange::Answered(answer) => match self.issued(&answer) {
                Some(issued) => return Ok(issued),
                None => self.refusal(&answer),
            },
            Exchange::NotSent { reason, .. } | Exchange::Unknown { reason, .. } => {
                let cause = Reason::parse(&reason);
                let reason = cause.code.with(format_args!("login: {}", cause.detail));
                not_sent(NotSentKind::Unreachable, None, reason)
            }
        };
        Err(Box::new(Reply::without_answer(outcome)))
    }

    /// The usable bearer token in a login's response, if there is one.
    fn issued(&self, answer: &Answer) -> Option<Issued> {
        if !(200..300).contains(&answer.status) {
            return None;
        }

        let json = answer.json()?;
        match self {
            Self::OAuth2(_) => oauth2::issued(&json),
            Self::Login(login) => login.issued(&json),
        }
    }

    /// Classifies a login's response that has no usable token.
    fn refusal(&self, answer: &Answer) -> Outcome {
        let status = answer.status;
        let json = answer.json();

        let (is_refused, what) = match self {
            Self::OAuth2(_) => {
                let error = json.as_ref().and_then(oauth2::error);
                let what = error.unwrap_or("no bearer token");
                (
                    error.is_some(),
                    format!("{what} from auth.oauth2.token_url"),
                )
            }
            // Many vendors refuse a password with status 200, and quick retries could lock the
            // account.
            Self::Login(login) => (status < 300 && json.is_some(), login.describe(answer)),
        };

        let (kind, code) = match status {
            429 => (
                NotSentKind::Throttled(pace::wait_after_refusal(answer)),
                ReasonCode::VendorBusy,
            ),
            _ if is_refused || matches!(status, 400 | 401 | 403) => {
                (NotSentKind::Denied, ReasonCode::AccessDenied)
            }
            _ => (NotSentKind::Unreachable, refusal_code(status)),
        };

        let detail = format!("login: status {status} and {what}");
        not_sent(kind, Some(status.to_string()), code.with(detail))
    }
}

/// Reads a token and its lifetime. `None` if the token could not be sent in a header.
pub(super) fn issued(token: &Value, expires_in: &Value) -> Option<Issued> {
    let token = token.as_str().filter(|token| is_token(token))?;

    // Some servers send the number as a string.
    let life = short_text(expires_in)
        .and_then(|seconds| Duration::try_from_secs_f64(seconds.parse().ok()?).ok());
    Some(Issued {
        token: Secret::new(token.to_owned()),
        life: life.unwrap_or(DEFAULT_LIFE).min(LIFE_MAX),
    })
}

pub(super) fn is_token(text: &str) -> bool {
    (1..=TOKEN_BYTES_MAX).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_graphic())
}

/// A destination's login, shared by its workers.
pub(super) struct Session {
    grant: Grant,
    pub tokens: Tokens,
    /// The last token with which a message was accepted.
    proven: Mutex<Option<Secret>>,
}

impl Session {
    pub(super) fn new(grant: &Grant) -> Self {
        Self {
            grant: grant.clone(),
            tokens: Tokens::default(),
            proven: Mutex::default(),
        }
    }

    pub(super) fn renew(&self, client: &Client, force: bool) -> Result<(), Box<Reply>> {
        self.tokens.renew_or_force(force, || {
            let issued = self.grant.log_in(client)?;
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
