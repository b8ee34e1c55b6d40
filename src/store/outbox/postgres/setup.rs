//! How the database's owner has set it up, as far as that can harm an outbox. None of it is drift:
//! the same setup may be harmless, and agents of earlier releases do not expect any of it.

use super::{BEGIN, Server};
use crate::store::db::DbError;
use crate::store::outbox::{SET_REPLICA_IDENTITY, foreign_key_warning};

/// Selects `onceward.server` if a publication of its updates would make them fail.
const LACKS_IDENTITY: &str = "
    FROM pg_class WHERE oid = to_regclass('onceward.server')
     AND (relreplident = 'n' OR relreplident = 'd' AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = pg_class.oid AND indisprimary))";

/// Whether row-level security applies to this role on the opt-outs. Nothing shows whether a policy
/// hides one.
pub(super) const MAY_HIDE_OPT_OUTS: &str =
    "coalesce(pg_catalog.row_security_active(pg_catalog.to_regclass('onceward.suppress')), false)";

/// The error for [`MAY_HIDE_OPT_OUTS`].
pub(super) fn hidden_opt_outs(server: &Server) -> DbError {
    server.error(
        "row-level security applies to the agent on onceward.suppress, and can hide opt-outs, so this source is stopped. \
         Run ALTER TABLE onceward.suppress DISABLE ROW LEVEL SECURITY, or give the agent's role BYPASSRLS"
            .to_owned(),
    )
}

/// Fails unless this role sees every opt-out.
pub(super) fn require_all_opt_outs(server: &mut Server) -> Result<(), DbError> {
    let sql = format!("SELECT WHERE {MAY_HIDE_OPT_OUTS}");
    if server.ask(&sql, &[])?.is_empty() {
        Ok(())
    } else {
        Err(hidden_opt_outs(server))
    }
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

    let secured = "SELECT 'onceward.' || relname FROM pg_class WHERE relnamespace = 'onceward'::regnamespace AND relkind IN ('r', 'p')
                      AND relname <> 'suppress' AND row_security_active(oid) ORDER BY 1";
    for table in names(secured)? {
        warnings.push(format!(
            "row-level security applies to the agent on {table}. A message that it hides is not sent. \
             Make sure that a policy shows the agent's role all rows"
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
