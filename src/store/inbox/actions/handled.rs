//! "Handled": a person has dealt with one problem of a message. It changes no status, and only the view `troubled_message` ends the problem.

use rusqlite::Result;

use crate::model::problem::ProblemKind;
use crate::store::inbox::{By, Fact, Turn};

impl Turn<'_> {
    /// Returns false if the problem was handled already, or if the call has been withdrawn.
    pub(crate) fn handle(&self, message_id: &str, problem: ProblemKind, by: &By) -> Result<bool> {
        let is_open = !Fact::Handled.values(self, message_id)?.iter().any(|done| done == problem.as_str())
            && (problem != ProblemKind::ToCall || Fact::ToCall.is_true_of(self, message_id)?);
        if is_open {
            self.audit(by, message_id, None, Some(problem.as_str()))?;
        }
        Ok(is_open)
    }

    /// Also forgets that the call was made, so that the next change of the row asks for a new one.
    pub(super) fn withdraw_call(&self, message_id: &str) -> Result<()> {
        self.retract(Fact::ToCall, message_id)?;
        self.prepare_cached("DELETE FROM fact WHERE subject = ?1 AND kind = ?2 AND value = ?3")?
            .execute([message_id, Fact::Handled.as_str(), ProblemKind::ToCall.as_str()])
            .map(drop)
    }
}
