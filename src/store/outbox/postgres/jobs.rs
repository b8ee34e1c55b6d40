//! The agents' jobs of opt-outs. Each is a row of `onceward.pause_confirmation`, the one table of an
//! agent's progress that every release can write, and whose other rows older agents ignore.
//!
//! The row's `agent` is the agent's id, a space and a [`Name`]. Its `revision` is the time of the
//! job's last success.

use serde::{Deserialize, Serialize};
use tokio_postgres::types::Type;

use super::Server;
use super::encoding::Lacking;
use crate::store::db::DbError;
use crate::store::inbox::jobs::Job;
use crate::store::inbox::jobs::shared::{SharedJob, SharedJobs};

#[derive(Serialize, Deserialize)]
struct Name {
    job: String,
    overdue_ms: i64,
}

pub(super) fn publish_jobs(server: &mut Server, this: &str, jobs: &[Job]) -> Result<bool, DbError> {
    if !server.has_table("pause_confirmation")? {
        return Ok(false);
    }

    let name = |job: &Job| Name {
        job: job.name.clone(),
        overdue_ms: job.overdue_ms,
    };
    let names = Vec::from_iter(
        jobs.iter()
            .map(|job| serde_json::json!(name(job)).to_string()),
    );

    let delete = "DELETE FROM onceward.pause_confirmation WHERE starts_with(agent, $1 || ' {')";
    let insert = "INSERT INTO onceward.pause_confirmation
                  SELECT $1 || ' ' || name, coalesce(onceward.now_ms() - age_ms, 0) FROM unnest($2, $3) AS job (name, age_ms)";
    server.transaction(async |client| {
        let lacking = Lacking::among(client, names.iter().map(String::as_str)).await?;
        let names = Vec::from_iter(names.iter().map(|name| lacking.escape_in(name)));
        let ages = Vec::from_iter(jobs.iter().map(age_ms));

        client.execute_typed(delete, &[(&this, Type::TEXT)]).await?;
        client
            .execute_typed(
                insert,
                &[
                    (&this, Type::TEXT),
                    (&names, Type::TEXT_ARRAY),
                    (&ages, Type::INT8_ARRAY),
                ],
            )
            .await?;
        Ok(true)
    })
}

pub(super) fn jobs_of_others(
    server: &mut Server,
    this: &str,
) -> Result<(SharedJobs, i64), DbError> {
    if !server.has_table("pause_confirmation")? {
        return Ok(Default::default());
    }

    let sql = "SELECT substr(agent, length(other.id) + 2) AS name, revision, onceward.now_ms() AS now_ms,
                      (SELECT coalesce(max(id), 0) FROM onceward.suppress) AS last_opt_out
                 FROM onceward.agent AS other JOIN onceward.pause_confirmation ON starts_with(agent, other.id || ' {')
                WHERE other.id <> $1 AND seen_at IS NOT NULL ORDER BY agent";
    let rows = server.query(sql, &[(&this, Type::TEXT)])?;
    let Some(first) = rows.first() else {
        return Ok(Default::default());
    };

    let jobs = rows.iter().filter_map(|row| {
        let name: Name = serde_json::from_str(row.get("name")).ok()?;
        Some(SharedJob {
            name: name.job,
            overdue_ms: name.overdue_ms,
            success_ms: row.get("revision"),
        })
    });
    let jobs = SharedJobs::new(jobs.collect(), first.get("now_ms"));
    Ok((jobs, first.get("last_opt_out")))
}

/// The time since the job's last success. Across a reboot, a wrong clock could shorten it.
fn age_ms(job: &Job) -> Option<i64> {
    (job.last_success_ms().is_some() && job.is_from_this_boot()).then(|| job.age_ms())
}
