//! Applies a confirmed plan: changes the earlier messages, stores what later uploads need, and
//! inserts the new messages into the outbox.
//!
//! That takes many transactions, and can be interrupted. Uploading the file again adds the rest,
//! because the rows that were queued are known by their keys.

mod causes;
mod other_lists;
mod sheet_rows;
mod update;

use std::time::{Duration, Instant};

use self::other_lists::{report_unseen, tie_to_other_lists};
use self::sheet_rows::{
    store_dropped_appointments, store_left_out, store_marks, store_repeats, store_sheet_rows,
    store_statuses,
};
use self::update::{apply_update, hold_contradicted, stop_corrected_numbers};
use crate::base::text::remark::{Remark, remark};
use crate::base::{disk, kill};
use crate::lists::options::error::ListError;
use crate::lists::plan::Plan;
use crate::lists::preview::definition::redefine;
use crate::lists::stored::identity;
use crate::lists::stored::witness::Stage;
use crate::operations::Refusal;
use crate::operations::sources::store::OwnOutbox;
use crate::store::inbox::{By, Did};
use crate::store::outbox::sqlite::batches;

/// Rows per transaction. Applications wait for its lock.
const CHUNK: usize = 200;

/// Maximum pause between two transactions.
const PAUSE_MAX: Duration = Duration::from_millis(100);

/// Maximum number of rows that are inserted in the order of the file. A longer list is inserted in
/// the order of its keys, because random keys would each dirty another index page.
const FILE_ORDER_MAX: usize = 2_000;

const PARTLY_QUEUED: &str =
    "Some rows may be queued. Upload the file again under the same name to add the rest";

/// Applies a confirmed plan. Returns the number of inserted rows.
pub(super) fn queue(plan: &mut Plan<'_>, who: &str) -> Result<u32, ListError> {
    let (operator, batch) = (plan.operator, plan.batch);
    if batch.is_new && plan.report.has_work() {
        batch.owners.take(operator)?;
    }

    report_unseen(plan, who)?;
    if !plan.report.has_work() {
        return Ok(0);
    }

    let count = plan.additions.len();
    if count > FILE_ORDER_MAX {
        plan.additions.sort_unstable_by_key(|row| row.key);
    }

    if batch.may_lack_rows {
        // This must precede `save`, which overwrites the witness that shows the gap.
        operator.write(|turn| turn.note_missing_history())?;
    }

    let mut definition = redefine(plan);
    let started = Stage::Started(batch.members.len());
    identity::save(operator, &mut definition, started)?;

    let by = By::new(who, Did::SendList, Some(format!("{count} rows")));
    let target = definition.key();
    operator.write(move |turn| turn.audit(&by, &target, None, None))?;

    let mut write = || -> Result<u32, ListError> {
        hold_contradicted(plan, who)?;
        tie_to_other_lists(plan, who)?;
        store_dropped_appointments(plan)?;
        store_repeats(plan)?;
        store_marks(plan)?;
        apply_update(plan, who)?;
        store_sheet_rows(plan)?;
        store_statuses(plan)?;
        store_left_out(plan)?;
        stop_corrected_numbers(plan, who)?;
        let inserted = insert(plan)?;

        // A second revision, because a backup that was made meanwhile has only some of the keys.
        let finished = Stage::Finished(batch.members.len() + plan.additions.len());
        identity::save(operator, &mut definition, finished)?;
        Ok(inserted)
    };
    write().map_err(|error| match error {
        ListError::TryAgain(remark) => ListError::TryAgain(Remark {
            text: format!("{}. {PARTLY_QUEUED}", remark.text),
            ..remark
        }),
        ListError::Other(refusal) => Refusal {
            text: format!("{}. {PARTLY_QUEUED}", refusal.text),
            ..refusal
        }
        .into(),
        other => other,
    })
}

fn insert(plan: &Plan<'_>) -> Result<u32, ListError> {
    let mut outbox = OwnOutbox::open(plan.operator)?;
    let mut inserted = 0;
    for chunk in plan.additions.chunks(CHUNK) {
        if plan.operator.is_shutting_down() {
            return Err(ListError::TryAgain(remark!(
                "STOPPING",
                "the agent is stopping",
                "프로그램이 종료되는 중이어서 끝까지 등록하지 못했습니다"
            )));
        }
        if disk::is_low(&plan.settings.agent.state_dir) {
            return Err(ListError::TryAgain(remark!(
                "DISK_FULL",
                "the disk is nearly full",
                "서버의 저장 공간이 부족해 끝까지 등록하지 못했습니다. 서버 담당자에게 알려 주세요"
            )));
        }

        let messages = Vec::from_iter(chunk.iter().map(|row| plan.to_store(row)));

        let started = Instant::now();
        inserted += outbox.run(|outbox| batches::insert(outbox, &messages))?;
        let _ = kill::point("list-after-chunk");

        // SQLite has no queue of writers, so the lock must be free for most of their retries.
        std::thread::sleep(PAUSE_MAX.min(2 * started.elapsed()));
    }
    Ok(inserted)
}
