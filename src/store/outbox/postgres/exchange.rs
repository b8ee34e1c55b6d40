//! The relay's transaction: it publishes ingested rows, writes statuses back and claims new rows.

use super::early::EarlyRows;
use super::encoding::{storable, with_keys};
use super::typed::{self, Values};
use super::{BEGIN, IS_KNOWN, MESSAGE, PostgresOutbox, aside, patterns, read};
use crate::model::message::MessageId;
use crate::model::reason::markers;
use crate::store::db::DbError;
use crate::store::inbox::StatusChange;
use crate::store::inbox::queue::due::{CLOSE_DEADLINE_MS, DEADLINES_EXAMINED_MAX};
use crate::store::outbox::{Row, Taken, Wanted};

impl PostgresOutbox {
    pub(super) fn write_and_claim(
        &mut self,
        taken: &[Taken],
        changes: &[StatusChange],
        wanted: &Wanted<'_>,
    ) -> Result<Vec<Row>, DbError> {
        let agent = &self.agent;
        let run = &self.run;
        let early = &self.early;
        let may_claim = wanted.most > 0 && self.clocks_agree;

        let mut to_write = std::mem::take(&mut self.deferred);
        for change in changes {
            to_write.retain(|known| known.message_id != change.message_id);
            to_write.push(change.clone());
        }
        // If the transaction fails, `self.cursor` stays 0, so that reconciliation writes these
        // changes again.
        let cursor =
            std::mem::take(&mut self.cursor).max(changes.last().map_or(0, |last| last.change));

        let committed = self.server.run(async |client| {
            client.batch_execute(BEGIN).await?;
            // This heartbeat also locks the agent's row, which blocks `source reassign`.
            let known = typed::execute(
                client,
                &format!(
                    "UPDATE onceward.agent SET seen_at = clock_timestamp(), beats = beats + 1 WHERE id = $1 AND {IS_KNOWN}"
                ),
                &[agent, run],
            )
            .await?;
            if known == 0 || mark_published(client, agent, taken).await? != taken.len() as u64 {
                client.batch_execute("ROLLBACK").await?;
                return Ok(None);
            }

            let deferred = write_changes(client, agent, &to_write, cursor).await?;
            let rows = if may_claim {
                aside::bring_back_for(client, claim(client, agent, wanted, early)).await?
            } else {
                Vec::new()
            };
            client.batch_execute("COMMIT").await?;
            Ok(Some((rows, deferred)))
        })?;

        self.needs_reconcile = committed.is_none();
        let Some((rows, deferred)) = committed else {
            return Err(self
                .server
                .error("this agent no longer owns some of its messages"));
        };

        to_write.retain(|change| deferred.contains(&change.message_id));
        self.cursor = cursor;
        self.deferred = to_write;
        if may_claim {
            self.early.forget();
        }
        Ok(rows)
    }
}

/// Marks `taken` rows PUBLISHED, and returns how many the agent still owned. It may send them only
/// after the commit. Deletes the repeats for which the inbox has made no message.
async fn mark_published(
    client: &tokio_postgres::Client,
    agent: &String,
    taken: &[Taken],
) -> Result<u64, tokio_postgres::Error> {
    if taken.is_empty() {
        return Ok(0);
    }

    let rows: Vec<i64> = taken.iter().map(|taken| taken.place.id()).collect();
    let ids: Vec<&str> = taken
        .iter()
        .map(|taken| taken.message_id.as_str())
        .collect();

    // Only a PENDING row can be deleted together with its key.
    let marked = typed::query_one(
        client,
        "WITH marked AS (
           UPDATE onceward.outbox AS row SET message_id = taken.message_id, updated_at_ms = onceward.now_ms(),
                  status = CASE WHEN reason = $4 AND row.message_id <> taken.message_id THEN 'PENDING' ELSE 'PUBLISHED' END
             FROM unnest($2, $3) AS taken (id, message_id)
            WHERE row.id = taken.id AND row.status = 'PUBLISHING' AND row.claimed_by = $1 RETURNING row.id, status)
         SELECT count(*), array_agg(id) FILTER (WHERE status = 'PENDING') AS repeats FROM marked",
        &[agent, &rows, &ids, &markers::REPEAT],
    )
    .await?;

    if let Some(repeats) = marked.try_get::<_, Option<Vec<i64>>>("repeats")? {
        let delete = "DELETE FROM onceward.outbox WHERE id = ANY ($1)";
        typed::execute(client, delete, &[&repeats]).await?;
    }
    Ok(marked.try_get::<_, i64>("count")?.unsigned_abs())
}

/// Writes statuses back, up to the change `cursor`. Skips the rows that an application has locked,
/// and returns their ids. A row that is up to date is not written, so that no trigger fires twice.
async fn write_changes(
    client: &tokio_postgres::Client,
    agent: &String,
    changes: &[StatusChange],
    cursor: i64,
) -> Result<Vec<MessageId>, tokio_postgres::Error> {
    if changes.is_empty() {
        return Ok(Vec::new());
    }

    // The inbox stores a key conflict as KEY#FINGERPRINT, while its outbox row may have the plain
    // key.
    let mut rows: Vec<(&str, &StatusChange)> = Vec::new();
    for change in changes {
        rows.push((change.dedup_key.as_str(), change));
        if let Some((plain_key, _)) = change.dedup_key.rsplit_once('#') {
            rows.push((plain_key, change));
        }
    }

    let keys: Vec<&str> = rows.iter().map(|(key, _)| *key).collect();
    let row_changes = || rows.iter().map(|(_, change)| *change);
    let ids: Vec<&str> = row_changes()
        .map(|change| change.message_id.as_str())
        .collect();
    let statuses: Vec<&str> = row_changes()
        .map(|change| change.status.in_outbox())
        .collect();
    let reasons = storable(client, row_changes().map(|change| change.reason.as_deref())).await?;
    let times: Vec<i64> = row_changes().map(|change| change.at_ms).collect();

    let write = "WITH mine AS MATERIALIZED (
                   SELECT row.id, new.* FROM onceward.outbox AS row
                     JOIN unnest($2, $3, $4, $5, $6) AS new (dedup_key, message_id, status, reason, at_ms) USING (dedup_key, message_id)
                    WHERE claimed_by = $1 AND row.status <> 'PUBLISHING'),
                 free AS MATERIALIZED (SELECT id FROM onceward.outbox WHERE id IN (SELECT id FROM mine) FOR UPDATE SKIP LOCKED),
                 told AS (
                   UPDATE onceward.outbox AS row SET status = mine.status, reason = mine.reason, updated_at_ms = mine.at_ms
                     FROM mine WHERE row.id = mine.id AND row.id IN (TABLE free)
                      AND (row.status, row.reason, row.updated_at_ms) IS DISTINCT FROM (mine.status, mine.reason, mine.at_ms))
                 SELECT message_id FROM mine WHERE id NOT IN (TABLE free)";
    let locked = typed::query(
        client,
        &with_keys(write, 2, &keys),
        &[agent, &keys, &ids, &statuses, &reasons, &times],
    )
    .await?;
    let locked: Vec<MessageId> = locked
        .iter()
        .map(|row| MessageId::new(row.get::<_, String>(0)))
        .collect();

    // Keep the stored cursor before the first skipped change, so that the agent writes that change
    // again after a restart.
    let first_locked = changes
        .iter()
        .filter(|change| locked.contains(&change.message_id))
        .map(|change| change.change)
        .min();
    let stored_cursor = first_locked.map_or(cursor, |first| first - 1);
    typed::execute(
        client,
        "UPDATE onceward.agent SET told = greatest(told, $2) WHERE id = $1",
        &[agent, &stored_cursor],
    )
    .await?;

    // Wipe the rows of the messages that the inbox has wiped.
    let wiped = rows
        .iter()
        .filter(|(_, change)| change.fingerprint.is_some());
    let (keys, ids): (Vec<&str>, Vec<&str>) = wiped
        .map(|(key, change)| (key, change.message_id.as_str()))
        .unzip();
    if !keys.is_empty() {
        let wipe = "UPDATE onceward.outbox SET recipient = '', payload = onceward.content(kind, recipient, payload), ordering_key = NULL
                     WHERE (dedup_key, message_id) IN (SELECT * FROM unnest($2, $3)) AND claimed_by = $1
                       AND status <> 'PUBLISHING' AND status <> 'PUBLISHED' AND message_id <> ALL ($4)";
        typed::execute(
            client,
            &with_keys(wipe, 2, &keys),
            &[
                agent,
                &keys,
                &ids,
                &locked.iter().map(MessageId::as_str).collect::<Vec<_>>(),
            ],
        )
        .await?;
    }

    Ok(locked)
}

/// Claims new rows. Also returns earlier claims that are not PUBLISHED yet.
async fn claim(
    client: &tokio_postgres::Client,
    agent: &String,
    wanted: &Wanted<'_>,
    early: &EarlyRows,
) -> Result<Vec<Row>, tokio_postgres::Error> {
    let (kinds, destinations) = patterns(wanted.routes);
    let most = i64::from(wanted.most);
    let values: Values<'_> = &[
        agent,
        &most,
        &wanted.advertising,
        &kinds,
        &destinations,
        &wanted.busy,
    ];

    let sql = format!(
        "SELECT {} FROM onceward.claim($1, $2, $3, $4, $5, $6)",
        *MESSAGE
    );
    let rows = typed::query(client, &sql, values).await?;
    let mut rows: Vec<Row> = rows.iter().map(read).collect::<Result<_, _>>()?;

    // Only a full claim leaves a backlog behind. A larger one repeats claims that are not ingested
    // yet, and must not grow.
    if rows.len() == wanted.most as usize {
        let priority = rows.iter().map(|row| i64::from(row.message.priority)).max();
        rows.extend(claim_close_deadlines(client, values, priority).await?);
    }
    early.claim(client, agent, &mut rows).await?;
    Ok(rows)
}

/// Also claims the rows of at least this priority that could expire behind the backlog, so that the
/// inbox can send them first. Call it after `onceward.claim`, whose lock serializes claims, with
/// that function's arguments.
async fn claim_close_deadlines(
    client: &tokio_postgres::Client,
    claim_values: Values<'_>,
    priority: Option<i64>,
) -> Result<Vec<Row>, tokio_postgres::Error> {
    let sql = format!(
        "WITH now AS MATERIALIZED (SELECT onceward.now_ms() AS ms WHERE onceward.all_known()),
         close AS MATERIALIZED (
           SELECT id FROM onceward.outbox
            WHERE status = 'PENDING' AND expires_at_ms > (TABLE now) AND expires_at_ms <= (TABLE now) + {CLOSE_DEADLINE_MS}
            ORDER BY expires_at_ms LIMIT {DEADLINES_EXAMINED_MAX}),
         chosen AS MATERIALIZED (
           SELECT id FROM onceward.outbox
            WHERE id = ANY (ARRAY(TABLE close)) AND status = 'PENDING' AND priority <= $7 AND coalesce(not_before_ms, 0) <= (TABLE now)
              AND ($3 OR class <> 'ADVERTISING') AND onceward.goes_to(destination, kind, $4, $5) <> ALL ($6)
              AND (ordering_key IS NULL OR id = onceward.first_of(ordering_key))
            ORDER BY priority, expires_at_ms LIMIT $2 FOR UPDATE SKIP LOCKED),
         claimed AS (
           UPDATE onceward.outbox SET status = 'PUBLISHING', claimed_by = $1, claimed_at_ms = (TABLE now), is_aside = false
            WHERE id = ANY (ARRAY(TABLE chosen)) RETURNING *)
         SELECT {} FROM claimed ORDER BY id",
        *MESSAGE
    );

    let rows = typed::query(client, &sql, &[claim_values, &[&priority]].concat()).await?;
    rows.iter().map(read).collect()
}
