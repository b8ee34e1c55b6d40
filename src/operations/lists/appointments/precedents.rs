//! The last check of each row that gets a reminder, however it was paired: its customer may have been reminded, or stopped by a person,
//! through a message that is no longer theirs.

use std::collections::BTreeMap;

use jiff::civil::DateTime;

use super::group::HOUSEHOLD_MAX;
use super::names::Resemblance;
use super::{Entry, Matcher, Pairing, Place};
use crate::model::lifecycle::Status;
use crate::operations::lists::key::RowKey;
use crate::operations::lists::members::Known;
use crate::store::inbox::admin::former_rows::Fate;

/// What happened to a message while it had this name and time.
struct Precedent<'a> {
    fate: Fate,
    name: Option<&'a str>,
    appointment: Option<DateTime>,
    expires_at_ms: Option<i64>,
    key: RowKey,
    message: &'a Known,
    /// The row that has the message now.
    owner: Option<&'a Entry>,
}

/// A row with a message that is new, returns, or gets another name or time.
struct Candidate<'a> {
    row: &'a Entry,
    name: Option<String>,
    key: RowKey,
    message: Option<&'a Known>,
    has_moved: bool,
}

impl Matcher<'_> {
    /// `rows` are those of one number.
    pub(super) fn apply_precedents(&self, rows: &[Entry], pairing: &mut Pairing) {
        let all = self.precedents(rows, pairing);
        if all.is_empty() {
            return;
        }
        let mut by_time = BTreeMap::<_, Vec<_>>::new();
        all.iter().for_each(|one| by_time.entry(one.appointment).or_default().push(one));
        for row in rows {
            let Some(candidate) = self.candidate(row, pairing) else { continue };
            // Bounded, because one number can have a whole list.
            let of_its_time = by_time.get(&row.at()).into_iter().flatten().copied().take(HOUSEHOLD_MAX);
            let mut relevant = of_its_time.chain(all.iter().take(HOUSEHOLD_MAX));
            if relevant.clone().any(|one| self.may_repeat(&candidate, one)) {
                pairing.places.insert(row.row, Place::Unsure(None));
            } else if relevant.any(|one| self.may_evade(&candidate, one)) {
                pairing.to_hold.insert(row.row);
            }
        }
    }

    /// Pairing has already compared the rows with the present names and times of the messages that may have gone.
    fn precedents<'a>(&'a self, rows: &'a [Entry], pairing: &Pairing) -> Vec<Precedent<'a>> {
        let owners = BTreeMap::from_iter(rows.iter().filter_map(|row| Some((pairing.key_of(row.row)?, row))));
        let mut all = Vec::new();
        for (key, message) in self.members.range(rows[0].key.siblings()) {
            let present = |fate| Precedent {
                fate,
                name: message.name.as_deref(),
                appointment: message.appointment,
                expires_at_ms: message.timing.expires_at_ms,
                key: *key,
                message,
                owner: owners.get(key).copied(),
            };
            all.extend(message.is_held_by_hand().then(|| present(Fate::Held)));
            all.extend(message.is_cancelled_by_hand().then(|| present(Fate::Cancelled)));
            all.extend(message.former.iter().map(|former| Precedent {
                name: former.name.as_deref(),
                appointment: former.appointment(),
                expires_at_ms: former.expires_at_ms,
                ..present(former.fate)
            }));
        }
        all.retain(|one| !self.calendar.has_passed(one.appointment, one.expires_at_ms));
        all
    }

    fn candidate<'a>(&'a self, row: &'a Entry, pairing: &Pairing) -> Option<Candidate<'a>> {
        let (key, has_moved) = match row.text.and(pairing.places.get(&row.row))? {
            Place::Own(key) => (*key, false),
            Place::Moved(key) => (*key, true),
            Place::Repeats(_) | Place::Collides(_) | Place::Unsure(_) => return None,
        };
        let message = self.members.get(&key);
        let is_reassigned = |known: &Known| {
            known.may_return || known.is_changeable() && (has_moved || known.person.name != row.person.name)
        };
        message.is_none_or(|known| self.is_update && is_reassigned(known)).then(|| Candidate {
            row,
            name: (self.name_of)(row),
            key,
            message,
            has_moved,
        })
    }

    /// Whether the candidate's customer may already have a reminder of its time.
    fn may_repeat(&self, candidate: &Candidate<'_>, one: &Precedent<'_>) -> bool {
        let may_have_gone = match one.fate {
            Fate::Requested => one.message.status != Some(Status::Failed),
            Fate::InDoubt => true,
            Fate::Held | Fate::Cancelled => false,
        };
        // The message itself still waits for a person's decision, or a person has decided about this very time.
        let is_left_to_a_person =
            candidate.key == one.key && (!candidate.has_moved || one.message.waits_in_doubt());
        may_have_gone
            && !is_left_to_a_person
            && self.has_time_of(candidate.row, one)
            && Resemblance::of(candidate.name.as_deref(), one.name) > Resemblance::Unlike
            && !self.is_companion(candidate, one)
    }

    /// Whether the candidate may be the customer for whom a person has held or cancelled a reminder.
    fn may_evade(&self, candidate: &Candidate<'_>, one: &Precedent<'_>) -> bool {
        let resemblance = Resemblance::of(candidate.name.as_deref(), one.name);
        if !matches!(one.fate, Fate::Held | Fate::Cancelled)
            || resemblance == Resemblance::Unlike
            || candidate.message.is_some_and(Known::is_held_by_hand)
        {
            return false;
        }
        if candidate.key != one.key && self.has_time_of(candidate.row, one) {
            return !self.is_companion(candidate, one);
        }
        // Only a hold follows its customer to another time. It is used up if the message is with as likely a name, or was released for one.
        let has_only_moved = candidate
            .message
            .is_some_and(|known| known.may_still_go() && known.person.name == candidate.row.person.name);
        let owner = one.owner.filter(|_| candidate.key != one.key).map(self.name_of);
        let released = (!one.message.is_held_by_hand()).then_some(one.message.name.as_deref());
        let mut rivals = owner.iter().map(Option::as_deref).chain(released);
        one.fate == Fate::Held
            && !has_only_moved
            && rivals.all(|name| Resemblance::of(name, one.name) < resemblance)
    }

    /// Whether another row has the message under exactly that name and time.
    fn is_companion(&self, candidate: &Candidate<'_>, one: &Precedent<'_>) -> bool {
        one.owner.is_some_and(|owner| {
            candidate.key != one.key
                && owner.text.is_some()
                && self.has_time_of(owner, one)
                && Resemblance::of((self.name_of)(owner).as_deref(), one.name) == Resemblance::Equal
        })
    }

    fn has_time_of(&self, row: &Entry, one: &Precedent<'_>) -> bool {
        row.times.is_some_and(|(timing, own)| {
            self.calendar.may_be_same(own, timing, one.appointment, one.expires_at_ms)
        })
    }
}
