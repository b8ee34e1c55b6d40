//! Compares a file with the other recent batches: it may be the same sheet under another name, or
//! have a second reminder of their appointments.
//!
//! Each batch has its own secret, so deduplication keys cannot detect this. Instead, the other
//! batches are loaded one at a time, and each phone number is looked up under their secrets.
//!
//! - `duplicates.rs` leaves out the rows whose reminder another batch has.
//! - `repeats.rs` does the same by text and day, unless both batches have appointments.
//! - `dropped.rs` finds what other batches have for the appointments that an update drops.
//! - `holds.rs` holds their messages against which any upload plainly speaks.
//! - `reliance.rs` tracks the waiting messages to which rows are left.
//! - `warnings.rs` reports the overlaps, and changes nothing.

mod dropped;
mod duplicates;
mod holds;
mod reliance;
mod repeats;
pub(super) mod warnings;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use jiff::civil::DateTime;
use ring::hmac;

use self::dropped::{dropped_appointments, find_related};
use self::duplicates::{find_overlap, leave_out_duplicates};
use self::holds::{Statements, find_holds, newly_moved_rows};
use self::reliance::{count_uncovered, discount_changes, end_reliance, rely_on};
use self::repeats::{find_repeats, free_reworded, require_same_class};
use self::warnings::is_worth_a_warning;
use crate::base::clock::DAY_MS;
use crate::base::text::remark::remark;
use crate::lists::options::error::ListError;
use crate::lists::options::key::RowKey;
use crate::lists::plan::appointments::Place;
use crate::lists::plan::{Checked, Plan};
use crate::lists::row::person::Person;
use crate::lists::stored::calendar::Calendar;
use crate::lists::stored::identity;
use crate::lists::stored::members::{self, Known, Marks, Members};
use crate::lists::stored::repeats::Repeats;
use crate::model::content::Number;
use crate::model::{mark, remark_code};
use crate::operations::{Operator, Refusal};
use crate::store::inbox::lists::sheet_rows;
use crate::store::inbox::lists::ties::{Tie, TieKind};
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

fn load_claims(
    operator: &Operator,
    batch_key: &str,
    members: &Members,
) -> Result<BTreeMap<RowKey, Claim>, Refusal> {
    let mut claims = BTreeMap::new();
    sheet_rows::visit(&*operator.read()?, batch_key, |key, row, _| {
        if let Some(key) = RowKey::parse(key)
            && !members.contains_key(&key)
            && let Some(at) = row.appointment()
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

    fn is_advertisement(&self, known: &Known) -> bool {
        self.calendar.batch.is_advertising || known.is_marked
    }

    /// A tie of the uploaded batch to one of this batch's messages.
    fn tie(&self, plan: &Plan<'_>, key: RowKey, kind: TieKind, booking: Option<DateTime>) -> Tie {
        let known = &self.members[&key];
        let send_time_ms = known.timing.not_before_ms.max(plan.now_ms);
        Tie {
            dedup_key: format!("{}:{key}", self.calendar.batch.key()),
            kind,
            list: plan.calendar.batch.id(),
            is_of_reminder: booking.is_some(),
            time: booking.map_or(send_time_ms, mark::time),
        }
    }
}

/// Refuses a new list whose text another server may send on the same day. That server has started its
/// list before this one became the owner.
fn refuse_text_of_other_server(plan: &Plan<'_>) -> Result<(), ListError> {
    if !plan.batch.is_new || plan.to_send().next().is_none() {
        return Ok(());
    }

    for other in &plan.batch.of_other_servers {
        if plan.options.has_text_of(other) && other.last_due_ms() > plan.now_ms - DAY_MS {
            let Definition { name, host, .. } = other;
            return Err(ListError::Conflict(remark!(
                "OTHER_SERVER",
                "the list {name} on the server {host} has this text, and only that server knows who gets it. Upload the file there, under \
                 that name. If that server is lost or removed, first unregister it with `onceward source reassign`",
                "{host} 서버의 발송({name})과 내용이 같은데, 누가 받는지는 그 서버에서만 알 수 있습니다. 그 서버에서 그 이름으로 파일을 올려 주세요"
            )));
        }
    }
    Ok(())
}

/// Rows by phone number, appointment and name. The last element is the row number.
#[derive(Default)]
struct Slots(BTreeSet<(RowKey, DateTime, Option<u64>, u32)>);

impl Slots {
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

    /// The rows with this number, time and name. An unknown name is equal to any.
    fn find(&self, key: RowKey, at: DateTime, name: Option<u64>) -> impl Iterator<Item = u32> {
        self.rows(key, at, names_matching(name))
            .chain(self.rows(key, at, None..=None))
    }

    fn have(&self, key: RowKey, at: DateTime, name: Option<u64>) -> bool {
        self.find(key, at, name).next().is_some()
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

pub(super) fn compare_with_other_batches(plan: &mut Plan<'_>) -> Result<(), ListError> {
    let claims = load_claims(plan.operator, &plan.composer.blank.dedup_key, plan.members)?;
    let slots = slots(plan);
    let dropped = dropped_appointments(plan, &claims, &slots);
    let statements = Statements::read(plan);
    let has_rows = plan.new_texts().next().is_some();
    let may_end_reliance = plan.update.is_some()
        && (claims.values().any(|claim| claim.is_current)
            || plan.left_out.has_stored(remark_code::IN_OTHER_BATCH));
    let needs_messages =
        has_rows || !dropped.is_empty() || !statements.is_empty() || may_end_reliance;
    if !needs_messages && plan.stopped().next().is_none() {
        return Ok(());
    }

    refuse_text_of_other_server(plan)?;
    let batches = identity::latest_definitions(plan.operator)?;
    if !needs_messages {
        return Ok(count_uncovered(plan, &batches)?);
    }

    let has_appointments = plan.composer.has_appointments();
    let mut duplicates = BTreeMap::new();
    let mut repeats = Repeats::read(plan.operator, &plan.composer.blank.dedup_key)?;
    free_reworded(plan, &mut repeats);
    let mut names = BTreeMap::new();
    for batch in &batches {
        names.insert(plan.composer.digest(&batch.name), batch.name.clone());
        if !is_recent(plan, batch) || batch.key() == plan.composer.blank.dedup_key {
            continue;
        }

        let wording = &plan.composer.wording;
        let (members, marks) =
            members::load_to_compare(plan.operator, batch, wording, has_appointments)?;
        let mut other = Other {
            members,
            marks,
            secret: batch.digest_key(),
            calendar: Calendar {
                batch,
                ..plan.calendar
            },
        };

        discount_changes(plan, &mut other)?;
        require_same_class(plan, &other)?;
        let overlap = if has_appointments && batch.written.before.is_some() {
            find_overlap(plan, &other, &slots, &claims, &mut duplicates)
        } else {
            find_repeats(plan, &other, &mut repeats, &mut duplicates)
                .map_err(ListError::Conflict)?
        };
        if overlap.left_out > 0 {
            rely_on(plan, &other, &duplicates);
        }
        if may_end_reliance {
            end_reliance(plan, &other, &duplicates, &repeats)?;
        }
        if !dropped.is_empty() && batch.source == OWN {
            find_related(plan, &other, &dropped, &slots, &claims)?;
        }
        if !plan.report.is_stopped_by_rows() {
            let moved_rows = newly_moved_rows(plan, &overlap, &claims);
            find_holds(plan, &other, &statements, &slots, &moved_rows)?;
        }
        if is_worth_a_warning(plan, &other, &overlap) {
            plan.report.overlaps.push(overlap);
        }
    }

    for row in plan.to_send() {
        if let Some(list) = repeats.lists_of(row.key).next() {
            let name = || names.get(&list).cloned().unwrap_or("(removed)".to_owned());
            duplicates.entry(row.row).or_insert_with(name);
        }
    }

    plan.claims.repeats = repeats;
    count_uncovered(plan, &batches)?;
    leave_out_duplicates(plan, &duplicates);
    compare_claims(plan, claims);
    Ok(())
}

/// Counts the file's claims that are not stored yet, and finds the stored ones that are gone.
fn compare_claims(plan: &mut Plan<'_>, claims: BTreeMap<RowKey, Claim>) {
    // A person's copy of a sheet starts no batch. A script's does, to be named if the messages on
    // which it relies are cancelled.
    let is_unseen = plan.options.is_unattended || plan.options.is_job;
    let is_stored =
        plan.calendar.batch.revision > 0 || is_unseen && !plan.claims.relied_on.is_empty();
    let in_file = plan.claims.in_file.iter();
    let unnoted = in_file.filter(|row| is_stored && !is_claimed(&claims, row));
    let repeats = BTreeSet::from_iter(plan.claims.repeats.new.iter().map(|one| one.key));
    plan.report.new_duplicates = (unnoted.count() + repeats.len()) as u32;

    plan.claims.gone = claims
        .into_keys()
        .filter(|key| !plan.in_file.contains_key(key))
        .collect();
}

/// Whether a batch is recent enough to be compared. Release 0.3.0 did not record the last send
/// time, which can be far ahead in a batch with a time for each row. Such a batch is compared
/// for as long as its keys are kept.
fn is_recent(plan: &Plan<'_>, batch: &Definition) -> bool {
    let last_ms = match batch.last_time_ms {
        Some(last_ms) => last_ms,
        None if batch.written.at_columns.is_empty() => {
            batch.not_before_ms.unwrap_or(batch.created_at_ms)
        }
        None => return !identity::is_too_old(plan.operator, batch),
    };
    last_ms > plan.now_ms - RECENT_MS
}

/// The appointments of this file.
fn slots(plan: &Plan<'_>) -> Slots {
    let booking = |row: &Checked| {
        let at = row.appointment?.at;
        let name = plan.composer.person(&plan.row(row.row)).name;
        Some((row.key.number(), at, name, row.row))
    };

    // A listed row has no message here, but its appointment stands.
    let listed = plan
        .pairing
        .places
        .iter()
        .filter(|(_, place)| matches!(place, Place::Listed(_)));
    let listed = listed.filter_map(|(row, _)| booking(&plan.check(&plan.row(*row)).ok()?.0));

    let with_messages = plan.in_file.values().filter_map(booking);
    Slots(with_messages.chain(listed).collect())
}
