//! Schedules the requests that send no message, called *polls*: fetches of delivery reports, and
//! lookups of single messages.
//!
//! Polls use the same workers and the same rate limit as messages, so neither may starve the other.
//! Polls get at most half of the workers, and go before waiting messages only if a message has
//! started since the last poll. While both kinds of poll are due, they alternate.
//!
//! # Invariants
//!
//! - **"Never received" is trusted only once the vendor has kept saying so for long enough.** The
//!   request may still be in transit, and the answer allows the message to be sent again.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::Destination;
use super::comparison::Comparison;
use crate::adapters::NoReports;
use crate::config::{DestinationSettings, FollowUp};

/// The longest pause after a failed poll, even if the vendor asks for more.
const FETCH_PAUSE_MAX: Duration = Duration::from_secs(600);
/// The next poll starts early once the vendor has accepted this many messages. It waits for that
/// many because a vendor may block an agent that polls too often.
const EARLY_AFTER_ACCEPTED: u32 = 10;
/// How long lookups pause after one has failed, or when no message is due for a lookup.
const LOOKUP_PAUSE: Duration = Duration::from_secs(1);

/// The schedule of one destination's polls.
#[derive(Clone, Debug)]
pub(super) struct Polls {
    /// `None` if the destination does not fetch reports.
    reports: Option<Fetching>,
    /// How long lookups must keep returning "never received" before that answer is trusted. `None`
    /// if it is never trusted.
    trusted_after: Option<Duration>,
    /// When to search for a message to look up. `None` if the vendor has no lookups.
    next_look_up: Option<Instant>,
    look_ups_paused_until: Instant,
    /// The inbox rows whose lookups are in flight.
    looking_up: Vec<i64>,
    comparison: Comparison,
    follow_up: Option<FollowUp>,
    /// Whether the last poll fetched reports instead of looking up a message. Fetches and lookups
    /// alternate while both are due.
    fetched_last: bool,
    /// Whether a message has started since the last poll did.
    message_since_poll: bool,
    /// When the last poll started.
    last_started: Instant,
    /// Until this time, messages go before polls. If there is only one worker, this gives messages
    /// as much time as the last poll took.
    messages_first_until: Instant,
    /// Messages that the vendor says it never received, each with the time of the first such
    /// answer. The request may still be in transit.
    never_received: BTreeMap<i64, Instant>,
}

/// The schedule of the fetches of delivery reports.
#[derive(Clone, Debug)]
struct Fetching {
    /// The regular interval.
    every: Duration,
    /// The current backoff, which doubles with each failure.
    pause: Duration,
    /// The time of the next fetch. `None` while one is in flight.
    next: Option<Instant>,
    /// Why the last fetch failed.
    trouble: Option<String>,
    /// The shortest interval, if the vendor allows early fetches.
    early_interval: Option<Duration>,
    /// The earliest time to which `next` may be brought forward. `None` after a failure.
    earliest: Option<Instant>,
    /// Messages accepted since the last fetch started.
    accepted: u32,
}

impl Fetching {
    /// When the next fetch is due. `None` while one is in flight.
    fn due(&self) -> Option<Instant> {
        let next = self.next?;
        match self.earliest {
            Some(earliest) if self.accepted >= EARLY_AFTER_ACCEPTED => Some(earliest.min(next)),
            _ => Some(next),
        }
    }

    /// Schedules the next fetch after a successful one. It is due at once if the vendor has more
    /// reports.
    fn succeeded(&mut self, has_more: bool, now: Instant) {
        self.pause = self.every;
        self.next = Some(if has_more { now } else { now + self.every });
        self.earliest = self.early_interval.map(|interval| now + interval);
        self.trouble = None;
    }

    /// Backs off, for at least as long as the vendor has asked.
    fn failed(&mut self, failure: &NoReports, now: Instant) {
        let asked = failure.wait.unwrap_or_default().min(FETCH_PAUSE_MAX);

        self.pause = (self.pause * 2).min(FETCH_PAUSE_MAX).max(self.every);
        self.next = Some(now + self.pause.max(asked));
        self.earliest = None;
        self.trouble = Some(failure.reason.clone());
    }
}

impl Polls {
    pub(super) fn new(settings: &DestinationSettings, now: Instant) -> Self {
        let capabilities = settings.capabilities();
        let reports = capabilities.poll_interval().map(|every| Fetching {
            every,
            pause: every,
            next: Some(now),
            trouble: None,
            early_interval: capabilities.poll_reports_early(),
            earliest: None,
            accepted: 0,
        });

        Self {
            reports,
            trusted_after: capabilities.never_received_after,
            next_look_up: capabilities.lookup.then_some(now),
            look_ups_paused_until: now,
            looking_up: Vec::new(),
            comparison: Comparison::default(),
            follow_up: capabilities.follow_up,
            fetched_last: false,
            message_since_poll: true,
            last_started: now,
            messages_first_until: now,
            never_received: BTreeMap::new(),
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
        let is_fetching = self.reports.is_some() && self.next_fetch().is_none();
        self.looking_up.len() + usize::from(is_fetching)
    }
}

impl Destination {
    /// Whether a worker is free and the vendor is available. Unknown outcomes do not stop polls,
    /// because a poll can settle those messages.
    pub(crate) fn may_poll(&self, now: Instant) -> bool {
        let is_slowed_down = self.slowed_down_until(now).is_some();
        self.free > 0 && !self.probing && !is_slowed_down && self.link.why_tripped().is_none()
    }

    /// When the next fetch or lookup may start, or `None` if it must wait for an event. Polls count
    /// towards the rate limit, and use at most half of the workers, rounded up.
    pub(crate) fn next_poll(&self, now: Instant) -> Option<Instant> {
        let next_polls = [self.polls.next_fetch(), self.polls.next_look_up];
        let due = next_polls.into_iter().flatten().min()?;

        let workers_for_polls = self.settings.threads.div_ceil(2);
        if !self.may_poll(now) || self.polls.in_flight() >= workers_for_polls {
            return None;
        }
        Some(due.max(self.earliest_start(now)))
    }

    /// Whether a due poll goes before the waiting messages.
    pub(crate) fn polls_go_first(&self, now: Instant) -> bool {
        self.polls.message_since_poll && self.polls.messages_first_until <= now
    }

    pub(crate) fn follow_up(&self) -> Option<FollowUp> {
        self.polls.follow_up
    }

    fn start_poll(&mut self, now: Instant) {
        self.polls.message_since_poll = false;
        self.polls.last_started = now;
        self.take_worker(now);
    }

    fn finish_poll(&mut self, now: Instant) {
        self.free += 1;

        if self.settings.threads == 1 {
            let took = now.saturating_duration_since(self.polls.last_started);
            self.polls.messages_first_until = now + took.min(self.settings.timeout);
        }
    }

    /// If a fetch of reports is due, reserves a worker for it and returns true.
    pub(crate) fn start_fetch(&mut self, now: Instant) -> bool {
        let Some(reports) = &mut self.polls.reports else {
            return false;
        };
        if reports.due().is_none_or(|due| now < due) {
            return false;
        }

        reports.next = None;
        reports.accepted = 0;
        self.polls.fetched_last = true;
        self.start_poll(now);
        true
    }

    /// Records a fetch and frees its worker. `Ok(true)` means that more reports may be waiting.
    pub(crate) fn finish_fetch(&mut self, outcome: Result<bool, &NoReports>, now: Instant) {
        self.finish_poll(now);

        let Some(reports) = &mut self.polls.reports else {
            return;
        };
        match outcome {
            Ok(has_more) => reports.succeeded(has_more, now),
            Err(failure) => reports.failed(failure, now),
        }
    }

    /// Why the last fetch of reports failed.
    pub(crate) fn reports_trouble(&self) -> Option<&str> {
        self.polls.reports.as_ref()?.trouble.as_deref()
    }

    /// Keeps a failure from before a start or a reload, until a fetch succeeds.
    pub(crate) fn restore_reports_trouble(&mut self, stored: Option<String>) {
        if let Some(reports) = &mut self.polls.reports {
            reports.trouble = reports.trouble.take().or(stored);
        }
    }

    /// Whether the next poll is a lookup rather than a fetch.
    pub(crate) fn look_up_is_next(&self, now: Instant) -> bool {
        let is_due = |next: Option<Instant>| next.is_some_and(|next| next <= now);
        is_due(self.polls.next_look_up)
            && (self.polls.fetched_last || !is_due(self.polls.next_fetch()))
    }

    pub(crate) fn lookups_in_doubt(&mut self) -> &mut Comparison {
        &mut self.polls.comparison
    }

    /// The inbox rows that are being looked up.
    pub(crate) fn look_ups_in_flight(&self) -> &[i64] {
        &self.polls.looking_up
    }

    /// Pauses lookups after a failure. `wait` is the pause that the vendor has asked for.
    pub(crate) fn pause_look_ups(&mut self, wait: Option<Duration>, now: Instant) {
        let pause = wait
            .unwrap_or_default()
            .clamp(LOOKUP_PAUSE, FETCH_PAUSE_MAX);
        let until = now + pause;

        self.polls.look_ups_paused_until = self.polls.look_ups_paused_until.max(until);
        self.look_up_at(until);
    }

    /// Delays the next search for a message to look up, after finding none.
    pub(crate) fn idle_look_ups(&mut self, now: Instant) {
        self.look_up_at(now + LOOKUP_PAUSE);
    }

    /// Schedules the next search for a message to look up, but not within a pause.
    pub(super) fn look_up_at(&mut self, moment: Instant) {
        if let Some(next) = &mut self.polls.next_look_up {
            *next = moment.max(self.polls.look_ups_paused_until);
        }
    }

    /// Records the start of a lookup of this inbox row, and reserves a worker for it.
    pub(crate) fn start_look_up_of(&mut self, id: i64, now: Instant) {
        self.polls.looking_up.push(id);
        self.polls.fetched_last = false;
        self.start_poll(now);
    }

    /// Discards a message's lookup results, which a newer request has made obsolete.
    pub(crate) fn forget_look_ups(&mut self, id: i64) {
        self.polls.never_received.remove(&id);
    }

    /// Records a lookup and frees its worker. True if the vendor has reported "never received" for
    /// long enough to be trusted.
    pub(crate) fn finish_look_up(&mut self, id: i64, never_received: bool, now: Instant) -> bool {
        self.finish_poll(now);
        self.polls.looking_up.retain(|known| *known != id);

        if !never_received {
            self.forget_look_ups(id);
            return false;
        }

        let since = *self.polls.never_received.entry(id).or_insert(now);
        let elapsed = now.saturating_duration_since(since);
        self.polls
            .trusted_after
            .is_some_and(|after| elapsed >= after)
    }
}
