//! Describes a file before anybody has said what its columns mean. The page offers the sheets and
//! columns as choices, with proposals that a person confirms.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::PoisonError;

use serde::Serialize;

use super::upload::read_sheets;
use crate::base::clock;
use crate::base::text::remark::Remark;
use crate::lists::options::ListOptions;
use crate::lists::options::error::ListError;
use crate::lists::options::key::RowKey;
use crate::lists::report::ValueCount;
use crate::lists::row::row_times::{COLUMNS_MAX, RowTimes};
use crate::lists::stored::identity;
use crate::operations::upload_lock::UPLOAD;
use crate::operations::{Operator, Refusal};
use crate::spreadsheet::list::mailing::Mailing;
use crate::spreadsheet::list::statuses;
use crate::spreadsheet::meaning::cell::{is_booked, is_refusal, refuses_in_words};
use crate::spreadsheet::meaning::heading::is_no_appointment;
use crate::spreadsheet::meaning::{Meaning, Topic, fold};
use crate::spreadsheet::table::Row;
use crate::store::inbox::lists::sheet_rows;
use crate::store::outbox::OWN;
use crate::store::outbox::batches::Definition;

const FIRST_ROWS: usize = 5;
const SAMPLE_ROWS: usize = 200;
const ROWS_MAX: usize = 30;
const CELL_CHARS_MAX: usize = 60;
const ADVERTISEMENTS_MAX: usize = 100;

#[derive(Serialize)]
pub(crate) struct Survey {
    /// The names of the sheets that have phone numbers.
    pub(crate) sheets: Vec<String>,
    pub(crate) sheet: String,
    pub(crate) columns: Vec<Column>,
    pub(crate) total: usize,
    /// The first rows and those that were asked for, each with its row number.
    pub(crate) rows: Vec<(u32, Vec<String>)>,
    /// The chosen phone column, or the only one that is certain.
    pub(crate) phone_column: Option<String>,
    /// The chosen time columns, if the file has them all.
    pub(crate) time_columns: Option<Vec<String>>,
    /// A column of upcoming dates, and one of their times.
    pub(crate) proposed_time_columns: Vec<String>,
    /// The chosen column of the consent to advertising, or else one whose heading says that it is.
    pub(crate) consent_column: Option<String>,
}

#[derive(Serialize)]
pub(crate) struct Column {
    /// Its name in an option.
    pub(crate) name: String,
    /// Its name in a problem.
    pub(crate) label: String,
    /// Its values, if it may be a status.
    pub(crate) values: Vec<ValueCount>,
    /// Those of them that speak against a message, such as `unsubscribed` or `Cancelled`.
    #[serde(skip)]
    objections: Vec<String>,
    pub(crate) is_consent: bool,
    /// Its heading does not say what yes and no mean.
    pub(crate) is_unclear: bool,
    /// Only for consent: how many rows have something in it, and how many have nothing.
    pub(crate) filled: u32,
    pub(crate) empty: u32,
    #[serde(skip)]
    pub(crate) topic: Topic,
    /// The value to propose, from the upcoming rows: a word for "booked", or else the most frequent
    /// value that is neither a word for "cancelled" nor a refusal. In a tie, the first one.
    pub(crate) usual_value: Option<String>,
}

impl Column {
    pub(crate) fn objects(&self, value: &str) -> bool {
        self.objections.iter().any(|one| fold(one) == fold(value))
    }
}

impl ListOptions {
    pub(crate) fn survey(
        &self,
        operator: &Operator,
        file: &[u8],
        wanted_rows: &BTreeSet<u32>,
    ) -> Result<Survey, Remark> {
        let _only_upload = UPLOAD.lock().unwrap_or_else(PoisonError::into_inner);

        let agent = &operator.settings.agent;
        let all = read_sheets(file, agent.region)?;
        let (mut mailing, sheets, is_certain) =
            Mailing::to_survey(&all, &self.choices(), agent.region)?;
        mailing.is_advertising = self.advertising;
        let name = |column: u32| mailing.unique_name(column);

        let chosen = RowTimes::columns(self, &mailing)
            .ok()
            .filter(|columns| !columns.is_empty());
        let mut proposed = RowTimes::propose(&mailing, agent);
        if (proposed.first()).is_some_and(|day| is_no_appointment(&mailing.name_of(*day))) {
            proposed.clear();
        }
        let time_columns = chosen.as_ref().unwrap_or(&proposed);

        let used = Vec::from_iter(time_columns.iter().copied().chain([mailing.phone_column]));
        let mut values = statuses::of(&mailing, &used, |row| {
            row.cell_in(mailing.phone_column).is_some()
        });
        let undecided = mailing.undecided_columns(false);

        let times = (!time_columns.is_empty()).then(|| {
            RowTimes::of_appointments(time_columns, mailing.rows(), self.date_order, agent)
        });
        let is_upcoming = |row: &Row<'_>| times.as_ref().is_none_or(|times| times.is_upcoming(row));
        let upcoming = mailing.rows_with_phone().filter(is_upcoming);
        let upcoming = Vec::from_iter(upcoming.take(SAMPLE_ROWS));

        let shown = Vec::from_iter(mailing.columns().take(COLUMNS_MAX));
        let cells = |row: Row<'_>| {
            let cell = |column: &u32| {
                row.text_in(*column)
                    .unwrap_or_default()
                    .chars()
                    .take(CELL_CHARS_MAX)
                    .collect()
            };
            (row.number, shown.iter().map(cell).collect())
        };
        let rows = mailing
            .rows()
            .enumerate()
            .filter(|(index, row)| *index < FIRST_ROWS || wanted_rows.contains(&row.number));
        let column = |index: &u32| {
            let values = values.remove(index).unwrap_or_default();
            let meaning = mailing.meaning(*index, false);
            let texts = || values.iter().map(|(value, _)| value);
            // A proposed tick would be the answer that advertising needs from a person.
            let is_status = mailing.topic(*index) == Topic::Status;
            let objects = |value: &&String| {
                meaning.objection(value).is_some() || is_status && refuses_in_words(value)
            };
            let objections = Vec::from_iter(texts().filter(objects).cloned());

            // A vague heading, such as `Newsletter`, is about consent once a row answers under it.
            let has_answers = is_status || texts().any(|value| meaning.is_yes_or_no(value));
            let is_consent = undecided.contains(index)
                || meaning.plainly_asks() && has_answers
                || meaning.asks && objections.iter().any(|value| !meaning.is_void(value));
            let (mut filled, mut empty) = (0, 0);
            if is_consent {
                for row in mailing.rows_with_phone() {
                    match row.text_in(*index) {
                        Some(_) => filled += 1,
                        None => empty += 1,
                    }
                }
            }

            Column {
                name: name(*index),
                label: mailing.describe(*index),
                values: values.into_iter().map(ValueCount::from).collect(),
                objections,
                is_consent,
                is_unclear: !meaning.is_known,
                filled,
                empty,
                topic: if meaning.is_irrelevant {
                    Topic::Detail
                } else {
                    mailing.topic(*index)
                },
                usual_value: usual_value(&meaning, &upcoming, *index),
            }
        };

        let columns = Vec::from_iter(shown.iter().map(column));

        // A column of answers comes before one of dates.
        let recognised = shown.iter().zip(&columns).filter_map(|(index, column)| {
            let meaning = mailing.meaning(*index, false);
            let is_plain = column.is_consent && meaning.binds() && meaning.is_about_advertising;
            is_plain.then_some((column.values.is_empty(), *index))
        });
        let stated = self
            .consent
            .as_ref()
            .and_then(|name| mailing.column(name).ok());
        let consent_column = stated.or(recognised.min().map(|(_, index)| index));

        Ok(Survey {
            sheet: mailing.sheet().name.clone(),
            columns,
            consent_column: consent_column.map(name),
            total: mailing.all_rows().count(),
            rows: rows.take(ROWS_MAX).map(|(_, row)| cells(row)).collect(),
            phone_column: is_certain.then(|| name(mailing.phone_column)),
            time_columns: chosen.map(|columns| columns.into_iter().map(name).collect()),
            proposed_time_columns: proposed.into_iter().map(name).collect(),
            sheets,
        })
    }
}

fn usual_value(meaning: &Meaning<'_>, rows: &[Row<'_>], column: u32) -> Option<String> {
    let mut counts = BTreeMap::new();
    for row in rows {
        let value = row.text_in(column).unwrap_or_default();
        let (count, _) = counts.entry(value).or_insert((0, Reverse(row.number)));
        *count += 1;
    }

    counts
        .into_iter()
        .filter(|(value, _)| !meaning.is_void(value) && !is_refusal(value))
        .max_by_key(|(value, rank)| (is_booked(value), *rank))
        .map(|(value, _)| value.to_owned())
}

impl Survey {
    /// The names and texts of the latest lists of advertising.
    pub(crate) fn advertisements(operator: &Operator) -> Result<Vec<(String, String)>, Refusal> {
        let mut batches = identity::local_definitions(operator)?;
        batches.retain(|batch| batch.is_advertising);
        batches.sort_by_key(|batch| Reverse(batch.created_at_ms));
        batches.dedup_by(|one, other| one.name == other.name);

        let with_text = batches
            .into_iter()
            .filter_map(|batch| Some((batch.name, batch.written.text?)));
        Ok(with_text.take(ADVERTISEMENTS_MAX).collect())
    }

    /// Whether earlier lists have had the form's template or text, and only as a notice.
    pub(crate) fn was_notice(operator: &Operator, form: &ListOptions) -> Result<bool, Refusal> {
        let has_same_text =
            |batch: &Definition| match (&form.template, &form.text, &batch.written.text) {
                (Some(_), ..) => batch.template == form.template,
                (None, Some(own), Some(theirs)) => {
                    own.split_whitespace().eq(theirs.split_whitespace())
                }
                _ => false,
            };
        let mut batches = identity::local_definitions(operator)?;
        batches.retain(has_same_text);
        Ok(!batches.is_empty() && batches.iter().all(|batch| !batch.is_advertising))
    }

    /// The current list that has most of the file's appointments, by number and time, if it has
    /// over half. In a tie, the newest.
    pub(crate) fn matching_list(
        operator: &Operator,
        file: &[u8],
    ) -> Result<Option<String>, ListError> {
        let _only_upload = UPLOAD.lock().unwrap_or_else(PoisonError::into_inner);
        let agent = &operator.settings.agent;
        let sheets = read_sheets(file, agent.region)?;
        let today = clock::local(clock::wall_ms(), &agent.timezone).date();

        let mut best = None;
        for batch in identity::latest_definitions(operator)? {
            if batch.source != OWN {
                continue;
            }

            let mut slots = BTreeSet::new();
            sheet_rows::visit(&*operator.read()?, &batch.key(), |key, row, _| {
                slots.extend(RowKey::parse(sheet_rows::number_of(key)).zip(row.appointment()));
            })?;
            if slots.iter().all(|(_, at)| at.date() < today) {
                continue;
            }

            let options = ListOptions::of_batch(batch.clone());
            let (mailing, ..) = Mailing::to_survey(&sheets, &options.choices(), agent.region)?;
            let columns = RowTimes::columns(&options, &mailing)
                .unwrap_or_else(|_| RowTimes::propose(&mailing, agent));
            if columns.is_empty() {
                continue;
            }
            let times =
                RowTimes::of_appointments(&columns, mailing.rows(), options.date_order, agent);

            // A past row that the list has never had says nothing.
            let secret = batch.digest_key();
            let mut matching = 0;
            let mut others = 0;
            for row in mailing.rows_with_phone() {
                let Some((number, at)) = mailing
                    .number(&row, agent.region)
                    .ok()
                    .zip(times.appointment(&row))
                else {
                    continue;
                };
                if slots.contains(&(RowKey::new(&secret, number.e164(), &[]), at)) {
                    matching += 1;
                } else if at.date() >= today {
                    others += 1;
                }
            }

            if matching > others {
                best = best.max(Some((matching, batch.created_at_ms, batch.name)));
            }
        }
        Ok(best.map(|(.., name)| name))
    }
}
