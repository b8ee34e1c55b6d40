//! Begins and ends the hold of a whole list (`src/store/inbox/rules/holds/whole_list.rs`).
//!
//! | Action | The list's hold |
//! |---|---|
//! | `hold` with no filter but the list | Begins |
//! | `cancel` with no filter but the list, or none at all | Ends |
//! | A bulk release | Ends, if it is meant to lift that hold from every message that has it |

use std::cell::RefCell;
use std::collections::HashSet;

use super::apply::for_each_match;
use super::change::{Action, Change};
use super::earlier_holds::with_note;
use super::lift::Lift;
use super::outcome::Changed;
use super::stop_batch::is_impersonal;
use super::stops::LaterStops;
use crate::model::lifecycle::Status;
use crate::model::reason::ReasonCode;
use crate::operations::text::words;
use crate::operations::{Filter, Operator, Refusal};
use crate::store::inbox::lists::batches;
use crate::store::inbox::record::list_keys::{self, PREFIX};
use crate::store::inbox::rules::holds::whole_list::ListHold;
use crate::store::inbox::{By, Record};

/// The lists whose holds a bulk release or cancellation may end.
#[derive(Default)]
pub(super) struct EndingHolds(Vec<Ending>);

struct Ending {
    list: String,
    hold: ListHold,
    /// The messages that have the list's hold, and that the release has not reached yet.
    unreached: RefCell<HashSet<i64>>,
    /// How many messages stay on hold or parked, without having had the list's hold.
    staying: u32,
}

fn rows_of(list: &str) -> Filter {
    Filter {
        key: Some(format!("{list}:*")),
        ..Filter::default()
    }
}

/// Whether a filter selects every row of the list with this key.
pub(super) fn takes_whole(filter: &Filter, list: &str) -> bool {
    let selection = Filter {
        as_of: None,
        ..filter.clone()
    };
    selection == Filter::default() || selection == rows_of(list)
}

fn held_rows_of(list: &str) -> Filter {
    Filter {
        states: vec![Status::Held],
        ..rows_of(list)
    }
}

/// Whether somebody has held or cancelled the whole list after the stop with this number.
pub(crate) fn is_stopped_since(operator: &Operator, list: &str, stop: i64) -> bool {
    operator.stops_since(stop).cover(&rows_of(list))
}

/// The list's key, if the filter selects one whole list.
pub(super) fn whole_list(filter: &Filter) -> Option<&str> {
    let list = list_keys::list_key(filter.key.as_deref()?)?;
    (!list.contains('*') && *filter == rows_of(list)).then_some(list)
}

/// The list's key, if this is a `hold` of one whole list that is not on hold yet.
pub(super) fn list_to_hold<'a>(
    operator: &Operator,
    change: &Change,
    filter: &'a Filter,
) -> Result<Option<&'a str>, Refusal> {
    let Some(list) = whole_list(filter).filter(|_| change.action == Action::Hold) else {
        return Ok(None);
    };

    let is_on_hold = ListHold::of(&*operator.read()?, list)?.is_some();
    Ok((!is_on_hold).then_some(list))
}

/// Marks the earlier holds that have the note of the list's. Call this before any message gets that.
pub(super) fn keep_own_holds(
    operator: &Operator,
    change: &Change,
    list: &str,
) -> Result<(), Refusal> {
    if change.dry_run {
        return Ok(());
    }

    let same_note = with_note(change.note.as_deref());
    for_each_match(operator, &held_rows_of(list), |records| {
        let own = records
            .iter()
            .filter(|record| same_note.is_among(&record.holds()));
        let ids: Vec<i64> = own.map(|record| record.id).collect();
        if !ids.is_empty() {
            operator.write(move |turn| turn.keep_own_holds(&ids))?;
        }
        Ok(())
    })
}

/// Puts the list on hold, if this is a `hold` of one whole list.
pub(super) fn begin(
    operator: &Operator,
    change: &Change,
    filter: &Filter,
    by: &By,
    changed: &mut Changed,
) -> Result<(), Refusal> {
    let Some(list) = list_to_hold(operator, change, filter)? else {
        if let Some(list) = whole_list(filter)
            && change.action == Action::Hold
            && !change.dry_run
        {
            let list = list.to_owned();
            operator.write(move |turn| turn.renew_list_hold(&list))?;
        }
        return Ok(());
    };

    // Another server may have started a list in a shared outbox, before 0.19.0.
    if changed.changed == 0 && batches::definition(&*operator.read()?, name(list))?.is_none() {
        return Ok(());
    }

    if !change.dry_run {
        let (list, by) = (list.to_owned(), by.clone());
        operator.write(move |turn| turn.begin_list_hold(&list, &by))?;
    }
    changed.lists += 1;
    Ok(())
}

/// Fails if the filter names a list that this server does not have. Call this after an action that has
/// found nothing, because a stop must not wait for a shared outbox's answer.
pub(super) fn require_list(operator: &Operator, filter: &Filter) -> Result<(), Refusal> {
    let list = filter.key.as_deref().and_then(list_keys::list_key);
    let Some(list) = list.filter(|list| !list.contains('*') && filter.key == rows_of(list).key)
    else {
        return Ok(());
    };

    if batches::is_known(&*operator.read()?, list)? {
        return Ok(());
    }
    operator.require_list(name(list))
}

fn name(list: &str) -> &str {
    list.strip_prefix(PREFIX).unwrap_or(list)
}

impl EndingHolds {
    /// Call this before the action changes any message.
    pub(super) fn find(
        operator: &Operator,
        action: Action,
        lift: &Lift,
        filter: &Filter,
    ) -> Result<Self, Refusal> {
        if action == Action::Hold || !is_impersonal(filter) {
            return Ok(Self::default());
        }

        let lists = ListHold::all(&*operator.read()?)?;
        let mut found = Self::default();
        for (list, hold) in lists {
            let is_whole = takes_whole(filter, &list);
            let mut ending = Ending {
                list,
                hold,
                unreached: RefCell::default(),
                staying: 0,
            };

            let ends = match lift {
                _ if action == Action::Cancel => is_whole,
                Lift::Operators(_, spared) if spared.contains(&ending.list) => false,
                _ => ending.read_messages(operator, lift)? || is_whole,
            };
            if ends {
                found.0.push(ending);
            }
        }
        Ok(found)
    }

    /// Notes a message that the release has selected. Even if it cannot be sent, it then no longer
    /// keeps its list on hold.
    pub(super) fn reach(&self, record: &Record, lift: &Lift) {
        for ending in &self.0 {
            let remaining = lift.remaining(record, record.holds());
            let keeps_it = if record.holds().has(ReasonCode::ListHold) {
                remaining.has(ReasonCode::ListHold)
            } else {
                ending.hold.is_among(&remaining)
            };
            if !keeps_it {
                ending.unreached.borrow_mut().remove(&record.id);
            }
        }
    }

    /// Leaves the holds of the lists that somebody has stopped since the action began.
    pub(super) fn without(mut self, stops: &LaterStops<'_>) -> Self {
        self.0.retain(|ending| !stops.cover(&rows_of(&ending.list)));
        self
    }

    pub(super) fn end(
        self,
        operator: &Operator,
        change: &Change,
        by: &By,
        changed: &mut Changed,
    ) -> Result<(), Refusal> {
        for ending in self.0 {
            if !ending.unreached.borrow().is_empty() {
                continue;
            }
            if !change.dry_run {
                let (list, by) = (ending.list.clone(), by.clone());
                operator.write(move |turn| turn.end_list_hold(&list, &by))?;
            }

            changed.lists += 1;
            let verb = if change.dry_run { "would be" } else { "is" };
            changed.text += &format!(" The list {} {verb} no longer on hold.", name(&ending.list));
            if ending.staying > 0 {
                let many = words::count(
                    ending.staying,
                    "of its messages stays",
                    "of its messages stay",
                );
                changed.text += &format!(" {many} on hold for another reason.");
            }
        }
        Ok(())
    }
}

impl Ending {
    /// Returns whether any message has the list's hold.
    fn read_messages(&mut self, operator: &Operator, lift: &Lift) -> Result<bool, Refusal> {
        for_each_match(operator, &held_rows_of(&self.list), |records| {
            for record in &records {
                if self.hold.is_among(&record.holds()) {
                    self.unreached.get_mut().insert(record.id);
                } else if !lift.applies_to(record) {
                    self.staying += 1;
                }
            }
            Ok(())
        })?;
        Ok(!self.unreached.get_mut().is_empty())
    }
}
