//! The send time of an upload's new rows. `tomorrow 09:00` means another time each day, so it is resolved once per batch.

use jiff::tz::TimeZone;

use super::identity::Batch;
use super::members;
use crate::base::clock;
use crate::base::text::remark::{Remark, remark};
use crate::base::text::time::{self, Towards};

/// A send time may pass while somebody reads the preview.
const GRACE_MS: i64 = 5 * 60_000;

/// `None`: immediately.
pub(super) fn resolve(at: Option<&str>, batch: &Batch, zone: &TimeZone) -> Result<Option<i64>, Remark> {
    let now_ms = clock::wall_ms();
    let first_ms = batch.definition.not_before_ms;
    let upcoming_ms = members::usual_time(&batch.members).or(first_ms).filter(|time_ms| *time_ms > now_ms);
    match at {
        None => Ok(upcoming_ms),
        Some(text) if text.eq_ignore_ascii_case("now") => Ok(None),
        Some(_) if !batch.is_new && at == batch.definition.at.as_deref() => Ok(upcoming_ms.or(first_ms)),
        Some(text) => match time::parse(text, Towards::Future, &clock::local(now_ms, zone)) {
            Ok(time) => Ok(Some(time.as_millisecond())),
            Err(error) => Err(remark!(
                "INVALID_TIME",
                "the send time {text:?} {error}",
                "발송 시각 {text:?}을(를) 읽을 수 없습니다. ‘내일 09:00’처럼 적어 주세요"
            )),
        },
    }
}

pub(super) fn require_upcoming(time_ms: Option<i64>, zone: &TimeZone) -> Result<(), Remark> {
    let Some(time_ms) = time_ms.filter(|time_ms| *time_ms < clock::wall_ms() - GRACE_MS) else {
        return Ok(());
    };
    let time = describe(time_ms, zone);
    Err(remark!(
        "TIME_PASSED",
        "the send time of this batch, {time}, has passed. Give a date and time for the new rows, or none to send them now",
        "발송 시각({time})이 지났습니다. 날짜와 시각을 새로 적거나, 바로 보내려면 비워 주세요"
    ))
}

pub(super) fn describe(time_ms: i64, zone: &TimeZone) -> String {
    clock::local(time_ms, zone).strftime("%Y-%m-%d %H:%M").to_string()
}
