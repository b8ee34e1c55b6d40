//! Ends the versions that a correction replaces. `rules/versions.rs` says when it may.

use rusqlite::Result;

use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::model::problem::ProblemKind;
use crate::model::reason::ReasonCode;
use crate::store::inbox::rules::versions::{OtherVersions, REPLACED_BY};
use crate::store::inbox::{By, Did, Fact, Turn};

impl Turn<'_> {
    /// Cancels the waiting versions, and ends the problems of the failed ones. They must have been
    /// read in this turn, and have no [`Obstacle`].
    pub(crate) fn retire_versions(
        &self,
        others: &OtherVersions,
        replacement: &MessageId,
        by: &By,
    ) -> Result<()> {
        let reason = ReasonCode::Cancel.with(format_args!("{REPLACED_BY} {replacement}"));
        let note = by
            .note
            .clone()
            .unwrap_or_else(|| format!("{REPLACED_BY} {replacement}"));
        let by = By {
            note: Some(note),
            ..by.clone()
        };

        for (record, _) in &others.all {
            let message_id = record.message.message_id.as_str();
            self.establish(Fact::ReplacedBy, message_id, replacement.as_str())?;

            let problem = match record.status {
                Status::Failed => ProblemKind::Rejected,
                Status::Sent => ProblemKind::Undelivered,
                Status::Expired => ProblemKind::Expired,
                status if status.is_waiting() => {
                    self.cancel(record, Some(&reason), &by.doing(Did::Cancel))?;
                    continue;
                }
                _ => continue,
            };
            self.handle(message_id, problem, &by.doing(Did::Handled))?;

            // Prevent a resend, which would duplicate the replacement, perhaps at a wrong number.
            if problem != ProblemKind::Expired {
                self.cancel(record, None, &by)?;
            }
        }
        Ok(())
    }
}
