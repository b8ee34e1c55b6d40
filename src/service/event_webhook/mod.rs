//! Pushes the event feed to `[events] webhook`, in order and at least once.
//!
//! The thread reads the feed like any other consumer, and nothing ever waits for it: a stopping
//! agent stores the progress and abandons a request in flight, whose event is pushed again after
//! the next start.

mod endpoint;

use std::sync::Arc;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, Sender, TryRecvError, bounded};
use rusqlite::Connection;

pub(crate) use self::endpoint::Endpoint;
use self::endpoint::PushError;
use crate::base::current::{Current, SharedCell};
use crate::base::health::{CRASHED, Thread};
use crate::base::{channel, clock, kill};
use crate::engine::dispatcher::ToDispatcher;
use crate::store::inbox;
use crate::store::inbox::events::{self, Entry, Feed, Gap, Progress};

const BATCH: u32 = 100;
/// How often the progress is stored, which costs a commit. After a crash, the events since the last
/// one are pushed again.
const STORE_EVERY: Duration = Duration::from_secs(1);
const BACKOFF_MIN: Duration = Duration::from_secs(1);
const BACKOFF_MAX: Duration = Duration::from_secs(60);

pub(crate) struct EventWebhook {
    /// The receiver, which a reload can replace.
    pub(crate) endpoint: Current<Endpoint>,
    tracker: Tracker,
    /// Dropping it stops the thread.
    running: Sender<()>,
}

impl EventWebhook {
    /// Starts the thread. `inbox` is a read-only connection.
    pub(crate) fn start(
        endpoint: Endpoint,
        inbox: Connection,
        dispatcher: ToDispatcher,
    ) -> std::io::Result<Self> {
        let progress = Progress::read(&inbox)
            .map_err(std::io::Error::other)?
            .unwrap_or_default();
        let state = State {
            current: progress.clone(),
            stored: progress,
            stored_at: Instant::now(),
        };
        let tracker = Tracker {
            state: SharedCell::new(state),
            dispatcher,
        };

        let (running, stop) = bounded(0);
        let endpoint = Current::new(Arc::new(endpoint));
        let pusher = Pusher {
            endpoint: endpoint.clone(),
            inbox,
            tracker: tracker.clone(),
            stop,
            backoff: Duration::ZERO,
        };
        std::thread::Builder::new()
            .name("events".into())
            .spawn(|| pusher.run())?;

        Ok(Self {
            endpoint,
            tracker,
            running,
        })
    }

    /// Stops the thread and stores the progress. Call this while the dispatcher still runs.
    pub(crate) fn stop(self) {
        drop(self.running);
        self.tracker.store_after(Duration::ZERO);
    }
}

/// The progress in memory, which is ahead of the stored one.
#[derive(Clone)]
struct Tracker {
    state: SharedCell<State>,
    dispatcher: ToDispatcher,
}

struct State {
    current: Progress,
    stored: Progress,
    stored_at: Instant,
}

impl Tracker {
    /// Reports and skips pending events that retention has deleted. Returns the sequence number
    /// after which delivery continues.
    fn skip_expired(&self, last_expired: i64) -> i64 {
        let progress = &mut self.state.lock().current;
        let missed = last_expired - progress.acknowledged;
        if missed > 0 {
            let gap = Gap {
                events: missed,
                noticed_at_ms: clock::wall_ms(),
            };
            log::error!("[events] webhook: {}", gap.describe());
            progress.gap = Some(gap);
            progress.acknowledged = last_expired;
        }
        progress.acknowledged
    }

    fn acknowledge(&self, seq: i64) {
        let progress = &mut self.state.lock().current;
        progress.acknowledged = seq;
        if progress.failure.take().is_some() {
            log::info!("[events] webhook: delivery has resumed");
        }
    }

    /// Stores the progress if it has changed and `interval` has passed. After a failure, the next
    /// call tries again.
    fn store_after(&self, interval: Duration) {
        let mut state = self.state.lock();
        if state.current == state.stored || state.stored_at.elapsed() < interval {
            return;
        }

        let progress = state.current.clone();
        let written = self
            .dispatcher
            .write(move |turn| turn.store_webhook_progress(&progress));
        if written.is_ok() {
            state.stored = state.current.clone();
        }
        state.stored_at = Instant::now();
    }
}

/// The state of the thread that pushes events.
struct Pusher {
    endpoint: Current<Endpoint>,
    inbox: Connection,
    tracker: Tracker,
    stop: Receiver<()>,
    backoff: Duration,
}

impl Pusher {
    fn run(mut self) {
        let health = self.tracker.dispatcher.health.clone();
        while !self.is_stopped() {
            match health.guard(Thread::Events, || self.round()) {
                Some(Ok(())) => {}
                Some(Err(error)) => self.back_off(error),
                None => self.back_off(PushError::new(CRASHED)),
            }
        }
    }

    fn is_stopped(&self) -> bool {
        self.stop.try_recv() == Err(TryRecvError::Disconnected)
    }

    /// Pushes one batch, or waits for a commit.
    fn round(&mut self) -> Result<(), PushError> {
        let signal = &self.tracker.dispatcher.feed;
        let version = signal.version();
        let batch = self
            .next_batch()
            .map_err(|error| PushError::new(format!("inbox.db: {error}")))?;

        if batch.is_empty() {
            self.tracker.state.lock().current.failure = None;
            self.tracker.store_after(STORE_EVERY);
            signal.wait(version, STORE_EVERY);
        }

        for entry in batch {
            if self.is_stopped() {
                break;
            }
            self.endpoint.get().post(&entry.event)?;
            let _ = kill::point("event-after-push");

            self.backoff = Duration::ZERO;
            self.tracker.acknowledge(entry.position.seq);
            self.tracker.store_after(STORE_EVERY);
        }
        Ok(())
    }

    fn next_batch(&self) -> rusqlite::Result<Vec<Entry>> {
        // If this inbox is a copy, the original agent may still be running, and has the true
        // results.
        if inbox::needs_adopt(&self.inbox)?.is_some() {
            return Ok(Vec::new());
        }

        let snapshot = self.inbox.unchecked_transaction()?;
        let acknowledged = self.tracker.skip_expired(Feed::read(&snapshot)?.start.seq);
        events::after(&snapshot, acknowledged, BATCH)
    }

    fn back_off(&mut self, error: PushError) {
        if self.backoff.is_zero() {
            log::warn!(
                "[events] webhook: {}. Delivery will be retried",
                error.reason
            );
        }

        self.tracker.state.lock().current.failure = Some(error.reason);
        self.tracker.store_after(Duration::ZERO);

        self.backoff = (self.backoff * 2).clamp(BACKOFF_MIN, BACKOFF_MAX);
        let pause = self.backoff.max(error.retry_after.unwrap_or_default());
        channel::stops_within(&self.stop, pause);
    }
}
