//! Recovery from a failed commit: the turn is discarded, its outcomes are kept, and nothing is sent
//! until `inbox.db` is writable.
//!
//! A commit that reports an error may be on disk all the same. Each turn has a number, so the next
//! attempt reopens the file and reads which turn came last. If the failed one is there, its claims
//! are taken back. That is safe, because jobs are handed out only after a successful commit.

use std::time::{Duration, Instant};

use super::Suspension;
use super::recovery::clean_up;
use super::{Dispatcher, Event};
use crate::base::clock;
use crate::policy::Policy;
use crate::store::db::DbError;
use crate::store::inbox::Inbox;

/// The pause after a failed commit doubles from the first value to the second.
const PAUSE_MIN: Duration = Duration::from_millis(50);
const PAUSE_MAX: Duration = Duration::from_secs(5);

/// The state of recovery from a failed commit. It also exists at startup, because the previous run
/// may have died during a commit.
pub(super) struct Trouble {
    /// `None` at startup, before any failure.
    pub(super) why: Option<String>,
    uncertain: Option<UncertainCommit>,
    /// The previous run's last commit has become visible only after the clean-up at the start.
    needs_clean_up: bool,
    /// The events that the next turn applies first.
    pub(super) kept: Vec<Event>,
    pause: Duration,
    pub(super) next_try: Instant,
}

impl Trouble {
    pub(super) fn new(mono: Instant) -> Self {
        Self {
            why: None,
            uncertain: None,
            needs_clean_up: false,
            kept: Vec::new(),
            pause: Duration::ZERO,
            next_try: mono,
        }
    }
}

/// A turn whose commit failed but may be on disk anyway, and the rows that it claimed.
pub(super) struct UncertainCommit {
    pub(super) turn: i64,
    pub(super) claims: Vec<i64>,
}

impl Dispatcher {
    /// Discards the turn. Outcomes are kept; writes are refused, because their callers can retry.
    pub(super) fn failed(
        &mut self,
        error: &DbError,
        uncertain: Option<UncertainCommit>,
        arrived: Vec<Event>,
        mono: Instant,
    ) {
        let why = error.to_string();
        let known = self.trouble.take().unwrap_or_else(|| Trouble::new(mono));
        if known.why.is_none() {
            log::error!("{why}. Sending is suspended until writes succeed");
        }

        let pause = (known.pause * 2).clamp(PAUSE_MIN, PAUSE_MAX);
        let uncertain = uncertain.or(known.uncertain);
        let trouble = Trouble {
            why: Some(why.clone()),
            uncertain,
            pause,
            next_try: mono + pause,
            ..known
        };

        self.next_turn = trouble.next_try;
        self.handle.publish(Some(Suspension::Unwritable(why)));
        self.trouble = Some(trouble);
        self.keep_outcomes(arrived);
    }

    /// Keeps the events for the next turn, except writes, whose callers get the error.
    pub(super) fn keep_outcomes(&mut self, arrived: Vec<Event>) {
        let Some(trouble) = &mut self.trouble else {
            return;
        };

        for event in arrived {
            match event {
                Event::Write(work) => work.answer(trouble.why.as_deref()),
                event => trouble.kept.push(event),
            }
        }
    }

    /// Prepares the inbox for a turn. After a failed commit, that means reopening `inbox.db`, whose
    /// turn number shows whether the commit took effect. If so, undoes that turn's claims, because
    /// no worker received them. Writing the turn's outcomes again is harmless.
    pub(super) fn recover(&mut self) -> Result<(), DbError> {
        self.inbox
            .check_place()
            .map_err(|why| DbError::unusable(self.inbox.path(), why))?;
        let Some(trouble) = &mut self.trouble else {
            return Ok(());
        };

        let known_turn = self.inbox.last_turn();
        self.inbox.reconnect()?;

        // Before this run's first turn, no worker has a message.
        let is_starting = self.housekeeping.has_never_run() && trouble.uncertain.is_none();
        if is_starting && self.inbox.last_turn() > known_turn {
            trouble.needs_clean_up = true;
        }

        if trouble.needs_clean_up {
            let now_ms = clock::wall_ms();
            if let Err(error) = clean_up(&mut self.inbox, now_ms, &self.rules.policy, self.sends) {
                self.inbox.distrust_wal();
                return Err(DbError::new(self.inbox.path(), error));
            }
            trouble.needs_clean_up = false;
        }

        if let Some(uncertain) = &trouble.uncertain
            && self.inbox.last_turn() >= uncertain.turn
            && let Err(error) = take_back(&mut self.inbox, &self.rules.policy, &uncertain.claims)
        {
            self.inbox.distrust_wal();
            return Err(DbError::new(self.inbox.path(), error));
        }

        trouble.uncertain = None;
        Ok(())
    }
}

fn take_back(inbox: &mut Inbox, policy: &Policy, claims: &[i64]) -> rusqlite::Result<()> {
    let now_ms = clock::wall_ms();
    let turn = inbox.begin(now_ms, &policy.day(now_ms))?;
    turn.take_back(claims)?;
    turn.commit()
}
