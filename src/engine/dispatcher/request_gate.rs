//! Makes sure that an application's request to cancel or reschedule is not overtaken by its
//! message.
//!
//! Such a request is a row in the outbox, which the relay reads in every round. Relays report their
//! reads here, and the dispatcher checks them before each claim. A message that has to wait is
//! blocked in the inbox, and its relay unblocks it after the next read.
//!
//! # Invariants
//!
//! **A request that precedes the due time wins.** A scheduled message is admitted only after a
//! complete read that began once the message was due. In a followed source, the relay must also
//! have read the message's own row again.
//!
//! **After a start or a pause, no earlier message overtakes a request or a correction that its source
//! had at that moment,** unless the source cannot be read.

mod corrections;
mod stops;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use self::stops::Stop;
use crate::base::clock;
use crate::base::current::SharedCell;
use crate::store::inbox::actions::requests::BlockedMessage;
use crate::store::inbox::{Turn, Waiting};
use crate::store::outbox::requests::Corrections;
use crate::store::outbox::waker::Waker;

/// If the last read of the requests is older than this, no scheduled message may be claimed,
/// because the relay may be stuck.
const READ_VALID_FOR: Duration = Duration::from_secs(5);
/// A message that still waits for a worker after this time has its row read once more.
const ROW_CHECK_VALID_FOR: Duration = Duration::from_secs(600);
/// How long the agent waits at startup for each relay's first read. A locked outbox delays
/// unscheduled messages by about this long.
const START_TIMEOUT_MS: u32 = 1_000;

/// The gates of all sources, shared between the relays and the dispatcher.
#[derive(Clone, Default)]
pub(crate) struct RequestGate(SharedCell<HashMap<String, SourceGate>>);

#[derive(Default)]
struct SourceGate {
    relay: Option<Waker>,
    /// `None` until the relay first reports.
    progress: Option<RequestProgress>,
    /// When a pause last ended. A read that began earlier does not count.
    resumed: Option<Instant>,
    corrections: Corrections,
    /// Whether the relay has read `corrections` since the start, a pause or an error.
    knows_corrections: bool,
    has_blocked_messages: bool,
    /// After catching up, the messages up to this row wait until those that were blocked meanwhile are
    /// free. They would otherwise overtake more urgent ones.
    unblocking_to: Option<i64>,
    /// `None` unless the source is followed.
    checked_rows: Option<CheckedRows>,
    stops: Vec<Arc<Stop>>,
}

/// The messages whose rows were read again once they were due.
struct CheckedRows {
    due_ms_by_id: HashMap<i64, i64>,
    since: Instant,
}

/// What a relay knows about the requests in its outbox.
#[derive(Clone, Copy)]
pub(crate) enum RequestProgress {
    /// The relay is applying requests made before the agent started, or a pause ended. Even
    /// unscheduled messages wait, if their row id is at most `last_row`.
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
    /// Starts the gate of a source. `relay` is woken when a message waits for a read.
    pub(crate) fn register(&self, source: &str, relay: Waker) {
        self.with(source, |gate| {
            gate.relay = Some(relay);
            gate.checked_rows = None;
        });
    }

    /// Says whether the source is followed, so that its rows must be read again when they are due.
    pub(crate) fn require_row_checks(&self, source: &str, is_required: bool) {
        self.with(source, |gate| {
            if is_required {
                gate.checked_rows.get_or_insert_with(CheckedRows::new);
            } else {
                gate.checked_rows = None;
            }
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

    /// Makes the source's relay begin a round now.
    pub(crate) fn wake(&self, source: &str) {
        self.with(source, |gate| gate.wake());
    }

    pub(crate) fn progress(&self, source: &str) -> Option<RequestProgress> {
        self.with(source, |gate| gate.progress)
    }

    /// Returns whether blocked messages may be free now.
    pub(crate) fn report(&self, source: &str, progress: RequestProgress) -> bool {
        self.with(source, |gate| gate.report(progress))
    }

    /// Whether the round that `began` has seen all that the source had when a pause last ended.
    pub(crate) fn is_current(&self, source: &str, began: RequestProgress) -> bool {
        self.with(source, |gate| gate.is_current(began))
    }

    /// Makes the messages up to `last_row` wait for the next read of their source, or for its failure.
    /// Call this in the turn that ends a pause.
    pub(crate) fn start_over(&self, last_row: i64) {
        let mut gates = self.0.lock();
        for gate in gates.values_mut().filter(|gate| gate.relay.is_some()) {
            gate.resumed = Some(clock::mono());
            gate.knows_corrections = false;
            if !matches!(gate.progress, Some(RequestProgress::Unreadable)) {
                gate.progress = Some(RequestProgress::CatchingUp { last_row });
            }
            gate.wake();
        }
    }

    /// Runs `unblock` if any message of `source` has been blocked since the last successful run of
    /// `unblock`.
    pub(crate) fn unblock_with<E>(
        &self,
        source: &str,
        unblock: impl FnOnce() -> Result<(), E>,
    ) -> Result<(), E> {
        let has_blocked_messages = self.with(source, |gate| {
            std::mem::take(&mut gate.has_blocked_messages)
        });
        if !has_blocked_messages {
            return Ok(());
        }

        let unblocked = unblock();
        if unblocked.is_err() {
            self.with(source, |gate| gate.has_blocked_messages = true);
        }
        unblocked
    }

    /// Call this in the turn that unblocks the source's messages.
    pub(crate) fn note_unblocked(&self, source: &str) {
        self.with(source, |gate| gate.unblocking_to = None);
    }

    /// Waits briefly until each source's relay has reported whether it has unread requests.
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
        let due_ms = if is_scheduled {
            Some(turn.due_ms(waiting.id)?)
        } else {
            None
        };

        let (is_open, stops) = self.with(&waiting.source, |gate| {
            let is_open = !gate.awaits_correction(&waiting.message.dedup_key)
                && gate.admit(waiting.id, due_ms);
            (is_open, gate.stops.clone())
        });
        if is_open && !stops.iter().any(|stop| stop.covers(turn, waiting.id)) {
            return Ok(true);
        }

        let is_blocked = turn.block_for_requests(waiting.id)?;
        Ok(!is_blocked)
    }

    fn with<T>(&self, source: &str, work: impl FnOnce(&mut SourceGate) -> T) -> T {
        let mut gates = self.0.lock();
        match gates.get_mut(source) {
            Some(gate) => work(gate),
            None => work(gates.entry(source.to_owned()).or_default()),
        }
    }
}

impl CheckedRows {
    fn new() -> Self {
        Self {
            due_ms_by_id: HashMap::new(),
            since: clock::mono(),
        }
    }

    /// Whether the row was checked for this due time. Each check admits one claim.
    fn take(&mut self, id: i64, due_ms: i64) -> bool {
        self.expire();
        self.due_ms_by_id.remove(&id) == Some(due_ms)
    }

    fn expire(&mut self) {
        if clock::mono().saturating_duration_since(self.since) > ROW_CHECK_VALID_FOR {
            *self = Self::new();
        }
    }
}

impl RequestProgress {
    /// The progress to report for a read that begins now.
    pub(crate) fn now() -> Self {
        Self::Read {
            wall_ms: clock::wall_ms(),
            mono: clock::mono(),
        }
    }
}

impl SourceGate {
    fn is_current(&self, began: RequestProgress) -> bool {
        matches!(began, RequestProgress::Read { mono, .. } if Some(mono) >= self.resumed)
    }

    fn report(&mut self, progress: RequestProgress) -> bool {
        let frees_messages = match progress {
            RequestProgress::Read { .. } if !self.is_current(progress) => {
                // The round may have used up the signal that was meant for the next one.
                self.wake();
                return false;
            }
            RequestProgress::Read { .. } => true,
            RequestProgress::CatchingUp { .. } => false,
            RequestProgress::Unreadable => {
                self.knows_corrections = false;
                let has_awaited = !std::mem::take(&mut self.corrections).keys.is_empty();
                self.has_blocked_messages |= has_awaited;
                has_awaited || self.waiting_to().is_some()
            }
        };

        if frees_messages && self.has_blocked_messages {
            self.unblocking_to = self.waiting_to();
        }
        self.progress = Some(progress);
        frees_messages
    }

    /// Makes the relay unblock the source's messages after its next read.
    fn request_unblock(&mut self) {
        self.has_blocked_messages = true;
        self.wake();
    }

    fn wake(&self) {
        if let Some(relay) = &self.relay {
            relay.interrupt();
        }
    }

    /// Whether the message in `row` may be claimed. If not, wakes the relay. `due_ms` is `None` if
    /// the message is unscheduled.
    fn admit(&mut self, row: i64, due_ms: Option<i64>) -> bool {
        let is_open = match due_ms {
            None => self.has_caught_up_with(row),
            Some(due_ms) => self.was_read_since(due_ms) && self.take_row_check(row, due_ms),
        };

        if !is_open && !self.has_blocked_messages {
            self.request_unblock();
        }
        is_open
    }

    fn has_caught_up_with(&self, row: i64) -> bool {
        self.waiting_to().is_none_or(|last_row| row > last_row)
    }

    /// The last row that waits although it is unscheduled.
    fn waiting_to(&self) -> Option<i64> {
        match self.progress {
            Some(RequestProgress::CatchingUp { last_row }) => Some(last_row),
            _ => self.unblocking_to,
        }
    }

    fn was_read_since(&self, due_ms: i64) -> bool {
        let Some(RequestProgress::Read { wall_ms, mono }) = self.progress else {
            return false;
        };
        let age = clock::mono().saturating_duration_since(mono);

        // Estimate the read's time in two ways: as recorded, and from its age. They differ if the
        // clock was set. Use the earlier.
        let read_at_ms = wall_ms.min(clock::wall_ms() - clock::ms(age));
        age < READ_VALID_FOR && due_ms <= read_at_ms
    }

    fn take_row_check(&mut self, row: i64, due_ms: i64) -> bool {
        match &mut self.checked_rows {
            Some(checked) => checked.take(row, due_ms),
            None => true,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_message_overtakes_one_that_was_blocked_while_catching_up() {
        for end in [RequestProgress::now(), RequestProgress::Unreadable] {
            let gate = RequestGate::default();
            let admits = |row| gate.with("shop", |gate| gate.admit(row, None));
            gate.report("shop", RequestProgress::CatchingUp { last_row: 2 });
            assert!(!admits(1));

            assert!(gate.report("shop", end));
            assert!(!admits(2) && admits(3));
            // The relay may fail before it unblocks them.
            assert!(gate.report("shop", RequestProgress::Unreadable));

            gate.note_unblocked("shop");
            assert!(admits(1) && admits(2));
        }
    }
}
