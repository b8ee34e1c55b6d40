//! Work that is not driven by events: the setup in the first turn, and periodic tasks.

use std::time::{Duration, Instant};

use super::failover::Failover;
use super::plan::{Plan, Planner};
use crate::base::clock::{self, Now};
use crate::config::Settings;
use crate::model::lifecycle::Status;
use crate::policy::Policy;
use crate::store::inbox::Turn;
use crate::store::inbox::events::EventRetention;
use crate::store::inbox::inspection::{self, HEARTBEAT_EVERY};
use crate::store::inbox::privacy::undecided::Walk;
use crate::store::inbox::queue::sweep::SweepPosition;

/// How often the periodic tasks run. It is also the longest time between two turns.
pub(super) const INTERVAL: Duration = Duration::from_secs(1);
/// The most messages that one task ends in a turn, so that a backlog cannot delay sending.
const EXPIRED_MAX: u32 = 256;

pub(super) struct Housekeeping {
    /// The monotonic and wall-clock times of the last committed run.
    last_run: Option<(Instant, Now)>,
    /// `None` in a command that runs without workers.
    next_heartbeat: Option<Instant>,
    max_age_sweep: SweepPosition,
    undecided: Walk,
    /// The version of the schema that was last found able to record outcomes.
    checked_schema: Option<i64>,
}

impl Housekeeping {
    pub(super) fn new(next_heartbeat: Option<Instant>) -> Self {
        Self {
            last_run: None,
            next_heartbeat,
            max_age_sweep: SweepPosition::default(),
            undecided: Walk::default(),
            checked_schema: None,
        }
    }

    pub(super) fn has_never_run(&self) -> bool {
        self.last_run.is_none()
    }

    pub(super) fn is_due(&self, mono: Instant) -> bool {
        self.last_run
            .is_none_or(|(at, _)| mono.saturating_duration_since(at) >= INTERVAL)
    }

    pub(super) fn committed(&mut self, mono: Instant, now: Now) {
        self.last_run = Some((mono, now));
        if self.is_heartbeat_due(mono) {
            self.next_heartbeat = Some(mono + HEARTBEAT_EVERY);
        }
    }

    fn is_heartbeat_due(&self, mono: Instant) -> bool {
        self.next_heartbeat.is_some_and(|next| next <= mono)
    }

    /// Runs the periodic tasks. `is_copy` means that the inbox was restored or copied, and waits
    /// for `adopt`.
    pub(super) fn run(&mut self, planner: &Planner<'_>, is_copy: bool) -> rusqlite::Result<()> {
        let turn = planner.turn;
        turn.check_can_record(&mut self.checked_schema)?;

        // SQL compares the heartbeat with the wall clock, and would take the agent for dead.
        let has_clock_changed = self.has_clock_changed(planner.mono, planner.now);
        if has_clock_changed && let Some(next) = &mut self.next_heartbeat {
            *next = planner.mono;
        }

        if self.is_heartbeat_due(planner.mono) {
            let zone = &planner.rules.policy.settings().agent.timezone;
            inspection::store_heartbeat(turn, turn.now_ms)?;
            planner.attempt("extend the calendar", |turn| {
                inspection::extend_calendar(turn, zone, turn.now_ms)
            })?;
        }

        turn.stop_overdue_retries(clock::uptime_ms(planner.mono), EXPIRED_MAX)?;
        planner.attempt("recover lost copies", |turn| turn.continue_copy_search())?;
        if let Some(limiter) = &planner.limiter {
            planner.attempt("delete old counts of [limits]", |_| limiter.expire())?;
        }

        // A restored or copied inbox may not know that a message was already sent, so nothing may
        // expire until `adopt`.
        if planner.now.trusted && !is_copy {
            self.expire_messages(planner)?;
            self.delete_old_data(planner)?;
        }

        if has_clock_changed {
            turn.forget_waits()?;
        }
        Ok(())
    }

    /// Ends the waits that have lasted too long: for a request, for a fallback and for a result.
    fn expire_messages(&mut self, planner: &Planner<'_>) -> rusqlite::Result<()> {
        let policy = &planner.rules.policy;

        planner.turn.expire(EXPIRED_MAX)?;
        planner.attempt("apply max_age", |turn| self.expire_by_age(turn, policy))?;
        planner.attempt("expire fallbacks", |turn| {
            turn.expire_fallbacks(EXPIRED_MAX)
        })?;

        let settings = policy.settings();
        let has_reports = |name: &str| {
            let destination = settings.destination(name);
            destination.is_some_and(|one| one.capabilities().has_reports())
        };
        let expects_reports = settings
            .destinations
            .iter()
            .any(|one| has_reports(&one.name));
        if expects_reports {
            planner.attempt("look for overdue results", |turn| {
                turn.mark_overdue_results(has_reports)
            })?;
        }
        Ok(())
    }

    fn delete_old_data(&mut self, planner: &Planner<'_>) -> rusqlite::Result<()> {
        let settings = planner.rules.policy.settings();

        planner.attempt("apply retention", |turn| {
            turn.age(&settings.retention, false)
        })?;
        planner.attempt("end undecided messages", |turn| {
            self.undecided = turn.end_undecided(settings, self.undecided)?;
            Ok(())
        })?;

        if self.is_heartbeat_due(planner.mono) {
            planner.attempt("delete old unused input", |turn| turn.delete_ended_unused())?;
        }
        planner.attempt("delete old events", |turn| {
            turn.expire_events(EventRetention::new(settings))
        })
    }

    /// Whether the wall clock has jumped since the last run, or has gained or lost trust.
    fn has_clock_changed(&self, mono: Instant, now: Now) -> bool {
        let Some((mono_then, then)) = self.last_run else {
            return false;
        };

        let expected_ms = then.ms + clock::ms(mono.saturating_duration_since(mono_then));
        then.trusted != now.trusted || (now.ms - expected_ms).abs() > clock::JUMP_MS
    }

    /// Applies `max_age` to messages that are not being claimed, as during an outage. The claim
    /// enforces it for the others.
    fn expire_by_age(&mut self, turn: &Turn<'_>, policy: &Policy) -> rusqlite::Result<()> {
        let routes = &policy.settings().routes;
        if routes.iter().all(|route| route.max_age.is_none()) {
            return Ok(());
        }

        for message in turn.sweep(&mut self.max_age_sweep, EXPIRED_MAX as usize)? {
            if let Some(reason) = policy.too_old(&message.kind, message.age_from_ms, turn.now_ms) {
                turn.move_on(message.id, Status::Pending, Status::Expired, Some(&reason))?;
            }
        }
        Ok(())
    }
}

/// Records the active failovers, and parks rows that are so damaged that the query for due messages
/// would never return them.
pub(super) fn check_destinations(
    turn: &Turn<'_>,
    failover: &Failover,
    plan: &Plan,
) -> rusqlite::Result<()> {
    turn.show_failovers(&failover.active(&plan.destinations))?;

    if plan.suspension.is_none() {
        for destination in &plan.destinations {
            turn.park_unreachable(&destination.name)?;
        }
    }
    Ok(())
}

/// Stores what the inbox needs to know of new settings. A command has not read the credentials, so
/// it cannot tell the accounts.
pub(super) fn record_settings(
    turn: &Turn<'_>,
    settings: &Settings,
    plan: &Plan,
    has_credentials: bool,
) -> rusqlite::Result<()> {
    turn.start_counters(plan.destinations.iter().map(|one| one.name.as_str()))?;
    turn.note_names(settings)?;
    turn.note_routes(settings)?;

    if has_credentials {
        for destination in &plan.destinations {
            turn.note_account(&destination.name, destination.receiver.account)?;
        }
    }
    Ok(())
}
