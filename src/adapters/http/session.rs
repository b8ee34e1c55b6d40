//! Keeps the bearer token of `auth.oauth2` or `auth.login`. A login carries no message, so every
//! failure is *not sent*.
//!
//! A token is renewed before it expires (`token_life.rs`), after a 401 or a denial, and as a
//! precaution (`token_record.rs`).

use std::sync::{Mutex, MutexGuard, PoisonError, RwLockReadGuard};
use std::time::Duration;

use serde_json::Value;

use super::encode::misconfigured;
use super::login::Login;
use super::login_refusal;
use super::oauth2::{self, OAuth2};
use super::template::url::origin;
use super::token_life;
use super::token_record::{Standing, TokenRecord};
use crate::adapters::token::{Issued, Tokens, can_refuse_login};
use crate::adapters::{not_sent, refusal_code};
use crate::base::clock;
use crate::model::message::{MessageId, NotSentKind, Outcome, Reply};
use crate::model::reason::{Reason, ReasonCode};
use crate::net::client::{Answer, Client, Exchange};
use crate::net::pace;
use crate::settings::secret::Secret;

const TOKEN_BYTES_MAX: usize = 16 * 1024;
/// The pause before a lost token is replaced.
const RENEWAL_WAIT: Duration = Duration::from_millis(100);
/// The detail of a denial other than a 401 that is taken for the token's expiry.
const QUIET_DENIAL: &str = "the request was denied, so the access token will be renewed";

/// A way to get a token.
#[derive(Clone, PartialEq, Debug)]
pub(super) enum Grant {
    OAuth2(OAuth2),
    Login(Box<Login>),
}

/// The POST that asks for a token.
pub(super) struct TokenRequest<'a> {
    pub url: String,
    pub content_type: &'a str,
    pub headers: Vec<(&'a str, String)>,
    pub body: String,
}

impl Grant {
    /// The scheme, host and port of the login.
    pub(super) fn origin(&self) -> &str {
        match self {
            Self::OAuth2(oauth2) => origin(&oauth2.token_url),
            Self::Login(login) => login.origin(),
        }
    }

    /// Who logs in, whatever the scope or the destination's other secrets are.
    pub(super) fn account(&self) -> Vec<&str> {
        match self {
            Self::OAuth2(oauth2) => vec![oauth2.token_url.as_str(), oauth2.client_id.reveal()],
            Self::Login(login) => login.identity(),
        }
    }

    /// All that decides which token a login gets, secrets included.
    pub(super) fn credentials(&self) -> Vec<&str> {
        match self {
            Self::OAuth2(oauth2) => oauth2.identity(),
            Self::Login(login) => login.credentials(),
        }
    }

    fn log_in(&self, client: &Client) -> Result<Issued, Box<Reply>> {
        let request = match self {
            Self::OAuth2(oauth2) => oauth2.request(),
            Self::Login(login) => login.request().map_err(|error| {
                let outcome = misconfigured(&format!("login: {}", error.detail));
                Reply::without_answer(outcome)
            })?,
        };

        let own_headers = request
            .headers
            .iter()
            .map(|(name, value)| (*name, &value[..]));
        let mut headers = vec![("Content-Type", request.content_type)];
        if !own_headers
            .clone()
            .any(|(name, _)| name.eq_ignore_ascii_case("Accept"))
        {
            headers.push(("Accept", "application/json"));
        }
        headers.extend(own_headers);

        let (exchange, _) = client.post_once(&request.url, &headers, request.body.as_bytes());
        let outcome = match exchange {
            Exchange::Answered(answer) => {
                let issued = self.issued(&answer);
                let is_refused = issued.is_none() && can_refuse_login(answer.status);
                client.hear_destination(&request.url, &answer, is_refused);

                match issued {
                    Some(issued) => return Ok(issued),
                    None => self.refusal(&answer),
                }
            }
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
        let now_ms = pace::their_now_ms(answer);
        match self {
            Self::OAuth2(_) => oauth2::issued(&json, now_ms),
            Self::Login(login) => issued(&json, &login.token, now_ms),
        }
    }

    /// Classifies a login's response that has no usable token.
    fn refusal(&self, answer: &Answer) -> Outcome {
        let status = answer.status;
        let json = answer.json();

        let (is_refused, what) = match self {
            Self::OAuth2(oauth2) => {
                let error = json.as_ref().and_then(oauth2::error);
                let mut what = oauth2.describe(status, error);
                if status < 300 && json.is_none() {
                    what += ", whose response is not JSON";
                }
                if status < 300 && json.as_ref().is_some_and(oauth2::has_other_token_type) {
                    what += ", whose `token_type` is not Bearer";
                }
                (error.is_some(), what)
            }
            // Many vendors refuse a password with status 200, and quick retries could lock the
            // account.
            Self::Login(login) => (
                status < 300 && json.is_some(),
                login_refusal::describe(answer, &login.token),
            ),
        };

        let pause = pace::pause(answer);
        let (kind, code) = match status {
            429 => (
                NotSentKind::throttled(pace::wait_after_refusal(answer)),
                ReasonCode::VendorBusy,
            ),
            503 if !is_refused && pause.is_some() => {
                (NotSentKind::throttled(pause), refusal_code(status))
            }
            _ if is_refused || matches!(status, 400 | 401 | 403) => {
                (NotSentKind::Denied, ReasonCode::AccessDenied)
            }
            _ => (NotSentKind::Unreachable, refusal_code(status)),
        };

        let vendor_code = json.and_then(|json| login_refusal::code(&json, &self.credentials()));
        let mut detail = match vendor_code {
            // `what` begins with a standard error of OAuth2.
            Some(code) if !what.starts_with(&code) => format!(
                "login: status {status} (code {code}) and {what}; see that code in the vendor's manual"
            ),
            _ => format!("login: status {status} and {what}"),
        };
        if kind == NotSentKind::Denied && matches!(self, Self::Login(one) if one.signs_the_time()) {
            detail += "; check the key, and this server's clock";
        }
        not_sent(kind, Some(status.to_string()), code.with(detail))
    }
}

/// Reads the token at `pointer`, and its lifetime from beside it or from an object around it. `None`
/// if the token could not be sent in a header.
pub(super) fn issued(json: &Value, pointer: &str, now_ms: i64) -> Option<Issued> {
    let token = without_scheme(json.pointer(pointer)?.as_str()?);
    if !is_token(token) {
        return None;
    }

    let parents = pointer.rmatch_indices('/').map(|(end, _)| &pointer[..end]);
    let objects = Vec::from_iter(parents.filter_map(|parent| json.pointer(parent)));
    Some(Issued {
        token: Secret::new(token.to_owned()),
        life: token_life::read(&objects, now_ms),
    })
}

/// Some servers return the whole value of the header `Authorization`.
fn without_scheme(text: &str) -> &str {
    match text.trim().split_once(' ') {
        Some((scheme, token)) if scheme.eq_ignore_ascii_case("bearer") => token.trim(),
        _ => text.trim(),
    }
}

pub(super) fn is_token(text: &str) -> bool {
    (1..=TOKEN_BYTES_MAX).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_graphic())
}

/// A destination's login, shared by its workers.
pub(super) struct Session {
    grant: Grant,
    pub tokens: Tokens,
    record: Mutex<TokenRecord>,
}

/// What [`Session::renew`] has done.
#[derive(PartialEq, Eq)]
pub(super) enum Renewal {
    KeptToken,
    LoggedIn,
}

/// The token of one request. A login that replaces it waits until this is dropped.
pub(super) struct TokenInUse<'a> {
    session: &'a Session,
    pub token: Secret,
    _in_flight: RwLockReadGuard<'a, ()>,
}

impl Session {
    pub(super) fn new(grant: &Grant) -> Self {
        Self {
            grant: grant.clone(),
            tokens: Tokens::default(),
            record: Mutex::default(),
        }
    }

    /// Whether a request may start without a login.
    pub(super) fn is_ready(&self) -> bool {
        self.tokens.is_ready() && !self.needs_precaution()
    }

    /// Logs in unless the token is fresh. With `force`, it does so anyway.
    pub(super) fn renew(&self, client: &Client, force: bool) -> Result<Renewal, Box<Reply>> {
        self.tokens.wait_until_resumed();

        let is_due = force || !self.tokens.is_fresh();
        // Without a token, the requests in flight have nothing to lose.
        let _alone =
            (is_due && self.tokens.at_hand().is_some()).then(|| self.tokens.wait_for_requests());
        self.log_in(client, force)
    }

    fn log_in(&self, client: &Client, force: bool) -> Result<Renewal, Box<Reply>> {
        let mut renewal = Renewal::KeptToken;
        self.tokens.renew(force, || {
            let issued = self.grant.log_in(client)?;
            self.record().note_login(&issued.token);
            renewal = Renewal::LoggedIn;
            Ok(issued)
        })?;
        Ok(renewal)
    }

    /// Records a new token that a command's login has got.
    pub(super) fn note_login(&self, token: &Secret) {
        self.record().note_login(token);
    }

    /// Asks for a precautionary login.
    pub(super) fn distrust(&self) {
        self.record().distrust(clock::mono());
    }

    /// Makes a precautionary login if one is due, and returns its result. After a failure, the old
    /// token stays in use.
    pub(super) fn take_precaution(&self, client: &Client) -> Option<Result<Renewal, Box<Reply>>> {
        if !self.needs_precaution() {
            return None;
        }

        let _alone = self.tokens.wait_for_requests();
        // Another worker may have logged in meanwhile, or a response may have dropped the token.
        if !self.needs_precaution() {
            return None;
        }

        let result = self.log_in(client, true);
        self.record().note_precaution(clock::mono());
        Some(result)
    }

    /// The token for a request that [`Tokens`] has just counted as `in_flight`.
    pub(super) fn use_token<'a>(
        &'a self,
        in_flight: RwLockReadGuard<'a, ()>,
    ) -> Option<TokenInUse<'a>> {
        let token = self.tokens.at_hand()?;
        self.record().note_use();

        Some(TokenInUse {
            session: self,
            token,
            _in_flight: in_flight,
        })
    }

    /// A token that is not fresh gets an ordinary login instead.
    fn needs_precaution(&self) -> bool {
        self.tokens.is_fresh() && self.record().needs_precaution(clock::mono())
    }

    fn record(&self) -> MutexGuard<'_, TokenRecord> {
        self.record.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl TokenInUse<'_> {
    /// Records the response to a message, and drops a refused token. Replaces a denial that
    /// probably means an early expiry, so that it is no account trouble.
    pub(super) fn review(&self, message: &MessageId, status: u16, outcome: Outcome) -> Outcome {
        let Self { session, token, .. } = self;

        let standing = session
            .record()
            .note_response(token, message, status, &outcome);
        if standing != Standing::Kept {
            session.tokens.forget(token);
        }

        match (standing, outcome) {
            (Standing::Expired, _) if status == 401 => token_lost(),
            (Standing::Expired, Outcome::NotSent { code, .. }) => {
                let reason = ReasonCode::AccessDenied.with(QUIET_DENIAL);
                let kind = NotSentKind::Throttled {
                    wait: Some(RENEWAL_WAIT),
                    is_denial: true,
                };
                not_sent(kind, code, reason)
            }
            (_, outcome) => outcome,
        }
    }

    /// Records a lookup whose response was of no use.
    pub(super) fn note_failed_lookup(&self) {
        self.session.record().note_failed_lookup(&self.token);
    }

    pub(super) fn forget(&self) {
        self.session.tokens.forget(&self.token);
    }
}

/// The outcome if the token is gone: the message waits for the next login, and uses no attempt.
pub(super) fn token_lost() -> Outcome {
    let reason =
        ReasonCode::AccessDenied.with("the access token is no longer valid and will be renewed");
    not_sent(NotSentKind::throttled(Some(RENEWAL_WAIT)), None, reason)
}

#[cfg(test)]
mod tests;
