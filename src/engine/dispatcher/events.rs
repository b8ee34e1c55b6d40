//! The dispatcher's input: its events, and the handle that other threads send them with.

use std::sync::Arc;
use std::time::{Duration, Instant};

use crossbeam_channel::Sender;
#[cfg(debug_assertions)]
use crossbeam_channel::TryRecvError;

use super::Suspension;
use super::duplicates::DuplicateCounts;
use super::failover::FailoverDemand;
use super::feed_signal::FeedSignal;
use super::opt_outs::OptOutSync;
use super::pause_gate::PauseReads;
use super::reload::Reloads;
use super::request_gate::RequestGate;
use super::transcripts::Transcripts;
use super::trials::NextTrials;
use crate::adapters::NoReports;
use crate::base::current::SharedCell;
use crate::base::health::Health;
use crate::base::{channel, clock};
use crate::model::message::{Finished, MessageId, Outcome};
use crate::model::reports::LookedUp;
use crate::store::db;
use crate::store::inbox::Turn;

/// An input to the dispatcher.
pub enum Event {
    /// A message's request has finished.
    Finished(FinishedRequest),
    /// A probe or login has finished.
    Probed {
        /// Index of the destination.
        destination: usize,
        /// Success, or the failure.
        outcome: Result<(), Outcome>,
        /// How long the destination's token was still usable at the end.
        token_life: Option<Duration>,
    },
    /// A fetch of delivery reports has finished.
    Fetched {
        /// Index of the destination.
        destination: usize,
        /// On success, whether more reports may be waiting.
        outcome: Result<bool, NoReports>,
    },
    /// A lookup has finished.
    LookedUp {
        /// Index of the destination.
        destination: usize,
        /// The inbox row.
        id: i64,
        /// The id that was looked up.
        message_id: MessageId,
        /// `None` if the lookup was inconclusive.
        answer: Option<LookedUp>,
    },
    /// A write whose caller waits for the commit.
    Write(Box<dyn Write>),
    /// A lease from a shared outbox.
    Permission(SourcePermission),
    /// End the backoff of the named destination, or of all.
    TryNow(Option<String>),
    /// Start no new requests. Workers exit after their current job.
    Stop,
    /// Exit after this turn.
    End,
}

/// This agent's lease on a shared outbox.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SourcePermission {
    /// The source's name.
    pub source: String,
    /// Requests for the source's messages must start before this time.
    pub until: Instant,
    /// The number of agents that share the outbox and the vendors' rate limits.
    pub agents: u32,
}

/// The result of one message's request.
pub struct FinishedRequest {
    /// Index of the destination.
    pub(super) destination: usize,
    /// The inbox row.
    pub(super) id: i64,
    pub(super) kind: String,
    /// When the turn that claimed the message began.
    pub(super) began: Instant,
    /// 1 for the message's first request.
    pub(super) attempt: u32,
    pub(super) finished: Finished,
}

/// A write that runs inside a turn.
pub trait Write: Send {
    /// Runs the write. An error fails the whole turn.
    fn apply(&mut self, turn: &Turn<'_>) -> rusqlite::Result<()>;
    /// Replies after the commit, or with the reason why the turn failed.
    fn answer(self: Box<Self>, failed: Option<&str>);
}

/// Why a write failed.
#[derive(Debug, thiserror::Error)]
pub enum WriteError {
    /// Transient: the database is locked, the disk is full, or the agent is stopping.
    #[error("{0}")]
    NotNow(String),
    /// The database rejected this write.
    #[error("{0}")]
    Refused(#[from] rusqlite::Error),
}

/// The handle through which other threads reach the dispatcher.
#[derive(Clone)]
pub struct ToDispatcher {
    pub(super) events: Sender<Event>,
    pub(crate) health: Health,
    pub(crate) duplicates: DuplicateCounts,
    pub(crate) failover_demand: FailoverDemand,
    pub(crate) feed: Arc<FeedSignal>,
    pub(crate) next_trials: NextTrials,
    pub(crate) opt_outs: Arc<OptOutSync>,
    pub(crate) pause_reads: PauseReads,
    pub(crate) requests: RequestGate,
    pub(crate) reloads: Reloads,
    pub(crate) started: Instant,
    pub(crate) transcripts: Transcripts,
    suspension: SharedCell<Option<Suspension>>,
}

impl ToDispatcher {
    pub(super) fn new(events: Sender<Event>, opt_outs: OptOutSync) -> Self {
        Self {
            events,
            opt_outs: Arc::new(opt_outs),
            health: Health::default(),
            duplicates: DuplicateCounts::default(),
            failover_demand: FailoverDemand::default(),
            next_trials: NextTrials::default(),
            pause_reads: PauseReads::default(),
            requests: RequestGate::default(),
            reloads: Reloads::default(),
            started: clock::mono(),
            transcripts: Transcripts::default(),
            feed: Arc::default(),
            suspension: SharedCell::default(),
        }
    }

    /// Why `inbox.db` cannot be written now.
    pub fn trouble(&self) -> Option<String> {
        match self.suspension() {
            Some(Suspension::Unwritable(why)) => Some(why),
            _ => None,
        }
    }

    /// Why nothing is sent, as of the last turn.
    pub(crate) fn suspension(&self) -> Option<Suspension> {
        self.suspension.get()
    }

    pub(super) fn publish(&self, why: Option<Suspension>) {
        self.suspension.set(why);
    }

    /// Runs `work` in the next turn, and waits for the commit. `work` may run more than once. If it
    /// fails, its changes are rolled back.
    pub fn write<T: Send + 'static>(
        &self,
        work: impl FnMut(&Turn<'_>) -> rusqlite::Result<T> + Send + 'static,
    ) -> Result<T, WriteError> {
        let (reply, answer) = crossbeam_channel::bounded(1);
        self.submit(work, reply);

        // The simulation runs everything on one thread, which must not block.
        #[cfg(debug_assertions)]
        while clock::simulated::wait() {
            match answer.try_recv() {
                Ok(answer) => return answer,
                Err(TryRecvError::Empty) => {}
                Err(TryRecvError::Disconnected) => break,
            }
        }

        channel::receive(&answer)
            .unwrap_or_else(|| Err(WriteError::NotNow("the agent is stopping".into())))
    }

    /// Runs `work` in the next turn, without waiting for it. It is lost if that turn fails.
    pub(crate) fn write_later(
        &self,
        work: impl FnMut(&Turn<'_>) -> rusqlite::Result<()> + Send + 'static,
    ) {
        let (reply, _) = crossbeam_channel::bounded(1);
        self.submit(work, reply);
    }

    fn submit<T: Send + 'static>(
        &self,
        work: impl FnMut(&Turn<'_>) -> rusqlite::Result<T> + Send + 'static,
        reply: Sender<Result<T, WriteError>>,
    ) {
        let work = Work {
            work,
            done: None,
            reply,
        };
        self.send(Event::Write(Box::new(work)));
    }

    /// Sends an event, which is dropped if the dispatcher has exited.
    pub fn send(&self, event: Event) {
        let _ = self.events.send(event);
    }
}

/// A closure that runs as a [`Write`].
struct Work<F, T> {
    work: F,
    /// Its result, which the caller gets only after the commit.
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
        let answer = if let Some(why) = failed {
            Err(WriteError::NotNow(why.to_owned()))
        } else if let Some(done) = self.done {
            done.map_err(WriteError::Refused)
        } else {
            Err(WriteError::NotNow(
                "the change was not committed".to_owned(),
            ))
        };

        let _ = self.reply.send(answer);
    }
}
