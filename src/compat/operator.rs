//! Operator queries and actions, as typed [`Request`]s. The hidden modules are the paths of release
//! 0.1.0.

use std::path::Path;

pub use crate::operations::*;
pub use crate::recovery::adopt::{Adopt, Adopted};
pub use crate::web::ask::REQUESTS;

/// Declares modules that only re-export items of `operations`.
macro_rules! aliases {
    ($($module:ident: $($path:tt)::+;)*) => {$(
        #[doc(hidden)]
        pub mod $module {
            pub use crate::operations::$($path)::+;
        }
    )*};
}

aliases! {
    alerts: health::alerts::TryAlerts;
    changes: messages::batch::{Changed, Changes, Unchanged};
    count: health::count::{Count, LastCount};
    enqueue: messages::enqueue::{Enqueue, Enqueued, NewMessage, Put};
    flow: destinations::flow::{Flow, Pause, Probe, Resume};
    ledger: health::ledger::{Books, Finding, Ledger};
    lines: messages::lines::read;
    metrics: health::metrics::Metrics;
    moment: text::moment::{Towards, future, moment};
    named: messages::named::{Found, MAY_MISS};
    obstacle: destinations::obstacle::{Obstacles, PRACTICE};
    page: access::page::{BROWSER_MS, Link, OpenPage, digest_of};
    purge: maintenance::purge::{Purge, Purged};
    queue: messages::queue::{Page, Queue, Summary};
    settle: messages::settle::{Fate, Settle};
    sharing: sources::sharing::Reassign;
    story: messages::story::Telling;
    who: access::who::{peer, this_user};
}

#[doc(hidden)]
pub mod adopt {
    pub use crate::recovery::adopt::{Adopt, Adopted};
}

#[doc(hidden)]
pub mod backup {
    use super::{Path, Refusal};
    pub use crate::recovery::backup::backup;
    use crate::recovery::restore::run;

    /// Restores a backup. The existing databases are merged into it and set aside. The agent and
    /// all applications that use the outbox must be stopped. Nothing is sent until `adopt`.
    ///
    /// Returns the number of opt-outs that are newer than the backup, or `None` if the previous
    /// `outbox.db` is unreadable.
    pub fn restore(state_dir: &Path, folder: &Path) -> Result<Option<usize>, Refusal> {
        let restored = run(state_dir, folder)?;
        Ok(restored.has_all_opt_outs.then_some(restored.opt_outs))
    }
}

#[doc(hidden)]
pub mod change {
    pub use crate::model::reason::legacy::{FETCHED, NO_NOTE};
    pub use crate::operations::messages::batch::Changed;
    pub use crate::operations::messages::change::{Action, Change};
    pub use crate::operations::messages::queue::nothing_matches;
    pub use crate::operations::messages::sendable::can_go;
}

#[doc(hidden)]
pub mod init {
    use super::{Path, Refusal};
    pub use crate::operations::maintenance::init::{Made, cannot, make_folder};
    use crate::operations::maintenance::init::{Owner, init_for};

    /// Creates the missing state files. If run as root, it gives them to the service user and
    /// continues as that user. `secret` is a file beside the settings that only the agent may read.
    pub fn init(state_dir: &Path, secret: &Path) -> Result<Made, Refusal> {
        init_for(Owner::Service, state_dir, &[secret.to_owned()])
    }
}

#[doc(hidden)]
pub mod words {
    use crate::model::reason::{ReasonCode, code};
    pub use crate::operations::text::words::{
        any_of, count, host, masked, outbox, reason, sentence, span, time,
    };

    /// Whether a message is held because another agent, or a copy of this one, may have sent it.
    pub fn may_be_sent(reason: Option<&str>) -> bool {
        matches!(
            code(reason),
            Some(ReasonCode::Adopted | ReasonCode::MayBeSent)
        )
    }
}

#[doc(hidden)]
pub mod check {
    pub use crate::operations::{
        health::check::Check,
        verdicts::{Checked, Grade, Verdicts},
    };
}

#[doc(hidden)]
pub mod reports {}

#[doc(hidden)]
pub mod show {
    pub use crate::operations::{
        messages::show::{Details, Show, Story},
        messages::story::Choice,
    };
}

#[doc(hidden)]
pub mod status {
    pub use crate::operations::{
        destinations::status::{AGES_S, DestinationStatus},
        health::status::{GetStatus, Overview},
        sources::status::{SourceStatus, files},
    };
}
