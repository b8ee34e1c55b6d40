//! The list of batches, one batch's progress, and actions on all its messages.

use std::collections::BTreeMap;

use minijinja::context;
use minijinja::value::{Serde, Value};
use onceward_wire::Answer;

use crate::lists::{BatchName, BatchRow, ListBatches, ShowBatch};
use crate::model::lifecycle::Status;
use crate::operations::{Action, Change, Filter, Kind, Refusal};
use crate::web::page::{Visit, redirect, url_encode};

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
        let changed = self.run(&change)?;

        let remaining = self.stoppable(batch, change.action)?;
        let mark = if remaining + changed.left > 0 {
            "&partly=1"
        } else {
            ""
        };
        Ok(redirect(&format!("{}{mark}", address(batch))))
    }

    fn ask_about_batch(&self, batch: &str, action: &str) -> Result<Answer, Refusal> {
        let change = self.batch_change(batch)?;
        let facts = if change.action == Action::Release {
            let plan = self.run(&Change {
                dry_run: true,
                ..change
            })?;
            // A release must not cover a message that is held after the question, for example by a
            // limit.
            let fields = vec![("as_of", plan.as_of.unwrap_or(0))];
            context! {
                fields,
                count => plan.changed,
                is_futile => plan.changed + plan.still_held == 0,
                may_repeat => plan.may_repeat,
            }
        } else {
            context! { count => self.stoppable(batch, change.action)? }
        };

        let values = context! { batch, action, back => address(batch), ..facts };
        Ok(self.render("lists/change.html", values))
    }

    /// The messages on all servers that an action is meant to stop.
    fn stoppable(&self, batch: &str, action: Action) -> Result<u32, Refusal> {
        let show = ShowBatch {
            name: batch.to_owned(),
        };
        let counts = self.run(&show)?.counts;

        Ok(match action {
            Action::Hold => counts.waiting,
            Action::Cancel => counts.waiting + counts.held,
            Action::Release | Action::ReleaseNow => 0,
        })
    }

    fn progress(&self, batch: &str) -> Result<Answer, Refusal> {
        let first: u32 = self
            .field("after")
            .and_then(|after| after.parse().ok())
            .unwrap_or(0);
        let end = first.saturating_add(ROWS_PER_PAGE);
        let show = ShowBatch {
            name: batch.to_owned(),
        };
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

        let filter = Filter {
            key: Some(BatchName::pattern(batch)?),
            ..Filter::default()
        };
        let mut reasons = BTreeMap::<String, u32>::new();
        for (reason, count) in &progress.failures {
            *reasons.entry(self.words.reason(Some(reason))).or_default() += count;
        }
        let states = Status::ALL.into_iter().filter_map(|status| {
            let count = *progress.states.get(status.as_str())?;
            let (icon, name) = self.words.state(status, None);
            Some(context! { count, icon, name, status => status.as_str() })
        });
        let has_next = rows.len() as u32 == ROWS_PER_PAGE && end < progress.total;
        let left_out = progress.left_out.iter().map(
            |one| context! { why => self.remark(&one.remark), ..Value::from(Serde(&one.row)) },
        );

        let values = context! {
            left_out => Vec::from_iter(left_out),
            states => Vec::from_iter(states),
            batch => Serde(&progress),
            reasons => Serde(Vec::from_iter(reasons)),
            next => has_next.then_some(end),
            rows => Vec::from_iter(rows.iter().map(|row| self.batch_row(row))),
            query => format!("batch={}", url_encode(&progress.batch.name)),
            stopped => self.words.all_stopped(&self.overview),
            failed => progress.failed,
            can_resend => progress.failed > 0 && self.can_resend_some(&filter)?,
            can_release => progress.counts.held > 0 && self.can_release_some(filter)?,
            partly => self.field("partly").is_some(),
        };
        Ok(self.render("lists/batch.html", values))
    }

    fn batch_row(&self, one: &BatchRow) -> Value {
        let (icon, state) = self.words.state(one.status, one.delivery);
        let is_scheduled = one.status == Status::Pending && one.not_before_ms > self.words.now_ms;
        let detail = match one.reason.as_deref() {
            Some(reason) => Some(self.words.reason(Some(reason))),
            None if is_scheduled => Some(self.words.day_at(one.not_before_ms)),
            None => None,
        };

        context! {
            icon, state, detail,
            key => one.dedup_key.as_str(),
            ..Value::from(Serde(&one.row))
        }
    }

    fn batch_change(&self, batch: &str) -> Result<Change, Refusal> {
        let action = match self.field("do") {
            Some("hold") => Action::Hold,
            Some("release") => Action::Release,
            Some("cancel") => Action::Cancel,
            _ => return Err(self.unconfirmed()),
        };

        let as_of = self.field("as_of").and_then(|as_of| as_of.parse().ok());
        let filter = Filter {
            key: Some(BatchName::pattern(batch)?),
            as_of,
            ..Filter::default()
        };
        Ok(Change {
            action,
            all: Some(filter),
            ..Change::default()
        })
    }
}

fn address(batch: &str) -> String {
    format!("/batches?batch={}", url_encode(batch))
}
