//! Compares a file with the other recent batches: it may be the same sheet under another name, or have a second reminder of their
//! appointments. Each batch has its own secret, so a number is looked up in one batch after the other.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use jiff::civil::DateTime;
use ring::hmac;

use super::appointments::Resemblance;
use super::identity;
use super::key::RowKey;
use super::members::{self, Known, Members, Person};
use super::plan::{Checked, Plan};
use super::report::{Overlap, RelatedReminder};
use super::schedule::{Calendar, Timing};
use crate::base::text::remark::remark;
use crate::model::content::Number;
use crate::model::lifecycle::Status;
use crate::model::reason::{self, ReasonCode};
use crate::operations::sources::store::OwnOutbox;
use crate::operations::text::words;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::admin::batches::MemberQuery;
use crate::store::inbox::admin::former_rows::Fate;
use crate::store::inbox::admin::sheet_rows::{self, SheetRow};
use crate::store::outbox::OWN;
use crate::store::outbox::batches::Definition;
use crate::store::outbox::sqlite::batches;

/// A batch is compared until its last message was due this long ago.
const RECENT_MS: i64 = 30 * 86_400_000;

/// A row that was left out because another batch had its reminder. It has a sheet row, and no message.
struct Claim {
    at: DateTime,
    person: Person,
    /// The batch's latest upload still had the row.
    is_current: bool,
}

/// What an upload notes of such rows.
#[derive(Default)]
pub(super) struct Claims {
    pub(super) in_file: Vec<Checked>,
    pub(super) gone: Vec<RowKey>,
    /// Dropped appointments of which another batch still reminds, so that a later update can still cancel that.
    pub(super) dropped: Vec<(RowKey, SheetRow, i64)>,
}

fn load_claims(
    operator: &Operator,
    batch_key: &str,
    members: &Members,
) -> Result<BTreeMap<RowKey, Claim>, Refusal> {
    let mut claims = BTreeMap::new();
    sheet_rows::visit(&*operator.read()?, batch_key, |key, row| {
        let claim = row.appointment().map(|at| Claim {
            at,
            person: Person::of(row),
            is_current: row.number.is_some(),
        });
        claims.extend(RowKey::parse(key).filter(|key| !members.contains_key(key)).zip(claim));
    })?;
    Ok(claims)
}

struct Other<'a> {
    calendar: Calendar<'a>,
    secret: hmac::Key,
    members: Members,
}

impl Other<'_> {
    fn keys_of(&self, number: &Number) -> RangeInclusive<RowKey> {
        RowKey::new(&self.secret, number.e164(), &[]).siblings()
    }
}

/// The appointments that an update no longer has, by their time.
type Dropped = BTreeMap<DateTime, Vec<(RowKey, Person)>>;

impl Plan<'_> {
    pub(super) fn compare_with_other_batches(&mut self, operator: &Operator) -> Result<(), Refusal> {
        let claims = load_claims(operator, &self.composer.blank.dedup_key, self.members)?;
        let dropped = self.dropped_appointments(&claims);
        if dropped.is_empty() && self.to_send().chain(self.to_change()).next().is_none() {
            return Ok(());
        }
        let mut duplicates = BTreeMap::new();
        for batch in identity::latest_definitions(operator)? {
            let batch_key = &batch.key();
            if !self.is_recent(operator, &batch) || *batch_key == self.composer.blank.dedup_key {
                continue;
            }
            let other = Other {
                members: members::load(
                    operator,
                    &batch.source,
                    MemberQuery { batch_key, with_payloads: true },
                )?,
                secret: hmac::Key::new(hmac::HMAC_SHA256, batch.secret.as_bytes()),
                calendar: Calendar { batch: &batch, ..self.calendar },
            };
            let mut overlap = self.find_overlap(&other, &mut duplicates);
            if !dropped.is_empty() && batch.source == OWN {
                self.find_related(operator, &other, &dropped)?;
                overlap.uncovered = self.count_uncovered(operator, &other, &dropped)?;
            }
            if overlap.left_out + overlap.uncovered > 0
                || !overlap.rows.is_empty()
                || !overlap.cancelled_rows.is_empty()
                || !overlap.moved_rows.is_empty() && self.may_be_a_copy(&other, &overlap)
            {
                self.report.overlaps.push(overlap);
            }
        }
        self.leave_out_duplicates(&duplicates);
        let is_noted = |row: &&Checked| {
            claims.get(&row.key).is_some_and(|claim| {
                claim.is_current && row.appointment.is_some_and(|own| own.at == claim.at)
            })
        };
        let unnoted =
            self.claims.in_file.iter().filter(|row| !is_noted(row) && self.calendar.batch.revision > 0);
        self.report.new_duplicates = unnoted.count() as u32;
        self.claims.gone = claims.into_keys().filter(|key| !self.in_file.contains_key(key)).collect();
        Ok(())
    }

    /// Release 0.3.0 did not record the last time, which can be far ahead in a batch with a time for each row.
    fn is_recent(&self, operator: &Operator, batch: &Definition) -> bool {
        let only_time_ms =
            batch.written.at_columns.is_empty().then(|| batch.not_before_ms.unwrap_or(batch.created_at_ms));
        batch.last_time_ms.or(only_time_ms).map_or_else(
            || !identity::is_too_old(operator, batch),
            |last_ms| last_ms > self.now_ms - RECENT_MS,
        )
    }

    /// Adds to `duplicates` the rows whose reminder the other batch has, with its name.
    fn find_overlap(&self, other: &Other<'_>, duplicates: &mut BTreeMap<u32, String>) -> Overlap {
        let batch = other.calendar.batch;
        let has_appointments = batch.written.before.is_some() && self.composer.has_appointments();
        let texts = BTreeSet::from_iter(other.members.values().filter_map(|known| known.content));
        let mut overlap = Overlap { batch: batch.name.clone(), ..Overlap::default() };
        for row in self
            .to_send()
            .chain(self.to_change())
            .filter(|row| has_appointments || texts.contains(&row.content))
        {
            let cells = self.row(row.row);
            let Ok(number) = self.composer.number(&cells) else { continue };
            let is_alike = |known: &&Known| match row.appointment.filter(|_| has_appointments) {
                Some(appointment) if known.appointment.is_none() => {
                    other.calendar.fits_deadline(appointment, row.timing, known.timing)
                }
                Some(appointment) => known.appointment == Some(appointment.at),
                None => known.content == Some(row.content),
            };
            let messages = || other.members.range(other.keys_of(&number)).map(|(_, known)| known);
            let alike = Vec::from_iter(messages().filter(is_alike));
            let is_live = |known: &Known| known.was_requested || known.may_still_go();
            let is_elsewhere = |known: &Known| {
                let person = self.composer.person(&cells);
                let is_lacking = known.appointment.is_some_and(|at| self.is_lacking(row.key, at, person));
                is_lacking
                    && is_live(known)
                    && !other.calendar.is_over(known)
                    && !known.person.is_other_than(person)
            };
            overlap.is_twin |= has_appointments && alike.iter().any(|known| self.has_same_day(row, known));
            // The text that it had then is lost, so only a later sending day can tell a second reminder from a copy.
            let may_have_gone =
                has_appointments && messages().any(|known| self.has_moved_in_doubt(other, row, known));
            if has_appointments && alike.iter().any(|known| self.is_duplicate(row, known))
                || may_have_gone
                    && self.calendar.day(row.timing.not_before_ms) <= self.calendar.day(self.now_ms)
            {
                duplicates.entry(row.row).or_insert_with(|| batch.name.clone());
                overlap.left_out += 1;
            } else if may_have_gone || alike.iter().any(|known| is_live(known)) {
                overlap.rows.push(row.row);
            } else if !alike.is_empty() {
                overlap.cancelled_rows.push(row.row);
            } else if has_appointments && messages().any(is_elsewhere) {
                overlap.moved_rows.push(row.row);
            }
        }
        overlap
    }

    /// Whether a message was about the row's appointment while it was in doubt.
    fn has_moved_in_doubt(&self, other: &Other<'_>, row: &Checked, known: &Known) -> bool {
        known.former.iter().filter(|former| former.fate == Fate::InDoubt).any(|former| {
            let name = self.composer.sheet_row(&self.row(row.row)).name;
            Resemblance::of(name.as_deref(), former.name.as_deref()) > Resemblance::Unlike
                && row.appointment.is_some_and(|own| {
                    other.calendar.may_be_same(own, row.timing, former.appointment(), former.expires_at_ms)
                })
        })
    }

    /// A customer at another time is usually a next visit, unless the lists have days in common or the file has nobody else.
    fn may_be_a_copy(&self, other: &Other<'_>, overlap: &Overlap) -> bool {
        let days = |times: Vec<DateTime>| Some((times.iter().min()?.date(), times.iter().max()?.date()));
        let ours = days(self.in_file.values().filter_map(|row| Some(row.appointment?.at)).collect());
        let theirs = days(other.members.values().filter_map(|known| known.appointment).collect());
        overlap.moved_rows.len() == self.in_file.len()
            || ours.zip(theirs).is_some_and(|(ours, theirs)| ours.0 <= theirs.1 && theirs.0 <= ours.1)
    }

    /// Whether the file has no row for this person at this time, and at the number of `key`.
    fn is_lacking(&self, key: RowKey, at: DateTime, person: Person) -> bool {
        let rows = self.in_file.range(key.siblings()).map(|(_, row)| row);
        let mut at_that_time =
            rows.filter(|row| row.appointment.is_some_and(|appointment| appointment.at == at));
        at_that_time.all(|row| person.is_other_than(self.composer.person(&self.row(row.row))))
    }

    /// Without names, a reminder for a time that the file still has is somebody else's if it quotes none of the rows' cells.
    fn quotes_no_row(&self, key: RowKey, at: DateTime, known: &Known) -> bool {
        let rows = self
            .in_file
            .range(key.siblings())
            .map(|(_, row)| row)
            .filter(|row| row.appointment.is_some_and(|own| own.at == at));
        let values = Vec::from_iter(rows.flat_map(|row| self.composer.other_values(&self.row(row.row))));
        let text = known.text.as_deref().filter(|_| known.person.name.is_none() && !values.is_empty());
        text.is_some_and(|text| values.iter().all(|value| !text.contains(value.as_str())))
    }

    /// Whether a reminder of the same appointment makes this one needless, or shows it to be unwanted.
    fn is_duplicate(&self, row: &Checked, known: &Known) -> bool {
        let is_unwanted = known.status == Some(Status::Cancelled)
            && (reason::code(known.reason.as_deref()) == Some(ReasonCode::Cancel) || known.content.is_none())
            && !known.facts.is_cancelled_in_bulk;
        let may_have_gone = known.was_requested && known.status != Some(Status::Failed);
        (known.may_still_go() || may_have_gone || is_unwanted)
            && known.content.is_none_or(|content| content == row.content)
            && self.has_same_day(row, known)
    }

    /// An overdue reminder has the day for which it was meant, and that on which it goes.
    fn has_same_day(&self, row: &Checked, known: &Known) -> bool {
        let days = |timing: Timing, goes_ms: i64| {
            (self.calendar.day(timing.not_before_ms), self.calendar.day(timing.not_before_ms.max(goes_ms)))
        };
        let went_ms = if known.was_requested && !known.may_still_go() {
            known.changed_at_ms
        } else {
            Some(self.now_ms)
        };
        let (ours, theirs) = (days(row.timing, self.now_ms), days(known.timing, went_ms.unwrap_or(0)));
        ours.0 <= theirs.1 && theirs.0 <= ours.1
    }

    fn leave_out_duplicates(&mut self, duplicates: &BTreeMap<u32, String>) {
        self.claims.in_file =
            self.additions.extract_if(.., |row| duplicates.contains_key(&row.row)).collect();
        self.claims.in_file.retain(|row| !self.members.contains_key(&row.key));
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
            overlap.moved_rows.retain(|row| !duplicates.contains_key(row));
            overlap.rows.retain(|row| !duplicates.contains_key(row));
            overlap.cancelled_rows.retain(|row| !duplicates.contains_key(row));
        }
    }

    fn dropped_appointments(&self, claims: &BTreeMap<RowKey, Claim>) -> Dropped {
        let mut dropped = Dropped::new();
        if self.update.is_none() || !self.composer.has_appointments() || self.report.is_stopped_by_rows() {
            return dropped;
        }
        let moved = self
            .in_file
            .values()
            .filter(|row| row.has_moved)
            .filter_map(|row| self.members.get_key_value(&row.key));
        let own = self
            .deleted()
            .chain(moved)
            .filter_map(|(key, known)| Some((*key, self.calendar.appointment_of(known)?, known.person)));
        // An invalid row may be that of a claim.
        let claimed = claims
            .iter()
            .filter(|_| self.report.invalid == 0)
            .map(|(key, claim)| (*key, claim.at, claim.person));
        for (key, at, person) in
            own.chain(claimed.filter(|(key, at, person)| self.is_lacking(*key, *at, *person)))
        {
            if at.date() >= self.calendar.day(self.now_ms) {
                dropped.entry(at).or_default().push((key, person));
            }
        }
        dropped
    }

    /// The number of a message in `outbox.db`.
    fn number_of(&self, outbox: &mut OwnOutbox, dedup_key: &str) -> Result<Option<Number>, Refusal> {
        let found = outbox.run(|outbox| batches::with_key(outbox, dedup_key))?;
        Ok(found.and_then(|(message, _)| Number::parse(&message.recipient, self.settings.agent.region).ok()))
    }

    /// Lists the other batch's waiting reminders of dropped appointments.
    fn find_related(
        &mut self,
        operator: &Operator,
        other: &Other<'_>,
        dropped: &Dropped,
    ) -> Result<(), Refusal> {
        let (batch, mut outbox) = (other.calendar.batch, OwnOutbox::open(operator)?);
        for (key, known) in other.members.iter().filter(|(_, known)| known.may_still_go()) {
            let Some((at, people)) =
                other.calendar.appointment_of(known).and_then(|at| dropped.get_key_value(&at))
            else {
                continue;
            };
            let dedup_key = format!("{}:{key}", batch.key());
            let Some(number) = self.number_of(&mut outbox, &dedup_key)? else { continue };
            let own = self.composer.key_of_number(&number);
            let is_dropped = |(key, person): &(RowKey, Person)| {
                key.recipient == own.recipient && !known.person.is_other_than(*person)
            };
            if people.iter().any(is_dropped)
                && (self.is_lacking(own, *at, known.person) || self.quotes_no_row(own, *at, known))
            {
                let row = sheet_rows::of_key(&*operator.read()?, &dedup_key)?.unwrap_or_default();
                let note = SheetRow { number: None, appointment: Some(at.to_string()), ..row.clone() };
                self.claims.dropped.push((
                    self.composer.spare_key(&number, *at, known.person),
                    note,
                    known.timing.not_before_ms,
                ));
                self.report.related.push(RelatedReminder {
                    batch: batch.name.clone(),
                    row,
                    not_before_ms: Some(known.timing.not_before_ms).filter(|ms| *ms > self.now_ms),
                    recipient: words::masked(&number.for_region(self.settings.agent.region)),
                    dedup_key,
                });
            }
        }
        Ok(())
    }

    /// Counts the dropped appointments that the other batch has left to this one.
    fn count_uncovered(
        &self,
        operator: &Operator,
        other: &Other<'_>,
        dropped: &Dropped,
    ) -> Result<u32, Refusal> {
        let claims = load_claims(operator, &other.calendar.batch.key(), &other.members)?;
        let (mut outbox, mut count) = (OwnOutbox::open(operator)?, 0);
        for at in BTreeSet::from_iter(claims.values().map(|claim| claim.at)) {
            let is_waiting =
                |(key, _): &&(RowKey, Person)| self.members.get(key).is_some_and(Known::is_changeable);
            for (key, person) in dropped.get(&at).into_iter().flatten().filter(is_waiting) {
                let Some(number) = self.number_of(&mut outbox, &self.composer.dedup_key(*key))? else {
                    continue;
                };
                let mut of_number = claims.range(other.keys_of(&number)).map(|(_, claim)| claim);
                count +=
                    u32::from(of_number.any(|claim| {
                        claim.is_current && claim.at == at && !claim.person.is_other_than(*person)
                    }));
            }
        }
        Ok(count)
    }
}
