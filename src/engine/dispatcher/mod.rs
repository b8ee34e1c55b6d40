//! The agent's main loop, and the only writer of `inbox.db`.
//!
//! Each turn writes the pending events and the next claims in one synced transaction, and only then
//! replies and assigns jobs. Memory changes only after the commit, so any turn can be rolled back.
//! Start with `turn.rs`. `gates.rs` lists the checks before a claim, `events.rs` has the input,
//! `trouble.rs` handles failed commits, and `reload.rs` new settings.

mod epoch;
mod events;
mod failover;
mod feed_signal;
mod gates;
mod housekeeping;
mod opt_outs;
mod outcome;
mod pause_gate;
mod plan;
mod recovery;
mod reload;
mod request_gate;
mod suspension;
mod trouble;
mod turn;
mod vendor;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Instant;

use crossbeam_channel::{Receiver, Sender, unbounded};

use self::epoch::Epoch;
pub use self::events::{Event, FinishedRequest, SourcePermission, ToDispatcher, Write, WriteError};
use self::failover::Failover;
use self::housekeeping::Housekeeping;
use self::opt_outs::OptOutSync;
pub(crate) use self::opt_outs::SyncError;
use self::pause_gate::PauseGate;
use self::recovery::{Recovered, clean_up};
use self::reload::Reloaded;
pub(crate) use self::reload::{NamesVersion, Reload};
pub(crate) use self::request_gate::RequestProgress;
pub(crate) use self::suspension::Suspension;
use self::trouble::Trouble;
use crate::adapters::Vendor;
use crate::base::health::Thread;
use crate::base::{channel, clock};
use crate::config::{LimitSettings, RetrySettings, Settings};
use crate::engine::destination::Destination;
use crate::model::message::{Message, MessageId, Sending};
use crate::policy::Policy;
use crate::store::db::DbError;
use crate::store::inbox::{DestinationState, Inbox};
use crate::store::outbox::opt_outs::OptOutList;
use crate::store::outbox::waker::Wakers;

/// A job for a worker.
#[expect(
    clippy::large_enum_variant,
    reason = "nearly every job is the large one"
)]
pub enum Job {
    /// Sends a message whose SENDING row is on disk. The request must start before the given time.
    Send(Sending, Message, Option<Instant>),
    /// Connects and logs in, without a message.
    Probe,
    /// Fetches delivery reports.
    FetchReports,
    /// Asks the vendor about a message. The fields are its inbox row and its message id.
    LookUp(i64, MessageId),
}

/// A destination's adapter and job queue.
pub struct Workers {
    /// The adapter.
    pub vendor: Arc<dyn Vendor>,
    /// The job queue. Dropping this sender stops the workers.
    pub jobs: Option<Sender<Job>>,
}

/// The rules that apply to all destinations.
pub struct Rules {
    /// Sending hours and environment.
    pub policy: Arc<Policy>,
    /// The opt-out list.
    pub opt_outs: Arc<OptOutList>,
    /// The retry schedule.
    pub retry: RetrySettings,
}

/// Owns `inbox.db` and decides which requests start.
pub struct Dispatcher {
    inbox: Inbox,
    events: Receiver<Event>,
    handle: ToDispatcher,
    workers: Vec<Workers>,
    destinations: Vec<Destination>,
    stored_states: Vec<DestinationState>,
    leases: Vec<SourcePermission>,
    rules: Rules,
    housekeeping: Housekeeping,
    limits: LimitSettings,
    state_dir: PathBuf,
    /// Whether requests may be made. False when a command runs the dispatcher without workers.
    sends: bool,
    wakers: Wakers,
    stopping: bool,
    trouble: Option<Trouble>,
    epoch: Option<Epoch>,
    failover: Failover,
    pause_gate: PauseGate,
    /// Set from a reload until the next commit.
    reloaded: Option<Reloaded>,
    next_turn: Instant,
}

impl Dispatcher {
    /// Recovers the inbox: messages that were in flight at the last stop become ERROR, unless a
    /// report settles them. If `sends` is false, no requests are made.
    pub fn start(
        mut inbox: Inbox,
        settings: &Settings,
        rules: Rules,
        workers: Vec<Workers>,
        sends: bool,
        wakers: Wakers,
    ) -> Result<(Self, ToDispatcher), DbError> {
        let now = clock::now();
        let mono = clock::mono();
        inbox.region = settings.agent.region;
        let epoch = Epoch::resume(inbox.clock_epoch().as_deref(), now, mono);
        let Recovered { closed, shared } =
            clean_up(&mut inbox, settings, now.ms, &rules.policy, sends)
                .map_err(|error| DbError::new(inbox.path(), error))?;
        let (events, receiver) = unbounded();
        let opt_outs = OptOutSync::start(rules.opt_outs.clone(), &mut inbox, settings.agent.region);
        let handle = ToDispatcher::new(events, opt_outs);
        let dispatcher = Self {
            inbox,
            events: receiver,
            handle: handle.clone(),
            destinations: settings
                .destinations
                .iter()
                .map(|settings| Destination::new(settings, closed.contains(&settings.name), mono))
                .collect(),
            stored_states: vec![DestinationState::default(); workers.len()],
            // Leases start expired, so that nothing from a shared outbox is sent until its relay
            // has reached the database.
            leases: shared
                .into_iter()
                .map(|source| SourcePermission {
                    source,
                    until: mono,
                    agents: 1,
                })
                .collect(),
            workers,
            rules,
            housekeeping: Housekeeping::new(settings, sends.then_some(mono)),
            limits: settings.limits,
            state_dir: settings.agent.state_dir.clone(),
            sends,
            wakers,
            stopping: false,
            trouble: Some(Trouble::new(mono)),
            epoch,
            failover: Failover::new(settings, handle.failover_demand.clone()),
            pause_gate: PauseGate::new(
                settings.sources.iter().map(|source| source.name.clone()),
                mono,
            ),
            reloaded: None,
            next_turn: mono,
        };
        handle.publish((!sends).then_some(Suspension::NoWorkers));
        Ok((dispatcher, handle))
    }

    /// Runs until [`Event::End`].
    pub fn run(mut self) {
        loop {
            let wait = self.next_turn.saturating_duration_since(clock::mono());
            let first = channel::receive_within(&self.events, wait);
            match self
                .handle
                .health
                .clone()
                .guard(Thread::Dispatcher, || self.turn(first))
            {
                Some(false) => {}
                Some(true) => return self.handle.opt_outs.close(),
                None => {
                    return self.handle.publish(Some(Suspension::Unwritable(
                        "the dispatcher crashed, and the agent is about to exit".into(),
                    )));
                }
            }
        }
    }
}
