//! Compares a file with the other recent batches: it may be the same sheet under another name, or
//! have a second reminder of their appointments.
//!
//! Each batch has its own secret, so deduplication keys cannot detect this. Instead, the other
//! batches are loaded one at a time, and each phone number is looked up under their secrets.
//!
//! - `duplicates.rs` leaves out the rows whose reminder another batch has.
//! - `repeats.rs` does the same by text and day, unless both batches have appointments.
//! - `dropped.rs` finds what other batches have for the appointments that an update drops.
//! - `warnings.rs` reports the overlaps, and changes nothing.

mod dropped;
mod duplicates;
mod repeats;
mod warnings;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use jiff::civil::DateTime;
use ring::hmac;

use self::repeats::Repeats;
use super::appointments::Place;
use super::key::RowKey;
use super::members::{self, Marks, Members, Person};
use super::plan::{Checked, Plan};
use super::schedule::Calendar;
use super::{ListError, identity};
use crate::model::content::Number;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::lists::sheet_rows::{self, SheetRow};
use crate::store::outbox::OWN;
use crate::store::outbox::batches::Definition;

/// A batch is compared until its last message was due this long ago.
const RECENT_MS: i64 = 30 * 86_400_000;
const ANY_NAME: RangeInclusive<Option<u64>> = None..=Some(u64::MAX);

/// A row that was left out because another batch had its reminder. It has a sheet row, and no
/// message.
struct Claim {
    at: DateTime,
    person: Person,
    /// The batch's latest upload still had the row.
    is_current: bool,
}

/// The changes that an upload makes to its batch's claims.
#[derive(Default)]
pub(super) struct Claims {
    /// The appointments of this file that are left to another batch.
    pub(super) in_file: Vec<Checked>,
    /// The stored claims whose rows the file no longer has.
    pub(super) gone: Vec<RowKey>,
    /// Dropped appointments of which another batch still reminds, with that reminder's send time.
    /// They are stored so that a later update can still cancel it, and does not hold it again.
    pub(super) dropped: Vec<(RowKey, SheetRow, i64)>,
    /// The rows without appointments that are left to another batch.
    repeats: Repeats,
}

fn load_claims(
    operator: &Operator,
    batch_key: &str,
    members: &Members,
) -> Result<BTreeMap<RowKey, Claim>, Refusal> {
    let mut claims = BTreeMap::new();
    sheet_rows::visit(&*operator.read()?, batch_key, |key, row, _| {
        if let Some(at) = row.appointment()
            && let Some(key) = RowKey::parse(key)
            && !members.contains_key(&key)
        {
            let claim = Claim {
                at,
                person: Person::of(row),
                is_current: row.number.is_some(),
            };
            claims.insert(key, claim);
        }
    })?;
    Ok(claims)
}

/// Whether the batch's latest upload has left this row's appointment to another batch.
fn is_claimed(claims: &BTreeMap<RowKey, Claim>, row: &Checked) -> bool {
    claims.get(&row.key).is_some_and(|claim| {
        claim.is_current && row.appointment.is_some_and(|own| own.at == claim.at)
    })
}

/// The batch with which the file is being compared.
struct Other<'a> {
    calendar: Calendar<'a>,
    secret: hmac::Key,
    members: Members,
    marks: Marks,
}

impl Other<'_> {
    fn key_of(&self, number: &Number) -> RowKey {
        RowKey::new(&self.secret, number.e164(), &[])
    }
}

/// Rows by phone number, appointment and name. The last element is the row number.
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

    /// Whether a row has this number, time and name. An unknown name is equal to any.
    fn have(&self, key: RowKey, at: DateTime, name: Option<u64>) -> bool {
        self.rows(key, at, names_matching(name))
            .chain(self.rows(key, at, None..=None))
            .next()
            .is_some()
    }
}

/// The range of only this name, or of all names if it is unknown.
fn names_matching(name: Option<u64>) -> RangeInclusive<Option<u64>> {
    if name.is_some() {
        name..=name
    } else {
        ANY_NAME
    }
}

impl Plan<'_> {
    pub(super) fn compare_with_other_batches(
        &mut self,
        operator: &Operator,
    ) -> Result<(), ListError> {
        let claims = load_claims(operator, &self.composer.blank.dedup_key, self.members)?;
        let bookings = self.bookings();
        let dropped = self.dropped_appointments(&claims, &bookings);
        if dropped.is_empty() && self.to_send().chain(self.to_change()).next().is_none() {
            return Ok(());
        }

        let has_appointments = self.composer.has_appointments();
        let mut duplicates = BTreeMap::new();
        let mut repeats = Repeats::read(operator, &self.composer.blank.dedup_key)?;
        let mut names = BTreeMap::new();
        for batch in identity::latest_definitions(operator)? {
            names.insert(self.composer.digest(&batch.name), batch.name.clone());
            if !self.is_recent(operator, &batch) || batch.key() == self.composer.blank.dedup_key {
                continue;
            }

            let wording = &self.composer.wording;
            let (members, marks) =
                members::load_to_compare(operator, &batch, wording, has_appointments)?;
            let other = Other {
                members,
                marks,
                secret: batch.digest_key(),
                calendar: Calendar {
                    batch: &batch,
                    ..self.calendar
                },
            };

            let mut overlap = if has_appointments && batch.written.before.is_some() {
                self.find_overlap(&other, &bookings, &claims, &mut duplicates)
            } else {
                self.find_repeats(&other, &mut repeats, &mut duplicates)
                    .map_err(ListError::Conflict)?
            };
            if !dropped.is_empty() && batch.source == OWN {
                self.find_related(operator, &other, &dropped, &bookings, &claims)?;
                overlap.uncovered = self.count_uncovered(operator, &other, &dropped)?;
            }
            if self.is_worth_a_warning(&other, &overlap) {
                self.report.overlaps.push(overlap);
            }
        }

        for row in self.to_send() {
            if let Some(list) = repeats.list_of(row.key) {
                let name = || names.get(&list).cloned().unwrap_or("(removed)".to_owned());
                duplicates.entry(row.row).or_insert_with(name);
            }
        }

        self.claims.repeats = repeats;
        self.leave_out_duplicates(&duplicates);
        self.compare_claims(claims);
        Ok(())
    }

    /// Counts the file's claims that are not stored yet, and finds the stored ones that are gone.
    fn compare_claims(&mut self, claims: BTreeMap<RowKey, Claim>) {
        let unnoted = self
            .claims
            .in_file
            .iter()
            .filter(|row| !is_claimed(&claims, row) && self.calendar.batch.revision > 0);
        let repeats = BTreeSet::from_iter(self.claims.repeats.new.iter().map(|(key, ..)| key));
        self.report.new_duplicates = (unnoted.count() + repeats.len()) as u32;

        self.claims.gone = claims
            .into_keys()
            .filter(|key| !self.in_file.contains_key(key))
            .collect();
    }

    /// Whether a batch is recent enough to be compared. Release 0.3.0 did not record the last send
    /// time, which can be far ahead in a batch with a time for each row. Such a batch is compared
    /// for as long as its keys are kept.
    fn is_recent(&self, operator: &Operator, batch: &Definition) -> bool {
        let last_ms = match batch.last_time_ms {
            Some(last_ms) => last_ms,
            None if batch.written.at_columns.is_empty() => {
                batch.not_before_ms.unwrap_or(batch.created_at_ms)
            }
            None => return !identity::is_too_old(operator, batch),
        };
        last_ms > self.now_ms - RECENT_MS
    }

    /// The appointments of this file.
    fn bookings(&self) -> Bookings {
        let booking = |row: &Checked| {
            let at = row.appointment?.at;
            let name = self.composer.person(&self.row(row.row)).name;
            Some((row.key.number(), at, name, row.row))
        };

        // A listed row has no message here, but its appointment stands.
        let listed = self
            .pairing
            .places
            .iter()
            .filter(|(_, place)| matches!(place, Place::Listed(_)));
        let listed = listed.filter_map(|(row, _)| booking(&self.check(&self.row(*row)).ok()?.0));

        let with_messages = self.in_file.values().filter_map(booking);
        Bookings(with_messages.chain(listed).collect())
    }
}
