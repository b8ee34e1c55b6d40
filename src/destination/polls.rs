//! When a free worker asks the vendor for something that is no message: for reports, and for what became of an ERROR.

use std::time::{Duration, Instant};

use super::Destination;
use crate::adapter::NoReports;
use crate::config::DestinationSettings;

/// Longest pause after reports could not be fetched.
const FETCH_PAUSE_MAX: Duration = Duration::from_secs(600);

/// What is asked.
#[derive(Clone, Debug)]
pub(super) struct Polls {
    /// None: reports are not fetched.
    reports: Option<Fetching>,
    /// Lookups: how long the vendor has to say "never received" until that is believed. None: it cannot be asked.
    believed_after: Option<Duration>,
    /// One message is looked up at a time.
    looking_up: bool,
    /// ERRORs that the vendor has never received, and since when it says so. Measured by the clock that never jumps: the
    /// request may still be on its way.
    never_received: Vec<(i64, Instant)>,
}

#[derive(Clone, Debug)]
struct Fetching {
    every: Duration,
    pause: Duration,
    /// None while a worker is at it.
    next: Option<Instant>,
    trouble: Option<String>,
}

impl Polls {
    pub(super) fn new(settings: &DestinationSettings, now: Instant) -> Self {
        let can = settings.capabilities();
        let (every, believed_after) = (can.poll_reports, can.never_received_after);
        let reports = every.map(|every| Fetching { every, pause: every, next: Some(now), trouble: None });
        Self { reports, believed_after, looking_up: false, never_received: Vec::new() }
    }
}

impl Destination {
    /// Whether a worker is free, and the vendor would answer. Where messages have no clear outcome, asking helps most.
    pub fn may_poll(&self, now: Instant) -> bool {
        let is_slowed_down = self.slow_until.as_ref().is_some_and(|(until, _)| now < *until);
        self.free > 0 && !self.probing && !is_slowed_down && self.link.why_closed().is_none()
    }

    /// Takes a worker to fetch reports, if it is time.
    pub fn start_fetch(&mut self, now: Instant) -> bool {
        let Some(reports) = &mut self.polls.reports else { return false };
        let is_time = reports.next.take_if(|next| *next <= now).is_some();
        if is_time {
            self.take_worker(now);
        }
        is_time
    }

    /// A worker is back from fetching reports; there may be more.
    pub fn finish_fetch(&mut self, outcome: Result<bool, &NoReports>, now: Instant) {
        self.free += 1;
        let Some(reports) = &mut self.polls.reports else { return };
        let pause = match outcome {
            Ok(more) => {
                reports.pause = reports.every;
                if more { Duration::ZERO } else { reports.every }
            }
            Err(refused) => {
                reports.pause = (reports.pause * 2).min(FETCH_PAUSE_MAX).max(reports.every);
                reports.pause.max(refused.wait.unwrap_or_default().min(FETCH_PAUSE_MAX))
            }
        };
        reports.next = Some(now + pause);
        reports.trouble = outcome.err().map(|refused| refused.reason.clone());
    }

    /// Why reports could not be fetched the last time.
    pub fn reports_trouble(&self) -> Option<&str> {
        self.polls.reports.as_ref()?.trouble.as_deref()
    }

    /// Whether a message can be looked up now.
    pub fn may_look_up(&self) -> bool {
        self.polls.believed_after.is_some() && !self.polls.looking_up
    }

    /// A worker looks a message up.
    pub fn start_look_up(&mut self, now: Instant) {
        self.polls.looking_up = true;
        self.take_worker(now);
    }

    /// A request for this message has ended. What the vendor said of it before says nothing of this request.
    pub fn forget_look_ups(&mut self, id: i64) {
        self.polls.never_received.retain(|(known, _)| *known != id);
    }

    /// A worker is back from looking this message up. True if the vendor has never received it, and has said so for long
    /// enough.
    pub fn finish_look_up(&mut self, id: i64, never_received: bool, now: Instant) -> bool {
        self.free += 1;
        let polls = &mut self.polls;
        polls.looking_up = false;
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
        polls.believed_after.is_some_and(|after| now.saturating_duration_since(since) >= after)
    }
}
