//! Keeps a customer from being reminded of one time again under another spelling of their name.

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::DateTime;

use super::group::{Earlier, Group, HOUSEHOLD_MAX, Likeness};
use super::names::{self, Named};
use super::{Entry, Matcher, Pairing, Place};
use crate::model::lifecycle::Status;

/// The times that each name has.
type Times = BTreeMap<u64, BTreeSet<DateTime>>;

fn times_by_name(all: impl Iterator<Item = (Option<u64>, Option<DateTime>)>) -> Times {
    let mut times = Times::new();
    for (name, at) in all.filter_map(|(name, at)| name.zip(at)) {
        times.entry(name).or_default().insert(at);
    }
    times
}

/// A reminder that may have gone.
struct Reminded<'a> {
    one: Earlier<'a>,
    is_unpaired: bool,
    /// It has no row, or only one that is hidden or excluded.
    is_absent: bool,
}

impl<'a> Group<'a> {
    fn reminded(&self) -> BTreeMap<DateTime, Vec<Reminded<'a>>> {
        let unpaired = self.earlier.iter().map(|one| (*one, None));
        let mut reminded = BTreeMap::<_, Vec<_>>::new();
        for (one, row) in unpaired.chain(self.pairs.iter().map(|(row, one, _)| (*one, Some(row)))) {
            if let Some(at) = one.at
                && one.known.was_requested
                && one.known.name.is_some()
                && one.known.status != Some(Status::Failed)
            {
                let is_absent = row.is_none_or(|row| row.text.is_none());
                reminded.entry(at).or_default().push(Reminded { one, is_unpaired: row.is_none(), is_absent });
            }
        }
        reminded
    }

    /// A row that may be the customer who was reminded of its time gets that message if `is_open`, and otherwise none. If several
    /// rows may be, it keeps its name, so that the next upload finds them all alike again.
    pub(super) fn pair_respelled(
        &mut self,
        pairing: &mut Pairing,
        matcher: &Matcher<'_>,
        is_open: impl Fn(&Earlier<'_>) -> bool,
    ) {
        let reminded = self.reminded();
        let gone =
            |row: &Entry| row.text.and(row.at()).and_then(|at| reminded.get(&at)).into_iter().flatten();
        let stood = |one: &Earlier<'_>| is_open(one) && !one.known.may_return;
        let before =
            times_by_name(self.earlier.iter().filter(|one| stood(one)).map(|one| (one.person.name, one.at)));
        let after = times_by_name(self.rows.iter().map(|row| (row.person.name, row.at())));
        let moved_to = |one: &Earlier<'_>| after.get(&one.person.name?);
        let have_changed_places = |row: &Entry, one: &Earlier<'_>| {
            let came_from = row.person.name.and_then(|name| before.get(&name));
            stood(one) && came_from.zip(moved_to(one)).is_some_and(|(from, to)| !from.is_disjoint(to))
        };
        let may_be_its = |row: &Entry, Reminded { one, is_unpaired, is_absent }: &Reminded<'_>| {
            let (Some(own), Some(name)) = (&(matcher.name_of)(row), &one.known.name) else {
                return *is_unpaired && moved_to(one).is_some();
            };
            let own_text = (matcher.text_of)(row).unwrap_or_default();
            let sent = Named { name, text: one.known.text.as_deref().unwrap_or_default() };
            let has_row = !is_absent || have_changed_places(row, one);
            names::may_be_its_customer(Named { name: own, text: &own_text }, sent, has_row)
        };
        // One that is not compared may be the row's.
        let its = |row: &Entry| {
            let alike = gone(row).take(HOUSEHOLD_MAX).filter(|one| may_be_its(row, one));
            Vec::from_iter(alike.chain(gone(row).nth(HOUSEHOLD_MAX)))
        };

        // Bringing back a removed message sends something too.
        let has_another =
            |row: &Entry, own: &Earlier<'_>| its(row).iter().any(|gone| gone.one.key != own.key);
        for (row, one, _) in
            self.pairs.extract_if(.., |(row, one, _)| one.known.may_return && has_another(row, one))
        {
            self.rows.push(row);
            self.earlier.push(one);
        }

        let (mut claimed, mut taken) = (BTreeSet::new(), BTreeSet::new());
        let claims = self.rows.iter().flat_map(|row| its(row)).map(|reminded| reminded.one.key);
        let contested = BTreeSet::from_iter(claims.filter(|key| !claimed.insert(*key)));
        self.rows.retain(|row| {
            let its = its(row);
            let is_free = |Reminded { one, is_unpaired, .. }: &&&Reminded<'_>| {
                // A doubt that is lifted from this message says nothing about the others.
                let may_repeat_another = (one.known.is_changeable() || one.known.may_return) && its.len() > 1;
                *is_unpaired
                    && !may_repeat_another
                    && is_open(one)
                    && moved_to(one).is_none()
                    && !taken.contains(&one.key)
            };
            if let Some(Reminded { one, .. }) = its.iter().find(is_free) {
                taken.insert(one.key);
                if contested.contains(&one.key) {
                    // One that waits in doubt is removed, or it would go with an outdated text.
                    let kept = (!one.known.is_changeable()).then_some(one.key);
                    pairing.places.insert(row.row, Place::Unsure(kept));
                } else {
                    self.pairs.push((row, *one, Likeness::SameTime));
                }
            } else if !its.is_empty() {
                pairing.places.insert(row.row, Place::Unsure(None));
            } else if gone(row).any(|one| one.is_absent) {
                pairing.takeovers.insert(row.row);
            }
            its.is_empty()
        });
        self.earlier.retain(|one| !taken.contains(&one.key));
    }

    /// An unsent reminder stays with an alike name at its time, unless somebody whose name is unknown may have been reminded.
    pub(super) fn pair_respelled_unsent(
        &mut self,
        matcher: &Matcher<'_>,
        is_elsewhere: impl Fn(&Earlier<'_>) -> bool,
    ) {
        if self.rows.len() > HOUSEHOLD_MAX
            || self.earlier.iter().any(|one| {
                one.known.was_requested && one.known.name.as_ref().and(one.known.appointment).is_none()
            })
        {
            return;
        }
        self.rows.retain(|row| {
            let is_its = |one: &Earlier<'_>| {
                one.known.is_changeable()
                    && !one.known.was_requested
                    && !is_elsewhere(one)
                    && one.at.is_some_and(|at| row.at() == Some(at))
                    && (matcher.name_of)(row)
                        .zip(one.known.name.as_deref())
                        .is_some_and(|(own, name)| names::may_be_respelled(&own, name))
            };
            let is_stranger = self.earlier.iter().all(|one| one.person.name != row.person.name);
            let found = self
                .earlier
                .iter()
                .position(is_its)
                .filter(|_| is_stranger)
                .map(|at| self.earlier.remove(at));
            self.pairs.extend(found.map(|one| (*row, one, Likeness::Same)));
            found.is_none()
        });
    }

    /// A reminder in doubt that was due keeps its name, or nothing would show who may have got it. Another name at its time is left out,
    /// because it may be a correction. It is still offered to a nameless row, and to an alike name that would otherwise shed a hold.
    pub(super) fn keep_doubts_from_strangers(
        &mut self,
        pairing: &mut Pairing,
        matcher: &Matcher<'_>,
        is_ahead: impl Fn(&Entry) -> bool,
    ) {
        let (rows, mut times) = (&self.rows, BTreeSet::new());
        let names = BTreeSet::from_iter(rows.iter().filter(|row| is_ahead(row)).map(|row| row.person.name));
        self.earlier.retain(|Earlier { known, person, at, .. }| {
            let Some(name) = &known.name else { return true };
            let is_abandoned = known.was_requested
                && (known.is_changeable() || known.may_return)
                && known.timing.not_before_ms <= matcher.calendar.now_ms
                && !names.contains(&person.name);
            times.extend(at.filter(|_| is_abandoned));
            let may_take = |row: &&Entry| {
                (matcher.name_of)(row)
                    .is_none_or(|own| known.is_held_by_hand() && names::may_be_respelled(&own, name))
            };
            !is_abandoned || rows.iter().take(HOUSEHOLD_MAX).any(may_take)
        });
        let is_stranger = |row: &mut &Entry| {
            row.person.name.and(row.text).and(row.at()).is_some_and(|at| times.contains(&at))
        };
        for row in self.rows.extract_if(.., is_stranger) {
            pairing.places.insert(row.row, Place::Unsure(None));
        }
    }
}
