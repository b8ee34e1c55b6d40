//! Operator queries and actions on a shared outbox.

use super::encoding::{as_bytes, key_of, storable, with_keys};
use super::erase::may_match;
use super::row::text;
use super::typed::{self, Values};
use super::{BEGIN, MESSAGE, Server, like, patterns, read};
use crate::config::Route;
use crate::model::lifecycle::Status;
use crate::model::reason::{self, ReasonCode};
use crate::model::reports::Delivery;
use crate::store::db::DbError;
use crate::store::inbox::record::doubt::Cause;
use crate::store::inbox::{Filter, Load, Record};
pub(crate) use crate::store::outbox::shared::Among;
use crate::store::outbox::shared::SearchPage;
pub(crate) use crate::store::outbox::shared::SharedRow;
use crate::store::outbox::sqlite::waiting::OutboxPage;

/// An SQL expression that derives a message's inbox status from its row. See
/// [`reason_in_outbox`](crate::store::inbox::reason_in_outbox).
pub(super) fn inbox_status() -> String {
    let holds = ReasonCode::ALL.iter().filter(|code| code.is_hold());
    let holds = Vec::from_iter(holds.map(|code| code.as_str())).join("|");

    format!(
        "CASE WHEN status NOT IN ('PUBLISHING', 'PUBLISHED') THEN status
              WHEN status = 'PUBLISHING' OR reason IS NULL THEN 'PENDING'
              WHEN reason ~ '^({holds}):' THEN 'HELD' ELSE 'PARKED' END"
    )
}

/// An SQL condition: the row is unclaimed, or agent `$1` has claimed it but not yet marked it
/// PUBLISHED. The redundant terms let PostgreSQL use the partial indexes.
const FREE: &str = "(status = 'PENDING' AND NOT is_aside OR status = 'PENDING' AND is_aside OR status = 'PUBLISHING' AND claimed_by = $1)";

/// Selects each distinct four-character ending of a recipient, except endings of four digits. Costs
/// one index lookup per ending.
const ODD_TAILS: &str = "WITH RECURSIVE known (tail) AS (
    SELECT min(right(recipient, 4)) FROM onceward.outbox WHERE recipient <> ''
    UNION ALL SELECT (SELECT min(right(recipient, 4)) FROM onceward.outbox WHERE recipient <> '' AND right(recipient, 4) > tail)
                FROM known WHERE tail IS NOT NULL)
  SELECT tail FROM known WHERE tail !~ '^[0-9]{4}$'";

impl Server {
    /// Counts unclaimed messages, up to `limit` for each combination of kind, destination, class
    /// and priority.
    pub fn waiting(&mut self, limit: u32) -> Result<Load, DbError> {
        let rows = self.ask(
            "SELECT count(*) FILTER (WHERE due_ms <= now_ms) AS waiting, min(due_ms) FILTER (WHERE due_ms <= now_ms) AS oldest_ms,
                    count(*) FILTER (WHERE due_ms > now_ms) AS later, min(due_ms) FILTER (WHERE due_ms > now_ms) AS next_ms
               FROM onceward.now_ms(), (
                 SELECT row.* FROM onceward.waiting AS kind CROSS JOIN LATERAL (
                   SELECT coalesce(not_before_ms, created_at_ms, 0) AS due_ms FROM onceward.outbox AS row
                    WHERE row.status = 'PENDING' AND NOT row.is_aside
                      AND (row.kind, row.destination, row.class, row.priority) = (kind.kind, kind.destination, kind.class, kind.priority)
                    ORDER BY coalesce(not_before_ms, 0), id LIMIT $1) AS row
                 UNION ALL (SELECT coalesce(not_before_ms, created_at_ms, 0) FROM onceward.outbox WHERE is_aside LIMIT $1)) AS row",
            &[&i64::from(limit)],
        )?;

        let count = |row: &tokio_postgres::Row, column: &str| row.get::<_, i64>(column) as u32;
        let load = |row| Load {
            waiting: count(row, "waiting"),
            oldest_ms: row.get("oldest_ms"),
            later: count(row, "later"),
            next_ms: row.get("next_ms"),
            ..Load::default()
        };
        Ok(rows.first().map(load).unwrap_or_default())
    }

    /// The ids of a few rows whose due time has too many digits for epoch milliseconds. They never
    /// become due, so no agent validates them.
    pub(crate) fn never_due(&mut self) -> Result<Vec<String>, DbError> {
        let sql = "SELECT row.id::text FROM onceward.waiting AS kind JOIN onceward.outbox AS row USING (kind, destination, class, priority)
                    WHERE row.status = 'PENDING' AND NOT row.is_aside AND coalesce(row.not_before_ms, 0) BETWEEN 19000000000000 AND 32471999999999 LIMIT 10";
        let rows = self.ask(sql, &[])?;
        Ok(rows.iter().map(|row| row.get("id")).collect())
    }

    pub(crate) fn claimed_keys(&mut self, this: &str, limit: u32) -> Result<Vec<String>, DbError> {
        let key = as_bytes(&["dedup_key"]);
        let sql = format!(
            "SELECT {key} FROM onceward.outbox WHERE claimed_by = $1 AND status = 'PUBLISHING' LIMIT $2"
        );
        let rows = self.ask(&sql, &[&this, &i64::from(limit)])?;
        Ok(rows.iter().map(key_of).collect())
    }

    /// The message with this id or key.
    pub fn find(&mut self, name: &str, this: &str) -> Result<Option<SharedRow>, DbError> {
        let sql = "message_id = $1 OR dedup_key = $1 ORDER BY message_id = $1 DESC LIMIT 1";
        Ok(self.rows(sql, &[&name], this)?.pop())
    }

    /// The unclaimed messages with these ids or keys.
    pub fn free(&mut self, names: &[String], this: &str) -> Result<Vec<SharedRow>, DbError> {
        let sql = format!("{FREE} AND (message_id = ANY ($2) OR dedup_key = ANY ($2))");
        self.rows(&with_keys(&sql, 2, names), &[&this, &names], this)
    }

    pub(crate) fn search_page(
        &mut self,
        filter: &Filter,
        routes: &[Route],
        this: &str,
        page: SearchPage,
    ) -> Result<Vec<(i64, SharedRow)>, DbError> {
        let SearchPage {
            among,
            before,
            limit,
        } = page;

        let search = filter.recipient(self.region);
        let (tail, needle) = search
            .as_ref()
            .map(|search| (search.tail(), search.needle()))
            .unzip();
        // SQL only prefilters by recipient, so a recipient search applies the limit after the exact
        // match below.
        let may_match = may_match("recipient", "$3");
        let sql_limit = search.is_none().then_some(i64::from(limit));

        let key = like(filter.key.as_deref().unwrap_or("*"));
        // An exact key also matches its conflicts, KEY#FINGERPRINT.
        let is_exact_key = filter.key.as_ref().is_some_and(|key| !key.contains('*'));
        let other = if is_exact_key { "#_:%" } else { "" };

        let kind = like(filter.kind.as_deref().unwrap_or("*"));
        let states = filter.states().unwrap_or(Status::ALL.to_vec());
        let states: Vec<&str> = states.into_iter().map(Status::as_str).collect();
        let (free, order) = match among {
            Among::All => ("true", "id DESC"),
            Among::Waiting => (FREE, "id DESC"),
            Among::WaitingInLine => (FREE, "id"),
        };

        let status = inbox_status();
        let (kinds, destinations) = patterns(routes);
        let mut rows = self.rows_with_ids(
            &format!("{free} AND ($2 IS NULL OR recipient <> '' AND right(recipient, 4) = ANY (ARRAY({ODD_TAILS}) || $2) AND {may_match})
             AND (dedup_key LIKE $4 OR dedup_key LIKE $5) AND kind LIKE $6 AND (created_at_ms < $7) IS NOT TRUE
             AND {status} = ANY ($8) AND (NOT $10 OR reason LIKE 'UNDELIVERED:%')
             AND ($11 = '' OR onceward.goes_to(destination, kind, $12, $13) = $11)
             AND (claimed_by IS DISTINCT FROM $1 OR status = 'PUBLISHING') AND id < $14
             AND ($15 IS NULL OR greatest(created_at_ms, not_before_ms) < $15)
             AND (greatest(created_at_ms, not_before_ms) < $16 OR greatest(created_at_ms, not_before_ms) >= $17) IS NOT TRUE
             AND NOT $18 AND NOT ($19 AND dedup_key LIKE 'batch:%:%') ORDER BY {order} LIMIT $9"),
            &[
                &this,
                &tail,
                &needle,
                &key,
                &format!("{key}{other}"),
                &kind,
                &filter.since_ms.unwrap_or(0),
                &states,
                &sql_limit,
                &filter.undelivered,
                &filter.destination.as_deref().unwrap_or_default(),
                &kinds,
                &destinations,
                &before,
                &filter.meant_before_ms,
                &filter.from_ms.unwrap_or(i64::MIN),
                &filter.until_ms.unwrap_or(i64::MAX),
                &filter.delivered,
                &filter.no_lists,
            ],
            this,
        )?;

        if let Some(search) = search {
            rows.retain(|(_, row)| {
                search.matches(&row.record.message.recipient, &row.record.message.payload)
            });
            rows.truncate(limit as usize);
        }
        Ok(rows)
    }

    /// Claims the messages `ids` for `this` agent to ingest as HELD, unless the agent is not
    /// allowed to claim now. Returns those of `ids` that the agent has claimed, now or earlier, and
    /// has not yet marked PUBLISHED.
    pub fn fetch(
        &mut self,
        ids: &[String],
        this: &str,
        reason: &str,
    ) -> Result<Vec<String>, DbError> {
        self.run(async |client| {
            client.batch_execute(&format!("{BEGIN}; SELECT FROM onceward.server FOR UPDATE")).await?;
            let reason = storable(client, [Some(reason)]).await?.remove(0);
            let rows = typed::query(
                client,
                "WITH fetched AS (
                   UPDATE onceward.outbox SET status = 'PUBLISHING', reason = coalesce(reason, $3), claimed_by = $2,
                                              claimed_at_ms = onceward.now_ms(), is_aside = false
                    WHERE id IN (SELECT id FROM onceward.outbox WHERE message_id = ANY ($1) AND status = 'PENDING' FOR UPDATE SKIP LOCKED)
                      AND onceward.all_known()
                      AND EXISTS (SELECT FROM onceward.agent WHERE id = $2 AND seen_at > clock_timestamp() - interval '25 s')
                   RETURNING message_id)
                 SELECT message_id FROM fetched UNION ALL
                 SELECT message_id FROM onceward.outbox WHERE message_id = ANY ($1) AND status = 'PUBLISHING' AND claimed_by = $2",
                &[&ids, &this, &reason],
            )
            .await?;
            client.batch_execute("COMMIT").await?;
            Ok(rows.iter().map(|row| row.get(0)).collect())
        })
    }

    /// The next page of `this` agent's rows, for comparison with the inbox.
    pub fn page(&mut self, this: &str, after: i64, limit: u32) -> Result<OutboxPage, DbError> {
        let key = as_bytes(&["dedup_key"]);
        let rows = self.ask(
            &format!("SELECT id, {key}, message_id, status, (SELECT told FROM onceward.agent WHERE id = $1) AS told FROM onceward.outbox
                       WHERE claimed_by = $1 AND id > $2 ORDER BY id LIMIT $3"),
            &[&this, &after, &i64::from(limit)],
        )?;

        let last_change = rows.first().and_then(|row| row.get("told")).unwrap_or(0);
        let rows = rows
            .iter()
            .map(|row| {
                (
                    row.get("id"),
                    key_of(row),
                    row.get("message_id"),
                    row.get("status"),
                )
            })
            .collect();
        Ok(OutboxPage { last_change, rows })
    }

    /// The rows that meet an SQL `condition`, which may end with ORDER BY and LIMIT.
    pub(super) fn rows(
        &mut self,
        condition: &str,
        values: Values<'_>,
        this: &str,
    ) -> Result<Vec<SharedRow>, DbError> {
        let rows = self.rows_with_ids(condition, values, this)?;
        Ok(rows.into_iter().map(|(_, row)| row).collect())
    }

    fn rows_with_ids(
        &mut self,
        condition: &str,
        values: Values<'_>,
        this: &str,
    ) -> Result<Vec<(i64, SharedRow)>, DbError> {
        let status = inbox_status();
        let sql = format!(
            "SELECT {}, {status} AS inbox_status, claimed_by, claimed_at_ms, updated_at_ms, status = 'PUBLISHING' AS is_claimed
               FROM onceward.outbox WHERE {condition}",
            *MESSAGE
        );
        let rows = self.ask(&sql, values)?;

        let read = |row| {
            shared_row(row, &self.settings.name, this)
                .map_err(|error| self.error(error.to_string()))
        };
        rows.iter().map(read).collect()
    }

    /// Runs a trial transaction, and returns warnings about PostgreSQL settings that can lose
    /// commits.
    pub fn check(&mut self) -> Result<Vec<&'static str>, DbError> {
        self.transaction(async |client| {
            let row = client
                .query_typed_one(
                    "SELECT current_setting('fsync') = 'off' AS is_unsynced, current_setting('synchronous_standby_names') = ''
                            AND EXISTS (SELECT FROM pg_stat_replication) AS is_asynchronous, onceward.server_id()",
                    &[],
                )
                .await?;

            let warnings = [
                ("is_unsynced", "fsync is off: a power failure can corrupt the database and cause duplicate messages"),
                ("is_asynchronous", "replication is asynchronous (synchronous_standby_names is empty), so a failover can lose recent commits. \
                 Agents restore the messages that they have ingested, but newly inserted ones may be lost"),
            ];
            Ok(warnings.into_iter().filter(|(column, _)| row.get(*column)).map(|(_, text)| text).collect())
        })
    }
}

/// Converts a selected row into its id and its message, as `this` agent sees it.
fn shared_row(
    row: &tokio_postgres::Row,
    source: &str,
    this: &str,
) -> Result<(i64, SharedRow), tokio_postgres::Error> {
    let message = read(row)?.message;
    let status: &str = row.get("inbox_status");
    let mut agent: Option<String> = row.get("claimed_by");
    let reason = text(row, "reason")?;
    let is_claimed: bool = row.get("is_claimed");

    let did_not_arrive =
        status == "SENT" && reason::code(reason.as_deref()) == Some(ReasonCode::Undelivered);
    let taken_at_ms = row
        .get::<_, Option<i64>>("claimed_at_ms")
        .unwrap_or(message.created_at_ms);
    let is_in_doubt = reason::code(reason.as_deref()).is_some_and(|code| code.implies_doubt());
    let record = Record {
        doubt: is_in_doubt.then_some(Cause::Unrecorded),
        status: Status::parse(status).unwrap_or(Status::Pending),
        taken_at_ms,
        updated_at_ms: row
            .get::<_, Option<i64>>("updated_at_ms")
            .unwrap_or(taken_at_ms),
        reason: if did_not_arrive { None } else { reason },
        delivery: did_not_arrive.then(|| Delivery::Undelivered.as_str().into()),
        wiped: message.recipient.is_empty(),
        ..Record::not_ingested(message, source)
    };

    // A row that this agent is still ingesting counts as unclaimed.
    if is_claimed && agent.as_deref() == Some(this) {
        agent = None;
    }
    Ok((row.try_get("id")?, SharedRow { record, agent }))
}
