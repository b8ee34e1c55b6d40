//! Blocks a scheduled message until its relay has read the requests to cancel or reschedule, in a
//! read that began once the message was due. A request that was committed before the due time
//! therefore always takes effect. Relays report their reads here, and the dispatcher checks them
//! before each claim. In a followed source, the relay must also have read the message's own row
//! again.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use crate::base::clock;
use crate::store::inbox::actions::requests::BlockedMessage;
use crate::store::inbox::{Turn, Waiting};
use crate::store::outbox::waker::Waker;

/// If the last read of the requests is older than this, no scheduled message may be claimed,
/// because the relay may be stuck.
const READ_VALID_FOR: Duration = Duration::from_secs(5);
/// A message that still waits for a worker after this time has its row read once more.
const ROW_CHECK_VALID_FOR: Duration = Duration::from_secs(600);
/// How long the agent waits at startup for each relay's first read. A locked outbox delays
/// unscheduled messages by about this long.
const START_TIMEOUT_MS: u32 = 1_000;

#[derive(Clone, Default)]
pub(crate) struct RequestGate(Arc<Mutex<HashMap<String, SourceGate>>>);

#[derive(Default)]
struct SourceGate {
    relay: Option<Waker>,
    /// `None` until the relay first reports.
    progress: Option<RequestProgress>,
    has_blocked_messages: bool,
    /// `None` unless the source is followed.
    checked_rows: Option<CheckedRows>,
}

/// The messages whose rows were read again once they were due.
struct CheckedRows {
    due_ms_by_id: HashMap<i64, i64>,
    since: Instant,
}

/// What a relay knows about the requests in its outbox.
#[derive(Clone, Copy)]
pub(crate) enum RequestProgress {
    /// The relay is applying requests made before the agent started. Even unscheduled messages
    /// wait, if their row id is at most `last_row`.
    CatchingUp {
        last_row: i64,
    },
    /// Every request that was committed before this moment is applied, or will be when its row is
    /// ingested.
    Read {
        wall_ms: i64,
        mono: Instant,
    },
    Unreadable,
}

impl RequestGate {
    pub(crate) fn register(&self, source: &str, relay: Waker) {
        self.with(source, |gate| {
            (gate.relay, gate.checked_rows) = (Some(relay), None)
        });
    }

    pub(crate) fn require_row_checks(&self, source: &str, is_required: bool) {
        let new = || CheckedRows {
            due_ms_by_id: HashMap::new(),
            since: clock::mono(),
        };
        self.with(source, |gate| {
            gate.checked_rows = is_required.then(|| gate.checked_rows.take().unwrap_or_else(new))
        });
    }

    pub(crate) fn rows_checked(&self, source: &str, messages: &[BlockedMessage]) {
        self.with(source, |gate| {
            if let Some(checked) = &mut gate.checked_rows {
                checked.expire();
                checked
                    .due_ms_by_id
                    .extend(messages.iter().map(|one| (one.id, one.due_ms)));
            }
        });
    }

    pub(crate) fn progress(&self, source: &str) -> Option<RequestProgress> {
        self.with(source, |gate| gate.progress)
    }

    pub(crate) fn report(&self, source: &str, progress: RequestProgress) {
        self.with(source, |gate| gate.progress = Some(progress));
    }

    /// Runs `unblock` if any message of `source` has been blocked since the last successful run of
    /// `unblock`.
    pub(crate) fn unblock_with<E>(
        &self,
        source: &str,
        unblock: impl FnOnce() -> Result<(), E>,
    ) -> Result<(), E> {
        if !self.with(source, |gate| {
            std::mem::take(&mut gate.has_blocked_messages)
        }) {
            return Ok(());
        }
        unblock().inspect_err(|_| self.with(source, |gate| gate.has_blocked_messages = true))
    }

    /// Waits briefly, before the first turn, until each source's relay has reported whether
    /// requests were made while the agent was down.
    pub(crate) fn wait_for_first_reports(&self, sources: &[String]) {
        for _ in 0..START_TIMEOUT_MS {
            if sources.iter().all(|source| self.progress(source).is_some()) {
                return;
            }
            std::thread::sleep(Duration::from_millis(1));
        }
    }

    /// Whether a due message may be claimed. If not, blocks it and wakes its relay.
    pub(super) fn admits(&self, turn: &Turn<'_>, waiting: &Waiting) -> rusqlite::Result<bool> {
        let is_scheduled = waiting.message.not_before_ms > waiting.message.created_at_ms;
        let due_ms = is_scheduled.then(|| turn.due_ms(waiting.id)).transpose()?;
        let is_open = self.with(&waiting.source, |gate| {
            let is_open = gate.is_open_for(waiting.id, due_ms)
                && gate
                    .checked_rows
                    .as_mut()
                    .zip(due_ms)
                    .is_none_or(|(checked, due_ms)| checked.take(waiting.id, due_ms));
            if !is_open && !std::mem::replace(&mut gate.has_blocked_messages, true) {
                gate.relay.iter().for_each(Waker::interrupt);
            }
            is_open
        });
        Ok(is_open || !turn.block_for_requests(waiting.id)?)
    }

    fn with<T>(&self, source: &str, work: impl FnOnce(&mut SourceGate) -> T) -> T {
        let mut gates = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        match gates.get_mut(source) {
            Some(gate) => work(gate),
            None => work(gates.entry(source.to_owned()).or_default()),
        }
    }
}

impl CheckedRows {
    fn take(&mut self, id: i64, due_ms: i64) -> bool {
        self.expire();
        self.due_ms_by_id.remove(&id) == Some(due_ms)
    }

    fn expire(&mut self) {
        if clock::mono().saturating_duration_since(self.since) > ROW_CHECK_VALID_FOR {
            *self = Self {
                due_ms_by_id: HashMap::new(),
                since: clock::mono(),
            };
        }
    }
}

impl RequestProgress {
    /// For a read that begins now.
    pub(crate) fn now() -> Self {
        Self::Read {
            wall_ms: clock::wall_ms(),
            mono: clock::mono(),
        }
    }
}

impl SourceGate {
    /// Whether the message in `row` may be claimed. `due_ms` is `None` if it is unscheduled.
    fn is_open_for(&self, row: i64, due_ms: Option<i64>) -> bool {
        match (self.progress, due_ms) {
            (Some(RequestProgress::CatchingUp { last_row }), None) => row > last_row,
            (_, None) => true,
            (Some(RequestProgress::Read { wall_ms, mono }), Some(due_ms)) => {
                let age = clock::mono().saturating_duration_since(mono);
                // Estimate the read's time in two ways: as recorded, and from its age. They differ
                // if the clock was set. Use the earlier.
                age < READ_VALID_FOR && due_ms <= wall_ms.min(clock::wall_ms() - clock::ms(age))
            }
            (_, Some(_)) => false,
        }
    }
}
