//! An epoch is a period in which the wall clock has not jumped. It is stored, so that it survives a
//! restart within one boot.
//!
//! If a row was inserted in this epoch, its deadline was computed from the clock as it is set now.
//! The time until that deadline is therefore right even if the clock is wrong, so the message need
//! not wait until the clock is trusted (synchronised, or long steady).
//!
//! The clock's [`Witnesses`] are stored with the epoch, which tells the next process whether the
//! clock has been rebooted or set since.

use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use crate::base::clock::{self, JUMP_MS, Now, Witnesses};
use crate::model::message::Class;
use crate::store::inbox::{Inbox, Turn, Waiting};

/// A message whose lifetime is at most this long would expire before the clock becomes trusted, or
/// soon afterwards.
const SHORT_LIFE: Duration = clock::STEADY.saturating_add(Duration::from_secs(60));

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Epoch {
    boot_id: String,
    /// Wall clock minus uptime. It changes only when the clock is set.
    offset_ms: i64,
    since_ms: i64,
    /// The last inbox row from before the epoch.
    last_old_row: i64,
    /// Whether the epoch replaced an earlier one in the same boot, as after a clock jump, or began
    /// at a time before the program was built.
    is_suspect: bool,
    is_trusted: bool,
    #[serde(default)]
    witnesses: Witnesses,
}

impl Epoch {
    /// At startup: loads the stored epoch, and tells the clock how long it has been steady, and what
    /// other machines have said.
    pub(super) fn resume(inbox: &Inbox, now: Now, mono: Instant) -> Option<Self> {
        let epoch: Self = serde_json::from_str(&inbox.clock_epoch()?).ok()?;
        let mut witnesses = epoch.witnesses.clone();
        if epoch.boot_id != clock::boot_id() {
            let last_seen_ms = inbox.last_heartbeat_ms().unwrap_or(epoch.since_ms);
            witnesses.note_reboot(now.ms - last_seen_ms);
            clock::set_witnesses(witnesses);
            return None;
        }

        if epoch.has_jumped(now, mono) {
            witnesses.note_jump();
        } else {
            let age = Duration::from_millis(u64::try_from(now.ms - epoch.since_ms).unwrap_or(0));
            clock::set_steady_for(if epoch.is_trusted { clock::STEADY } else { age });
        }
        clock::set_witnesses(witnesses);
        Some(epoch)
    }

    /// Returns the current epoch, and stores it if it has changed.
    pub(super) fn advance(
        previous: Option<&Self>,
        turn: &Turn<'_>,
        now: Now,
        mono: Instant,
    ) -> rusqlite::Result<Self> {
        let witnesses = clock::witnesses();
        let epoch = match previous {
            Some(epoch) if epoch.continues(now, mono, &witnesses) => Self {
                is_trusted: now.trusted,
                witnesses,
                ..epoch.clone()
            },
            _ => Self {
                boot_id: clock::boot_id().to_owned(),
                offset_ms: now.ms - clock::uptime_ms(mono),
                since_ms: now.ms,
                last_old_row: turn.last_row()?,
                is_suspect: previous.is_some() || now.ms < clock::built_ms(),
                is_trusted: now.trusted,
                witnesses,
            },
        };

        if previous != Some(&epoch) {
            turn.store_clock_epoch(&serde_json::to_string(&epoch).unwrap_or_default())?;
        }
        Ok(epoch)
    }

    /// An epoch ends when the clock jumps, or stops being trusted. A contradiction does not end it:
    /// the ages of its messages are still right, and those that depend on nothing else must go on.
    fn continues(&self, now: Now, mono: Instant, witnesses: &Witnesses) -> bool {
        let has_lost_trust = self.is_trusted && !now.trusted && witnesses.contradiction().is_none();
        !self.has_jumped(now, mono) && !has_lost_trust
    }

    fn has_jumped(&self, now: Now, mono: Instant) -> bool {
        let step_ms = now.ms - clock::uptime_ms(mono) - self.offset_ms;
        step_ms.abs() > JUMP_MS
    }

    /// Whether the message was ingested in this epoch.
    pub(super) fn includes(&self, waiting: &Waiting) -> bool {
        waiting.id > self.last_old_row
    }

    /// Whether a due message may be sent although the clock is not trusted. It must be
    /// transactional, unexpired and inserted in this epoch.
    /// If the epoch `is_suspect` or the clock is contradicted, its lifetime must also be at most
    /// [`SHORT_LIFE`].
    pub(super) fn vouches_for(&self, waiting: &Waiting, taken_at_ms: i64, now_ms: i64) -> bool {
        let message = &waiting.message;
        let deadline_ms = message.expires_at_ms.unwrap_or(i64::MAX);

        let plausible_insert_ms = self.since_ms - JUMP_MS..=taken_at_ms.saturating_add(JUMP_MS);
        let saw_it_arrive =
            self.includes(waiting) && plausible_insert_ms.contains(&message.created_at_ms);

        let lifetime_ms = deadline_ms.saturating_sub(message.created_at_ms);
        let cannot_wait = lifetime_ms <= clock::ms(SHORT_LIFE);
        let is_suspect = self.is_suspect || self.witnesses.contradiction().is_some();

        message.class == Class::Transactional
            && saw_it_arrive
            && now_ms < deadline_ms
            && (cannot_wait || !is_suspect)
    }
}
