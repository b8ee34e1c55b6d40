//! Operator queries and actions, as typed [`Request`]s. The hidden modules are the paths of release 0.1.0.

use std::path::Path;

pub use crate::operations::*;

#[doc(hidden)]
pub mod adopt {
    pub use crate::operations::sources::adopt::{Adopt, Adopted};
}

#[doc(hidden)]
pub mod alerts {
    pub use crate::operations::health::alerts::TryAlerts;
}

#[doc(hidden)]
pub mod backup {
    use super::{Path, Refusal};
    pub use crate::operations::maintenance::backup::backup;
    use crate::operations::maintenance::restore::run;

    /// Restores a backup. The existing databases are merged into it and set aside. The agent and all applications that use the
    /// outbox must be stopped. Nothing is sent until `adopt`.
    ///
    /// Returns the number of opt-outs that are newer than the backup, or `None` if the previous `outbox.db` is unreadable.
    pub fn restore(state_dir: &Path, folder: &Path) -> Result<Option<usize>, Refusal> {
        run(state_dir, folder).map(|restored| restored.has_all_opt_outs.then_some(restored.opt_outs))
    }
}

#[doc(hidden)]
pub mod change {
    pub use crate::model::reason::legacy::{FETCHED, NO_NOTE};
    pub use crate::operations::messages::batch::Changed;
    pub use crate::operations::messages::change::{Action, Change, can_go};
    pub use crate::operations::messages::queue::nothing_matches;
}

#[doc(hidden)]
pub mod changes {
    pub use crate::operations::messages::batch::{Changed, Changes, Unchanged};
}

#[doc(hidden)]
pub mod check {
    pub use crate::operations::health::check::Check;
    pub use crate::operations::verdicts::{Checked, Grade, Verdicts};
}

#[doc(hidden)]
pub mod count {
    pub use crate::operations::health::count::{Count, LastCount};
}

#[doc(hidden)]
pub mod enqueue {
    pub use crate::operations::messages::enqueue::{Enqueue, Enqueued, NewMessage, Put};
}

#[doc(hidden)]
pub mod flow {
    pub use crate::operations::destinations::flow::{Flow, Pause, Probe, Resume};
}

#[doc(hidden)]
pub mod init {
    use super::{Path, Refusal};
    pub use crate::operations::maintenance::init::{Made, cannot, make_folder};
    use crate::operations::maintenance::init::{Owner, init_for};

    /// Creates the missing state files. If run as root, it gives them to the service user and continues as that user.
    /// `secret` is a file beside the settings that only the agent may read.
    pub fn init(state_dir: &Path, secret: &Path) -> Result<Made, Refusal> {
        init_for(Owner::Service, state_dir, &[secret.to_owned()])
    }
}

#[doc(hidden)]
pub mod ledger {
    pub use crate::operations::health::ledger::{Books, Finding, Ledger};
}

#[doc(hidden)]
pub mod lines {
    pub use crate::operations::messages::lines::read;
}

#[doc(hidden)]
pub mod metrics {
    pub use crate::operations::health::metrics::Metrics;
}

#[doc(hidden)]
pub mod moment {
    pub use crate::operations::text::moment::{Towards, future, moment};
}

#[doc(hidden)]
pub mod named {
    pub use crate::operations::messages::named::{Found, MAY_MISS};
}

#[doc(hidden)]
pub mod obstacle {
    pub use crate::operations::destinations::obstacle::{Obstacles, PRACTICE};
}

#[doc(hidden)]
pub mod page {
    pub use crate::operations::access::page::{BROWSER_MS, Link, OpenPage, digest_of};
}

#[doc(hidden)]
pub mod purge {
    pub use crate::operations::maintenance::purge::{Purge, Purged};
}

#[doc(hidden)]
pub mod queue {
    pub use crate::operations::messages::queue::{Page, Queue, Summary};
}

#[doc(hidden)]
pub mod reports {}

#[doc(hidden)]
pub mod settle {
    pub use crate::operations::messages::settle::{Fate, Settle};
}

#[doc(hidden)]
pub mod sharing {
    pub use crate::operations::sources::sharing::Reassign;
}

#[doc(hidden)]
pub mod show {
    pub use crate::operations::messages::show::{Details, Show, Story};
    pub use crate::operations::messages::story::Choice;
}

#[doc(hidden)]
pub mod status {
    pub use crate::operations::destinations::status::{AGES_S, DestinationStatus};
    pub use crate::operations::health::status::{GetStatus, Overview};
    pub use crate::operations::sources::status::{SourceStatus, files};
}

#[doc(hidden)]
pub mod story {
    pub use crate::operations::messages::story::Telling;
}

#[doc(hidden)]
pub mod who {
    pub use crate::operations::access::who::{peer, this_user};
}

#[doc(hidden)]
pub mod words {
    use crate::model::reason::{ReasonCode, code};
    pub use crate::operations::text::words::{
        any_of, count, host, masked, outbox, reason, sentence, span, time,
    };

    /// Whether a message is held because another agent, or a copy of this one, may have sent it.
    pub fn may_be_sent(reason: Option<&str>) -> bool {
        matches!(code(reason), Some(ReasonCode::Adopted | ReasonCode::MayBeSent))
    }
}
