//! BizPpurio's login, `/v1/token`. A login carries no message, so every failure is *not sent*.

use std::time::Duration;

use serde_json::Value;

use super::codes::{self, Class};
use super::{BizPpurio, decode, headers};
use crate::adapters::token::{Issued, can_refuse_login};
use crate::adapters::{basic_auth, not_sent, refusal_code, throttled_wait};
use crate::model::message::{NotSentKind, Reply, Timing};
use crate::model::reason::Reason;
use crate::net::client::{Answer, Exchange};
use crate::net::pace::{self, their_now_ms};
use crate::settings::secret::Secret;

/// A token's documented lifetime. `expired` in the login response can only shorten it.
const TOKEN_LIFE: Duration = Duration::from_secs(24 * 3600);
/// Maximum size of a token, so that it fits in the request headers. Documented tokens have a few
/// hundred bytes.
const TOKEN_BYTES_MAX: usize = 8 * 1024;
/// The time zone assumed for `expired`. The vendor documents one only for `sendtime` (we have
/// asked).
const KST: jiff::tz::Offset = jiff::tz::Offset::constant(9);

impl BizPpurio {
    /// Requests a new access token.
    pub(super) fn login(&self) -> Result<Issued, Box<Reply>> {
        let basic = basic_auth(&self.settings.account, self.settings.password.reveal());

        let (exchange, timing) = self
            .client
            .post_once(&self.token_url, &headers(&basic), b"");
        let (status, reason) = match exchange {
            Exchange::Answered(answer) => {
                let issued = read_login(&answer, timing);
                let is_refused = issued.is_err() && can_refuse_login(answer.status);
                self.client
                    .hear_destination(&self.token_url, &answer, is_refused);
                return issued;
            }
            Exchange::NotSent { reason, .. } => (None, reason),
            Exchange::Unknown { status, reason } => (status, reason),
        };

        let code = status.map(|status| status.to_string());
        Err(login_failed(
            NotSentKind::Unreachable,
            code,
            &reason,
            status,
            timing,
        ))
    }
}

/// Reads the token from a login's response, or else why the login failed.
fn read_login(answer: &Answer, timing: Timing) -> Result<Issued, Box<Reply>> {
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
        Some(Class::Throttled) => NotSentKind::throttled(pace::wait_after_refusal(answer)),
        Some(Class::Denied) => NotSentKind::Denied,
        _ if answer.status == 429 => NotSentKind::throttled(pace::wait_after_refusal(answer)),
        // A proxy's page, a truncated response or an unexpected code. The probe retries the login.
        _ => NotSentKind::Unreachable,
    };
    let why = match row {
        Some(row) => row.reason(),
        None => refusal_code(answer.status).with(format_args!(
            "status {} and no token in the response",
            answer.status
        )),
    };
    let code = row.map_or(answer.status, |row| row.code).to_string();

    let mut failed = login_failed(kind, Some(code), &why, Some(answer.status), timing);
    failed.pause = throttled_wait(&failed.outcome).or_else(|| pace::pause(answer));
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
    let reason = cause.code.with(format_args!("login: {}", cause.detail));
    Box::new(Reply {
        outcome: not_sent(kind, code, reason),
        http_status,
        timing,
        pause: None,
    })
}

/// A token's lifetime: the earlier of 24 h and `expired`, read as Korean time against the vendor's
/// own clock.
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
    use crate::model::message::Outcome;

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
        let answer = Answer::for_tests(status, body);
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
        assert_eq!(kind(429, r#"{"code":5002}"#), NotSentKind::throttled(None));
        assert_eq!(kind(429, "<html>"), NotSentKind::throttled(None));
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
