//! The gate that postpones a message which a job's next run may still stop.
//!
//! Only the wait for missing refusals can cost a message its deadline. The other two take at most half of
//! the time in which it can go, which leaves the other half for sending.

use super::{Candidate, Decision, Planner};
use crate::base::clock::{self, Now};
use crate::model::message::Message;
use crate::policy::{Policy, Stage, Verdict};
use crate::store::inbox::Waiting;
use crate::store::inbox::jobs::{first_run, unread};
use crate::store::inbox::record::age;

pub(super) fn have_run(
    planner: &Planner<'_>,
    candidate: &mut Candidate<'_>,
) -> rusqlite::Result<Decision> {
    let message = &candidate.waiting.message;
    let settings = planner.rules.policy.settings();
    if let Some(reason) = first_run::lacks_refusals(planner.turn, settings, message)? {
        let recheck_ms = planner.now.ms + clock::ms(first_run::WAIT_MAX);
        let until_ms = recheck_ms.min(message.expires_at_ms.unwrap_or(recheck_ms));
        return Ok(Decision::Postpone { until_ms, reason });
    }

    match since_the_start(planner, message)? {
        Decision::Pass => since_the_ingest(planner, &candidate.waiting),
        postponed => Ok(postponed),
    }
}

/// Waits for a job's first run since the agent's start.
fn since_the_start(planner: &Planner<'_>, message: &Message) -> rusqlite::Result<Decision> {
    let Planner {
        turn,
        jobs_awaited_since: since,
        mono,
        now,
        ..
    } = *planner;
    let started = planner.handle.started;
    let waited = mono.saturating_duration_since(since);
    if waited >= first_run::WAIT_MAX {
        return Ok(Decision::Pass);
    }
    let Some((job, end)) = first_run::awaited(turn, message, started, since, mono, now.ms)? else {
        return Ok(Decision::Pass);
    };

    let outlook = Outlook::of(planner, message)?;
    let mut until_ms = now.ms + clock::ms(end - mono);
    if message.expires_at_ms.is_some() {
        let first_ms = message.not_before_ms.max(now.ms - clock::ms(waited));
        until_ms = until_ms.min(first_ms.midpoint(outlook.last_ms()));
    }
    Ok(outlook.postpone(until_ms, first_run::reason(&job)))
}

/// Waits for a run that reads the flag of an advertisement's customer. That wait is part of every day, so
/// it lets the hours for advertising end if the message can still go in the morning.
fn since_the_ingest(planner: &Planner<'_>, waiting: &Waiting) -> rusqlite::Result<Decision> {
    let Waiting { id, message, .. } = waiting;
    let settings = planner.rules.policy.settings();
    let Some(wait) = unread::wait(planner.turn, settings, *id, message, planner.now.ms)? else {
        return Ok(Decision::Pass);
    };

    // A long wait goes in steps, so that it can use all the time for which the message can still go.
    let step_ms = planner.now.ms + clock::ms(first_run::WAIT_MAX);
    let first_ms = message.not_before_ms.max(wait.since_ms);
    let half_ms = first_ms.midpoint(message.expires_at_ms.unwrap_or(i64::MAX));
    let mut until_ms = wait.until_ms.min(step_ms).min(half_ms);

    let outlook = Outlook::of(planner, message)?;
    if outlook.is_lost_at(until_ms) {
        until_ms = until_ms.min(first_ms.midpoint(outlook.last_ms()));
    }
    Ok(outlook.postpone(until_ms, wait.reason))
}

/// What the sending rules will say about a message that they let go now.
struct Outlook<'a> {
    policy: &'a Policy,
    message: &'a Message,
    age_from_ms: i64,
    now_ms: i64,
}

impl<'a> Outlook<'a> {
    fn of(planner: &'a Planner<'_>, message: &'a Message) -> rusqlite::Result<Self> {
        Ok(Self {
            policy: &planner.rules.policy,
            message,
            age_from_ms: age::start_ms(planner.turn, message)?,
            now_ms: planner.now.ms,
        })
    }

    fn verdict_at(&self, ms: i64) -> Verdict {
        self.policy
            .judge_aged(self.message, self.age_from_ms, Stage::Claim, Now::sure(ms))
    }

    /// Its deadline, or the end of today's hours for advertising if that is earlier.
    fn last_ms(&self) -> i64 {
        let deadline_ms = self.message.expires_at_ms.unwrap_or(i64::MAX);
        match self.verdict_at(self.now_ms) {
            Verdict::Go(Some(last_ms)) => last_ms.min(deadline_ms),
            _ => deadline_ms,
        }
    }

    /// Whether it would never go, if it waited until then.
    fn is_lost_at(&self, ms: i64) -> bool {
        match self.verdict_at(ms) {
            Verdict::Go(_) => false,
            Verdict::Wait { until_ms, .. } => {
                self.message.expires_at_ms.is_some_and(|ms| ms <= until_ms)
            }
            Verdict::Expire(_) | Verdict::Skip(_) => true,
        }
    }

    /// Postpones the message, unless that would lose it.
    fn postpone(&self, until_ms: i64, reason: String) -> Decision {
        if until_ms <= self.now_ms || self.is_lost_at(until_ms) {
            return Decision::Pass;
        }
        Decision::Postpone { until_ms, reason }
    }
}
