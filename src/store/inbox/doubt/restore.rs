//! Holds the messages that may have been sent in a history that a restore has lost.

use rusqlite::Result;

use crate::model::reason::{Holds, ReasonCode};
use crate::model::revision::Edit;
use crate::store::inbox::identity::missing::MissingPeriod;
use crate::store::inbox::record::doubt::Cause;
use crate::store::inbox::{Turn, needs_adopt};

/// The reason of the hold that `adopt` puts on a message in doubt.
pub(crate) const MAY_BE_SENT: &str =
    "ADOPTED: another agent, or this one before a restore, may have sent it";

impl Turn<'_> {
    /// Adds the restore's hold to a waiting message. With `adds_doubt`, also puts the message in
    /// doubt.
    pub(crate) fn hold_for_restore(&self, id: i64, adds_doubt: bool) -> rusqlite::Result<()> {
        let reason = if adds_doubt || self.doubt(id)?.is_some() {
            MAY_BE_SENT
        } else {
            NOT_SENT
        };

        self.add_holds(id, &Holds::parse(Some(reason)))?;
        if adds_doubt {
            self.add_doubt(id, Cause::Restore)?;
        }
        Ok(())
    }

    /// Holds a new, moved or returning row of a list in doubt, if a period is missing. Returns
    /// whether one is.
    pub(in crate::store::inbox) fn hold_if_period_is_missing(&self, id: i64) -> Result<bool> {
        if MissingPeriod::read(self)?.is_none() || needs_adopt(self)?.is_some() {
            return Ok(false);
        }

        let reason = ReasonCode::Adopted
            .with("its row may have been uploaded and sent during the period lost in a restore");
        self.add_holds(id, &Holds::parse(Some(&reason)))?;
        self.add_doubt(id, Cause::Unrecorded)?;
        // A new revision makes any change of this row in the lost history count as a fork.
        self.revise(id, Edit::Holds)?;
        Ok(true)
    }
}

/// The reason of the hold that `adopt` puts on a message that is known not to have been sent.
pub(crate) const NOT_SENT: &str =
    "ADOPTED: it was waiting when the databases were restored, and has not been sent";
