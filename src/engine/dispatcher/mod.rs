//! The agent's main loop, and the only writer of `inbox.db`.
//!
//! The dispatcher works in *turns*. A turn is one transaction, which writes everything that has
//! arrived together with the next claims. All of them share one sync, so the cost of the disk does
//! not grow with the number of workers.
//!
//! Read `turn.rs` first, then `plan.rs`, `claim.rs`, `gates.rs` and `finish.rs`. `events.rs` has
//! the input, `recovery.rs` handles a start, and `trouble.rs` a failed commit. Each of the other
//! files is a feature that a turn calls.
//!
//! # Invariants
//!
//! - **Replies and jobs leave only after the commit.** So every request has a SENDING row on disk.
//! - **In-memory state changes only after the commit,** so any turn can be rolled back. A turn
//!   works on a copy of that state, the `Plan`.
//! - **No outcome is dropped.** After a failed commit, the dispatcher keeps the outcomes and writes
//!   them first. The turn's other writes fail, and their callers can retry.
//! - **Only this thread writes `inbox.db`.** Other threads submit a closure with
//!   [`ToDispatcher::write`].

mod claim;
mod duplicates;
mod epoch;
mod events;
mod failover;
mod feed_signal;
mod finish;
mod gates;
mod housekeeping;
mod opt_outs;
mod outcome;
mod pause_gate;
mod plan;
mod recovery;
mod reload;
mod request_gate;
mod shown_state;
mod suspension;
mod transcripts;
mod trials;
mod trouble;
mod turn;
mod vendor;

use std::sync::Arc;
use std::time::Instant;

use crossbeam_channel::{Receiver, Sender, unbounded};

use self::epoch::Epoch;
pub(crate) use self::events::{Event, FinishedRequest, SourcePermission, ToDispatcher, WriteError};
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
use crate::config::Settings;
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
}

/// Owns `inbox.db` and decides which requests start.
pub struct Dispatcher {
    inbox: Inbox,
    events: Receiver<Event>,
    handle: ToDispatcher,
    /// `workers`, `destinations` and `stored_states` share one index: the order of the settings.
    workers: Vec<Workers>,
    destinations: Vec<Destination>,
    /// What `inbox.db` currently shows of each destination.
    stored_states: Vec<DestinationState>,
    leases: Vec<SourcePermission>,
    rules: Rules,
    housekeeping: Housekeeping,
    /// Whether requests may be made. False when a command runs the dispatcher without workers.
    sends: bool,
    /// Wakes the relays when there are statuses to write back.
    wakers: Wakers,
    stopping: bool,
    /// Set from the start, or from a failed commit, until the next successful commit.
    trouble: Option<Trouble>,
    epoch: Option<Epoch>,
    failover: Failover,
    pause_gate: PauseGate,
    /// Set from a reload until the next commit.
    reloaded: Option<Reloaded>,
    /// Since when messages have waited for their jobs' first runs. `None` until `adopt`, before which
    /// the jobs of messages cannot succeed.
    jobs_awaited_since: Option<Instant>,
    /// When the next turn runs, unless an event comes first.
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
        let epoch = Epoch::resume(&inbox, now, mono);

        let Recovered { closed, shared } = clean_up(&mut inbox, now.ms, &rules.policy, sends)
            .map_err(|error| DbError::new(inbox.path(), error))?;

        let (events, receiver) = unbounded();
        let opt_outs = OptOutSync::start(rules.opt_outs.clone(), &mut inbox, settings.agent.region);
        let handle = ToDispatcher::new(events, opt_outs);

        let destinations = settings
            .destinations
            .iter()
            .map(|settings| Destination::new(settings, closed.contains(&settings.name), mono))
            .collect();

        // Leases start expired, so that nothing from a shared outbox is sent until its relay has
        // reached the database.
        let expired_lease = |source| SourcePermission {
            source,
            until: mono,
            agents: 1,
        };
        let leases = shared.into_iter().map(expired_lease).collect();

        let first_heartbeat = sends.then_some(mono);
        let shared_sources = settings.sources.iter().map(|source| source.name.clone());
        let dispatcher = Self {
            inbox,
            events: receiver,
            handle: handle.clone(),
            destinations,
            stored_states: vec![DestinationState::default(); workers.len()],
            leases,
            workers,
            rules,
            housekeeping: Housekeeping::new(first_heartbeat),
            sends,
            wakers,
            stopping: false,
            trouble: Some(Trouble::new(mono)),
            epoch,
            failover: Failover::new(settings, handle.failover_demand.clone()),
            pause_gate: PauseGate::new(shared_sources, mono),
            reloaded: None,
            jobs_awaited_since: Some(handle.started),
            next_turn: mono,
        };

        if !sends {
            handle.publish(Some(Suspension::NoWorkers));
        }
        Ok((dispatcher, handle))
    }

    /// Runs until [`Event::End`].
    pub fn run(mut self) {
        loop {
            let wait = self.next_turn.saturating_duration_since(clock::mono());
            let first = channel::receive_within(&self.events, wait);

            let health = self.handle.health.clone();
            let Some(was_last_turn) = health.guard(Thread::Dispatcher, || self.turn(first)) else {
                let why = "the dispatcher crashed, and the agent is about to exit";
                self.handle
                    .publish(Some(Suspension::Unwritable(why.into())));
                return;
            };

            if was_last_turn {
                self.handle.opt_outs.close();
                return;
            }
        }
    }
}

#[cfg(test)]
pub(crate) mod tests;
