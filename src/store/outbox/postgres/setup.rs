//! How the database's owner has set it up, as far as that can harm an outbox. None of it is drift:
//! the same setup may be harmless, and agents of earlier releases do not expect any of it.

use super::{BEGIN, Server};
use crate::store::db::DbError;
use crate::store::outbox::{SET_REPLICA_IDENTITY, foreign_key_warning};

/// Selects `onceward.server` if a publication of its updates would make them fail.
const LACKS_IDENTITY: &str = "
    FROM pg_class WHERE oid = to_regclass('onceward.server')
     AND (relreplident = 'n' OR relreplident = 'd' AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = pg_class.oid AND indisprimary))";

/// The tables on which row-level security applies to this role, or to an owner of our view or of our
/// functions, which run as their owners. NULL if there is none. Nothing shows whether a policy hides a
/// row. They are listed, because a search of `pg_class` would slow every round.
pub(super) const SECURED_TABLES: &str = "
    SELECT pg_catalog.string_agg(name, ', ') FROM pg_catalog.unnest(ARRAY[
      'onceward.agent', 'onceward.outbox', 'onceward.outbox_key', 'onceward.outbox_request', 'onceward.pause',
      'onceward.pause_confirmation', 'onceward.report', 'onceward.schema_version', 'onceward.server', 'onceward.suppress']) AS name
     WHERE pg_catalog.row_security_active(pg_catalog.to_regclass(name))
        OR (SELECT CASE WHEN secured.relrowsecurity THEN EXISTS (
                     SELECT FROM pg_catalog.pg_roles AS owner
                      WHERE owner.oid IN (SELECT relowner FROM pg_catalog.pg_class WHERE oid = pg_catalog.to_regclass('onceward.waiting')
                                          UNION ALL SELECT proowner FROM pg_catalog.pg_proc WHERE pronamespace = secured.relnamespace AND prosecdef)
                        AND NOT (rolsuper OR rolbypassrls)
                        AND (secured.relforcerowsecurity OR NOT pg_catalog.pg_has_role(owner.oid, secured.relowner, 'USAGE'))) END
              FROM pg_catalog.pg_class AS secured WHERE secured.oid = pg_catalog.to_regclass(name))";

/// Fails if [`SECURED_TABLES`] has found any.
pub(super) fn refuse_secured(server: &Server, tables: Option<String>) -> Result<(), DbError> {
    let Some(tables) = tables else {
        return Ok(());
    };
    Err(server.error(format!(
        "row-level security can hide messages, cancellations or opt-outs from the agent, so this source is stopped. \
         Run ALTER TABLE ... DISABLE ROW LEVEL SECURITY on {tables}. Or give BYPASSRLS to the agent's role and, with FORCE \
         or if a table has another owner, to the owner of the schema's view and functions"
    )))
}

/// Fails unless this role sees every row.
pub(super) fn require_all_rows(server: &mut Server) -> Result<(), DbError> {
    let tables = server.ask(SECURED_TABLES, &[])?.remove(0).get(0);
    refuse_secured(server, tables)
}

pub(super) fn setup_warnings(server: &mut Server) -> Result<Vec<String>, DbError> {
    let mut names = |sql: &str| -> Result<Vec<String>, DbError> {
        Ok(server.ask(sql, &[])?.iter().map(|row| row.get(0)).collect())
    };
    let mut warnings = Vec::new();

    for encoding in
        names("SELECT getdatabaseencoding()::text WHERE getdatabaseencoding() <> 'UTF8'")?
    {
        warnings.push(format!(
            "the database's encoding is {encoding}, so some texts cannot be stored or read as they are. Use a UTF8 database"
        ));
    }

    let published = format!(
        "SELECT pubname::text FROM pg_publication_tables JOIN pg_publication USING (pubname)
          WHERE pubupdate AND (schemaname, tablename) = ('onceward', 'server') AND EXISTS (SELECT {LACKS_IDENTITY}) LIMIT 1"
    );
    for publication in names(&published)? {
        warnings.push(format!(
            "the publication {publication} includes onceward.server, which has no replica identity, so agents cannot send after their next start. \
             Run `onceward migrate`"
        ));
    }

    let referring = "SELECT DISTINCT conrelid::regclass::text FROM pg_constraint
                      WHERE contype = 'f' AND confrelid = 'onceward.outbox'::regclass AND confdeltype <> 'n' AND conparentid = 0 ORDER BY 1";
    warnings.extend(
        names(referring)?
            .iter()
            .map(|table| foreign_key_warning(table)),
    );
    Ok(warnings)
}

pub(super) fn lacks_replica_identity(server: &mut Server) -> Result<bool, DbError> {
    Ok(!server
        .ask(&format!("SELECT {LACKS_IDENTITY}"), &[])?
        .is_empty())
}

pub(super) fn set_replica_identity(server: &mut Server) -> Result<(), DbError> {
    let sql = format!("{BEGIN}; SET LOCAL lock_timeout = '5s'; {SET_REPLICA_IDENTITY} COMMIT");
    server.run(async |client| client.batch_execute(&sql).await)
}
