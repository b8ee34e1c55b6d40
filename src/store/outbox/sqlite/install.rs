//! Creates the outbox tables in an application's file, for `source add`.

use std::path::Path;

use onceward_client::TableName;
use rusqlite::Result;

use super::drift::Detector;
use super::owner::BIND;
use super::{OutboxFile, migrate, shape};
use crate::store::db::migrate::OUTBOX;
use crate::store::db::{self, DbError, Use};
use crate::store::outbox::drift::Drift;
use crate::store::outbox::follow;

/// The state of a file after [`install_as`].
pub(crate) struct Installed {
    /// The agent that the file belongs to. `None` if the file has lost that record.
    pub(crate) owner: Option<String>,
    /// Whether the file had no owner before.
    pub(crate) is_new: bool,
    pub(crate) table: TableName,
    pub(crate) drift: Drift,
}

/// Creates the tables if needed, and makes `agent` the owner of a new outbox. If `table` is `None`,
/// an existing outbox keeps its name and a new one is called `outbox`.
pub(crate) fn install_as(
    path: &Path,
    source: &str,
    agent: &str,
    table: Option<TableName>,
) -> Result<Installed, DbError> {
    let failed = |error| DbError::new(path, error);
    let refused = |why: String| Err(DbError::unusable(path, why));

    let connection = db::open(path, Use::Application)?;
    let found = TableName::find(&connection).map_err(failed)?;
    let table = table.or(found.clone()).unwrap_or_default();
    if let Some(found) = found
        && found != table
    {
        return refused(format!(
            "already has an outbox in the table {found}, and can have only one. Omit --table"
        ));
    }

    let file = OutboxFile::new(connection, table);
    if file.has_columns(follow::TABLE, &["id"]).map_err(failed)?
        && !has_outbox(&file).map_err(failed)?
    {
        return refused(format!(
            "has the table {}. Add --follow to send from it",
            follow::TABLE
        ));
    }

    let tx = file.write_transaction().map_err(failed)?;
    let installed = create_and_bind(&tx, source, agent).map_err(failed)?;
    if installed.owner.is_some()
        && let Some(known) = tx.meta("name").map_err(failed)?
        && known != source
    {
        return refused(format!(
            "was previously added as the source {known:?}. Use that name again, because keys are deduplicated per source"
        ));
    }

    tx.commit().map_err(failed)?;
    Ok(installed)
}

fn create_and_bind(file: &OutboxFile, source: &str, agent: &str) -> Result<Installed> {
    if !has_outbox(file)? {
        check_names_are_free(file)?;
        file.connection().execute_batch(&file.table().schema())?;
    }
    file.version()?;

    let has_meta = file.has_meta_table()?;
    let mut owner = if has_meta {
        file.meta("served_by")?
    } else {
        None
    };

    // Claimed rows show that the file had an owner, which may have been another agent.
    let is_new = has_meta && owner.is_none() && migrate::claimed_keys(file)?.is_empty();
    if is_new {
        file.execute(BIND, [source, agent])?;
        owner = Some(agent.to_owned());
    }

    let drift = Detector::default().inspect(file)?;
    if is_new && drift.is_empty() {
        // Record the format version, which tables created from a schema dump lack.
        file.execute(
            "INSERT OR IGNORE INTO outbox_meta (key, value) VALUES ('schema', ?1)",
            [drift.version],
        )?;
    }

    Ok(Installed {
        owner,
        is_new,
        table: file.table().clone(),
        drift,
    })
}

/// Whether the file has our tables, or what a schema tool has left of them, rather than an
/// application's tables of the same name.
pub(super) fn has_outbox(file: &OutboxFile) -> Result<bool> {
    let message_columns = ["dedup_key", "kind", "recipient", "payload", "not_before_ms"];
    let request_columns = ["dedup_key", "action", "not_before_ms"];

    Ok(TableName::find(file.connection())?.is_some()
        || file.has_columns("outbox", &message_columns)?
        || file.has_columns("outbox_request", &request_columns)?)
}

/// Fails if the application already uses the name of one of our tables, indexes or triggers.
pub(super) fn check_names_are_free(file: &OutboxFile) -> Result<()> {
    let mut is_used = file.prepare("SELECT 1 FROM sqlite_schema WHERE lower(name) = ?1")?;
    let reference = shape::reference(file.table(), OUTBOX.migrations.latest())?;

    for needed in shape::definitions(&reference)? {
        let name = needed.object.name;
        if is_used.exists([&name])? {
            return Err(db::other(format!(
                "the name {name} is already in use. Choose another name for the outbox with `onceward source add --table NAME`"
            )));
        }
    }
    Ok(())
}
