//! Finds the *related* reminders, which other batches still have for the appointments that an
//! update *drops*, that is, removes or moves. Each is held once, until an update of its own batch
//! has its row. `--cancel-related` cancels it instead.
//!
//! A row that this batch only leaves out still *stands* for the others: a list of the unconfirmed
//! excludes a patient who confirms, and her appointment is as before.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::DateTime;

use super::{ANY_NAME, Claim, Other, Slots};
use crate::lists::options::key::RowKey;
use crate::lists::plan::Plan;
use crate::lists::plan::reading::Skip;
use crate::lists::report::RelatedReminder;
use crate::lists::row::person::Person;
use crate::model::content::Number;
use crate::model::lifecycle::Status;
use crate::operations::Refusal;
use crate::operations::sources::store::OwnOutbox;
use crate::operations::text::words;
use crate::spreadsheet::list::filter::{Condition, RowFilter};
use crate::spreadsheet::meaning::Objection;
use crate::spreadsheet::meaning::cell::is_void;
use crate::store::inbox::lists::sheet_rows::{self, SheetRow};
use crate::store::outbox::sqlite::batches;

/// A text is searched for the cells of at most this many rows.
const QUOTED_ROWS_MAX: usize = 20;

/// The appointments that an update no longer has, by their time.
type Dropped = BTreeMap<DateTime, Vec<Booking>>;

pub(super) struct Booking {
    key: RowKey,
    person: Person,
    /// The batch had it until this update.
    is_fresh: bool,
    /// It is before the file's first day, of which an export of the coming days says nothing.
    is_before_file: bool,
}

/// The appointments from today on that this update drops, including those of its claims.
pub(super) fn dropped_appointments(
    plan: &Plan<'_>,
    claims: &BTreeMap<RowKey, Claim>,
    slots: &Slots,
) -> Dropped {
    let mut dropped = Dropped::new();
    if plan.update.is_none()
        || !plan.composer.has_appointments()
        || plan.report.is_stopped_by_rows()
    {
        return dropped;
    }

    let first_day = LazyCell::new(|| plan.days().min());
    let mut add = |key, at: DateTime, person, is_fresh, has_moved: bool| {
        if at.date() >= plan.calendar.day(plan.now_ms) {
            dropped.entry(at).or_default().push(Booking {
                key,
                person,
                is_fresh,
                is_before_file: !has_moved && Some(at.date()) < *first_day,
            });
        }
    };

    let origins = BTreeSet::from_iter(plan.pairing.moved_from.values());
    for (key, known) in plan.missing() {
        let at = plan.calendar.appointment_of(known);
        if let Some(time) = at
            && (!plan.may_be_invalid(*key, known) || plan.unreadable.objects_to(*key, at))
        {
            let is_fresh = known.has_row && known.content.is_some();
            add(*key, time, known.person, is_fresh, origins.contains(key));
        }
    }
    for row in plan.in_file.values().filter(|row| row.has_moved) {
        if let Some(known) = plan.members.get(&row.key)
            && let Some(at) = plan.calendar.appointment_of(known)
        {
            add(row.key, at, known.person, known.is_changeable(), true);
        }
    }
    // A row that cannot be read may be that of a claim.
    if plan.unreadable.has_only_objections() {
        for (key, claim) in claims {
            if !slots.have(*key, claim.at, claim.person.name) {
                add(*key, claim.at, claim.person, claim.is_current, false);
            }
        }
    }
    dropped
}

/// Lists the other batch's waiting reminders of dropped appointments.
pub(super) fn find_related(
    plan: &mut Plan<'_>,
    other: &Other<'_>,
    dropped: &Dropped,
    slots: &Slots,
    claims: &BTreeMap<RowKey, Claim>,
) -> Result<(), Refusal> {
    let batch = other.calendar.batch;
    let mut outbox = OwnOutbox::open(plan.operator)?;

    let mut gone = Slots::default();
    let mut fresh = Slots::default();
    for (at, all) in dropped {
        for one in all.iter().filter(|one| !one.is_before_file) {
            let booking = (one.key.number(), *at, one.person.name, 0);
            gone.0.insert(booking);
            if one.is_fresh {
                fresh.0.insert(booking);
            }
        }
    }

    let mut standing = None;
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
        let Some((number, text)) = read_message(plan, &mut outbox, &dedup_key)? else {
            continue;
        };

        let own = plan.composer.key_of_number(&number);
        let name = known.person.name;
        let is_anothers =
            || name.is_none() && quotes_none(plan, &text, slots.rows(own, at, ANY_NAME));
        let is_related = gone.have(own, at, name) && (!slots.have(own, at, name) || is_anothers());
        if !is_related {
            continue;
        }
        let standing = standing.get_or_insert_with(|| standing_slots(plan, other, slots));
        if standing.have(own, at, name) {
            continue;
        }

        let row = sheet_rows::of_key(&*plan.operator.read()?, &dedup_key)?.unwrap_or_default();
        let note = SheetRow {
            number: None,
            appointment: Some(at.to_string()),
            ..row.clone()
        };
        let spare_key = plan.composer.spare_key(&number, at, known.person);
        plan.claims
            .dropped
            .push((spare_key, note, known.timing.not_before_ms));
        let was_held_once = claims.contains_key(&spare_key) && !fresh.have(own, at, name);
        plan.report.related.push(RelatedReminder {
            is_held: !was_held_once || known.status == Some(Status::Held),
            needs_hold: !was_held_once && !known.is_held_for_its_row(),
            batch: batch.name.clone(),
            row,
            not_before_ms: Some(known.timing.not_before_ms).filter(|ms| *ms > plan.now_ms),
            recipient: words::masked(&number.for_region(plan.settings.agent.region)),
            dedup_key,
        });
    }
    Ok(())
}

/// Whether a text quotes none of the cells of these rows. Without names, that shows that a
/// reminder for a time that the file still has is somebody else's.
fn quotes_none(plan: &Plan<'_>, text: &str, mut rows: impl Iterator<Item = u32>) -> bool {
    let first_rows = rows.by_ref().take(QUOTED_ROWS_MAX);
    let values =
        Vec::from_iter(first_rows.flat_map(|row| plan.composer.other_values(&plan.row(row))));
    rows.next().is_none()
        && !values.is_empty()
        && values.iter().all(|value| !text.contains(value.as_str()))
}

/// The appointments that the file has without a valid row, and that stand for the other batch:
/// they are not struck through, do not plainly say cancelled or refuse all texts, and meet that
/// batch's own conditions. For a batch that announces cancellations, a cancelled row stands.
pub(super) fn standing_slots(plan: &Plan<'_>, other: &Other<'_>, slots: &Slots) -> Slots {
    let composer = plan.composer;
    let mailing = &composer.mailing;

    let mut filter = RowFilter::default();
    let mut announces_cancellations = false;
    for text in other.calendar.batch.own_conditions() {
        let Ok(condition) = Condition::parse(text) else {
            continue;
        };
        announces_cancellations |= condition.is_wanted && is_void(condition.value);
        if let Ok(column) = mailing.column_titled(condition.column) {
            filter.add(column, &condition);
        }
    }

    let valid_rows = BTreeSet::from_iter(slots.0.iter().map(|(.., row)| *row));
    let objections = &plan.objections;
    let mut standing = Slots::default();
    for row in mailing.all_rows() {
        let is_cancelled = objections.plainly_says_cancelled(row.number);
        if valid_rows.contains(&row.number) && !is_cancelled {
            continue;
        }

        let refuses_texts = objections.plainly_refuses(row.number)
            && objections.of(row.number) == Some(Objection::Refusal);
        let is_gone = refuses_texts
            || is_cancelled && !announces_cancellations
            || filter.excludes(&row).is_some()
            || matches!(plan.skip_of(&row), Some(Skip::Struck | Skip::Continued));
        if !is_gone
            && let Some((key, (_, own))) = composer.key_of(&row).zip(composer.appointment(&row))
        {
            let name = composer.person(&row).name;
            standing.0.insert((key.number(), own.at, name, row.number));
        }
    }
    standing
}

/// The number and the payload of a message in `outbox.db`.
fn read_message(
    plan: &Plan<'_>,
    outbox: &mut OwnOutbox,
    dedup_key: &str,
) -> Result<Option<(Number, String)>, Refusal> {
    let Some((message, _)) = outbox.run(|outbox| batches::with_key(outbox, dedup_key))? else {
        return Ok(None);
    };

    let number = Number::parse(&message.recipient, plan.settings.agent.region).ok();
    Ok(number.map(|number| (number, message.payload)))
}
