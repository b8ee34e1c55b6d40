//! The way to the dispatcher: what can be sent to it, and how to have something written.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use crossbeam_channel::Sender;
#[cfg(debug_assertions)]
use crossbeam_channel::TryRecvError;

use super::failover::FailoverDemand;
use super::feed_signal::FeedSignal;
use super::opt_outs::OptOutSync;
use super::pause_gate::PauseReads;
use super::request_gate::RequestGate;
use crate::adapters::NoReports;
use crate::base::health::Health;
use crate::model::message::{Finished, MessageId, Outcome};
use crate::model::reports::LookedUp;
use crate::store::db;
use crate::store::inbox::Turn;

/// What reaches the dispatcher.
pub enum Event {
    /// What came of a message.
    Finished(FinishedRequest),
    /// What came of a probe or a login.
    Probed {
        /// Index of the destination.
        destination: usize,
        /// Nothing, or why not.
        outcome: Result<(), Outcome>,
    },
    /// Reports were fetched and stored, and there may be more; or why not.
    Fetched {
        /// Index of the destination.
        destination: usize,
        /// Whether there may be more.
        outcome: Result<bool, NoReports>,
    },
    /// What the vendor says became of an ERROR.
    LookedUp {
        /// Index of the destination.
        destination: usize,
        /// Its row.
        id: i64,
        /// Its id at the vendor.
        message_id: MessageId,
        /// None if the answer was not clear.
        answer: Option<LookedUp>,
    },
    /// Something to be written, by somebody who waits for it.
    Write(Box<dyn Write>),
    /// What an outbox that several agents share allows this one.
    Permission(SourcePermission),
    /// A person wants closed destinations to be tried now: this one, or all.
    TryNow(Option<String>),
    /// Begin nothing more; workers end after their job.
    Stop,
    /// End after this turn.
    End,
}

/// What an outbox that several agents share allows this one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SourcePermission {
    /// Its name.
    pub source: String,
    /// Until then this agent may begin to send messages from there.
    pub until: Instant,
    /// So many agents share it, and the vendors' rates.
    pub agents: u32,
}

/// What came of one message.
pub struct FinishedRequest {
    pub(super) destination: usize,
    pub(super) id: i64,
    pub(super) kind: String,
    pub(super) began: Instant,
    pub(super) attempt: u32,
    pub(super) finished: Finished,
}

/// A piece of writing, part of a turn.
pub trait Write: Send {
    /// Writes. An error here means that the whole turn has failed.
    fn apply(&mut self, turn: &Turn<'_>) -> rusqlite::Result<()>;
    /// It is on disk; or it is not, for this reason.
    fn answer(self: Box<Self>, failed: Option<&str>);
}

/// Why something was not written.
#[derive(Debug, thiserror::Error)]
pub enum WriteError {
    /// Not now: the database is locked, the disk is full, the agent stops. Try again later.
    #[error("{0}")]
    NotNow(String),
    /// The database refused it.
    #[error("{0}")]
    Refused(#[from] rusqlite::Error),
}

/// For every part that has something to tell the dispatcher.
#[derive(Clone)]
pub struct ToDispatcher {
    pub(super) events: Sender<Event>,
    pub(crate) health: Health,
    pub(crate) failover_demand: FailoverDemand,
    pub(crate) feed: Arc<FeedSignal>,
    pub(crate) opt_outs: Arc<OptOutSync>,
    pub(crate) pause_reads: PauseReads,
    pub(crate) requests: RequestGate,
    trouble: Arc<Mutex<Option<String>>>,
}

impl ToDispatcher {
    pub(super) fn new(events: Sender<Event>, opt_outs: OptOutSync) -> Self {
        Self {
            events,
            opt_outs: Arc::new(opt_outs),
            health: Health::default(),
            failover_demand: FailoverDemand::default(),
            pause_reads: PauseReads::default(),
            requests: RequestGate::default(),
            feed: Arc::default(),
            trouble: Arc::default(),
        }
    }

    /// Why `inbox.db` cannot be written now.
    pub fn trouble(&self) -> Option<String> {
        self.trouble.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub(super) fn set_trouble(&self, why: Option<String>) {
        *self.trouble.lock().unwrap_or_else(PoisonError::into_inner) = why;
    }

    /// Has something written in the next turn, and waits until it is on disk. `work` may run more than once; its own
    /// errors undo it alone.
    pub fn write<T: Send + 'static>(
        &self,
        work: impl FnMut(&Turn<'_>) -> rusqlite::Result<T> + Send + 'static,
    ) -> Result<T, WriteError> {
        let (reply, answer) = crossbeam_channel::bounded(1);
        self.send(Event::Write(Box::new(Work { work, done: None, reply })));
        #[cfg(debug_assertions)]
        while crate::base::clock::simulated::wait() {
            match answer.try_recv() {
                Ok(answer) => return answer,
                Err(TryRecvError::Empty) => {}
                Err(TryRecvError::Disconnected) => break,
            }
        }
        answer.recv().unwrap_or_else(|_| Err(WriteError::NotNow("the agent is stopping".into())))
    }

    /// Tells something. After the end nobody listens.
    pub fn send(&self, event: Event) {
        let _ = self.events.send(event);
    }
}

struct Work<F, T> {
    work: F,
    done: Option<rusqlite::Result<T>>,
    reply: Sender<Result<T, WriteError>>,
}

impl<F: FnMut(&Turn<'_>) -> rusqlite::Result<T> + Send, T: Send> Write for Work<F, T> {
    fn apply(&mut self, turn: &Turn<'_>) -> rusqlite::Result<()> {
        match turn.alone(&mut self.work) {
            Err(error) if db::is_about_the_file(&error) => Err(error),
            done => {
                self.done = Some(done);
                Ok(())
            }
        }
    }

    fn answer(self: Box<Self>, failed: Option<&str>) {
        let answer = match (failed, self.done) {
            (None, Some(done)) => done.map_err(WriteError::Refused),
            (reason, _) => {
                Err(WriteError::NotNow(reason.unwrap_or("the change was not committed").to_owned()))
            }
        };
        let _ = self.reply.send(answer);
    }
}
