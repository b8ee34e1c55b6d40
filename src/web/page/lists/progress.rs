//! The list of batches, one batch's progress, and actions on all its messages.

use std::collections::BTreeMap;

use minijinja::context;
use minijinja::value::{Serde, Value};
use onceward_wire::Answer;

use super::remedies::is_refusal;
use crate::lists::{BatchName, BatchRow, Counts, ListBatches, ShowBatch};
use crate::model::lifecycle::Status;
use crate::model::wait::WaitReason;
use crate::operations::messages::actions::lift::OperatorHold;
use crate::operations::messages::queries::list_origin::is_kept_by_job;
use crate::operations::messages::queries::queue::Summary;
use crate::operations::{Action, Change, Filter, Kind, Queue, Refusal};
use crate::store::inbox::lists::sheet_rows::SheetRow;
use crate::store::inbox::rules::holds::whole_list::ListHold;
use crate::store::inbox::rules::lost_fallback;
use crate::web::page::words::full_stop;
use crate::web::page::{Visit, redirect, url_encode};
use crate::wording::notes::LIST_ON_HOLD;

const ROWS_PER_PAGE: u32 = 100;

impl Visit<'_> {
    pub(in crate::web::page) fn batches(&self) -> Result<Answer, Refusal> {
        match (self.field("batch"), self.field("do")) {
            (None, _) => {
                let batches = self.run(&ListBatches {})?.batches;
                Ok(self.render("lists/batches.html", context! { batches => Serde(batches) }))
            }
            (Some(batch), None) => self.progress(batch),
            (Some(batch), Some(action)) => self.ask_about_batch(batch, action),
        }
    }

    pub(in crate::web::page) fn change_batch(&self) -> Result<Answer, Refusal> {
        let Some(batch) = self.field("batch") else {
            return self.nothing();
        };

        let change = self.batch_change(batch)?;
        let operator_hold = (change.action == Action::Release).then(|| OperatorHold {
            note: self.field("hold").map(str::to_owned),
        });
        let changed = self.run(&Change {
            operator_hold,
            ..change.clone()
        })?;

        let remaining = stoppable(&self.run(&ShowBatch::of(batch))?.counts, change.action);
        let mark = if remaining + changed.left > 0 {
            "&partly=1"
        } else if changed.changed + changed.still_held + changed.lists == 0 {
            "&unchanged=1"
        } else {
            ""
        };
        Ok(redirect(&format!("{}{mark}", address(batch))))
    }

    fn ask_about_batch(&self, batch: &str, action: &str) -> Result<Answer, Refusal> {
        // Its links have the notes of holds.
        self.require_changes()?;

        let change = self.batch_change(batch)?;
        let facts = if change.action == Action::Release {
            self.plan_to_continue(batch, change)?
        } else {
            let progress = self.run(&ShowBatch::of(batch))?;
            let count = stoppable(&progress.counts, change.action);
            let causes = self.holds_to_cancel(&change)?;
            let is_on_hold = self.list_hold(batch)?.is_some();
            let changes_list = match change.action {
                Action::Cancel => is_on_hold || progress.is_uncovered,
                _ => !is_on_hold,
            };
            let relying = self.warn_of_lists_relying_on(batch)?;
            context! { count, causes, relying, is_futile => count == 0 && !changes_list }
        };

        let is_futile = facts
            .get_attr("is_futile")
            .is_ok_and(|value| value.is_true());
        if is_futile && self.is_opened() {
            return Ok(redirect(&address(batch)));
        }

        let values = context! { batch, action, back => address(batch), ..facts };
        Ok(self.render("lists/change.html", values))
    }

    fn list_hold(&self, batch: &str) -> Result<Option<ListHold>, Refusal> {
        let key = BatchName::pattern(batch)?;
        Ok(ListHold::of(&*self.operator.read()?, &key)?)
    }

    /// Why those messages are held or parked that "Cancel the rest" would take.
    fn holds_to_cancel(&self, change: &Change) -> Result<Vec<Value>, Refusal> {
        let (Action::Cancel, Some(list)) = (change.action, &change.all) else {
            return Ok(Vec::new());
        };

        let selection = Filter {
            states: Action::Release.states().to_vec(),
            ..list.clone()
        };
        let plan = self.run(&Change {
            all: Some(selection.clone()),
            dry_run: true,
            ..change.clone()
        })?;
        self.describe_holds(&plan.cancelled_holds, selection)
    }

    /// What "Continue sending" would do. It lifts the holds with one note, and links to the others.
    fn plan_to_continue(&self, batch: &str, change: Change) -> Result<Value, Refusal> {
        let plan_for = |note: Option<&str>| {
            let note = note.map(str::to_owned);
            self.run(&Change {
                dry_run: true,
                operator_hold: Some(OperatorHold { note }),
                ..change.clone()
            })
        };

        let mut holds = plan_for(None)?.lifted;
        holds.retain(|hold| hold.note.is_some());
        let list_hold = self.list_hold(batch)?;
        let of_list = list_hold.as_ref().map(|hold| hold.note.trim());
        let most_frequent = holds.first().and_then(|hold| hold.note.as_deref());
        let note = self.field("hold").or(of_list).or(most_frequent);
        let plan = plan_for(note)?;

        let show = ShowBatch::of(batch);
        let mut still_held = self.run(&show)?.counts.held.saturating_sub(plan.changed);
        let mut others = Vec::new();
        for hold in holds.iter().filter(|hold| hold.note.as_deref() != note) {
            still_held = still_held.saturating_sub(hold.count);
            let note = url_encode(hold.note.as_deref().unwrap_or_default());
            others.push(context! {
                count => hold.count,
                why => self.words.explain(hold.reason()),
                url => format!("{}&do=release&hold={note}", address(batch)),
            });
        }

        // A release must not cover a message that is held after the question.
        let as_of = plan.as_of.unwrap_or(0).to_string();
        let fields = vec![
            ("as_of", as_of),
            ("unverified", plan.unverified.to_string()),
            ("hold", note.unwrap_or_default().to_owned()),
        ];
        Ok(context! {
            fields, others, still_held,
            why => plan.lifted.first().map(|hold| self.words.explain(hold.reason())),
            count => plan.changed,
            is_futile => plan.changed + plan.still_held + plan.lists == 0,
            may_repeat => plan.may_repeat,
            unverified => plan.unverified,
        })
    }

    fn progress(&self, batch: &str) -> Result<Answer, Refusal> {
        let first: u32 = self.number("after").unwrap_or(0);
        let end = first.saturating_add(ROWS_PER_PAGE);
        let show = ShowBatch::of(batch);
        let (progress, rows) = match show.with_rows(self.operator, first..end) {
            Err(refusal) if refusal.kind == Kind::NotFound => {
                let text = self.words.say(
                    "There is no list with this name.",
                    "이 이름의 명단이 없습니다.",
                );
                return Ok(self.refused(refusal.kind, text));
            }
            found => found?,
        };

        let filter = BatchName::filter(batch)?;
        let probably_lost =
            lost_fallback::count(&*self.operator.read()?, &BatchName::pattern(batch)?)?;
        let is_from_job = is_kept_by_job(&*self.operator.read()?, &progress.batch.name)?;
        let is_on_hold = progress.hold.is_some();
        let mut reasons = BTreeMap::<String, u32>::new();
        for (reason, count) in &progress.failures {
            let why = self.words.reason(Some(&self.masked(reason, "")));
            *reasons.entry(why).or_default() += count;
        }
        let states = Status::ALL.into_iter().filter_map(|status| {
            let count = *progress.states.get(status.as_str())?;
            let (icon, name) = self.words.state(status, None);
            Some(context! { count, icon, name, status => status.as_str() })
        });
        let has_next = rows.len() as u32 == ROWS_PER_PAGE && end < progress.total;
        let left_out = progress
            .left_out
            .iter()
            .map(|one| context! { why => self.remark(&one.remark), ..self.sheet_row(&one.row) });

        let values = context! {
            left_out => Vec::from_iter(left_out),
            states => Vec::from_iter(states),
            batch => Serde(&progress),
            reasons => Serde(Vec::from_iter(reasons)),
            next => has_next.then_some(end),
            rows => Vec::from_iter(rows.iter().map(|row| self.batch_row(row))),
            query => format!("batch={}", url_encode(&progress.batch.name)),
            stopped => self.words.all_stopped(&self.overview),
            why_waiting => self.why_waiting(progress.next_key.as_deref())?,
            is_due => progress.due_ms.is_some_and(|(first_ms, _)| first_ms <= self.words.now_ms),
            counted_rows => Vec::from_iter(progress.counted_rows.iter().map(|remark| self.remark(remark))),
            has_refusals => progress.left_out.iter().any(|one| is_refusal(&one.remark)),
            failed => progress.failed,
            former => Serde(&progress.former),
            probably_lost,
            is_from_job,
            is_on_hold,
            can_resend => progress.failed + probably_lost > 0 && self.can_resend_any(&filter)?,
            can_release => is_on_hold || progress.counts.held > 0 && self.can_continue(filter)?,
            partly => self.field("partly").is_some(),
            unchanged => self.field("unchanged").is_some(),
        };
        Ok(self.render("lists/batch.html", values))
    }

    /// What the list's next message waits for, if that is more than its time or its turn.
    fn why_waiting(&self, key: Option<&str>) -> Result<Option<String>, Refusal> {
        let Some(key) = key else {
            return Ok(None);
        };
        let filter = Filter {
            key: Some(format!("{key}*")),
            states: vec![Status::Pending],
            ..Filter::default()
        };
        let page = self.run(&Queue {
            filter,
            ..Queue::default()
        })?;

        let has_obstacle = |message: &&Summary| {
            use WaitReason::*;
            message.hours_ms.is_some()
                || matches!(
                    message.waits_for,
                    Some(SendingHours | Clock | Paused | Destination)
                )
        };
        let message = page.messages.iter().find(has_obstacle);
        Ok(message.map(|message| full_stop(&self.words.waits(message, &self.overview))))
    }

    /// For a download: the rows that have no message, each with the reason. Empty unless the
    /// selection is the whole of one list.
    pub(in crate::web::page) fn rows_without_message(
        &self,
        selection: &Filter,
    ) -> Result<Vec<(SheetRow, String)>, Refusal> {
        let Some(batch) = self.field("batch") else {
            return Ok(Vec::new());
        };
        if *selection != BatchName::filter(batch)? {
            return Ok(Vec::new());
        }

        let show = ShowBatch::of(batch);
        let rows = show.rows_without_message(self.operator)?.into_iter();
        Ok(rows.map(|(row, why)| (row, self.remark(&why))).collect())
    }

    fn batch_row(&self, one: &BatchRow) -> Value {
        let (icon, state) = self.words.state(one.status, one.delivery);
        let is_scheduled = one.status == Status::Pending && one.not_before_ms > self.words.now_ms;
        let detail = match one.reason.as_deref() {
            Some(reason) => Some(self.words.reason(Some(&self.masked(reason, "")))),
            None if is_scheduled => Some(self.words.day_at(one.not_before_ms)),
            None => None,
        };

        context! {
            icon, state, detail,
            key => one.dedup_key.as_str(),
            ..self.sheet_row(&one.row)
        }
    }

    fn sheet_row(&self, row: &SheetRow) -> Value {
        let mut row = row.clone();
        self.mask_all([&mut row.key_cell, &mut row.name], "");
        Value::from(Serde(row))
    }

    fn batch_change(&self, batch: &str) -> Result<Change, Refusal> {
        let action = match self.field("do") {
            Some("hold") => Action::Hold,
            Some("release") => Action::Release,
            Some("cancel") => Action::Cancel,
            _ => return Err(self.unconfirmed()),
        };

        let as_of = self.number("as_of");
        let filter = Filter {
            as_of,
            ..BatchName::filter(batch)?
        };
        let [english, korean] = LIST_ON_HOLD;
        Ok(Change {
            action,
            all: Some(filter),
            note: (action == Action::Hold).then(|| self.words.say(english, korean).to_owned()),
            ..Change::default()
        })
    }
}

fn address(batch: &str) -> String {
    format!("/batches?batch={}", url_encode(batch))
}

/// The messages on all servers that an action is meant to stop.
fn stoppable(counts: &Counts, action: Action) -> u32 {
    match action {
        Action::Hold => counts.waiting,
        Action::Cancel => counts.waiting + counts.held,
        Action::Release | Action::ReleaseNow => 0,
    }
}
