//! What a batch remembers of an upload's options.

use std::collections::BTreeSet;

use jiff::Span;

use crate::base::clock;
use crate::base::text::remark::remark;
use crate::base::text::time;
use crate::lists::options::ListOptions;
use crate::lists::options::schedule::{Common, SENDING_DAY};
use crate::lists::plan::Plan;
use crate::lists::row::compose::Composer;
use crate::lists::row::row_times::RowTimes;
use crate::model::message::Class;
use crate::model::remark_code;
use crate::spreadsheet::list::filter::Condition;
use crate::store::outbox::batches::{Definition, Lead, Written};

pub(crate) fn key_names(composer: &Composer<'_>) -> Vec<String> {
    composer
        .key_columns
        .iter()
        .map(|column| composer.mailing.name_of(*column))
        .collect()
}

/// The batch's definition after this upload.
pub(crate) fn redefine(plan: &Plan<'_>) -> Definition {
    let batch = plan.batch;
    let mut definition = batch.definition.clone();
    let options = plan.options;
    definition.is_from_job = options.is_job;
    definition.notice = plan.composer.notice;
    definition.last_update = if options.update {
        plan.report.confirmation.clone()
    } else {
        None
    };

    // An empty list cannot show that its options fit the batch's columns.
    let mailing = &plan.composer.mailing;
    let mut rows = mailing.all_rows();
    if rows.next().is_none() {
        return definition;
    }

    if batch.is_new {
        let mut names = key_names(plan.composer).into_iter();
        definition.key_column = names.next();
        definition.further_key_columns = names.collect();
    }

    let times = plan
        .in_file
        .values()
        .map(|row| row.timing)
        .chain(plan.members.values().map(|known| known.timing));
    definition.last_time_ms = times
        .map(|timing| timing.not_before_ms)
        .chain([plan.now_ms])
        .max();

    // `fallback.rs` needs every lead time and deadline that the batch's reminders have had.
    if let Some(before) = options.before.clone() {
        definition.leads = definition.all_leads();
        definition.leads.insert(Lead {
            before,
            at: options.at.clone(),
        });
        definition.deadlines_ms.extend(definition.expires_at_ms);
        definition
            .deadlines_ms
            .extend(plan.composer.blank.expires_at_ms);
        let oldest_ms = plan.now_ms - clock::ms(plan.settings.retention.keys);
        definition
            .deadlines_ms
            .retain(|deadline_ms| *deadline_ms > oldest_ms);
        definition.has_had_sending_day |= [&definition.written.expires, &options.expires]
            .iter()
            .any(|text| text.as_deref() == Some(SENDING_DAY));
        definition.has_had_sending_day |= plan.composer.day_words.is_some();
    }

    if batch.is_new || options.update {
        definition.is_advertising = plan.composer.blank.class == Class::Advertising;
        definition.template.clone_from(&options.template);
        definition.expires_at_ms = plan.composer.blank.expires_at_ms;

        let mut numbers = plan.in_file.keys().map(|key| key.recipient);
        let has_several_numbers = numbers
            .next()
            .zip(numbers.next_back())
            .is_some_and(|(first, last)| first != last);
        definition.written = to_remember(plan, has_several_numbers);

        if batch.is_new || options.at.is_some() || !options.at_columns.is_empty() {
            definition.at = options.at.clone();
            definition.not_before_ms = plan.report.not_before_ms;
        }
    }

    definition.written.consent.clone_from(&options.consent);
    definition.written.date_order = options.date_order;
    definition.written.late_rows = plan.report.too_late;
    let excluded = plan.report.skipped.get(remark_code::EXCLUDED);
    definition.written.excluded_rows = excluded.copied().unwrap_or(0);
    definition.written.has_varied =
        Some(!batch.is_new && !options.has_conditions_of(&batch.definition));
    definition
}

/// Whether this upload changes what later ones inherit, so that it must be saved even if it changes
/// no message.
pub(crate) fn has_new_options(plan: &Plan<'_>) -> bool {
    let batch = plan.batch;
    let old = &batch.definition;
    let new = &redefine(plan);

    let deadline = |one: &Definition| {
        let ends_with_day = one.written.expires.as_deref() == Some(SENDING_DAY);
        let fixed_ms = if ends_with_day {
            None
        } else {
            one.expires_at_ms
        };
        (ends_with_day, fixed_ms)
    };
    let row_times = |one: &Definition| {
        let options = ListOptions::of_batch(one.clone());
        let columns = RowTimes::columns(&options, &plan.composer.mailing).ok();
        let lead_time = options.before.as_deref().and_then(time::lead_time);
        let time_of_day = options.at.as_deref().and_then(time::time_of_day);
        (
            columns,
            options.date_order,
            lead_time.map(Span::fieldwise),
            time_of_day,
        )
    };
    let upcoming_ms = |one: &Definition| one.not_before_ms.filter(|time_ms| *time_ms > plan.now_ms);

    let differs = old.is_advertising != new.is_advertising
        || plan.options.has_picked_values
            && BTreeSet::from_iter(&old.written.conditions)
                != BTreeSet::from_iter(&new.written.conditions)
        || deadline(old) != deadline(new)
        || row_times(old) != row_times(new)
        || old.at != new.at && upcoming_ms(old) != upcoming_ms(new);

    // The lead time of a repeated upload tells which rows the lost one may have reminded.
    !batch.is_new && (differs || batch.may_lack_rows && old.all_leads() != new.all_leads())
}

/// Warns if an update sets times under which no later row could be sent. Those times are saved only
/// if the update also has work on rows. This is not an error, because a scheduled job can run after
/// its own deadline with nothing to do.
pub(crate) fn review_new_times(plan: &mut Plan<'_>, times: Common) {
    let batch = &plan.batch.definition;
    let upcoming_ms = times.not_before_ms.filter(|time_ms| *time_ms > plan.now_ms);
    let has_new_times = plan.options.update
        && plan.report.has_new_options
        && (times.expires_at_ms != batch.expires_at_ms || upcoming_ms.is_some());
    let is_possible = times
        .expires_at_ms
        .is_none_or(|deadline_ms| deadline_ms > upcoming_ms.unwrap_or(plan.now_ms));
    if !has_new_times || is_possible {
        return;
    }

    let warning = if plan.report.has_work_on_rows() {
        remark!(
            "PAST_DEADLINE",
            "the deadline has passed or is not after the send time. Later rows need a new one",
            "발송 기한이 지났거나 발송 시각보다 빠릅니다. 행을 추가하려면 기한을 새로 적어야 합니다"
        )
    } else {
        plan.report.has_new_options = false;
        remark!(
            "PAST_DEADLINE",
            "the new options are not saved, because the deadline has passed or is not after the send time",
            "발송 기한이 지났거나 발송 시각보다 빨라 바뀐 설정을 저장하지 않습니다"
        )
    };
    plan.report.warnings.push(warning);
}

/// The options that the batch stores. A text or a condition that may be about one person is
/// omitted.
fn to_remember(plan: &Plan<'_>, has_several_numbers: bool) -> Written {
    let (options, composer) = (plan.options, plan.composer);
    let earlier = &plan.batch.definition.written;
    let is_impersonal = |text: &&String| {
        let column =
            Condition::parse(text).and_then(|condition| composer.mailing.column(condition.column));
        column.is_ok_and(|column| {
            composer
                .roles(column)
                .iter()
                .all(|role| ["filter", "variable"].contains(role))
        })
    };
    let text = options
        .text
        .clone()
        .filter(|text| text.contains("#{") || has_several_numbers);
    let subject = if text.is_some() {
        options.subject.clone()
    } else {
        None
    };

    Written {
        at_columns: options.at_columns.clone(),
        before: options.before.clone(),
        expires: options.expires.clone().or(earlier.expires.clone()),
        subject,
        text,
        column: options.column.clone(),
        sheet: options.sheet.clone(),
        conditions: options
            .conditions
            .iter()
            .filter(is_impersonal)
            .cloned()
            .collect(),
        filtered: options
            .conditions
            .iter()
            .filter_map(|text| Some(Condition::parse(text).ok()?.column.to_owned()))
            .collect(),
        ignored: options.ignored.clone(),
        skip_invalid: options.skip_invalid,
        ..Written::default()
    }
}
