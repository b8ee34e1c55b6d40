//! The start of a list: its file, whether it is a new list, and what the next screen proposes.

use std::collections::BTreeSet;

use minijinja::context;
use minijinja::value::Serde;
use onceward_wire::Answer;

use super::statuses;
use crate::lists::{BatchName, ListBatches, ListError, ListOptions, ShowBatch, Survey};
use crate::operations::Refusal;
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

    pub(super) fn options_of(&self, batch: &str) -> Option<ListOptions> {
        ShowBatch::of(batch).options(self.operator).ok()
    }

    /// The screen after the file. If a current list has most of its appointments, a person must first
    /// say whether this is an update of that list.
    pub(super) fn start_list(&self, file: &Upload<'_>, start: &str) -> Result<Answer, ListError> {
        if !start.starts_with(AGAIN)
            && let Some(matching) = Survey::matching_list(self.operator, &file.bytes)?
        {
            let values = context! {
                matching, start,
                file_name => file.name.as_str(),
                fields => Serde(file.fields()),
            };
            return Ok(self.render("lists/which.html", values));
        }
        self.propose(file, start)
    }

    /// The second screen, with an earlier batch's options as far as they fit the file, and
    /// otherwise with proposals.
    pub(super) fn propose(&self, file: &Upload<'_>, start: &str) -> Result<Answer, ListError> {
        let named = |prefix| self.options_of(start.strip_prefix(prefix)?);
        let (again, like) = (named(AGAIN), named(LIKE));
        let is_new = again.is_none();
        let is_first = is_new && like.is_none();

        let model = again
            .as_ref()
            .or(like.as_ref())
            .map(|options| ShowBatch::of(&options.batch));
        let seen = model
            .map(|batch| batch.seen_values(self.operator))
            .transpose()?;

        let mut form = again.unwrap_or_else(|| ListOptions {
            batch: self.unused_name(&file.name),
            update: false,
            skip_invalid: false,
            // The deadline depends on the new text, and so does whether a column may be ignored.
            expires: None,
            ignored: Vec::new(),
            ..like.unwrap_or_default()
        });
        // A waiting notice is usually uploaded again to correct it. A file that is added to it is no update.
        if !is_new && self.field("which").is_none() {
            let counts = self.run(&ShowBatch::of(&form.batch))?.counts;
            form.update |= counts.waiting + counts.held > 0;
        }
        let survey = form.survey(self.operator, &file.bytes, &BTreeSet::new())?;

        if is_new {
            keep_what_fits(&mut form, &survey);
        }
        // A notice may go to customers without consent, and the new list may be advertising.
        if is_new && !form.advertising {
            for column in survey.columns.iter().filter(|column| column.is_consent) {
                form.conditions
                    .retain(|text| !statuses::is_about(text, &column.name));
            }
        }
        if is_first || !form.at_columns.is_empty() {
            propose_times(&mut form, &survey);
        }
        form.conditions
            .extend(statuses::propose(&form, &survey, seen.as_ref()));
        form.column = survey.phone_column;
        form.sheet = (survey.sheets.len() > 1).then_some(survey.sheet);

        self.columns_form(&form, file, None, context! {})
    }

    /// The second screen for another sheet of the workbook. The answers about the columns of the
    /// last one do not apply to it.
    pub(super) fn change_sheet(&self, file: &Upload<'_>) -> Result<Answer, ListError> {
        let mut form = ListOptions {
            column: None,
            conditions: Vec::new(),
            ignored: Vec::new(),
            skip_invalid: false,
            consent: None,
            ..self.list_options()?
        };
        let survey = form.survey(self.operator, &file.bytes, &BTreeSet::new())?;

        let known = self.options_of(&form.batch);
        let has_times = known.as_ref().map(|known| !known.at_columns.is_empty());
        form.conditions = known.map(|known| known.conditions).unwrap_or_default();
        keep_what_fits(&mut form, &survey);
        if has_times != Some(false) {
            propose_times(&mut form, &survey);
        }
        form.conditions
            .extend(statuses::propose(&form, &survey, None));
        form.column = survey.phone_column;

        self.columns_form(&form, file, None, context! {})
    }

    /// A name for a new list. It gets a date if necessary, because a file that is exported each
    /// week may always have the same name.
    pub(super) fn unused_name(&self, file_name: &str) -> String {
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
}

/// Drops the choices about columns that the sheet lacks, and those that would send to a row which
/// speaks against it.
fn keep_what_fits(form: &mut ListOptions, survey: &Survey) {
    let columns = || survey.columns.iter();
    form.key_columns
        .retain(|name| columns().any(|column| column.name == *name));
    form.conditions
        .retain(|text| columns().any(|column| statuses::may_inherit(text, column)));
}

/// Proposes the sheet's appointments. The times of reminders mean nothing without them.
fn propose_times(form: &mut ListOptions, survey: &Survey) {
    let had_columns = !form.at_columns.is_empty();
    let columns = survey.time_columns.as_ref();
    form.at_columns = columns.unwrap_or(&survey.proposed_time_columns).clone();

    match (had_columns, form.at_columns.is_empty()) {
        (true, true) => (form.before, form.at) = (None, None),
        (false, false) => (form.before, form.at) = (Some("1d".into()), Some("10:00".into())),
        _ => {}
    }
}
