//! Settles messages from a send history that an operator has downloaded from the vendor.

use rusqlite::{Connection, OptionalExtension, params};

use crate::base::clock;
use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::model::reason::{ReasonCode, markers};
use crate::store::db::{Lossy, from_row};
use crate::store::inbox::identity::missing::MissingPeriod;
use crate::store::inbox::record::doubt::{CAUSE, Cause};
use crate::store::inbox::record::{MEANT_MS, REQUESTED_MS};
use crate::store::inbox::{By, Fact, Move, Turn, needs_adopt};

/// A message that may have been sent, and that could still be sent again.
#[derive(Clone)]
pub(crate) struct Unsettled {
    pub id: i64,
    pub message_id: MessageId,
    pub dedup_key: String,
    pub vendor_ref: Option<String>,
    pub recipient: String,
    pub payload: String,
    pub destination: String,
    /// Its requests began between these times. `earliest_ms` is `i64::MIN` if it is unknown.
    pub earliest_ms: i64,
    pub latest_ms: i64,
    /// A request before this time would have been early.
    pub due_ms: i64,
    /// The time of its request or, if none is recorded, the time at which it is due. `None` if a
    /// rerun may have created it after it was sent.
    pub send_at_ms: Option<i64>,
}

/// A message that has reached the vendor, so that its history can have a row for it.
pub(crate) struct Sent {
    pub id: i64,
    pub message_id: MessageId,
    pub vendor_ref: Option<String>,
    /// Before `send_at_ms` if a rerun may have created it after it was sent, as in `Unsettled::include`.
    pub earliest_ms: i64,
    pub send_at_ms: i64,
}

/// What the inbox has recorded about the times of a message.
struct Recorded {
    created_at_ms: i64,
    taken_at_ms: i64,
    updated_at_ms: i64,
    not_before_ms: Option<i64>,
    last_request_ms: Option<i64>,
    doubt: Option<String>,
    is_overruled: bool,
}

impl Recorded {
    fn read(row: &rusqlite::Row<'_>) -> rusqlite::Result<Self> {
        from_row!(row => Recorded { created_at_ms, taken_at_ms, updated_at_ms, not_before_ms, last_request_ms, doubt, is_overruled })
    }
}

/// The periods whose history restores have lost.
struct LostHistory {
    missing: Option<MissingPeriod>,
    /// The last `adopt --accounted`, which forgets when its period began.
    accounted_ms: Option<i64>,
}

impl LostHistory {
    fn read(inbox: &Connection) -> rusqlite::Result<Self> {
        let missing = match needs_adopt(inbox)? {
            Some(_) => MissingPeriod::after_adopt(inbox, clock::wall_ms())?,
            None => MissingPeriod::read(inbox)?,
        };

        // Each `adopt` gives the agent a new id, so the facts of former agents count too.
        let sql = "SELECT max(CAST(value AS INTEGER)) FROM fact WHERE kind = ?1";
        let accounted_ms = inbox
            .prepare_cached(sql)?
            .query_row([Fact::Accounted.as_str()], |row| row.get(0))?;
        Ok(Self {
            missing,
            accounted_ms,
        })
    }

    /// The period in which a message may have been sent without a record.
    fn period_of(&self, message: &Recorded) -> Option<MissingPeriod> {
        let cause = message.doubt.as_deref().map(Cause::of);
        let is_in_doubt = cause.is_some_and(|cause| cause != Cause::Retry);
        if !is_in_doubt && !message.is_overruled && message.last_request_ms.is_some() {
            return None;
        }

        let accounted = self.accounted_ms.filter(|accounted_ms| {
            let was_there = message.taken_at_ms <= *accounted_ms;
            match self.missing {
                Some(_) => was_there && cause != Some(Cause::Restore),
                None => was_there || is_in_doubt,
            }
        });
        let accounted = accounted.map(|until_ms| MissingPeriod {
            from_ms: None,
            until_ms,
        });
        MissingPeriod::union(self.missing, accounted)
    }
}

impl Unsettled {
    /// With only the times that the inbox has recorded.
    fn from_columns(row: &rusqlite::Row<'_>) -> rusqlite::Result<Self> {
        from_row!(row => Unsettled { id, message_id, dedup_key, vendor_ref, recipient, payload, destination, earliest_ms, latest_ms, due_ms, send_at_ms })
    }

    fn read(row: &rusqlite::Row<'_>, lost: &LostHistory) -> rusqlite::Result<Self> {
        let recorded = Recorded::read(row)?;
        let mut message = Self::from_columns(row)?;
        if let Some(period) = lost.period_of(&recorded) {
            message.include(period, &recorded);
        }
        Ok(message)
    }

    /// Lets the message have gone at any time in a lost period. Its own times prove nothing,
    /// because a rerun of a job, a list or a script creates the message anew.
    fn include(&mut self, period: MissingPeriod, recorded: &Recorded) {
        let from_ms = period.from_ms.unwrap_or(i64::MIN);
        self.earliest_ms = self.earliest_ms.min(from_ms);
        self.latest_ms = self
            .latest_ms
            .max(recorded.updated_at_ms)
            .max(period.until_ms);

        let may_be_rerun = recorded.created_at_ms > from_ms;
        let is_scheduled = recorded.not_before_ms > Some(recorded.created_at_ms);
        if may_be_rerun && !is_scheduled {
            // A job's line without a send time is stored with the time of its run.
            let send_time_ms = recorded
                .not_before_ms
                .filter(|ms| *ms != recorded.created_at_ms);
            self.due_ms = from_ms.max(send_time_ms.unwrap_or(i64::MIN));
            self.send_at_ms = recorded.last_request_ms;
        }
    }
}

/// Messages in ERROR or in doubt, and those requeued from either state but not yet sent.
pub(crate) fn unsettled(inbox: &Connection) -> rusqlite::Result<Vec<Unsettled>> {
    let lost = LostHistory::read(inbox)?;

    inbox.prepare_cached(&format!(
            "SELECT *, coalesce(first_request_ms, last_request_ms, created_at_ms) AS earliest_ms, coalesce(last_request_ms, updated_at_ms) AS latest_ms,
                    coalesce(last_request_ms, {MEANT_MS}) AS due_ms, coalesce(last_request_ms, {MEANT_MS}) AS send_at_ms
               FROM (SELECT id, message_id, dedup_key, vendor_ref, recipient, payload, destination, created_at_ms, taken_at_ms, updated_at_ms, not_before_ms,
                            (SELECT min(started_at_ms) FROM attempt WHERE message = inbox.id AND outcome <> 'NOT_SENT') AS first_request_ms,
                            {REQUESTED_MS} AS last_request_ms, {CAUSE} AS doubt,
                            EXISTS (SELECT 1 FROM fact WHERE subject = inbox.message_id AND fact.kind = ?1) AS is_overruled
                       FROM inbox WHERE id IN (
                         SELECT id FROM inbox WHERE status = 'ERROR'
                         UNION SELECT id FROM inbox WHERE status IN ('HELD', 'PARKED', 'CANCELLED') AND {CAUSE} IS NOT NULL
                         UNION SELECT id FROM inbox WHERE status IN ('PENDING', 'HELD', 'PARKED') AND message_id IN (SELECT subject FROM fact WHERE kind = ?1)))
              ORDER BY id"
        ))?
        .query_map([Fact::Overruled.as_str()], |row| Unsettled::read(row, &lost))?
        .collect()
}

/// The SENT messages to the same number as this message, and optionally the FAILED ones.
pub(crate) fn sent_to_same_number(
    inbox: &Connection,
    id: i64,
    with_failed: bool,
) -> rusqlite::Result<Vec<Sent>> {
    let missing = LostHistory::read(inbox)?.missing;
    let missing_from_ms = missing.map(|period| period.from_ms.unwrap_or(i64::MIN));

    let before_rerun = "CASE WHEN created_at_ms > ?3 AND ifnull(not_before_ms, 0) <= created_at_ms
                             THEN max(?3, ifnull(nullif(not_before_ms, created_at_ms), ?3)) END";
    let sql = format!(
        "SELECT id, message_id, vendor_ref, coalesce({REQUESTED_MS}, {before_rerun}, {MEANT_MS}) AS earliest_ms,
                coalesce({REQUESTED_MS}, {MEANT_MS}) AS send_at_ms FROM inbox
          WHERE phone = (SELECT phone FROM inbox WHERE id = ?1) AND (+status = 'SENT' OR ?2 AND +status = 'FAILED')"
    );
    inbox
        .prepare_cached(&sql)?
        .query_map(
            (id, with_failed, missing_from_ms),
            |row| from_row!(row => Sent { id, message_id, vendor_ref, earliest_ms, send_at_ms }),
        )?
        .collect()
}

/// How many messages have `id` as their `message_id` or `vendor_ref`.
pub(crate) fn owners(inbox: &Connection, id: &str) -> rusqlite::Result<u32> {
    inbox
        .prepare_cached("SELECT count(*) FROM inbox WHERE message_id = ?1 OR vendor_ref = ?1")?
        .query_row([id], |row| row.get(0))
}

impl Turn<'_> {
    /// Records that the vendor's send history lists a message, so that it is never sent again.
    /// Changes its status to `to` if the message is still unsettled. Returns the resulting status.
    pub(crate) fn settle_listed(
        &self,
        message: &Unsettled,
        to: Status,
        by: &By,
    ) -> rusqlite::Result<Option<Status>> {
        let id = message.id;
        let listed = ReasonCode::Settle.with("it is in the vendor's list");
        self.prepare_cached(
            "INSERT INTO report (at_ms, destination, item, message_id, text)
             SELECT ?2, destination, 'list/' || message_id, message_id, ?3 FROM inbox WHERE id = ?1 ON CONFLICT DO NOTHING",
        )?
        .execute(params![id, self.now_ms, listed])?;

        let status = || {
            self.query_row("SELECT status FROM inbox WHERE id = ?1", [id], |row| {
                row.lossy::<Status>(0)
            })
            .optional()
        };
        let is_in_doubt = self.has_incomplete_history(id)?;
        let is_open = |from: &Status| match from {
            Status::Cancelled => is_in_doubt,
            from => from.is_waiting() || *from == Status::Error,
        };
        let Some(from) = status()?.filter(|from| *from != to && is_open(from)) else {
            return status();
        };

        let reason = match to {
            Status::Sent => ReasonCode::Settle.with(markers::SETTLED_SENT),
            Status::Failed => ReasonCode::Settle.with(markers::SETTLED_FAILED),
            _ => listed,
        };
        let change = Move {
            id,
            message_id: message.message_id.clone(),
            from,
            to,
            reason: Some(reason),
            at_once: false,
            destination: None,
        };
        self.change(&change, by)?;
        status()
    }
}
