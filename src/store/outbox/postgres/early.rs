//! Claims the rows that a person must see before they are due.
//!
//! - A correction is taken at once, as in SQLite, unless another agent has its original.
//! - A claimed version brings the others of its key, because the inbox can hold one only if it has them.
//! - A row whose send time is too far ahead is taken so that it needs attention.
//!
//! No index finds such rows, so each search reads the rows that are new since the last. Ids do not commit
//! in order, so all waiting rows are read once a minute.

use std::collections::HashSet;
use std::time::{Duration, Instant};

use tokio_postgres::{Client, Error};

use super::encoding::{Bytes, as_bytes};
use super::{MESSAGE, POLL, Server, read, typed};
use crate::base::clock;
use crate::store::db::DbError;
use crate::store::inbox::rules::views::far_ahead;
use crate::store::outbox::Row;

const WHOLE_SEARCH_EVERY: Duration = Duration::from_secs(60);
/// The most rows that one search finds.
const FOUND_MAX: usize = 100;

/// A row must not pass the earlier ones with its ordering key, unless it will be held.
const MAY_BE_TAKEN: &str = "(reason LIKE 'OTHER_CONTENT:%' OR ordering_key IS NULL OR id = onceward.first_of(ordering_key))";

/// The key that a row's application has given it.
const FIRST_KEY: &str = "regexp_replace(row.dedup_key, '#0:[0-9a-f]{32}$', '')";

/// Holds for a correction, called `row`, that the agent `$1` takes at once. If its original waits behind
/// another row, both are claimed when the original's turn has come.
fn is_early_correction() -> String {
    format!(
        "row.reason LIKE 'OTHER_CONTENT:%' AND NOT EXISTS (
           SELECT FROM (SELECT id, status, ordering_key, claimed_by FROM onceward.outbox WHERE dedup_key = {FIRST_KEY} OFFSET 0) AS original
            WHERE status = 'PENDING' AND id <> onceward.first_of(ordering_key)
               OR claimed_by IN (SELECT id FROM onceward.agent WHERE id <> $1 AND seen_at IS NOT NULL))"
    )
}

/// The other versions of the keys that the agent `$1` has just claimed. OFFSET 0 makes this a search of the
/// key's index.
fn versions() -> String {
    format!(
        "SELECT version.id FROM onceward.outbox AS row, {FIRST_KEY} AS key, LATERAL (
           SELECT id FROM onceward.outbox WHERE dedup_key = key UNION ALL
           SELECT id FROM onceward.outbox WHERE dedup_key > key || '#0:' AND dedup_key < key || '#0;' OFFSET 0) AS version
          WHERE claimed_by = $1 AND status = 'PUBLISHING'"
    )
}

/// The keys of this agent's unfinished messages that have a correction which it has yet to ingest.
pub(super) fn corrected_keys(
    server: &mut Server,
    agent: &String,
) -> Result<HashSet<String>, DbError> {
    let sql = format!(
        "SELECT {} FROM (SELECT {FIRST_KEY} AS key FROM onceward.outbox AS row WHERE claimed_by = $1 AND status = 'PUBLISHED') AS own,
                LATERAL (SELECT FROM (SELECT * FROM onceward.outbox WHERE dedup_key > key || '#0:' AND dedup_key < key || '#0;' OFFSET 0) AS row
                          WHERE status = 'PENDING' AND {} OR status = 'PUBLISHING' AND claimed_by = $1 LIMIT 1) AS correction",
        as_bytes(&["key"]),
        is_early_correction()
    );
    let rows = server.ask(&sql, &[agent])?;
    Ok(rows
        .iter()
        .map(|row| row.get::<_, Bytes<'_>>(0).key())
        .collect())
}

#[derive(Default)]
pub(super) struct EarlyRows {
    /// The rows for the next claim.
    found: Vec<i64>,
    /// The highest id at the last complete search.
    last_id: i64,
    next_search: Option<Instant>,
    next_whole_search: Option<Instant>,
}

impl EarlyRows {
    /// Searches, if it is time to. Returns how many rows await the next claim.
    pub(super) fn find(&mut self, server: &mut Server, agent: &String) -> Result<u32, DbError> {
        let now = clock::mono();
        let has_come = |moment: Option<Instant>| moment.is_none_or(|moment| moment <= now);

        if self.found.is_empty() && has_come(self.next_search) {
            let is_whole = has_come(self.next_whole_search);
            let range = if is_whole {
                "NOT is_aside".to_owned()
            } else {
                // With two bounds that it cannot see, the planner uses the index whatever the statistics.
                let last_id = self.last_id;
                format!(
                    "id > (SELECT {last_id}::bigint) AND id <= (SELECT max(id) FROM onceward.outbox)"
                )
            };
            let sql = format!(
                "SELECT (SELECT coalesce(max(id), 0) FROM onceward.outbox), ARRAY(
                   SELECT id FROM (SELECT id, dedup_key, status, reason, ordering_key, not_before_ms FROM onceward.outbox WHERE {range} {} OFFSET 0) AS row
                    WHERE status = 'PENDING' AND ({} OR {})
                      AND {MAY_BE_TAKEN} LIMIT {FOUND_MAX})",
                if is_whole { "AND status = 'PENDING'" } else { "" },
                is_early_correction(),
                far_ahead("not_before_ms", "onceward.now_ms()")
            );
            let row = server.ask(&sql, &[agent])?.remove(0);

            self.found = row.get(1);
            self.next_search = Some(now + POLL);
            if self.found.len() < FOUND_MAX {
                self.last_id = row.get(0);
                if is_whole {
                    self.next_whole_search = Some(now + WHOLE_SEARCH_EVERY);
                }
            }
        }
        Ok(self.found.len() as u32)
    }

    /// Call this after a claim. A row that was locked is left to the next whole search.
    pub(super) fn forget(&mut self) {
        self.found.clear();
    }

    /// Adds to a claim. Call it after `onceward.claim`, whose lock serializes claims.
    pub(super) async fn claim(
        &self,
        client: &Client,
        agent: &String,
        rows: &mut Vec<Row>,
    ) -> Result<(), Error> {
        if !self.found.is_empty() {
            let found = format!("SELECT unnest(ARRAY{:?}::bigint[])", self.found);
            rows.extend(claim(client, agent, &found).await?);
        }

        if rows.is_empty() {
            return Ok(());
        }

        let others = claim(client, agent, &versions()).await?;
        if !others.is_empty() {
            // A correction holds the versions that were ingested before it.
            rows.extend(others);
            rows.sort_by_key(|row| row.place.id());
        }
        Ok(())
    }
}

/// Claims those rows that nobody has, among the ids that `chosen` selects. In it, `$1` is the agent.
async fn claim(client: &Client, agent: &String, chosen: &str) -> Result<Vec<Row>, Error> {
    let sql = format!(
        "WITH chosen AS MATERIALIZED ({chosen}),
         free AS MATERIALIZED (
           SELECT id FROM onceward.outbox
            WHERE id = ANY (ARRAY(TABLE chosen)) AND status = 'PENDING' AND onceward.all_known() AND {MAY_BE_TAKEN} FOR UPDATE SKIP LOCKED),
         claimed AS (
           UPDATE onceward.outbox SET status = 'PUBLISHING', claimed_by = $1, claimed_at_ms = onceward.now_ms(), is_aside = false
            WHERE id = ANY (ARRAY(TABLE free)) RETURNING *)
         SELECT {} FROM claimed ORDER BY id",
        *MESSAGE
    );

    let rows = typed::query(client, &sql, &[agent]).await?;
    rows.iter().map(read).collect()
}
