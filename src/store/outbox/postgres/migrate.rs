//! The script that migrates a shared outbox. `onceward migrate` runs exactly what `--sql` prints.

use super::{Server, repair};
use crate::store::db::DbError;
use crate::store::db::migrate::POSTGRES;
use crate::store::outbox::drift::Drift;

const PREAMBLE: &str = "\
BEGIN ISOLATION LEVEL READ COMMITTED;
SET LOCAL synchronous_commit = on;
SET LOCAL lock_timeout = '5s';
SET LOCAL search_path = pg_catalog, pg_temp;
DO $migration$
DECLARE stored_version integer := 1;
BEGIN
-- One migration at a time. New objects belong to the owner of the outbox, whoever runs this script.
PERFORM pg_advisory_xact_lock('onceward'::regnamespace::oid::bigint);
PERFORM set_config('role', pg_get_userbyid(coalesce((SELECT relowner FROM pg_class WHERE oid = to_regclass('onceward.outbox')), nspowner)), true)
   FROM pg_namespace WHERE nspname = 'onceward';
";

const READ_VERSION: &str = "\
IF EXISTS (SELECT FROM pg_tables WHERE schemaname = 'onceward' AND tablename = 'schema_version') THEN
  stored_version := (SELECT max(version) FROM onceward.schema_version);
END IF;
";

/// The SQL that repairs any drift and leads to the latest version. It is safe to run twice, and
/// empty if there is nothing to do.
pub(crate) fn script(drift: &Drift) -> String {
    let step = |(next, sql)| {
        format!(
            "\nIF stored_version < {next} THEN\n{sql}UPDATE onceward.schema_version SET version = {next};\nEND IF;\n"
        )
    };
    let steps: String = POSTGRES.after(drift.version).map(step).collect();
    let repair = repair::statements(drift);
    if steps.is_empty() && repair.is_empty() {
        return String::new();
    }

    format!("{PREAMBLE}{repair}{READ_VERSION}{steps}END $migration$;\nCOMMIT;\n")
}

/// Makes the outbox refuse agents of an earlier release than this one. Fails while such an agent is
/// registered.
pub(crate) const REFUSE_OLD_AGENTS: &str = concat!(
    "SELECT onceward.require_agents('",
    env!("CARGO_PKG_VERSION"),
    "');\n"
);

impl Server {
    pub(super) fn has_table(&mut self, name: &'static str) -> Result<bool, DbError> {
        let sql = format!("SELECT pg_catalog.to_regclass('onceward.{name}') IS NOT NULL");
        self.run(async |client| client.query_typed_one(&sql, &[]).await?.try_get(0))
    }

    pub(crate) fn migrate(&mut self, drift: &Drift) -> Result<(), DbError> {
        self.run(async |client| client.batch_execute(&script(drift)).await)?;

        let left = self.drift()?;
        if !left.is_empty() {
            return Err(self.error(format!(
                "its schema still differs: {left}. Compare it with `onceward schema --postgres`"
            )));
        }
        Ok(())
    }

    pub(crate) fn refuse_old_agents(&mut self) -> Result<(), DbError> {
        let sql = format!("{}; {REFUSE_OLD_AGENTS} COMMIT", super::BEGIN);
        self.run(async |client| client.batch_execute(&sql).await)
    }
}
