//! What the sender should know before confirming. None of it stops an upload.

use super::forecast::{Excess, limit_warnings};
use crate::base::clock;
use crate::base::text::format;
use crate::base::text::remark::{Remark, remark};
use crate::ingest::{render, route};
use crate::lists::overlaps::warnings::overlap_warnings;
use crate::lists::plan::{Checked, Plan};
use crate::lists::row::text::{self, Placeholder};
use crate::lists::stored::members;
use crate::model::message::{Class, Message};
use crate::model::remark_code;
use crate::operations::Refusal;
use crate::policy::{Policy, Verdict};

const HALF_A_YEAR_MS: i64 = 183 * 86_400_000;
const RESTORE_WARNING_MS: i64 = 30 * 86_400_000;

pub(crate) fn warnings(plan: &Plan<'_>, excess: &Excess) -> Result<Vec<Remark>, Refusal> {
    let mailing = &plan.composer.mailing;
    let mut all = Vec::new();

    // About the file.
    all.extend(hidden_rows(plan));
    all.extend(earlier_year(plan));
    if let Some(times) = &plan.composer.row_times {
        all.extend(times.order.warning());
    }
    all.extend(unlisted_rows(plan));
    if plan.update.is_none() {
        all.extend(missing_rows(plan));
        all.extend(other_time(plan));
    }
    all.extend(overlap_warnings(plan));
    all.extend(plan.doubts.warnings());
    all.extend(mailing.filter_warnings(plan.options.has_picked_values));
    if !plan.report.samples.is_empty() {
        all.extend(conditional_strike(plan));
        all.extend(unfilled_placeholder(plan));
    }

    // About the messages that it queues or changes.
    if plan.report.new > 0 || plan.to_change().next().is_some() {
        all.extend(holds(plan));
        all.extend(plan.warning_of_move());
        all.extend(corrected_numbers(plan)?);
        all.extend(limit_warnings(plan, excess));
        all.extend(unread_time(plan));
        all.extend(past_deadline(plan));
        all.extend(policy(plan));
        all.extend(plan.postponed_rows());
        all.extend(kakao_notes(plan));
        if plan.members.is_empty() && !plan.batch.may_lack_rows {
            all.extend(restored(plan));
        }
    }
    all.extend(dropped_condition(plan));
    Ok(all)
}

/// Warns that the upload keeps failed messages from being resent.
fn corrected_numbers(plan: &Plan<'_>) -> Result<Option<Remark>, Refusal> {
    let count = plan.corrected_numbers()?.len();
    Ok((count > 0).then(|| {
        remark!(
            "CORRECTED_NUMBERS",
            "corrected phone numbers: {count}. The messages that did not arrive will not be sent to the old numbers again. If the new rows are other customers, give them a list of their own",
            "전화번호를 고친 고객이 {count}명 있습니다. 도착하지 않은 메시지를 예전 번호로 다시 보내지 않습니다. 새 행이 다른 고객이라면 다른 명단으로 보내 주세요"
        )
    }))
}

/// Whether the upload queues new or returning rows.
fn adds_rows(plan: &Plan<'_>) -> bool {
    plan.report.new > 0
        || plan
            .update
            .iter()
            .any(|update| !update.returning.is_empty())
}

/// Warns that a restore or the list's own hold reaches the new rows.
fn holds(plan: &Plan<'_>) -> Option<Remark> {
    if plan.batch.may_lack_rows {
        let holds_rows = adds_rows(plan) || plan.to_change().any(|row| row.has_moved);
        holds_rows.then(held_after_restore)
    } else if plan.batch.is_on_hold {
        Some(remark!(
            "LIST_HOLD",
            "the whole list is on hold, so its new and changed rows are held too, until the list is released",
            "명단 전체가 확인 대기 중이어서 새 행과 바뀐 행도 ‘이어서 보내기’를 누를 때까지 기다립니다"
        ))
    } else {
        None
    }
}

/// Warns of a condition that the last upload had and this one lacks. It would send to everybody
/// who was left out before.
fn dropped_condition(plan: &Plan<'_>) -> Option<Remark> {
    if !adds_rows(plan) {
        return None;
    }

    let mailing = &plan.composer.mailing;
    let is_dropped = |name: &&String| match mailing.column(name) {
        Ok(column) => !mailing.filter.tests(column),
        Err(_) => plan.update.is_some(),
    };
    let earlier = &plan.batch.definition.written;
    let name = earlier.filtered.iter().find(is_dropped)?;

    Some(remark!(
        "CONDITION_MISSING",
        "the last upload had a condition on the column {name}, and this one has none. Rows that were left out will now be sent",
        "지난번에는 {name} 열에 조건이 있었지만 이번에는 없습니다. 제외했던 행에도 발송됩니다"
    ))
}

fn unlisted_rows(plan: &Plan<'_>) -> Option<Remark> {
    let count = plan.report.unlisted;
    if count == 0 {
        return None;
    }

    Some(remark!(
        "NOT_LISTED",
        "some left-out rows are not listed: {count}. To see them, preview the sheet with the listed rows moved to its end",
        "보내지 않는 행이 {count}개 더 있습니다. 표시된 행을 명단 끝으로 옮기고 미리 보기를 하면 확인할 수 있습니다"
    ))
}

fn unread_time(plan: &Plan<'_>) -> Option<Remark> {
    let mailing = &plan.composer.mailing;
    let name = mailing.describe(plan.composer.row_times.as_ref()?.unread_column(mailing)?);

    Some(remark!(
        "UNREAD_TIME",
        "column {name} looks like part of the appointment time, but is not being used. A reminder may be sent at the wrong time, even after its appointment",
        "{name} 열도 예약 시각으로 보이지만 읽지 않습니다. 알림이 엉뚱한 시각이나 예약이 지난 뒤에 발송될 수 있습니다"
    ))
}

fn conditional_strike(plan: &Plan<'_>) -> Option<Remark> {
    plan.composer.mailing.sheet().strikes_conditionally.then(|| {
        remark!(
            "CONDITIONAL_STRIKE",
            "rows that are struck through only by conditional formatting will be sent. Leave them out with a condition",
            "조건부 서식으로만 취소선이 그어진 행은 그대로 발송됩니다. 보낼 행의 조건을 적어 제외해 주세요"
        )
    })
}

fn hidden_rows(plan: &Plan<'_>) -> Option<Remark> {
    let count = plan.composer.mailing.sheet().hidden_rows().count();
    (count > 0).then(|| {
        remark!(
            remark_code::HIDDEN_ROWS,
            "hidden or filtered rows are left out: {count}",
            "숨겨졌거나 필터로 가려진 {count}개 행은 보내지 않습니다"
        )
    })
}

/// Warns of rows past their deadline. Such a row has a message only to record that a lost
/// upload may have reminded it.
fn past_deadline(plan: &Plan<'_>) -> Option<Remark> {
    let late = || {
        plan.new_texts()
            .filter(|row| row.timing.has_expired(plan.now_ms))
    };
    let row = late().map(|row| row.row).min()?;
    let count = late().count();

    Some(remark!(
        "PAST_DEADLINE",
        "rows past their deadline: {count}, such as row {row}. They cannot be sent, and are held because a reminder may already have gone out. Settle or cancel them",
        "{row}행 등 {count}건은 발송 기한이 지나 보낼 수 없습니다. 이미 알림을 보냈을 수 있어 보류합니다. 확인한 뒤 ‘보내지 않기’를 눌러 주세요"
    ))
}

/// Warns of dates long ago. Excel adds the current year to `1/5`, even in December, and may not
/// show it.
fn earlier_year(plan: &Plan<'_>) -> Option<Remark> {
    let is_old = |row: &&Checked| {
        plan.is_too_late(row)
            && row.timing.not_before_ms < plan.now_ms - HALF_A_YEAR_MS
            && !plan.members.contains_key(&row.key)
    };
    let old = || plan.in_file.values().filter(is_old);

    let Checked {
        row,
        timing,
        appointment,
        ..
    } = old().min_by_key(|row| row.row)?;
    let time = match appointment {
        Some(appointment) => appointment.at,
        None => plan.calendar.local(timing.not_before_ms),
    };
    let count = old().count();
    let time = time.strftime("%Y-%m-%d %H:%M");

    Some(remark!(
        "LONG_AGO",
        "rows dated over six months ago are left out: {count}. Row {row} has {time}. Check the year, which the sheet may not show",
        "오래전 날짜인 {count}개 행은 보내지 않습니다. {row}행은 {time}입니다. 화면에 보이지 않는 연도가 맞는지 확인해 주세요"
    ))
}

fn missing_rows(plan: &Plan<'_>) -> Option<Remark> {
    let count = plan
        .missing()
        .filter(|(_, known)| known.may_still_go())
        .count();
    (count > 0 && plan.report.invalid == 0).then(|| {
        remark!(
            "NOT_IN_FILE",
            "messages from earlier uploads that are not in this file stay queued unless you cancel them: {count}",
            "전에 올린 메시지 중 {count}건이 이 파일에 없습니다. 따로 취소하지 않으면 그대로 발송됩니다"
        )
    })
}

fn other_time(plan: &Plan<'_>) -> Option<Remark> {
    if plan.composer.row_times.is_some() {
        return None;
    }

    let upcoming = |time_ms: Option<i64>| time_ms.filter(|time_ms| *time_ms > clock::wall_ms());
    let usual_ms = members::usual_time(plan.members)?;
    (upcoming(Some(usual_ms)) != upcoming(plan.report.not_before_ms)).then(|| {
        remark!(
            "OTHER_TIME",
            "the send time applies only to new rows. Messages from earlier uploads keep their time",
            "발송 시각은 새 행에만 적용됩니다. 전에 올린 메시지의 시각은 바뀌지 않습니다"
        )
    })
}

fn unfilled_placeholder(plan: &Plan<'_>) -> Option<Remark> {
    let texts = plan.report.samples.first()?.texts.iter();
    let mut texts = texts.flat_map(|text| text.subject.iter().chain([&text.text]));
    texts.find_map(|text| foreign_placeholder(text))
}

/// The notes on the Kakao template. One row is enough, because all have the same template and
/// destination.
fn kakao_notes(plan: &Plan<'_>) -> Vec<Remark> {
    let Some(row) = plan.new_texts().next() else {
        return Vec::new();
    };

    let mut message = plan.message(row.row);
    route::assign(&mut message, &plan.settings.routes);
    render::kakao::notes(plan.settings, &message)
}

/// Warns if the sending rules would delay or skip a sample row, preferably an advertising one.
fn policy(plan: &Plan<'_>) -> Option<Remark> {
    let row = plan
        .new_texts()
        .max_by_key(|row| row.class == Class::Advertising)?;

    let not_before_ms = if plan.composer.row_times.is_some() {
        row.timing.not_before_ms.max(plan.now_ms)
    } else {
        plan.report.not_before_ms.unwrap_or(plan.now_ms)
    };
    let mut input = Message {
        class: row.class,
        not_before_ms,
        ..plan.message(row.row)
    };
    let message = render::predict(plan.settings, &mut input).apply(input);

    match Policy::new(plan.settings).judge_when_due(&message) {
        Verdict::Wait { until_ms, .. } => {
            let time = format::date_and_time(until_ms, &plan.settings.agent.timezone);
            Some(remark!(
                "WINDOW",
                "advertising is not allowed at the send time, so it waits until {time}",
                "광고를 보낼 수 없는 시간이므로 {time}부터 발송합니다"
            ))
        }
        Verdict::Skip(_) => Some(remark!(
            "ENVIRONMENT",
            "this test system sends only to approved numbers, and skips the others",
            "테스트 환경이므로 허용된 번호로만 발송합니다"
        )),
        Verdict::Go(_) | Verdict::Expire(_) => None,
    }
}

/// The warning for an update of a list that does not exist. Its name may be mistyped.
pub(crate) fn nothing_to_update(name: &str) -> Remark {
    remark!(
        "NO_SUCH_BATCH",
        "there is no list {name} to update, so a new list is started and every row will be sent. Check the name",
        "‘{name}’ 발송이 없어 새로 시작하며 모든 행에 발송합니다. 이름이 맞는지 확인해 주세요"
    )
}

/// Warns of what looks like a placeholder in another tool's notation. It may be a coupon's code.
pub(crate) fn foreign_placeholder(text: &str) -> Option<Remark> {
    let Placeholder { written, name, .. } = *text::placeholders(text, |_| false).first()?;
    Some(remark!(
        remark_code::NOT_A_PLACEHOLDER,
        "{written} will be sent as it is written. To insert a column, write #{{{name}}}",
        "{written} 부분이 그대로 발송됩니다. 열의 값을 넣으려면 #{{{name}}}처럼 적어 주세요"
    ))
}

fn held_after_restore() -> Remark {
    remark!(
        "RESTORED",
        "new, moved and returning rows are put on hold, because they may have been sent during a period whose records were lost in a restore. See `onceward status`",
        "복원으로 기록이 빠진 기간에 이미 발송되었을 수 있어 새 행, 시간이 바뀐 행, 되살린 행은 확인 대기로 등록됩니다. 서버 담당자에게 알려 주세요"
    )
}

/// Warns of a recent restore. On a new machine, a batch that was started after the backup looks
/// new.
fn restored(plan: &Plan<'_>) -> Option<Remark> {
    let is_recent = plan.batch.restored_at_ms > Some(plan.now_ms - RESTORE_WARNING_MS);
    is_recent.then(|| {
        remark!(
            "RESTORED",
            "this server's data was restored or moved recently. If you uploaded this list after the backup, check the vendor's history first",
            "최근에 서버 데이터를 복원하거나 옮겼습니다. 백업 이후에 올린 적이 있는 명단이면 업체의 발송 내역을 먼저 확인해 주세요"
        )
    })
}
