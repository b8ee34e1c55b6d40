//! Lets a query read an inbox from before format 18, because read-only commands do not migrate.
//!
//! Such a query must write the table `fact` as `FROM fact`, and the columns `role` and `parent`
//! with the table name `inbox` or `copy`. They are replaced by the expressions from which the
//! migration fills them.

use rusqlite::{CachedStatement, Connection, Result};

use crate::store::db::migrate::{DECLARED_STATE, INBOX};

/// Prepares a query, and adapts it only if that fails, so the current format costs nothing extra.
pub(super) fn prepare<'a>(inbox: &'a Connection, sql: &str) -> Result<CachedStatement<'a>> {
    inbox
        .prepare_cached(sql)
        .or_else(|_| inbox.prepare_cached(&adapt(inbox, sql)?))
}

/// Rewrites a query for the inbox's format.
pub(super) fn adapt(inbox: &Connection, sql: &str) -> Result<String> {
    if INBOX.version(inbox)? >= 18 {
        return Ok(sql.to_owned());
    }

    let mut sql = sql.replace("FROM fact", &format!("FROM ({}) AS fact", marked("facts")));
    for table in ["inbox", "copy"] {
        for column in ["role", "parent"] {
            let expression = marked(column).replace("inbox.", &format!("{table}."));
            sql = sql.replace(&format!("{table}.{column}"), &format!("({expression})"));
        }
    }
    Ok(sql)
}

/// The lines of the migration between `-- begin NAME` and `-- end`.
fn marked(name: &str) -> &'static str {
    let (_, rest) = DECLARED_STATE
        .split_once(&format!("-- begin {name}\n"))
        .expect("the migration has this mark");
    rest.split_once("-- end").map_or(rest, |(lines, _)| lines)
}
