//! Claims the rows that a person must see before they are due.
//!
//! - A claimed original brings its corrections with it, because the inbox can hold it only if it has them.
//! - The only agent of an outbox also takes each correction at once, with its original, as it does in
//!   SQLite. Among several agents, that could put the versions of a key on different servers.
//! - A row whose send time is too far ahead is taken so that it needs attention.
//!
//! No index finds such rows, so each search reads the rows that are new since the last. Ids do not commit
//! in order, so all waiting rows are read once a minute.

use std::time::{Duration, Instant};

use tokio_postgres::types::Type;
use tokio_postgres::{Client, Error};

use super::{MESSAGE, POLL, Server, read};
use crate::base::clock;
use crate::store::db::DbError;
use crate::store::inbox::rules::views::far_ahead;
use crate::store::outbox::Row;

const WHOLE_SEARCH_EVERY: Duration = Duration::from_secs(60);
/// The most rows that one search finds.
const FOUND_MAX: usize = 100;

/// A row must not pass the earlier ones with its ordering key, unless it will be held.
const MAY_BE_TAKEN: &str = "(reason LIKE 'OTHER_CONTENT:%' OR ordering_key IS NULL OR id = onceward.first_of(ordering_key))";

/// Holds for a correction, called `row`, unless its original waits behind another row. Both are then
/// claimed when the original's turn has come.
const ORIGINAL_MAY_BE_TAKEN: &str = "NOT EXISTS (
    SELECT FROM (SELECT id, status, ordering_key FROM onceward.outbox
                  WHERE dedup_key = regexp_replace(row.dedup_key, '#0:[0-9a-f]{32}$', '') OFFSET 0) AS original
     WHERE status = 'PENDING' AND id <> onceward.first_of(ordering_key))";

/// The other versions of the keys that the agent `$1` has just claimed. Among several agents, only an
/// original brings them. OFFSET 0 makes this a search of the key's index.
fn versions(is_only_agent: bool) -> String {
    format!(
        "SELECT version.id FROM onceward.outbox AS claimed, regexp_replace(dedup_key, '#0:[0-9a-f]{{32}}$', '') AS key, LATERAL (
           SELECT id FROM onceward.outbox WHERE dedup_key = key UNION ALL
           SELECT id FROM onceward.outbox WHERE dedup_key > key || '#0:' AND dedup_key < key || '#0;' OFFSET 0) AS version
          WHERE claimed_by = $1 AND status = 'PUBLISHING' AND ({is_only_agent} OR dedup_key = key)"
    )
}

#[derive(Default)]
pub(super) struct EarlyRows {
    /// The rows for the next claim.
    found: Vec<i64>,
    is_only_agent: bool,
    /// The highest id at the last complete search.
    last_id: i64,
    next_search: Option<Instant>,
    next_whole_search: Option<Instant>,
}

impl EarlyRows {
    /// Searches, if it is time to. Returns how many rows await the next claim.
    pub(super) fn find(
        &mut self,
        server: &mut Server,
        is_only_agent: bool,
    ) -> Result<u32, DbError> {
        let now = clock::mono();
        let has_come = |moment: Option<Instant>| moment.is_none_or(|moment| moment <= now);
        if self.is_only_agent != is_only_agent {
            *self = Self {
                is_only_agent,
                ..Self::default()
            };
        }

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
                    WHERE status = 'PENDING' AND ({is_only_agent} AND reason LIKE 'OTHER_CONTENT:%' AND {ORIGINAL_MAY_BE_TAKEN} OR {})
                      AND {MAY_BE_TAKEN} LIMIT {FOUND_MAX})",
                if is_whole { "AND status = 'PENDING'" } else { "" },
                far_ahead("not_before_ms", "onceward.now_ms()")
            );
            let row = server.ask(&sql, &[])?.remove(0);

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

        let others = claim(client, agent, &versions(self.is_only_agent)).await?;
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

    let rows = client.query_typed(&sql, &[(agent, Type::TEXT)]).await?;
    rows.iter().map(read).collect()
}
