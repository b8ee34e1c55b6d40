//! Describes the outbox tables of a SQLite database. The expected schema is described by the same
//! code, from a database in memory.

use onceward_client::TableName;
use rusqlite::{Connection, Result};

use super::OutboxFile;
use crate::store::db::migrate::{OUTBOX, OUTBOX_INITIAL};
use crate::store::db::{Lossy, sql_text};
use crate::store::outbox::drift::{Kind, Object, Shape};

pub(super) struct Definition {
    pub(super) object: Object,
    pub(super) sql: String,
}

pub(super) struct Column {
    pub(super) name: String,
    pub(super) declared_type: String,
    pub(super) is_required: bool,
    pub(super) is_primary_key: bool,
    pub(super) default: Option<String>,
}

/// An empty outbox of this format version.
pub(super) fn reference(table: &TableName, version: u32) -> Result<OutboxFile> {
    let file = OutboxFile::new(Connection::open_in_memory()?, table.clone());
    if version == OUTBOX.migrations.latest() {
        file.connection().execute_batch(&table.schema())?;
    } else {
        file.execute_batch(OUTBOX_INITIAL)?;
        file.execute_batch(&OUTBOX.statements_between(1, version, false))?;
    }
    Ok(file)
}

/// The outbox's tables, indexes and triggers, in creation order. Includes the application's tables
/// whose names begin like ours.
pub(super) fn definitions(file: &OutboxFile) -> Result<Vec<Definition>> {
    file.prepare(
        "SELECT type, lower(tbl_name) AS owner, lower(name) AS name, sql FROM sqlite_schema
          WHERE tbl_name LIKE 'outbox%' AND type <> 'view' AND sql NOT LIKE 'CREATE VIRTUAL%' ORDER BY rowid",
    )?
    .query_map([], |row| {
        let kind = match row.get_ref("type")?.as_str()? {
            "table" => Kind::Table,
            "index" => Kind::Index,
            _ => Kind::Trigger,
        };
        let object = Object { kind, table: row.lossy("owner")?, name: row.lossy("name")? };
        Ok(Definition { object, sql: row.lossy("sql")? })
    })?
    .collect()
}

/// The table's columns, except generated ones. Empty if the table does not exist.
pub(super) fn columns(file: &OutboxFile, table: &str) -> Result<Vec<Column>> {
    file.prepare_cached("SELECT * FROM pragma_table_info(?1)")?
        .query_map([table], |row| {
            Ok(Column {
                name: row.lossy::<String>("name")?.to_ascii_lowercase(),
                declared_type: row.lossy::<String>("type")?.to_ascii_lowercase(),
                is_required: row.get("notnull")?,
                is_primary_key: row.get("pk")?,
                default: row.lossy("dflt_value")?,
            })
        })?
        .collect()
}

pub(super) fn of(file: &OutboxFile) -> Result<Shape> {
    let mut shape = Shape::new();
    for Definition { object, sql } in definitions(file)? {
        let table = &object.table;
        let definition = match object.kind {
            Kind::Table => {
                for column in columns(file, table)? {
                    shape.insert(
                        Object::new(Kind::Column, table, &column.name),
                        column.definition(),
                    );
                }
                for key in unique_keys(file, table)? {
                    shape.insert(Object::new(Kind::Unique, table, &key), String::new());
                }
                String::new()
            }
            Kind::Index => [" (", " )", " asc", &format!(" {table} .")]
                .iter()
                .fold(sql_text::normalize(&sql), |text, noise| {
                    text.replace(noise, "")
                }),
            _ => sql_text::normalize(&sql).replace(" for each row", ""),
        };
        shape.insert(object, definition);
    }
    Ok(shape)
}

/// The columns of each UNIQUE constraint or index. Omits partial indexes, and those with a
/// collation other than BINARY: NOCASE, for example, would treat distinct keys as equal.
fn unique_keys(file: &OutboxFile, table: &str) -> Result<Vec<String>> {
    file.prepare_cached(
        "SELECT group_concat(lower(ifnull(part.name, '?'))) FROM pragma_index_list(?1) AS list, pragma_index_xinfo(list.name) AS part
          WHERE list.[unique] AND NOT list.partial AND part.key GROUP BY list.name HAVING min(upper(part.coll) = 'BINARY')",
    )?
    .query_map([table], |row| row.lossy(0))?
    .collect()
}

impl Column {
    /// Whether the column is an `INTEGER PRIMARY KEY`, the only declaration for which SQLite
    /// assigns the value.
    pub(super) fn is_rowid(&self) -> bool {
        self.is_primary_key && self.declared_type == "integer"
    }

    fn definition(&self) -> String {
        if self.is_rowid() {
            return "rowid".into();
        }
        let default = sql_text::normalize(self.default.as_deref().unwrap_or("NULL"));
        let default = default.trim_matches(['(', ')', ' ']);
        let default = default
            .trim_matches('\'')
            .parse::<i64>()
            .map_or(default.to_owned(), |number| number.to_string());
        format!(
            "{} {} {default}",
            self.affinity(),
            self.is_required || self.is_primary_key
        )
    }

    /// The column's type affinity. INTEGER and NUMERIC count as one affinity, because they store
    /// values in the same way.
    fn affinity(&self) -> &'static str {
        let has = |parts: &[&str]| parts.iter().any(|part| self.declared_type.contains(part));
        if has(&["char", "clob", "text"]) {
            "text"
        } else if has(&["blob"]) || self.declared_type.is_empty() {
            "blob"
        } else if has(&["real", "floa", "doub"]) {
            "real"
        } else {
            "integer"
        }
    }
}
