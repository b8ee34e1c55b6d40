//! Moves messages with a neutral payload to their route's fallback while their destination is down.
//! `tests/model/failover.rs` checks the rules.
//!
//! A turn moves only as many messages as the fallback can start at once. The backlog therefore
//! stays at its own destination, which sends it after recovering.
//!
//! If only a text was queued, the fallback takes the Alimtalk from the current template, unless the
//! template's text has changed.
//!
//! Moved messages return if the fallback is down too. Messages that an earlier route assigned to
//! the fallback move to the route's destination by the same rules. A message that names the
//! fallback stays there, but choosing the route's own destination for a list or on the page does
//! not count as naming it. The delay `fallback_after` starts again when the agent restarts. From a
//! shared outbox, an agent that is failing over also claims the messages that cannot move.
//!
//! # Invariants
//!
//! - **Only a message that no vendor can have changes its destination.** A message that a vendor
//!   had is sent again only as a copy (`src/store/inbox/actions/resend.rs`).
//! - A move never evades an opt-out: those of both destinations apply.

use std::collections::{BTreeSet, HashMap};
use std::time::{Duration, Instant};

use super::FinishedRequest;
use super::plan::{Plan, Planner};
use crate::base::current::SharedCell;
use crate::config::{Fallback, Settings};
use crate::engine::destination::{Destination, Permit};
use crate::ingest::render;
use crate::model::content::Rendered;
use crate::model::message::{DestinationName, Message, NotSentKind, Outcome};
use crate::model::reason::{Reason, ReasonCode};
use crate::policy::{Verdict, consent, route};
use crate::store::inbox::destinations::failover::{ActiveFailover, QueuePosition, origin};
use crate::store::inbox::{self, Waiting, opt_outs};

/// The most messages that one turn examines per `Direction`.
const EXAMINED_MAX: usize = 256;
/// The most messages with a close deadline that one turn examines per urgency, ahead of the queue.
const CLOSE_DEADLINES_MAX: u32 = 32;
/// Messages that could not be moved are examined again after this time, plus [`RESCAN_PER_SKIPPED`]
/// for each of them. The extra time bounds the cost of a large backlog.
const RESCAN_AFTER: Duration = Duration::from_secs(1);
const RESCAN_PER_SKIPPED: Duration = Duration::from_millis(2);

/// Moves messages between destinations. It holds no message state, so it needs no rollback after a
/// failed commit.
pub(super) struct Failover {
    directions: Vec<Direction>,
    demand: FailoverDemand,
}

/// The destinations that are down and have no movable message left in the inbox. Relays claim more
/// of their messages from shared outboxes, so that the fallback has messages to send.
#[derive(Clone, Default)]
pub(crate) struct FailoverDemand(SharedCell<Vec<DestinationName>>);

/// One direction in which messages can move: from a route's destination to its fallback, or back.
struct Direction {
    fallback: Fallback,
    from: usize,
    to: usize,
    /// True if this direction leads from the fallback to the route's destination. Messages that
    /// have failed over return without a delay.
    is_return: bool,
    /// For each urgency, the position of the last unmovable message. The next scan resumes after
    /// it.
    skipped: HashMap<i64, QueuePosition>,
    rescan_at: Option<Instant>,
    /// A message has left its own destination during the current outage.
    has_moved: bool,
}

impl FailoverDemand {
    pub(crate) fn contains(&self, name: &str) -> bool {
        self.0.lock().iter().any(|one| one.as_str() == name)
    }
}

impl Failover {
    pub(super) fn new(settings: &Settings, demand: FailoverDemand) -> Self {
        let index = |name: &str| {
            settings
                .destinations
                .iter()
                .position(|one| one.name == name)
        };

        let mut directions = Vec::new();
        for fallback in &settings.fallbacks {
            let Some(primary) = index(&fallback.route.destination) else {
                continue;
            };
            let Some(other) = index(&fallback.destination) else {
                continue;
            };

            directions.push(Direction::new(fallback, primary, other));
            directions.push(Direction {
                is_return: true,
                ..Direction::new(fallback, other, primary)
            });
        }

        Self { directions, demand }
    }

    /// Takes the routes from new settings. A destination knows itself how long it has been down, so
    /// a reload does not restart the delay.
    pub(super) fn reconfigure(&mut self, settings: &Settings) {
        let old = std::mem::replace(self, Self::new(settings, self.demand.clone()));

        for new in &mut self.directions {
            let is_same =
                |old: &&Direction| old.fallback == new.fallback && old.is_return == new.is_return;
            new.has_moved = old
                .directions
                .iter()
                .find(is_same)
                .is_some_and(|old| old.has_moved);
        }
    }

    /// Moves messages away from destinations that are down. Runs before the turn's claims.
    pub(super) fn run(&mut self, planner: &Planner<'_>, plan: &mut Plan) -> rusqlite::Result<()> {
        let mut demand = Vec::new();
        for direction in &mut self.directions {
            if plan.suspension.is_some() {
                break;
            }

            let capacity = direction.capacity(&plan.destinations, planner.mono);
            if capacity == 0 {
                continue;
            }

            let scan = direction.move_messages(planner, plan, capacity)?;
            if scan == Scan::RanOut && !direction.is_return {
                demand.push(plan.destinations[direction.from].name.clone());
            }
        }

        self.demand.0.set(demand);
        Ok(())
    }

    /// Whether another destination takes the messages of the one with the index `at`, or is about
    /// to take its next one.
    pub(super) fn relieves(
        &self,
        at: usize,
        planner: &Planner<'_>,
        plan: &Plan,
    ) -> rusqlite::Result<bool> {
        let from = &plan.destinations[at];
        let next = planner.turn.due(&from.name, 1)?.pop();

        for direction in self.directions.iter().filter(|one| one.from == at) {
            let to = &plan.destinations[direction.to];
            if to.paused || to.down_since().is_some() {
                continue;
            }

            let takes_next = match &next {
                Some(next) => direction.render_if_movable(planner, plan, next)?.is_some(),
                None => is_down_for(from, direction.fallback.after, planner.mono),
            };
            if direction.has_moved || takes_next {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The failovers that are moving messages now, for `status`.
    pub(super) fn active(&self, destinations: &[Destination]) -> BTreeSet<ActiveFailover> {
        self.directions
            .iter()
            .filter(|direction| direction.has_moved)
            .map(|direction| (&destinations[direction.from], &destinations[direction.to]))
            .filter(|(from, to)| !from.paused && !to.paused && to.down_since().is_none())
            .map(|(from, to)| ActiveFailover {
                from: from.name.to_string(),
                to: to.name.to_string(),
            })
            .collect()
    }
}

impl Planner<'_> {
    /// Returns `Postponed` to replace an outcome that could end the message before it can move
    /// to the route's other destination. There are two cases: repeated 503 refusals, which must not
    /// use up its attempts, and an opt-out that the worker finds after a failover, which may cover
    /// only the fallback. The next claim checks that opt-out again.
    pub(super) fn spare_for_failover(
        &self,
        destination: &mut Destination,
        done: &FinishedRequest,
    ) -> rusqlite::Result<Option<NotSentKind>> {
        let reply = &done.finished.reply;
        let is_unavailable = destination.track_availability(reply, self.mono);
        let Outcome::NotSent { kind, reason, .. } = &reply.outcome else {
            return Ok(None);
        };

        match kind {
            NotSentKind::Refused if is_unavailable && self.can_leave(destination, done)? => {
                destination.pause_while_unavailable(self.mono);
            }
            NotSentKind::NotAllowed if self.is_opt_out_after_move(reason, done.id)? => {}
            _ => return Ok(None),
        }

        Ok(Some(NotSentKind::Postponed))
    }

    /// Whether the message has a neutral payload, and its route offers another destination.
    fn can_leave(
        &self,
        destination: &Destination,
        done: &FinishedRequest,
    ) -> rusqlite::Result<bool> {
        let settings = self.rules.policy.settings();
        let Some(fallback) = route::fallback(settings, &done.kind) else {
            return Ok(false);
        };

        let pair = [fallback.route.destination.as_str(), &fallback.destination];
        Ok(pair.contains(&destination.name.as_str())
            && render::is_neutral(settings, &self.turn.input(done.id)?))
    }

    fn is_opt_out_after_move(&self, reason: &str, id: i64) -> rusqlite::Result<bool> {
        if Reason::parse(reason).code != ReasonCode::Consent {
            return Ok(false);
        }

        let message_id = self.turn.input(id)?.message_id;
        Ok(origin(self.turn, &message_id)?.is_some())
    }

    /// The reason to skip the message, if its recipient has opted out.
    pub(super) fn opt_out(&self, message: &Message) -> rusqlite::Result<Option<String>> {
        let opt_outs = opt_outs::of_recipient(self.turn, message, self.region)?;
        let settings = self.rules.policy.settings();
        Ok(consent::judge_at(settings, &opt_outs, message))
    }

    /// Moves a message back to its original destination, unless the recipient has opted out there
    /// too.
    pub(super) fn return_to_origin(&self, waiting: &Waiting) -> rusqlite::Result<Placement> {
        let Some(origin) = self.moved_from(waiting)? else {
            return Ok(Placement::Stays);
        };
        let Some((rendered, moved)) = self.render_for(waiting, &origin)? else {
            return Ok(Placement::Stays);
        };
        if self.opt_out(&moved)?.is_some() {
            return Ok(Placement::Stays);
        }

        self.turn.fail_over(waiting, &origin, &rendered)?;
        Ok(Placement::Moved)
    }

    /// The message's original destination, if it waits at another one now.
    fn moved_from(&self, waiting: &Waiting) -> rusqlite::Result<Option<DestinationName>> {
        let origin = origin(self.turn, &waiting.message.message_id)?;
        Ok(origin.filter(|origin| *origin != waiting.message.destination))
    }

    /// A moved message as its original destination would send it, with the channels that the
    /// fallback lacks. `same_text` compares this.
    pub(super) fn before_failover(&self, waiting: &Waiting) -> rusqlite::Result<Option<Message>> {
        if route::fallback(self.rules.policy.settings(), &waiting.message.kind).is_none() {
            return Ok(None);
        }
        let Some(origin) = self.moved_from(waiting)? else {
            return Ok(None);
        };

        let unmoved = self.render_for(waiting, &origin)?;
        Ok(unmoved.map(|(_, message)| message))
    }

    /// Renders the message for the destination `to`. Returns `None` if it must not be moved, or
    /// cannot be rendered for `to`.
    fn render_for(
        &self,
        waiting: &Waiting,
        to: &DestinationName,
    ) -> rusqlite::Result<Option<(Rendered, Message)>> {
        let turn = self.turn;
        let settings = self.rules.policy.settings();
        let may_move = render::is_neutral(settings, &waiting.message)
            && turn.was_never_received(waiting.id)?;
        if !may_move {
            return Ok(None);
        }

        let input = turn.input(waiting.id)?;
        let settings = &turn.settings_to_render(waiting.id, settings)?;
        let is_rendered = !render::is_needed(settings, &waiting.message, waiting.message_type);
        let current = is_rendered.then_some(&waiting.message);
        let Ok(rendered) = render::moved(settings, &input, current, to) else {
            return Ok(None);
        };

        let moved = rendered.apply(Message {
            destination: to.clone(),
            ..input
        });
        Ok(Some((rendered, moved)))
    }
}

fn free_slots(destination: &Destination, now: Instant) -> usize {
    match destination.permit(now) {
        Permit::Messages(count) => count,
        Permit::OneOfAnotherKind => 1,
        Permit::Probe | Permit::Nothing(_) => 0,
    }
}

fn is_down_for(destination: &Destination, time: Duration, now: Instant) -> bool {
    destination
        .down_since()
        .is_some_and(|since| now.saturating_duration_since(since) >= time)
}

/// Whether a message has changed its destination.
#[derive(PartialEq)]
pub(super) enum Placement {
    Moved,
    Stays,
}

/// How a search for messages to move has ended.
#[derive(PartialEq)]
enum Scan {
    /// The other destination could take more.
    RanOut,
    /// It has enough, or this turn has examined enough.
    Stopped,
}

impl Direction {
    fn new(fallback: &Fallback, from: usize, to: usize) -> Self {
        Self {
            fallback: fallback.clone(),
            from,
            to,
            is_return: false,
            skipped: HashMap::new(),
            rescan_at: None,
            has_moved: false,
        }
    }

    /// How many messages may move in this turn.
    fn capacity(&mut self, destinations: &[Destination], now: Instant) -> usize {
        let from = &destinations[self.from];
        let delay = if self.is_return {
            Duration::ZERO
        } else {
            self.fallback.after
        };

        let is_down = is_down_for(from, delay, now);
        if !is_down {
            self.has_moved = false;
        }

        // If the destination that is down may send a trial message now, nothing moves in this turn.
        if is_down && !from.paused && free_slots(from, now) == 0 {
            free_slots(&destinations[self.to], now)
        } else {
            0
        }
    }

    /// Moves due messages until `capacity` of them wait at the other destination.
    fn move_messages(
        &mut self,
        planner: &Planner<'_>,
        plan: &mut Plan,
        capacity: usize,
    ) -> rusqlite::Result<Scan> {
        if self.rescan_at.take_if(|at| *at <= planner.mono).is_some() {
            self.skipped.clear();
        }

        let turn = planner.turn;
        let from = &plan.destinations[self.from].name;
        let to = &plan.destinations[self.to].name;

        let mut examined = 0;
        for head in inbox::queue_heads(turn, from)? {
            let urgency = head.urgency;

            // Messages with a close deadline go first, wherever they stand in the queue.
            let close = turn.due_by_deadline(from, urgency, CLOSE_DEADLINES_MAX)?;
            let mut moved = 0;
            for waiting in close {
                if let Some(rendered) = self.render_if_movable(planner, plan, &waiting)?
                    && self.move_one(planner, &waiting, to, &rendered)? == Placement::Moved
                {
                    plan.has_more_work = true;
                    moved += 1;
                }
                if moved == capacity {
                    return Ok(Scan::Stopped);
                }
            }

            let mut position = self.skipped.get(&urgency).copied().unwrap_or_default();
            while let Some((next, waiting)) = turn.due_after(from, urgency, position)? {
                position = next;
                examined += 1;
                if examined > EXAMINED_MAX {
                    plan.has_more_work = true;
                    return Ok(Scan::Stopped);
                }
                if turn.has_messages_ahead(to, urgency, position.due_ms, capacity)? {
                    return Ok(Scan::Stopped);
                }

                let Some(rendered) = self.render_if_movable(planner, plan, &waiting)? else {
                    self.skip(urgency, position, planner.mono);
                    continue;
                };

                if self.move_one(planner, &waiting, to, &rendered)? == Placement::Moved {
                    // If the message is SKIPPED there, no request ends to trigger the next turn.
                    plan.has_more_work = true;
                }
            }
        }

        Ok(Scan::RanOut)
    }

    /// Moves one message, unless it must first wait for its outbox's requests to be read.
    fn move_one(
        &mut self,
        planner: &Planner<'_>,
        waiting: &Waiting,
        to: &DestinationName,
        rendered: &Rendered,
    ) -> rusqlite::Result<Placement> {
        if !planner.handle.requests.admits(planner.turn, waiting)? {
            return Ok(Placement::Stays);
        }

        let is_returning = origin(planner.turn, &waiting.message.message_id)?.as_ref() == Some(to);
        planner.turn.fail_over(waiting, to, rendered)?;

        let is_news = !self.is_return || !is_returning;
        if is_news && !self.has_moved {
            self.has_moved = true;

            let from = &waiting.message.destination;
            let kind = &self.fallback.route.kind;
            log::warn!("{from} is down: neutral messages of the route {kind:?} go to {to}");
        }
        Ok(Placement::Moved)
    }

    fn skip(&mut self, urgency: i64, position: QueuePosition, now: Instant) {
        self.skipped.insert(urgency, position);
        *self.rescan_at.get_or_insert(now + RESCAN_AFTER) += RESCAN_PER_SKIPPED;
    }

    /// Renders the message for the other destination. Returns `None` if it has to stay.
    fn render_if_movable(
        &self,
        planner: &Planner<'_>,
        plan: &Plan,
        waiting: &Waiting,
    ) -> rusqlite::Result<Option<Rendered>> {
        let turn = planner.turn;
        let settings = planner.rules.policy.settings();
        let to = &plan.destinations[self.to];
        let message = &waiting.message;

        let own = origin(turn, &message.message_id)?.unwrap_or_else(|| message.destination.clone());
        let is_going_home = own == to.name;

        // Of the fallback's own messages, only those move that an earlier route has assigned to it.
        if self.is_return && !is_going_home && turn.may_have_named_its_destination(waiting)? {
            return Ok(None);
        }

        let is_on_this_route = route::fallback(settings, &message.kind) == Some(&self.fallback);
        let has_lost_lease = plan
            .leases
            .iter()
            .any(|lease| lease.source == waiting.source && lease.until <= planner.mono);
        if !is_on_this_route || has_lost_lease {
            return Ok(None);
        }

        let from = &plan.destinations[self.from];
        if !is_going_home && !is_down_for(from, self.fallback.after, planner.mono) {
            return Ok(None);
        }

        let is_timed_by_arrival = planner.is_timed_by_arrival(waiting)?;
        let Verdict::Go(_) = planner.judge(message, to, is_timed_by_arrival)? else {
            return Ok(None);
        };
        let Some((rendered, mut moved)) = planner.render_for(waiting, &to.name)? else {
            return Ok(None);
        };

        // Opt-outs at the message's original destination still apply, and may cover a channel that
        // only the fallback would use.
        let mut is_opted_out_there = planner.opt_out(&moved)?.is_some();
        if !is_opted_out_there {
            moved.destination = own;
            is_opted_out_there = planner.opt_out(&moved)?.is_some();
        }

        // If the recipient has opted out at both destinations, move the message anyway, so that it
        // is SKIPPED now, not after the outage.
        if is_opted_out_there && planner.opt_out(message)?.is_none() {
            return Ok(None);
        }
        Ok(Some(rendered))
    }
}

#[cfg(test)]
mod tests;
