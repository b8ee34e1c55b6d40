//! What the commands know about the refusals of jobs of opt-outs.

use std::collections::BTreeSet;

use rusqlite::Connection;

use super::Listed;
use crate::base::text::remark::{Remark, remark};
use crate::model::recipient;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::jobs;
use crate::store::inbox::opt_outs::refusals::{self, RefusingJob};

/// Subtracted from a refusal's id in the list, where the refusals follow all opt-outs.
const LISTED_BELOW: i64 = 1 << 50;

/// Up to `limit` refusals as rows of the list, with an id below `before`, optionally of one recipient.
pub(super) fn list(
    operator: &Operator,
    inbox: &Connection,
    recipient: Option<&str>,
    before: i64,
    limit: u32,
) -> Result<Vec<Listed>, Refusal> {
    let region = operator.settings.agent.region;
    let before = before.saturating_add(LISTED_BELOW);
    let mut found = match recipient {
        Some(text) => refusals::with_keys(inbox, &recipient::keys(text, region))?,
        None => refusals::newest(inbox, before, limit)?,
    };
    found.retain(|refusal| refusal.id < before);
    found.sort_by_key(|refusal| std::cmp::Reverse(refusal.id));

    let mut rows = Vec::new();
    for refusal in found.into_iter().take(limit as usize) {
        let mut covers = refusal.scope;
        let job = covers.job.take().unwrap_or_default();
        rows.push(Listed {
            id: refusal.id - LISTED_BELOW,
            recipient: recipient::stored_form(&refusal.phone, region),
            covers,
            note: RefusingJob::named(inbox, &job)?.and_then(|job| job.note),
            at_ms: refusal.at_ms,
            job: Some(job),
        });
    }
    Ok(rows)
}

/// Says how a refusal of this job ends.
pub(crate) fn way_to_end(inbox: &Connection, name: &str) -> Result<Remark, Refusal> {
    let is_unconfirmed =
        RefusingJob::named(inbox, name)?.is_some_and(|job| job.unconfirmed.is_some());
    Ok(if jobs::named(inbox, name)?.is_none() {
        remark!(
            "JOB_REMOVED",
            "the job {name} was removed, so only an administrator can end its refusals: `onceward suppress remove --job {name}`",
            "자동 작업({name})이 삭제되어, 이 작업의 수신 거부는 서버 담당자만 해제할 수 있습니다"
        )
    } else if is_unconfirmed {
        remark!(
            "JOB_UNCONFIRMED",
            "the job {name} ends no refusal until an administrator confirms: see `onceward status`",
            "자동 작업({name})의 수신 거부는 서버 담당자가 확인하기 전까지 해제되지 않습니다"
        )
    } else {
        remark!(
            "JOB_REFUSES",
            "a refusal of the job {name} ends only when the customer’s consent is changed in the shop’s software. That lifts no other opt-out",
            "자동 작업({name})의 수신 거부는 연동 프로그램에서 수신 동의로 바꿔야 해제됩니다. 다른 수신 거부는 그대로 적용됩니다"
        )
    })
}

/// [`way_to_end`] for each job that refuses one of these recipients.
pub(super) fn remarks(operator: &Operator, recipients: &[String]) -> Result<Vec<Remark>, Refusal> {
    let inbox = operator.read()?;
    let mut names = BTreeSet::new();
    for text in recipients {
        let keys = recipient::keys(text, operator.settings.agent.region);
        let found = refusals::with_keys(&inbox, &keys)?;
        names.extend(found.into_iter().filter_map(|refusal| refusal.scope.job));
    }
    names.iter().map(|name| way_to_end(&inbox, name)).collect()
}
