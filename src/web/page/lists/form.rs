//! The two screens before a preview: the file, and then its columns and the text.

use std::collections::BTreeSet;

use minijinja::context;
use minijinja::value::{Serde, Value};
use onceward_wire::Answer;

use super::statuses;
use crate::base::text::time;
use crate::lists::{
    BatchName, DEFAULT_KIND, ListBatches, ListError, ListOptions, RowRemark, ShowBatch, Survey,
};
use crate::operations::Refusal;
use crate::web::page::Visit;
use crate::web::page::upload::Upload;

/// The values of the field `start` begin with one of these, followed by a batch's name.
const LIKE: &str = "like:";
const AGAIN: &str = "again:";
const BATCHES_OFFERED: usize = 10;

/// Whether the form has decided on the statuses in a file.
pub(super) enum Statuses {
    Unanswered,
    /// The warnings are about values that allow no question.
    Answered {
        warnings: Vec<String>,
    },
}

impl Visit<'_> {
    pub(in crate::web::page) fn ask_for_list(&self) -> Result<Answer, Refusal> {
        self.require_lists()?;
        self.file_form(None)
    }

    pub(super) fn file_form(&self, error: Option<String>) -> Result<Answer, Refusal> {
        let batches = self.run(&ListBatches {})?.batches;
        let again = self
            .field("batch")
            .filter(|name| self.options_of(name).is_some());
        let again = again.or_else(|| self.field("start")?.strip_prefix(AGAIN));

        let newest = batches.into_iter().take(BATCHES_OFFERED);
        let names = Vec::from_iter(newest.map(|batch| batch.name));
        let options = names.iter().filter_map(|name| self.options_of(name));
        let mut models = Vec::from_iter(
            options.filter(|options| options.text.is_some() || options.template.is_some()),
        );
        // Reminders come every week, and a notice only once.
        models.sort_by_key(|options| options.at_columns.is_empty());
        let models = Vec::from_iter(models.into_iter().map(|options| options.batch));

        Ok(self.render("lists/file.html", context! { names, models, again, error }))
    }

    fn options_of(&self, batch: &str) -> Option<ListOptions> {
        let show = ShowBatch {
            name: batch.to_owned(),
        };
        show.options(self.operator).ok()
    }

    /// The second screen, with an earlier batch's options as far as they fit the file, and
    /// otherwise with proposals.
    pub(super) fn propose(&self, file: &Upload<'_>, start: &str) -> Result<Answer, ListError> {
        let is_decided = start.starts_with(AGAIN) || self.field("separate").is_some();
        let matching = if is_decided {
            None
        } else {
            Survey::matching_list(self.operator, &file.bytes)?
        };
        let again = matching
            .as_deref()
            .or(start.strip_prefix(AGAIN))
            .and_then(|name| self.options_of(name));
        let like = start
            .strip_prefix(LIKE)
            .and_then(|name| self.options_of(name));
        let is_again = again.is_some();
        let is_first = again.is_none() && like.is_none();

        let model = again.as_ref().or(like.as_ref()).map(|options| ShowBatch {
            name: options.batch.clone(),
        });
        let seen = model
            .map(|batch| batch.seen_values(self.operator))
            .transpose()?;

        let mut form = again.unwrap_or_else(|| ListOptions {
            batch: self.unused_name(&file.name),
            update: false,
            skip_invalid: false,
            // The deadline depends on the new text, so it is not inherited.
            expires: None,
            ..like.unwrap_or_default()
        });
        let survey = form.survey(self.operator, &file.bytes, &BTreeSet::new())?;

        let has = |name: &str| survey.columns.iter().any(|column| column.name == name);
        if !is_again {
            form.key_columns.retain(|name| has(name));
            form.ignored.retain(|name| has(name));
            form.conditions.retain(|text| {
                survey
                    .columns
                    .iter()
                    .any(|column| statuses::is_about(text, &column.name))
            });
        }

        if is_first || !form.at_columns.is_empty() {
            form.at_columns = survey
                .time_columns
                .as_ref()
                .unwrap_or(&survey.proposed_time_columns)
                .clone();
        }
        if is_first && !form.at_columns.is_empty() {
            form.before = Some("1d".to_owned());
            form.at = Some("10:00".to_owned());
        }
        form.conditions
            .extend(statuses::propose(&form, &survey, seen.as_ref()));
        form.column = survey.phone_column;
        form.sheet = (survey.sheets.len() > 1).then_some(survey.sheet);

        let findings = context! { instead => matching.map(|_| start) };
        self.columns_form(&form, file, None, findings)
    }

    /// A name for a new list. It gets a date if necessary, because a file that is exported each
    /// week may always have the same name.
    fn unused_name(&self, file_name: &str) -> String {
        let stem = BatchName::like(file_name);
        let stem = stem
            .as_ref()
            .map_or(self.words.say("list", "명단"), BatchName::as_str);
        let dated = format!("{stem}-{}", self.words.time(self.words.now_ms, "%m-%d"));

        let mut names = [stem.to_owned(), dated.clone()]
            .into_iter()
            .chain((2..100).map(|count| format!("{dated}-{count}")));
        names
            .find(|name| self.options_of(name).is_none())
            .unwrap_or_default()
    }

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
        conditions.retain(|text| {
            !questions
                .iter()
                .any(|question| statuses::is_about(text, question.name))
        });
        ignored.retain(|name| !questions.iter().any(|question| question.name == name));

        let new_values = Vec::from_iter(questions.iter().flat_map(statuses::Question::new_values));
        let time_of_day = form
            .at
            .as_deref()
            .and_then(time::time_of_day)
            .map(|time| time.strftime("%H:%M").to_string());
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
            keys => form.key_columns.clone(),
            is_known => self.options_of(&form.batch).is_some(),
            keeps_related => self.keeps_related(),
            ..findings
        };
        Ok(self.render("lists/send.html", values))
    }

    /// Checks that each status in the file has a yes or a no. A confirmation needs no check,
    /// because its code comes from a preview that has passed one.
    pub(super) fn check_statuses(
        &self,
        form: &ListOptions,
        file: &Upload<'_>,
    ) -> Result<Statuses, ListError> {
        if self.field("picked").is_none() || self.field("confirm").is_some() {
            return Ok(Statuses::Answered {
                warnings: Vec::new(),
            });
        }

        let survey = form.survey(self.operator, &file.bytes, &BTreeSet::new())?;
        let mut warnings = Vec::new();
        for question in statuses::questions(form, &survey) {
            if question.new_values().next().is_some() {
                return Ok(Statuses::Unanswered);
            }
            warnings.extend(question.warnings(self.words));
        }
        Ok(Statuses::Answered { warnings })
    }

    /// The invalid rows, as far as they can be told before the form is complete.
    fn find_problems(
        &self,
        form: &ListOptions,
        file: &Upload<'_>,
    ) -> Result<(u32, Vec<RowRemark>), ListError> {
        let mut trial = ListOptions {
            is_trial: true,
            ..form.clone()
        };
        if trial.template.is_none() {
            trial.text.get_or_insert_with(|| "-".to_owned());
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

    /// Whether a person has unticked the preview's box that cancels the other lists' reminders.
    pub(super) fn keeps_related(&self) -> bool {
        self.field("related_was_offered").is_some() && self.field("cancel_related").is_none()
    }

    /// What the second screen or the preview has posted.
    pub(super) fn list_options(&self) -> ListOptions {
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
            before: field("before"),
            expires: field("deadline").or_else(|| field("expires")),
            update: field("update").is_some(),
            cancel_most: field("cancel_most").is_some(),
            cancel_related: field("cancel_related").is_some(),
            skip_invalid: field("skip_invalid").is_some(),
            expect_rows: None,
            is_job: false,
            format: None,
            is_trial: false,
            has_picked_values,
            ignored: self.lines("ignored"),
            key_columns: self.lines("key_column"),
            column: field("column"),
            sheet: field("sheet"),
            advertising: field("advertising").is_some(),
            kind: None,
            destination: field("destination"),
            at_columns,
            conditions: [conditions, self.ticked_conditions()].concat(),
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
