//! Reads the times of an upload in the light of those that the batch has stored.

use std::collections::BTreeSet;

use jiff::civil::{Date, DateTime, Time};
use jiff::tz::TimeZone;

use super::identity::Batch;
use super::members::{self, Known};
use crate::base::clock::{self, DAY_MS};
use crate::base::text::remark::Remark;
use crate::base::text::time;
use crate::lists::options::ListOptions;
use crate::lists::options::schedule::{
    Appointment, Common, NO_DEADLINE, SENDING_DAY, Timing, parse, send_time,
};
use crate::model::mark;
use crate::store::outbox::batches::{Definition, Lead};

/// Relates the times of earlier messages to appointments.
pub(crate) struct Calendar<'a> {
    pub(crate) zone: &'a TimeZone,
    pub(crate) now_ms: i64,
    /// The batch's definition before this upload.
    pub(crate) batch: &'a Definition,
}

impl Calendar<'_> {
    pub(crate) fn local(&self, time_ms: i64) -> DateTime {
        clock::local(time_ms, self.zone).datetime()
    }

    pub(crate) fn day(&self, time_ms: i64) -> Date {
        self.local(time_ms).date()
    }

    /// A reminder's stored appointment, or else its deadline, which is usually the same.
    pub(crate) fn appointment_of(&self, known: &Known) -> Option<DateTime> {
        known
            .appointment
            .or_else(|| known.timing.expires_at_ms.map(|ms| self.local(ms)))
    }

    /// Whether a message without a stored appointment may be about another one. A deadline from
    /// `--expires` fits many appointments, and any deadline at midnight may come from
    /// `sending-day`.
    pub(crate) fn may_be_about_another(&self, known: &Known, appointment: Appointment) -> bool {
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

    pub(crate) fn is_over(&self, known: &Known) -> bool {
        self.has_passed(known.appointment, known.timing.expires_at_ms)
    }

    /// Whether both the deadline and the appointment, if there is one, have passed.
    pub(crate) fn has_passed(
        &self,
        appointment: Option<DateTime>,
        expires_at_ms: Option<i64>,
    ) -> bool {
        expires_at_ms.is_some_and(|deadline_ms| deadline_ms <= self.now_ms)
            && appointment.is_none_or(|at| at <= self.local(self.now_ms))
    }

    /// The earliest send time that this upload, with the times `own`, or any earlier one would give
    /// an appointment.
    pub(crate) fn first_due_ms(&self, appointment: Appointment, own: Timing) -> i64 {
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
    pub(crate) fn deadlines_ms(&self, appointment: Appointment, own: Timing) -> BTreeSet<i64> {
        let batch = self.batch;
        let mut all = BTreeSet::from_iter(batch.expires_at_ms);
        if !batch.deadlines_ms.is_empty() {
            let first_due_ms = self.first_due_ms(appointment, own);
            all.extend(batch.deadlines_ms.range(first_due_ms + 1..));
        }
        if batch.has_had_sending_day || batch.written.expires.as_deref() == Some(SENDING_DAY) {
            all.extend(
                self.due_times_ms(appointment)
                    .map(|due_ms| clock::end_of_day(due_ms, self.zone)),
            );
        }

        all.retain(|deadline_ms| *deadline_ms <= appointment.starts_ms);
        all.extend([appointment.starts_ms, appointment.ends_ms]);
        all.extend(own.expires_at_ms);
        all
    }

    /// Whether an appointment is upcoming. One without a time of day lasts until its day ends.
    pub(crate) fn is_ahead(&self, time: mark::Time) -> bool {
        const DAY: i64 = DAY_MS / 1_000;
        let end = if time % DAY == 0 { time + DAY } else { time };
        end > mark::time(self.local(self.now_ms))
    }
}

impl Common {
    /// Resolves `--at` and `--expires`. If one is written as in the earlier upload, or omitted, the
    /// batch's time applies.
    pub(crate) fn resolve(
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
            Some(SENDING_DAY) if options.at_columns.is_empty() => Some(clock::end_of_day(
                not_before_ms.unwrap_or(0).max(now_ms),
                zone,
            )),
            Some(SENDING_DAY | NO_DEADLINE) => None,
            Some(text) if options.expires != known.written.expires => Some(parse(text, zone)?),
            _ => known.expires_at_ms,
        };

        Ok(Self {
            not_before_ms,
            expires_at_ms,
        })
    }
}
