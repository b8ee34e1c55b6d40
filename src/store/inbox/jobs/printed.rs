//! Records which held corrections a job still prints. `rules/printed.rs` reads that.

use rusqlite::Result;

use crate::store::inbox::rules::printed::Update;
use crate::store::inbox::{Fact, Turn};

impl Turn<'_> {
    /// Applies an update. A run that a later one has overtaken does not know what is current, so it
    /// only records what it has printed.
    pub(crate) fn note_printed(&self, job: &str, update: &Update, is_latest: bool) -> Result<()> {
        match update {
            Update::Printed { message_id } => {
                if is_latest {
                    self.retract(Fact::TakenBack, message_id)?;
                }
                self.establish(Fact::Printed, message_id, job)
            }
            Update::TakenBack { message_id } if is_latest => {
                self.establish(Fact::TakenBack, message_id, "")
            }
            Update::TakenBack { .. } => Ok(()),
        }
    }
}
