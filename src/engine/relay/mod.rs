//! Ingests messages from an outbox and writes status changes back, with one thread per outbox.
//!
//! The outbox and the inbox are two databases, so no transaction covers both. Instead, every step
//! can be repeated:
//!
//! 1. The relay *claims* new outbox rows, which makes them PUBLISHING.
//! 2. It *ingests* them: the dispatcher stores them in the inbox, which ignores a key that it
//!    knows.
//! 3. It marks the rows PUBLISHED. After a crash before that, it ingests them again.
//! 4. Later it writes each status change back, together with the change's number. That number is
//!    the outbox's *cursor*, from which the next write-back continues.
//!
//! One pass of the relay's loop is a *round*. A round begins with a *look*, which only reads the
//! outbox. If there is work, an *exchange* does steps 3, 4 and 1 in one transaction of the outbox.
//!
//! `local.rs` has the round for an outbox file, and `shared/` the round for a shared outbox. Both
//! use `exchange.rs` and `ingest.rs`. `follow.rs` has what a followed source adds.
//!
//! Public names and stored columns say *take over* for ingest, as in `Taken` and `taken_at_ms`.
//!
//! # Invariants
//!
//! - A row is marked PUBLISHED only once its message is durable in the inbox.
//! - The relay keeps nothing in memory that a crash could lose. The outbox itself records which
//!   rows are ingested, and which changes are written back.

mod drift;
mod error;
mod exchange;
mod follow;
mod ingest;
mod initial_status;
mod local;
mod lost_keys;
mod named_destination;
mod requests;
mod shared;
mod status;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use rusqlite::Connection;

use self::error::RelayError;
use self::follow::{CatchUpGoal, Follower};
pub use self::initial_status::Intake;
use self::shared::Membership;
use crate::base::clock;
use crate::base::current::Current;
use crate::config::Settings;
use crate::engine::dispatcher::{NamesVersion, ToDispatcher};
use crate::model::condition::SourceCondition;
use crate::store::inbox::{SourceKind, Turn};
use crate::store::outbox::follow::files;
use crate::store::outbox::waker::Waker;
use crate::store::outbox::{Outbox, Source, Taken};

/// The most rows or status changes per exchange. With a smaller batch, ingestion cannot keep up
/// with 64 workers.
const BATCH: u32 = 256;
/// How long the relay delays writing statuses back, so that the same commit can also claim any new
/// rows.
const CHANGES_WAIT: Duration = Duration::from_millis(100);
/// The pause after a failed round.
const RETRY: Duration = Duration::from_secs(1);

/// When the relay runs its next round.
#[derive(Clone, Copy)]
enum NextRound {
    Now,
    /// Or sooner, if something wakes it.
    After(Duration),
}

/// What all relays share.
pub struct RelayContext {
    /// Validates new messages.
    pub intake: Intake,
    /// Writes to the inbox.
    pub dispatcher: ToDispatcher,
    /// The state directory. No rows are claimed while its disk is nearly full.
    pub state_dir: PathBuf,
    /// Poll interval when nothing wakes the relay.
    pub poll: Duration,
    /// For each destination, how many messages to claim from a shared outbox ahead of the workers.
    pub enough: Vec<(String, u32)>,
}

impl RelayContext {
    fn settings(&self) -> &Settings {
        self.intake.policy.settings()
    }
}

/// One outbox's relay.
pub struct Relay {
    link: Link,
    /// Set if the outbox is shared with other agents.
    membership: Option<Membership>,
}

/// A relay's connections and state. Each file of this module adds the methods for its step.
struct Link {
    source: Source,
    outbox: Box<dyn Outbox>,
    waker: Waker,
    /// Read-only. Writes go through the dispatcher.
    inbox: Connection,
    context: Arc<RelayContext>,
    /// Where a reload puts the next `context`.
    latest_context: Current<RelayContext>,
    /// The version of the destinations at the last ingest.
    names_version: NamesVersion,
    /// Ingested rows that are not marked PUBLISHED yet. If marking fails, they are ingested again.
    taken: Vec<Taken>,
    /// How many rows of the last ingest were duplicates. Void once `taken` is empty.
    taken_duplicates: u64,
    request_pass: Option<requests::Pass>,
    /// A warning for `onceward status` that does not stop the source.
    notice: Option<String>,
    /// When the delay of [`CHANGES_WAIT`] began.
    changes_wait_since: Option<Instant>,
    /// The last change number written back, and when the relay found that no later change was
    /// pending. `None` if more may be pending.
    up_to_date: Option<(i64, Instant)>,
    /// The source's state and its reason, as last reported.
    reported: Option<(SourceCondition, Option<String>)>,
    /// False if writing `reported` to the inbox failed and must be retried.
    is_report_stored: bool,
    failing_since: Option<Instant>,
    /// When to delete old outbox rows again.
    next_delete: Instant,
    has_restored_keys: bool,
    drift: drift::DriftState,
    /// Set if the outbox is a mirror.
    follower: Option<Follower>,
    /// Carried from one round to the next, while the mirror lacks a part of the log.
    catch_up_goal: Option<CatchUpGoal>,
}

impl Relay {
    /// Creates a relay. `inbox` is a read-only connection. `waker` must be the one that `outbox`
    /// waits on.
    pub fn new(
        source: Source,
        outbox: Box<dyn Outbox>,
        waker: Waker,
        inbox: Connection,
        context: Arc<RelayContext>,
    ) -> Self {
        let request_gate = &context.dispatcher.requests;
        request_gate.register(&source.name, waker.clone());

        let membership = (source.kind() == SourceKind::Shared).then(Membership::default);
        let link = Link {
            follower: files::is_mirror(&source.path).then(Follower::default),
            source,
            outbox,
            waker,
            inbox,
            latest_context: Current::new(context.clone()),
            context,
            names_version: NamesVersion::default(),
            taken: Vec::new(),
            taken_duplicates: 0,
            request_pass: None,
            notice: None,
            changes_wait_since: None,
            up_to_date: None,
            reported: None,
            is_report_stored: false,
            failing_since: None,
            next_delete: clock::mono(),
            has_restored_keys: false,
            drift: drift::DriftState::default(),
            catch_up_goal: None,
        };
        Self { link, membership }
    }

    /// Makes the relay follow reloads.
    pub(crate) fn following(mut self, context: Current<RelayContext>) -> Self {
        self.link.latest_context = context;
        self
    }

    /// Serves the outbox until it is stopped.
    pub fn run(mut self) {
        loop {
            let stopping = self.link.waker.is_stopped();
            let began = clock::mono();
            let next = match self.try_round(stopping) {
                Ok(next) => next,
                Err(error) => {
                    self.link.failed(&error, began);
                    self.link.pause();
                    NextRound::Now
                }
            };

            if stopping {
                if let Some(membership) = &mut self.membership {
                    membership.leave(&mut self.link);
                }
                return;
            }

            if let NextRound::After(wait) = next {
                self.link.outbox.wait(wait);
            }
        }
    }

    /// Polls the outbox, writes status changes back and ingests new rows. Returns how long to wait
    /// before the next round, if at all.
    pub fn round(&mut self, stopping: bool) -> Result<Option<Duration>, String> {
        match self.try_round(stopping) {
            Ok(NextRound::Now) => Ok(None),
            Ok(NextRound::After(wait)) => Ok(Some(wait)),
            Err(error) => Err(error.to_string()),
        }
    }

    fn try_round(&mut self, stopping: bool) -> Result<NextRound, RelayError> {
        self.link.follow_reload();
        match &mut self.membership {
            None => self.link.round(stopping),
            Some(membership) => membership.round(&mut self.link, stopping),
        }
    }
}

impl Link {
    /// Switches to the context of the latest reload.
    fn follow_reload(&mut self) {
        let latest = self.latest_context.get();
        if !Arc::ptr_eq(&latest, &self.context)
            && let Some(outbox) = self.outbox.shared()
        {
            outbox.reconfigure(latest.intake.policy.settings());
        }
        self.context = latest;
    }

    /// Waits for [`RETRY`] after a failure. A stop ends the wait early, but an application's commit
    /// does not.
    fn pause(&mut self) {
        let end = clock::mono() + RETRY;
        while !self.waker.is_stopped() && clock::mono() < end {
            let time_left = end.saturating_duration_since(clock::mono());
            self.outbox.wait(time_left);
        }
    }

    /// Runs `work` in a turn of the dispatcher, and waits until it is on disk.
    fn write<T: Send + 'static>(
        &self,
        work: impl FnMut(&Turn<'_>) -> rusqlite::Result<T> + Send + 'static,
    ) -> Result<T, RelayError> {
        Ok(self.context.dispatcher.write(work)?)
    }
}

#[cfg(test)]
mod tests;
