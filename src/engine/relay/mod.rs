//! Carries messages from an outbox to the dispatcher, and each change of status back. One thread for each outbox.
//!
//! It has no memory that could be lost: which rows still have to be handed over, and which statuses the outbox knows, is
//! written in the outbox itself. `local.rs` has the round of a single host, `shared/` that of an outbox that several agents share.

mod drift;
mod exchange;
mod intake;
mod local;
mod requests;
mod shared;
mod status;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use rusqlite::Connection;

pub use self::intake::Intake;
use self::shared::Membership;
use crate::base::clock;
use crate::engine::dispatcher::{ToDispatcher, WriteError};
use crate::model::condition::SourceCondition;
use crate::model::reason::ReasonCode;
use crate::store::inbox::{SourceKind, Turn};
use crate::store::outbox::waker::Waker;
use crate::store::outbox::{Outbox, Source, Taken};

/// Rows of one handover, and changes of status in one exchange. With fewer, ingestion falls behind 64 workers.
const BATCH: u32 = 256;
/// Changes of status wait this long for new rows, to share one commit with them.
const CHANGES_WAIT: Duration = Duration::from_millis(100);
/// Pause after a failure.
const RETRY: Duration = Duration::from_secs(1);

/// What all relays share.
pub struct RelayContext {
    /// Decides whether a message can ever be sent.
    pub intake: Intake,
    /// Where messages go.
    pub dispatcher: ToDispatcher,
    /// For the room on its disk.
    pub state_dir: PathBuf,
    /// How long after its end a message is wiped.
    pub wiped_after: Duration,
    /// An outbox is looked at this often even if nobody wakes its relay.
    pub poll: Duration,
    /// Each destination, and with how many waiting messages it has enough to do. The rest stays in shared outboxes.
    pub enough: Vec<(String, u32)>,
}

/// One outbox's relay.
pub struct Relay {
    link: Link,
    /// Only for an outbox that several agents share.
    membership: Option<Membership>,
}

/// The connection between one outbox and the inbox.
struct Link {
    source: Source,
    outbox: Box<dyn Outbox>,
    waker: Waker,
    inbox: Connection,
    context: Arc<RelayContext>,
    /// Rows that the agent has on its disk, still to be marked PUBLISHED. If that fails, they simply come again.
    taken: Vec<Taken>,
    /// A remark that is shown while the source works.
    notice: Option<String>,
    /// Since when the outbox should hear of something.
    changes_wait_since: Option<Instant>,
    /// The last change that the outbox has heard of, and when that was all there was. None: there may be more.
    up_to_date: Option<(i64, Instant)>,
    /// What people are told of the outbox: how it is, and why. None: nothing yet.
    shown: Option<(SourceCondition, Option<String>)>,
    /// False if writing `shown` to the inbox failed and has to be repeated.
    is_shown_stored: bool,
    failing_since: Option<Instant>,
    next_delete: Instant,
    has_restored_keys: bool,
    drift: drift::DriftState,
}

impl Relay {
    /// `inbox` is a reader. `waker` is the one that the outbox waits for.
    pub fn new(
        source: Source,
        outbox: Box<dyn Outbox>,
        waker: Waker,
        inbox: Connection,
        context: Arc<RelayContext>,
    ) -> Self {
        context.dispatcher.requests.register(&source.name, waker.clone());
        let membership = (source.kind() == SourceKind::Shared).then(Membership::default);
        let link = Link {
            source,
            outbox,
            waker,
            inbox,
            context,
            taken: Vec::new(),
            notice: None,
            changes_wait_since: None,
            up_to_date: None,
            shown: None,
            is_shown_stored: false,
            failing_since: None,
            next_delete: clock::mono(),
            has_restored_keys: false,
            drift: drift::DriftState::default(),
        };
        Self { link, membership }
    }

    /// Serves the outbox until it is stopped.
    pub fn run(mut self) {
        loop {
            let stopping = self.link.waker.is_stopped();
            let began = clock::mono();
            let wait = match self.round(stopping) {
                Ok(wait) => wait,
                Err(trouble) => {
                    self.link.failed(&trouble, began);
                    self.link.pause();
                    None
                }
            };
            if stopping {
                if let Some(membership) = &mut self.membership {
                    membership.leave(&mut self.link);
                }
                return;
            }
            if let Some(wait) = wait {
                self.link.outbox.wait(wait);
            }
        }
    }

    /// Looks into the outbox. If there is something to do, one exchange: the outbox hears of changes, and gives new rows, which
    /// go to the dispatcher. Returns how long to wait then, if at all.
    pub fn round(&mut self, stopping: bool) -> Result<Option<Duration>, String> {
        match &mut self.membership {
            None => self.link.round(stopping),
            Some(membership) => membership.round(&mut self.link, stopping),
        }
    }
}

impl Link {
    /// Waits after a failure, whatever programs write meanwhile.
    fn pause(&mut self) {
        let end = clock::mono() + RETRY;
        while !self.waker.is_stopped() && clock::mono() < end {
            self.outbox.wait(end.saturating_duration_since(clock::mono()));
        }
    }

    fn write<T: Send + 'static>(
        &self,
        work: impl FnMut(&Turn<'_>) -> rusqlite::Result<T> + Send + 'static,
    ) -> Result<T, String> {
        self.context.dispatcher.write(work).map_err(|error| match error {
            WriteError::NotNow(why) => {
                ReasonCode::InboxFailed.with(format_args!("inbox.db takes nothing now: {why}"))
            }
            WriteError::Refused(error) => {
                ReasonCode::InboxFailed.with(format_args!("inbox.db refuses a row: {error}"))
            }
        })
    }
}

fn inbox_failed(error: rusqlite::Error) -> String {
    ReasonCode::InboxFailed.with(format_args!("inbox.db: {error}"))
}
