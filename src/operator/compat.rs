//! The module paths of release 0.1.0, for programs written against it. Code in this crate uses the current paths.
#![allow(missing_docs)]

#[doc(hidden)]
pub mod adopt {
    pub use crate::operator::sources::adopt::{Adopt, Adopted};
}

#[doc(hidden)]
pub mod alerts {
    pub use crate::operator::health::alerts::TryAlerts;
}

#[doc(hidden)]
pub mod backup {
    pub use crate::operator::maintenance::backup::backup;
    pub use crate::operator::maintenance::restore::restore;
}

#[doc(hidden)]
pub mod change {
    pub use crate::operator::messages::batch::Changed;
    pub use crate::operator::messages::change::{Action, Change, can_go};
    pub use crate::operator::messages::queue::nothing_matches;
    pub use crate::reason::legacy::{FETCHED, NO_NOTE};
}

#[doc(hidden)]
pub mod changes {
    pub use crate::operator::messages::batch::{Changed, Changes, Unchanged};
}

#[doc(hidden)]
pub mod check {
    pub use crate::operator::health::check::{Check, Checked, Grade, Verdicts};
}

#[doc(hidden)]
pub mod count {
    pub use crate::operator::health::count::{Count, LastCount};
}

#[doc(hidden)]
pub mod enqueue {
    pub use crate::operator::messages::enqueue::{Enqueue, Enqueued, NewMessage, Put};
}

#[doc(hidden)]
pub mod flow {
    pub use crate::operator::destinations::flow::{Flow, Pause, Probe, Resume};
}

#[doc(hidden)]
pub mod init {
    pub use crate::operator::maintenance::init::{Made, cannot, init, make_folder};
}

#[doc(hidden)]
pub mod ledger {
    pub use crate::operator::health::ledger::{Books, Finding, Ledger};
}

#[doc(hidden)]
pub mod lines {
    pub use crate::operator::messages::lines::read;
}

#[doc(hidden)]
pub mod metrics {
    pub use crate::operator::health::metrics::Metrics;
}

#[doc(hidden)]
pub mod moment {
    pub use crate::operator::text::moment::{Towards, future, moment};
}

#[doc(hidden)]
pub mod named {
    pub use crate::operator::messages::named::{Found, MAY_MISS};
}

#[doc(hidden)]
pub mod obstacle {
    pub use crate::operator::destinations::obstacle::{Obstacles, PRACTICE};
}

#[doc(hidden)]
pub mod page {
    pub use crate::operator::access::page::{BROWSER_MS, Link, OpenPage, digest_of};
}

#[doc(hidden)]
pub mod purge {
    pub use crate::operator::maintenance::purge::{Purge, Purged};
}

#[doc(hidden)]
pub mod queue {
    pub use crate::operator::messages::queue::{Page, Queue, Summary};
}

#[doc(hidden)]
pub mod reports {}

#[doc(hidden)]
pub mod settle {
    pub use crate::operator::messages::settle::{Fate, Settle};
}

#[doc(hidden)]
pub mod sharing {
    pub use crate::operator::sources::sharing::Reassign;
}

#[doc(hidden)]
pub mod show {
    pub use crate::operator::messages::show::{Details, Show, Story};
    pub use crate::operator::messages::story::Choice;
}

#[doc(hidden)]
pub mod status {
    pub use crate::operator::destinations::status::{AGES_S, DestinationStatus};
    pub use crate::operator::health::status::{GetStatus, Overview};
    pub use crate::operator::sources::status::{SourceStatus, files};
}

#[doc(hidden)]
pub mod story {
    pub use crate::operator::messages::story::Telling;
}

#[doc(hidden)]
pub mod who {
    pub use crate::operator::access::who::{peer, this_user};
}

#[doc(hidden)]
pub mod words {
    pub use crate::operator::text::words::{
        any_of, count, host, masked, may_be_sent, outbox, reason, sentence, span, time,
    };
}
