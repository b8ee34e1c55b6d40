//! The current list as a CSV file.

use onceward_wire::Answer;

use super::{Language, Visit};
use crate::operations::Refusal;
use crate::web::downloads::MessageFile;

impl Visit<'_> {
    pub(super) fn download(&self, reveal: bool) -> Result<Answer, Refusal> {
        MessageFile {
            filter: self.filter(),
            reveal,
            language: self.language(),
        }
        .answer(self.operator, &self.login.who)
    }

    pub(super) fn language(&self) -> Language {
        if self.words.ko {
            Language::Ko
        } else {
            Language::En
        }
    }
}
