//! The four states that the witness and the finding give a server.
//!
//! They are two independent marks. Revoking the witness suspends sending. The *finding*
//! (`Record::ahead`) stops storing, and chooses the advice.
//!
//! `adopt` ends the suspension. The finding ends with a restore of its snapshot or a later one, with
//! another repository, or when the server takes its branch back.

use std::path::Path;

use super::{Ahead, Record};
use crate::store::inbox::{Revocation, Witness};

#[derive(PartialEq, Debug)]
pub(crate) enum Standing {
    /// Neither mark is set.
    Clear,
    /// The agent sends, and nothing is stored. A running clone may have caused the finding, or it has
    /// outlasted an `adopt`.
    Alerting(Ahead),
    /// With `continued_branch`, another server may be in use.
    Suspended(Ahead),
    /// The agent is suspended, and the cause has no finding. After [`Revocation::Behind`], the
    /// finding was not recorded, or has ended.
    Revoked(Revocation),
}

impl Standing {
    pub(crate) fn read(state_dir: &Path) -> Self {
        let finding = Record::read(state_dir).and_then(|record| record.ahead);
        match (Witness::revocation(state_dir), finding) {
            (None, None) => Self::Clear,
            (None, Some(found)) => Self::Alerting(found),
            (Some(_), Some(found)) => Self::Suspended(found),
            (Some(why), None) => Self::Revoked(why),
        }
    }

    /// Whether the agent sends nothing from its next turn until `adopt`.
    pub(crate) fn suspends(&self) -> bool {
        matches!(self, Self::Suspended(_) | Self::Revoked(_))
    }

    pub(crate) fn finding(self) -> Option<Ahead> {
        match self {
            Self::Alerting(found) | Self::Suspended(found) => Some(found),
            Self::Clear | Self::Revoked(_) => None,
        }
    }
}
