//! The messages of `enqueue --job`. They enter the inbox directly, so that each commits together
//! with its holds. The row in `outbox.db` only shows the result.

use rusqlite::{Connection, OptionalExtension, Result};

use crate::base::clock::{DAY_MS, ms};
use crate::config::RetentionSettings;
use crate::model::content::Rendered;
use crate::model::fingerprint;
use crate::model::lifecycle::Status;
use crate::model::message::{DestinationName, Message, MessageId};
use crate::model::reason::{Holds, ReasonCode};
use crate::store::db::Lossy;
use crate::store::inbox::identity::missing::MissingPeriod;
use crate::store::inbox::meta_keys::meta_number;
use crate::store::inbox::privacy::days::{Day, Days};
use crate::store::inbox::queue::repeats::LaterRow;
use crate::store::inbox::record::lookup::fingerprint_of;
use crate::store::inbox::record::relation::{conflict_key, derived_id};
use crate::store::inbox::{Arrival, Fact, InitialStatus, Meta, OWN, Turn, has_key, jobs, meta};

const ID_PREFIX: &str = "ow-j";

/// A key that has a message.
pub(crate) struct KnownKey {
    id: i64,
    change: i64,
    /// The fingerprint of its content, or `None` once the message is wiped.
    pub(crate) fingerprint: Option<String>,
    /// When its retention began. `None` while it waits, or needs a person.
    ended_ms: Option<i64>,
}

pub(crate) fn look_up(inbox: &Connection, key: &str) -> Result<Option<KnownKey>> {
    let mut select = inbox.prepare_cached(
        "SELECT id, ifnull(change, 0) AS change, status, updated_at_ms, kind, recipient, payload, fingerprint IS NOT NULL AS is_wiped
           FROM inbox WHERE source = ?1 AND dedup_key = ?2",
    )?;
    let read = |row: &rusqlite::Row<'_>| {
        let is_wiped: bool = row.get("is_wiped")?;
        let fingerprint = if is_wiped {
            None
        } else {
            Some(fingerprint_of(row)?)
        };

        let status: Status = row.lossy("status")?;
        let updated_at_ms = row.lossy("updated_at_ms")?;
        let has_ended = status.is_finished() && !status.needs_a_person();
        Ok(KnownKey {
            id: row.get("id")?,
            change: row.lossy("change")?,
            fingerprint,
            ended_ms: has_ended.then_some(updated_at_ms),
        })
    };
    select.query_row([OWN, key], read).optional()
}

/// Whether this content is stored as a key conflict already.
pub(crate) fn has_conflict(inbox: &Connection, message: &Message) -> Result<bool> {
    let key = conflict_key(&message.dedup_key, &fingerprint::of(message));
    has_key(inbox, OWN, &key)
}

/// The last tenth of the retention of keys. Retention counts days and `purge` reads the clock, so a
/// key can enter it in either way.
pub(crate) struct LastTenth {
    ended_before_ms: i64,
    wiped_up_to_change: Option<i64>,
    /// The counted day that corresponds to `ended_before_ms`.
    ended_before: Option<Day>,
    days: Days,
    now_ms: i64,
}

impl LastTenth {
    pub(crate) fn read(
        inbox: &Connection,
        retention: &RetentionSettings,
        now_ms: i64,
    ) -> Result<Self> {
        let days = Days::read(inbox)?;

        let safe_ms = ms(retention.keys) / 10 * 9;
        let safe_days = (safe_ms - ms(retention.bodies)).max(0) / DAY_MS;
        Ok(Self {
            ended_before_ms: now_ms - safe_ms,
            wiped_up_to_change: days.back(safe_days).map(|day| day.change),
            ended_before: days.back(safe_ms / DAY_MS),
            days,
            now_ms,
        })
    }

    /// When the retention of a key began. `None` while its message waits, or needs a person.
    ///
    /// A message that ended under an old clock has a time that is too early. Retention goes by the
    /// counted days, which need a trusted clock, so the result is no earlier than they allow.
    pub(crate) fn retained_since_ms(&self, key: &KnownKey) -> Option<i64> {
        // The change of a wiped message is its wiping, which does not tell when it had ended.
        let is_wiped = key.fingerprint.is_none();
        let day = if is_wiped {
            None
        } else {
            self.days.of_change(key.change)
        };

        let day = day.or(self.days.first());
        let earliest_ms = day.map_or(self.now_ms, |day| day.began_ms);
        Some(key.ended_ms?.max(earliest_ms))
    }

    pub(crate) fn contains(&self, inbox: &Connection, key: &KnownKey) -> Result<bool> {
        let Some(since_ms) = self.retained_since_ms(key) else {
            return Ok(false);
        };
        if since_ms <= self.ended_before_ms {
            return Ok(true);
        }

        let was_wiped_long_ago =
            key.fingerprint.is_none() && Some(key.change) <= self.wiped_up_to_change;
        let has_ended_long_ago = self
            .ended_before
            .is_some_and(|day| key.ended_ms < Some(day.began_ms) || key.change <= day.change);
        Ok(was_wiped_long_ago
            && has_ended_long_ago
            && meta(inbox, Meta::ErasedEarly.of(key.id))?.is_none())
    }
}

/// Whether a key that was retained since `since_ms` may have been deleted. A run normally sees a key
/// in the last tenth of its retention and fails, but not if the timer was stopped meanwhile, or if
/// retention was shortened.
pub(crate) fn may_have_forgotten(
    inbox: &Connection,
    retention: &RetentionSettings,
    since_ms: i64,
    now_ms: i64,
) -> Result<bool> {
    // `keys` may have been raised since the deletion.
    let deleted_until_ms = meta_number(inbox, Meta::KeysDeletedUntil)?;
    if deleted_until_ms.is_some_and(|until_ms| (since_ms..now_ms).contains(&until_ms)) {
        return Ok(true);
    }

    // Releases before 0.13.0 dated an old key by their first counted day, which was too late. The
    // job has missed the key's last tenth if that day has moved on by as much.
    let has_missed_last_tenth = Days::read(inbox)?
        .first()
        .is_some_and(|day| day.began_ms - since_ms >= ms(retention.keys) / 10);
    if has_missed_last_tenth && meta(inbox, Meta::DeletedUntil)?.is_some() {
        return Ok(true);
    }

    let is_past_retention = now_ms - since_ms >= ms(retention.keys);
    Ok(is_past_retention && meta(inbox, Meta::ForgottenUpTo.of(OWN))?.is_some())
}

/// The id of a job's message. It is derived from the line, so that a lookup finds the message after
/// the agent has lost its record.
pub(crate) fn message_id(message: &Message) -> MessageId {
    let text = format!("{} {}", fingerprint::of(message), message.dedup_key);
    derived_id(ID_PREFIX, &text)
}

pub(super) fn is_line_id(id: &MessageId) -> bool {
    id.as_str().starts_with(ID_PREFIX)
}

/// A valid line of a job's output.
pub(crate) struct JobLine {
    /// The message, with its destination already chosen.
    pub(crate) message: Message,
    pub(crate) rendered: Option<Rendered>,
    pub(crate) named_destination: Option<DestinationName>,
    /// Whether its route has `on_conflict = "keep_first"`.
    pub(crate) keeps_first: bool,
}

impl Turn<'_> {
    /// Ingests a job's line with its holds. If it `needs_review`, it is held as a new job's. A key
    /// conflict has a hold of its own instead.
    pub(crate) fn take_job_line(
        &self,
        line: &JobLine,
        job: &str,
        needs_review: bool,
        is_doubted: bool,
    ) -> Result<()> {
        let is_known = has_key(self, OWN, &line.message.dedup_key)?;
        let new_job = (needs_review && !is_known).then_some(job);
        let review = new_job.map(jobs::new_job_hold);

        let mut doubt = None;
        if is_doubted && !is_known || MissingPeriod::read(self)?.is_some() {
            let detail = "its job may have sent it during the period lost in a restore";
            doubt = Some(ReasonCode::Adopted.with(detail));
        }

        let holds = Holds::parse(doubt.as_deref()).with(&Holds::parse(review.as_deref()));
        let initial = if holds.is_empty() {
            InitialStatus::Wait
        } else {
            InitialStatus::Hold(holds.to_string())
        };

        let last_known = self.last_row()?;
        let arrival = Arrival {
            message: line.message.clone(),
            initial,
        };
        // The review passes on a known content only if the job returns to it.
        let row = (!is_line_id(&line.message.message_id)).then_some(LaterRow {
            proves_no_time: true,
            ..LaterRow::default()
        });
        let message_id =
            self.admit(OWN, &arrival, line.rendered.as_ref(), line.keeps_first, row)?;
        let id = self.last_row()?;
        if id == last_known {
            return Ok(());
        }

        if let Some(name) = new_job {
            self.establish(Fact::HeldByJob, message_id.as_str(), name)?;
        }
        if line.message.not_before_ms > line.message.created_at_ms {
            self.establish(Fact::ScheduledByJob, message_id.as_str(), job)?;
        }
        if let Some(name) = &line.named_destination {
            self.note_named_destination(&message_id, name)?;
        }
        if doubt.is_some() {
            // The lost history may have had other content, and so another id. It may also have
            // resent the message.
            self.lose_trace(id)?;
            self.note_lost_history()?;
            self.recover_copies_of(id)?;
        }
        Ok(())
    }
}
