//! Finds what other batches have for the appointments that an update *drops*, that is, removes or
//! moves:
//!
//! - A *related* reminder still waits in the other batch. `--cancel-related` cancels it too.
//! - An *uncovered* appointment was left out by the other batch because this one had its reminder.
//!   After the update, neither has one.

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::DateTime;

use super::{ANY_NAME, Bookings, Claim, Other, load_claims};
use crate::lists::key::RowKey;
use crate::lists::members::{Known, Person};
use crate::lists::plan::Plan;
use crate::lists::report::RelatedReminder;
use crate::model::content::Number;
use crate::operations::sources::store::OwnOutbox;
use crate::operations::text::words;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::lists::sheet_rows::{self, SheetRow};
use crate::store::outbox::sqlite::batches;

/// A text is searched for the cells of at most this many rows.
const QUOTED_ROWS_MAX: usize = 20;

/// The appointments that an update no longer has, by their time.
type Dropped = BTreeMap<DateTime, Vec<(RowKey, Person)>>;

impl Plan<'_> {
    /// The appointments from today on that this update drops, including those of its claims.
    pub(super) fn dropped_appointments(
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
            .filter(|(key, claim)| {
                self.report.invalid == 0 && !bookings.have(**key, claim.at, claim.person.name)
            })
            .map(|(key, claim)| (*key, claim.at, claim.person));

        for (key, at, person) in own.chain(claimed) {
            if at.date() >= self.calendar.day(self.now_ms) {
                dropped.entry(at).or_default().push((key, person));
            }
        }
        dropped
    }

    /// Lists the other batch's waiting reminders of dropped appointments.
    pub(super) fn find_related(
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
            for (key, person) in people {
                gone.0.insert((key.number(), *at, person.name, 0));
            }
        }

        for (key, known) in &other.members {
            if !known.may_still_go() {
                continue;
            }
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
            let is_related =
                gone.have(own, at, name) && (!bookings.have(own, at, name) || is_anothers());
            if !is_related {
                continue;
            }

            let row = sheet_rows::of_key(&*operator.read()?, &dedup_key)?.unwrap_or_default();
            let note = SheetRow {
                number: None,
                appointment: Some(at.to_string()),
                ..row.clone()
            };
            let spare_key = self.composer.spare_key(&number, at, known.person);
            self.claims
                .dropped
                .push((spare_key, note, known.timing.not_before_ms));
            self.report.related.push(RelatedReminder {
                batch: batch.name.clone(),
                row,
                not_before_ms: Some(known.timing.not_before_ms).filter(|ms| *ms > self.now_ms),
                recipient: words::masked(&number.for_region(self.settings.agent.region)),
                dedup_key,
            });
        }
        Ok(())
    }

    /// Whether a text quotes none of the cells of these rows. Without names, that shows that a
    /// reminder for a time that the file still has is somebody else's.
    fn quotes_none(&self, text: &str, mut rows: impl Iterator<Item = u32>) -> bool {
        let first_rows = rows.by_ref().take(QUOTED_ROWS_MAX);
        let values =
            Vec::from_iter(first_rows.flat_map(|row| self.composer.other_values(&self.row(row))));
        rows.next().is_none()
            && !values.is_empty()
            && values.iter().all(|value| !text.contains(value.as_str()))
    }

    /// Counts the dropped appointments that the other batch has left to this one.
    pub(super) fn count_uncovered(
        &self,
        operator: &Operator,
        other: &Other<'_>,
        dropped: &Dropped,
    ) -> Result<u32, Refusal> {
        let claims = load_claims(operator, &other.calendar.batch.key(), &other.members)?;
        let current = claims
            .iter()
            .filter(|(_, claim)| claim.is_current)
            .map(|(key, claim)| (key.number(), claim.at, claim.person.name, 0));
        let current = Bookings(current.collect());

        let mut outbox = OwnOutbox::open(operator)?;
        let mut count = 0;
        for at in BTreeSet::from_iter(claims.values().map(|claim| claim.at)) {
            let is_waiting = |(key, _): &&(RowKey, Person)| {
                self.members.get(key).is_some_and(Known::is_changeable)
            };
            for (key, person) in dropped.get(&at).into_iter().flatten().filter(is_waiting) {
                let dedup_key = self.composer.dedup_key(*key);
                if let Some((number, _)) = self.read_message(&mut outbox, &dedup_key)?
                    && current.have(other.key_of(&number), at, person.name)
                {
                    count += 1;
                }
            }
        }
        Ok(count)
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

        let number = Number::parse(&message.recipient, self.settings.agent.region).ok();
        Ok(number.map(|number| (number, message.payload)))
    }
}
