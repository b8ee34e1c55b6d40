//! Ingests messages from an outbox and writes status changes back, with one thread per outbox.
//!
//! A crash loses nothing, because the outbox itself records which rows are ingested and which
//! changes are written back. A *round* is one pass of the relay's loop: see `local.rs` for an
//! outbox file, `follow.rs` for what a followed source adds to that, and `shared/` for a shared
//! outbox.

mod drift;
mod error;
mod exchange;
mod follow;
mod ingest;
mod local;
mod named_destination;
mod requests;
mod shared;
mod status;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use rusqlite::Connection;

use self::error::RelayError;
use self::follow::Follower;
pub use self::ingest::Intake;
use self::shared::Membership;
use crate::base::clock;
use crate::base::current::Current;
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
    /// How long a finished message keeps its text.
    pub wiped_after: Duration,
    /// Poll interval when nothing wakes the relay.
    pub poll: Duration,
    /// For each destination, how many messages to claim from a shared outbox ahead of the workers.
    pub enough: Vec<(String, u32)>,
}

/// One outbox's relay.
pub struct Relay {
    link: Link,
    membership: Option<Membership>,
}

struct Link {
    source: Source,
    outbox: Box<dyn Outbox>,
    waker: Waker,
    inbox: Connection,
    context: Arc<RelayContext>,
    /// Where a reload puts the next `context`.
    latest_context: Current<RelayContext>,
    /// As of the last ingest.
    names_version: NamesVersion,
    /// Ingested rows that are not marked PUBLISHED yet. If marking fails, they are ingested again.
    taken: Vec<Taken>,
    /// A warning for `onceward status` that does not stop the source.
    notice: Option<String>,
    changes_wait_since: Option<Instant>,
    /// The last change number written back, and when the relay found that no later change was
    /// pending. `None` if more may be pending.
    up_to_date: Option<(i64, Instant)>,
    reported: Option<(SourceCondition, Option<String>)>,
    /// False if writing `reported` to the inbox failed and must be retried.
    is_report_stored: bool,
    failing_since: Option<Instant>,
    next_delete: Instant,
    has_restored_keys: bool,
    drift: drift::DriftState,
    /// Set if the outbox is a mirror.
    follower: Option<Follower>,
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
        context
            .dispatcher
            .requests
            .register(&source.name, waker.clone());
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
            notice: None,
            changes_wait_since: None,
            up_to_date: None,
            reported: None,
            is_report_stored: false,
            failing_since: None,
            next_delete: clock::mono(),
            has_restored_keys: false,
            drift: drift::DriftState::default(),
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
            self.outbox
                .wait(end.saturating_duration_since(clock::mono()));
        }
    }

    fn write<T: Send + 'static>(
        &self,
        work: impl FnMut(&Turn<'_>) -> rusqlite::Result<T> + Send + 'static,
    ) -> Result<T, RelayError> {
        Ok(self.context.dispatcher.write(work)?)
    }
}
