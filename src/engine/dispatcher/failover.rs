//! Moves messages with a neutral payload to their route's fallback while their destination is down.
//! `tests/model/failover.rs` checks the rules.
//!
//! A turn moves only as many messages as the fallback can start at once. The backlog therefore
//! stays at its own destination, which sends it after recovering.

use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use super::FinishedRequest;
use super::plan::{Plan, Planner};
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
pub(crate) struct FailoverDemand(Arc<Mutex<Vec<DestinationName>>>);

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
        self.0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .iter()
            .any(|one| one.as_str() == name)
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
        let both_directions =
            |fallback: &Fallback| {
                let primary = index(&fallback.route.destination)?;
                let other = index(&fallback.destination)?;
                Some([(primary, other, false), (other, primary, true)].map(
                    |(from, to, is_return)| Direction {
                        fallback: fallback.clone(),
                        from,
                        to,
                        is_return,
                        skipped: HashMap::new(),
                        rescan_at: None,
                        has_moved: false,
                    },
                ))
            };
        Self {
            directions: settings
                .fallbacks
                .iter()
                .filter_map(both_directions)
                .flatten()
                .collect(),
            demand,
        }
    }

    /// The time for which a destination has been down belongs to the destination, so it survives
    /// this.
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
            let capacity = if plan.suspension.is_none() {
                direction.capacity(&plan.destinations, planner.mono)
            } else {
                0
            };
            if capacity > 0
                && direction.move_messages(planner, plan, capacity)? == Scan::RanOut
                && !direction.is_return
            {
                demand.push(plan.destinations[direction.from].name.clone());
            }
        }
        *self.demand.0.lock().unwrap_or_else(PoisonError::into_inner) = demand;
        Ok(())
    }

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
    /// Returns a `Postponed` outcome to replace one that could end the message before it can move
    /// to the route's other destination. There are two cases: repeated 503 refusals, which must not
    /// use up its attempts, and an opt-out that the worker finds after a failover, which may cover
    /// only the fallback. The next claim checks that opt-out again.
    pub(super) fn spare_for_failover(
        &self,
        destination: &mut Destination,
        done: &FinishedRequest,
    ) -> rusqlite::Result<Option<Outcome>> {
        let reply = &done.finished.reply;
        let settings = self.rules.policy.settings();
        if destination.track_availability(reply, self.mono)
            && let Outcome::NotSent {
                kind: NotSentKind::Refused,
                code,
                reason,
                proof,
            } = reply.outcome.clone()
            && let Some(fallback) = route::fallback(settings, &done.kind)
            && [fallback.route.destination.as_str(), &fallback.destination]
                .contains(&destination.name.as_str())
            && render::is_neutral(settings, &self.turn.input(done.id)?)
        {
            destination.pause_while_unavailable(self.mono);
            return Ok(Some(Outcome::NotSent {
                kind: NotSentKind::Postponed,
                code,
                reason,
                proof,
            }));
        }
        if let Outcome::NotSent {
            kind: NotSentKind::NotAllowed,
            reason,
            ..
        } = &reply.outcome
            && Reason::parse(reason).code == ReasonCode::Consent
            && origin(self.turn, &self.turn.input(done.id)?.message_id)?.is_some()
            && let Outcome::NotSent {
                code,
                reason,
                proof,
                ..
            } = reply.outcome.clone()
        {
            return Ok(Some(Outcome::NotSent {
                kind: NotSentKind::Postponed,
                code,
                reason,
                proof,
            }));
        }
        Ok(None)
    }

    pub(super) fn opt_out(&self, message: &Message) -> rusqlite::Result<Option<String>> {
        let opt_outs = opt_outs::of_recipient(self.turn, message, self.region)?;
        Ok(consent::judge_at(
            self.rules.policy.settings(),
            &opt_outs,
            message,
        ))
    }

    /// Moves a message back to its original destination, unless the recipient has opted out there
    /// too.
    pub(super) fn return_to_origin(&self, waiting: &Waiting) -> rusqlite::Result<Placement> {
        let origin = origin(self.turn, &waiting.message.message_id)?;
        if let Some(origin) = origin.filter(|origin| *origin != waiting.message.destination)
            && let Some((rendered, moved)) = self.render_for(waiting, &origin)?
            && self.opt_out(&moved)?.is_none()
        {
            self.turn.fail_over(waiting, &origin, &rendered)?;
            return Ok(Placement::Moved);
        }
        Ok(Placement::Stays)
    }

    /// A moved message as its original destination would send it, with the channels that the
    /// fallback lacks. `same_text` compares this.
    pub(super) fn before_failover(&self, waiting: &Waiting) -> rusqlite::Result<Option<Message>> {
        if route::fallback(self.rules.policy.settings(), &waiting.message.kind).is_none() {
            return Ok(None);
        }
        match origin(self.turn, &waiting.message.message_id)? {
            Some(origin) if origin != waiting.message.destination => Ok(self
                .render_for(waiting, &origin)?
                .map(|(_, message)| message)),
            _ => Ok(None),
        }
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
        let rendered = render::moved(
            settings,
            &input,
            is_rendered.then_some(&waiting.message),
            to,
        )
        .ok();
        Ok(rendered.map(|rendered| {
            let moved = rendered.apply(Message {
                destination: to.clone(),
                ..input
            });
            (rendered, moved)
        }))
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
    fn capacity(&mut self, destinations: &[Destination], now: Instant) -> usize {
        let from = &destinations[self.from];
        let is_down = is_down_for(
            from,
            if self.is_return {
                Duration::ZERO
            } else {
                self.fallback.after
            },
            now,
        );
        self.has_moved &= is_down;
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
        for urgency in inbox::queue_heads(turn, from)?
            .into_iter()
            .map(|head| head.urgency)
        {
            let close = turn.due_by_deadline(from, urgency, CLOSE_DEADLINES_MAX)?;
            let mut moved = 0;
            for waiting in close {
                if let Some(rendered) = self.render_if_movable(planner, plan, &waiting)?
                    && self.move_one(planner, &waiting, to, &rendered)? == Placement::Moved
                {
                    plan.more = true;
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
                plan.more |= examined > EXAMINED_MAX;
                if examined > EXAMINED_MAX
                    || turn.has_messages_ahead(to, urgency, position.due_ms, capacity)?
                {
                    return Ok(Scan::Stopped);
                }

                match self.render_if_movable(planner, plan, &waiting)? {
                    None => self.skip(urgency, position, planner.mono),
                    // Start the next turn at once: if the message is SKIPPED, no request ends to
                    // trigger one.
                    Some(rendered) => {
                        plan.more |=
                            self.move_one(planner, &waiting, to, &rendered)? == Placement::Moved
                    }
                }
            }
        }
        Ok(Scan::RanOut)
    }

    /// The message stays if it must first wait for its outbox's requests to be read.
    fn move_one(
        &mut self,
        planner: &Planner<'_>,
        waiting: &Waiting,
        to: &DestinationName,
        rendered: &Rendered,
    ) -> rusqlite::Result<Placement> {
        if !planner.requests.admits(planner.turn, waiting)? {
            return Ok(Placement::Stays);
        }

        let is_returning = origin(planner.turn, &waiting.message.message_id)?.as_ref() == Some(to);
        planner.turn.fail_over(waiting, to, rendered)?;

        let is_news = !self.is_return || !is_returning;
        if is_news && !std::mem::replace(&mut self.has_moved, true) {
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
        let has_lost_lease = plan
            .leases
            .iter()
            .any(|lease| lease.source == waiting.source && lease.until <= planner.mono);
        let own = origin(turn, &message.message_id)?.unwrap_or_else(|| message.destination.clone());
        // Of the fallback's own messages, only those move that an earlier route has assigned to it.
        if self.is_return && own != to.name && turn.may_have_named_its_destination(waiting)? {
            return Ok(None);
        }

        let may_move = route::fallback(settings, &message.kind) == Some(&self.fallback)
            && !has_lost_lease
            && (own == to.name
                || is_down_for(
                    &plan.destinations[self.from],
                    self.fallback.after,
                    planner.mono,
                ))
            && matches!(
                planner.judge(message, to, planner.is_timed_by_arrival(waiting)?),
                Verdict::Go(_)
            );
        if !may_move {
            return Ok(None);
        }
        let Some((rendered, moved)) = planner.render_for(waiting, &to.name)? else {
            return Ok(None);
        };
        // Opt-outs at the message's original destination still apply, and may cover a channel that
        // only the fallback would use.
        let is_opted_out_there = planner.opt_out(&moved)?.is_some()
            || planner
                .opt_out(&Message {
                    destination: own,
                    ..moved
                })?
                .is_some();
        // If the recipient has opted out at both destinations, move the message anyway, so that it
        // is SKIPPED now, not after the outage.
        Ok((!is_opted_out_there || planner.opt_out(message)?.is_some()).then_some(rendered))
    }
}
