//! The loop at the heart of the agent, and the only writer of `inbox.db`.
//!
//! In each turn it takes what has arrived (outcomes, messages, reports, actions of people), writes it in one transaction
//! together with the next claims, commits with a sync, and only then answers and hands out jobs. Its memory changes only
//! after the commit, so a turn can be thrown away. `plan.rs` has what a turn decides, `events.rs` what can be sent to it,
//! `trouble.rs` what follows a failed commit.

mod epoch;
mod events;
mod failover;
mod feed_signal;
mod opt_outs;
mod outcome;
mod pause_gate;
mod plan;
mod recovery;
mod render;
mod request_gate;
mod trouble;
mod vendor;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, Sender, unbounded};

use self::epoch::Epoch;
pub use self::events::{Event, FinishedRequest, SourcePermission, ToDispatcher, Write, WriteError};
use self::failover::Failover;
use self::opt_outs::OptOutSync;
use self::pause_gate::PauseGate;
use self::plan::{Claim, Plan, Planner};
use self::recovery::{Found, clean_up};
pub(crate) use self::request_gate::RequestProgress;
use self::trouble::{Trouble, UncertainCommit};
use crate::adapters::Vendor;
use crate::base::clock::Now;
use crate::base::health::Thread;
use crate::base::{channel, clock, disk};
use crate::config::{LimitSettings, RetentionSettings, RetrySettings, Settings};
use crate::engine::destination::{Destination, Permit};
use crate::model::condition::Scope;
use crate::model::message::{Message, MessageId, Sending};
use crate::policy::Policy;
use crate::store::db::DbError;
use crate::store::inbox::events::EventRetention;
use crate::store::inbox::queue::limits::{Limiter, Reading};
use crate::store::inbox::{DestinationState, Inbox};
use crate::store::outbox::opt_outs::OptOutList;
use crate::store::outbox::waker::Wakers;
use crate::store::{db, inbox};

/// A turn takes no more events than this, and goes on no longer than [`TURN_MAX`]. The rest follows in the next one.
const EVENTS_MAX: usize = 256;
const TURN_MAX: Duration = Duration::from_millis(5);
/// How often the clock, deadlines and old messages have their turn.
const HOUSEKEEPING_EVERY: Duration = Duration::from_secs(1);
/// Messages whose deadline has passed, in one turn.
const EXPIRED_MAX: u32 = 256;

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
    retention: RetentionSettings,
    event_retention: EventRetention,
    limits: LimitSettings,
    state_dir: PathBuf,
    /// False in a command that runs without workers.
    sends: bool,
    /// Of the relays: they write changes of status into their outboxes.
    wakers: Wakers,
    stopping: bool,
    trouble: Option<Trouble>,
    /// When that was done last, and what the clock said.
    last_housekeeping: Option<(Instant, Now)>,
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
            retention: settings.retention.clone(),
            event_retention: EventRetention::new(settings),
            limits: settings.limits,
            state_dir: settings.agent.state_dir.clone(),
            sends,
            wakers,
            stopping: false,
            trouble: Some(Trouble::new(mono)),
            last_housekeeping: None,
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

    /// One turn with what has arrived so far. True after the last one.
    pub fn turn(&mut self, first: Option<Event>) -> bool {
        let (mut arrived, end) = self.receive(first);
        let mono = clock::mono();
        if !end && self.trouble.as_ref().is_some_and(|trouble| mono < trouble.next_try) {
            self.keep_outcomes(arrived);
            return false;
        }
        if let Err(why) = self.recover() {
            self.failed(why, None, arrived, mono);
            return end;
        }
        let mut plan = Plan {
            destinations: self.destinations.clone(),
            shown: self.shown.clone(),
            shared: self.shared.clone(),
            claims: Vec::new(),
            jobs: Vec::new(),
            more: false,
            status_changed: false,
            may_send: self.may_send(),
        };
        match self.try_turn(&mut plan, &mut arrived, mono) {
            Ok(()) => self.committed(plan, arrived, mono),
            Err(error) => {
                if db::is_about_the_file(&error) && !db::is_busy(&error) {
                    self.inbox.distrust_wal();
                }
                let claims = plan.claims.iter().map(|claim| claim.waiting.id).collect();
                let uncertain = UncertainCommit { turn: self.inbox.last_turn() + 1, claims };
                let why = DbError::new(self.inbox.path(), error).to_string();
                self.failed(why, Some(uncertain), arrived, mono);
            }
        }
        end
    }

    fn receive(&mut self, first: Option<Event>) -> (Vec<Event>, bool) {
        let (mut arrived, mut end) = (Vec::new(), false);
        for event in first.into_iter().chain(self.events.try_iter()) {
            match event {
                Event::Stop => {
                    self.stopping = true;
                    self.workers.iter_mut().for_each(|workers| workers.jobs = None);
                }
                Event::End => end = true,
                event => arrived.push(event),
            }
            if arrived.len() >= EVENTS_MAX {
                break;
            }
        }
        (arrived, end)
    }

    /// Writes what has arrived, and claims what is next. Changes only the plan, which counts after the commit.
    fn try_turn(&mut self, plan: &mut Plan, arrived: &mut [Event], mono: Instant) -> rusqlite::Result<()> {
        // Read together: recovery may have waited for a lock since `mono`.
        let (now, read_at) = (clock::now(), clock::mono());
        let last = self.last_housekeeping;
        let housekeeping =
            last.is_none_or(|(at, _)| mono.saturating_duration_since(at) >= HOUSEKEEPING_EVERY);
        let turn = self.inbox.begin(now.ms, &self.rules.policy.day(now.ms))?;
        if last.is_none() {
            turn.start_counters(plan.destinations.iter().map(|one| one.name.as_str()))?;
            turn.note_names(self.rules.policy.settings())?;
            turn.note_routes(self.rules.policy.settings())?;
            // Only an agent that sends has loaded the credentials.
            for destination in plan.destinations.iter().filter(|_| self.sends) {
                turn.note_account(&destination.name, destination.receiver.account)?;
            }
        }
        let epoch = Epoch::advance(self.epoch.as_ref(), &turn, now, read_at)?;
        let reading = Reading { boot_id: clock::boot_id(), uptime_ms: clock::uptime_ms(read_at), wall: now };
        let planner = Planner {
            turn: &turn,
            rules: &self.rules,
            workers: &self.workers,
            health: &self.handle.health,
            requests: &self.handle.requests,
            epoch: &epoch,
            limiter: Limiter::new(&turn, &self.limits, reading),
            region: self.handle.opt_outs.region,
            now,
            mono,
        };
        if last.is_none() {
            planner.restore_accounts(plan)?;
        }
        let kept = self.trouble.iter_mut().flat_map(|trouble| &mut trouble.kept);
        for event in kept.chain(arrived) {
            planner.apply(event, plan)?;
        }
        planner.apply_signals(plan)?;
        if housekeeping {
            turn.check_can_record()?;
            turn.stop_overdue_retries(clock::uptime_ms(mono), EXPIRED_MAX)?;
            planner.attempt("recover lost copies", |turn| turn.continue_copy_search())?;
        }
        if housekeeping && let Some(limiter) = &planner.limiter {
            planner.attempt("delete old counts of [limits]", |_| limiter.expire())?;
        }
        // Until `adopt`, a copy does not know what became of its messages, so none of them may expire.
        let is_copy = inbox::needs_adopt(&turn)?.is_some();
        if housekeeping && now.trusted && !is_copy {
            turn.expire(EXPIRED_MAX)?;
            planner.attempt("expire fallbacks", |turn| turn.expire_fallbacks(EXPIRED_MAX))?;
            planner.attempt("apply retention", |turn| turn.age(&self.retention, false))?;
            planner.attempt("delete old events", |turn| turn.expire_events(self.event_retention))?;
        }
        if housekeeping && last.is_some_and(|last| has_jumped(last, (mono, now))) {
            turn.forget_waits()?;
        }
        let paused = turn.paused()?;
        plan.may_send &= !is_copy;
        for destination in &mut plan.destinations {
            destination.paused =
                paused.iter().any(|name| Scope::parse(name).covers(destination.name.as_str()));
        }
        self.failover.run(&planner, plan)?;
        if housekeeping {
            turn.show_failovers(&self.failover.active(&plan.destinations))?;
        }
        self.pause_gate.update(&self.handle.pause_reads, clock::mono());
        for at in 0..plan.destinations.len() {
            if plan.may_send && housekeeping {
                turn.park_unreachable(&plan.destinations[at].name)?;
            }
            if plan.may_send && self.pause_gate.is_open {
                planner.assign_workers(at, plan)?;
            }
            planner.show(at, plan)?;
            plan.more |= clock::mono().saturating_duration_since(mono) > TURN_MAX;
        }
        plan.status_changed = turn.has_changes();
        turn.commit()?;
        self.epoch = Some(epoch);
        if housekeeping {
            self.last_housekeeping = Some((mono, now));
        }
        Ok(())
    }

    /// The turn is on disk. From here on, every message to be sent has its SENDING row there.
    fn committed(&mut self, plan: Plan, arrived: Vec<Event>, mono: Instant) {
        if self.trouble.take().is_some_and(|trouble| trouble.why.is_some()) {
            self.handle.set_trouble(None);
            log::info!("{}: writable again", self.inbox.path().display());
        }
        self.destinations = plan.destinations;
        self.shown = plan.shown;
        self.shared = plan.shared;
        if plan.status_changed {
            self.wakers.wake_all();
            self.handle.feed.notify();
        }
        for event in arrived {
            if let Event::Write(work) = event {
                work.answer(None);
            }
        }
        for claim in plan.claims {
            let at = claim.destination;
            self.hand_out(at, self.send_job(claim, mono));
        }
        for (at, job) in plan.jobs {
            self.hand_out(at, job);
        }
        self.next_turn = match (plan.more, plan.may_send) {
            (true, _) => mono,
            (false, true) if !self.pause_gate.is_open => mono + pause_gate::RECHECK,
            (false, true) => self.next_moment(mono),
            (false, false) => mono + HOUSEKEEPING_EVERY,
        };
    }

    fn send_job(
        &self,
        Claim { destination, waiting, begin_before, is_timed_by_arrival, cleared_at }: Claim,
        began: Instant,
    ) -> Job {
        let (handle, id, attempt, kind) =
            (self.handle.clone(), waiting.id, waiting.attempts + 1, waiting.message.kind.clone());
        let mut sending = Sending::committed(waiting.message.message_id.clone(), move |finished| {
            handle.send(Event::Finished(FinishedRequest { destination, id, kind, began, attempt, finished }));
        });
        sending.is_timed_by_arrival = is_timed_by_arrival;
        sending.cleared_at = cleared_at;
        Job::Send(sending, waiting.message, begin_before)
    }

    fn hand_out(&self, destination: usize, job: Job) {
        if let Some(jobs) = &self.workers[destination].jobs {
            let _ = jobs.send(job);
        }
    }

    fn may_send(&self) -> bool {
        !self.stopping
            && self.sends
            && !disk::is_low(&self.state_dir)
            && self.rules.opt_outs.check_place().is_ok()
    }

    /// When to look again if nothing arrives.
    fn next_moment(&self, mono: Instant) -> Instant {
        let mut next = mono + HOUSEKEEPING_EVERY;
        let now_ms = clock::wall_ms();
        for destination in &self.destinations {
            let moment = match destination.permit(mono) {
                Permit::Nothing(moment) => moment,
                _ => self.inbox.next_due_ms(&destination.name).map(|due_ms| {
                    mono + Duration::from_millis(
                        u64::try_from(due_ms.saturating_sub(now_ms)).unwrap_or(0).max(1),
                    )
                }),
            };
            next = moment.into_iter().chain(destination.next_poll(mono)).fold(next, Instant::min);
        }
        next
    }
}

/// Whether the wall clock has jumped between two moments, or has become (un)trusted.
fn has_jumped((mono, then): (Instant, Now), (mono_now, now): (Instant, Now)) -> bool {
    let expected_ms = then.ms + clock::ms(mono_now.saturating_duration_since(mono));
    then.trusted != now.trusted || (now.ms - expected_ms).abs() > clock::JUMP_MS
}
