//! Compares a file with the other recent batches: it may be the same sheet under another name, or
//! have a second reminder of their appointments. Each batch has its own secret, so a number is
//! looked up in one batch after the other.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use jiff::civil::DateTime;
use ring::hmac;

use super::appointments::Place;
use super::identity;
use super::key::RowKey;
use super::members::{self, Known, Marks, Members, Person};
use super::plan::{Checked, Plan};
use super::report::{Overlap, RelatedReminder};
use super::schedule::{Calendar, Timing};
use crate::base::text::remark::remark;
use crate::model::content::Number;
use crate::model::lifecycle::Status;
use crate::model::mark::{self, MarkKind};
use crate::model::reason::{self, ReasonCode};
use crate::operations::sources::store::OwnOutbox;
use crate::operations::text::words;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::lists::sheet_rows::{self, SheetRow};
use crate::store::outbox::OWN;
use crate::store::outbox::batches::Definition;
use crate::store::outbox::sqlite::batches;

/// A batch is compared until its last message was due this long ago.
const RECENT_MS: i64 = 30 * 86_400_000;
const ANY_NAME: RangeInclusive<Option<u64>> = None..=Some(u64::MAX);
/// A text is searched for the cells of at most this many rows.
const QUOTED_ROWS_MAX: usize = 20;

/// A row that was left out because another batch had its reminder. It has a sheet row, and no
/// message.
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
    /// Dropped appointments of which another batch still reminds, so that a later update can still
    /// cancel that.
    pub(super) dropped: Vec<(RowKey, SheetRow, i64)>,
}

fn load_claims(
    operator: &Operator,
    batch_key: &str,
    members: &Members,
) -> Result<BTreeMap<RowKey, Claim>, Refusal> {
    let mut claims = BTreeMap::new();
    sheet_rows::visit(&*operator.read()?, batch_key, |key, row, _| {
        let claim = row.appointment().map(|at| Claim {
            at,
            person: Person::of(row),
            is_current: row.number.is_some(),
        });
        claims.extend(
            RowKey::parse(key)
                .filter(|key| !members.contains_key(key))
                .zip(claim),
        );
    })?;
    Ok(claims)
}

struct Other<'a> {
    calendar: Calendar<'a>,
    secret: hmac::Key,
    members: Members,
    marks: Marks,
}

/// What a message or a mark of another batch is about.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Subject {
    Appointment(mark::Time),
    /// For a reminder without a stored appointment.
    Deadline(Option<i64>),
    /// Unless both batches have appointments.
    Text(Option<u64>),
}

/// What another batch has for one number.
#[derive(Default)]
struct Household<'a> {
    messages: BTreeMap<Subject, Vec<&'a Known>>,
    marks: BTreeSet<(MarkKind, Subject)>,
    /// The upcoming appointments of each name.
    visits: BTreeMap<Option<u64>, BTreeSet<DateTime>>,
}

/// What it has for one slot, or for one text.
#[derive(Default)]
struct Alike {
    exists: bool,
    is_live: bool,
    has_same_day: bool,
    may_have_gone: bool,
    /// The texts that make an equal reminder needless. `None` is a wiped one.
    texts: BTreeSet<Option<u64>>,
}

/// Rows by number, appointment and name.
#[derive(Default)]
struct Bookings(BTreeSet<(RowKey, DateTime, Option<u64>, u32)>);

impl Bookings {
    fn rows(
        &self,
        key: RowKey,
        at: DateTime,
        names: RangeInclusive<Option<u64>>,
    ) -> impl Iterator<Item = u32> {
        let (first, last) = names.into_inner();
        self.0
            .range((key.number(), at, first, 0)..=(key.number(), at, last, u32::MAX))
            .map(|(.., row)| *row)
    }

    /// An unknown name is equal to any.
    fn have(&self, key: RowKey, at: DateTime, name: Option<u64>) -> bool {
        let names = if name.is_some() {
            name..=name
        } else {
            ANY_NAME
        };
        self.rows(key, at, names)
            .chain(self.rows(key, at, None..=None))
            .next()
            .is_some()
    }
}

impl Other<'_> {
    fn key_of(&self, number: &Number) -> RowKey {
        RowKey::new(&self.secret, number.e164(), &[])
    }

    fn household(&self, number: &Number, has_appointments: bool) -> Household<'_> {
        let keys = self.key_of(number).siblings();
        let mut household = Household::default();
        for (_, known) in self.members.range(keys.clone()) {
            let subject = match known.appointment {
                _ if !has_appointments => Subject::Text(known.content),
                Some(at) => Subject::Appointment(mark::time(at)),
                None => Subject::Deadline(known.timing.expires_at_ms),
            };
            household.messages.entry(subject).or_default().push(known);
            if has_appointments && is_live(known) && !self.calendar.is_over(known) {
                household
                    .visits
                    .entry(known.person.name)
                    .or_default()
                    .extend(known.appointment);
            }
        }

        for mark in self.marks.range(keys).flat_map(|(_, marks)| marks) {
            let subject = if mark.is_deadline {
                Subject::Deadline(Some(mark.time))
            } else {
                Subject::Appointment(mark.time)
            };
            household.marks.insert((mark.kind, subject));
        }
        household
    }
}

fn is_live(known: &Known) -> bool {
    known.was_requested || known.may_still_go()
}

/// The appointments that an update no longer has, by their time.
type Dropped = BTreeMap<DateTime, Vec<(RowKey, Person)>>;

impl Plan<'_> {
    pub(super) fn compare_with_other_batches(
        &mut self,
        operator: &Operator,
    ) -> Result<(), Refusal> {
        let claims = load_claims(operator, &self.composer.blank.dedup_key, self.members)?;
        let bookings = self.bookings();
        let dropped = self.dropped_appointments(&claims, &bookings);
        if dropped.is_empty() && self.to_send().chain(self.to_change()).next().is_none() {
            return Ok(());
        }
        let mut duplicates = BTreeMap::new();
        for batch in identity::latest_definitions(operator)? {
            let batch_key = &batch.key();
            if !self.is_recent(operator, &batch) || *batch_key == self.composer.blank.dedup_key {
                continue;
            }
            let (members, marks) = members::load_with_rows(operator, &batch)?;
            let other = Other {
                members,
                marks,
                secret: batch.digest_key(),
                calendar: Calendar {
                    batch: &batch,
                    ..self.calendar
                },
            };
            let mut overlap = self.find_overlap(&other, &bookings, &mut duplicates);
            if !dropped.is_empty() && batch.source == OWN {
                self.find_related(operator, &other, &dropped, &bookings)?;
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
        let unnoted = self
            .claims
            .in_file
            .iter()
            .filter(|row| !is_noted(row) && self.calendar.batch.revision > 0);
        self.report.new_duplicates = unnoted.count() as u32;
        self.claims.gone = claims
            .into_keys()
            .filter(|key| !self.in_file.contains_key(key))
            .collect();
        Ok(())
    }

    /// Release 0.3.0 did not record the last time, which can be far ahead in a batch with a time
    /// for each row.
    fn is_recent(&self, operator: &Operator, batch: &Definition) -> bool {
        let only_time_ms = batch
            .written
            .at_columns
            .is_empty()
            .then(|| batch.not_before_ms.unwrap_or(batch.created_at_ms));
        batch.last_time_ms.or(only_time_ms).map_or_else(
            || !identity::is_too_old(operator, batch),
            |last_ms| last_ms > self.now_ms - RECENT_MS,
        )
    }

    /// Adds to `duplicates` the rows whose reminder the other batch has, with its name.
    fn find_overlap(
        &self,
        other: &Other<'_>,
        bookings: &Bookings,
        duplicates: &mut BTreeMap<u32, String>,
    ) -> Overlap {
        let batch = other.calendar.batch;
        let has_appointments = batch.written.before.is_some() && self.composer.has_appointments();
        let texts = BTreeSet::from_iter(other.members.values().filter_map(|known| known.content));
        let mut rows = Vec::from_iter(self.to_send().chain(self.to_change()));
        rows.retain(|row| has_appointments || texts.contains(&row.content));
        rows.sort_by_key(|row| row.key);

        let mut overlap = Overlap {
            batch: batch.name.clone(),
            ..Overlap::default()
        };
        for rows in rows.chunk_by(|one, other| one.key.recipient == other.key.recipient) {
            let Ok(number) = self.composer.number(&self.row(rows[0].row)) else {
                continue;
            };
            let household = other.household(&number, has_appointments);
            // One number can have a whole list, so each slot and each name is compared once.
            let mut by_subject = BTreeMap::new();
            let mut by_name = BTreeMap::new();

            for row in rows.iter().filter(|_| !household.messages.is_empty()) {
                let appointment = row.appointment.filter(|_| has_appointments);
                let subject = appointment.map_or(Subject::Text(Some(row.content)), |own| {
                    Subject::Appointment(mark::time(own.at))
                });
                let alike = by_subject
                    .entry(subject)
                    .or_insert_with(|| self.alike(other, &household, subject, row));
                overlap.is_twin |= alike.has_same_day;

                // The text of a reminder in doubt is lost, so only a later sending day can tell a
                // second reminder from a copy.
                let is_due_by_today =
                    self.calendar.day(row.timing.not_before_ms) <= self.calendar.day(self.now_ms);
                let has_its_text =
                    alike.texts.contains(&Some(row.content)) || alike.texts.contains(&None);
                if has_its_text || alike.may_have_gone && is_due_by_today {
                    duplicates
                        .entry(row.row)
                        .or_insert_with(|| batch.name.clone());
                    overlap.left_out += 1;
                } else if alike.may_have_gone || alike.is_live {
                    overlap.rows.push(row.row);
                } else if alike.exists {
                    overlap.cancelled_rows.push(row.row);
                } else {
                    let name = self.composer.person(&self.row(row.row)).name;
                    let is_elsewhere = by_name.entry(name).or_insert_with(|| {
                        let names = if name.is_some() {
                            name..=name
                        } else {
                            ANY_NAME
                        };
                        let visits = household
                            .visits
                            .range(names)
                            .chain(household.visits.get_key_value(&None));
                        visits
                            .flat_map(|(_, times)| times)
                            .any(|at| !bookings.have(row.key, *at, name))
                    });
                    overlap.moved_rows.extend(is_elsewhere.then_some(row.row));
                }
            }
        }

        for rows in [
            &mut overlap.rows,
            &mut overlap.cancelled_rows,
            &mut overlap.moved_rows,
        ] {
            rows.sort_unstable();
        }
        overlap
    }

    fn alike(
        &self,
        other: &Other<'_>,
        household: &Household<'_>,
        subject: Subject,
        row: &Checked,
    ) -> Alike {
        let mut subjects = vec![subject];
        let appointment = row
            .appointment
            .filter(|_| matches!(subject, Subject::Appointment(_)));
        if let Some(appointment) = appointment {
            let deadlines = other
                .calendar
                .deadlines_ms(appointment, row.timing)
                .into_iter()
                .map(Some);
            subjects.extend(deadlines.chain([None]).map(Subject::Deadline));
        }

        let has_mark = |kind| {
            subjects
                .iter()
                .any(|subject| household.marks.contains(&(kind, *subject)))
        };
        let mut alike = Alike {
            may_have_gone: has_mark(MarkKind::InDoubt),
            exists: has_mark(MarkKind::Cancelled),
            ..Alike::default()
        };
        for known in subjects
            .iter()
            .filter_map(|subject| household.messages.get(subject))
            .flatten()
        {
            alike.exists = true;
            alike.is_live |= is_live(known);
            // Release 0.4.0 removed a reminder in doubt without a mark.
            alike.may_have_gone |= appointment.is_some()
                && known.was_removed()
                && known.was_requested
                && known.timing.not_before_ms <= self.now_ms;
            if appointment.is_some() && self.has_same_day(row, known) {
                alike.has_same_day = true;
                alike
                    .texts
                    .extend(Self::makes_a_copy_needless(known).then_some(known.content));
            }
        }
        alike
    }

    /// A customer at another time is usually a next visit, unless the lists have days in common or
    /// the file has nobody else.
    fn may_be_a_copy(&self, other: &Other<'_>, overlap: &Overlap) -> bool {
        let days =
            |times: Vec<DateTime>| Some((times.iter().min()?.date(), times.iter().max()?.date()));
        let ours = days(
            self.in_file
                .values()
                .filter_map(|row| Some(row.appointment?.at))
                .collect(),
        );
        let theirs = days(
            other
                .members
                .values()
                .filter_map(|known| known.appointment)
                .collect(),
        );
        overlap.moved_rows.len() == self.in_file.len()
            || ours
                .zip(theirs)
                .is_some_and(|(ours, theirs)| ours.0 <= theirs.1 && theirs.0 <= ours.1)
    }

    fn bookings(&self) -> Bookings {
        let booking = |row: &Checked| {
            Some((
                row.key.number(),
                row.appointment?.at,
                self.composer.person(&self.row(row.row)).name,
                row.row,
            ))
        };
        // A listed row has no message here, but its appointment stands.
        let listed = self
            .pairing
            .places
            .iter()
            .filter(|(_, place)| matches!(place, Place::Listed(_)));
        let listed = listed.filter_map(|(row, _)| booking(&self.check(&self.row(*row)).ok()?.0));
        Bookings(
            self.in_file
                .values()
                .filter_map(booking)
                .chain(listed)
                .collect(),
        )
    }

    /// Without names, a reminder for a time that the file still has is somebody else's if it quotes
    /// none of the rows' cells.
    fn quotes_none(&self, text: &str, mut rows: impl Iterator<Item = u32>) -> bool {
        let first_rows = rows.by_ref().take(QUOTED_ROWS_MAX);
        let values =
            Vec::from_iter(first_rows.flat_map(|row| self.composer.other_values(&self.row(row))));
        rows.next().is_none()
            && !values.is_empty()
            && values.iter().all(|value| !text.contains(value.as_str()))
    }

    /// Also true if the reminder shows that a copy is unwanted.
    fn makes_a_copy_needless(known: &Known) -> bool {
        let is_unwanted = known.status == Some(Status::Cancelled)
            && (reason::code(known.reason.as_deref()) == Some(ReasonCode::Cancel)
                || known.content.is_none())
            && !known.facts.is_cancelled_in_bulk;
        let may_have_gone = known.was_requested && known.status != Some(Status::Failed);
        known.may_still_go() || may_have_gone || is_unwanted
    }

    /// An overdue reminder has the day for which it was meant, and that on which it goes.
    fn has_same_day(&self, row: &Checked, known: &Known) -> bool {
        let days = |timing: Timing, goes_ms: i64| {
            (
                self.calendar.day(timing.not_before_ms),
                self.calendar.day(timing.not_before_ms.max(goes_ms)),
            )
        };
        let went_ms = if known.was_requested && !known.may_still_go() {
            known.changed_at_ms
        } else {
            Some(self.now_ms)
        };
        let ours = days(row.timing, self.now_ms);
        let theirs = days(known.timing, went_ms.unwrap_or(0));
        ours.0 <= theirs.1 && theirs.0 <= ours.1
    }

    fn leave_out_duplicates(&mut self, duplicates: &BTreeMap<u32, String>) {
        self.claims.in_file = self
            .additions
            .extract_if(.., |row| duplicates.contains_key(&row.row))
            .collect();
        self.claims
            .in_file
            .retain(|row| !self.members.contains_key(&row.key));
        if let Some(update) = &mut self.update {
            let needless = update
                .changed
                .extract_if(.., |row| duplicates.contains_key(&row.row));
            update.removed.extend(needless.map(|row| row.key));
        }
        for (row, batch) in duplicates {
            self.digest.update(format!("without {row}").as_bytes());
            self.report.duplicates += 1;
            let remark = remark!(
                "IN_OTHER_BATCH",
                "the list {batch} has the same reminder, which waits, may have gone, or was cancelled for this customer",
                "‘{batch}’ 명단에 같은 알림이 있습니다. 대기 중이거나, 이미 보냈거나, 담당자가 취소한 알림입니다"
            );
            self.report.leave_out(*row, remark);
        }
        for overlap in &mut self.report.overlaps {
            overlap
                .moved_rows
                .retain(|row| !duplicates.contains_key(row));
            overlap.rows.retain(|row| !duplicates.contains_key(row));
            overlap
                .cancelled_rows
                .retain(|row| !duplicates.contains_key(row));
        }
    }

    fn dropped_appointments(
        &self,
        claims: &BTreeMap<RowKey, Claim>,
        bookings: &Bookings,
    ) -> Dropped {
        let mut dropped = Dropped::new();
        if self.update.is_none()
            || !self.composer.has_appointments()
            || self.report.is_stopped_by_rows()
        {
            return dropped;
        }
        let moved = self
            .in_file
            .values()
            .filter(|row| row.has_moved)
            .filter_map(|row| self.members.get_key_value(&row.key));
        let own = self.deleted().chain(moved).filter_map(|(key, known)| {
            Some((*key, self.calendar.appointment_of(known)?, known.person))
        });
        // An invalid row may be that of a claim.
        let claimed = claims
            .iter()
            .filter(|_| self.report.invalid == 0)
            .map(|(key, claim)| (*key, claim.at, claim.person));
        for (key, at, person) in
            own.chain(claimed.filter(|(key, at, person)| !bookings.have(*key, *at, person.name)))
        {
            if at.date() >= self.calendar.day(self.now_ms) {
                dropped.entry(at).or_default().push((key, person));
            }
        }
        dropped
    }

    /// The number and the payload of a message in `outbox.db`.
    fn read_message(
        &self,
        outbox: &mut OwnOutbox,
        dedup_key: &str,
    ) -> Result<Option<(Number, String)>, Refusal> {
        let Some((message, _)) = outbox.run(|outbox| batches::with_key(outbox, dedup_key))? else {
            return Ok(None);
        };
        Ok(
            Number::parse(&message.recipient, self.settings.agent.region)
                .ok()
                .zip(Some(message.payload)),
        )
    }

    /// Lists the other batch's waiting reminders of dropped appointments.
    fn find_related(
        &mut self,
        operator: &Operator,
        other: &Other<'_>,
        dropped: &Dropped,
        bookings: &Bookings,
    ) -> Result<(), Refusal> {
        let batch = other.calendar.batch;
        let mut outbox = OwnOutbox::open(operator)?;
        let mut gone = Bookings::default();
        for (at, people) in dropped {
            gone.0.extend(
                people
                    .iter()
                    .map(|(key, person)| (key.number(), *at, person.name, 0)),
            );
        }

        for (key, known) in other
            .members
            .iter()
            .filter(|(_, known)| known.may_still_go())
        {
            let Some(at) = other
                .calendar
                .appointment_of(known)
                .filter(|at| dropped.contains_key(at))
            else {
                continue;
            };
            let dedup_key = format!("{}:{key}", batch.key());
            let Some((number, text)) = self.read_message(&mut outbox, &dedup_key)? else {
                continue;
            };

            let own = self.composer.key_of_number(&number);
            let name = known.person.name;
            let is_anothers =
                || name.is_none() && self.quotes_none(&text, bookings.rows(own, at, ANY_NAME));
            if gone.have(own, at, name) && (!bookings.have(own, at, name) || is_anothers()) {
                let row = sheet_rows::of_key(&*operator.read()?, &dedup_key)?.unwrap_or_default();
                let note = SheetRow {
                    number: None,
                    appointment: Some(at.to_string()),
                    ..row.clone()
                };
                self.claims.dropped.push((
                    self.composer.spare_key(&number, at, known.person),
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
        let current = claims.iter().filter(|(_, claim)| claim.is_current);
        let current = Bookings(
            current
                .map(|(key, claim)| (key.number(), claim.at, claim.person.name, 0))
                .collect(),
        );

        let mut outbox = OwnOutbox::open(operator)?;
        let mut count = 0;
        for at in BTreeSet::from_iter(claims.values().map(|claim| claim.at)) {
            let is_waiting = |(key, _): &&(RowKey, Person)| {
                self.members.get(key).is_some_and(Known::is_changeable)
            };
            for (key, person) in dropped.get(&at).into_iter().flatten().filter(is_waiting) {
                if let Some((number, _)) =
                    self.read_message(&mut outbox, &self.composer.dedup_key(*key))?
                {
                    count += u32::from(current.have(other.key_of(&number), at, person.name));
                }
            }
        }
        Ok(count)
    }
}
