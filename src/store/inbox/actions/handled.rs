//! Records that a person has dealt with one problem of a message. The status does not change: the
//! view `troubled_message` reads the fact HANDLED, and stops listing the problem.

use rusqlite::Result;

use crate::model::problem::ProblemKind;
use crate::store::inbox::rules::handled::is_handled;
use crate::store::inbox::{By, Fact, Turn};

impl Turn<'_> {
    /// Marks a problem as handled. Returns false if it was handled already, or if it is a call that
    /// has been withdrawn.
    pub(crate) fn handle(&self, message_id: &str, problem: ProblemKind, by: &By) -> Result<bool> {
        let is_open = !is_handled(self, message_id, problem)?
            && (problem != ProblemKind::ToCall || Fact::ToCall.is_true_of(self, message_id)?);
        if is_open {
            self.audit(by, message_id, None, Some(problem.as_str()))?;
        }
        Ok(is_open)
    }

    /// Withdraws the request to call a customer. Also forgets that the call was made, so that the
    /// next change of the row asks for a new one.
    pub(in crate::store::inbox) fn withdraw_call(&self, message_id: &str) -> Result<()> {
        self.retract(Fact::ToCall, message_id)?;
        self.prepare_cached("DELETE FROM fact WHERE subject = ?1 AND kind = ?2 AND value = ?3")?
            .execute([
                message_id,
                Fact::Handled.as_str(),
                ProblemKind::ToCall.as_str(),
            ])
            .map(drop)
    }
}
