//! The two screens before a preview: the file, and then its columns and the text.

use std::collections::BTreeSet;

use minijinja::context;
use minijinja::value::{Serde, Value};
use onceward_wire::Answer;

use crate::base::text::time;
use crate::operations::lists::{
    BatchName, DEFAULT_KIND, ListBatches, ListError, ListOptions, RowRemark, ShowBatch, Survey,
};
use crate::operations::{Refusal, Request};
use crate::web::page::Visit;
use crate::web::page::upload::Upload;

/// The values of the field `start` begin with one of these, followed by a batch's name.
const LIKE: &str = "like:";
const AGAIN: &str = "again:";
const BATCHES_OFFERED: usize = 10;

impl Visit<'_> {
    pub(in crate::web::page) fn ask_for_list(&self) -> Result<Answer, Refusal> {
        self.require_lists()?;
        self.file_form(None)
    }

    pub(super) fn file_form(&self, error: Option<String>) -> Result<Answer, Refusal> {
        let batches = ListBatches {}.answer(self.operator, &self.login.who)?.batches;
        let again = self.field("batch").filter(|name| self.options_of(name).is_some());
        let again = again.or_else(|| self.field("start")?.strip_prefix(AGAIN));
        let names = Vec::from_iter(batches.into_iter().take(BATCHES_OFFERED).map(|batch| batch.name));
        let options = names.iter().filter_map(|name| self.options_of(name));
        let mut models =
            Vec::from_iter(options.filter(|options| options.text.is_some() || options.template.is_some()));
        // Reminders come every week, and a notice only once.
        models.sort_by_key(|options| options.at_columns.is_empty());
        let models = Vec::from_iter(models.into_iter().map(|options| options.batch));
        Ok(self.render("lists/file.html", context! { names, models, again, error }))
    }

    fn options_of(&self, batch: &str) -> Option<ListOptions> {
        ShowBatch { name: batch.to_owned() }.options(self.operator).ok()
    }

    /// The second screen, with an earlier batch's options as far as they fit the file, and otherwise with proposals.
    pub(super) fn propose(&self, file: &Upload<'_>, start: &str) -> Result<Answer, ListError> {
        let again = start.strip_prefix(AGAIN).and_then(|name| self.options_of(name));
        let like = start.strip_prefix(LIKE).and_then(|name| self.options_of(name));
        let (is_again, is_first) = (again.is_some(), again.is_none() && like.is_none());
        let mut form = again.unwrap_or_else(|| ListOptions {
            batch: self.unused_name(&file.name),
            update: false,
            // The new text decides.
            expires: None,
            ..like.unwrap_or_default()
        });
        let survey = form.survey(self.operator, &file.bytes, &BTreeSet::new())?;
        let has = |name: &str| survey.columns.iter().any(|column| column.name == name);
        if !is_again {
            form.key_columns.retain(|name| has(name));
            form.ignored.retain(|name| has(name));
        }
        if is_first || !form.at_columns.is_empty() {
            form.at_columns = survey.time_columns.unwrap_or(survey.proposed_time_columns);
        }
        if is_first && !form.at_columns.is_empty() {
            (form.before, form.at) = (Some("1d".to_owned()), Some("10:00".to_owned()));
        }
        (form.column, form.sheet) =
            (survey.phone_column, Some(survey.sheet).filter(|_| survey.sheets.len() > 1));
        self.columns_form(&form, file, None, context! {})
    }

    /// A file that is exported each week may always have the same name.
    fn unused_name(&self, file_name: &str) -> String {
        let stem = BatchName::like(file_name);
        let stem = stem.as_ref().map_or(self.words.say("list", "명단"), BatchName::as_str);
        let dated = format!("{stem}-{}", self.words.time(self.words.now_ms, "%m-%d"));
        let mut names = [stem.to_owned(), dated.clone()]
            .into_iter()
            .chain((2..100).map(|count| format!("{dated}-{count}")));
        names.find(|name| self.options_of(name).is_none()).unwrap_or_default()
    }

    /// Without `problems`, it looks for them.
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
        let survey =
            form.survey(self.operator, &file.bytes, &problems.iter().map(|problem| problem.row).collect())?;
        let (statuses, ticks) = statuses(form, &survey);
        let untick = |values: &[String]| {
            Vec::from_iter(values.iter().filter(|value| !ticks.contains(*value)).cloned())
        };
        let time_of_day =
            form.at.as_deref().and_then(time::time_of_day).map(|time| time.strftime("%H:%M").to_string());
        let values = context! {
            form => Serde(form), offers => self.offers(DEFAULT_KIND), file_name => file.name.as_str(), fields => Serde(file.fields()),
            table => self.table(&survey, &problems), survey => Serde(&survey), statuses, invalid, rows => self.row_remarks(&problems),
            conditions => untick(&form.conditions), ignored => untick(&form.ignored), time_of_day, keys => form.key_columns.clone(),
            is_known => self.options_of(&form.batch).is_some(),
            ..findings
        };
        Ok(self.render("lists/send.html", values))
    }

    /// The invalid rows, as far as they can be told before the form is complete.
    fn find_problems(
        &self,
        form: &ListOptions,
        file: &Upload<'_>,
    ) -> Result<(u32, Vec<RowRemark>), ListError> {
        let mut trial = ListOptions { is_trial: true, ..form.clone() };
        if trial.template.is_none() {
            trial.text.get_or_insert_with(|| "-".to_owned());
        }
        let columns = form.survey(self.operator, &file.bytes, &BTreeSet::new())?.columns;
        let is_open = |name: &String| form.conditions.iter().all(|condition| !condition.starts_with(name));
        trial.ignored.extend(
            columns.into_iter().filter(|column| column.is_consent).map(|column| column.name).filter(is_open),
        );
        trial.destination = trial.destination.or_else(|| self.text_destinations().next().cloned());
        let report = trial.upload(self.operator, &file.bytes, None, &self.login.who);
        Ok(report.map(|report| (report.invalid, report.problems)).unwrap_or_default())
    }

    fn table(&self, survey: &Survey, problems: &[RowRemark]) -> Vec<Value> {
        let row = |(number, cells): &(u32, Vec<String>)| {
            let problem = |column: Option<&str>| {
                let found = problems
                    .iter()
                    .find(|problem| problem.row == *number && problem.column.as_deref() == column);
                found.map(|problem| self.remark(&problem.remark))
            };
            let cells = cells
                .iter()
                .zip(&survey.columns)
                .map(|(text, column)| context! { text, problem => problem(Some(&column.label)) });
            context! { number, cells => Vec::from_iter(cells), problem => problem(None) }
        };
        survey.rows.iter().map(row).collect()
    }

    /// What the second screen or the preview has posted.
    pub(super) fn list_options(&self) -> ListOptions {
        let field = |name| self.field(name).map(str::to_owned);
        let (at_columns, conditions) = (self.lines("at_columns"), self.lines("conditions"));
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
            is_trial: false,
            has_picked_values: field("picked").is_some()
                && conditions.iter().all(|condition| condition.contains("!=")),
            ignored: self.lines("ignored"),
            key_columns: self.lines("key_column"),
            column: field("column"),
            sheet: field("sheet"),
            advertising: field("advertising").is_some(),
            kind: None,
            destination: field("destination"),
            at_columns,
            conditions,
        };
        // The second screen also posts the fields that it hides.
        if self.fields.iter().any(|(name, _)| name == "time_of_day") {
            options.text = options.text.filter(|_| options.template.is_none());
            if self.field("at_columns").is_none() {
                (options.at_columns, options.before) = (Vec::new(), None);
            } else {
                options.at =
                    field("time_of_day").filter(|_| options.before.is_some() && options.takes_time_of_day());
            }
        }
        options
    }
}

/// The columns that may be a status, with a tick for each value that can be left out. Also returns the values of all ticks.
fn statuses(form: &ListOptions, survey: &Survey) -> (Vec<Value>, BTreeSet<String>) {
    let (mut statuses, mut ticks) = (Vec::new(), BTreeSet::new());
    for column in survey.columns.iter().filter(|column| !column.values.is_empty() || column.is_consent) {
        let start = format!("{}!=", column.name);
        let mut values = Vec::from_iter(column.values.iter().map(|one| (one.value.as_str(), one.rows)));
        // An earlier list's choice still counts, although no row has the value yet.
        for value in form.conditions.iter().filter_map(|condition| condition.strip_prefix(&start)) {
            values.extend(column.values.iter().all(|one| one.value != value).then_some((value, 0)));
        }
        values.retain(|(value, _)| !value.contains(['=', '＝', '\n', '\r']));
        ticks.extend(
            values
                .iter()
                .map(|(value, _)| format!("{start}{value}"))
                .chain(column.is_consent.then(|| column.name.clone())),
        );
        let values = values
            .into_iter()
            .map(|(value, rows)| context! { value, rows, condition => format!("{start}{value}") });
        statuses.push(context! { name => column.name.as_str(), is_consent => column.is_consent, values => Vec::from_iter(values) });
    }
    (statuses, ticks)
}
