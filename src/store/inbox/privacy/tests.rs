//! Retention on every day of random histories, against an oracle that only knows when each message
//! ended. `RETENTION_SEEDS=1000` tries more histories.

use std::collections::BTreeMap;
use std::time::Duration;

use fastrand::Rng;
use rusqlite::{OptionalExtension, Result};

use super::days::SPARE_DAYS;
use super::undecided::Walk;
use crate::base::clock::{DAY_MS, ms};
use crate::config::{RetentionSettings, Settings};
use crate::model::lifecycle::Status;
use crate::store::inbox::jobs::lines::{self, LastTenth};
use crate::store::inbox::tests::{NOW_MS, message, new_inbox, new_turn, operator, queue};
use crate::store::inbox::{Did, Turn, forgotten_before_ms};

const DAYS: i64 = 130;

struct Known {
    row: i64,
    key: String,
    /// `None` while it needs a person.
    ended: Option<i64>,
    erased: Option<i64>,
    is_wiped: bool,
    /// What a query without a period has recorded of the key, in its last run before a pause.
    seen_ms: Option<i64>,
}

struct History {
    dice: Rng,
    settings: Settings,
    day: i64,
    /// The last day on which the agent came back from a stop.
    restarted: i64,
    /// The last day with that, or with a change of the periods. Both may delay a deletion.
    disturbed: i64,
    has_had_wrong_clock: bool,
    messages: Vec<Known>,
    /// The days of the audit entries without a message.
    entries: Vec<i64>,
    deleted: usize,
    faults: Vec<&'static str>,
}

fn random_settings(dice: &mut Rng) -> Settings {
    let unit = if dice.u8(..4) == 0 { 1 } else { 24 };
    let keys = dice.i64(24 / unit..=40 * 24 / unit) * unit;
    let bodies = dice.i64(1..=keys / unit) * unit;

    let mut text = format!(
        "[[destination]]\nname = 'd'\ntype = 'http'\nurl = 'http://127.0.0.1:9/'
         [retention]\nbodies = '{bodies}h'\nkeys = '{keys}h'"
    );
    if keys - bodies >= 24 && dice.bool() {
        text += "\nundecided = '1d'";
    }
    text.parse().unwrap()
}

impl History {
    fn play(seed: u64) -> Result<Self> {
        let mut inbox = new_inbox()?;
        let mut dice = Rng::with_seed(seed);
        let mut history = Self {
            settings: random_settings(&mut dice),
            dice: dice.fork(),
            day: 0,
            restarted: -1,
            disturbed: -1,
            has_had_wrong_clock: false,
            messages: Vec::new(),
            entries: Vec::new(),
            deleted: 0,
            faults: Vec::new(),
        };

        let mut days_off = 0;
        while history.day < DAYS {
            match (seed % 4, dice.u8(..40)) {
                (1 | 2, 0) => {
                    history.settings = random_settings(&mut dice);
                    history.disturbed = history.day;
                }
                (2, 1) => {
                    history.day += dice.i64(1..20);
                    history.restarted = history.day;
                    history.disturbed = history.day;
                }
                (3, 0) => days_off = dice.i64(-3_000..3_000),
                (3, 1..8) => days_off = 0,
                _ => {}
            }
            history.has_had_wrong_clock |= days_off != 0;

            let date = history.day + days_off;
            let turn = inbox.begin(NOW_MS + date * DAY_MS, &format!("{:05}", 5_000 + date))?;
            let is_purge = seed % 4 == 2 && dice.u8(..10) == 0;
            history.age(&turn, is_purge)?;
            history.judge(&turn)?;
            history.work(&turn)?;
            turn.commit()?;
            history.day += 1;
        }
        Ok(history)
    }

    fn age(&self, turn: &Turn<'_>, is_purge: bool) -> Result<()> {
        while turn.age(&self.settings.retention, is_purge)?.more {}
        turn.end_undecided(&self.settings, Walk::default())
            .map(drop)
    }

    fn work(&mut self, turn: &Turn<'_>) -> Result<()> {
        let last_tenth = LastTenth::read(turn, &self.settings.retention, turn.now_ms)?;
        for known in &mut self.messages {
            match self.dice.u8(..60) {
                0 if !known.is_wiped => {
                    turn.erase(known.row, &operator(Did::Erase))?;
                    known.erased = Some(self.day);
                    known.is_wiped = true;
                }
                1..10 if known.ended.is_none() => {
                    assert!(turn.move_on(known.row, Status::Error, Status::Sent, None)?);
                    known.ended = Some(self.day);
                }
                10..25 => {
                    let key = lines::look_up(turn, &known.key)?.unwrap();
                    let age_ms = known.ended.map_or(0, |day| (self.day - day) * DAY_MS);
                    let is_young = age_ms < ms(self.settings.retention.keys) / 10 * 9;

                    if !last_tenth.contains(turn, &key)? {
                        known.seen_ms = last_tenth.retained_since_ms(&key);
                    } else if is_young && !self.has_had_wrong_clock {
                        self.faults.push("a query fails for a young key");
                    }
                }
                _ => {}
            }
        }

        if self.dice.u8(..4) > 0 {
            let key = format!("day-{}", self.day);
            let row = queue(turn, message(&key))?;
            let is_sent = self.dice.u8(..5) > 0;
            let status = if is_sent { Status::Sent } else { Status::Error };
            assert!(turn.move_on(row, Status::Pending, status, None)?);

            self.messages.push(Known {
                row,
                key,
                ended: is_sent.then_some(self.day),
                erased: None,
                is_wiped: false,
                seen_ms: None,
            });
        }
        if self.dice.u8(..8) == 0 {
            turn.audit(&operator(Did::Erase), &self.day.to_string(), None, None)?;
            self.entries.push(self.day);
        }
        Ok(())
    }

    fn judge(&mut self, turn: &Turn<'_>) -> Result<()> {
        let retention = &self.settings.retention;
        let (bodies_ms, keys_ms) = (ms(retention.bodies), ms(retention.keys));
        let is_clock_right = !self.has_had_wrong_clock;
        let age_ms = |day: i64| (self.day - day) * DAY_MS;
        let is_undisturbed = |day: i64| is_clock_right && day > self.disturbed;
        let mut fault_if = |is_so: bool, fault| self.faults.extend(is_so.then_some(fault));

        let outbox_limit_ms = forgotten_before_ms(turn, retention.bodies)?;
        for mut known in std::mem::take(&mut self.messages) {
            let is_wiped: Option<bool> = turn
                .prepare_cached("SELECT payload = '' FROM inbox WHERE message_id = ?1")?
                .query_row([&known.key], |row| row.get(0))
                .optional()?;

            match (known.ended, is_wiped) {
                (None, None) => fault_if(true, "a message that needs a person is deleted"),
                (None, Some(_)) => {}
                (Some(ended), Some(false)) => {
                    let is_steady = is_clock_right && ended >= self.restarted;
                    fault_if(
                        is_steady && age_ms(ended) >= bodies_ms + 2 * DAY_MS,
                        "a text stays too long",
                    );
                }
                (Some(ended), Some(true)) => {
                    let is_early = !known.is_wiped && age_ms(ended) < bodies_ms;
                    fault_if(is_early && is_clock_right, "a text goes early");

                    let changed = known.erased.unwrap_or(ended).max(ended);
                    let is_late = age_ms(changed) >= keys_ms + 3 * DAY_MS;
                    fault_if(is_late && is_undisturbed(ended), "a key stays too long");
                }
                (Some(ended), None) => {
                    self.deleted += 1;
                    fault_if(
                        age_ms(ended) < keys_ms && is_clock_right,
                        "a key goes early",
                    );
                    fault_if(
                        age_ms(ended) < keys_ms - bodies_ms,
                        "a wrong clock hurries deletion",
                    );

                    let keeps_row = NOW_MS + ended * DAY_MS > outbox_limit_ms;
                    fault_if(
                        keeps_row && is_undisturbed(ended),
                        "an outbox row outlasts its key",
                    );

                    if let Some(seen_ms) = known.seen_ms.filter(|_| is_clock_right) {
                        let is_held =
                            lines::may_have_forgotten(turn, retention, seen_ms, turn.now_ms)?;
                        fault_if(!is_held, "a query sends again");
                    }
                }
            }

            if let Some(is_wiped) = is_wiped {
                known.is_wiped = is_wiped;
                self.messages.push(known);
            }
        }

        for day in std::mem::take(&mut self.entries) {
            let mut entry = turn.prepare_cached("SELECT 1 FROM audit WHERE target = ?1")?;
            if entry.exists([day.to_string()])? {
                let is_late = age_ms(day) >= keys_ms + 3 * DAY_MS;
                fault_if(
                    is_late && is_undisturbed(day),
                    "an audit entry stays too long",
                );
                self.entries.push(day);
            } else {
                fault_if(
                    age_ms(day) < keys_ms && is_clock_right,
                    "an audit entry goes early",
                );
            }
        }
        Ok(())
    }
}

#[test]
fn both_periods_hold_on_every_day_of_random_histories() -> Result<()> {
    let seeds = std::env::var("RETENTION_SEEDS").map_or(16, |text| text.parse().unwrap());

    let mut first_seeds = BTreeMap::new();
    let mut deleted = 0;
    for seed in 0..seeds {
        let history = History::play(seed)?;
        deleted += history.deleted as u64;
        for fault in history.faults {
            first_seeds.entry(fault).or_insert(seed);
        }
    }

    assert_eq!(first_seeds, BTreeMap::new());
    assert!(deleted > 30 * seeds, "only {deleted} keys were deleted");
    Ok(())
}

fn periods(bodies: u64, keys: u64) -> RetentionSettings {
    RetentionSettings {
        undecided: None,
        bodies: Duration::from_secs(bodies * 86_400),
        keys: Duration::from_secs(keys * 86_400),
    }
}

#[test]
fn a_message_with_a_time_in_the_future_neither_stays_nor_holds_a_job() -> Result<()> {
    let mut inbox = new_inbox()?;
    for day in 0..20 {
        let turn = inbox.begin(NOW_MS + day * DAY_MS, &day.to_string())?;
        while turn.age(&periods(1, 6), false)?.more {}

        if day == 0 {
            let row = queue(&turn, message("ahead"))?;
            turn.move_on(row, Status::Pending, Status::Sent, None)?;
            turn.execute(
                "UPDATE inbox SET updated_at_ms = ?1",
                [NOW_MS + 14 * DAY_MS],
            )?;
        }

        let since_ms = turn.now_ms - 3 * DAY_MS;
        assert!(!lines::may_have_forgotten(
            &turn,
            &periods(1, 6),
            since_ms,
            turn.now_ms
        )?);
        assert_eq!(lines::look_up(&turn, "ahead")?.is_some(), day < 9, "{day}");
        turn.commit()?;
    }
    Ok(())
}

#[test]
fn a_job_is_held_if_an_earlier_release_has_deleted_keys_during_its_pause() -> Result<()> {
    let turn = new_turn()?;
    turn.execute("INSERT INTO day VALUES ('first', ?1, 0)", [35 * DAY_MS])?;
    turn.execute("INSERT INTO meta VALUES ('deleted until', '0')", [])?;

    let is_held =
        |day: i64| lines::may_have_forgotten(&turn, &periods(30, 90), day * DAY_MS, 95 * DAY_MS);
    assert!(is_held(18)?);
    assert!(!is_held(34)?, "it ran yesterday");
    Ok(())
}

/// Sends a message on day 0, dated `ended_ms`, and runs retention daily with each day's periods.
/// Returns the days on which its text and its key go.
fn days_of_deletion(
    ended_ms: i64,
    periods_on: impl Fn(i64) -> RetentionSettings,
) -> Result<(i64, i64)> {
    let mut inbox = new_inbox()?;
    let (mut wiped, mut forgotten) = (0, 0);
    for day in 0..40 {
        let turn = inbox.begin(NOW_MS + day * DAY_MS, &day.to_string())?;
        if day == 0 {
            let row = queue(&turn, message("it"))?;
            turn.move_on(row, Status::Pending, Status::Sent, None)?;
            turn.execute("UPDATE inbox SET updated_at_ms = ?1", [ended_ms])?;
        }
        while turn.age(&periods_on(day), false)?.more {}

        if let Some(key) = lines::look_up(&turn, "it")? {
            forgotten += 1;
            wiped += i64::from(key.fingerprint.is_some());
        }
        turn.commit()?;
    }
    Ok((wiped, forgotten))
}

#[test]
fn a_new_agent_keeps_a_message_that_an_old_clock_has_dated() -> Result<()> {
    assert_eq!(days_of_deletion(1, |_| periods(5, 20))?, (5, 21));
    Ok(())
}

#[test]
fn raising_bodies_after_a_wipe_does_not_move_the_deletion_of_its_key() -> Result<()> {
    let raised = |day| periods(if day < 10 { 5 } else { 18 }, 20);
    assert_eq!(days_of_deletion(NOW_MS, raised)?, (5, 21));
    Ok(())
}

#[test]
fn the_shortest_periods_leave_the_days_that_marks_count() -> Result<()> {
    let mut inbox = new_inbox()?;
    for day in 0..10 {
        let turn = inbox.begin(NOW_MS + day * DAY_MS, &day.to_string())?;
        while turn.age(&periods(1, 1), false)?.more {}

        let kept: i64 = turn.query_row("SELECT count(*) FROM day", [], |row| row.get(0))?;
        assert_eq!(kept, day.min(SPARE_DAYS.into()) + 1);
        turn.commit()?;
    }
    Ok(())
}

#[test]
fn a_new_agent_lets_no_outbox_row_go_before_keys() -> Result<()> {
    let turn = new_turn()?;
    let retention = periods(30, 400);
    turn.age(&retention, false)?;

    assert_eq!(
        forgotten_before_ms(&turn, retention.bodies)?,
        NOW_MS - 400 * DAY_MS
    );
    Ok(())
}
