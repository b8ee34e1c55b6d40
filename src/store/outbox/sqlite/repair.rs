//! Writes the SQL that turns a drifted SQLite outbox into the current schema.
//!
//! SQLite cannot alter a column or a constraint, so a table that needs such a change is copied,
//! dropped and created again. It is never renamed, because SQLite would point the application's
//! views and foreign keys at the new name. The application's own columns, indexes and triggers are
//! kept.
//!
//! The script has four parts:
//!
//! 1. Drop all of our triggers and indexes.
//! 2. Create each missing table, and rebuild each one whose columns or UNIQUE constraints differ.
//! 3. Correct the rows that were inserted while the defaults were wrong.
//! 4. Create our triggers and indexes, and those of the application that step 2 has dropped.

use rusqlite::Result;

use super::shape::{self, Column, Definition};
use super::{MESSAGE, OutboxFile};
use crate::store::db::migrate::OUTBOX;
use crate::store::db::sql_text::{self, quote_identifier};
use crate::store::outbox::drift::{Drift, Kind, Object, Shape};

/// The name of the table that stores another table's rows while that table is rebuilt.
const COPY: &str = "onceward_repair";

/// The repair script, without the rows of `outbox_meta` and without a transaction.
pub(super) fn statements(file: &OutboxFile) -> Result<String> {
    let latest = OUTBOX.migrations.latest();
    let fresh = shape::reference(file.table(), latest)?;
    let drift = Drift::between(latest, &shape::of(&fresh)?, &shape::of(file)?);
    let ours = objects_of_all_versions(file)?;

    // Earlier formats have an untyped column in the meta table. It compares equal to BLOB, so
    // `drift` does not list it.
    let meta = file.table().rename("outbox_meta");
    let is_meta_untyped = shape::columns(file, &meta)?
        .iter()
        .any(|column| column.declared_type.is_empty());
    let needs_rebuild = |table: &str| {
        (is_meta_untyped && table == meta)
            || drift
                .objects()
                .any(|one| one.table == table && matches!(one.kind, Kind::Column | Kind::Unique))
    };

    let is_table = |one: &Definition| one.object.kind == Kind::Table;
    let (tables, attached): (Vec<_>, Vec<_>) =
        shape::definitions(&fresh)?.into_iter().partition(is_table);
    let (old_tables, old_attached): (Vec<_>, Vec<_>) =
        shape::definitions(file)?.into_iter().partition(is_table);

    // Recreate all of our triggers, because the order in which they run depends on the order of
    // their creation.
    let mut script: Vec<String> = ours.keys().filter_map(drop_statement).collect();

    // Rebuild the outbox table last, because that moves its duplicate rows to the conflict table,
    // which must be ready by then.
    for table in tables.iter().rev() {
        if !needs_rebuild(&table.object.name) {
            continue;
        }
        match old_tables.iter().find(|old| old.object == table.object) {
            Some(old) => {
                let columns = shape::columns(&fresh, &table.object.name)?;
                script.extend(rebuild(file, old, table, &columns)?);
            }
            None => script.push(table.sql.clone()),
        }
    }

    if drift.stops_sending() {
        script.extend(restore_defaults(file, &fresh)?);
    }

    let theirs = old_attached
        .into_iter()
        .filter(|old| needs_rebuild(&old.object.table) && !ours.contains_key(&old.object));
    for Definition { sql, .. } in attached.into_iter().chain(theirs) {
        // Strip any trailing comment, because it would swallow the semicolon.
        script.push(sql_text::source(&sql, &sql_text::tokens(&sql)).to_owned());
    }

    Ok(script.join(";\n") + ";\n")
}

/// Every object that some format version has. All others belong to the application.
fn objects_of_all_versions(file: &OutboxFile) -> Result<Shape> {
    let mut ours = Shape::new();
    for version in 1..=OUTBOX.migrations.latest() {
        ours.extend(shape::of(&shape::reference(file.table(), version)?)?);
    }
    Ok(ours)
}

fn drop_statement(object: &Object) -> Option<String> {
    match object.kind {
        Kind::Trigger => Some(format!("DROP TRIGGER IF EXISTS {}", object.name)),
        Kind::Index => Some(format!("DROP INDEX IF EXISTS {}", object.name)),
        _ => None,
    }
}

/// The SQL that recreates a table as `new`, which has these `columns`, and keeps its rows.
fn rebuild(
    file: &OutboxFile,
    old: &Definition,
    new: &Definition,
    columns: &[Column],
) -> Result<Vec<String>> {
    let table = &new.object.name;
    let old_columns = shape::columns(file, table)?;
    let has = |columns: &[Column], name: &str| columns.iter().any(|column| column.name == name);

    let ours = old_columns.iter().filter(|old| has(columns, &old.name));
    let is_mostly_ours = 2 * ours.count() > old_columns.len();
    if !is_mostly_ours {
        return Err(crate::store::db::other(format!(
            "the table {table} seems to belong to the application. Rename it, and try again"
        )));
    }

    let mut names = Vec::new();
    let mut values = Vec::new();
    for column in columns {
        names.push(column.name.clone());
        values.push(if has(&old_columns, &column.name) {
            copied_value(column)
        } else {
            value_of_lost_column(column)
        });
    }
    for old in &old_columns {
        if !has(columns, &old.name) {
            names.push(quote_identifier(&old.name));
            values.push(quote_identifier(&old.name));
        }
    }
    let names = names.join(", ");
    let values = values.join(", ");

    let mut script = vec![
        format!("CREATE TABLE {COPY} AS SELECT {values} FROM {table}"),
        format!("DROP TABLE {table}"),
        with_their_columns(new, old, columns),
    ];
    if *table == file.table().to_string() {
        script.extend(separate_duplicates(table));
        if !has(&old_columns, "message_id") {
            // The column `message_id` was lost. Make the relay ingest these rows again, which
            // writes their ids back.
            script.push(format!(
                "UPDATE {COPY} SET status = 'PUBLISHING' WHERE status = 'PUBLISHED'"
            ));
        }
    }

    if columns.iter().any(Column::is_rowid) {
        // A row whose id is invalid or repeated gets a new one, after all rows that keep theirs.
        script.push(format!(
            "UPDATE {COPY} SET id = NULL WHERE CAST(id AS INTEGER) <> id OR rowid NOT IN (SELECT min(rowid) FROM {COPY} GROUP BY id)"
        ));
        script.push(format!(
            "INSERT INTO {table} ({names}) SELECT {names} FROM {COPY} ORDER BY id IS NULL, rowid"
        ));
    } else {
        // Only the meta table has no `id` column. If a key occurs twice in it, the value in the
        // later row is kept.
        script.push(format!(
            "INSERT OR REPLACE INTO {table} ({names}) SELECT {names} FROM {COPY} ORDER BY rowid"
        ));
    }

    script.push(format!("DROP TABLE {COPY}"));
    Ok(script)
}

/// The SQL expression that copies an existing column.
fn copied_value(column: &Column) -> String {
    let name = &column.name;
    if !column.is_required {
        return name.clone();
    }

    let default = replacement(column);
    format!("ifnull({name}, {default}) AS {name}")
}

/// The SQL expression that fills a column which the old table lacks.
fn value_of_lost_column(column: &Column) -> String {
    let name = &column.name;
    let default = replacement(column);
    format!("{default} AS {name}")
}

/// The SQL for a missing value: the column's default. A required column without one gets empty
/// text, which parks the message.
fn replacement(column: &Column) -> &str {
    match &column.default {
        Some(default) => default,
        None if column.is_required => "''",
        None => "NULL",
    }
}

/// Our CREATE TABLE, with the columns and table constraints that the application has added.
fn with_their_columns(new: &Definition, old: &Definition, columns: &[Column]) -> String {
    let is_theirs = |item: &&[sql_text::Token]| match sql_text::words(item)[..] {
        [] | ["primary", "key", ..] | ["constraint", _, "primary", ..] => false,
        [name, ..] => columns
            .iter()
            .all(|column| column.name != name.trim_matches('\'')),
    };
    let theirs: String = sql_text::list_items(&sql_text::tokens(&old.sql))
        .into_iter()
        .filter(is_theirs)
        .map(|item| format!(", {}\n", sql_text::source(&old.sql, item)))
        .collect();

    let (list, end) = new.sql.split_at(new.sql.rfind(')').unwrap_or(0));
    format!("{list}{theirs}{end}")
}

/// The SQL that makes the keys unique. The first claimed row, or else the first row, keeps its key.
/// Finished duplicates get a key suffix. Unfinished ones move to the conflict table. The agent then
/// ignores them if their content is the same, and otherwise makes them HELD.
fn separate_duplicates(table: &str) -> [String; 3] {
    let is_duplicate = format!(
        "rowid IN (SELECT at FROM (
    SELECT rowid AS at, row_number() OVER (PARTITION BY dedup_key ORDER BY status = 'PENDING', rowid) AS nth FROM {COPY}) WHERE nth > 1)"
    );

    [
        format!(
            "UPDATE {COPY} SET dedup_key = dedup_key || '#duplicate:' || lower(hex(randomblob(8)))
  WHERE status IN ('SENT', 'FAILED', 'ERROR', 'SKIPPED', 'EXPIRED', 'CANCELLED') AND {is_duplicate}"
        ),
        format!(
            "INSERT INTO {table}_conflict ({MESSAGE})\n  SELECT {MESSAGE} FROM {COPY} WHERE {is_duplicate} ORDER BY rowid"
        ),
        format!("DELETE FROM {COPY} WHERE {is_duplicate}"),
    ]
}

/// The SQL that corrects the status, creation time and message id of new rows inserted while the
/// column defaults were wrong. A vendor must never see one id for two messages.
fn restore_defaults(file: &OutboxFile, fresh: &OutboxFile) -> Result<[String; 4]> {
    let table = file.table().to_string();
    let default = |file, name: &str| -> Result<String> {
        let column = shape::columns(file, &table)?
            .into_iter()
            .find(|column| column.name == name);
        Ok(column
            .and_then(|column| column.default)
            .unwrap_or_else(|| "NULL".into()))
    };

    let new_id = default(fresh, "message_id")?;
    let now_ms = default(fresh, "created_at_ms")?;

    // A schema dump may have turned the default into a constant, which many rows then share.
    let constant_id = Some(default(file, "message_id")?)
        .filter(|id| id.starts_with('\''))
        .unwrap_or_else(|| "''".into());
    let needs_id = format!(
        "status = 'PENDING' AND (length(message_id) NOT BETWEEN 1 AND 32 OR message_id GLOB '*[^!-~]*' OR message_id = {constant_id}
     OR message_id IN (SELECT message_id FROM {table} GROUP BY message_id HAVING count(*) > 1))"
    );

    Ok([
        format!("UPDATE {table} SET status = 'PENDING' WHERE status IN ('', 'pending')"),
        format!(
            "UPDATE {table} SET created_at_ms = {now_ms}
  WHERE status = 'PENDING' AND (typeof(created_at_ms) <> 'integer' OR created_at_ms = 0)"
        ),
        // Clearing `request_id` makes the agent link these requests to the new message ids.
        format!(
            "UPDATE {table}_request SET request_id = NULL
  WHERE result IS NULL AND (dedup_key, message_id) IN (SELECT dedup_key, message_id FROM {table} WHERE {needs_id})"
        ),
        format!("UPDATE {table} SET message_id = {new_id}\n  WHERE {needs_id}"),
    ])
}
