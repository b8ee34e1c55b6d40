//! Predicts which of a batch's messages go on which day, and which are put on hold.
//!
//! It replays the queued messages against `[limits]`, in the order in which they are due. Of the
//! messages outside the batch, it knows only those that were already sent.

use std::collections::{BTreeMap, VecDeque};

use rusqlite::Connection;

use crate::base::clock;
use crate::base::text::remark::{Remark, remark};
use crate::lists::options::key::RowKey;
use crate::lists::plan::{Checked, Plan};
use crate::lists::stored::members::Known;
use crate::model::lifecycle::Status;
use crate::settings::limits::Quota;
use crate::store::inbox::queue::limits;

/// A message that will be claimed.
struct Going<'a> {
    key: RowKey,
    content: Option<u64>,
    time_ms: i64,
    /// The row, if the file has it. A copy would take 60 MiB more for the largest list.
    row: Option<&'a Checked>,
}

/// How many messages each limit will hold.
#[derive(Default)]
pub(crate) struct Excess {
    same_text: u32,
    per_recipient: u32,
    total: u32,
}

/// The times of the messages that count against a limit.
#[derive(Default)]
struct Counted(VecDeque<i64>);

impl Counted {
    /// Whether the quota is used up at `time_ms`. Forgets the times that have left its window.
    fn fills(&mut self, time_ms: i64, quota: Option<Quota>) -> bool {
        let Some(quota) = quota else { return false };

        while self
            .0
            .front()
            .is_some_and(|first_ms| time_ms - first_ms >= clock::ms(quota.window))
        {
            self.0.pop_front();
        }

        self.0.len() >= quota.messages as usize
    }
}

/// Fills in the report's `days`, `hours` and `held`.
pub(crate) fn forecast(plan: &mut Plan<'_>, inbox: &Connection) -> rusqlite::Result<Excess> {
    let mut going = going(plan);
    let is_held = |one: &mut Going<'_>| one.row.is_some_and(|row| plan.is_held_afterwards(row));
    let mut held = going.extract_if(.., is_held).count() as u32;

    let settings = &plan.settings.limits;
    let mut excess = Excess::default();
    // For each day: the number of messages, and the first and the last due time.
    let mut days = BTreeMap::new();
    let mut texts = BTreeMap::new();
    let mut recipients = BTreeMap::<_, Counted>::new();
    let mut total = Counted::default();
    if let Some((quota, first)) = settings.total.zip(going.first()) {
        let used = limits::admitted_since(inbox, first.time_ms - clock::ms(quota.window))?;
        total
            .0
            .extend(std::iter::repeat_n(first.time_ms, used as usize));
    }

    for one in &going {
        let Going {
            key,
            content,
            time_ms,
            row,
        } = *one;
        let recipient = recipients
            .entry(key.recipient)
            .or_insert_with(|| sent_to(plan, key));
        let window = settings
            .same_text
            .map(|window| limits::same_text_window(window, time_ms > plan.now_ms));
        let last_same_text_ms = texts.get(&(key.recipient, content));
        let is_repeat = row.is_some_and(|row| row.repeats_sent_text)
            || window
                .zip(last_same_text_ms)
                .is_some_and(|(window, last_ms)| time_ms - last_ms < clock::ms(window));

        let limit = if is_repeat {
            &mut excess.same_text
        } else if recipient.fills(time_ms, settings.per_recipient) {
            &mut excess.per_recipient
        } else if total.fills(time_ms, settings.total) {
            &mut excess.total
        } else {
            texts.insert((key.recipient, content), time_ms);
            recipient.0.push_back(time_ms);
            total.0.push_back(time_ms);
            if row.is_some() || plan.kept.contains_key(&key) {
                let day = plan.calendar.day(time_ms);
                let (count, _, last_ms) = days.entry(day).or_insert((0, time_ms, time_ms));
                *count += 1;
                *last_ms = time_ms;
            }
            continue;
        };
        *limit += 1;
        held += 1;
    }

    plan.report.held = held;
    if plan.composer.row_times.is_some() {
        plan.report.days = days
            .iter()
            .map(|(day, (count, ..))| (day.to_string(), *count))
            .collect();
        plan.report.hours = days
            .iter()
            .map(|(day, (_, first, last))| (day.to_string(), (*first, *last)))
            .collect();
    }
    Ok(excess)
}

/// The batch's messages that are queued after this upload, in the order in which they are due.
fn going<'a>(plan: &'a Plan<'_>) -> Vec<Going<'a>> {
    let of_row = |row: &'a Checked| Going {
        key: row.key,
        content: Some(row.content),
        time_ms: plan.due_ms(row),
        row: Some(row),
    };
    let is_queued = |known: &Known| {
        known.status == Some(Status::Pending)
            || known.may_return
            || known.is_held_only_for_its_row()
    };

    let mut earlier: BTreeMap<RowKey, Going<'_>> = BTreeMap::new();
    for (key, known) in plan.members {
        if known.status == Some(Status::Pending) {
            let going = Going {
                key: *key,
                content: known.content,
                time_ms: known.timing.not_before_ms.max(plan.now_ms),
                row: plan.in_file.get(key),
            };
            earlier.insert(*key, going);
        }
    }

    for key in plan.stopped() {
        earlier.remove(key);
    }
    let changed = plan
        .to_change()
        .filter(|row| is_queued(&plan.members[&row.key]) && !row.is_opted_out);
    earlier.extend(changed.map(|row| (row.key, of_row(row))));

    let mut all = Vec::from_iter(earlier.into_values().chain(plan.to_send().map(of_row)));
    all.sort_by_key(|one| one.time_ms);
    all
}

/// The times at which the batch has already sent to this key's recipient.
fn sent_to(plan: &Plan<'_>, key: RowKey) -> Counted {
    let sent = plan
        .members
        .range(key.siblings())
        .filter(|(_, known)| known.status == Some(Status::Sent));
    let mut times = Vec::from_iter(sent.filter_map(|(_, known)| known.changed_at_ms));
    times.sort_unstable();
    Counted(times.into())
}

pub(crate) fn limit_warnings(plan: &Plan<'_>, excess: &Excess) -> Vec<Remark> {
    let limits = &plan.settings.limits;
    let Excess {
        same_text,
        per_recipient,
        total,
    } = excess;

    let mut warnings = Vec::new();
    if *total > 0
        && let Some(quota) = limits.total
    {
        warnings.push(remark!(
            "LIMIT_TOTAL",
            "the list exceeds the total limit of {quota} by {total}. Once the limit is reached, all messages are put on hold, \
             including those outside this list",
            "전체 발송 한도({quota})를 {total}건 넘습니다. 한도에 이르면 이 명단 외의 메시지도 확인 대기 상태가 됩니다"
        ));
    }
    if *per_recipient > 0
        && let Some(quota) = limits.per_recipient
    {
        warnings.push(remark!(
            "LIMIT_PER_RECIPIENT",
            "messages above the limit of {quota} per recipient will be put on hold: {per_recipient}",
            "고객별 발송 한도({quota})를 넘는 {per_recipient}건은 확인 대기 상태가 됩니다"
        ));
    }
    if *same_text > 0 {
        warnings.push(remark!(
            "LIMIT_SAME_TEXT",
            "messages that repeat a text to the same number will be put on hold: {same_text}",
            "같은 번호로 같은 내용을 보내는 {same_text}건은 확인 대기 상태가 됩니다"
        ));
    }
    warnings
}
