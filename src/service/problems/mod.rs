//! Finds every `Problem`, from stored facts and from the `Suspension` that the dispatcher
//! publishes.
//!
//! A `Survey` runs one detector after another, and sorts what they find. `check`, the alerts and
//! the catalogue for staff (`src/wording/`) render that list with exhaustive matches, and the agent
//! copies it into `inbox.db` for SQL (`recorder.rs`).
//!
//! To add a problem, add a [`ProblemKind`] and detect it here. The compiler then asks how each view
//! renders it, and `tests/operator/one_answer` fails until it has a scenario that causes it and a
//! row in the manual.
//!
//! # Invariants
//!
//! - **Every view of the agent's health renders this one list.**
//! - Detection only reads facts. Probes belong in `check`.
//! - The view `troubled_message` in `schema.sql` alone decides which messages are a problem. Rust
//!   runs its text (`src/store/inbox/rules/views.rs`), so SQL and the agent cannot disagree.

mod agent;
mod commands;
pub(crate) mod corrections;
mod data;
mod destinations;
mod host;
mod jobs;
mod late;
mod losses;
mod offsite;
mod outages;
mod recorder;
mod time;

use rusqlite::Connection;

pub(crate) use self::agent::hook_names;
pub(crate) use self::destinations::is_paused_everywhere;
pub(crate) use self::jobs::shows_gap;
pub(crate) use self::outages::OutageTracker;
pub(crate) use self::recorder::Recorder;
use crate::base::clock;
use crate::config::Settings;
use crate::engine::dispatcher::ToDispatcher;
use crate::model::problem::{Problem, ProblemKind, Severity};
use crate::store::inbox::SourceState;
use crate::store::inbox::inspection::stored_problems;

/// One search for problems.
pub(crate) struct Survey<'a> {
    settings: &'a Settings,
    inbox: &'a Connection,
    /// The running agent's dispatcher. `None` if no agent is running.
    dispatcher: Option<&'a ToDispatcher>,
    now_ms: i64,
    found: Vec<Problem>,
}

/// Stands for an unknown start, until [`Survey::finish`] replaces it.
const UNKNOWN_START: i64 = i64::MIN;

impl<'a> Survey<'a> {
    pub(crate) fn new(
        settings: &'a Settings,
        inbox: &'a Connection,
        dispatcher: Option<&'a ToDispatcher>,
    ) -> Self {
        Self {
            settings,
            inbox,
            dispatcher,
            now_ms: clock::wall_ms(),
            found: Vec::new(),
        }
    }

    /// Only the problems that keep messages from being sent. This is cheap enough for every
    /// command.
    pub(crate) fn blocking(mut self) -> rusqlite::Result<Vec<Problem>> {
        self.suspensions()?;
        self.destination_states()?;
        self.finish()
    }

    /// Every problem, the most urgent first. `sources` has what the relays have reported, or
    /// something more recent.
    pub(crate) fn all(mut self, sources: &[SourceState]) -> rusqlite::Result<Vec<Problem>> {
        // One read lock instead of one for each query.
        let _snapshot = if self.inbox.is_autocommit() {
            Some(self.inbox.unchecked_transaction()?)
        } else {
            None
        };

        self.suspensions()?;
        self.destination_states()?;
        self.vendor_accounts()?;
        self.routes()?;
        self.sources(sources);
        self.forgotten_sources()?;
        self.late_messages()?;
        self.jobs()?;
        self.unused_input()?;
        self.messages()?;
        self.missing_period()?;
        self.opt_outs()?;
        self.notifications()?;
        self.untrusted_clock()?;
        self.clock_differences();
        self.host()?;
        self.last_crash();
        self.offsite()?;
        self.last_outage()?;
        self.finish()
    }

    fn add(
        &mut self,
        kind: ProblemKind,
        severity: Severity,
        subject: &str,
        headline: impl Into<String>,
    ) -> &mut Problem {
        add(&mut self.found, kind, severity, subject, headline)
    }

    /// Fills in unknown start times, and sorts the list. A problem whose start is not recorded
    /// elsewhere began when it was first stored, or else now.
    fn finish(mut self) -> rusqlite::Result<Vec<Problem>> {
        losses::lead_to_backup(&mut self.found, self.settings);

        let stored = stored_problems(self.inbox)?;
        for problem in &mut self.found {
            if problem.since_ms != UNKNOWN_START {
                continue;
            }
            let earlier = stored
                .iter()
                .find(|one| one.kind == problem.kind.as_str() && one.subject == problem.subject);
            problem.since_ms = earlier.map_or(self.now_ms, |one| one.since_ms);
        }

        self.found
            .sort_by_key(|problem| (problem.severity, problem.kind));
        Ok(self.found)
    }
}

/// Adds a problem. The caller completes it through the returned reference.
fn add<'a>(
    found: &'a mut Vec<Problem>,
    kind: ProblemKind,
    severity: Severity,
    subject: &str,
    headline: impl Into<String>,
) -> &'a mut Problem {
    found.push_mut(Problem {
        kind,
        subject: subject.to_owned(),
        severity,
        since_ms: UNKNOWN_START,
        count: None,
        reason_code: None,
        headline: headline.into(),
        detail: String::new(),
        action: String::new(),
        command: commands::usual(kind, subject),
        fallback: None,
        difference_minutes: None,
        newest: None,
        expires_ms: None,
        may_be_replaced: false,
        may_lack_opt_outs: false,
        korean_steps: None,
    })
}

impl Problem {
    fn because(&mut self, detail: impl ToString) -> &mut Self {
        self.detail = detail.to_string().trim_end_matches('.').to_owned();
        self
    }

    fn since(&mut self, since_ms: Option<i64>) -> &mut Self {
        self.since_ms = since_ms.unwrap_or(UNKNOWN_START);
        self
    }

    fn advise(&mut self, action: impl Into<String>) -> &mut Self {
        self.action = action.into();
        self
    }

    /// Replaces the command that is usual for this kind of problem.
    fn run(&mut self, command: impl Into<String>) -> &mut Self {
        self.command = command.into();
        self
    }
}
