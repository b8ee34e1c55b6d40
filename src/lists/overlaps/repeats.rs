//! Prevents a second copy of a text from another batch, unless both batches have appointments,
//! which `duplicates.rs` compares.
//!
//! A row is left out if the other batch has a message with its number, wording and sending day,
//! which may have gone, still waits, can be resent, was cancelled for this customer, or was skipped
//! for an opt-out. If over half of the rows wait there, and are no appointments, the upload is
//! refused instead: the sender may mean to replace that batch.
//!
//! # Invariants
//!
//! - **A row that was left out stays so,** although a later upload gives it another sending day.
//!   The batch remembers which other batch has its message. Only that batch can free the row, by
//!   showing that this text has not gone and never will.
//! - **An update that changes the row's own text compares it again,** while its batch has waiting
//!   messages. Later, the other rows do not get the new text either.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use jiff::civil::Date;

use super::Other;
use super::duplicates::{gap, is_live, makes_a_copy_needless};
use crate::base::text::remark::{Remark, Remedy, remark};
use crate::lists::plan::{Checked, Plan};
use crate::lists::report::Overlap;
use crate::lists::stored::members::Known;
use crate::lists::stored::repeats::{Repeat, Repeats};
use crate::model::mark::Digest;
use crate::model::message::{Class, Message};
use crate::model::remark_code;
use crate::policy::Policy;

/// Frees the rows that were left to other batches with another text than they have now, or notes
/// that they stay left out.
pub(super) fn free_reworded(plan: &Plan<'_>, repeats: &mut Repeats) {
    let frees = plan.update.is_some() && plan.members.values().any(Known::may_still_go);
    for row in plan.to_send() {
        let lists = Vec::from_iter(repeats.lists_of(row.key));
        if lists.is_empty() {
            continue;
        }

        let text = text_digest(plan, row);
        for list in lists {
            if !repeats.had_other_text(row.key, list, text) {
                continue;
            } else if frees {
                repeats.has_freed |= repeats.stored.remove(&(row.key, list));
            } else {
                repeats.reworded.insert(row.row);
            }
        }
    }
}

/// A digest of the row's wording that can be stored.
fn text_digest(plan: &Plan<'_>, row: &Checked) -> Digest {
    let composer = plan.composer;
    composer.digest(&composer.wording.words(&plan.message(row.row).payload))
}

/// Refuses a new batch, or a text that is newly called a notice, if it would send another batch's
/// advertisement past the opt-outs.
pub(super) fn require_same_class(plan: &Plan<'_>, other: &Other<'_>) -> Result<(), Remark> {
    let own = plan.calendar.batch;
    let is_new_notice = plan.options.notice && plan.composer.notice != own.notice;
    if own.revision > 0 && !is_new_notice {
        return Ok(());
    }

    let messages = other.members.values();
    let advertised = messages.filter(|known| other.is_advertisement(known) && is_live(known));
    let advertised = BTreeSet::from_iter(advertised.filter_map(Known::wording));

    // A text that quotes only names is the same for other customers.
    let composer = plan.composer;
    let mut quoted = composer.quoted_columns();
    let is_same_for_all = !advertised.is_empty()
        && plan.options.has_text_of(other.calendar.batch)
        && quoted.all(|column| composer.roles(column).contains(&"name"));
    let is_unmarked = |row: &&Checked| {
        row.class != Class::Advertising && (is_same_for_all || advertised.contains(&row.wording))
    };
    let Some(Checked { row, .. }) = plan.new_texts().find(is_unmarked) else {
        return Ok(());
    };

    let batch = &other.calendar.batch.name;
    Err(remark!(
        remark_code::NOT_ADVERTISING,
        "the list {batch} has the text of row {row} as advertising, and this list is not advertising. A notice needs other words. Otherwise send it as advertising",
        "{row}행의 내용은 ‘{batch}’ 명단에서 광고로 보낸 내용인데 이번에는 광고로 표시하지 않았습니다. 안내라면 내용을 바꾸고, 광고라면 광고로 보내 주세요"
    ))
}

/// Compares the rows to queue or change with another batch. Adds each repeat to `duplicates`,
/// with that batch's name.
pub(super) fn find_repeats(
    plan: &Plan<'_>,
    other: &Other<'_>,
    repeats: &mut Repeats,
    duplicates: &mut BTreeMap<u32, String>,
) -> Result<Overlap, Remark> {
    let batch = other.calendar.batch;
    let list = plan.composer.digest(&batch.name);
    let mut days = SendingDays::new(plan);
    let mut overlap = Overlap {
        batch: batch.name.clone(),
        ..Overlap::default()
    };

    // One row must not keep an update or a job from cancelling other messages.
    let is_running = !plan.members.is_empty() && (plan.update.is_some() || plan.options.is_job);
    let mut waiting_rows = Vec::new();

    let texts = BTreeSet::from_iter(other.members.values().filter_map(Known::wording));
    let mut rows = Vec::from_iter(plan.new_texts());
    rows.retain(|row| texts.contains(&row.wording) || repeats.stored.contains(&(row.key, list)));
    rows.sort_by_key(|row| row.key);

    for rows in rows.chunk_by(|one, other| one.key.recipient == other.key.recipient) {
        let Ok(number) = plan.composer.number(&plan.row(rows[0].row)) else {
            continue;
        };
        let household = other.members.range(other.key_of(&number).siblings());

        // One number can have a whole list, so its messages are grouped once.
        let mut by_wording = BTreeMap::<_, Vec<_>>::new();
        let mut unsent = BTreeSet::new();
        let mut standing = BTreeSet::new();
        let mut has_reworded = false;
        for (_, known) in household {
            has_reworded |= known.was_reworded;
            by_wording.entry(known.wording()).or_default().push(known);
            if makes_a_copy_needless(known) {
                standing.insert(known.wording());
            } else {
                unsent.insert(known.wording());
            }
        }

        let mut verdicts = BTreeMap::new();
        for row in rows {
            // The message to which the row was left may have been reworded or wiped since.
            let wording = Some(row.wording);
            let is_freed = standing.is_empty() && !unsent.is_empty()
                || (has_reworded || unsent.contains(&wording))
                    && !standing.contains(&wording)
                    && !standing.contains(&None);
            if is_freed {
                repeats.has_freed |= repeats.stored.remove(&(row.key, list));
            }
            let is_queued = plan.members.get(&row.key).is_some_and(Known::may_still_go);
            if !is_queued && repeats.stored.contains(&(row.key, list)) {
                overlap.left_out += 1;
                continue;
            }

            // An erased message may have had this text.
            let with = |wording| by_wording.get(&wording).into_iter().flatten().copied();
            let own_days = days.of_row(row);
            let subject = (row.wording, *own_days.start(), *own_days.end());
            let verdict = *verdicts.entry(subject).or_insert_with(|| {
                with(Some(row.wording))
                    .chain(with(None))
                    .filter_map(|known| days.compare(row, &own_days, other, known))
                    .max()
            });

            if verdict == Some(Match::Waits) && row.appointment.is_none() {
                waiting_rows.push(row.row);
            }
            match verdict {
                Some(Match::Waits | Match::Repeats) => {
                    overlap.left_out += 1;
                    duplicates
                        .entry(row.row)
                        .or_insert_with(|| batch.name.clone());
                    if row.appointment.is_none() {
                        repeats.new.push(Repeat {
                            key: row.key,
                            list,
                            text: text_digest(plan, row),
                            due_ms: plan.due_ms(row),
                        });
                    }
                }
                Some(Match::OnNextDay) => {
                    overlap.rows.push(row.row);
                    overlap.next_day_rows.push(row.row);
                }
                Some(Match::OnAnotherDay) => overlap.rows.push(row.row),
                Some(Match::Unsent) => overlap.cancelled_rows.push(row.row),
                None => {}
            }
        }
    }

    if !is_running && 2 * waiting_rows.len() > plan.in_file.len() {
        waiting_rows.sort_unstable();
        return Err(still_waits(&batch.name, waiting_rows[0]));
    }

    overlap.all_rows().for_each(|rows| rows.sort_unstable());
    Ok(overlap)
}

fn still_waits(batch: &str, row: u32) -> Remark {
    remark!(
        remark_code::WAITS_IN_OTHER_BATCH,
        "the list {batch} is still waiting to send this text to most of these numbers on the same day, such as that of row {row}. Upload this file under that name, which adds its other rows. Only if it replaces that whole list, update that list instead, or cancel it first",
        "‘{batch}’ 명단에 이 번호 대부분({row}행 등)으로 같은 날 보낼 같은 내용이 아직 대기 중입니다. 이 파일을 그 이름으로 올리면 나머지 행만 추가됩니다. 그 명단 전체를 이 파일로 바꾸려는 경우에만 바뀐 내용을 반영하거나 그 명단을 먼저 취소해 주세요"
    ).offering(Remedy::OtherList(batch.to_owned()))
}

/// What a message with a row's number and wording means for that row, from the least to the most.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Match {
    Unsent,
    OnAnotherDay,
    /// Or on the day before.
    OnNextDay,
    Repeats,
    Waits,
}

/// Tells on which days messages go. An advertisement that is due at night has two: the day on which
/// it is due, and that on which the advertising hours begin again.
struct SendingDays<'a> {
    plan: &'a Plan<'a>,
    policy: Policy,
    /// The days of an advertisement, by its due time.
    cache: BTreeMap<i64, RangeInclusive<Date>>,
}

impl<'a> SendingDays<'a> {
    fn new(plan: &'a Plan<'a>) -> Self {
        Self {
            plan,
            policy: Policy::new(plan.settings),
            cache: BTreeMap::new(),
        }
    }

    fn of_waiting(&mut self, not_before_ms: i64, is_advertising: bool) -> RangeInclusive<Date> {
        let plan = self.plan;
        let due_ms = not_before_ms.max(plan.now_ms);
        let day = plan.calendar.day(due_ms);
        if !is_advertising {
            return day..=day;
        }

        let days = self.cache.entry(due_ms).or_insert_with(|| {
            let message = Message {
                class: Class::Advertising,
                expires_at_ms: None,
                ..plan.composer.blank.clone()
            };
            let goes_ms = self.policy.opens_at(&message, due_ms).unwrap_or(due_ms);
            day..=plan.calendar.day(goes_ms)
        });
        days.clone()
    }

    /// An overdue reminder keeps the day for which it was meant, so that it stays left out.
    fn of_row(&mut self, row: &Checked) -> RangeInclusive<Date> {
        let not_before_ms = row.timing.not_before_ms;
        let days = self.of_waiting(not_before_ms, row.class == Class::Advertising);
        match row.appointment {
            Some(_) => self.plan.calendar.day(not_before_ms)..=*days.end(),
            None => days,
        }
    }

    fn of_message(&mut self, other: &Other<'_>, known: &Known) -> RangeInclusive<Date> {
        let batch = other.calendar.batch;
        let not_before_ms = known.timing.not_before_ms;
        if known.may_still_go() {
            return self.of_waiting(not_before_ms, other.is_advertisement(known));
        }

        let time_ms = match known.changed_at_ms {
            Some(went_ms) if known.has_gone() => went_ms,
            Some(ended_ms) => ended_ms.max(not_before_ms),
            // Only an outbox has it, as when another server has sent it.
            None if not_before_ms > 0 => not_before_ms,
            None => batch.last_time_ms.unwrap_or(batch.created_at_ms),
        };
        let day = self.plan.calendar.day(time_ms);
        day..=day
    }

    fn compare(
        &mut self,
        row: &Checked,
        ours: &RangeInclusive<Date>,
        other: &Other<'_>,
        known: &Known,
    ) -> Option<Match> {
        let theirs = self.of_message(other, known);
        let days_apart = gap(ours, &theirs);
        let has_same_day = days_apart == 0;
        // Without its class, the same advertisement would pass the opt-out on any day.
        let evades_opt_out = known.was_skipped_for_opt_out()
            && other.is_advertisement(known)
            && row.class != Class::Advertising;

        if has_same_day && known.may_still_go() {
            Some(Match::Waits)
        } else if has_same_day && makes_a_copy_needless(known) {
            Some(Match::Repeats)
        } else if known.content.is_none() {
            None
        } else if evades_opt_out {
            Some(Match::Repeats)
        } else if is_live(known) && days_apart <= 1 {
            Some(Match::OnNextDay)
        } else if is_live(known) {
            Some(Match::OnAnotherDay)
        } else {
            Some(Match::Unsent)
        }
    }
}
