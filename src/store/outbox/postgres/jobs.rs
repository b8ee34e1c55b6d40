//! The agents' jobs of opt-outs. Each is a row of `onceward.pause_confirmation`, the one table of an
//! agent's progress that every release can write, and whose other rows older agents ignore.
//!
//! The row's `agent` is the agent's id, a space and a [`Name`]. An agent of 0.18.0 reads that too, and
//! then sends nothing in the job's scope. That release reads only the rows of registered agents, so
//! `source reassign` passes a lost agent's rows on to another. A space after the opening brace marks those.

use serde::{Deserialize, Serialize};

use super::encoding::Lacking;
use super::{Server, typed};
use crate::policy::consent::OptOut;
use crate::store::db::DbError;
use crate::store::inbox::jobs::shared::SharedJob;

#[derive(Serialize, Deserialize)]
struct Name {
    job: String,
    /// Unused, but 0.18.0 would ignore a row without it.
    overdue_ms: i64,
    #[serde(default)]
    unshared: Vec<OptOut>,
    #[serde(default)]
    has_refusals: bool,
}

/// Passes the rows of the agent `$1` on to the agent `$2`.
pub(super) const PASS_ON: &str = "
    WITH lost AS (DELETE FROM onceward.pause_confirmation WHERE starts_with(agent, $1 || ' {') RETURNING agent)
    INSERT INTO onceward.pause_confirmation SELECT $2 || ' { ' || ltrim(substr(agent, length($1) + 3)), 0 FROM lost
    ON CONFLICT DO NOTHING";

/// An agent before 0.18.0 would send to those who refuse. Without its `run`, one that is running must
/// register again, which the outbox then refuses.
const REFUSE_OLD_AGENTS: &str = "
    UPDATE onceward.schema_version SET oldest_agent = '0.18.0' WHERE onceward.release_order(oldest_agent) < '{0,18,0}';
    UPDATE onceward.agent SET run = NULL WHERE run IS NOT NULL AND onceward.release_order(version) < '{0,18,0}'";

const DELETE: &str = "DELETE FROM onceward.pause_confirmation WHERE agent = ANY ($1)";

pub(super) fn publish_jobs(
    server: &mut Server,
    this: &str,
    jobs: &[SharedJob],
) -> Result<bool, DbError> {
    if !server.has_table("pause_confirmation")? {
        let others = "SELECT FROM onceward.agent WHERE id <> $1 AND seen_at IS NOT NULL";
        if jobs.is_empty() || server.ask(others, &[&this])?.is_empty() {
            return Ok(false);
        }
        return Err(server.error(
            "it is too old to tell the other agents of a job of opt-outs, so they send to customers who refuse. Run `onceward migrate`",
        ));
    }

    let names = Vec::from_iter(jobs.iter().map(|job| {
        let name = Name {
            job: job.name.clone(),
            overdue_ms: 0,
            unshared: job.scopes_or_default(),
            has_refusals: job.has_refusals,
        };
        serde_json::json!(name).to_string()
    }));

    // A job that has run here takes the place of a lost agent's, unless its scope is narrower.
    let mut replaced = Vec::new();
    for (key, lost) in rows(server, this)? {
        let own = jobs.iter().find(|job| job.has_run && job.name == lost.name);
        let is_covered = |scope| own.is_some_and(|job| job.scopes[0].includes(scope));
        if lost.scopes_or_default().iter().all(is_covered) && key.starts_with(&format!("{this} {{"))
        {
            replaced.push(key);
        }
    }

    let delete_own =
        r#"DELETE FROM onceward.pause_confirmation WHERE starts_with(agent, $1 || ' {"')"#;
    let insert = "INSERT INTO onceward.pause_confirmation SELECT $1 || ' ' || name, 0 FROM unnest($2) AS name";
    server.transaction(async |client| {
        if !jobs.is_empty() {
            client.batch_execute(REFUSE_OLD_AGENTS).await?;
        }
        let lacking = Lacking::among(client, names.iter().map(String::as_str)).await?;
        let names = Vec::from_iter(names.iter().map(|name| lacking.escape_in(name)));

        typed::execute(client, DELETE, &[&replaced]).await?;
        typed::execute(client, delete_own, &[&this]).await?;
        typed::execute(client, insert, &[&this, &names]).await?;
        Ok(true)
    })
}

pub(super) fn jobs_of_others(server: &mut Server, this: &str) -> Result<Vec<SharedJob>, DbError> {
    Ok(rows(server, this)?
        .into_iter()
        .map(|(_, job)| job)
        .collect())
}

pub(super) fn retire_job(server: &mut Server, this: &str, name: &str) -> Result<(), DbError> {
    let retired = rows(server, this)?
        .into_iter()
        .filter(|(_, job)| job.name == name);
    let keys = Vec::from_iter(retired.map(|(key, _)| key));
    server.commit(DELETE, &[&keys]).map(drop)
}

/// The jobs of the other agents, living or lost, each with the key of its row.
///
/// A row without `has_refusals` is from before 0.19.0. If its agent is unregistered, the refusals are
/// ordinary opt-outs, or the agent that has reassigned it has a row of its own for them.
fn rows(server: &mut Server, this: &str) -> Result<Vec<(String, SharedJob)>, DbError> {
    if !server.has_table("pause_confirmation")? {
        return Ok(Vec::new());
    }

    let sql = r#"SELECT agent FROM onceward.pause_confirmation
                  WHERE NOT starts_with(agent, $1 || ' {"') AND (strpos(agent, '"has_refusals":') > 0 OR EXISTS (
                          SELECT FROM onceward.agent AS other WHERE seen_at IS NOT NULL AND starts_with(agent, other.id || ' {')))
                  ORDER BY agent"#;
    let read = |key: String| {
        let name: Name = serde_json::from_str(&key[key.rfind(" {")?..]).ok()?;
        let job = SharedJob {
            name: name.job,
            scopes: name.unshared,
            has_refusals: name.has_refusals,
            ..SharedJob::default()
        };
        Some((key, job))
    };
    let rows = server.query(sql, &[&this])?;
    Ok(rows
        .iter()
        .filter_map(|row| read(row.get("agent")))
        .collect())
}
