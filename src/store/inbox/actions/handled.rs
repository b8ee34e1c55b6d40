//! Records that a person has dealt with one problem of a message. The status does not change: the
//! view `troubled_message` reads the fact HANDLED, and stops listing the problem.

use rusqlite::{Connection, Result};

use crate::model::lifecycle::Status;
use crate::model::problem::ProblemKind;
use crate::model::reports::Delivery;
use crate::store::inbox::{By, Fact, Turn};

fn is_handled(inbox: &Connection, message_id: &str, problem: ProblemKind) -> Result<bool> {
    Ok(Fact::Handled
        .values(inbox, message_id)?
        .iter()
        .any(|handled| handled == problem.as_str()))
}

/// Whether somebody has dealt with the result that the message now has, and so may have told the
/// customer.
pub(crate) fn is_result_handled(
    inbox: &Connection,
    message_id: &str,
    status: Status,
    delivery: Option<Delivery>,
) -> Result<bool> {
    let problem = match (status, delivery) {
        (Status::Failed, _) => ProblemKind::Rejected,
        (Status::Expired, _) => ProblemKind::Expired,
        (Status::Sent, Some(Delivery::Undelivered)) => ProblemKind::Undelivered,
        // See `src/store/inbox/results/lost_fallback.rs`.
        (Status::Sent, None) if is_handled(inbox, message_id, ProblemKind::Undelivered)? => {
            return Ok(true);
        }
        (Status::Sent, None) => ProblemKind::NoResult,
        _ => return Ok(false),
    };

    is_handled(inbox, message_id, problem)
}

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
