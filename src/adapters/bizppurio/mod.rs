//! BizPpurio (Daou Technology), BIZAPI v3.11.1: a login, then one request per message.
//!
//! The vendor has no deduplication and no lookup, so an unknown outcome stays unknown until a
//! delivery report arrives.

pub mod codes;
mod content;
pub(crate) mod decode;
pub(crate) mod encode;
mod neutral;
mod pace;
pub mod report_codes;
pub mod reports;
pub(crate) mod results;
pub(crate) mod settings;
mod text;

use std::time::Duration;

use base64::Engine;
use serde_json::Value;

use self::codes::Class;
use self::settings::BizPpurioSettings;
pub(crate) use self::settings::TYPE;
use super::link::Link;
use super::token::{Issued, Tokens};
use super::{DestinationSettings, Prepared, ReportSource, Unfit, Vendor, not_sent};
use crate::adapters::code_tables::CodeTable;
use crate::model::message::{Message, NotSentKind, Outcome, Reply, Sending, Timing};
use crate::model::reason::{Reason, ReasonCode};
use crate::net::client::{Answer, Client, ClientSettings, Exchange};
use crate::net::pace::{PAUSE_MAX, their_now_ms};
use crate::settings::secret::Secret;

/// As documented. `expired` in the login response can only shorten it.
const TOKEN_LIFE: Duration = Duration::from_secs(24 * 3600);
/// A longer token would not fit in the request headers. Documented tokens have a few hundred bytes.
const TOKEN_BYTES_MAX: usize = 8 * 1024;
/// Assumed for `expired`. The vendor documents the time zone only for `sendtime` (we have asked).
const KST: jiff::tz::Offset = jiff::tz::Offset::constant(9);
/// Retry delay if another thread invalidated the token between `ready` and `send`.
const TOKEN_LOST_WAIT: Duration = Duration::from_secs(1);

/// The adapter of one destination, shared by its workers.
pub struct BizPpurio {
    token_url: String,
    message_url: String,
    settings: BizPpurioSettings,
    client: Client,
    /// For the report API, which has larger responses and must not wait for a message's connection.
    results: Client,
    tokens: Tokens,
    link: Link,
}

pub use content::{Sized, sizes};

/// Validates a message without a client.
pub fn check(settings: &BizPpurioSettings, message: &Message) -> Result<(), Unfit> {
    encode::body(settings, message).map(|_| ())
}

impl BizPpurio {
    /// Builds the client; opens no connection.
    pub fn new(
        destination: &DestinationSettings,
        settings: &BizPpurioSettings,
        client: &ClientSettings,
    ) -> Result<Self, String> {
        let base = destination.url.trim_end_matches('/');
        Ok(Self {
            token_url: format!("{base}/v1/token"),
            message_url: format!("{base}/v3/message"),
            settings: settings.clone(),
            client: Client::new(client)?,
            results: Client::new(&ClientSettings {
                idle_max: 1,
                ..client.clone()
            })?
            .with_answers_up_to(results::ANSWER_BYTES_MAX),
            tokens: Tokens::default(),
            link: Link::default(),
        })
    }

    /// A login carries no message, so every failure is *not sent*.
    fn login(&self) -> Result<Issued, Box<Reply>> {
        let pair = format!(
            "{}:{}",
            self.settings.account,
            self.settings.password.reveal()
        );
        let basic = format!(
            "Basic {}",
            base64::engine::general_purpose::STANDARD.encode(pair)
        );
        let headers = [
            ("Authorization", basic.as_str()),
            ("Content-Type", "application/json; charset=utf-8"),
        ];
        let (exchange, timing) = self.client.post_once(&self.token_url, &headers, b"");
        match exchange {
            Exchange::Answered(answer) => read_login(&answer, timing),
            Exchange::NotSent { reason, .. } => Err(login_failed(
                NotSentKind::Unreachable,
                None,
                &reason,
                None,
                timing,
            )),
            Exchange::Unknown { status, reason } => Err(login_failed(
                NotSentKind::Unreachable,
                status.map(|status| status.to_string()),
                &reason,
                status,
                timing,
            )),
        }
    }
}

impl Vendor for BizPpurio {
    fn prepare(&self, message: &Message) -> Result<Prepared, Unfit> {
        let body = encode::body(&self.settings, message)?;
        Ok(Prepared {
            body,
            headers: Vec::new(),
            begin_before: None,
        })
    }

    fn ready(&self) -> Result<(), Box<Reply>> {
        self.tokens.renew_or_force(self.link.is_suspect(), || {
            self.login().inspect(|_| self.link.set_suspect(false))
        })
    }

    fn is_ready(&self) -> bool {
        self.tokens.is_fresh() && !self.link.is_suspect()
    }

    fn send(&self, sending: &Sending, message: &Message, prepared: &Prepared) -> Reply {
        super::must_be_claimed(sending, message);
        let Some(token) = self.tokens.at_hand() else {
            return Reply {
                outcome: not_sent(
                    NotSentKind::Throttled(Some(TOKEN_LOST_WAIT)),
                    None,
                    ReasonCode::AccessDenied
                        .with("the access token became invalid just before the request and will be renewed"),
                ),
                http_status: None,
                timing: Timing::default(),
                pause: Some(TOKEN_LOST_WAIT),
            };
        };
        let bearer = format!("Bearer {}", token.reveal());
        let mut headers = vec![
            ("Authorization", bearer.as_str()),
            ("Content-Type", "application/json; charset=utf-8"),
        ];
        headers.extend(
            prepared
                .headers
                .iter()
                .map(|(name, value)| (name.as_str(), value.as_str())),
        );
        let (exchange, timing) = self.client.post_before(
            prepared.begin_before,
            &self.message_url,
            &headers,
            &prepared.body,
        );
        let mut pause_max = PAUSE_MAX;
        let reply = self.link.reply(exchange, timing, |answer| {
            pause_max = pace::limit(answer);
            let decoded = decode::message(answer, message.message_id.as_str());
            if decoded.token_invalid {
                self.tokens.forget(&token);
            }
            decoded.outcome
        });
        Reply {
            pause: reply.pause.map(|pause| pause.min(pause_max)),
            ..reply
        }
    }

    fn report_source(&self) -> Option<&dyn ReportSource> {
        Some(self)
    }

    fn probe(&self) -> Result<String, String> {
        let connected = self.client.connect_only(&self.token_url)?;
        match self.ready() {
            // The login was a request, so drop the "no request" suffix.
            Ok(()) => Ok(format!(
                "{}; login accepted",
                connected.trim_end_matches(crate::net::client::NO_REQUEST)
            )),
            Err(reply) => match reply.outcome {
                Outcome::NotSent { reason, .. } => Err(reason),
                // `login` returns no other outcome.
                _ => Err(ReasonCode::AccessDenied.with("login failed")),
            },
        }
    }
}

pub(super) fn code_tables() -> Vec<CodeTable> {
    const SOURCE: &str =
        "bizppurio.github.io, response codes, BIZAPI v3.11.1, 5bbd604 of 2026-07-20";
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

pub(crate) fn read_login(answer: &Answer, timing: Timing) -> Result<Issued, Box<Reply>> {
    let json = answer.json().unwrap_or(Value::Null);
    if (200..300).contains(&answer.status)
        && let Some(token) = json.get("accesstoken").and_then(Value::as_str)
        && (1..=TOKEN_BYTES_MAX).contains(&token.len())
        && token.bytes().all(|byte| byte.is_ascii_graphic())
    {
        let expired = json.get("expired").and_then(Value::as_str);
        return Ok(Issued {
            token: Secret::new(token.to_owned()),
            life: life(expired, their_now_ms(answer)),
        });
    }
    let row = decode::code(&json).and_then(codes::look_up);
    let kind = match row.map(|row| row.class) {
        Some(Class::Throttled) => NotSentKind::Throttled(pace::wait_after_refusal(answer)),
        Some(Class::Denied) => NotSentKind::Denied,
        _ if answer.status == 429 => NotSentKind::Throttled(pace::wait_after_refusal(answer)),
        // A proxy's page, a truncated response or an unexpected code. The probe retries the login.
        _ => NotSentKind::Unreachable,
    };
    let why = match row {
        Some(row) => row.reason(),
        None => super::refusal_code(answer.status).with(format_args!(
            "status {} and no token in the response",
            answer.status
        )),
    };
    let code = row.map_or(answer.status, |row| row.code).to_string();
    let mut failed = login_failed(kind, Some(code), &why, Some(answer.status), timing);
    failed.pause = match kind {
        NotSentKind::Throttled(Some(wait)) => Some(wait),
        _ => pace::pause(answer),
    };
    Err(failed)
}

fn login_failed(
    kind: NotSentKind,
    code: Option<String>,
    why: &str,
    http_status: Option<u16>,
    timing: Timing,
) -> Box<Reply> {
    let cause = Reason::parse(why);
    let outcome = not_sent(
        kind,
        code,
        cause.code.with(format_args!("login: {}", cause.detail)),
    );
    Box::new(Reply {
        outcome,
        http_status,
        timing,
        pause: None,
    })
}

/// The earlier of 24 h and `expired`, read as Korean time against the vendor's own clock.
fn life(expired: Option<&str>, now_ms: i64) -> Duration {
    let ends_ms = expired
        .and_then(|text| jiff::civil::DateTime::strptime("%Y%m%d%H%M%S", text).ok())
        .and_then(|civil| KST.to_timestamp(civil).ok())
        .map(jiff::Timestamp::as_millisecond);
    match ends_ms.map(|ends_ms| ends_ms.saturating_sub(now_ms)) {
        Some(left_ms) if left_ms > 0 => {
            TOKEN_LIFE.min(Duration::from_millis(left_ms.unsigned_abs()))
        }
        // Already expired: a clock or the assumed zone is wrong. Code 3002 will signal the real
        // expiry.
        _ => TOKEN_LIFE,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_lives_until_the_earlier_of_24_hours_and_expired_in_korean_time() {
        // 2026-07-20 12:00:00 UTC is 21:00:00 in Korea, whatever this machine's zone is.
        let now: jiff::Timestamp = "2026-07-20T12:00:00Z".parse().expect("a time");
        let check = |expired: Option<&str>, seconds: u64| {
            assert_eq!(
                life(expired, now.as_millisecond()),
                Duration::from_secs(seconds),
                "{expired:?}"
            );
        };
        check(Some("20260720220000"), 3600);
        check(Some("20260721210000"), 86_400);
        check(Some("20260801000000"), 86_400);
        check(Some("20260720205959"), 86_400);
        check(Some("soon"), 86_400);
        check(None, 86_400);
    }

    fn login(status: u16, body: &str) -> Result<String, Outcome> {
        let answer = Answer {
            status,
            body: body.into(),
            framed: true,
            headers: Vec::new(),
        };
        match read_login(&answer, Timing::default()) {
            Ok(issued) => Ok(issued.token.reveal().to_owned()),
            Err(reply) => Err(reply.outcome),
        }
    }

    #[test]
    fn whatever_a_login_says_is_a_token_or_not_sent() {
        assert_eq!(
            login(200, r#"{"accesstoken":"abc","type":"Bearer"}"#),
            Ok("abc".into())
        );
        let kind = |status, body: &str| match login(status, body) {
            Err(Outcome::NotSent { kind, .. }) => kind,
            other => panic!("{other:?}"),
        };
        for code in [3000, 3001, 3003, 3004, 3006, 3007, 3009, 3010] {
            assert_eq!(
                kind(400, &format!(r#"{{"code":{code}}}"#)),
                NotSentKind::Denied,
                "{code}"
            );
            assert_eq!(
                kind(400, &format!(r#"{{"code":"{code}"}}"#)),
                NotSentKind::Denied,
                "{code}"
            );
        }
        assert_eq!(kind(429, r#"{"code":5002}"#), NotSentKind::Throttled(None));
        assert_eq!(kind(429, "<html>"), NotSentKind::Throttled(None));
        for (status, body) in [
            (200, "{}"),
            (200, ""),
            (200, r#"{"accesstoken":""}"#),
            (200, r#"{"accesstoken":"line\nend"}"#),
            (200, r#"{"accesstoken":7}"#),
            (400, r#"{"accesstoken":"abc"}"#),
            (400, r#"{"code":9999}"#),
            (400, r#"{"code":3002}"#),
            (401, ""),
            (500, r#"{"code":9000}"#),
            (302, ""),
        ] {
            assert_eq!(
                kind(status, body),
                NotSentKind::Unreachable,
                "{status} {body}"
            );
        }
    }
}
