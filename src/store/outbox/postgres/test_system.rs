//! Keeps a test system out of production's outbox. Its agent would claim real messages and skip them,
//! and its commands would queue tests for customers, or lift their opt-outs.
//!
//! A test system registers with a mark after its version. Any agent without the mark counts as
//! production, even if it is stopped or of a release before 0.16.0, until `source reassign` removes
//! it.

use super::{PostgresOutbox, Server};
use crate::base::text::shell;
use crate::store::db::DbError;

const MARK: &str = "+test";

/// Fails while an agent in production is registered. `this` is a test system.
pub(super) fn refuse_production(server: &mut Server, this: &str) -> Result<(), DbError> {
    // `migrate` must be able to create or repair that table.
    let has_agents = "SELECT count(*) = 3 FROM pg_attribute
                       WHERE attrelid = to_regclass('onceward.agent') AND attname IN ('id', 'seen_at', 'version')";
    if !server.ask(has_agents, &[])?[0].get::<_, bool>(0) {
        return Ok(());
    }
    match agent_in_production(server, this)? {
        Some(other) => Err(refusal(server, &other)),
        None => Ok(()),
    }
}

fn agent_in_production(server: &mut Server, this: &str) -> Result<Option<String>, DbError> {
    // An empty version is a placeholder after a failover, during which nobody claims.
    let found = server.ask(
        "SELECT id FROM onceward.agent WHERE id <> $1 AND seen_at IS NOT NULL AND version <> '' AND strpos(version, $2) = 0
          ORDER BY seen_at DESC LIMIT 1",
        &[&this, &MARK],
    )?;
    Ok(found.first().map(|row| row.get("id")))
}

fn refusal(server: &Server, other: &str) -> DbError {
    let name = &server.settings.name;
    server.error(format!(
        "this is a test system, and the outbox has the agent {other}, which may be in production, so this source is stopped. \
         Give the test system its own database. If it has one, upgrade that agent and set its environment, or remove it with \
         `onceward source reassign {name} --from {}`",
        shell::quoted(other)
    ))
}

impl PostgresOutbox {
    /// The version with which this agent registers.
    pub(super) fn version(&self) -> String {
        let mark = if self.is_production { "" } else { MARK };
        format!("{}{mark}", env!("CARGO_PKG_VERSION"))
    }

    /// Fails on a test system, while an agent in production is registered.
    pub(super) fn refuse_production(&mut self) -> Result<(), DbError> {
        if self.is_production {
            return Ok(());
        }
        let Some(other) = agent_in_production(&mut self.server, &self.agent)? else {
            return Ok(());
        };

        self.mark_registration()?;
        Err(refusal(&self.server, &other))
    }

    /// Marks an earlier registration of this agent. Otherwise two test systems that were upgraded
    /// together would wait for each other.
    fn mark_registration(&mut self) -> Result<(), DbError> {
        let (agent, version) = (&self.agent, self.version());
        let sql = "UPDATE onceward.agent SET version = $2 WHERE id = $1 AND version <> $2";
        self.server.commit(sql, &[agent, &version]).map(drop)
    }
}
