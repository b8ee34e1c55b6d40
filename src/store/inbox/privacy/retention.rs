//! Retention. A finished message is first *wiped* (its recipient and payload are redacted), and
//! later *forgotten* (deleted with its key). `undecided.rs` ends those that wait for a person.
//!
//! Three walks pass over the messages in order of change number, each up to the number of a cutoff
//! day (`days.rs`). They work in short steps, because they run in the dispatcher's turns. Wiping
//! gives a message a new change number, so the walk that forgets meets the messages in the order in
//! which they were wiped.
//!
//! | Walk | Goes up to the day of | What it does |
//! |---|---|---|
//! | Wipe | `bodies` ago | Wipes each finished message |
//! | Forget | `keys` minus `bodies` ago | Deletes the messages that ended `keys` ago. It waits at a younger one that was wiped on schedule, and passes the other younger ones |
//! | Sweep | `keys` ago | Deletes what the second walk has passed, such as a message that was settled after its wipe |
//!
//! A change is dated by the next counted day, because a walk goes up to the start of a day. So after a
//! stop, the texts of the last day before it stay for another `bodies`.
//!
//! # Marks in `meta`
//!
//! | Name | Key | Meaning |
//! |---|---|---|
//! | `Meta::WipedUpTo` | `wiped SOURCE` | The change number that the first walk has reached |
//! | `Meta::ForgottenUpTo` | `forgotten SOURCE` | The same for the second walk |
//! | `Meta::SweptUpTo` | `swept SOURCE` | The same for the sweep |
//! | `Meta::ForgottenBefore` | `outbox rows kept from` | The relays delete finished outbox rows from before this time |
//! | `Meta::DeletedUntil` | `deleted until` | The time of the newest deleted message. A report says so if its period reaches back that far |
//! | `Meta::KeysDeletedUntil` | `keys deleted until` | The same, but never later than the cutoff of `keys`. A job is held if it prints a key that was known by then |
//!
//! # Branches for data from before 0.13.0
//!
//! Old backups must open, so these stay. The first and the last serve only such data. The second also
//! runs after `bodies` was raised beyond the days that remain, and the third is tested for every job.
//!
//! | Place | What the data lacks | What is done instead |
//! |---|---|---|
//! | `forgotten_before_ms` | `outbox rows kept from` | It counts from the first day |
//! | The second half of `wipe_old` | The days that wiping needs | Each message goes by its own time |
//! | `has_missed_last_tenth` in `jobs/lines.rs` | `keys deleted until` | It judges by the first day |
//! | The first statement of `wipe` | A wipe of `ordering_key`, before 0.5.0 | It is removed now |
//!
//! # Invariants
//!
//! - **No key is deleted before `keys` has passed since its message ended,** whenever that message
//!   was wiped. The table `day` therefore reaches back that far.
//! - **A wrong clock deletes at most one day of keys per day.** Deletion counts the rows of `day`.
//!   Only an operator can make it follow the clock alone.
//! - **The walks skip a message that is unfinished or needs a person.**

use std::time::Duration;

use rusqlite::{Connection, OptionalExtension, params};

use super::days::{Day, Days, SPARE_DAYS};
use crate::base::clock::{self, DAY_MS, ms};
use crate::config::RetentionSettings;
use crate::model::content::Native;
use crate::model::lifecycle::Status;
use crate::model::mark::MarkKind;
use crate::model::message::MessageId;
use crate::store::db::{Lossy, from_row};
use crate::store::inbox::meta_keys::meta_number;
use crate::store::inbox::record::lookup::{SOURCES, fingerprint_of};
use crate::store::inbox::{Meta, Turn, set_meta};

/// Maximum number of rows that one query of a step reads or deletes.
const ROWS: u32 = 50;
/// The time budget of one walk.
const STEP: Duration = Duration::from_millis(2);

/// The result of one retention step.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Aged {
    /// Messages whose recipient and payload were redacted.
    pub wiped: usize,
    /// Messages that were deleted.
    pub forgotten: usize,
    /// Another step may have more messages to wipe or delete.
    pub more: bool,
}

/// A message that a walk has reached.
struct Reached {
    id: i64,
    change: i64,
    status: Status,
    /// Wiping leaves this as it is.
    ended_ms: i64,
}

/// What a walk has done with a finished message.
enum Step {
    Changed,
    Passed,
    /// The message is too young, and so are those after it. The walk waits here.
    TooYoung,
}

impl Step {
    fn changed_if(has_changed: bool) -> Self {
        if has_changed {
            Self::Changed
        } else {
            Self::Passed
        }
    }
}

/// The time before which retention has deleted finished messages. It is derived from the table
/// `day`, not from the clock.
pub(crate) fn forgotten_before_ms(
    inbox: &Connection,
    wiped_after: Duration,
) -> rusqlite::Result<i64> {
    if let Some(before_ms) = meta_number(inbox, Meta::ForgottenBefore)? {
        return Ok(before_ms);
    }

    // Releases before 0.13.0 did not store the time. Their first day is that of the oldest wipe.
    let first_day_ms: Option<i64> = inbox
        .prepare_cached("SELECT min(began_ms) FROM day")?
        .query_row([], |row| row.lossy(0))?;
    Ok(first_day_ms.map_or(0, |began_ms| began_ms - ms(wiped_after)))
}

impl Turn<'_> {
    /// Runs one short retention step. With `at_once`, deletes by the clock instead of by counted
    /// days.
    pub fn age(&self, settings: &RetentionSettings, at_once: bool) -> rusqlite::Result<Aged> {
        self.prepare_cached(
            "INSERT OR IGNORE INTO day (day, began_ms, change) VALUES (?1, ?2, ?3)",
        )?
        .execute(params![self.day, self.now_ms, self.next.get().change])?;

        let days = Days::read(self)?;

        let (wiped, more_to_wipe) = self.wipe_old(&days, settings.bodies)?;
        self.track_wipes(wiped, more_to_wipe)?;

        let (forgotten, more_to_forget) = self.forget_old(&days, settings, at_once)?;

        let more_hashes = self.forget_recipient_hashes(ROWS)?;
        let more_rows = self.age_sheet_rows(self.now_ms - ms(settings.bodies), ROWS)?;
        let more_marks = self.age_marks(ROWS)?;

        Ok(Aged {
            wiped,
            forgotten,
            more: more_to_wipe || more_to_forget || more_hashes || more_rows || more_marks,
        })
    }

    fn wipe_old(&self, days: &Days, bodies: Duration) -> rusqlite::Result<(usize, bool)> {
        let wipe = |one: &Reached| self.wipe_on_schedule(one.id).map(Step::changed_if);
        if let Some(day) = days.begun_by(self.now_ms - ms(bodies)) {
            return self.walk(Meta::WipedUpTo, day.change, wipe);
        }

        // No day is old enough. Releases before 0.13.0 deleted days that wiping still needed, so the
        // messages from before the first day go by their own times.
        let (Some(first), Some(today)) = (days.first(), days.begun_by(self.now_ms)) else {
            return Ok((0, false));
        };
        let has_deleted_days = !Meta::ForgottenUpTo.all(self)?.is_empty();
        if !has_deleted_days {
            return Ok((0, false));
        }

        // A time in the future is wrong, and must not stop the walk.
        let young = today.began_ms - ms(bodies)..=self.now_ms;
        self.walk(Meta::WipedUpTo, first.change, |one| {
            if young.contains(&one.ended_ms) {
                return Ok(Step::TooYoung);
            }
            wipe(one)
        })
    }

    /// A key goes once `keys` has passed since its message ended, and `keys` minus `bodies` since
    /// it was wiped. The second condition protects a message that an old clock has dated too early.
    fn forget_old(
        &self,
        days: &Days,
        settings: &RetentionSettings,
        at_once: bool,
    ) -> rusqlite::Result<(usize, bool)> {
        let rest_ms = ms(settings.keys.saturating_sub(settings.bodies));
        let by_clock_ms = self.now_ms - ms(settings.keys);
        let (wiped_before, ended_before) = if at_once {
            (
                days.begun_by(self.now_ms - rest_ms),
                days.begun_by(by_clock_ms),
            )
        } else {
            (
                days.back(rest_ms / DAY_MS),
                days.older_than(settings.keys, self.now_ms),
            )
        };
        self.store_forgotten_before(days, wiped_before, settings)?;

        let (Some(wiped_before), Some(ended_before)) = (wiped_before, ended_before) else {
            return Ok((0, false));
        };
        let ended_before_ms = if at_once {
            by_clock_ms
        } else {
            ended_before.began_ms
        };

        let forget = |one: &Reached| self.forget(one.id).map(Step::changed_if);
        let (in_order, has_advanced) =
            self.walk(Meta::ForgottenUpTo, wiped_before.change, |one| {
                if one.ended_ms < ended_before_ms {
                    return forget(one);
                }

                let was_wiped_on_schedule = self.was_wiped_on_schedule(one, days)?;
                Ok(if was_wiped_on_schedule {
                    Step::TooYoung
                } else {
                    Step::Passed
                })
            })?;

        // What that walk has passed goes once `keys` has passed since its last change.
        let (swept, has_swept) = self.walk(Meta::SweptUpTo, ended_before.change, forget)?;

        if in_order + swept > 0 {
            let newest_ms = meta_number(self, Meta::DeletedUntil)?.unwrap_or(0);
            let known_ms = meta_number(self, Meta::KeysDeletedUntil)?.unwrap_or(0);
            let until_ms = newest_ms.min(ended_before_ms).max(known_ms);
            set_meta(self, Meta::KeysDeletedUntil, &until_ms.to_string())?;
        }

        let has_more = has_advanced || has_swept;
        if !has_more {
            self.forget_days(days, ended_before)?;
            self.forget_reported_opt_outs(ROWS)?;
        }
        Ok((in_order + swept, has_more))
    }

    /// Whether the message's last change is a wipe by retention, on a day after its end. Only such
    /// messages are in the order of their ends. Others were erased, or settled after their wipe, or
    /// have a time in the future.
    fn was_wiped_on_schedule(&self, one: &Reached, days: &Days) -> rusqlite::Result<bool> {
        let has_ended_earlier = days
            .of_change(one.change)
            .is_some_and(|day| one.ended_ms < day.began_ms);
        let is_wiped = self
            .prepare_cached("SELECT 1 FROM inbox WHERE id = ?1 AND fingerprint IS NOT NULL")?
            .exists([one.id])?;

        Ok(has_ended_earlier && is_wiped && !self.is_erased_early(one.id)?)
    }

    /// Stores the result of [`forgotten_before_ms`], by which the relays delete outbox rows.
    fn store_forgotten_before(
        &self,
        days: &Days,
        wiped_before: Option<Day>,
        settings: &RetentionSettings,
    ) -> rusqlite::Result<()> {
        let (Some(day), Some(today)) = (wiped_before.or(days.first()), days.begun_by(self.now_ms))
        else {
            return Ok(());
        };

        // A `purge` may have gone further than the counted days.
        let stored_ms = meta_number(self, Meta::ForgottenBefore)?;
        let reached_ms = (day.began_ms - ms(settings.bodies)).max(stored_ms.unwrap_or(0));
        let before_ms = reached_ms.min(today.began_ms - ms(settings.keys));

        if stored_ms != Some(before_ms) {
            set_meta(self, Meta::ForgottenBefore, &before_ms.to_string())?;
        }
        Ok(())
    }

    /// Applies `work` to the next finished messages, in order of change number, and keeps a cursor
    /// per source in `meta`. Returns how many messages `work` changed, and whether a cursor
    /// advanced.
    fn walk(
        &self,
        cursor: Meta,
        up_to: i64,
        work: impl Fn(&Reached) -> rusqlite::Result<Step>,
    ) -> rusqlite::Result<(usize, bool)> {
        let began = clock::mono();
        let mut done = 0;
        let mut has_advanced = false;
        // Includes removed sources.
        let sources: Vec<String> = self
            .prepare_cached(SOURCES)?
            .query_map([], |row| row.lossy(0))?
            .collect::<rusqlite::Result<_>>()?;

        for source in sources {
            let from = meta_number(self, cursor.of(&source))?.unwrap_or(0);
            let mut reached = from;
            for one in self.next_changed(&source, from, up_to)? {
                // Process at least one row, even on a slow machine, because callers stop when no
                // cursor advances.
                if reached > from && clock::mono().saturating_duration_since(began) > STEP {
                    break;
                }
                // The cursor can pass the other messages, because each gets a new change number
                // when it finishes or is settled.
                if one.status.is_finished() && !one.status.needs_a_person() {
                    match work(&one)? {
                        Step::Changed => done += 1,
                        Step::Passed => {}
                        Step::TooYoung => break,
                    }
                }
                reached = one.change;
            }

            if reached > from {
                has_advanced = true;
                set_meta(self, cursor.of(&source), &reached.to_string())?;
            }
        }
        Ok((done, has_advanced))
    }

    fn next_changed(&self, source: &str, from: i64, up_to: i64) -> rusqlite::Result<Vec<Reached>> {
        self.prepare_cached(
            "SELECT id, change, status, updated_at_ms AS ended_ms FROM inbox
              WHERE source = ?1 AND change > ?2 AND change <= ?3 ORDER BY change LIMIT ?4",
        )?
        .query_map(
            params![source, from, up_to, ROWS],
            |row| from_row!(row => Reached { id, change, status, ended_ms }),
        )?
        .collect()
    }

    /// Replaces recipient and payload with a fingerprint. The relay then wipes the outbox row.
    /// Returns false if the message was wiped already.
    pub(in crate::store::inbox) fn wipe(&self, id: i64) -> rusqlite::Result<bool> {
        // The ordering key is often the phone number. Releases before 0.5.0 left it in wiped rows.
        self.prepare_cached(
            "UPDATE inbox SET ordering_key = NULL WHERE id = ?1 AND ordering_key IS NOT NULL",
        )?
        .execute([id])?;

        let kept = self
            .prepare_cached(
                "SELECT kind, recipient, payload FROM inbox WHERE id = ?1 AND fingerprint IS NULL",
            )?
            .query_row([id], |row| {
                let payload: String = row.lossy("payload")?;
                // Rows from earlier releases have no `message_type`. Derive it now, because that is
                // impossible without the payload.
                let message_type = Native::parse(&payload).message_type();
                Ok((fingerprint_of(row)?, message_type))
            })
            .optional()?;
        let Some((fingerprint, message_type)) = kept else {
            return Ok(false);
        };

        self.keep_recipient_hash(id)?;
        self.keep_last_marks(id, MarkKind::Wiped)?;
        self.prepare_cached(
            "DELETE FROM sheet_row WHERE dedup_key = (SELECT dedup_key FROM inbox WHERE id = ?1)",
        )?
        .execute([id])?;
        // Nobody can be called without a number, and `status` reads every such fact.
        self.prepare_cached(
            "DELETE FROM fact WHERE subject = (SELECT message_id FROM inbox WHERE id = ?1) AND kind = 'TO_CALL'",
        )?
        .execute([id])?;

        self.prepare_cached(
            "UPDATE inbox SET recipient = '', phone = NULL, payload = '', rendered_payload = NULL, fingerprint = ?2, change = ?3,
                              message_type = coalesce(message_type, ?4) WHERE id = ?1",
        )?
        .execute(params![id, fingerprint, self.next_change(), message_type.as_str()])?;
        Ok(true)
    }

    /// Deletes a wiped message, with all rows that refer to it. Returns whether it did.
    fn forget(&self, id: i64) -> rusqlite::Result<bool> {
        if self.is_erased_early(id)? {
            return Ok(false);
        }

        self.note_deletion(id)?;
        self.store_enqueued()?;
        let message_id: Option<String> = self
            .prepare_cached(
                "DELETE FROM inbox WHERE id = ?1 AND fingerprint IS NOT NULL RETURNING message_id",
            )?
            .query_row([id], |row| row.lossy(0))
            .optional()?;
        let Some(message_id) = message_id else {
            return Ok(false);
        };

        self.remove_doubt(id)?;
        self.stop_awaiting_report(id)?;
        self.prepare_cached("DELETE FROM lookup WHERE message = ?1")?
            .execute([id])?;
        self.prepare_cached("DELETE FROM attempt WHERE message = ?1")?
            .execute([id])?;
        self.prepare_cached("DELETE FROM report WHERE message_id = ?1")?
            .execute([&message_id])?;
        self.unlink_ids(&MessageId::new(&message_id))?;
        self.prepare_cached("DELETE FROM audit WHERE target = ?1")?
            .execute([&message_id])?;
        self.prepare_cached("DELETE FROM fact WHERE subject = ?1")?
            .execute([&message_id])?;
        self.prepare_cached("DELETE FROM request WHERE message_id = ?1")?
            .execute([&message_id])?;
        Ok(true)
    }

    /// Deletes the days before `cutoff`, their tallies, and old rows that belong to no message.
    fn forget_days(&self, days: &Days, cutoff: Day) -> rusqlite::Result<()> {
        // The marks of reminders count their days too, however short retention is.
        if let Some(spare) = days.back(SPARE_DAYS.into()) {
            let first = cutoff.min(spare);
            self.prepare_cached("DELETE FROM day WHERE (change, began_ms) < (?1, ?2)")?
                .execute([first.change, first.began_ms])?;
        }

        // The page's chart needs 30 days, however short retention is.
        self.prepare_cached("DELETE FROM tally WHERE day > '' AND day < min((SELECT min(day) FROM day), date(?1, '-30 days'))")?.execute([&self.day])?;

        for (table, message) in [
            ("report", "message_id"),
            ("audit", "target"),
            ("fact", "subject"),
            ("request", "message_id"),
        ] {
            self.prepare_cached(&format!(
                "DELETE FROM {table} WHERE id IN (
                   SELECT id FROM (SELECT id, at_ms, {message} AS message FROM {table} ORDER BY id LIMIT {ROWS}) AS old
                    WHERE at_ms < ?1
                      AND NOT EXISTS (SELECT 1 FROM inbox WHERE message_id = old.message))"
            ))?
            .execute([cutoff.began_ms])?;
        }
        Ok(())
    }

    /// Advances [`Meta::DeletedUntil`] to a message that retention is about to delete.
    pub(in crate::store::inbox) fn note_deletion(&self, id: i64) -> rusqlite::Result<()> {
        self.prepare_cached(
            "INSERT INTO meta (key, value) SELECT ?1, updated_at_ms FROM inbox WHERE id = ?2 AND fingerprint IS NOT NULL
             ON CONFLICT (key) DO UPDATE SET value = max(CAST(value AS INTEGER), CAST(excluded.value AS INTEGER))",
        )?
        .execute((Meta::DeletedUntil, id))
        .map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::message::Message;
    use crate::store::inbox::tests::{new_inbox, queue};
    use crate::store::inbox::{Arrival, Inbox, InitialStatus};

    const SETTINGS: RetentionSettings = RetentionSettings {
        undecided: None,
        bodies: Duration::from_secs(30 * 86_400),
        keys: Duration::from_secs(400 * 86_400),
    };

    fn on_day(inbox: &mut Inbox, day: i64, at_once: bool, work: impl FnOnce(&Turn<'_>)) -> Aged {
        let mut work = Some(work);
        let mut all = Aged::default();
        loop {
            let turn = inbox
                .begin(day * DAY_MS, &format!("day {day}"))
                .expect("begins");
            let aged = turn.age(&SETTINGS, at_once).expect("ages");
            if let Some(work) = work.take() {
                work(&turn);
            }
            turn.commit().expect("commits");
            all = Aged {
                wiped: all.wiped + aged.wiped,
                forgotten: all.forgotten + aged.forgotten,
                more: false,
            };
            if !aged.more {
                return all;
            }
        }
    }

    fn arrives(turn: &Turn<'_>, key: &str, status: Status) {
        let id = queue(turn, Message::for_tests(key)).expect("taken");
        assert!(
            turn.move_on(id, Status::Pending, status, Some("any"))
                .expect("moved")
        );
    }

    #[test]
    fn f24_texts_go_after_30_days_and_keys_after_400_but_nothing_that_needs_a_person() {
        let mut inbox = new_inbox().expect("opens");
        on_day(&mut inbox, 1_000, false, |turn| {
            arrives(turn, "sent", Status::Sent);
            arrives(turn, "lost", Status::Error);
        });
        let mut log = Vec::new();
        for day in 1_001..1_500 {
            let aged = on_day(&mut inbox, day, false, |turn| {
                if day == 1_100 {
                    let id = turn.query_row(
                        "SELECT id FROM inbox WHERE message_id = 'lost'",
                        [],
                        |row| row.get(0),
                    );
                    turn.move_on(
                        id.expect("still there"),
                        Status::Error,
                        Status::Failed,
                        None,
                    )
                    .expect("moved");

                    // The event is inserted again.
                    let again = Arrival {
                        message: Message::for_tests("sent"),
                        initial: InitialStatus::Wait,
                    };
                    assert_eq!(
                        turn.ingest("outbox", &again, None).expect("taken").as_str(),
                        "sent"
                    );
                }
            });
            if aged != Aged::default() {
                log.push((day, aged.wiped, aged.forgotten));
            }
        }
        assert_eq!(log, [(1_031, 1, 0), (1_131, 1, 0), (1_402, 0, 1)]);
    }

    #[test]
    fn f20_a_clock_that_is_years_ahead_costs_one_day_of_keys_a_day() {
        let mut inbox = new_inbox().expect("opens");
        for day in 0..500 {
            on_day(&mut inbox, day, false, |turn| {
                arrives(turn, &format!("key {day}"), Status::Sent)
            });
        }
        let ahead: Vec<usize> = (9_000..9_003)
            .map(|day| on_day(&mut inbox, day, false, |_| ()).forgotten)
            .collect();
        assert_eq!(ahead, [1, 1, 1]);
        assert!(
            on_day(&mut inbox, 9_003, true, |_| ()).forgotten > 300,
            "a person can ask for more"
        );
    }
}
