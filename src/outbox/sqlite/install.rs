//! Creates the outbox tables in an application's file, for `source add`.

use std::path::Path;

use onceward_client::TableName;
use rusqlite::{Connection, TransactionBehavior};

use super::{BIND, OutboxFile, meta};
use crate::db::{self, DbError, Use};

pub(crate) struct Installed {
    /// The agent that the file belongs to.
    pub(crate) owner: String,
    pub(crate) table: TableName,
}

/// Makes the outbox tables in an application's file, and changes nothing else in it. Tells which agent the file belongs to: a
/// new one belongs to this.
pub fn install(path: &Path, name: &str, agent: &str) -> Result<String, DbError> {
    install_as(path, name, agent, None).map(|installed| installed.owner)
}

/// Like [`install`]. Without `table`, an existing outbox keeps its name and a new one is called `outbox`.
pub(crate) fn install_as(
    path: &Path,
    source: &str,
    agent: &str,
    table: Option<TableName>,
) -> Result<Installed, DbError> {
    let failed = |error| DbError::new(path, error);
    let refused = |why: String| Err(DbError::unusable(path, why));
    let connection = db::open(path, Use::Application)?;
    let table = table.or(TableName::find(&connection).map_err(failed)?).unwrap_or_default();
    let file = OutboxFile::new(connection, table.clone());
    let tx = file.transaction_with_behavior(TransactionBehavior::Immediate).map_err(failed)?;
    match TableName::find(tx.connection()).map_err(failed)? {
        Some(found) if found == table => {}
        Some(found) => {
            return refused(format!(
                "already has an outbox in the table {found}, and can have only one. Omit --table"
            ));
        }
        None => match name_in_use(&tx).map_err(failed)? {
            Some(used) => {
                return refused(format!(
                    "the name {used} is already in use. Choose another name for the outbox with --table NAME"
                ));
            }
            None => tx.connection().execute_batch(&table.schema()).map_err(failed)?,
        },
    }
    tx.version().map_err(failed)?;
    let owner = meta(&tx, "served_by").map_err(failed)?;
    if owner.is_none() {
        tx.execute(BIND, [source, agent]).map_err(failed)?;
    }
    if let Some(known) = meta(&tx, "name").map_err(failed)?.filter(|known| known != source) {
        return refused(format!(
            "was previously added as the source {known:?}. Use that name again, because keys are deduplicated per source"
        ));
    }
    tx.commit().map_err(failed)?;
    Ok(Installed { owner: owner.unwrap_or_else(|| agent.to_owned()), table })
}

/// The first name that the outbox needs and that the application uses.
fn name_in_use(file: &OutboxFile) -> rusqlite::Result<Option<String>> {
    let names = |connection: &Connection| -> rusqlite::Result<Vec<String>> {
        connection
            .prepare("SELECT lower(name) FROM sqlite_schema")?
            .query_map([], |row| row.get(0))?
            .collect()
    };
    let fresh = Connection::open_in_memory()?;
    fresh.execute_batch(&file.table().schema())?;
    let used = names(file.connection())?;
    Ok(names(&fresh)?.into_iter().find(|name| used.contains(name)))
}
