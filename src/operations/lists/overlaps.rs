//! Compares a file with the other recent batches: it may be the same sheet under another name, or have a second reminder of their
//! appointments. Each batch has its own secret, so a number is looked up in one batch after the other.

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::DateTime;
use ring::hmac;

use super::identity;
use super::key::RowKey;
use super::members::{self, Known, Members};
use super::plan::{Checked, Plan};
use super::report::{Overlap, RelatedReminder};
use super::schedule::Timing;
use crate::base::text::remark::{Remark, remark};
use crate::model::content::Number;
use crate::model::lifecycle::Status;
use crate::model::reason::{self, ReasonCode};
use crate::operations::sources::store::OwnOutbox;
use crate::operations::text::words;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::admin::batches::MemberQuery;
use crate::store::inbox::admin::sheet_rows;
use crate::store::outbox::OWN;
use crate::store::outbox::batches::Definition;
use crate::store::outbox::sqlite::batches;

/// A batch is compared until its last message was due this long ago.
const RECENT_MS: i64 = 30 * 86_400_000;

struct Other {
    batch: Definition,
    secret: hmac::Key,
    members: Members,
}

impl Other {
    fn messages_to(&self, number: &Number) -> impl Iterator<Item = (&RowKey, &Known)> {
        self.members.range(RowKey::new(&self.secret, number.e164(), &[]).siblings())
    }
}

impl Plan<'_> {
    pub(super) fn compare_with_other_batches(&mut self, operator: &Operator) -> Result<(), Refusal> {
        let dropped = self.dropped_appointments();
        if dropped.is_empty() && self.to_send().chain(self.to_change()).next().is_none() {
            return Ok(());
        }
        let mut duplicates = BTreeMap::new();
        for batch in identity::latest_definitions(operator)? {
            let is_recent = batch
                .last_time_ms
                .map_or(!identity::is_too_old(operator, &batch), |last_ms| last_ms > self.now_ms - RECENT_MS);
            let batch_key = &batch.key();
            if !is_recent || *batch_key == self.composer.blank.dedup_key {
                continue;
            }
            let other = Other {
                members: members::load(
                    operator,
                    &batch.source,
                    MemberQuery { batch_key, with_payloads: true },
                )?,
                secret: hmac::Key::new(hmac::HMAC_SHA256, batch.secret.as_bytes()),
                batch,
            };
            self.find_overlaps(&other, &mut duplicates);
            self.find_related(operator, &other, &dropped)?;
        }
        self.leave_out_duplicates(&duplicates);
        Ok(())
    }

    /// Adds to `duplicates` the rows whose reminder the other batch has, with its name.
    fn find_overlaps(&mut self, other: &Other, duplicates: &mut BTreeMap<u32, String>) {
        let texts = BTreeSet::from_iter(other.members.values().filter_map(|known| known.content));
        let times = BTreeSet::from_iter(
            other.members.values().filter_map(|known| self.calendar.appointment_of(known)),
        );
        let mut overlap = Overlap { batch: other.batch.name.clone(), ..Overlap::default() };
        let has_appointments = other.batch.written.before.is_some();
        for row in self.to_send().chain(self.to_change()) {
            let at = row.appointment.map(|appointment| appointment.at);
            if !texts.contains(&row.content) && at.is_none_or(|at| !times.contains(&at)) {
                continue;
            }
            let Ok(number) = self.composer.number(&self.row(row.row)) else { continue };
            let is_alike = |known: &&Known| match row.appointment.filter(|_| has_appointments) {
                Some(appointment) if known.appointment.is_none() => {
                    self.calendar.fits_deadline(appointment, row.timing, known.timing)
                }
                Some(appointment) => known.appointment == Some(appointment.at),
                None => known.content == Some(row.content),
            };
            let alike = Vec::from_iter(other.messages_to(&number).map(|(_, known)| known).filter(is_alike));
            if has_appointments && at.is_some() && alike.iter().any(|known| self.is_duplicate(row, known)) {
                duplicates.entry(row.row).or_insert_with(|| other.batch.name.clone());
                overlap.left_out += 1;
            } else if alike.iter().any(|known| known.was_requested || known.may_still_go()) {
                overlap.rows.push(row.row);
            } else if !alike.is_empty() {
                overlap.cancelled_rows.push(row.row);
            }
        }
        if overlap.left_out > 0 || !overlap.rows.is_empty() || !overlap.cancelled_rows.is_empty() {
            self.report.overlaps.push(overlap);
        }
    }

    /// Whether a reminder of the same appointment makes this one needless, or shows it to be unwanted.
    fn is_duplicate(&self, row: &Checked, known: &Known) -> bool {
        let is_unwanted = known.status == Some(Status::Cancelled)
            && reason::code(known.reason.as_deref()) == Some(ReasonCode::Cancel)
            && !known.facts.is_cancelled_in_bulk;
        let may_have_gone = known.was_requested && known.status != Some(Status::Failed);
        // An overdue reminder has the day for which it was meant, and that on which it goes.
        let days = |timing: Timing, goes_ms: i64| {
            (self.calendar.day(timing.not_before_ms), self.calendar.day(timing.not_before_ms.max(goes_ms)))
        };
        let went_ms =
            if known.may_still_go() || is_unwanted { Some(self.now_ms) } else { known.changed_at_ms };
        let (ours, theirs) = (days(row.timing, self.now_ms), days(known.timing, went_ms.unwrap_or(0)));
        (known.may_still_go() || may_have_gone || is_unwanted)
            && known.content == Some(row.content)
            && ours.0 <= theirs.1
            && theirs.0 <= ours.1
    }

    fn leave_out_duplicates(&mut self, duplicates: &BTreeMap<u32, String>) {
        self.additions.retain(|row| !duplicates.contains_key(&row.row));
        if let Some(update) = &mut self.update {
            let needless = update.changed.extract_if(.., |row| duplicates.contains_key(&row.row));
            update.removed.extend(needless.map(|row| row.key));
        }
        for (row, batch) in duplicates {
            self.digest.update(format!("without {row}").as_bytes());
            self.report.duplicates += 1;
            let remark = remark!(
                "IN_OTHER_BATCH",
                "the batch {batch} has the same reminder, which waits, may have gone, or was cancelled for this customer",
                "‘{batch}’ 명단에 같은 알림이 있습니다. 대기 중이거나, 이미 보냈거나, 담당자가 취소한 알림입니다"
            );
            self.report.leave_out(*row, remark);
        }
        for overlap in &mut self.report.overlaps {
            overlap.rows.retain(|row| !duplicates.contains_key(row));
            overlap.cancelled_rows.retain(|row| !duplicates.contains_key(row));
        }
    }

    /// The messages of this batch whose appointments an update no longer has, by the time of the appointment.
    fn dropped_appointments(&self) -> BTreeMap<DateTime, Vec<RowKey>> {
        let mut dropped = BTreeMap::<_, Vec<_>>::new();
        if self.update.is_none() || !self.composer.has_appointments() || self.report.is_stopped_by_rows() {
            return dropped;
        }
        let moved = self
            .in_file
            .values()
            .filter(|row| row.has_moved)
            .filter_map(|row| self.members.get_key_value(&row.key));
        for (key, known) in self.deleted().chain(moved).filter(|(_, known)| !self.calendar.is_over(known)) {
            self.calendar
                .appointment_of(known)
                .into_iter()
                .for_each(|at| dropped.entry(at).or_default().push(*key));
        }
        dropped
    }

    /// Lists the other batch's waiting reminders of dropped appointments.
    fn find_related(
        &mut self,
        operator: &Operator,
        other: &Other,
        dropped: &BTreeMap<DateTime, Vec<RowKey>>,
    ) -> Result<(), Refusal> {
        let waiting_at = |known: &Known| self.calendar.appointment_of(known).filter(|_| known.may_still_go());
        let times = BTreeSet::from_iter(other.members.values().filter_map(waiting_at));
        let (mut outbox, mut found) = (OwnOutbox::open(operator)?, BTreeMap::new());
        for (at, keys) in dropped.iter().filter(|(at, _)| times.contains(at)) {
            for key in keys {
                let message =
                    outbox.run(|outbox| batches::with_key(outbox, &self.composer.dedup_key(*key)))?;
                let Some((message, _)) = message else { continue };
                let Ok(number) = Number::parse(&message.recipient, self.settings.agent.region) else {
                    continue;
                };
                let has_time =
                    |row: &&Checked| row.appointment.is_some_and(|appointment| appointment.at == *at);
                let remaining =
                    Vec::from_iter(self.in_file.range(key.siblings()).map(|(_, row)| row).filter(has_time));
                let is_dropped = |(_, known): &(&RowKey, &Known)| {
                    waiting_at(known) == Some(*at)
                        && !known.person.is_other_than(self.members[key].person)
                        && remaining
                            .iter()
                            .all(|row| known.person.is_other_than(self.composer.person(&self.row(row.row))))
                };
                for (key, known) in other.messages_to(&number).filter(is_dropped) {
                    found.insert(*key, (words::masked(&message.recipient), known.timing.not_before_ms));
                }
            }
        }
        for (key, (recipient, not_before_ms)) in found {
            let dedup_key = format!("{}:{key}", other.batch.key());
            let reminder = RelatedReminder {
                batch: other.batch.name.clone(),
                row: sheet_rows::of_key(&*operator.read()?, &dedup_key)?.unwrap_or_default(),
                not_before_ms: Some(not_before_ms).filter(|ms| *ms > self.now_ms),
                can_cancel: other.batch.source == OWN,
                recipient,
                dedup_key,
            };
            self.report.related.push(reminder);
        }
        Ok(())
    }

    pub(super) fn overlap_warnings(&self) -> Vec<Remark> {
        let mut all = Vec::new();
        for Overlap { batch, rows, cancelled_rows, left_out } in &self.report.overlaps {
            all.extend((*left_out > 0).then(|| {
                remark!(
                    "IN_OTHER_BATCH",
                    "rows are left out because the batch {batch} has their reminders: {left_out}. If this is its sheet, update that batch",
                    "{left_out}개 행은 ‘{batch}’ 명단에 같은 알림이 있어 보내지 않습니다. 같은 명단이면 그 명단을 고쳐 올려 주세요"
                )
            }));
            all.extend(super::doubts::about_rows(rows, &remark!(
                "OVERLAP",
                "these rows will be sent, although the batch {batch} has the same text or appointment for their numbers",
                "‘{batch}’ 명단에도 같은 번호로 같은 내용이나 예약의 메시지가 있지만 발송합니다"
            )));
            all.extend(super::doubts::about_rows(cancelled_rows, &remark!(
                "OVERLAP",
                "these rows will be sent, although their messages in the batch {batch} were cancelled or ended unsent",
                "‘{batch}’ 명단에서는 취소했거나 보내지 않은 행이지만 발송합니다"
            )));
        }
        let staying = Vec::from_iter(
            self.report.related.iter().filter(|one| !(one.can_cancel && self.options.cancel_related)),
        );
        let batches =
            Vec::from_iter(BTreeSet::from_iter(staying.iter().map(|one| one.batch.as_str()))).join(", ");
        let count = staying.len();
        all.extend((count > 0).then(|| {
            remark!(
                "RELATED_REMINDERS",
                "reminders in {batches} are about appointments that this file no longer has, and will still be sent: {count}",
                "이 파일에서 빠지거나 바뀐 예약의 알림 {count}건이 ‘{batches}’ 명단에 남아 있습니다. 함께 취소하지 않으면 그대로 발송됩니다"
            )
        }));
        all
    }
}
