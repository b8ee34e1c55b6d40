//! Bulk actions on a list. The confirmation counts the messages, and the action covers only those,
//! in steps that report progress.

use std::collections::BTreeSet;

use minijinja::context;
use onceward_wire::Answer;

use super::conflict::is_conflict;
use super::words::full_stop;
use super::{Visit, redirect};
use crate::model::lifecycle::Status;
use crate::model::reason::Holds;
use crate::operations::messages::actions::outcome::Changed;
use crate::operations::messages::actions::stops::Stop;
use crate::operations::messages::actions::wrong_text::WrongText;
use crate::operations::messages::queries::queue::Extent;
use crate::operations::{Action, Change, Filter, Queue, Refusal};
use crate::store::inbox::rules::views::COUNT_MAX;

/// Messages per step. The script submits the next step; without JavaScript, the user does.
const STEP: u32 = 1_000;

/// The hold that all messages of a group from the home page have, if "Send all" would otherwise keep it.
pub(super) fn shared_hold(selection: &Filter) -> Option<WrongText> {
    let reasons = selection.reasons.as_ref()?;
    let mut holds = reasons
        .iter()
        .map(|(_, reason)| WrongText::among(&Holds::parse(Some(reason))));

    let hold = *holds.next()?.first()?;
    holds.all(|others| others.contains(&hold)).then_some(hold)
}

impl Visit<'_> {
    pub(super) fn ask_about_all(&self) -> Result<Answer, Refusal> {
        let action = match self.head.path() {
            "/release" => Action::Release,
            "/cancel" => Action::Cancel,
            _ => Action::Hold,
        };
        let selection = self.held_selection(action)?;
        let change = Change {
            action,
            all: Some(selection.clone()),
            held_for: shared_hold(&selection).filter(|_| action == Action::Release),
            dry_run: true,
            ..Change::default()
        };
        let plan = self.run(&change)?;

        let queue = Queue {
            filter: selection.clone(),
            ..Queue::default()
        };
        let selected = queue.up_to(self.operator, Extent::of(COUNT_MAX))?;
        if self.is_opened() && selected.count() == 0 && selected.next.is_none() {
            return Ok(redirect(&self.list_url()));
        }

        let kinds: BTreeSet<&str> = selected
            .messages
            .iter()
            .map(|one| self.words.kind(one))
            .collect();
        let more = if kinds.len() > 3 || selected.next.is_some() {
            ", ..."
        } else {
            ""
        };
        let kinds = kinds.into_iter().take(3).collect::<Vec<_>>().join(", ") + more;

        let cancels = action == Action::Cancel;
        let fields = vec![
            ("as_of", plan.as_of.unwrap_or(0)),
            ("of", plan.changed.into()),
            ("unverified", plan.unverified.into()),
        ];

        let holds = match plan.lifted.as_slice() {
            _ if cancels => plan.cancelled_holds.as_slice(),
            [_] => &[],
            several => several,
        };
        let values = context! {
            cancels, kinds, fields,
            doubt => self.field("q").filter(|q| self.is_number(q)).and_then(|q| self.explain_match(self.matched(q, false), q)),
            cancels_corrections => cancels && selected.messages.iter().any(is_conflict),
            causes => self.describe_holds(holds, selection)?,
            overrules => !cancels,
            notes => self.describe_departures(&plan.departures),
            count => plan.changed,
            left => plan.left - plan.passed_over,
            passed_over => plan.passed_over,
            freed => plan.freed_originals,
            still_held => plan.still_held,
            new_holds => self.describe_new_holds(&plan),
            oldest_days => plan.oldest_days,
            has_other_versions => plan.has_other_versions,
            risk => change.held_for.map(|hold| self.remark(&hold.risk())),
            kept => Vec::from_iter(plan.kept.iter().map(|(hold, count)| context! { count, risk => self.remark(&hold.risk()) })),
            may_repeat => !cancels && plan.may_repeat > 0,
            unverified => plan.unverified,
            then => self.words.all_stopped(&self.overview).map(full_stop),
            back => self.list_url(),
        };
        Ok(self.render("many.html", values))
    }

    /// Applies one step, and shows the progress.
    pub(super) fn change_all(&self, action: Action) -> Result<Answer, Refusal> {
        let number = |name: &str| self.number::<i64>(name);
        let Some(as_of) = number("as_of") else {
            return Err(self.unconfirmed());
        };

        let mut selection = self.held_selection(action)?;
        selection.as_of = Some(as_of);
        if number("after").is_none() {
            self.operator.check_confirmation_of_all(&selection)?;
            if action == Action::Cancel {
                self.operator.announce(Stop::matching(&selection));
            }
        }

        let page = self.run(&Queue {
            filter: selection.clone(),
            after: number("after"),
            limit: STEP,
        })?;
        let messages: Vec<String> = page
            .messages
            .into_iter()
            .filter(|one| one.agent.is_none())
            .map(|one| one.message_id)
            .collect();

        let step = if messages.is_empty() {
            Changed::default()
        } else {
            let change = Change {
                action,
                messages,
                held_for: shared_hold(&selection).filter(|_| action == Action::Release),
                ..Change::default()
            };
            change.run_as_step(self.operator, &self.login.who, &selection)?
        };

        let done = number("done").unwrap_or(0) + i64::from(step.changed);
        let left = number("left").unwrap_or(0) + i64::from(step.left + step.still_held);
        let freed = number("freed").unwrap_or(0) + i64::from(step.freed_originals);
        let of = number("of").unwrap_or(done).max(done);
        let goes_on = page.next.is_some();
        // What somebody has released since the question no longer matches, and may have gone.
        let has_ended_cancel = action == Action::Cancel && !goes_on;
        let left = if has_ended_cancel {
            left.max(of - done)
        } else {
            left
        };
        let after = page.next.unwrap_or(0);
        let unverified_max = self.operator.unverified_max().unwrap_or(u32::MAX);
        let unverified = unverified_max.saturating_sub(step.unverified);
        let fields = [
            ("as_of", as_of),
            ("of", of),
            ("done", done),
            ("left", left),
            ("freed", freed),
            ("after", after),
            ("unverified", i64::from(unverified)),
        ];
        let back = if left > 0 {
            self.list_url()
        } else {
            "/".into()
        };

        let values = context! {
            goes_on, done, left, freed, of, back,
            cancels => action == Action::Cancel,
            fields => fields.to_vec(),
        };
        Ok(self.render("step.html", values))
    }

    /// The list's selection, narrowed to HELD and PARKED.
    fn held_selection(&self, action: Action) -> Result<Filter, Refusal> {
        let mut selection = self.selection()?;
        selection
            .states
            .retain(|status| matches!(status, Status::Held | Status::Parked));

        if selection.states.is_empty() || !matches!(action, Action::Release | Action::Cancel) {
            return Err(self.unconfirmed());
        }
        Ok(selection)
    }

    pub(super) fn list_url(&self) -> String {
        format!("/list?{}", self.query("", self.shown()))
    }
}
