//! Claims messages, and records the outcomes of their requests.
//!
//! The status SENDING means that a request may be under way. A message leaves it in three ways:
//!
//! - `finish` records the worker's outcome.
//! - `take_back` undoes a claim that no worker has received.
//! - `recover` finds it after a crash. Nobody knows the outcome then, so it becomes ERROR, unless a
//!   report has settled it.

use rusqlite::{OptionalExtension, params};

use crate::base::clock::us;
use crate::model::lifecycle::Status;
use crate::model::message::{DestinationName, Finished, Outcome};
use crate::model::reason::ReasonCode;
use crate::model::reason::markers;
use crate::model::reports::Delivery;
use crate::store::db::Lossy;
use crate::store::db::migrate::INBOX;
use crate::store::inbox::doubt::retries;
use crate::store::inbox::{ADD_TO_TALLY, Turn};

/// All values of `inbox.urgency`, for an SQL `IN`. Listing them lets SQLite walk an index in order,
/// without sorting. The queries of `due.rs`, which run in every turn, avoid even the cost of this
/// list.
pub(in crate::store::inbox) const URGENCIES: &str =
    "0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19";

const FINISH: &str =
    "UPDATE inbox SET status = ?2, reason = ?3, vendor_code = coalesce(?4, vendor_code), vendor_ref = coalesce(?5, vendor_ref),
                      due_ms = coalesce(?6, due_ms), attempts = attempts - ?7, change = coalesce(?8, change), updated_at_ms = ?9
      WHERE id = ?1 AND status = 'SENDING'";
const INSERT_ATTEMPT: &str =
    "INSERT INTO attempt (message, number, started_at_ms, connect_us, answer_us, outcome, http_status, code, reason)
     VALUES (?1, (SELECT coalesce(max(number), 0) + 1 FROM attempt WHERE message = ?1), ?2, ?3, ?4, ?5, ?6, ?7, ?8)";

/// What an outcome means for a message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NextStatus {
    /// The new status.
    pub status: Status,
    /// The time of the retry (PENDING) or lookup (ERROR), UTC milliseconds. With `None`, the
    /// message keeps its place in the queue.
    pub due_ms: Option<i64>,
    /// Whether the request counts as an attempt. False if the destination was at fault.
    pub counts: bool,
}

/// Left to itself, SQLite would read every PENDING message through `inbox_due`.
const SELECT_EXPIRED: &str = "SELECT id FROM inbox INDEXED BY inbox_deadline WHERE status = 'PENDING' AND expires_at_ms <= ?1 LIMIT ?2";

impl Turn<'_> {
    /// Claims a message, which may be sent only after the commit. False if it is no longer PENDING.
    /// Clears `delivery`, which described an earlier request.
    pub fn claim(&self, id: i64) -> rusqlite::Result<bool> {
        let claimed = self
            .prepare_cached(
                "UPDATE inbox SET status = 'SENDING', attempts = attempts + 1, reason = NULL, delivery = NULL, updated_at_ms = ?2
                  WHERE id = ?1 AND status = 'PENDING'",
            )?
            .execute([id, self.now_ms])?;
        Ok(claimed == 1)
    }

    /// Sets a PENDING message's due time and reason.
    pub fn postpone(&self, id: i64, until_ms: i64, reason: &str) -> rusqlite::Result<()> {
        self.prepare_cached(
            "UPDATE inbox SET due_ms = ?2, reason = ?3 WHERE id = ?1 AND status = 'PENDING'",
        )?
        .execute(params![id, until_ms, reason])?;
        Ok(())
    }

    /// Fails if a schema change would prevent recording outcomes. Without this check, each restart
    /// would send messages and then fail. `checked` remembers the schema that passed last.
    pub(crate) fn check_can_record(&self, checked: &mut Option<i64>) -> rusqlite::Result<()> {
        INBOX.version(self)?;
        let schema = self
            .prepare_cached("PRAGMA schema_version")?
            .query_row([], |row| row.get(0))?;
        if *checked == Some(schema) {
            return Ok(());
        }

        for sql in [FINISH, INSERT_ATTEMPT, ADD_TO_TALLY] {
            self.prepare(sql)?;
        }
        *checked = Some(schema);
        Ok(())
    }

    /// Records a request's outcome. False if the message is no longer SENDING.
    pub fn finish(
        &self,
        destination: &DestinationName,
        id: i64,
        finished: &Finished,
        next: &NextStatus,
    ) -> rusqlite::Result<bool> {
        let columns = OutcomeColumns::of(&finished.reply.outcome);
        let Some(delivery) = self
            .prepare_cached("SELECT delivery FROM inbox WHERE id = ?1 AND status = 'SENDING'")?
            .query_row([id], |row| row.lossy(0))
            .optional()?
        else {
            return Ok(false);
        };

        // A delivery report can arrive before the response, and knows better.
        let (mut status, mut reason) = match self.overruled_by_reports(id, next.status, delivery)? {
            Some((status, reason)) => (status, Some(reason)),
            None => (next.status, columns.reason.map(str::to_owned)),
        };

        // If an earlier request had an unknown outcome, the message can end only as SENT or ERROR.
        if status != Status::Pending {
            let was_in_doubt = self.remove_retry_doubt(id)?;
            if was_in_doubt && status != Status::Sent {
                status = Status::Error;
                reason = Some(retries::reason(columns.reason));
            }
        }

        // The outbox is not told about a retry.
        let is_written_back = status.is_finished() || status.needs_a_person();
        self.prepare_cached(FINISH)?.execute(params![
            id,
            status,
            reason,
            columns.code,
            columns.vendor_ref,
            next.due_ms,
            i64::from(!next.counts),
            is_written_back.then(|| self.next_change()),
            self.now_ms,
        ])?;

        self.prepare_cached(INSERT_ATTEMPT)?.execute(params![
            id,
            finished.started_at_ms,
            us(finished.reply.timing.connecting),
            us(finished.reply.timing.answering),
            columns.outcome,
            finished.reply.http_status,
            columns.code,
            columns.reason,
        ])?;

        if status.is_finished() {
            self.count(destination, status.as_str(), 1);
        }
        Ok(true)
    }

    /// Undoes claims whose commit reported an error but reached the file. No request was made for
    /// them.
    pub fn take_back(&self, ids: &[i64]) -> rusqlite::Result<()> {
        for id in ids {
            self.prepare_cached(
                "UPDATE inbox SET status = 'PENDING', attempts = attempts - 1, reason = ?2
                  WHERE id = ?1 AND status = 'SENDING'",
            )?
            .execute(params![
                id,
                ReasonCode::ClaimFailed.with("the commit before the request failed")
            ])?;
        }
        Ok(())
    }

    /// At startup: resolves the messages left SENDING, which may have been sent. Returns how many
    /// became ERROR.
    pub fn recover(&self) -> rusqlite::Result<usize> {
        self.keep_claim_times()?;
        self.settle_reported_backlog()?;

        let left = self
            .prepare("SELECT id, delivery FROM inbox WHERE status = 'SENDING'")?
            .query_map([], |row| Ok((row.lossy("id")?, row.lossy("delivery")?)))?
            .collect::<rusqlite::Result<Vec<(i64, Option<Delivery>)>>>()?;

        let mut lost = 0;
        for (id, delivery) in left {
            let died =
                ReasonCode::AgentDied.with("the agent stopped while the request was in flight");
            let (status, reason) = self
                .overruled_by_reports(id, Status::Error, delivery)?
                .unwrap_or((Status::Error, died));
            self.move_on(id, Status::Sending, status, Some(&reason))?;

            if status == Status::Error {
                lost += 1;
            }
        }
        Ok(lost)
    }

    /// Expires PENDING messages that are past their deadline.
    pub fn expire(&self, limit: u32) -> rusqlite::Result<usize> {
        let ids = self
            .prepare_cached(SELECT_EXPIRED)?
            .query_map(params![self.now_ms, limit], |row| row.lossy(0))?
            .collect::<rusqlite::Result<Vec<i64>>>()?;

        for id in &ids {
            let is_refused = self
                .prepare_cached("SELECT 1 FROM inbox WHERE id = ?1 AND reason GLOB ?2")?
                .exists(params![id, markers::WAITS_FOR_YES])?;
            let (status, reason) = if is_refused {
                let detail = "this customer has refused, and no run of a job has read a yes before the deadline";
                (Status::Skipped, ReasonCode::Consent.with(detail))
            } else {
                (
                    Status::Expired,
                    ReasonCode::Deadline.with("expires_at_ms has passed"),
                )
            };
            self.move_on(*id, Status::Pending, status, Some(&reason))?;
        }
        Ok(ids.len())
    }

    /// At startup: parks the messages whose destination is no longer configured.
    pub fn park_removed(&self, destinations: &[&str]) -> rusqlite::Result<usize> {
        let known = serde_json::to_string(destinations).unwrap_or_default();
        let ids = self
            .prepare(
                "SELECT id FROM inbox WHERE status = 'PENDING' AND destination IN (
                   SELECT DISTINCT destination FROM inbox WHERE status = 'PENDING' AND destination NOT IN (SELECT value FROM json_each(?1)))",
            )?
            .query_map([known], |row| row.lossy(0))?
            .collect::<rusqlite::Result<Vec<i64>>>()?;

        for id in &ids {
            let reason =
                ReasonCode::NoDestination.with("its destination is no longer in the settings");
            self.move_on(*id, Status::Pending, Status::Parked, Some(&reason))?;
        }
        Ok(ids.len())
    }
}

/// An outcome, as the tables store it.
struct OutcomeColumns<'a> {
    outcome: &'static str,
    code: Option<&'a str>,
    vendor_ref: Option<&'a str>,
    reason: Option<&'a str>,
}

impl<'a> OutcomeColumns<'a> {
    fn of(outcome: &'a Outcome) -> Self {
        match outcome {
            Outcome::Accepted { code, vendor_ref } => Self {
                outcome: "ACCEPTED",
                code: Some(code),
                vendor_ref: vendor_ref.as_deref(),
                reason: None,
            },
            Outcome::Rejected { code, reason, .. } => Self {
                outcome: "REJECTED",
                code: Some(code),
                vendor_ref: None,
                reason: Some(reason),
            },
            Outcome::NotSent { code, reason, .. } => Self {
                outcome: "NOT_SENT",
                code: code.as_deref(),
                vendor_ref: None,
                reason: Some(reason),
            },
            Outcome::Unknown { code, reason } => Self {
                outcome: "UNKNOWN",
                code: code.as_deref(),
                vendor_ref: None,
                reason: Some(reason),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use rusqlite::{Connection, StatementStatus};

    use super::SELECT_EXPIRED;
    use crate::store::db;

    #[test]
    fn the_expired_messages_are_found_without_reading_the_other_waiting_ones() {
        let steps_beside = |waiting: u32| {
            let inbox = Connection::open_in_memory().expect("opened");
            inbox.execute_batch(db::schema("inbox")).expect("created");
            let fill = "WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < ?1)
                INSERT INTO inbox (message_id, source, dedup_key, expires_at_ms, status, kind, class, destination, recipient, payload,
                                   priority, urgency, not_before_ms, due_ms, created_at_ms, taken_at_ms, updated_at_ms)
                SELECT i, 's', i, iif(i, NULL, 1), 'PENDING', 'K', 'TRANSACTIONAL', 'd', '1', '{}', 5, 10, 0, 0, 0, 0, 0 FROM n";
            inbox.execute(fill, [waiting]).expect("filled");

            let mut select = inbox.prepare(SELECT_EXPIRED).expect("prepared");
            let found = select
                .query_map([2, 256], |_| Ok(()))
                .expect("read")
                .count();
            assert_eq!(found, 1);
            select.get_status(StatementStatus::VmStep)
        };

        assert_eq!(steps_beside(10), steps_beside(1_000));
    }
}
