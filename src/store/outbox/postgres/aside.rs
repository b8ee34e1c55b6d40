//! Brings back the rows that a claim has set aside, once they head their ordering groups.
//!
//! `onceward.claim` would do that with `onceward.bring_back`. But while the statistics show no row
//! aside, as they usually do, that function reads all such rows for each group, and can exceed the
//! statement timeout. Changing it would stop the agents of earlier releases. So this module does
//! its work, and moves its cursor past the last group for the duration of the claim.

use tokio_postgres::{Client, Error, SimpleQueryMessage};

use super::typed;

/// Takes the lock that serializes claims, and then selects the cursor if any row is aside. The cursor
/// travels in hex, because an ordering key in SQL_ASCII may not be UTF-8.
const LOCK: &str = "
    SET LOCAL lock_timeout = 0; SET LOCAL enable_seqscan = off; SET LOCAL enable_bitmapscan = off;
    SELECT FROM onceward.server FOR UPDATE;
    SELECT encode(convert_to(line, 'SQL_ASCII'), 'hex') FROM onceward.server
     WHERE (SELECT ordering_key FROM onceward.outbox WHERE is_aside ORDER BY 1 DESC LIMIT 1) IS NOT NULL";

/// Covers up to 1,000 groups after `$1`, and returns the next cursor unless it reached the end. No
/// condition names both `id` and `is_aside`, so only the primary key can serve it.
const BRING_BACK: &str = "
    WITH RECURSIVE previous AS (SELECT convert_from(decode($1, 'hex'), getdatabaseencoding()) COLLATE \"default\"),
    lines (key, nth) AS (
      SELECT (SELECT ordering_key FROM onceward.outbox WHERE is_aside AND ordering_key > (TABLE previous) ORDER BY 1 LIMIT 1), 1
      UNION ALL
      SELECT (SELECT ordering_key FROM onceward.outbox WHERE is_aside AND ordering_key > key ORDER BY 1 LIMIT 1), nth + 1
        FROM lines WHERE key IS NOT NULL AND nth < 1000),
    heads AS MATERIALIZED (
      SELECT id, is_aside FROM onceward.outbox WHERE id = ANY (ARRAY(SELECT onceward.first_of(key) FROM lines WHERE key IS NOT NULL))),
    free AS MATERIALIZED (
      SELECT id FROM onceward.outbox WHERE id = ANY (ARRAY(SELECT id FROM heads WHERE is_aside)) FOR UPDATE SKIP LOCKED),
    back AS (UPDATE onceward.outbox SET is_aside = false WHERE id = ANY (ARRAY(TABLE free)))
    UPDATE onceward.server SET line = coalesce((SELECT ordering_key FROM onceward.outbox WHERE is_aside ORDER BY 1 DESC LIMIT 1), '')
    RETURNING (SELECT encode(convert_to(key, 'SQL_ASCII'), 'hex') FROM lines WHERE nth = 1000)";

/// Runs `claim`, which calls `onceward.claim`, in the current transaction.
pub(super) async fn bring_back_for<T>(
    client: &Client,
    claim: impl Future<Output = Result<T, Error>>,
) -> Result<T, Error> {
    let answers = client.simple_query(LOCK).await?;
    let cursor = answers.iter().find_map(|answer| match answer {
        SimpleQueryMessage::Row(row) if !row.is_empty() => row.get(0),
        _ => None,
    });
    let Some(cursor) = cursor else {
        return claim.await;
    };

    let next: Option<String> = typed::query_one(client, BRING_BACK, &[&cursor])
        .await?
        .try_get(0)?;

    let claimed = claim.await?;
    typed::execute(
        client,
        "UPDATE onceward.server SET line = coalesce(convert_from(decode($1, 'hex'), getdatabaseencoding()), '')",
        &[&next],
    )
    .await?;
    Ok(claimed)
}
