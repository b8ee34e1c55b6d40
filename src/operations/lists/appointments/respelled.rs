//! Keeps a customer from being reminded of one time again under another spelling of their name.

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::DateTime;

use super::group::{Earlier, Group, HOUSEHOLD_MAX, Likeness};
use super::{Entry, Pairing, Place, names};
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

impl Group<'_> {
    /// A row that may be the customer who was reminded of its time gets that message if `is_open`, and otherwise none.
    pub(super) fn pair_respelled(
        &mut self,
        pairing: &mut Pairing,
        name_of: &dyn Fn(&Entry) -> Option<String>,
        is_open: impl Fn(&Earlier<'_>) -> bool,
    ) {
        let unpaired = self.earlier.iter().map(|one| (*one, true));
        let mut reminded = BTreeMap::<DateTime, Vec<(Earlier<'_>, bool)>>::new();
        for (one, is_unpaired) in unpaired.chain(self.pairs.iter().map(|(_, one, _)| (*one, false))) {
            if let Some(at) = one.at
                && one.known.name.is_some()
                && one.known.status != Some(Status::Failed)
            {
                reminded.entry(at).or_default().push((one, is_unpaired));
            }
        }
        let stood = |one: &Earlier<'_>| is_open(one) && !one.known.may_return;
        let before =
            times_by_name(self.earlier.iter().filter(|one| stood(one)).map(|one| (one.person.name, one.at)));
        let after = times_by_name(self.rows.iter().map(|row| (row.person.name, row.at())));
        let moved_to = |one: &Earlier<'_>| after.get(&one.person.name?);
        let have_changed_places = |row: &Entry, one: &Earlier<'_>| {
            let came_from = row.person.name.and_then(|name| before.get(&name));
            stood(one) && came_from.zip(moved_to(one)).is_some_and(|(from, to)| !from.is_disjoint(to))
        };

        let mut taken = BTreeSet::new();
        self.rows.retain(|row| {
            let Some(gone) = row.text.and(row.at()).and_then(|at| reminded.get(&at)) else { return true };
            let own = name_of(row);
            let may_be_its = |(one, is_unpaired): &&(Earlier<'_>, bool)| {
                let (Some(own), Some(name)) = (&own, &one.known.name) else {
                    return *is_unpaired && moved_to(one).is_some();
                };
                // The stored name is that of the latest upload, and the text has the one that was sent.
                let is_renamed = |text: &&str| !name.split_whitespace().all(|word| text.contains(word));
                *is_unpaired && !have_changed_places(row, one) && names::may_be_respelled(own, name)
                    || one
                        .known
                        .text
                        .as_deref()
                        .filter(is_renamed)
                        .is_some_and(|text| names::may_be_quoted(own, text))
            };
            let its = Vec::from_iter(gone.iter().take(HOUSEHOLD_MAX).filter(may_be_its));
            let is_free = |(one, is_unpaired): &&&(Earlier<'_>, bool)| {
                *is_unpaired && is_open(one) && moved_to(one).is_none() && !taken.contains(&one.key)
            };
            if let Some((one, _)) = its.iter().find(is_free) {
                taken.insert(one.key);
                self.pairs.push((row, *one, Likeness::SameTime));
            } else if !its.is_empty() {
                pairing.places.insert(row.row, Place::Unsure(None));
            } else if gone.iter().any(|(_, is_unpaired)| *is_unpaired) {
                pairing.takeovers.insert(row.row);
            }
            its.is_empty()
        });
        self.earlier.retain(|one| !taken.contains(&one.key));
    }
}
