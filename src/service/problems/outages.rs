//! Follows an outage, and sums it up once its backlog has been dealt with. Alerts about the outage
//! itself may never have got through.
//!
//! An outage lasts while any destination in use is closed, and is stored in `inbox.db`. Once it has
//! been over for `SETTLED_MS` and its backlog has been worked off, its messages are counted, and a
//! summary replaces it. The counts are updated for as long as some of those messages still wait.

use std::time::{Duration, Instant};

use rusqlite::Connection;

use super::Survey;
use crate::base::clock;
use crate::base::text::format;
use crate::config::Settings;
use crate::engine::dispatcher::ToDispatcher;
use crate::model::condition::{DestinationCondition, Scope};
use crate::model::message::DestinationName;
use crate::model::problem::{ProblemKind, Severity};
use crate::store::inbox::problems::outages::{Counts, Outage, Summary};
use crate::store::inbox::{self, DestinationRow};

/// How long an outage must have been over. A link that fails again within this time has had one
/// outage, not two. An outage that is shorter than this gets no summary.
const SETTLED_MS: i64 = 30_000;
/// While messages of the last outage still wait, as for the morning, its summary is updated this
/// often.
const RECOUNT_EVERY: Duration = Duration::from_secs(300);

pub(crate) struct OutageTracker {
    next_recount: Instant,
}

impl OutageTracker {
    pub(crate) fn new() -> Self {
        Self {
            next_recount: clock::mono(),
        }
    }

    /// Updates the stored outage, or sums it up. If a write fails, the next call repeats it.
    pub(crate) fn follow(
        &mut self,
        settings: &Settings,
        inbox: &Connection,
        dispatcher: &ToDispatcher,
    ) -> rusqlite::Result<()> {
        let now = clock::now();
        let rows = inbox::destinations(inbox)?;
        let stored = Outage::current(inbox)?;

        let outage = updated(stored.clone(), settings, &rows, inbox, now.ms);
        if outage != stored {
            let _ = dispatcher.write(move |turn| turn.store_outage(outage.as_ref()));
            return Ok(());
        }

        let Some(outage) = outage else {
            return self.recount(inbox, dispatcher, now.ms);
        };
        if now.trusted && is_dealt_with(&outage, settings, &rows, inbox, now.ms)? {
            self.sum_up(outage, inbox, dispatcher, now.ms)?;
        }
        Ok(())
    }

    /// Ends the stored outage, and stores its summary if it has affected messages.
    fn sum_up(
        &mut self,
        outage: Outage,
        inbox: &Connection,
        dispatcher: &ToDispatcher,
        now_ms: i64,
    ) -> rusqlite::Result<()> {
        let summary = Summary {
            counts: outage.count(inbox, now_ms)?,
            outage,
        };
        let matters = summary.counts != Counts::default()
            && summary.ended_ms() - summary.outage.began_ms >= SETTLED_MS;

        self.next_recount = clock::mono() + RECOUNT_EVERY;
        let _ = dispatcher.write(move |turn| {
            turn.store_outage(None)?;
            if matters {
                turn.store_outage_summary(&summary)?;
            }
            Ok(())
        });
        Ok(())
    }

    /// Updates the last summary, if some of its messages were still waiting to be sent or resent.
    fn recount(
        &mut self,
        inbox: &Connection,
        dispatcher: &ToDispatcher,
        now_ms: i64,
    ) -> rusqlite::Result<()> {
        if self.next_recount > clock::mono() {
            return Ok(());
        }
        let recent = Summary::recent(inbox, now_ms)?;
        let can_change =
            |summary: &Summary| summary.counts.waiting + summary.counts.undelivered_open > 0;
        let Some(old) = recent.filter(can_change) else {
            return Ok(());
        };

        let new = Summary {
            counts: old.outage.count(inbox, now_ms)?,
            outage: old.outage.clone(),
        };
        // A message in flight is in none of the counts.
        if old.outage.has_requests_in_flight(inbox)? {
            return Ok(());
        }

        self.next_recount = clock::mono() + RECOUNT_EVERY;
        if new != old {
            let _ = dispatcher.write(move |turn| turn.store_outage_summary(&new));
        }
        Ok(())
    }
}

/// Begins, extends or ends an outage, according to the destinations that are closed now.
fn updated(
    mut outage: Option<Outage>,
    settings: &Settings,
    rows: &[DestinationRow],
    inbox: &Connection,
    now_ms: i64,
) -> Option<Outage> {
    // A paused destination and an idle fallback stay closed, because they try nothing. They
    // would keep an outage from ever ending.
    let is_in_use = |row: &DestinationRow| {
        row.paused_at_ms.is_none()
            && (settings
                .routes
                .iter()
                .any(|route| route.destination == row.name)
                || inbox::next_due_ms(inbox, &DestinationName::new(&row.name))
                    .map_or(true, |due_ms| due_ms.is_some()))
    };
    let is_closed = |row: &&DestinationRow| {
        row.condition() == Some(DestinationCondition::Closed)
            && settings.destination(&row.name).is_some()
            && is_in_use(row)
    };
    let mut closed = rows.iter().filter(is_closed).peekable();

    if let Some(outage) = &mut outage
        && closed.peek().is_none()
    {
        outage.ended_ms.get_or_insert(now_ms);
    }
    for row in closed {
        let outage = outage.get_or_insert(Outage {
            began_ms: row.since_ms.unwrap_or(now_ms),
            ..Outage::default()
        });
        outage.destinations.insert(row.name.clone());
        outage.ended_ms = None;
    }
    outage
}

/// Whether every message from before the outage's end has been sent, has ended, or waits for
/// something other than its turn.
fn is_dealt_with(
    outage: &Outage,
    settings: &Settings,
    rows: &[DestinationRow],
    inbox: &Connection,
    now_ms: i64,
) -> rusqlite::Result<bool> {
    let Some(ended_ms) = outage.ended_ms else {
        return Ok(false);
    };
    if (now_ms - ended_ms).abs() < SETTLED_MS {
        return Ok(false);
    }

    let is_paused = |name: &str| {
        rows.iter()
            .any(|row| row.paused_at_ms.is_some() && Scope::parse(&row.name).covers(name))
    };
    for destination in &settings.destinations {
        if is_paused(&destination.name) {
            continue;
        }
        let due_ms = inbox::next_due_ms(inbox, &DestinationName::new(&destination.name))?;
        if due_ms.is_some_and(|due_ms| due_ms <= ended_ms.min(now_ms)) {
            return Ok(false);
        }
    }

    Ok(!outage.has_requests_in_flight(inbox)?)
}

impl Survey<'_> {
    pub(super) fn last_outage(&mut self) -> rusqlite::Result<()> {
        let Some(summary) = Summary::recent(self.inbox, self.now_ms)? else {
            return Ok(());
        };

        let Outage {
            began_ms,
            destinations,
            was_agent_down,
            ..
        } = &summary.outage;
        let ended_ms = summary.ended_ms();
        let Counts {
            sent_late,
            expired,
            held,
            unknown,
            waiting,
            undelivered,
            undelivered_open,
        } = summary.counts;

        let closed = destinations
            .iter()
            .map(|name| format!("{name} was unavailable"));
        let mut causes: Vec<String> = closed.collect();
        if *was_agent_down {
            causes.push("the agent was not running".into());
        }
        let at = |ms| format::date_and_time(ms, &self.settings.agent.timezone);
        let detail = format!(
            "{}, between {} and {}. Messages: {sent_late} sent late, {expired} expired, {held} held, {unknown} unknown, {waiting} still waiting, {undelivered} undelivered",
            causes.join(" and "),
            at(*began_ms),
            at(ended_ms)
        );

        let need_attention = summary.counts.need_attention();
        let action = match (waiting, need_attention) {
            (1.., _) => {
                "`onceward queue --state PENDING` says what they wait for, and `onceward cancel --all --older-than 1d` drops the oldest"
            }
            (0, 1..) if undelivered_open > 0 => {
                "Undelivered messages go again only with `resend`. See `onceward queue --trouble`"
            }
            (0, 1..) => "See `onceward queue --state EXPIRED,HELD,ERROR`",
            (0, 0) if undelivered > 0 => {
                "The undelivered ones have been resent or handled. No action is needed"
            }
            (0, 0) => "No action is needed",
        };
        let command = match (waiting, need_attention) {
            (1.., _) => "onceward queue --state PENDING",
            (0, 1..) => "onceward queue --trouble",
            (0, 0) => "",
        };
        let headline = format!(
            "An outage of {} has ended",
            format::span(ended_ms - began_ms)
        );

        self.add(ProblemKind::OutageEnded, Severity::Notice, "", headline)
            .because(detail)
            .since(Some(*began_ms))
            .advise(action)
            .run(command);
        Ok(())
    }
}
