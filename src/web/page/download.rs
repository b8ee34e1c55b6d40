//! The current list as a CSV file.

use onceward_wire::Answer;

use super::hidden::conceal;
use super::{Privacy, Visit};
use crate::operations::Refusal;
use crate::web::downloads::MessageFile;

impl Visit<'_> {
    pub(super) fn download(&self, privacy: Privacy) -> Result<Answer, Refusal> {
        let selection = self.listed()?;
        let mut left_out = self.rows_without_message(&selection)?;
        for (row, _) in &mut left_out {
            self.mask_all([&mut row.key_cell, &mut row.name], "");
        }

        let file = MessageFile {
            selection,
            reveal: privacy == Privacy::Revealed,
            language: self.words.language(),
        };
        let reader = self.operator.read()?;
        file.answer_with(self.operator, &self.login.who, left_out, |row| {
            conceal(&self.operator.settings, &row.message.kind.clone(), row);
            self.mask_summary(Some(&reader), &mut row.message);
        })
    }
}
