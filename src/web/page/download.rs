//! The current list as a CSV file.

use onceward_wire::Answer;

use super::hidden::conceal;
use super::{Language, Privacy, Visit};
use crate::lists::{BatchName, ShowBatch};
use crate::operations::{Filter, Refusal, Selection};
use crate::store::inbox::lists::sheet_rows::SheetRow;
use crate::web::downloads::MessageFile;

impl Visit<'_> {
    pub(super) fn download(&self, privacy: Privacy) -> Result<Answer, Refusal> {
        let selection = self.listed()?;
        let left_out = self.rows_without_message(&selection)?;
        let file = MessageFile {
            selection,
            reveal: privacy == Privacy::Revealed,
            language: self.language(),
        };
        file.answer_with(self.operator, &self.login.who, left_out, |row| {
            conceal(&self.operator.settings, &row.message.kind.clone(), row);
        })
    }

    /// Empty unless the selection is the whole of one list.
    fn rows_without_message(
        &self,
        selection: &Selection,
    ) -> Result<Vec<(SheetRow, String)>, Refusal> {
        let Some(batch) = self.field("batch") else {
            return Ok(Vec::new());
        };
        let whole = Filter {
            key: Some(BatchName::pattern(batch)?),
            ..Filter::default()
        };
        if selection.filter != whole || !selection.refinement.is_empty() {
            return Ok(Vec::new());
        }

        let show = ShowBatch {
            name: batch.to_owned(),
        };
        let rows = show.rows_without_message(self.operator)?.into_iter();
        Ok(rows.map(|(row, why)| (row, self.remark(&why))).collect())
    }

    pub(super) fn language(&self) -> Language {
        if self.words.ko {
            Language::Ko
        } else {
            Language::En
        }
    }
}
