//! Parses rate limit headers: `Retry-After`, `[X-]RateLimit-Remaining` and `-Reset`, and
//! `RateLimit`. The last is written as `limit=100, remaining=0, reset=30`
//! (draft-ietf-httpapi-ratelimit-headers-03) or `"policy";r=0;t=30` (since -08).

use std::time::Duration;

use jiff::fmt::rfc2822;

use super::client::Answer;
use crate::base::clock::wall_ms;

/// The shortest wait that a header can ask for.
pub(crate) const PAUSE_MIN: Duration = Duration::from_secs(1);
/// The longest wait that a header can ask for, so that a wrong one cannot stop a destination for
/// days.
pub(crate) const PAUSE_MAX: Duration = Duration::from_secs(3600);

/// The longest wait if the number may be in seconds or in milliseconds. A wait that is too short
/// costs only one refused request.
const UNCERTAIN_MAX: Duration = Duration::from_secs(5);

/// The wait after a refusal: `Retry-After`, or else the latest reset of an exhausted quota, or else
/// of any quota.
pub(crate) fn wait_after_refusal(answer: &Answer) -> Option<Duration> {
    if let Some(wait) = retry_after(answer) {
        return Some(wait);
    }

    let quotas = quotas(answer);
    let exhausted = quotas.iter().filter(|quota| quota.used_up);
    let latest_reset = exhausted.filter_map(|quota| quota.reset).max();
    latest_reset.or_else(|| quotas.iter().filter_map(|quota| quota.reset).max())
}

/// The wait in `Retry-After`, as seconds or as a date, or else in `X-Retry-After`.
fn retry_after(answer: &Answer) -> Option<Duration> {
    if let Some(text) = answer.header("retry-after")
        && let Some(wait) = seconds(text).or_else(|| until_date(text, their_now_ms(answer)))
    {
        return Some(wait);
    }

    let wait = seconds(answer.header("x-retry-after")?)?;
    Some(wait.min(UNCERTAIN_MAX))
}

/// The pause that any response asks for, by `Retry-After` or an exhausted quota. A reset time alone
/// is routine and asks for none.
pub(crate) fn pause(answer: &Answer) -> Option<Duration> {
    retry_after(answer).or_else(|| quota_pause(answer))
}

/// The pause until every exhausted quota has been reset.
pub(crate) fn quota_pause(answer: &Answer) -> Option<Duration> {
    quotas(answer)
        .into_iter()
        .filter(|quota| quota.used_up)
        .map(|quota| quota.reset.unwrap_or(PAUSE_MIN))
        .max()
}

/// The state of one of the vendor's rate limits.
#[derive(Default)]
struct Quota {
    used_up: bool,
    /// Time until the quota resets.
    reset: Option<Duration>,
}

impl Quota {
    /// Applies one `name=value` of a `RateLimit` header, whose form decides the two keys.
    fn apply(&mut self, remaining_key: &str, reset_key: &str, pair: &str) {
        let Some((name, value)) = pair.split_once('=') else {
            return;
        };
        let name = name.trim();
        let value = value.trim();

        if name.eq_ignore_ascii_case(remaining_key) {
            self.used_up = is_used_up(value);
        } else if name.eq_ignore_ascii_case(reset_key) {
            self.reset = seconds(value);
        }
    }
}

fn is_used_up(remaining: &str) -> bool {
    remaining
        .parse::<f64>()
        .is_ok_and(|remaining| remaining <= 0.0)
}

/// The quotas in all of the response's headers. An absent header gives an empty quota.
fn quotas(answer: &Answer) -> Vec<Quota> {
    let from_headers = |remaining, reset| Quota {
        used_up: answer.header(remaining).is_some_and(is_used_up),
        reset: answer
            .header(reset)
            .and_then(|text| parse_reset(text, answer)),
    };
    let mut all = vec![
        from_headers("ratelimit-remaining", "ratelimit-reset"),
        from_headers("x-ratelimit-remaining", "x-ratelimit-reset"),
    ];

    for (name, value) in &answer.headers {
        if !name.eq_ignore_ascii_case("ratelimit") {
            continue;
        }

        // The older form spreads one quota over several members. The newer form has one quota per
        // member.
        let value = unquoted(value);
        let mut older_form = Quota::default();
        for member in value.split(',') {
            let mut newer_form = Quota::default();
            for pair in member.split(';') {
                older_form.apply("remaining", "reset", pair);
                newer_form.apply("r", "t", pair);
            }
            all.push(newer_form);
        }
        all.push(older_form);
    }

    all
}

/// Removes quoted strings, because a policy's name may contain separators.
fn unquoted(text: &str) -> String {
    let mut quoted = false;
    let mut escaped = false;
    let mut kept = String::new();

    for letter in text.chars() {
        if !quoted && letter != '"' {
            kept.push(letter);
        }
        match letter {
            _ if escaped => escaped = false,
            '\\' if quoted => escaped = true,
            '"' => quoted = !quoted,
            _ => {}
        }
    }

    kept
}

/// The smallest number that is read as a Unix time (2001-09-09) rather than as a duration.
const UNIX_S_MIN: f64 = 1e9;
/// The smallest Unix time that is read as milliseconds rather than as seconds.
const UNIX_MS_MIN: f64 = 1e12;

/// Parses a reset time: seconds from now, or a Unix time in seconds or milliseconds on the vendor's
/// clock.
fn parse_reset(text: &str, answer: &Answer) -> Option<Duration> {
    let number: f64 = text.parse().ok()?;
    match unix_ms(number) {
        Some(at_ms) if number < 1e15 => Some(wait_until(at_ms, their_now_ms(answer))),
        _ => seconds(text),
    }
}

/// Reads a Unix time in seconds or in milliseconds. `None` if the number is too small to be one.
pub(crate) fn unix_ms(number: f64) -> Option<i64> {
    if number >= UNIX_MS_MIN {
        Some(number as i64)
    } else if number >= UNIX_S_MIN {
        Some((number * 1_000.0) as i64)
    } else {
        None
    }
}

fn seconds(text: &str) -> Option<Duration> {
    let seconds: f64 = text.parse().ok()?;
    if !seconds.is_finite() {
        return None;
    }

    let seconds = seconds.clamp(PAUSE_MIN.as_secs_f64(), PAUSE_MAX.as_secs_f64());
    Some(Duration::from_secs_f64(seconds))
}

fn until_date(text: &str, now_ms: i64) -> Option<Duration> {
    Some(wait_until(http_date_ms(text)?, now_ms))
}

fn wait_until(at_ms: i64, now_ms: i64) -> Duration {
    let ahead_ms = at_ms.saturating_sub(now_ms).max(0);
    Duration::from_millis(ahead_ms.unsigned_abs()).clamp(PAUSE_MIN, PAUSE_MAX)
}

/// The response's `Date`, so that an error in our clock does not change a wait. Falls back to our
/// clock.
pub(crate) fn their_now_ms(answer: &Answer) -> i64 {
    answer
        .header("date")
        .and_then(http_date_ms)
        .unwrap_or_else(wall_ms)
}

pub(crate) fn http_date_ms(text: &str) -> Option<i64> {
    static PARSER: rfc2822::DateTimeParser = rfc2822::DateTimeParser::new().relaxed_weekday(true);
    PARSER
        .parse_timestamp(text)
        .ok()
        .map(jiff::Timestamp::as_millisecond)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(headers: &[(&str, &str)]) -> Answer {
        let headers = headers
            .iter()
            .map(|(name, value)| (name.to_string(), value.to_string()))
            .collect();
        Answer {
            headers,
            ..Answer::for_tests(429, "")
        }
    }

    #[track_caller]
    fn check(headers: &[(&str, &str)], wait: Option<f64>) {
        let got = wait_after_refusal(&answer(headers));
        assert_eq!(got, wait.map(Duration::from_secs_f64), "{headers:?}");
    }

    #[test]
    fn reads_every_way_of_writing_a_wait() {
        check(&[], None);
        check(&[("retry-after", "7")], Some(7.0));
        check(&[("retry-after", "0")], Some(1.0));
        check(&[("retry-after", "-5")], Some(1.0));
        check(&[("retry-after", "999999999999999999999")], Some(3600.0));
        check(
            &[("retry-after", "soon"), ("ratelimit-reset", "3.5")],
            Some(3.5),
        );
        check(&[("ratelimit-reset", "0.299")], Some(1.0));
        check(&[("ratelimit-reset", "60000")], Some(3600.0));
        check(&[("ratelimit-reset", "NaN")], None);
        check(&[("ratelimit-reset", "inf")], None);
        check(&[("ratelimit-reset", "")], None);
    }

    #[test]
    fn a_date_is_seen_from_the_senders_clock() {
        let sent = ("date", "Sun, 06 Nov 1994 08:49:37 GMT");
        check(
            &[sent, ("retry-after", "Sun, 06 Nov 1994 08:50:07 GMT")],
            Some(30.0),
        );
        check(
            &[sent, ("retry-after", "Sun, 06 Nov 1994 08:00:00 GMT")],
            Some(1.0),
        );
        check(
            &[sent, ("retry-after", "Mon, 07 Nov 1994 08:49:37 GMT")],
            Some(3600.0),
        );
        check(
            &[("retry-after", "Sun, 06 Nov 1994 08:50:07 GMT")],
            Some(1.0),
        );
    }

    #[test]
    fn a_budget_is_read_in_every_way_that_is_in_use() {
        // 784_111_777: before the first Unix time that is taken for one
        let sent = ("date", "Sun, 06 Nov 1994 08:49:37 GMT");
        let later = ("date", "Fri, 01 Jan 2027 00:00:00 GMT"); // 1_798_761_600
        for (headers, after_refusal, pause) in [
            // draft -08 on: a list of policies
            (
                &[("RateLimit", "\"default\";r=0;t=30")][..],
                Some(30.0),
                Some(30.0),
            ),
            (&[("ratelimit", "\"default\";r=50;t=30")], Some(30.0), None),
            (
                &[("ratelimit", "\"a, b;r=0;t=99 \\\" r=0\"; r=1; t=7")],
                Some(7.0),
                None,
            ),
            (
                &[(
                    "ratelimit",
                    "\"burst\";r=3;t=2, \"day\";r=0;t=600,\"x\";r=9;t=3000",
                )],
                Some(600.0),
                Some(600.0),
            ),
            (&[("ratelimit", "burst;r=0")], None, Some(1.0)),
            (
                &[("ratelimit", "\"p\";r=0;t=999999999")],
                Some(3600.0),
                Some(3600.0),
            ),
            (&[("ratelimit", "\"p\";r=0;t=-5")], Some(1.0), Some(1.0)),
            (&[("ratelimit", "\"p\";r=soon;t=5")], Some(5.0), None),
            (
                &[("ratelimit", "\"p\";r=NaN;t=inf;pk=:cHsdsRa894==:")],
                None,
                None,
            ),
            (&[("ratelimit", "\"never closed;r=0;t=30")], None, None),
            (
                &[("ratelimit", ""), ("RateLimit", "\"b\";r=0;t=4")],
                Some(4.0),
                Some(4.0),
            ),
            // draft -03 to -07: a dictionary
            (
                &[("ratelimit", "limit=100, remaining=0, reset=30")],
                Some(30.0),
                Some(30.0),
            ),
            (
                &[("ratelimit", "limit=100, remaining=50, reset=30")],
                Some(30.0),
                None,
            ),
            (
                &[("ratelimit", "limit=100;remaining=0;reset=30")],
                Some(30.0),
                Some(30.0),
            ),
            (&[("ratelimit", "limit=0, reset=30")], Some(30.0), None),
            // X-: seconds, or a Unix time by the sender's clock
            (
                &[("X-RateLimit-Remaining", "0"), ("X-RateLimit-Reset", "12")],
                Some(12.0),
                Some(12.0),
            ),
            (
                &[("x-ratelimit-remaining", "1"), ("x-ratelimit-reset", "12")],
                Some(12.0),
                None,
            ),
            (
                &[
                    later,
                    ("x-ratelimit-remaining", "0"),
                    ("x-ratelimit-reset", "1798761645"),
                ],
                Some(45.0),
                Some(45.0),
            ),
            (
                &[
                    later,
                    ("x-ratelimit-remaining", "0"),
                    ("x-ratelimit-reset", "1798761645500"),
                ],
                Some(45.5),
                Some(45.5),
            ),
            (
                &[
                    later,
                    ("x-ratelimit-remaining", "0"),
                    ("x-ratelimit-reset", "1798761000"),
                ],
                Some(1.0),
                Some(1.0),
            ),
            (
                &[
                    later,
                    ("x-ratelimit-remaining", "0"),
                    ("x-ratelimit-reset", "1999999999"),
                ],
                Some(3600.0),
                Some(3600.0),
            ),
            (
                &[
                    later,
                    ("ratelimit-remaining", "0"),
                    ("ratelimit-reset", "1798761645"),
                ],
                Some(45.0),
                Some(45.0),
            ),
            (
                &[
                    sent,
                    ("x-ratelimit-remaining", "0"),
                    ("x-ratelimit-reset", "1e300"),
                ],
                Some(3600.0),
                Some(3600.0),
            ),
            (
                &[
                    ("x-ratelimit-remaining", "-1"),
                    ("x-ratelimit-reset", "tomorrow"),
                ],
                None,
                Some(1.0),
            ),
            // Several quotas: the longest wait among the exhausted ones.
            (
                &[
                    ("x-ratelimit-remaining", "0"),
                    ("x-ratelimit-reset", "3"),
                    ("ratelimit", "\"p\";r=0;t=30"),
                ],
                Some(30.0),
                Some(30.0),
            ),
            (
                &[("retry-after", "4"), ("ratelimit", "\"p\";r=0;t=30")],
                Some(4.0),
                Some(4.0),
            ),
        ] {
            let span = |seconds: Option<f64>| seconds.map(Duration::from_secs_f64);
            let answer = answer(headers);
            assert_eq!(
                wait_after_refusal(&answer),
                span(after_refusal),
                "refused: {headers:?}"
            );
            assert_eq!(super::pause(&answer), span(pause), "any: {headers:?}");
        }
    }

    #[test]
    fn a_used_up_budget_or_an_open_wish_asks_for_a_pause() {
        let pause = |headers: &[(&str, &str)]| super::pause(&answer(headers));
        assert_eq!(
            pause(&[("ratelimit-remaining", "12"), ("ratelimit-reset", "9")]),
            None
        );
        assert_eq!(
            pause(&[("ratelimit-remaining", "0"), ("ratelimit-reset", "9")]),
            Some(Duration::from_secs(9))
        );
        assert_eq!(pause(&[("ratelimit-remaining", "0")]), Some(PAUSE_MIN));
        assert_eq!(pause(&[("ratelimit-reset", "9")]), None);
        assert_eq!(
            pause(&[("retry-after", "4"), ("ratelimit-remaining", "0")]),
            Some(Duration::from_secs(4))
        );
    }
}
