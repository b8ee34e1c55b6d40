//! Inserts messages as an application would, for the bridges.

use tokio_postgres::Client;
use tokio_postgres::error::SqlState;

use super::{BEGIN, Server, typed};
use crate::store::db::DbError;

const INSERT: &str = "
    INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload, class, destination, ordering_key, priority, not_before_ms,
                                 expires_at_ms, traceparent)
    SELECT dedup_key, kind, recipient, payload, coalesce(class, 'TRANSACTIONAL'), coalesce(destination, ''), ordering_key,
           coalesce(priority, 5), not_before_ms, expires_at_ms, traceparent
      FROM json_populate_recordset(NULL::onceward.outbox, $1::text::json)
    ON CONFLICT (dedup_key) DO NOTHING";

/// Writes an empty record to the WAL, which needs no table privileges. The lock makes retries time
/// out while an earlier commit still waits for a standby; otherwise each retry would occupy another
/// server connection.
const WRITE_WAL_RECORD: &str = "
    SELECT pg_advisory_xact_lock('onceward.outbox_key'::regclass::oid::bigint);
    SELECT pg_logical_emit_message(true, 'onceward', ''::text)";

/// Commits an insert that skips duplicates, and returns once the existing rows are as durable as
/// the new ones.
///
/// A row is visible without being durable if its writer used asynchronous commit, or if the server
/// restarted while that commit waited for a standby. A later commit flushes and replicates all
/// earlier WAL, but only if its own transaction wrote to the WAL. Assigning a transaction ID is not
/// enough.
pub(super) async fn commit_durably(
    client: &Client,
    rows_inserted: u64,
) -> Result<(), tokio_postgres::Error> {
    if rows_inserted == 0 {
        client.batch_execute(WRITE_WAL_RECORD).await?;
    }
    client.batch_execute("COMMIT").await
}

impl Server {
    /// Identifies the database. A failover does not change it.
    pub fn id(&mut self) -> Result<String, DbError> {
        let sql = "SELECT split_part(onceward.server_id(), '/', 1) || '/' || current_database()";
        Ok(self.ask(sql, &[])?[0].get(0))
    }

    /// Inserts rows, each a JSON object, and returns the reason for each rejected row. All other
    /// rows are durable on return, including duplicates, which are not inserted again.
    pub fn insert(&mut self, rows: &[String]) -> Result<Vec<Option<String>>, DbError> {
        if rows.is_empty() {
            return Ok(Vec::new());
        }

        let drift = self.recent_drift()?;
        if drift.stops_sending() {
            // Without the triggers, ON CONFLICT would silently drop a key conflict.
            return Err(self.error(format!(
                "its schema has drifted: {drift}. Run `onceward migrate` on an agent's host"
            )));
        }

        let json = format!("[{}]", rows.join(","));
        let refused = self.run(async |client| {
            client.batch_execute(BEGIN).await?;
            match typed::execute(client, INSERT, &[&json]).await {
                Ok(inserted) => commit_durably(client, inserted).await.map(|()| None),
                Err(error) => {
                    let reason = refusal(&error).ok_or(error)?;
                    client.batch_execute("ROLLBACK").await?;
                    Ok(Some(reason))
                }
            }
        })?;
        if refused.is_none() || rows.len() == 1 {
            return Ok(vec![refused; rows.len()]);
        }

        // The server does not say which row it refused, so bisect.
        let (first, rest) = rows.split_at(rows.len() / 2);
        Ok([self.insert(first)?, self.insert(rest)?].concat())
    }
}

/// The reason, if the error permanently rejects a row. Quotes only our trigger's messages, because
/// PostgreSQL's may contain row data.
fn refusal(error: &tokio_postgres::Error) -> Option<String> {
    let error = error.as_db_error()?;
    match error.code() {
        &SqlState::CHECK_VIOLATION => {
            Some(error.message().trim_start_matches("onceward: ").to_owned())
        }
        // This error is not the row's fault, because our trigger already limits the size of indexed
        // values. PostgreSQL also returns this code when it refuses all writes to prevent a
        // transaction ID wraparound.
        &SqlState::PROGRAM_LIMIT_EXCEEDED => None,
        // A value does not fit its column, or is nested too deeply.
        code if code.code().starts_with("22") || code.code().starts_with("54") => Some(format!(
            "PostgreSQL cannot store the message (SQLSTATE {})",
            code.code()
        )),
        _ => None,
    }
}
