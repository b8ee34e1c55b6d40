//! Whether a person has dealt with a problem of a message.

use rusqlite::{Connection, Result};

use crate::model::lifecycle::Status;
use crate::model::problem::ProblemKind;
use crate::model::reports::Delivery;
use crate::store::inbox::Fact;

pub(in crate::store::inbox) fn is_handled(
    inbox: &Connection,
    message_id: &str,
    problem: ProblemKind,
) -> Result<bool> {
    Fact::Handled.has_value(inbox, message_id, problem.as_str())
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
        // See `src/store/inbox/rules/lost_fallback.rs`.
        (Status::Sent, None) if is_handled(inbox, message_id, ProblemKind::Undelivered)? => {
            return Ok(true);
        }
        (Status::Sent, None) => ProblemKind::NoResult,
        _ => return Ok(false),
    };

    is_handled(inbox, message_id, problem)
}
