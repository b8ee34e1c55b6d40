//! The script that migrates a shared outbox. `onceward migrate` runs exactly what `--sql` prints.

use super::Server;
use crate::db::DbError;
use crate::db::migrate::POSTGRES;

const PREAMBLE: &str = "\
BEGIN;
SET LOCAL synchronous_commit = on;
SET LOCAL lock_timeout = '5s';
SET LOCAL search_path = pg_catalog, pg_temp;
DO $migration$
DECLARE stored_version integer := 1;
BEGIN
-- One migration at a time. New objects belong to the owner of the outbox, whoever runs this script.
PERFORM pg_advisory_xact_lock('onceward.server'::regclass::oid::bigint);
PERFORM set_config('role', tableowner, true) FROM pg_tables WHERE schemaname = 'onceward' AND tablename = 'outbox';
IF EXISTS (SELECT FROM pg_tables WHERE schemaname = 'onceward' AND tablename = 'schema_version') THEN
  stored_version := (SELECT max(version) FROM onceward.schema_version);
END IF;
";

/// The SQL that leads from `version` to the latest one. It is safe to run twice, and empty if there is nothing to do.
pub(crate) fn script(version: u32) -> String {
    let step = |(next, sql)| {
        format!(
            "\nIF stored_version < {next} THEN\n{sql}UPDATE onceward.schema_version SET version = {next};\nEND IF;\n"
        )
    };
    let steps: String = POSTGRES.after(version).map(step).collect();
    if steps.is_empty() { steps } else { format!("{PREAMBLE}{steps}END $migration$;\nCOMMIT;\n") }
}

/// Makes the outbox refuse agents that are older than this one. Fails while one is registered.
pub(crate) const REFUSE_OLD_AGENTS: &str =
    concat!("SELECT onceward.require_agents('", env!("CARGO_PKG_VERSION"), "');\n");

impl Server {
    /// Applies all pending migrations in one transaction. Returns the previous version.
    pub(crate) fn migrate(&mut self) -> Result<u32, DbError> {
        let version = self.format_version()?;
        self.run(async |client| client.batch_execute(&script(version)).await)?;
        Ok(version)
    }

    /// Runs [`REFUSE_OLD_AGENTS`].
    pub(crate) fn refuse_old_agents(&mut self) -> Result<(), DbError> {
        let sql = format!("{}; {REFUSE_OLD_AGENTS} COMMIT", super::BEGIN);
        self.run(async |client| client.batch_execute(&sql).await)
    }
}
