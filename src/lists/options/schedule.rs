//! The send times and deadlines of an upload's rows. `tomorrow 09:00` means another time each day,
//! so it is resolved once per batch.

use jiff::Span;
use jiff::civil::{DateTime, Time};
use jiff::tz::TimeZone;

use crate::base::clock;
use crate::base::text::format;
use crate::base::text::remark::{Remark, remark};
use crate::base::text::time::{self, Towards};

/// How long ago a send time may be, because it can pass while somebody reads the preview.
const GRACE_MS: i64 = 5 * 60_000;

/// A value of `--expires`: each message expires with the day on which it is due.
pub(crate) const SENDING_DAY: &str = "sending-day";
/// A value of `--expires` that takes back the batch's.
pub(crate) const NO_DEADLINE: &str = "none";

/// The times that all rows share.
#[derive(Clone, Copy, Default)]
pub(crate) struct Common {
    /// `None`: immediately, or at each row's own time.
    pub(crate) not_before_ms: Option<i64>,
    pub(crate) expires_at_ms: Option<i64>,
}

/// The times of one message.
#[derive(Clone, Copy, PartialEq)]
pub(crate) struct Timing {
    /// Zero: immediately.
    pub(crate) not_before_ms: i64,
    pub(crate) expires_at_ms: Option<i64>,
}

impl Timing {
    /// Whether the deadline has passed, or is not after the send time.
    pub(crate) fn is_too_late(self, now_ms: i64) -> bool {
        self.expires_at_ms
            .is_some_and(|deadline_ms| deadline_ms <= self.not_before_ms.max(now_ms))
    }

    pub(crate) fn has_expired(self, now_ms: i64) -> bool {
        self.expires_at_ms
            .is_some_and(|deadline_ms| deadline_ms <= now_ms)
    }

    /// Whether both have the same effect. All send times in the past mean "immediately".
    pub(crate) fn is_like(self, other: Self, now_ms: i64) -> bool {
        (self.not_before_ms.max(now_ms), self.expires_at_ms)
            == (other.not_before_ms.max(now_ms), other.expires_at_ms)
    }
}

#[derive(Clone, Copy)]
pub(crate) struct Appointment {
    /// The local time in the sheet. Midnight, if the sheet has only a date.
    pub(crate) at: DateTime,
    pub(crate) starts_ms: i64,
    /// The latest deadline that its reminder can have.
    pub(crate) ends_ms: i64,
}

pub(crate) fn send_time(
    written: DateTime,
    before: Span,
    time_of_day: Option<Time>,
) -> Result<DateTime, jiff::Error> {
    let earlier = written.checked_sub(before)?;
    Ok(time_of_day.map_or(earlier, |time| earlier.date().to_datetime(time)))
}

pub(crate) fn has_hours(span: Span) -> bool {
    (span.get_hours(), span.get_minutes(), span.get_seconds()) != (0, 0, 0)
}

impl Common {
    pub(crate) fn require_upcoming(self, zone: &TimeZone) -> Result<(), Remark> {
        require_upcoming(self.not_before_ms, zone)?;

        let now_ms = clock::wall_ms();
        let Some(deadline_ms) = self
            .expires_at_ms
            .filter(|ms| *ms <= self.not_before_ms.unwrap_or(0).max(now_ms))
        else {
            return Ok(());
        };

        let time = format::date_and_time(deadline_ms, zone);
        Err(remark!(
            "PAST_DEADLINE",
            "the deadline, {time}, is not after the send time, so the messages could never be sent. Give a later one",
            "발송 기한({time})이 발송 시각보다 빨라 보낼 수 없습니다. 기한을 더 늦게 적어 주세요"
        ))
    }
}

pub(crate) fn require_upcoming(send_time_ms: Option<i64>, zone: &TimeZone) -> Result<(), Remark> {
    let Some(time_ms) = send_time_ms.filter(|ms| has_passed(*ms, clock::wall_ms())) else {
        return Ok(());
    };

    let time = format::date_and_time(time_ms, zone);
    Err(remark!(
        "TIME_PASSED",
        "the send time, {time}, has passed. Give a new date and time, or leave it out to send now",
        "발송 시각({time})이 지났습니다. 날짜와 시각을 새로 적거나, 바로 보내려면 비워 주세요"
    ))
}

pub(crate) fn parse(text: &str, zone: &TimeZone) -> Result<i64, Remark> {
    match time::parse(text, Towards::Future, &clock::local(clock::wall_ms(), zone)) {
        Ok(time) => Ok(time.as_millisecond()),
        Err(error) => Err(remark!(
            "INVALID_TIME",
            "the time {text:?} {error}",
            "시각 {text:?}을(를) 읽을 수 없습니다. ‘내일 09:00’처럼 적어 주세요"
        )),
    }
}

pub(crate) fn has_passed(time_ms: i64, now_ms: i64) -> bool {
    time_ms < now_ms - GRACE_MS
}

pub(crate) fn is_at_night(time_ms: i64, zone: &TimeZone) -> bool {
    !(8..21).contains(&clock::local(time_ms, zone).hour())
}
