//! The send times and deadlines of an upload's rows. `tomorrow 09:00` means another time each day,
//! so it is resolved once per batch.

use std::collections::BTreeSet;

use jiff::Span;
use jiff::civil::{Date, DateTime, Time};
use jiff::tz::TimeZone;

use super::identity::Batch;
use super::members::Known;
use super::{ListOptions, members};
use crate::base::clock::{self, DAY_MS};
use crate::base::text::remark::{Remark, remark};
use crate::base::text::time::{self, Towards};
use crate::model::mark;
use crate::store::outbox::batches::{Definition, Lead};

/// How long ago a send time may be, because it can pass while somebody reads the preview.
const GRACE_MS: i64 = 5 * 60_000;

/// A value of `--expires`: each message expires with the day on which it is due.
pub(crate) const SENDING_DAY: &str = "sending-day";
/// A value of `--expires` that takes back the batch's.
pub(super) const NO_DEADLINE: &str = "none";

/// The times that all rows share.
#[derive(Clone, Copy, Default)]
pub(super) struct Common {
    /// `None`: immediately, or at each row's own time.
    pub(super) not_before_ms: Option<i64>,
    pub(super) expires_at_ms: Option<i64>,
}

/// The times of one message.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct Timing {
    /// Zero: immediately.
    pub(super) not_before_ms: i64,
    pub(super) expires_at_ms: Option<i64>,
}

impl Timing {
    /// Whether the deadline has passed, or is not after the send time.
    pub(super) fn is_too_late(self, now_ms: i64) -> bool {
        self.expires_at_ms
            .is_some_and(|deadline_ms| deadline_ms <= self.not_before_ms.max(now_ms))
    }

    pub(super) fn has_expired(self, now_ms: i64) -> bool {
        self.expires_at_ms
            .is_some_and(|deadline_ms| deadline_ms <= now_ms)
    }

    /// Whether both have the same effect. All send times in the past mean "immediately".
    pub(super) fn is_like(self, other: Self, now_ms: i64) -> bool {
        (self.not_before_ms.max(now_ms), self.expires_at_ms)
            == (other.not_before_ms.max(now_ms), other.expires_at_ms)
    }
}

#[derive(Clone, Copy)]
pub(super) struct Appointment {
    /// The local time in the sheet. Midnight, if the sheet has only a date.
    pub(super) at: DateTime,
    pub(super) starts_ms: i64,
    /// The latest deadline that its reminder can have.
    pub(super) ends_ms: i64,
}

/// Relates the times of earlier messages to appointments.
pub(super) struct Calendar<'a> {
    pub(super) zone: &'a TimeZone,
    pub(super) now_ms: i64,
    /// The batch's definition before this upload.
    pub(super) batch: &'a Definition,
}

impl Calendar<'_> {
    pub(super) fn local(&self, time_ms: i64) -> DateTime {
        clock::local(time_ms, self.zone).datetime()
    }

    pub(super) fn day(&self, time_ms: i64) -> Date {
        self.local(time_ms).date()
    }

    /// A reminder's stored appointment, or else its deadline, which is usually the same.
    pub(super) fn appointment_of(&self, known: &Known) -> Option<DateTime> {
        known
            .appointment
            .or_else(|| known.timing.expires_at_ms.map(|ms| self.local(ms)))
    }

    /// Whether a message without a stored appointment may be about another one. A deadline from
    /// `--expires` fits many appointments, and any deadline at midnight may come from
    /// `sending-day`.
    pub(super) fn may_be_about_another(&self, known: &Known, appointment: Appointment) -> bool {
        let is_shared = known.timing.expires_at_ms.is_some_and(|deadline_ms| {
            self.batch.expires_at_ms == Some(deadline_ms)
                || self.batch.deadlines_ms.contains(&deadline_ms)
        });
        let implied = self
            .appointment_of(known)
            .filter(|at| !is_shared && at.time() != Time::MIN);

        known.appointment.is_none()
            && self.batch.has_had_expires()
            && implied != Some(appointment.at)
    }

    pub(super) fn is_over(&self, known: &Known) -> bool {
        self.has_passed(known.appointment, known.timing.expires_at_ms)
    }

    /// Whether both the deadline and the appointment, if there is one, have passed.
    pub(super) fn has_passed(
        &self,
        appointment: Option<DateTime>,
        expires_at_ms: Option<i64>,
    ) -> bool {
        expires_at_ms.is_some_and(|deadline_ms| deadline_ms <= self.now_ms)
            && appointment.is_none_or(|at| at <= self.local(self.now_ms))
    }

    /// The earliest send time that this upload, with the times `own`, or any earlier one would give
    /// an appointment.
    pub(super) fn first_due_ms(&self, appointment: Appointment, own: Timing) -> i64 {
        self.due_times_ms(appointment)
            .fold(own.not_before_ms, i64::min)
    }

    /// An appointment's send times, one for each lead time that the batch has had.
    fn due_times_ms(&self, appointment: Appointment) -> impl Iterator<Item = i64> {
        let due_ms = move |lead: Lead| {
            let time_of_day = lead.at.as_deref().and_then(time::time_of_day);
            let due =
                send_time(appointment.at, time::lead_time(&lead.before)?, time_of_day).ok()?;
            let due = due.to_zoned_datetime(self.zone.clone()).ok()?;
            Some(due.timestamp().as_millisecond())
        };
        self.batch.all_leads().into_iter().filter_map(due_ms)
    }

    /// The deadlines that a reminder of this appointment can have, under any options that the batch
    /// has had.
    pub(super) fn deadlines_ms(&self, appointment: Appointment, own: Timing) -> BTreeSet<i64> {
        let batch = self.batch;
        let mut all = BTreeSet::from_iter(batch.expires_at_ms);
        if !batch.deadlines_ms.is_empty() {
            let first_due_ms = self.first_due_ms(appointment, own);
            all.extend(batch.deadlines_ms.range(first_due_ms + 1..));
        }
        if batch.has_had_sending_day || batch.written.expires.as_deref() == Some(SENDING_DAY) {
            all.extend(
                self.due_times_ms(appointment)
                    .map(|due_ms| end_of_day(due_ms, self.zone)),
            );
        }

        all.retain(|deadline_ms| *deadline_ms <= appointment.starts_ms);
        all.extend([appointment.starts_ms, appointment.ends_ms]);
        all.extend(own.expires_at_ms);
        all
    }

    /// Whether an appointment is upcoming. One without a time of day lasts until its day ends.
    pub(super) fn is_ahead(&self, time: mark::Time) -> bool {
        const DAY: i64 = DAY_MS / 1_000;
        let end = if time % DAY == 0 { time + DAY } else { time };
        end > mark::time(self.local(self.now_ms))
    }
}

pub(super) fn send_time(
    written: DateTime,
    before: Span,
    time_of_day: Option<Time>,
) -> Result<DateTime, jiff::Error> {
    let earlier = written.checked_sub(before)?;
    Ok(time_of_day.map_or(earlier, |time| earlier.date().to_datetime(time)))
}

/// The midnight after a time.
pub(super) fn end_of_day(time_ms: i64, zone: &TimeZone) -> i64 {
    let next = clock::local(time_ms, zone)
        .date()
        .tomorrow()
        .and_then(|day| day.to_datetime(Time::MIN).to_zoned_datetime(zone.clone()));

    match next {
        Ok(next) => next.timestamp().as_millisecond(),
        Err(_) => time_ms.saturating_add(DAY_MS),
    }
}

pub(super) fn has_hours(span: Span) -> bool {
    (span.get_hours(), span.get_minutes(), span.get_seconds()) != (0, 0, 0)
}

impl Common {
    /// Resolves `--at` and `--expires`. If one is written as in the earlier upload, or omitted, the
    /// batch's time applies.
    pub(super) fn resolve(
        options: &ListOptions,
        batch: &Batch,
        zone: &TimeZone,
    ) -> Result<Self, Remark> {
        let now_ms = clock::wall_ms();
        let known = &batch.definition;
        let upcoming_ms = members::usual_time(&batch.members)
            .or(known.not_before_ms)
            .filter(|time_ms| *time_ms > now_ms);

        let not_before_ms = match options.at.as_deref() {
            _ if !options.at_columns.is_empty() => None,
            None => upcoming_ms,
            Some(text) if text.eq_ignore_ascii_case("now") => None,
            Some(_) if !batch.is_new && options.at == known.at => {
                upcoming_ms.or(known.not_before_ms)
            }
            Some(text) => Some(parse(text, zone)?),
        };

        let expires_at_ms = match options.expires.as_deref() {
            Some(SENDING_DAY) if options.at_columns.is_empty() => {
                Some(end_of_day(not_before_ms.unwrap_or(0).max(now_ms), zone))
            }
            Some(SENDING_DAY | NO_DEADLINE) => None,
            Some(text) if options.expires != known.written.expires => Some(parse(text, zone)?),
            _ => known.expires_at_ms,
        };

        Ok(Self {
            not_before_ms,
            expires_at_ms,
        })
    }

    pub(super) fn require_upcoming(self, zone: &TimeZone) -> Result<(), Remark> {
        let now_ms = clock::wall_ms();
        if let Some(time_ms) = self.not_before_ms
            && has_passed(time_ms, now_ms)
        {
            let time = describe(time_ms, zone);
            return Err(remark!(
                "TIME_PASSED",
                "the send time of this list, {time}, has passed. Give a date and time for the new rows, or leave it out to send them now",
                "발송 시각({time})이 지났습니다. 날짜와 시각을 새로 적거나, 바로 보내려면 비워 주세요"
            ));
        }

        let Some(deadline_ms) = self
            .expires_at_ms
            .filter(|ms| *ms <= self.not_before_ms.unwrap_or(0).max(now_ms))
        else {
            return Ok(());
        };

        let time = describe(deadline_ms, zone);
        Err(remark!(
            "PAST_DEADLINE",
            "the deadline, {time}, is not after the send time, so the messages could never be sent. Give a later one",
            "발송 기한({time})이 발송 시각보다 빨라 보낼 수 없습니다. 기한을 더 늦게 적어 주세요"
        ))
    }
}

pub(super) fn parse(text: &str, zone: &TimeZone) -> Result<i64, Remark> {
    match time::parse(text, Towards::Future, &clock::local(clock::wall_ms(), zone)) {
        Ok(time) => Ok(time.as_millisecond()),
        Err(error) => Err(remark!(
            "INVALID_TIME",
            "the time {text:?} {error}",
            "시각 {text:?}을(를) 읽을 수 없습니다. ‘내일 09:00’처럼 적어 주세요"
        )),
    }
}

pub(super) fn has_passed(time_ms: i64, now_ms: i64) -> bool {
    time_ms < now_ms - GRACE_MS
}

pub(super) fn is_at_night(time_ms: i64, zone: &TimeZone) -> bool {
    !(8..21).contains(&clock::local(time_ms, zone).hour())
}

pub(super) fn describe(time_ms: i64, zone: &TimeZone) -> String {
    clock::local(time_ms, zone)
        .strftime("%Y-%m-%d %H:%M")
        .to_string()
}
