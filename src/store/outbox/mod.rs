//! Where programs insert their messages. A relay works with any [`Outbox`]: it looks, exchanges and waits. `sqlite.rs` has
//! those that belong to one agent, `shared/` the interface to those that several agents share.

pub(crate) mod batches;
pub(crate) mod drift;
pub mod opt_outs;
#[cfg(feature = "postgres")]
pub mod postgres;
pub(crate) mod requests;
pub(crate) mod shared;
pub mod sqlite;
pub mod suppress;
pub mod waker;

use std::path::PathBuf;
use std::time::{Duration, Instant};

use crate::config::Route;
use crate::model::message::{Message, MessageId};
use crate::store::db::DbError;
use crate::store::inbox::{InitialStatus, Record, SourceKind, StatusChange};

/// What waits in an outbox.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Look {
    /// The number of the last change of status that was written there. Smaller than before: it is an old copy.
    pub last_change: i64,
    /// Rows that are not PUBLISHED yet; counted up to about a thousand. (In a shared outbox: those that this agent has claimed, and
    /// one if there are others.)
    pub waiting: u32,
    /// Only where several agents share the outbox.
    pub permission: Option<Permission>,
}

/// What an outbox that several agents share allows this one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Permission {
    /// Until then it may begin to send messages from there. None: it has to compare its own with the outbox first.
    pub until: Option<Instant>,
    /// So many agents share the outbox, and the vendors' rates.
    pub agents: u32,
    /// Why nobody may send anything from there now, until a person does something.
    pub held: Option<String>,
    /// Nobody may yet. That passes by itself.
    pub is_new: bool,
    /// What else people should know.
    pub notice: Option<String>,
}

/// What has come of comparing.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Compared {
    /// Rows of the inbox whose messages belong to another agent now.
    pub lost: Vec<i64>,
    /// Rows of the inbox whose messages another agent may have sent: nobody knows. A person decides.
    pub doubtful: Vec<i64>,
    /// All others may be sent. If not, other agents have still to put back what they know.
    pub may_send: bool,
}

/// What a relay would take.
#[derive(Clone, Default, Debug)]
pub struct Wanted<'a> {
    /// At most so many rows.
    pub most: u32,
    /// The rest is for shared outboxes: whatever this agent cannot send soon is left to the others.
    pub busy: &'a [String],
    /// By these, a row's kind tells its destination.
    pub routes: &'a [Route],
    /// Advertising may be sent now.
    pub advertising: bool,
}

/// A row that the agent has claimed.
#[derive(Clone, Debug)]
pub struct Row {
    /// Where it lies.
    pub place: Place,
    /// What it says; the destination may still be empty.
    pub message: Message,
    /// If set, the message begins in this state, whatever the rules say: a column cannot be read, or another agent may have sent
    /// it.
    pub initial: Option<InitialStatus>,
}

/// A row that the agent has on its disk.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Taken {
    /// Where it lies.
    pub place: Place,
    /// The message that it stands for. Not its own id if the agent knew the message already.
    pub message_id: MessageId,
}

/// Where a row lies.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Place {
    /// In `outbox`.
    Outbox(i64),
    /// In `outbox_conflict`: its key is known, with other content.
    Conflict(i64),
}

impl Place {
    /// The row's number there.
    pub fn id(self) -> i64 {
        match self {
            Self::Outbox(id) | Self::Conflict(id) => id,
        }
    }
}

/// An outbox. Whatever fails here fails for this outbox alone.
pub trait Outbox: Send {
    /// What there is to do. Writes nothing.
    fn look(&mut self) -> Result<Look, DbError>;
    /// In one transaction: marks `taken` rows as PUBLISHED, writes changes of status, and claims the new rows that are wanted.
    /// Claims are synced, and everything that was committed before with them. A row that was claimed and never marked comes
    /// again.
    fn exchange(
        &mut self,
        taken: &[Taken],
        changes: &[StatusChange],
        wanted: &Wanted<'_>,
    ) -> Result<Vec<Row>, DbError>;
    /// Only for a shared outbox: puts back what it has forgotten of this agent's messages. `told` is the last change among them.
    /// The `last` ones are all that could still be sent.
    ///
    /// `runs` are this agent's starts, the present one last. None if the outbox has seen another one last: then this is a copy.
    fn compare(
        &mut self,
        _runs: &[String],
        _mine: &[Record],
        _told: i64,
        _last: bool,
    ) -> Result<Option<Compared>, DbError> {
        Ok(Some(Compared::default()))
    }
    /// The maximum number of rows and of status changes in the next exchange, if this outbox needs short transactions now.
    fn batch_limit(&self) -> Option<u32> {
        None
    }
    /// Deletes some of the rows that ended before then. True if there may be more.
    fn delete_old(&mut self, before_ms: i64) -> Result<bool, DbError>;
    /// Like [`Self::delete_old`], but keeps the rows whose message id `is_retained`: a row's time may come from a wrong clock.
    fn delete_old_except(
        &mut self,
        before_ms: i64,
        _is_retained: &dyn Fn(&str) -> bool,
    ) -> Result<bool, DbError> {
        self.delete_old(before_ms)
    }
    /// Its requests to cancel and reschedule, if it supports them.
    #[doc(hidden)]
    fn requests(&mut self) -> Option<&mut dyn requests::RequestTable> {
        None
    }
    /// Its further operations, if several agents share it.
    #[doc(hidden)]
    fn shared(&mut self) -> Option<&mut dyn shared::SharedOutbox> {
        None
    }
    /// How its schema differs from the expected one. Cheap enough to call before every look.
    #[doc(hidden)]
    fn drift(&mut self) -> Result<drift::Drift, DbError> {
        Ok(drift::Drift::default())
    }
    /// The rows that have these keys now, to compare with the inbox after a repair.
    #[doc(hidden)]
    fn rows_with_keys(&mut self, _keys: &[&str]) -> Result<Vec<Row>, DbError> {
        Ok(Vec::new())
    }
    /// Records that this comparison is complete.
    #[doc(hidden)]
    fn acknowledge_repair(&mut self) -> Result<(), DbError> {
        Ok(())
    }
    /// Nothing to do for now: closes what should not stay open, and waits until a program commits, somebody wakes it, or the
    /// time is over.
    fn wait(&mut self, longest: Duration);
}

/// An outbox that the agent serves.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Source {
    /// `outbox`, or the name from `source add`. It is the namespace of the dedup_keys.
    pub name: String,
    /// The file.
    pub path: PathBuf,
}

impl Source {
    pub(crate) fn kind(&self) -> SourceKind {
        SourceKind::of(&self.path.to_string_lossy())
    }
}

/// The name of `outbox.db`.
pub const OWN: &str = "outbox";
