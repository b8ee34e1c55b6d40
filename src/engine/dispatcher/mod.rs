//! The loop at the heart of the agent, and the only writer of `inbox.db`.
//!
//! In each turn it takes what has arrived (outcomes, messages, reports, actions of people), writes it in one transaction
//! together with the next claims, commits with a sync, and only then answers and hands out jobs. Its memory changes only
//! after the commit, so a turn can be thrown away. Start with `turn.rs`. `gates.rs` lists the checks before a claim, `events.rs` has the
//! dispatcher's input, and `trouble.rs` handles failed commits.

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
mod request_gate;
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
use self::pause_gate::PauseGate;
use self::recovery::{Found, clean_up};
pub(crate) use self::request_gate::RequestProgress;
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

/// What a worker does.
#[expect(clippy::large_enum_variant, reason = "nearly every job is the large one")]
pub enum Job {
    /// Sends a message, whose SENDING row is on disk. The request has to begin before then.
    Send(Sending, Message, Option<Instant>),
    /// Connects and logs in, without a message.
    Probe,
    /// Fetches reports.
    FetchReports,
    /// Asks what became of an ERROR: its row, and its id at the vendor.
    LookUp(i64, MessageId),
}

/// A destination's adapter, and the way to its workers.
pub struct Workers {
    /// The adapter.
    pub vendor: Arc<dyn Vendor>,
    /// Their jobs. Without it they end.
    pub jobs: Option<Sender<Job>>,
}

/// What the dispatcher decides by, beside its destinations.
pub struct Rules {
    /// Sending hours and environment.
    pub policy: Arc<Policy>,
    /// The opt-out list.
    pub opt_outs: Arc<OptOutList>,
    /// Pauses between attempts.
    pub retry: RetrySettings,
}

/// The dispatcher.
pub struct Dispatcher {
    inbox: Inbox,
    events: Receiver<Event>,
    /// For the workers: their outcomes come back to us.
    handle: ToDispatcher,
    workers: Vec<Workers>,
    destinations: Vec<Destination>,
    /// How each destination is, as `inbox.db` has it.
    shown: Vec<DestinationState>,
    /// The outboxes that this agent shares with others.
    shared: Vec<SourcePermission>,
    rules: Rules,
    housekeeping: Housekeeping,
    limits: LimitSettings,
    state_dir: PathBuf,
    /// False in a command that runs without workers.
    sends: bool,
    /// Of the relays: they write changes of status into their outboxes.
    wakers: Wakers,
    stopping: bool,
    trouble: Option<Trouble>,
    epoch: Option<Epoch>,
    failover: Failover,
    pause_gate: PauseGate,
    next_turn: Instant,
}

impl Dispatcher {
    /// Takes over an opened inbox. Without `sends`, it only takes over and writes. What was being sent when the last agent ended
    /// becomes ERROR now.
    pub fn start(
        mut inbox: Inbox,
        settings: &Settings,
        rules: Rules,
        workers: Vec<Workers>,
        sends: bool,
        wakers: Wakers,
    ) -> Result<(Self, ToDispatcher), DbError> {
        let (now, mono) = (clock::now(), clock::mono());
        let epoch = Epoch::resume(inbox.clock_epoch().as_deref(), now, mono);
        let Found { lost, closed, shared } = clean_up(&mut inbox, settings, now.ms, &rules.policy)
            .map_err(|error| DbError::new(inbox.path(), error))?;
        if lost > 0 {
            log::warn!(
                "{lost} messages were in flight when the agent stopped. Their outcome is unknown, so they will not be \
                 retried. See `onceward queue --trouble`"
            );
        }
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
            shown: vec![DestinationState::default(); workers.len()],
            // Nothing from there is sent until its relay has heard from it.
            shared: shared
                .into_iter()
                .map(|source| SourcePermission { source, until: mono, agents: 1 })
                .collect(),
            workers,
            rules,
            housekeeping: Housekeeping::new(settings),
            limits: settings.limits,
            state_dir: settings.agent.state_dir.clone(),
            sends,
            wakers,
            stopping: false,
            trouble: Some(Trouble::new(mono)),
            epoch,
            failover: Failover::new(settings, handle.failover_demand.clone()),
            pause_gate: PauseGate::new(settings.sources.iter().map(|source| source.name.clone()), mono),
            next_turn: mono,
        };
        Ok((dispatcher, handle))
    }

    /// Runs until [`Event::End`].
    pub fn run(mut self) {
        loop {
            let wait = self.next_turn.saturating_duration_since(clock::mono());
            let first = channel::receive_within(&self.events, wait);
            match self.handle.health.clone().guard(Thread::Dispatcher, || self.turn(first)) {
                Some(false) => {}
                Some(true) => return self.handle.opt_outs.close(),
                None => {
                    return self
                        .handle
                        .set_trouble(Some("the dispatcher crashed, and the agent is about to exit".into()));
                }
            }
        }
    }
}
