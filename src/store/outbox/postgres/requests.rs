//! The table `onceward.outbox_request`. The agent that owns a message applies its requests. Any
//! agent handles the requests for messages without an owner, through
//! `onceward.handle_unowned_requests`.
//!
//! A key conflict has a row of its own, so cancelling its key adds a request for it.
//!
//! If a finished message's row was deleted, the result is TOO_LATE. If a failover lost the row, it
//! can be UNKNOWN_KEY until the row is restored.

use tokio_postgres::{Client, Error, Row};

use super::encoding::{Bytes, as_bytes, key_of, storable, with_keys};
use super::typed::{self, Parameter, Values};
use super::{BEGIN, POLL, PostgresOutbox, Server, early};
use crate::base::clock;
use crate::store::db::DbError;
use crate::store::inbox::Record;
use crate::store::inbox::actions::requests::{
    Answer, AnsweredCancel, Decision, OutboxRequest, RequestedAction, Revised,
};
use crate::store::outbox::requests::{Corrections, RequestTable, Selection, log_unmatched};

/// The requests for the messages of the agent `$1`. `LIMIT 1` forces one index lookup per request,
/// whatever the statistics.
const OWN: &str = "
    FROM onceward.outbox_request AS request
    CROSS JOIN LATERAL (SELECT status, claimed_by, message_id FROM onceward.outbox WHERE dedup_key = request.dedup_key LIMIT 1) AS row
   WHERE claimed_by = $1";
/// An SQL condition: the request's message is claimed, but not yet marked PUBLISHED.
const AWAITS_INGESTION: &str = "(status = 'PUBLISHING' AND row.message_id = request.message_id)";
/// Matches a cancellation answered TOO_LATE. The outbox row does not show it, so each agent that
/// ingests the message applies it again.
const IS_LATE_CANCEL: &str = "action = 'cancel' AND result = 'TOO_LATE'";

/// The requests that `onceward.handle_unowned_requests` is about to read, and the newest id.
const SELECT_UNOWNED: &str = "
    SELECT (SELECT coalesce(max(id), 0) FROM onceward.outbox_request) AS last_id, ARRAY(
      SELECT id FROM onceward.outbox_request AS request WHERE result IS NULL
         AND (SELECT seen_at FROM onceward.outbox AS row JOIN onceward.agent ON agent.id = claimed_by
               WHERE row.dedup_key = request.dedup_key) IS NULL
       ORDER BY id LIMIT 500) AS ids";
/// Those of them, and of later ones, that this transaction has answered with UNKNOWN_KEY. Another
/// agent logs its own answers.
const SELECT_UNMATCHED: &str = "
    SELECT id FROM onceward.outbox_request
     WHERE (id = ANY ($1) OR id > $2) AND result = 'UNKNOWN_KEY' AND xmin::text = (txid_current() % 4294967296)::text ORDER BY id";

impl RequestTable for PostgresOutbox {
    fn unanswered(&mut self, selection: Selection<'_>) -> Result<Vec<OutboxRequest>, DbError> {
        if !self.has_request_table()? {
            return Ok(Vec::new());
        }
        match selection {
            Selection::Keys(keys) => self.requests_of_claimed(keys),
            Selection::Oldest { after, limit } => self.oldest_requests(after, limit),
        }
    }

    fn corrections(&mut self) -> Result<Corrections, DbError> {
        Ok(Corrections {
            keys: early::corrected_keys(&mut self.server, &self.agent)?,
            ..Corrections::default()
        })
    }

    fn write_back(&mut self, answers: &[Answer], revisions: &[Revised]) -> Result<usize, DbError> {
        let keys = answers.iter().map(|answer| &answer.request.dedup_key);
        let keys: Vec<&String> = keys
            .chain(revisions.iter().map(|revision| &revision.dedup_key))
            .collect();
        let agent = &self.agent;

        self.server.transaction(async |client| {
            // A request stays unanswered while an application locks its message's row, or if that
            // row was reassigned.
            let key = as_bytes(&["dedup_key"]);
            let lock = format!("SELECT {key} FROM onceward.outbox WHERE dedup_key = ANY ($2) AND claimed_by = $1 FOR UPDATE SKIP LOCKED");
            let rows = typed::query(client, &with_keys(&lock, 2, &keys), &[agent, &keys]).await?;
            let ours: Vec<String> = rows.iter().map(key_of).collect();

            let revisions: Vec<_> = revisions
                .iter()
                .filter(|revision| ours.contains(&revision.dedup_key))
                .collect();
            let answers: Vec<_> = answers
                .iter()
                .filter(|answer| ours.contains(&answer.request.dedup_key))
                .collect();

            revise(client, &revisions).await?;
            write_answers(client, &answers).await?;
            Ok(answers.len())
        })
    }

    fn delete_answered(&mut self, before_ms: i64) -> Result<bool, DbError> {
        let delete = "DELETE FROM onceward.outbox_request WHERE id IN (
                        SELECT id FROM onceward.outbox_request
                         WHERE id IN (SELECT id FROM onceward.outbox_request ORDER BY id LIMIT 500) AND answered_at_ms < $1
                           FOR UPDATE SKIP LOCKED)";
        Ok(self.has_request_table()? && self.server.commit(delete, &[&before_ms])? > 0)
    }
}

impl PostgresOutbox {
    /// Whether `outbox_request` exists. A missing table is not cached, because a migration can add
    /// it and a request can follow at once.
    fn has_request_table(&mut self) -> Result<bool, DbError> {
        self.request_table_exists = self.request_table_exists || self.server.run(has_table)?;
        Ok(self.request_table_exists)
    }

    fn requests_of_claimed(&mut self, keys: &[&str]) -> Result<Vec<OutboxRequest>, DbError> {
        let any = "SELECT FROM unnest($1) AS key, LATERAL (SELECT FROM onceward.outbox_request WHERE dedup_key = key LIMIT 1) AS request LIMIT 1";
        let found = self.server.query(&with_keys(any, 1, keys), &[&keys])?;
        if found.is_empty() {
            return Ok(Vec::new());
        }

        let condition = format!(
            "dedup_key = ANY ($2) AND (result IS NULL OR {IS_LATE_CANCEL} AND {AWAITS_INGESTION})"
        );
        self.select_own(&with_keys(&condition, 2, keys), &keys)
    }

    fn oldest_requests(&mut self, after: i64, limit: u32) -> Result<Vec<OutboxRequest>, DbError> {
        let any = "SELECT id FROM onceward.outbox_request WHERE result IS NULL ORDER BY id LIMIT 1";
        if self.server.query(any, &[])?.is_empty() {
            return Ok(Vec::new());
        }

        self.handle_unowned()?;
        let keys = format!(
            "ARRAY(SELECT dedup_key {OWN} AND result IS NULL AND id > $2 ORDER BY id LIMIT {limit})"
        );
        let condition = format!("dedup_key = ANY ({keys}) AND result IS NULL");
        self.select_own(&condition, &after)
    }

    /// Handles requests for messages that no agent owns. It runs at most once per `POLL`, because a
    /// row must be ingested to be cancelled, and that delays new claims.
    fn handle_unowned(&mut self) -> Result<(), DbError> {
        if self.clocks_agree && self.next_unowned_requests <= clock::mono() {
            let agent = &self.agent;
            let unmatched = self
                .server
                .run(async |client| answer_unowned(client, agent).await)?;
            for row in unmatched {
                log_unmatched(&self.server.settings.name, row);
            }
            self.next_unowned_requests = clock::mono() + POLL;
        }
        Ok(())
    }

    /// The requests for this agent's messages that meet `condition`, in which `$2` is `parameter`.
    fn select_own(
        &mut self,
        condition: &str,
        parameter: &dyn Parameter,
    ) -> Result<Vec<OutboxRequest>, DbError> {
        let key = as_bytes(&["dedup_key"]);
        let sql = format!(
            "SELECT id, coalesce(request_id, id::text) AS request_id, {key}, action, not_before_ms,
                    {AWAITS_INGESTION} IS TRUE AS awaits_ingestion
             {OWN} AND {condition} ORDER BY id"
        );
        let rows = self.server.ask(&sql, &[&self.agent, parameter])?;
        rows.iter()
            .map(read)
            .collect::<Result<_, _>>()
            .map_err(|error| self.server.error(error.to_string()))
    }
}

impl Server {
    pub(crate) fn request_reschedule(
        &mut self,
        key: &str,
        not_before_ms: i64,
    ) -> Result<Option<i64>, DbError> {
        self.run(async |client| {
            if !has_table(client).await? {
                return Ok(None);
            }

            // The setting keeps the trigger from taking this for the application's latest word.
            client.batch_execute(&format!("{BEGIN}; SET LOCAL onceward.by_person = on")).await?;
            let insert = "INSERT INTO onceward.outbox_request (dedup_key, action, not_before_ms) VALUES ($1, 'reschedule', $2) RETURNING id";
            let row = typed::query_one(client, insert, &[&key, &not_before_ms]).await?;
            client.batch_execute("COMMIT").await?;
            row.try_get("id")
        })
    }

    pub(crate) fn decision(&mut self, request: i64) -> Result<Option<Decision>, DbError> {
        let sql = "SELECT result, reason FROM onceward.outbox_request WHERE id = $1 AND result IS NOT NULL";
        let rows = self.ask(sql, &[&request])?;
        Ok(rows
            .first()
            .map(|row| Decision::from_columns(row.get("result"), row.get("reason"))))
    }

    pub(crate) fn answered_cancels(
        &mut self,
        after: i64,
        limit: u32,
    ) -> Result<Vec<AnsweredCancel>, DbError> {
        if !self.run(has_table)? {
            return Ok(Vec::new());
        }

        let key = as_bytes(&["dedup_key"]);
        let sql = format!(
            "SELECT id, coalesce(request_id, id::text) AS request_id, {key}, message_id, answered_at_ms FROM onceward.outbox_request
              WHERE id > $1 AND action = 'cancel' AND result IN ('APPLIED', 'TOO_LATE') ORDER BY id LIMIT $2"
        );
        let read = |row: &Row| AnsweredCancel {
            row: row.get("id"),
            request_id: row.get("request_id"),
            dedup_key: key_of(row),
            message_id: row.get("message_id"),
            answered_at_ms: row.get::<_, Option<i64>>("answered_at_ms").unwrap_or(0),
        };

        let rows = self.ask(&sql, &[&after, &i64::from(limit)])?;
        Ok(rows.iter().map(read).collect())
    }
}

/// Answers the requests without an owner, and returns the ids of those that match no key.
async fn answer_unowned(client: &Client, agent: &str) -> Result<Vec<i64>, Error> {
    client.batch_execute(BEGIN).await?;
    let unowned = client.query_typed_one(SELECT_UNOWNED, &[]).await?;
    let ids: Vec<i64> = unowned.try_get("ids")?;
    let last_id: i64 = unowned.try_get("last_id")?;

    let handle = "SELECT onceward.handle_unowned_requests($1)";
    typed::execute(client, handle, &[&agent]).await?;

    let unmatched = typed::query(client, SELECT_UNMATCHED, &[&ids, &last_id]).await?;
    client.batch_execute("COMMIT").await?;
    unmatched.iter().map(|row| row.try_get("id")).collect()
}

/// Marks requests as unanswered again if their message is unfinished in this inbox, but its outbox
/// row is unclaimed or lost. Another agent may have answered them without seeing this inbox, so
/// this agent must apply them too. Runs before this agent reclaims the rows.
pub(super) async fn reopen(client: &Client, mine: &[Record]) -> Result<(), Error> {
    let keys: Vec<&String> = mine
        .iter()
        .filter(|record| !record.status.is_finished())
        .map(|record| &record.message.dedup_key)
        .collect();
    if keys.is_empty() || !has_table(client).await? {
        return Ok(());
    }

    let reopen = format!("
        UPDATE onceward.outbox_request AS request SET result = NULL, reason = NULL, answered_at_ms = NULL
         WHERE dedup_key = ANY ($1) AND (SELECT claimed_by FROM onceward.outbox WHERE dedup_key = request.dedup_key) IS NULL
           AND (id = (SELECT max(id) FROM onceward.outbox_request WHERE dedup_key = request.dedup_key AND result = 'APPLIED')
                OR {IS_LATE_CANCEL} AND message_id = (SELECT message_id FROM onceward.outbox WHERE dedup_key = request.dedup_key)
                OR result = 'UNKNOWN_KEY' AND to_timestamp(answered_at_ms / 1000.0) > (SELECT since FROM onceward.server)
                   AND NOT EXISTS (SELECT FROM onceward.outbox WHERE dedup_key = request.dedup_key))");
    typed::execute(client, &with_keys(&reopen, 1, &keys), &[&keys])
        .await
        .map(drop)
}

pub(super) async fn has_table(client: &Client) -> Result<bool, Error> {
    client
        .query_typed_one(
            "SELECT pg_catalog.to_regclass('onceward.outbox_request') IS NOT NULL",
            &[],
        )
        .await?
        .try_get(0)
}

fn read(row: &Row) -> Result<OutboxRequest, Error> {
    Ok(OutboxRequest {
        row: row.try_get("id")?,
        request_id: row.try_get("request_id")?,
        dedup_key: row.try_get::<_, Bytes<'_>>("dedup_key")?.key(),
        action: RequestedAction::parse(row.try_get("action")?, row.try_get("not_before_ms")?),
        awaits_ingestion: row.try_get("awaits_ingestion")?,
        last_conflict_id: None,
        replay_at_ms: None,
    })
}

/// Writes the new send times and the cancellations of messages to their rows.
async fn revise(client: &Client, revisions: &[&Revised]) -> Result<(), Error> {
    let keys: Vec<_> = revisions.iter().map(|revised| &revised.dedup_key).collect();
    let times: Vec<_> = revisions
        .iter()
        .map(|revised| revised.not_before_ms)
        .collect();
    let reasons = revisions
        .iter()
        .map(|revised| revised.cancel_reason.as_deref());
    let reasons = storable(client, reasons).await?;

    // In every format version, a trigger refuses to change a claimed row's send time. So make the
    // row PENDING within this transaction.
    let unlock = "UPDATE onceward.outbox SET status = 'PENDING' WHERE dedup_key = ANY ($1) AND status = 'PUBLISHED'";
    typed::execute(client, &with_keys(unlock, 1, &keys), &[&keys]).await?;

    let write = "
        UPDATE onceward.outbox AS row SET status = CASE WHEN cancel_reason IS NULL THEN 'PUBLISHED' ELSE 'CANCELLED' END,
               reason = coalesce(cancel_reason, reason), not_before_ms = coalesce(new.not_before_ms, row.not_before_ms)
          FROM unnest($1, $2, $3) AS new (dedup_key, not_before_ms, cancel_reason)
         WHERE row.dedup_key = new.dedup_key AND status = 'PENDING'";
    typed::execute(
        client,
        &with_keys(write, 1, &keys),
        &[&keys, &times, &reasons],
    )
    .await
    .map(drop)
}

async fn write_answers(client: &Client, answers: &[&Answer]) -> Result<(), Error> {
    if answers.is_empty() {
        return Ok(()); // The table may not exist.
    }

    let rows: Vec<_> = answers.iter().map(|answer| answer.request.row).collect();
    let ids: Vec<_> = answers
        .iter()
        .map(|answer| &answer.request.request_id)
        .collect();
    let results: Vec<_> = answers
        .iter()
        .map(|answer| answer.decision.result())
        .collect();
    let reasons: Vec<_> = answers
        .iter()
        .map(|answer| answer.decision.reason())
        .collect();
    let reasons = storable(client, reasons.iter().map(|reason| reason.as_deref())).await?;

    let write = "
        UPDATE onceward.outbox_request AS request SET result = new.result, reason = new.reason, answered_at_ms = onceward.now_ms()
          FROM unnest($1, $2, $3, $4) AS new (id, request_id, result, reason)
         WHERE request.id = new.id AND (request.request_id = new.request_id) IS NOT FALSE";
    let values: Values<'_> = &[&rows, &ids, &results, &reasons];
    typed::execute(client, write, values).await.map(drop)
}
