//! Schedules the requests that send no message: polls for delivery reports, and lookups.

use std::time::{Duration, Instant};

use super::Destination;
use super::comparison::Comparison;
use crate::adapters::NoReports;
use crate::config::{DestinationSettings, FollowUp};

const FETCH_PAUSE_MAX: Duration = Duration::from_secs(600);
/// The next poll starts early once the vendor has accepted this many messages. It waits for that
/// many because a vendor may block an agent that polls too often.
const EARLY_AFTER_ACCEPTED: u32 = 10;
/// How long lookups pause after one has failed, or when no message is due for a lookup.
const LOOKUP_PAUSE: Duration = Duration::from_secs(1);
/// A placeholder row id, for lookups that `compat` starts without naming a message. No row has this
/// id.
pub(crate) const UNNAMED: i64 = 0;

#[derive(Clone, Debug)]
pub(super) struct Polls {
    reports: Option<Fetching>,
    /// How long lookups must keep returning "never received" before that answer is trusted. `None`
    /// if it is never trusted.
    trusted_after: Option<Duration>,
    /// When to search for a message to look up. `None` if the vendor has no lookups.
    next_look_up: Option<Instant>,
    look_ups_paused_until: Instant,
    looking_up: Vec<i64>,
    comparison: Comparison,
    follow_up: Option<FollowUp>,
    /// Whether the last poll fetched reports instead of looking up a message. Fetches and lookups
    /// alternate while both are due.
    fetched_last: bool,
    message_since_poll: bool,
    last_started: Instant,
    /// Until this time, messages go before polls. If there is only one worker, this gives messages
    /// as much time as the last poll took.
    messages_first_until: Instant,
    /// Messages that the vendor says it never received, each with the time of the first such
    /// answer. The request may still be in transit.
    never_received: Vec<(i64, Instant)>,
}

#[derive(Clone, Debug)]
struct Fetching {
    every: Duration,
    pause: Duration,
    /// `None` while a fetch is in flight.
    next: Option<Instant>,
    trouble: Option<String>,
    early_interval: Option<Duration>,
    /// The earliest time to which `next` may be brought forward. `None` after a failure.
    earliest: Option<Instant>,
    /// Messages accepted since the last fetch started.
    accepted: u32,
}

impl Fetching {
    fn due(&self) -> Option<Instant> {
        let early = self
            .earliest
            .filter(|_| self.accepted >= EARLY_AFTER_ACCEPTED);
        self.next
            .map(|next| early.map_or(next, |early| early.min(next)))
    }
}

impl Polls {
    pub(super) fn new(settings: &DestinationSettings, now: Instant) -> Self {
        let can = settings.capabilities();
        let every = can.poll_interval();
        let trusted_after = can.never_received_after;
        let reports = every.map(|every| Fetching {
            every,
            pause: every,
            next: Some(now),
            trouble: None,
            early_interval: can.poll_reports_early(),
            earliest: None,
            accepted: 0,
        });
        Self {
            reports,
            trusted_after,
            next_look_up: can.lookup.then_some(now),
            look_ups_paused_until: now,
            looking_up: Vec::new(),
            comparison: Comparison::default(),
            follow_up: can.follow_up,
            fetched_last: false,
            message_since_poll: true,
            last_started: now,
            messages_first_until: now,
            never_received: Vec::new(),
        }
    }

    pub(super) fn started_message(&mut self) {
        self.message_since_poll = true;
    }

    pub(super) fn count_accepted(&mut self) {
        if let Some(reports) = &mut self.reports {
            reports.accepted = reports.accepted.saturating_add(1);
        }
    }

    fn next_fetch(&self) -> Option<Instant> {
        self.reports.as_ref()?.due()
    }

    fn in_flight(&self) -> usize {
        self.looking_up.len() + usize::from(self.reports.is_some() && self.next_fetch().is_none())
    }
}

impl Destination {
    /// Whether a worker is free and the vendor is available. Unknown outcomes do not stop polls,
    /// because a poll can settle those messages.
    pub fn may_poll(&self, now: Instant) -> bool {
        let is_slowed_down = self
            .slow_until
            .as_ref()
            .is_some_and(|(until, _)| now < *until);
        self.free > 0 && !self.probing && !is_slowed_down && self.link.why_tripped().is_none()
    }

    /// When the next fetch or lookup may start, or `None` if it must wait for an event. Polls count
    /// towards the rate limit, and use at most half of the workers, rounded up.
    pub(crate) fn next_poll(&self, now: Instant) -> Option<Instant> {
        let due = self
            .polls
            .next_fetch()
            .into_iter()
            .chain(self.polls.next_look_up)
            .min()?;
        let has_room =
            self.may_poll(now) && self.polls.in_flight() < self.settings.threads.div_ceil(2);
        has_room.then(|| due.max(self.earliest(now)))
    }

    pub(crate) fn polls_go_first(&self, now: Instant) -> bool {
        self.polls.message_since_poll && self.polls.messages_first_until <= now
    }

    pub(crate) fn follow_up(&self) -> Option<FollowUp> {
        self.polls.follow_up
    }

    fn start_poll(&mut self, now: Instant) {
        (self.polls.message_since_poll, self.polls.last_started) = (false, now);
        self.take_worker(now);
    }

    fn finish_poll(&mut self, now: Instant) {
        self.free += 1;
        if self.settings.threads == 1 {
            let took = now.saturating_duration_since(self.polls.last_started);
            self.polls.messages_first_until = now + took.min(self.timeout);
        }
    }

    /// If a fetch of reports is due, reserves a worker for it and returns true.
    pub fn start_fetch(&mut self, now: Instant) -> bool {
        let Some(reports) = &mut self.polls.reports else {
            return false;
        };
        let is_time = reports.due().is_some_and(|due| due <= now);
        if is_time {
            (reports.next, reports.accepted) = (None, 0);
            self.polls.fetched_last = true;
            self.start_poll(now);
        }
        is_time
    }

    /// Records a fetch and frees its worker. `Ok(true)` means that more reports may be waiting.
    pub fn finish_fetch(&mut self, outcome: Result<bool, &NoReports>, now: Instant) {
        self.finish_poll(now);
        let Some(reports) = &mut self.polls.reports else {
            return;
        };
        let pause = match outcome {
            Ok(more) => {
                reports.pause = reports.every;
                if more { Duration::ZERO } else { reports.every }
            }
            Err(refused) => {
                reports.pause = (reports.pause * 2).min(FETCH_PAUSE_MAX).max(reports.every);
                reports
                    .pause
                    .max(refused.wait.unwrap_or_default().min(FETCH_PAUSE_MAX))
            }
        };
        reports.next = Some(now + pause);
        reports.earliest = reports
            .early_interval
            .filter(|_| outcome.is_ok())
            .map(|interval| now + interval);
        reports.trouble = outcome.err().map(|refused| refused.reason.clone());
    }

    /// Why the last fetch of reports failed.
    pub fn reports_trouble(&self) -> Option<&str> {
        self.polls.reports.as_ref()?.trouble.as_deref()
    }

    pub(crate) fn look_up_is_next(&self, now: Instant) -> bool {
        let is_due = |next: Option<Instant>| next.is_some_and(|next| next <= now);
        is_due(self.polls.next_look_up)
            && (self.polls.fetched_last || !is_due(self.polls.next_fetch()))
    }

    pub(crate) fn comparison(&mut self) -> &mut Comparison {
        &mut self.polls.comparison
    }

    pub(crate) fn look_ups_in_flight(&self) -> &[i64] {
        &self.polls.looking_up
    }

    pub(crate) fn pause_look_ups(&mut self, wait: Option<Duration>, now: Instant) {
        let until = now
            + wait
                .unwrap_or_default()
                .clamp(LOOKUP_PAUSE, FETCH_PAUSE_MAX);
        self.polls.look_ups_paused_until = self.polls.look_ups_paused_until.max(until);
        self.look_up_at(until);
    }

    /// Delays the next search for a message to look up, after finding none.
    pub(crate) fn idle_look_ups(&mut self, now: Instant) {
        self.look_up_at(now + LOOKUP_PAUSE);
    }

    pub(super) fn look_up_at(&mut self, moment: Instant) {
        if let Some(next) = &mut self.polls.next_look_up {
            *next = moment.max(self.polls.look_ups_paused_until);
        }
    }

    pub(crate) fn start_look_up_of(&mut self, id: i64, now: Instant) {
        self.polls.looking_up.push(id);
        self.polls.fetched_last = false;
        self.start_poll(now);
    }

    /// Discards a message's lookup results, which a newer request has made obsolete.
    pub fn forget_look_ups(&mut self, id: i64) {
        self.polls.never_received.retain(|(known, _)| *known != id);
    }

    /// Records a lookup and frees its worker. True if the vendor has reported "never received" for
    /// long enough to be trusted.
    pub fn finish_look_up(&mut self, id: i64, never_received: bool, now: Instant) -> bool {
        self.finish_poll(now);
        let polls = &mut self.polls;
        polls
            .looking_up
            .retain(|known| ![id, UNNAMED].contains(known));
        if !never_received {
            polls.never_received.retain(|(known, _)| *known != id);
            return false;
        }
        let since = match polls.never_received.iter().find(|(known, _)| *known == id) {
            Some((_, since)) => *since,
            None => {
                polls.never_received.push((id, now));
                now
            }
        };
        polls
            .trusted_after
            .is_some_and(|after| now.saturating_duration_since(since) >= after)
    }
}
