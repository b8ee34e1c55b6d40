//! The screen before a preview: the columns of the file, the text and the options.

use std::collections::BTreeSet;

use minijinja::context;
use minijinja::value::{Serde, Value};
use onceward_wire::Answer;

use super::{remedies, statuses};
use crate::base::text::time::{self, DateOrder};
use crate::lists::{DEFAULT_KIND, ListError, ListOptions, RowRemark, Survey};
use crate::model::remark_code;
use crate::operations::Refusal;
use crate::web::page::Visit;
use crate::web::page::upload::Upload;

/// Whether the form has answered all questions about a file.
pub(super) enum Answers {
    /// The error is `None` for a new status, which the form itself points out.
    Missing { error: Option<String> },
    /// The warnings are about values that allow no question.
    Complete { warnings: Vec<String> },
}

impl Visit<'_> {
    /// The second screen. `problems` are the number of invalid rows and the remarks on them.
    /// Without them, a trial upload finds them.
    pub(super) fn columns_form(
        &self,
        form: &ListOptions,
        file: &Upload<'_>,
        problems: Option<(u32, Vec<RowRemark>)>,
        findings: Value,
    ) -> Result<Answer, ListError> {
        let (invalid, problems) = match problems {
            Some(problems) => problems,
            None => self.find_problems(form, file)?,
        };
        let problem_rows = problems.iter().map(|problem| problem.row).collect();
        let survey = form.survey(self.operator, &file.bytes, &problem_rows)?;

        let questions = statuses::questions(form, &survey);
        let mut conditions = form.conditions.clone();
        let mut ignored = form.ignored.clone();
        conditions.retain(|text| !questions.iter().any(|question| question.shows(text)));
        ignored.retain(|name| !questions.iter().any(|question| question.name == name));

        let new_values = Vec::from_iter(questions.iter().flat_map(statuses::Question::new_values));
        let time_of_day = form
            .at
            .as_deref()
            .and_then(time::time_of_day)
            .map(|time| time.strftime("%H:%M").to_string());
        let known = self.options_of(&form.batch);
        let values = context! {
            invalid, conditions, ignored, time_of_day,
            new_values => Serde(&new_values),
            form => Serde(form),
            offers => self.offers(DEFAULT_KIND),
            file_name => file.name.as_str(),
            fields => Serde(file.fields()),
            table => self.table(&survey, &problems),
            survey => Serde(&survey),
            questions => Serde(&questions),
            rows => self.row_remarks(&problems),
            objecting => Serde(remedies::objecting_columns(&survey, &problems)),
            has_wrong_day => problems.iter().any(|one| one.remark.code == remark_code::WRONG_DAY),
            needs_order => problems.iter().any(RowRemark::needs_date_order),
            has_refusals => problems.iter().any(|one| remedies::is_refusal(&one.remark)),
            needs_key => form.before.is_none() && problems.iter().any(|one| one.remark.code == "COLLISION"),
            keys => form.key_columns.clone(),
            is_known => known.is_some(),
            class => self.class_question(form, known.as_ref())?,
            asks => self.advertising_questions(form, known.as_ref(), &survey),
            new_list => self.is_new_list(known.is_some()),
            cancels_related => self.cancels_related(),
            ..findings
        };
        Ok(self.render("lists/send.html", values))
    }

    /// Checks that each status in the file has a yes or a no, and that advertising has its answers. A
    /// confirmation needs no check, because its code comes from a preview that has passed one.
    pub(super) fn check_answers(
        &self,
        form: &ListOptions,
        file: &Upload<'_>,
    ) -> Result<Answers, ListError> {
        let has_ticks = self.field("picked").is_some();
        let mut warnings = Vec::new();
        if !has_ticks && !form.advertising || self.field("confirm").is_some() {
            return Ok(Answers::Complete { warnings });
        }

        let survey = form.survey(self.operator, &file.bytes, &BTreeSet::new())?;
        if form.advertising
            && let error @ Some(_) = self.open_question(form, &survey)
        {
            return Ok(Answers::Missing { error });
        }
        for question in statuses::questions(form, &survey)
            .iter()
            .filter(|_| has_ticks)
        {
            if question.new_values().next().is_some() {
                return Ok(Answers::Missing { error: None });
            }
            warnings.extend(question.warnings(self.words));
        }
        Ok(Answers::Complete { warnings })
    }

    /// The invalid rows, as far as they can be told before the form is complete.
    fn find_problems(
        &self,
        form: &ListOptions,
        file: &Upload<'_>,
    ) -> Result<(u32, Vec<RowRemark>), ListError> {
        let mut trial = ListOptions {
            is_trial: true,
            wants_outlook: false,
            ..form.clone()
        };
        if trial.template.is_none() && trial.text.is_none() {
            // In the list itself, this text would contradict every waiting message.
            trial.batch = self.unused_name(&file.name);
            trial.text = Some("-".to_owned());
        }

        let columns = form
            .survey(self.operator, &file.bytes, &BTreeSet::new())?
            .columns;
        let is_open = |name: &String| {
            form.conditions
                .iter()
                .all(|condition| !condition.starts_with(name))
        };
        for column in columns {
            if column.is_consent && is_open(&column.name) {
                trial.ignored.push(column.name);
            }
        }
        trial.destination = trial
            .destination
            .or_else(|| self.text_destinations().next().cloned());

        let report = trial.upload(self.operator, &file.bytes, None, &self.login.who);
        Ok(report
            .map(|report| (report.invalid, report.problems))
            .unwrap_or_default())
    }

    fn table(&self, survey: &Survey, problems: &[RowRemark]) -> Vec<Value> {
        let row = |(number, cells): &(u32, Vec<String>)| {
            let in_row = problems.iter().filter(|problem| problem.row == *number);
            let wrong = Vec::from_iter(in_row.map(|problem| problem.column.as_ref()));
            let cells = cells.iter().zip(&survey.columns).map(|(text, column)| {
                context! { text, is_wrong => wrong.contains(&Some(&column.label)) }
            });
            context! { number, cells => Vec::from_iter(cells), is_wrong => !wrong.is_empty() }
        };
        survey.rows.iter().map(row).collect()
    }

    /// Whether the person means to start a list, whatever another tab has done with its name since.
    pub(super) fn is_new_list(&self, is_known: bool) -> bool {
        !is_known || self.field("new_list").is_some() && self.chosen_start().is_none()
    }

    /// Whether a person has ticked the preview's box that cancels the other lists' reminders.
    pub(super) fn cancels_related(&self) -> bool {
        self.field("cancel_related")
            .or(self.field("related_was_ticked"))
            .is_some()
    }

    /// What the second screen or the preview has posted.
    pub(super) fn list_options(&self) -> Result<ListOptions, Refusal> {
        let mut form = self.posted_options();
        self.classify(&mut form)?;
        if form.advertising {
            self.apply_answers(&mut form);
        }
        Ok(form)
    }

    fn posted_options(&self) -> ListOptions {
        let field = |name| self.field(name).map(str::to_owned);
        let at_columns = self.lines("at_columns");
        let conditions = self.lines("conditions");
        // The preview posts the ticks as conditions.
        let has_picked_values = self.field("picked") == Some("all")
            || field("picked").is_some()
                && conditions.iter().all(|condition| condition.contains("!="));

        let mut options = ListOptions {
            batch: field("batch").unwrap_or_default(),
            template: field("template"),
            text: field("text"),
            subject: field("subject"),
            at: field("at"),
            date_order: self.field("date_order").and_then(DateOrder::parse),
            before: field("before"),
            expires: field("deadline").or_else(|| field("expires")),
            update: field("update").is_some(),
            cancel_most: field("cancel_most").is_some(),
            cancel_related: field("cancel_related").is_some(),
            skip_invalid: field("skip_invalid").is_some(),
            wants_outlook: true,
            has_picked_values,
            ignored: self.ignored_columns(),
            key_columns: self.lines("key_column"),
            column: field("column"),
            sheet: field("sheet"),
            destination: field("destination"),
            at_columns,
            conditions: [conditions, self.ticked_conditions()].concat(),
            ..ListOptions::default()
        };

        // The second screen also posts the fields that it hides.
        if self.fields.iter().any(|(name, _)| name == "time_of_day") {
            if options.template.is_some() {
                options.text = None;
            }
            if self.field("at_columns").is_none() {
                options.at_columns = Vec::new();
                options.before = None;
            } else if options.before.is_some() && options.takes_time_of_day() {
                options.at = field("time_of_day");
            } else {
                options.at = None;
            }
        }
        options
    }
}
