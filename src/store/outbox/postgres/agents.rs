//! Lists the agents of a shared outbox, and reassigns the messages of an agent that is permanently
//! lost.

use std::time::Duration;

use super::{BEGIN, Server, typed};
use crate::model::reason::ReasonCode;
use crate::store::db::DbError;
use crate::store::outbox::shared::{Reassigned, SILENCE_MIN, SharingAgent};

pub(super) fn last_applied_change(
    server: &mut Server,
    agent: &str,
) -> Result<Option<i64>, DbError> {
    let rows = server.ask("SELECT told FROM onceward.agent WHERE id = $1", &[&agent])?;
    Ok(rows.first().map(|row| row.get("told")))
}

impl Server {
    /// The registered agents, with the number of messages that each owns.
    pub fn agents(&mut self, this: &str) -> Result<Vec<SharingAgent>, DbError> {
        let rows = self.ask(
            "SELECT agent.id, version, (extract(epoch FROM seen_at) * 1000)::bigint AS seen_at_ms,
                    count(row.id) AS holds, min(claimed_at_ms) AS since_ms
               FROM onceward.agent
               LEFT JOIN onceward.outbox AS row ON claimed_by = agent.id AND status IN ('PUBLISHING', 'PUBLISHED', 'ERROR')
              GROUP BY agent.id ORDER BY agent.id",
            &[],
        )?;

        let agent = |row: &tokio_postgres::Row| SharingAgent {
            id: row.get("id"),
            is_this: row.get::<_, &str>("id") == this,
            version: row.get("version"),
            seen_at_ms: row.get("seen_at_ms"),
            holds: row.get("holds"),
            since_ms: row.get("since_ms"),
        };
        Ok(rows.iter().map(agent).collect())
    }

    /// Reassigns a lost agent's messages. Rows that it certainly did not send become unclaimed, and
    /// `to` ingests the rest as ERROR. If the lost agent returns, it sends none of them.
    ///
    /// Refuses while one of its requests could still be in flight. `longest` is the longest request
    /// timeout.
    pub fn reassign(
        &mut self,
        from: &str,
        to: &str,
        last_seen: &str,
        longest: Duration,
    ) -> Result<Reassigned, DbError> {
        let longest_ms = self.timeout.as_millis();
        let has_jobs = self.has_table("pause_confirmation")?;
        self.run(async |client| {
            client.batch_execute(BEGIN).await?;
            client.batch_execute(&format!("SET LOCAL statement_timeout = {longest_ms}")).await?;

            let silent_s = (SILENCE_MIN + longest).as_secs() as i64;
            let seen = typed::query_one(
                client,
                "SELECT extract(epoch FROM clock_timestamp() - seen_at)::bigint FROM onceward.agent WHERE id = $1 FOR UPDATE",
                &[&from],
            )
            .await?;
            let seen_s: Option<i64> = seen.get(0);
            if let Some(seen_s) = seen_s
                && seen_s < silent_s
            {
                client.batch_execute("ROLLBACK").await?;
                return Ok(Reassigned::TooEarly(seen_s, silent_s));
            }

            let reason = ReasonCode::Reassigned.with(format_args!("it may have been sent by the agent {from}, which was last seen at {last_seen}"));
            let forgotten = ReasonCode::MayBeSent.with(format_args!("it may have been sent by the agent {from}, which has not been seen since the database failed over"));

            // If the lost agent has not reconciled with the server that a failover promoted, it may
            // have sent any row that looks unclaimed.
            let held = typed::execute(
                client,
                "UPDATE onceward.outbox SET status = 'PUBLISHING', reason = coalesce(reason, $3), claimed_by = $2,
                                            claimed_at_ms = onceward.now_ms(), is_aside = false
                  WHERE status = 'PENDING' AND EXISTS (SELECT FROM onceward.agent WHERE id = $1 AND seen_at IS NOT NULL
                                                          AND compared IS DISTINCT FROM onceward.server_id())",
                &[&from, &to, &forgotten],
            )
            .await?;

            // Also hold the rows that other agents are ingesting: the failover may have lost a
            // hand-back that gave them to the lost agent.
            let claimed = typed::execute(
                client,
                "UPDATE onceward.outbox SET reason = $2
                  WHERE status = 'PUBLISHING' AND claimed_by <> $1 AND reason IS NULL AND EXISTS (
                    SELECT FROM onceward.agent WHERE id = $1 AND seen_at IS NOT NULL AND compared IS DISTINCT FROM onceward.server_id())",
                &[&from, &forgotten],
            )
            .await?;

            // The lost agent certainly did not send these rows.
            let free = typed::execute(
                client,
                "UPDATE onceward.outbox AS row SET status = 'PENDING', claimed_by = NULL, claimed_at_ms = NULL
                  WHERE claimed_by = $1 AND status = 'PUBLISHING' AND NOT onceward.is_doubtful(row)
                    AND EXISTS (SELECT FROM onceward.agent WHERE id = $1 AND compared = onceward.server_id())",
                &[&from],
            )
            .await?;

            // It may have sent all of its other open rows.
            let doubtful = typed::execute(
                client,
                "UPDATE onceward.outbox SET status = 'PUBLISHING', claimed_by = $2, claimed_at_ms = onceward.now_ms(),
                        reason = concat_ws('; ', $3, substring(reason FROM $4))
                  WHERE claimed_by = $1 AND status IN ('PUBLISHING', 'PUBLISHED', 'ERROR')",
                &[&from, &to, &reason, &kept_holds()],
            )
            .await?;

            typed::execute(
                client,
                "UPDATE onceward.agent SET seen_at = NULL, compared = onceward.server_id() WHERE id = $1",
                &[&from],
            )
            .await?;
            if has_jobs {
                typed::execute(client, super::jobs::PASS_ON, &[&from, &to]).await?;
            }
            client.batch_execute("COMMIT").await?;
            Ok(Reassigned::Done { doubtful, held: held + claimed, free })
        })
    }
}

/// A pattern for the end of a reason, from its first hold that outlasts a reassignment.
fn kept_holds() -> String {
    let holds = ReasonCode::ALL
        .iter()
        .filter(|code| code.is_hold() && !code.implies_doubt());
    let codes = Vec::from_iter(holds.map(|code| code.as_str())).join("|");
    format!("(?:^|; )((?:{codes}): .*)")
}
