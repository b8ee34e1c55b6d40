//! "Handled": the messages that it applies to, the question, and the action.

use minijinja::{Value, context};
use onceward_wire::Answer;

use super::{Visit, redirect, url_encode};
use crate::model::lifecycle::Status;
use crate::model::problem::{Problem, ProblemKind};
use crate::operations::messages::queries::queue::{Extent, Page};
use crate::operations::{Filter, MarkHandled, Refusal, Show};
use crate::store::inbox;
use crate::store::inbox::queries::attention;
use crate::store::inbox::rules::views::COUNT_MAX;

const ROWS_PER_CARD: u32 = 5;

impl Visit<'_> {
    /// The problem to which the list is limited.
    pub(super) fn listed_problem(&self) -> Option<ProblemKind> {
        self.field("problem")
            .and_then(ProblemKind::parse)
            .filter(|kind| ProblemKind::TO_HANDLE.contains(kind))
    }

    /// The problem to which a bulk action applies. It can also be unused input, which has no
    /// messages to list.
    fn problem_to_handle(&self) -> Option<ProblemKind> {
        if self.field("problem") == Some(ProblemKind::InputUnused.as_str()) {
            Some(ProblemKind::InputUnused)
        } else {
            self.listed_problem()
        }
    }

    /// The values of `inbox.id` of the matching messages that have this problem, newest first.
    pub(super) fn with_problem(
        &self,
        kind: ProblemKind,
        selection: &Filter,
    ) -> Result<Vec<i64>, Refusal> {
        let reader = self.operator.read()?;
        let open = attention::open(&reader, &[kind], self.words.now_ms, COUNT_MAX)?;
        let ids = Vec::from_iter(open.iter().map(|problem| problem.id));
        Ok(selection.among(self.operator.settings.agent.region, &reader, &ids)?)
    }

    /// The first messages of a problem on the home page, and the query that selects all of them.
    pub(super) fn card_rows(&self, problem: &Problem) -> Result<Value, Refusal> {
        if !ProblemKind::TO_HANDLE.contains(&problem.kind) {
            return Ok(context! {});
        }

        let filter = Filter {
            destination: problem.destination().map(Into::into),
            ..Filter::default()
        };
        let ids = self.with_problem(problem.kind, &filter)?;
        let page = self.concealed(Page::of_ids(
            self.operator,
            &ids,
            None,
            Extent::of(ROWS_PER_CARD),
        )?);

        let mut rows = Vec::new();
        for one in &page.messages {
            rows.push(context! {
                id => one.message_id.as_str(),
                to => one.recipient.as_str(),
                time => self.words.at(self.send_time(one)?),
                name => one.sheet_row.as_ref().and_then(|row| row.name.as_deref()),
                kind => self.words.key_or_kind(one),
            });
        }

        let to = problem
            .destination()
            .map(|name| format!("&to={}", url_encode(name)))
            .unwrap_or_default();
        let query = format!("problem={}{to}", problem.kind.as_str());
        Ok(context! { rows, count => problem.count, query })
    }

    pub(super) fn problems_of(&self, message_id: &str) -> Result<Vec<ProblemKind>, Refusal> {
        let reader = self.operator.read()?;
        Ok(attention::of_message(
            &reader,
            message_id,
            self.words.now_ms,
        )?)
    }

    /// The confirmation form. Its fields limit the action to what was wrong when the form was
    /// shown.
    pub(super) fn ask_if_handled(&self) -> Result<Answer, Refusal> {
        match self.field("id") {
            Some(id) => self.ask_if_one_is_handled(id),
            None => self.ask_if_all_are_handled(),
        }
    }

    fn ask_if_all_are_handled(&self) -> Result<Answer, Refusal> {
        let words = self.words;
        let Some(kind) = self.problem_to_handle() else {
            return self.nothing();
        };

        let as_of = inbox::last_change(&*self.operator.read()?)?;
        let plan = self.run(&MarkHandled {
            dry_run: true,
            ..self.all_handled(kind, as_of, words.now_ms)?
        })?;
        if plan.changed == 0 {
            return Ok(redirect("/"));
        }

        let values = context! {
            count => plan.changed,
            heading => words.problem_heading(kind),
            is_call => kind == ProblemKind::ToCall,
            fields => vec![("as_of", as_of), ("until_ms", words.now_ms)],
        };
        Ok(self.render("handled.html", values))
    }

    fn ask_if_one_is_handled(&self, id: &str) -> Result<Answer, Refusal> {
        let words = self.words;
        let one = self.show(&Show::of(id))?.message;

        let mut problems = self.problems_of(&one.message_id)?;
        if let Some(listed) = self.listed_problem()
            && problems.contains(&listed)
        {
            problems = vec![listed];
        }
        let Some(first) = problems.first() else {
            return Ok(redirect(&self.message_url(id)));
        };

        let values = context! {
            count => 1,
            heading => words.problem_heading(*first),
            is_call => *first == ProblemKind::ToCall,
            is_unknown => one.status == Status::Error,
            to => one.recipient.as_str(),
            back => self.after_handling(id),
            what => format!("{} · {}", words.label(&one), words.day_at(self.send_time(&one)?)),
            fields => Vec::from_iter(problems.iter().map(|kind| ("only", kind.as_str()))),
        };
        Ok(self.render("handled.html", values))
    }

    pub(super) fn mark_handled(&self) -> Result<Answer, Refusal> {
        let note = self.field("note").map(Into::into);

        if let Some(id) = self.field("id") {
            let problems = self
                .lines("only")
                .iter()
                .filter_map(|name| ProblemKind::parse(name))
                .collect();
            let request = MarkHandled {
                messages: vec![id.to_owned()],
                problems,
                note,
                ..MarkHandled::default()
            };
            let outcome = self.on_one(&request);
            return self.go_to(outcome, &self.after_handling(id));
        }

        let (Some(kind), Some(as_of), Some(until_ms)) = (
            self.problem_to_handle(),
            self.number("as_of"),
            self.number("until_ms"),
        ) else {
            return Err(self.unconfirmed());
        };

        self.run(&MarkHandled {
            note,
            ..self.all_handled(kind, as_of, until_ms)?
        })?;
        Ok(redirect("/"))
    }

    fn all_handled(
        &self,
        kind: ProblemKind,
        as_of: i64,
        until_ms: i64,
    ) -> Result<MarkHandled, Refusal> {
        let mut selection = self.selection()?;
        selection.as_of = Some(as_of);
        Ok(MarkHandled {
            all: Some(selection),
            problems: vec![kind],
            until_ms: Some(until_ms),
            ..MarkHandled::default()
        })
    }

    fn after_handling(&self, id: &str) -> String {
        if self.field("home").is_some() {
            "/".into()
        } else {
            self.message_url(id)
        }
    }
}
