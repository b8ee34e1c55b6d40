//! Finds the messages that would expire before they may go, as when an advertisement that says
//! "tomorrow" is uploaded at night.

use std::collections::BTreeMap;

use crate::base::text::remark::{Remark, remark};
use crate::lists::plan::Plan;
use crate::model::message::Class;
use crate::model::remark_code;
use crate::policy::{Policy, Verdict};

/// Refuses a first upload of which nothing could go. Otherwise returns the warning that names
/// such rows: an update or a job may also have messages to cancel.
pub(crate) fn check_expiry(plan: &Plan<'_>) -> Result<Option<Remark>, Remark> {
    let rows = expiring_rows(plan);
    let is_first = plan.members.is_empty() && !plan.options.update && !plan.options.is_job;
    if !is_first || rows.is_empty() || rows.len() < plan.to_send().count() {
        let remark = remark!(
            remark_code::EXPIRES_UNSENT,
            "these messages will not be sent, because they expire before advertising is allowed again",
            "광고를 보낼 수 있는 시간이 되기 전에 발송 기한이 지나 보내지 못합니다"
        );
        return Ok(plan.about_rows(&rows, &remark));
    }

    Err(match &plan.report.day_word {
        Some(word) => remark!(
            remark_code::EXPIRES_UNSENT,
            "nothing would be sent: the text says {word:?}, so it expires at midnight, before advertising is allowed again. Choose another send time, and words that are true then",
            "내용에 ‘{word}’이(가) 있어 자정까지만 보낼 수 있는데, 그 전에는 광고를 보낼 수 없는 시간이어서 한 건도 발송되지 않습니다. 발송 시각을 바꾸고, 그날에 맞게 내용을 고쳐 주세요"
        ),
        None => remark!(
            remark_code::EXPIRES_UNSENT,
            "nothing would be sent: every message expires before advertising is allowed again. Choose another send time or a later deadline",
            "광고를 보낼 수 있는 시간이 되기 전에 발송 기한이 지나 한 건도 발송되지 않습니다. 발송 시각이나 발송 기한을 바꿔 주세요"
        ),
    })
}

fn expiring_rows(plan: &Plan<'_>) -> Vec<u32> {
    let rows = plan.new_texts();
    let mut rows = rows
        .filter(|row| row.class == Class::Advertising && !row.timing.has_expired(plan.now_ms))
        .peekable();
    let Some(first) = rows.peek() else {
        return Vec::new();
    };

    // All rows have the same channel and destination, so one message can stand for each.
    let mut message = plan.outgoing(first.row);
    let policy = Policy::new(plan.settings);
    let mut verdicts = BTreeMap::new();

    let mut expiring = Vec::new();
    for row in rows {
        let times = (plan.due_ms(row), row.timing.expires_at_ms);
        let expires = verdicts.entry(times).or_insert_with(|| {
            (message.not_before_ms, message.expires_at_ms) = times;
            matches!(policy.judge_when_due(&message), Verdict::Expire(_))
        });
        if *expires {
            expiring.push(row.row);
        }
    }
    expiring
}
