//! Keeps a later upload from losing the list's condition, which would send to the rows that it has
//! left out. A job neither inherits a condition nor is refused, because its own file decides.

use super::ListOptions;
use crate::base::text::remark::{Remark, Remedy, remark};
use crate::model::mark::fold_name;
use crate::model::remark_code;
use crate::spreadsheet::list::filter::Condition;
use crate::spreadsheet::list::mailing::Mailing;
use crate::store::outbox::batches::Definition;

impl ListOptions {
    /// These options, without the ignored columns that the batch has a condition on. The file need
    /// not have those.
    pub(crate) fn without_dropped_columns(&self, batch: &Definition) -> Self {
        let mut options = self.clone();
        options.ignored.retain(|name| !has_condition(batch, name));
        options
    }

    /// Stops ignoring the columns that the text quotes, if that only drops the batch's condition.
    pub(crate) fn keep_quoted_columns(&mut self, batch: &Definition, variables: &[String]) {
        let is_quoted = |name: &str| {
            variables
                .iter()
                .any(|one| fold_name(one) == fold_name(name))
        };
        self.ignored
            .retain(|name| !(is_quoted(name) && has_condition(batch, name)));
    }

    /// Whether an update takes the batch's conditions: it has none itself, and the file has their
    /// columns, which are not ignored.
    pub(super) fn inherits_conditions(&self, batch: &Definition, mailing: &Mailing<'_>) -> bool {
        let has_column = |text: &String| {
            Condition::parse(text).is_ok_and(|one| {
                mailing.column(one.column).is_ok() && !self.ignores(one.column, mailing)
            })
        };

        self.update
            && !self.is_job
            && self.conditions.is_empty()
            && !self.has_picked_values
            && batch.own_conditions().iter().all(has_column)
    }

    /// Refuses an upload that says nothing about the column of a stored condition. `mailing` has
    /// the inherited conditions too.
    pub(crate) fn require_conditions(
        &self,
        batch: &Definition,
        mailing: &Mailing<'_>,
    ) -> Result<(), Remark> {
        if self.is_job || self.is_trial || mailing.rows().next().is_none() {
            return Ok(());
        }

        for text in &batch.written.conditions {
            let name = Condition::parse(text)?.column;
            if self.ignores(name, mailing) {
                continue;
            }

            let column = mailing.column(name).ok();
            if column.is_some_and(|column| self.has_picked_values || mailing.filter.tests(column)) {
                continue;
            }

            let mut remark = match column {
                None => remark!(
                    remark_code::LOSES_CONDITION,
                    "this list has a condition on the column {name}, which the file lacks. Add the column and its condition",
                    "이 명단은 {name} 열로 보낼 행을 골랐는데 파일에 그 열이 없습니다. 열과 조건을 다시 넣어 주세요"
                ),
                Some(_) => remark!(
                    remark_code::LOSES_CONDITION,
                    "this list has a condition on the column {name}, and this upload has none. Give the condition again",
                    "이 명단은 {name} 열로 보낼 행을 골랐는데 이번에는 조건이 없습니다. 조건을 다시 적어 주세요"
                ),
            };
            let (english, korean) = match column {
                _ if !self.advertising && !batch.is_advertising => (
                    ". To send to every row instead, ignore that column",
                    ". 모든 행에 보내려면 ‘무시할 열’에 그 제목을 적어 주세요",
                ),
                Some(column) if mailing.meaning(column, false).binds() => return Err(remark),
                _ => (
                    ". If everybody in this file is to get the advertisement, and has agreed to it, ignore that column",
                    ". 파일의 고객 모두가 광고 수신에 동의했고 모두에게 보내려면 ‘무시할 열’에 그 제목을 적어 주세요",
                ),
            };
            remark.text += english;
            remark.korean += korean;
            return Err(remark.offering(Remedy::IgnoreColumn));
        }
        Ok(())
    }

    fn ignores(&self, name: &str, mailing: &Mailing<'_>) -> bool {
        let column = mailing.column(name).ok();
        self.ignored.iter().any(|ignored| {
            fold_name(ignored) == fold_name(name)
                || column.is_some() && mailing.column(ignored).ok() == column
        })
    }
}

fn has_condition(batch: &Definition, column: &str) -> bool {
    let mut columns = batch.written.filtered.iter();
    columns.any(|name| fold_name(name) == fold_name(column))
}
