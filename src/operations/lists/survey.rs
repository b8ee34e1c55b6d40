//! What a file has, before anybody has said what its columns mean. The page offers it in lists, with proposals that a person confirms.

use std::collections::BTreeSet;
use std::sync::PoisonError;

use serde::Serialize;

use super::ListOptions;
use super::report::ValueCount;
use super::row_times::RowTimes;
use super::send::{UPLOAD, read_sheets};
use crate::base::text::remark::Remark;
use crate::ingest::list::mailing::Mailing;
use crate::ingest::list::statuses;
use crate::ingest::table::Row;
use crate::operations::Operator;

const FIRST_ROWS: usize = 5;
const ROWS_MAX: usize = 30;
pub(super) const COLUMNS_MAX: usize = 40;
const CELL_CHARS_MAX: usize = 60;

#[derive(Serialize)]
pub(crate) struct Survey {
    /// Those with phone numbers.
    pub(crate) sheets: Vec<String>,
    pub(crate) sheet: String,
    pub(crate) columns: Vec<Column>,
    pub(crate) total: usize,
    /// The first ones, and those that were asked for.
    pub(crate) rows: Vec<(u32, Vec<String>)>,
    /// The chosen one, or the only one that is certain.
    pub(crate) phone_column: Option<String>,
    /// The chosen ones, if the file has them all.
    pub(crate) time_columns: Option<Vec<String>>,
    /// A column of upcoming dates, and one of their times.
    pub(crate) proposed_time_columns: Vec<String>,
}

#[derive(Serialize)]
pub(crate) struct Column {
    /// What an option calls it.
    pub(crate) name: String,
    /// What a problem calls it.
    pub(crate) label: String,
    /// If it may be a status.
    pub(crate) values: Vec<ValueCount>,
    pub(crate) is_consent: bool,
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
        let (mailing, sheets, is_certain) = Mailing::to_survey(&all, &self.choices(), agent.region)?;
        let name = |column: u32| mailing.unique_name(column);
        let chosen = RowTimes::columns(self, &mailing).ok().filter(|columns| !columns.is_empty());
        let proposed = RowTimes::propose(&mailing, &agent.timezone);
        let used = Vec::from_iter(
            chosen.as_ref().unwrap_or(&proposed).iter().copied().chain([mailing.phone_column]),
        );
        let (mut values, consent) = (statuses::of(&mailing, &used, |_| true), mailing.consent_columns());
        let shown = Vec::from_iter(mailing.columns().take(COLUMNS_MAX));
        let cells = |row: Row<'_>| {
            let cell = |column: &u32| {
                row.text_in(*column).unwrap_or_default().chars().take(CELL_CHARS_MAX).collect()
            };
            (row.number, shown.iter().map(cell).collect())
        };
        let rows = mailing
            .rows()
            .enumerate()
            .filter(|(index, row)| *index < FIRST_ROWS || wanted_rows.contains(&row.number));
        let column = |index: &u32| Column {
            name: name(*index),
            label: mailing.describe(*index),
            values: values.remove(index).into_iter().flatten().map(ValueCount::from).collect(),
            is_consent: consent.contains(index),
        };
        Ok(Survey {
            sheet: mailing.sheet().name.clone(),
            columns: shown.iter().map(column).collect(),
            total: mailing.rows().count(),
            rows: rows.take(ROWS_MAX).map(|(_, row)| cells(row)).collect(),
            phone_column: is_certain.then(|| name(mailing.phone_column)),
            time_columns: chosen.map(|columns| columns.into_iter().map(name).collect()),
            proposed_time_columns: proposed.into_iter().map(name).collect(),
            sheets,
        })
    }
}
