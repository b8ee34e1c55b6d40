//! The last check of each row that gets a reminder, however it was paired: its customer may have been reminded, or stopped by a person,
//! through a message that is no longer theirs.

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::DateTime;

use super::group::HOUSEHOLD_MAX;
use super::names::Resemblance;
use super::{Entry, Matcher, Pairing, Place};
use crate::model::lifecycle::Status;
use crate::operations::lists::key::RowKey;
use crate::operations::lists::members::{Known, Person, key_cell_hash};
use crate::store::inbox::admin::former_rows::Fate;

/// What happened to a message while it had this name and time.
struct Precedent<'a> {
    fate: Fate,
    name: Option<&'a str>,
    key_cell: Option<u64>,
    appointment: Option<DateTime>,
    expires_at_ms: Option<i64>,
    key: RowKey,
    message: &'a Known,
    /// The row that has the message now.
    owner: Option<&'a Entry>,
    is_owner_guessed: bool,
}

/// A row with a message that is new, returns, or may get another customer or time.
struct Candidate<'a> {
    row: &'a Entry,
    name: Option<String>,
    key: RowKey,
    message: Option<&'a Known>,
    has_moved: bool,
    is_guessed: bool,
}

/// For holds, where a key cell counts too: a needless hold costs less than a needless omission.
#[derive(Clone, Copy)]
struct Customer<'a> {
    name: Option<&'a str>,
    key_cell: Option<u64>,
}

impl Customer<'_> {
    fn resemblance(self, other: Customer<'_>) -> Resemblance {
        let has_same_key = self.key_cell.is_some() && self.key_cell == other.key_cell;
        match Resemblance::of(self.name, other.name) {
            Resemblance::Equal if self.name.is_none() && !has_same_key => Resemblance::Alike,
            Resemblance::Unlike if has_same_key => Resemblance::Alike,
            by_name => by_name,
        }
    }
}

impl Matcher<'_> {
    /// `rows` are those of one number.
    pub(super) fn apply_precedents(&self, rows: &[Entry], pairing: &mut Pairing) {
        let all = self.precedents(rows, pairing);
        let hidden_send_ms = self.last_hidden_send_ms(rows[0].key);
        if all.is_empty() && hidden_send_ms.is_none() {
            return;
        }
        let (stopped, gone): (Vec<_>, Vec<_>) =
            all.iter().partition(|one| matches!(one.fate, Fate::Held | Fate::Cancelled));
        let stopped_keys = BTreeSet::from_iter(stopped.iter().filter_map(|one| one.key_cell));
        for row in rows {
            let Some(candidate) = self.candidate(row, pairing, &stopped_keys) else { continue };
            // One that is not compared may be the row's.
            let mut of_its_time = gone.iter().filter(|one| self.has_time_of(row, one)).enumerate();
            if of_its_time.any(|(index, one)| index == HOUSEHOLD_MAX || self.may_repeat(&candidate, one))
                || hidden_send_ms.is_some_and(|time_ms| self.was_due_by(row, time_ms))
            {
                pairing.places.insert(row.row, Place::Unsure(None));
            } else if stopped.len() > HOUSEHOLD_MAX
                || stopped.iter().any(|one| self.may_evade(&candidate, one))
            {
                pairing.to_hold.insert(row.row);
            }
        }
    }

    /// The last moment at which a number's erased or wiped reminders may have reminded of a time that is no longer known. After a
    /// restore, any of them may have moved while in doubt. With `--expires`, a deadline does not show the appointment.
    fn last_hidden_send_ms(&self, number: RowKey) -> Option<i64> {
        let messages = || self.members.range(number.siblings()).map(|(_, known)| known);
        let may_have_gone =
            messages().any(|known| known.was_requested && known.status != Some(Status::Failed));
        let may_hide_a_time =
            self.restored_at_ms.is_some() || may_have_gone && self.calendar.batch.has_had_expires();
        let last_send_ms = |known: &Known| {
            // One that ended unsent stands only for what went before its end, or in a lost history.
            let ended_ms = known.changed_at_ms.filter(|_| !known.was_requested).unwrap_or(i64::MAX);
            Some(ended_ms.max(self.restored_at_ms.unwrap_or(0)).min(known.timing.expires_at_ms? - 1))
        };
        messages().filter(|known| may_hide_a_time && known.content.is_none()).filter_map(last_send_ms).max()
    }

    /// Under any lead time that the batch has had. False for a row that is too late anyway.
    fn was_due_by(&self, row: &Entry, time_ms: i64) -> bool {
        let now_ms = self.calendar.now_ms;
        row.times.is_some_and(|(timing, appointment)| {
            !timing.is_too_late(now_ms)
                && self.calendar.first_due_ms(appointment, timing) <= time_ms.min(now_ms)
        })
    }

    /// Pairing has already compared the rows with the messages that may have gone, as they are now. For those in doubt, it needs names.
    fn precedents<'a>(&'a self, rows: &'a [Entry], pairing: &Pairing) -> Vec<Precedent<'a>> {
        let owners = BTreeMap::from_iter(rows.iter().filter_map(|row| Some((pairing.key_of(row.row)?, row))));
        let lacks_names = rows.iter().any(|row| row.person.name.is_none());
        let mut all = Vec::new();
        for (key, message) in self.members.range(rows[0].key.siblings()) {
            let present = |fate| Precedent {
                fate,
                name: message.name.as_deref(),
                key_cell: message.person.key_cell,
                appointment: message.appointment,
                expires_at_ms: message.timing.expires_at_ms,
                key: *key,
                message,
                owner: owners.get(key).copied(),
                is_owner_guessed: owners.get(key).is_some_and(|owner| pairing.guessed.contains(&owner.row)),
            };
            let is_nameless_doubt = (lacks_names || message.name.is_none())
                && message.waits_in_doubt()
                && message.timing.not_before_ms <= self.calendar.now_ms;
            all.extend(is_nameless_doubt.then(|| present(Fate::InDoubt)));
            all.extend(message.is_held_by_hand().then(|| present(Fate::Held)));
            all.extend(message.is_cancelled_by_hand().then(|| present(Fate::Cancelled)));
            all.extend(message.former.iter().map(|former| Precedent {
                name: former.name.as_deref(),
                key_cell: former.key_cell.as_deref().map(key_cell_hash),
                appointment: former.appointment(),
                expires_at_ms: former.expires_at_ms,
                ..present(former.fate)
            }));
        }
        all.retain(|one| !self.calendar.has_passed(one.appointment, one.expires_at_ms));
        all
    }

    fn candidate<'a>(
        &'a self,
        row: &'a Entry,
        pairing: &Pairing,
        stopped_keys: &BTreeSet<u64>,
    ) -> Option<Candidate<'a>> {
        let (key, has_moved) = match row.text.and(pairing.places.get(&row.row))? {
            Place::Own(key) => (*key, false),
            Place::Moved(key) => (*key, true),
            Place::Repeats(_) | Place::Collides(_) | Place::Unsure(_) => return None,
        };
        let (message, is_guessed) = (self.members.get(&key), pairing.guessed.contains(&row.row));
        // Any other change of a key cell is taken for a running number.
        let has_stopped_key = row.person.key_cell.is_some_and(|cell| stopped_keys.contains(&cell));
        let is_reassigned = |known: &Known| {
            let is_anothers =
                known.person.name != row.person.name || has_stopped_key && !known.person.is_like(row.person);
            known.may_return || known.is_changeable() && (is_guessed || is_anothers)
        };
        message.is_none_or(|known| self.is_update && is_reassigned(known)).then(|| Candidate {
            row,
            name: (self.name_of)(row),
            key,
            message,
            has_moved,
            is_guessed,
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
        // Companions who are both in doubt keep their messages, if it is clear whose is which.
        let stays_in_doubt = (one.name.is_none() || candidate.name.is_none())
            && one.message.waits_in_doubt()
            && !candidate.is_guessed
            && candidate.message.is_some_and(Known::waits_in_doubt);
        may_have_gone
            && !is_left_to_a_person
            && !stays_in_doubt
            && self.may_have_appointment_of(candidate, one)
    }

    /// Whether the candidate may be the customer for whom a person has held or cancelled a reminder.
    fn may_evade(&self, candidate: &Candidate<'_>, one: &Precedent<'_>) -> bool {
        match one.fate {
            _ if candidate.message.is_some_and(Known::is_held_by_hand) => false,
            Fate::Held => self.may_evade_hold(candidate, one),
            Fate::Cancelled => self.may_have_appointment_of(candidate, one),
            Fate::Requested | Fate::InDoubt => false,
        }
    }

    /// Unlike a cancellation, a hold follows its customer to another time.
    fn may_evade_hold(&self, candidate: &Candidate<'_>, one: &Precedent<'_>) -> bool {
        let held = Customer { name: one.name, key_cell: one.key_cell };
        let own = Customer { name: candidate.name.as_deref(), key_cell: candidate.row.person.key_cell };
        if own.resemblance(held) == Resemblance::Unlike {
            return false;
        }
        let is_either = |name: Option<&str>, person: Person| {
            let other = Customer { name, key_cell: person.key_cell };
            [held, own].iter().any(|one| other.resemblance(*one) == Resemblance::Equal)
        };
        let is_other_message = candidate.key != one.key;
        // Another row of the same customer, with which the hold stays.
        let keeper = one
            .owner
            .filter(|owner| is_other_message && is_either((self.name_of)(owner).as_deref(), owner.person));
        let person = candidate.row.person;
        if is_other_message && self.has_time_of(candidate.row, one) {
            !keeper.is_some_and(|keeper| keeper.text.is_some() && self.has_time_of(keeper, one))
        } else if candidate.message.is_some_and(|known| known.may_still_go() && known.person.is_like(person))
        {
            // A reminder that its customer already had is otherwise free to move.
            self.may_have_moved_held_visit(person, one)
        } else {
            let was_released =
                !one.message.is_held_by_hand() && is_either(one.message.name.as_deref(), one.message.person);
            keeper.is_none() && !was_released
        }
    }

    /// Whether a customer has a held reminder whose row is not certain to be in its place.
    fn may_have_moved_held_visit(&self, person: Person, one: &Precedent<'_>) -> bool {
        let Precedent { message, owner, is_owner_guessed, .. } = *one;
        let is_in_place = !is_owner_guessed && owner.is_some_and(|owner| owner.person.is_like(person));
        message.is_held_by_hand() && message.person.is_like(person) && !is_in_place
    }

    /// False for the companion of a row that has the message under exactly that name and time.
    fn may_have_appointment_of(&self, candidate: &Candidate<'_>, one: &Precedent<'_>) -> bool {
        let is_exact = |owner: &Entry| {
            candidate.key != one.key
                && owner.text.is_some()
                && self.has_time_of(owner, one)
                && Resemblance::of((self.name_of)(owner).as_deref(), one.name) == Resemblance::Equal
                // Without names, only a text that was sent tells whose it was. An update may have replaced any other.
                && (one.name.is_some() || !one.is_owner_guessed && one.fate == Fate::Requested)
        };
        self.has_time_of(candidate.row, one)
            && Resemblance::of(candidate.name.as_deref(), one.name) > Resemblance::Unlike
            && !one.owner.is_some_and(is_exact)
    }

    fn has_time_of(&self, row: &Entry, one: &Precedent<'_>) -> bool {
        row.times.is_some_and(|(timing, own)| {
            self.calendar.may_be_same(own, timing, one.appointment, one.expires_at_ms)
        })
    }
}
