//! `[limits]`: counts each message once, in the turn that first claims it, and holds those that
//! exceed a limit.
//!
//! A counted message is an *admission*. `total` counts them by the time of the claim: they are
//! numbered, and a quota of N is used up if the Nth latest is within its window. `same_text` and
//! `per_recipient` count them by when they were meant to go, so that a backlog is not taken for a
//! runaway job. But nobody wants a backlog of one text on a phone, so there `same_text` uses both times.
//!
//! Admissions store only keyed hashes. They are deleted after the longest period, or once an
//! outage's backlog is gone. Downtime counts as elapsed time once the clock is trusted.

mod recent;
mod repeats;
mod steady;

use std::cell::OnceCell;
use std::time::Duration;

use ring::hmac;
use rusqlite::{Connection, OptionalExtension, params};

pub(crate) use self::recent::RecentTexts;
pub(crate) use self::steady::Reading;
use self::steady::SteadyClock;
use crate::base::clock::{self, Now, ms};
use crate::config::{LimitSettings, Settings};
use crate::ingest::render;
use crate::model::fingerprint;
use crate::model::lifecycle::Status;
use crate::model::message::Message;
use crate::model::reason::ReasonCode;
use crate::model::recipient::without_origin;
use crate::policy::route::CHECK_KIND;
use crate::policy::{consent, lateness};
use crate::settings::limits::Quota;
use crate::store::db::Lossy;
use crate::store::inbox::meta_keys::meta_json;
use crate::store::inbox::problems::outages;
use crate::store::inbox::record::relation::is_copy_id;
use crate::store::inbox::{Meta, Turn, set_meta};

/// A value of `inbox.limit_state`: `same_text` held the message. Once an operator releases it, the
/// message bypasses all limits.
const HELD: &str = "HELD";
/// A quota held the message. `same_text` still applies after its release, because a quota can hold
/// many messages with the same text.
const HELD_BY_QUOTA: &str = "HELD_BY_QUOTA";
const COUNTED: &str = "COUNTED";
/// Caps the `same_text` window of scheduled messages, so that daily reminders are not repeats.
const SCHEDULED_WINDOW_MAX: Duration = Duration::from_secs(12 * 3_600);
/// Old admissions are deleted at this interval, to avoid a commit for each.
const EXPIRY_STEP_MS: i64 = 600_000;
const EXPIRY_BATCH: u32 = 1_000;

/// A counted message. Its times are those of the [`SteadyClock`].
struct Admission {
    at_ms: i64,
    hashes: Hashes,
    /// When the message was meant to go.
    due_ms: i64,
    is_scheduled: bool,
}

/// Why a limit holds a message.
struct Excess {
    reason: String,
    /// The message's next `limit_state`.
    state: &'static str,
}

/// Keyed hashes of a message's recipient and text, so that the counts reveal neither.
struct Hashes {
    recipient: i64,
    content: i64,
    is_to_phone: bool,
}

impl Hashes {
    fn of(key: &hmac::Key, message: &Message, settings: &Settings) -> Self {
        let hash = |text: &str| {
            let tag = hmac::sign(key, text.as_bytes());
            i64::from_be_bytes(*tag.as_ref().first_chunk().expect("SHA-256 has 32 bytes"))
        };

        let keys = consent::keys(message, settings.agent.region);
        let recipient = hash(keys.first().unwrap_or(&message.recipient));

        let payload = render::without_additions(settings, message);
        let payload = without_origin(&payload);
        let text = fingerprint::canonical(&payload);
        let content = hash(&format!("{recipient} {}", text));

        Self {
            recipient,
            content,
            is_to_phone: keys.first().is_some_and(|key| key.starts_with('+')),
        }
    }
}

/// Applies `[limits]` in one turn.
pub(crate) struct Limiter<'a> {
    turn: &'a Turn<'a>,
    limits: &'a LimitSettings,
    reading: Reading<'a>,
    longest_window: Duration,
    /// Read for the turn's first admission.
    basis: OnceCell<Basis>,
}

/// What all admissions of a turn share.
struct Basis {
    key: hmac::Key,
    at_ms: i64,
}

impl<'a> Limiter<'a> {
    /// `None` if no limit is set.
    pub(crate) fn new(
        turn: &'a Turn<'a>,
        limits: &'a LimitSettings,
        reading: Reading<'a>,
    ) -> Option<Self> {
        Some(Self {
            turn,
            limits,
            reading,
            longest_window: limits.longest_window()?,
            basis: OnceCell::new(),
        })
    }

    /// Counts a rendered message that is about to be claimed, or holds it and returns false.
    pub(crate) fn admit(
        &self,
        id: i64,
        message: &Message,
        settings: &Settings,
    ) -> rusqlite::Result<bool> {
        // A message with an attempt from before the limits were set is treated as counted: it may
        // be in doubt, so it cannot be held.
        let state: Option<String> = self
            .turn
            .prepare_cached("SELECT ifnull(limit_state, (SELECT ?2 FROM attempt WHERE message = ?1)) FROM inbox WHERE id = ?1")?
            .query_row(params![id, COUNTED], |row| row.lossy(0))?;
        if state.as_deref() == Some(COUNTED) {
            return Ok(true);
        }

        let admission = self.admission(message, settings)?;
        let excess = self.excess(id, state.as_deref(), &admission, message)?;

        let new_state = match &excess {
            Some(Excess { reason, state }) => {
                self.turn
                    .move_on(id, Status::Pending, Status::Held, Some(reason))?;
                state
            }
            None => {
                self.insert(&admission, message)?;
                COUNTED
            }
        };
        self.turn
            .prepare_cached("UPDATE inbox SET limit_state = ?2 WHERE id = ?1")?
            .execute(params![id, new_state])?;

        Ok(excess.is_none())
    }

    /// The limit that holds the message, if any. `state` tells which one has held it before, in
    /// which case an operator has released it.
    fn excess(
        &self,
        id: i64,
        state: Option<&str>,
        admission: &Admission,
        message: &Message,
    ) -> rusqlite::Result<Option<Excess>> {
        let repeated_text = self.repeated_text(id, admission, message)?;
        if state == Some(HELD) {
            return Ok(None);
        }
        if let Some(reason) = repeated_text {
            return Ok(Some(Excess {
                reason,
                state: HELD,
            }));
        }

        if state == Some(HELD_BY_QUOTA) {
            return Ok(None);
        }
        let exceeded_quota = self.exceeded_quota(admission)?;
        Ok(exceeded_quota.map(|reason| Excess {
            reason,
            state: HELD_BY_QUOTA,
        }))
    }

    /// Deletes old admissions, except while the backlog of an outage may still have to be compared
    /// with them.
    pub(crate) fn expire(&self) -> rusqlite::Result<()> {
        if outages::has_backlog(self.turn)? {
            return Ok(());
        }

        let before_ms =
            self.steady_ms()? / EXPIRY_STEP_MS * EXPIRY_STEP_MS - ms(self.longest_window);
        self.turn
            .prepare_cached(
                "DELETE FROM admission WHERE seq < (SELECT min(seq) FROM admission) + ?2 AND at_ms < ?1",
            )?
            .execute(params![before_ms, EXPIRY_BATCH])
            .map(drop)
    }

    fn repeated_text(
        &self,
        id: i64,
        admission: &Admission,
        message: &Message,
    ) -> rusqlite::Result<Option<String>> {
        // A test by `check` is a repeat that an operator has asked for.
        let Some(window) = self.limits.same_text.filter(|_| message.kind != CHECK_KIND) else {
            return Ok(None);
        };
        // So is a copy, but `resend` has compared it only with the messages that existed then.
        let counts = |other: Option<&str>| {
            Ok(!is_copy_id(&message.message_id) || repeats::came_after(self.turn, other, id)?)
        };

        let window = same_text_window(window, admission.is_scheduled);
        let Admission { hashes, due_ms, .. } = admission;
        let sent_ms = hashes.is_to_phone.then_some(admission.at_ms);
        let found = repeats::find(self.turn, hashes.content, *due_ms, sent_ms, window, counts)?;
        repeats::forget(self.turn, &found.unsent)?;

        let why = "it repeats a recent message to the same recipient ([limits] same_text)";
        Ok(found.is_repeat.then(|| ReasonCode::LimitSameText.with(why)))
    }

    fn exceeded_quota(&self, admission: &Admission) -> rusqlite::Result<Option<String>> {
        if let Some(quota) = self.limits.per_recipient
            && self.fills(admission, quota)?
        {
            return Ok(Some(ReasonCode::LimitPerRecipient.with(format_args!(
                "it exceeds [limits] per_recipient = {quota}"
            ))));
        }

        if let Some(quota) = self.limits.total
            && self.is_used_up(admission, quota)?
        {
            let reason =
                ReasonCode::LimitTotal.with(format_args!("it exceeds [limits] total = {quota}"));
            return Ok(Some(reason));
        }
        Ok(None)
    }

    /// Whether a quota of N is used up: the Nth latest admission is still within its window.
    fn is_used_up(&self, admission: &Admission, quota: Quota) -> rusqlite::Result<bool> {
        let sql = "SELECT 1 FROM admission WHERE seq = (SELECT max(seq) FROM admission) + 1 - ?1 AND at_ms > ?2";
        let window_start_ms = admission.at_ms - ms(quota.window);

        self.turn
            .prepare_cached(sql)?
            .exists(params![quota.messages, window_start_ms])
    }

    /// Whether some window around the message already has the recipient's whole quota. That can be
    /// a later window, because a fresh message may overtake late ones. Reads at most twice the
    /// quota.
    fn fills(&self, admission: &Admission, quota: Quota) -> rusqlite::Result<bool> {
        let due_ms = admission.due_ms;
        let window_ms = ms(quota.window);
        let nearest: Vec<i64> = self
            .turn
            .prepare_cached(
                "SELECT * FROM (SELECT due_ms FROM admission WHERE recipient = ?1 AND due_ms > ?2 - ?3 AND due_ms <= ?2 ORDER BY due_ms DESC LIMIT ?4)
                  UNION ALL
                 SELECT * FROM (SELECT due_ms FROM admission WHERE recipient = ?1 AND due_ms > ?2 AND due_ms < ?2 + ?3 ORDER BY due_ms LIMIT ?4)",
            )?
            .query_map(params![admission.hashes.recipient, due_ms, window_ms, quota.messages], |row| row.get(0))?
            .collect::<rusqlite::Result<_>>()?;

        let mut times = [nearest, vec![due_ms]].concat();
        times.sort_unstable();
        Ok(times
            .windows(quota.messages as usize + 1)
            .any(|run| run[run.len() - 1] - run[0] < window_ms))
    }

    fn admission(&self, message: &Message, settings: &Settings) -> rusqlite::Result<Admission> {
        let &Basis { ref key, at_ms } = self.basis()?;
        let due_ms = at_ms - lateness::age_ms(message.meant_ms(), self.reading.wall.ms);

        Ok(Admission {
            at_ms,
            hashes: Hashes::of(key, message, settings),
            due_ms,
            is_scheduled: message.not_before_ms > message.created_at_ms,
        })
    }

    fn basis(&self) -> rusqlite::Result<&Basis> {
        if let Some(basis) = self.basis.get() {
            return Ok(basis);
        }

        let key = self.turn.hash_key(Meta::LimitsKey)?;
        let at_ms = self.steady_ms()?;
        Ok(self.basis.get_or_init(|| Basis { key, at_ms }))
    }

    fn insert(&self, admission: &Admission, message: &Message) -> rusqlite::Result<()> {
        let Admission { at_ms, hashes, .. } = admission;
        self.turn
            .prepare_cached("INSERT INTO admission (at_ms, recipient, content, due_ms, message_id) VALUES (?1, ?2, ?3, ?4, ?5)")?
            .execute(params![at_ms, hashes.recipient, hashes.content, admission.due_ms, message.message_id])
            .map(drop)
    }

    fn steady_ms(&self) -> rusqlite::Result<i64> {
        let stored = stored_clock(self.turn)?;
        let mut clock = stored.clone();
        let now_ms = clock.advance(self.reading, latest_admission_ms(self.turn)?);

        if clock != stored {
            let json = serde_json::to_string(&clock).unwrap_or_default();
            set_meta(self.turn, Meta::LimitsClock, &json)?;
        }
        Ok(now_ms)
    }
}

impl Turn<'_> {
    /// Deletes all admissions. Call this at a startup without limits, because nothing would expire
    /// them.
    pub(crate) fn forget_admissions(&self) -> rusqlite::Result<()> {
        self.execute("DELETE FROM admission WHERE seq > 0", [])
            .map(drop)
    }
}

pub(crate) fn same_text_window(configured: Duration, is_scheduled: bool) -> Duration {
    if is_scheduled {
        configured.min(SCHEDULED_WINDOW_MAX)
    } else {
        configured
    }
}

/// How many messages were counted since this time of the wall clock.
pub(crate) fn admitted_since(inbox: &Connection, wall_ms: i64) -> rusqlite::Result<u32> {
    let offset_ms = wall_offset_ms(inbox)?;
    inbox.query_row(
        "SELECT count(*) FROM admission WHERE at_ms > ?1",
        [wall_ms + offset_ms],
        |row| row.get(0),
    )
}

/// The time of the [`SteadyClock`] minus the wall clock, whether or not the wall clock is trusted.
fn wall_offset_ms(inbox: &Connection) -> rusqlite::Result<i64> {
    let wall = Now::sure(clock::wall_ms());
    let reading = Reading::at(wall, clock::mono());
    Ok(stored_clock(inbox)?.advance(reading, latest_admission_ms(inbox)?) - wall.ms)
}

fn stored_clock(inbox: &Connection) -> rusqlite::Result<SteadyClock> {
    Ok(meta_json(inbox, Meta::LimitsClock)?.unwrap_or_default())
}

fn latest_admission_ms(inbox: &Connection) -> rusqlite::Result<i64> {
    let mut select =
        inbox.prepare_cached("SELECT at_ms FROM admission ORDER BY seq DESC LIMIT 1")?;
    Ok(select
        .query_row([], |row| row.get(0))
        .optional()?
        .unwrap_or(0))
}
