//! The agents' jobs of opt-outs. Each is a row of `onceward.pause_confirmation`, the one table of an
//! agent's progress that every release can write, and whose other rows older agents ignore.
//!
//! The row's `agent` is the agent's id, a space and a [`Name`]. Its `revision` is the time of the
//! job's last success. That is 0 while it has unshared refusals, so that an agent before 0.18.0 waits too.

use serde::{Deserialize, Serialize};
use tokio_postgres::Row;
use tokio_postgres::types::Type;

use super::Server;
use super::encoding::Lacking;
use crate::policy::consent::OptOut;
use crate::store::db::DbError;
use crate::store::inbox::jobs::Job;
use crate::store::inbox::jobs::shared::{Peer, Peers, SharedJob};

#[derive(Serialize, Deserialize)]
struct Name {
    job: String,
    overdue_ms: i64,
    /// As in [`SharedJob`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    unshared: Vec<OptOut>,
}

pub(super) fn publish_jobs(
    server: &mut Server,
    this: &str,
    jobs: &[Job],
    unshared: &[OptOut],
) -> Result<bool, DbError> {
    if !server.has_table("pause_confirmation")? {
        return Ok(false);
    }

    let mut names = Vec::new();
    let mut ages = Vec::new();
    for job in jobs {
        let own = unshared
            .iter()
            .filter(|scope| scope.job.as_ref() == Some(&job.name));
        let name = Name {
            job: job.name.clone(),
            overdue_ms: job.overdue_ms,
            unshared: own.cloned().collect(),
        };
        ages.push(age_ms(job).filter(|_| name.unshared.is_empty()));
        names.push(serde_json::json!(name).to_string());
    }

    let delete = "DELETE FROM onceward.pause_confirmation WHERE starts_with(agent, $1 || ' {')";
    let insert = "INSERT INTO onceward.pause_confirmation
                  SELECT $1 || ' ' || name, coalesce(onceward.now_ms() - age_ms, 0) FROM unnest($2, $3) AS job (name, age_ms)";
    server.transaction(async |client| {
        let lacking = Lacking::among(client, names.iter().map(String::as_str)).await?;
        let names = Vec::from_iter(names.iter().map(|name| lacking.escape_in(name)));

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

pub(super) fn peers(server: &mut Server, this: &str) -> Result<Option<Peers>, DbError> {
    if !server.has_table("pause_confirmation")? {
        return Ok(None);
    }

    let sql = "SELECT other.id, (extract(epoch FROM seen_at) * 1000)::bigint AS seen_ms,
                      substr(agent, length(other.id) + 2) AS name, revision, onceward.now_ms() AS now_ms,
                      (SELECT coalesce(max(id), 0) FROM onceward.suppress) AS last_opt_out
                 FROM onceward.agent AS other LEFT JOIN onceward.pause_confirmation ON starts_with(agent, other.id || ' {')
                WHERE other.id <> $1 AND seen_at IS NOT NULL ORDER BY other.id, agent";
    let rows = server.query(sql, &[(&this, Type::TEXT)])?;

    let job = |row: &Row, agent: &str| {
        let name: Name = serde_json::from_str(row.get::<_, Option<&str>>("name")?).ok()?;
        Some(SharedJob {
            name: name.job,
            overdue_ms: name.overdue_ms,
            success_ms: row.get("revision"),
            unshared: name.unshared,
            agent: agent.to_owned(),
        })
    };

    let mut peers = Peers::default();
    for rows in rows.chunk_by(|a, b| a.get::<_, &str>("id") == b.get::<_, &str>("id")) {
        let id: &str = rows[0].get("id");
        let id = id.rsplit_once(':').map_or(id, |(agent, _)| agent);
        peers.now_ms = rows[0].get("now_ms");
        peers.last_opt_out = rows[0].get("last_opt_out");
        peers.all.push(Peer {
            id: id.to_owned(),
            seen_ms: rows[0].get("seen_ms"),
            jobs: rows.iter().filter_map(|row| job(row, id)).collect(),
        });
    }
    Ok(Some(peers))
}

/// The time since the job's last success. Across a reboot, a wrong clock could shorten it.
fn age_ms(job: &Job) -> Option<i64> {
    (job.last_success_ms().is_some() && job.is_from_this_boot()).then(|| job.age_ms())
}
