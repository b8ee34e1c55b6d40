//! Writes what an upload means for other lists, and reports the rows that it leaves out unseen.

use super::sheet_rows::write_each;
use crate::lists::plan::Plan;
use crate::lists::plan::claims::HoldElsewhere;
use crate::lists::row::remark::RowRemark;
use crate::model::reason::ReasonCode;
use crate::model::unused::{self, UnusedInput};
use crate::operations::sources::store::OwnOutbox;
use crate::operations::{Action, Change, NoteUnused, Operator, Refusal, Request};
use crate::store::inbox::lists::ties::TieKind;
use crate::store::inbox::lists::update::RowHold;
use crate::store::inbox::{By, Did};
use crate::store::outbox::OWN;
use crate::store::outbox::sqlite::batches;

const HOLDS_PER_TURN: usize = 100;

/// Holds the messages of other lists that the file speaks against, and stores the ties.
pub(super) fn tie_to_other_lists(plan: &Plan<'_>, who: &str) -> Result<(), Refusal> {
    let of_lists = plan
        .claims
        .holds
        .chunk_by(|one, next| one.batch == next.batch);
    for holds in of_lists.flat_map(|holds| holds.chunks(HOLDS_PER_TURN)) {
        hold(plan.operator, holds, who)?;
    }

    let ended = plan.claims.no_longer_relied_on.iter().cloned();
    write_each(plan.operator, ended, |turn, tie| turn.delete_tie(tie))?;
    let ties = plan.claims.relied_on.iter().cloned();
    write_each(plan.operator, ties, |turn, tie| turn.store_tie(tie))
}

/// Holds messages of one list.
fn hold(operator: &Operator, holds: &[HoldElsewhere], who: &str) -> Result<(), Refusal> {
    let source = holds[0].source.clone();
    let ties = Vec::from_iter(holds.iter().map(|one| one.tie.clone()));

    let mut in_outbox = Vec::new();
    if source == OWN {
        let mut outbox = OwnOutbox::open(operator)?;
        for tie in &ties {
            let found = outbox.run(|outbox| batches::with_key(outbox, &tie.dedup_key))?;
            in_outbox.extend(found.and_then(|(message, waits)| waits.then_some(message)));
        }
    } else {
        // An operator's hold fetches them, so that no other server claims them.
        let waiting = holds.iter().filter(|one| one.waits);
        let hold = Change {
            action: Action::Hold,
            messages: waiting.map(|one| one.tie.dedup_key.clone()).collect(),
            source: Some(source.clone()),
            ..Change::default()
        };
        if !hold.messages.is_empty() {
            hold.answer(operator, who)?;
        }
    }

    let by = By::new(who, Did::SendList, None);
    operator.write(move |turn| {
        for message in &in_outbox {
            turn.ingest_ahead(message)?;
        }
        for tie in &ties {
            let reason = match tie.kind {
                TieKind::Refused => ReasonCode::RefusedInList.with("another list says so"),
                _ => ReasonCode::RowInvalid.with(RowHold::OtherList.detail()),
            };
            turn.hold_tied(&source, tie, &reason, &by)?;
        }
        Ok(())
    })
}

/// Records the lists whose rows get no message as unused input: those that rely on this one, and
/// this one unless a person sees the preview.
/// Call this before the rows are stored, after which a repeated upload no longer finds them new.
pub(super) fn report_unseen(plan: &Plan<'_>, who: &str) -> Result<(), Refusal> {
    // Each upload ends the entry under the list's own key, so a repeated one would alert again.
    let left_key = format!("{}:elsewhere", plan.options.key());
    let removed_key = format!("{}:removed", plan.options.key());
    let repeats = &plan.claims.repeats;
    if repeats.has_freed && plan.report.duplicates == 0 {
        plan.operator.accept_unused(left_key.clone())?;
    }
    if plan.update.is_some() {
        plan.operator.accept_unused(removed_key.clone())?;
    }
    let uncovered = plan.claims.uncovered.clone().into_iter();
    write_each(
        plan.operator,
        uncovered,
        |turn, ((list, cause), until_ms)| turn.note_uncovered(list, *cause, *until_ms),
    )?;
    if !plan.options.is_unattended && !plan.options.is_job {
        return Ok(());
    }

    let entry = |key: &str, cause| UnusedInput::new("send", Some(key), unused::ROWS, cause);
    let mut entries = Vec::new();
    if !repeats.new.is_empty() {
        entries.push(entry(&left_key, unused::LEFT_TO_OTHER_LIST));
    }
    let is_removed = |row: &RowRemark| row.remark.code == ReasonCode::RowRemoved.as_str();
    if plan.report.left_out.iter().any(is_removed) {
        entries.push(entry(&removed_key, unused::NEEDS_UPDATE));
    }
    NoteUnused(entries).answer(plan.operator, who)
}
