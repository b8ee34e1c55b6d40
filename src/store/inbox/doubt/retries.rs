//! Messages that wait for a retry although they may have been sent. Such a message ends as SENT or
//! ERROR, never in a status that says "not sent". `src/policy/idempotency.rs` decides when the
//! retry is safe.

use rusqlite::{Connection, OptionalExtension, Params, params};

use crate::model::lifecycle::Status;
use crate::model::reason::ReasonCode;
use crate::policy::idempotency::{Doubt, Moment, NoRetry};
use crate::store::inbox::Turn;

/// The `reason` to store when a message's retries stop.
pub(in crate::store::inbox) fn reason(cause: Option<&str>) -> String {
    let cause = cause.map(|cause| format!(" ({cause})")).unwrap_or_default();
    ReasonCode::InDoubt.with(format_args!(
        "a request had an unknown outcome, and retries have stopped{cause}"
    ))
}

/// The ids of the messages that may be retried although they are in doubt.
pub(crate) fn waiting(inbox: &Connection) -> rusqlite::Result<Vec<i64>> {
    inbox
        .prepare_cached("SELECT message FROM doubt WHERE until_uptime_ms IS NOT NULL")?
        .query_map([], |row| row.get(0))?
        .collect()
}

/// How many of these messages have become ERROR.
pub(crate) fn count_stopped(inbox: &Connection, ids: &[i64]) -> rusqlite::Result<u32> {
    inbox
        .prepare_cached(
            "SELECT count(*) FROM json_each(?1) CROSS JOIN inbox ON inbox.id = value WHERE status = 'ERROR'",
        )?
        .query_row([serde_json::Value::from(ids).to_string()], |row| row.get(0))
}

impl Turn<'_> {
    pub(crate) fn retry_doubt(&self, id: i64) -> rusqlite::Result<Option<Doubt>> {
        self.prepare_cached(
            "SELECT scope, coalesce(until_uptime_ms, 0) AS uptime_ms, until_ms FROM doubt WHERE message = ?1 AND cause = 'RETRY'",
        )?
        .query_row([id], |row| {
            let until = Moment { uptime_ms: row.get("uptime_ms")?, wall_ms: row.get("until_ms")? };
            Ok(Doubt { scope: row.get("scope")?, until })
        })
        .optional()
    }

    /// Records doubt about a message in flight. Keeps the idempotency window of the first unknown
    /// outcome.
    pub(crate) fn add_retry_doubt(&self, id: i64, doubt: Doubt) -> rusqlite::Result<()> {
        self.prepare_cached(
            "INSERT INTO doubt (message, scope, until_uptime_ms, until_ms)
             SELECT id, ?2, ?3, ?4 FROM inbox WHERE id = ?1 AND status = 'SENDING' ON CONFLICT DO NOTHING",
        )?
        .execute([id, doubt.scope, doubt.until.uptime_ms, doubt.until.wall_ms])
        .map(drop)
    }

    pub(in crate::store::inbox) fn remove_retry_doubt(&self, id: i64) -> rusqlite::Result<bool> {
        let removed = self
            .prepare_cached("DELETE FROM doubt WHERE message = ?1 AND cause = 'RETRY'")?
            .execute([id])?;
        Ok(removed == 1)
    }

    /// Gives up retrying a message in doubt, which becomes ERROR.
    pub(crate) fn stop_retries(
        &self,
        id: i64,
        from: Status,
        cause: Option<&str>,
    ) -> rusqlite::Result<()> {
        self.move_on(id, from, Status::Error, Some(&reason(cause)))?;
        self.doubt_if_restored(id)
    }

    /// Stops retrying messages whose idempotency window has ended, even if their destination is
    /// paused or down.
    pub(crate) fn stop_overdue_retries(&self, uptime_ms: i64, limit: u32) -> rusqlite::Result<()> {
        let condition = "until_uptime_ms <= ?1 LIMIT ?2";
        self.stop_retries_where(
            condition,
            params![uptime_ms, limit],
            &NoRetry::WindowOver.to_string(),
        )
    }

    /// At startup: stops retrying messages whose idempotency scope (a hash of the destination's
    /// settings and the boot id) is not in `scopes`. A command that lacks the secrets passes
    /// `None`, which stops only the messages that a migration left without a scope.
    pub(crate) fn stop_retries_outside(&self, scopes: Option<&[i64]>) -> rusqlite::Result<()> {
        let scopes = scopes.map(|scopes| serde_json::Value::from(scopes).to_string());
        let condition =
            "(scope = 0 OR ?1 IS NOT NULL AND scope NOT IN (SELECT value FROM json_each(?1)))";
        self.stop_retries_where(condition, [scopes], &NoRetry::OtherScope.to_string())
    }

    /// Stops a source's retries before reconciling. A shared outbox takes PENDING to mean "not
    /// sent", and may reassign the message.
    pub(crate) fn stop_retries_from(&self, source: &str) -> rusqlite::Result<()> {
        self.stop_retries_where(
            "source = ?1",
            [source],
            "the agent had to reconcile with its shared outbox",
        )
    }

    fn stop_retries_where(
        &self,
        condition: &str,
        values: impl Params,
        cause: &str,
    ) -> rusqlite::Result<()> {
        let waiting: Vec<(i64, Status)> = self
            .prepare_cached(&format!(
                "SELECT id, status FROM doubt CROSS JOIN inbox ON id = message
                  WHERE cause = 'RETRY' AND status IN ('PENDING', 'HELD', 'PARKED') AND {condition}"
            ))?
            .query_map(values, |row| Ok((row.get("id")?, row.get("status")?)))?
            .collect::<rusqlite::Result<_>>()?;

        for (id, status) in waiting {
            self.stop_retries(id, status, Some(cause))?;
        }
        Ok(())
    }
}
