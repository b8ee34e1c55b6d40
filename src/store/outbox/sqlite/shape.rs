//! Describes the outbox tables of a SQLite database. The expected schema is described by the same
//! code, from a database in memory.

use onceward_client::TableName;
use rusqlite::{Connection, Result};

use super::OutboxFile;
use crate::store::db::migrate::{OUTBOX, OUTBOX_INITIAL};
use crate::store::db::{Lossy, sql_text};
use crate::store::outbox::drift::{Kind, Object, Shape};

/// A table, index or trigger, with the statement that created it.
pub(super) struct Definition {
    pub(super) object: Object,
    pub(super) sql: String,
}

/// A column, with its name and type in lower case.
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
        let has_opt_outs = false;
        file.execute_batch(&OUTBOX.statements_between(1, version, has_opt_outs))?;
    }
    Ok(file)
}

/// The outbox's tables, indexes and triggers, in creation order. Includes the application's tables
/// whose names begin like ours.
pub(super) fn definitions(file: &OutboxFile) -> Result<Vec<Definition>> {
    const SELECT: &str = "SELECT type, lower(tbl_name) AS owner, lower(name) AS name, sql FROM sqlite_schema
          WHERE tbl_name LIKE 'outbox%' AND type <> 'view' AND sql NOT LIKE 'CREATE VIRTUAL%' ORDER BY rowid";

    let read = |row: &rusqlite::Row<'_>| {
        let kind = match row.get_ref("type")?.as_str()? {
            "table" => Kind::Table,
            "index" => Kind::Index,
            _ => Kind::Trigger,
        };
        let object = Object {
            kind,
            table: row.lossy("owner")?,
            name: row.lossy("name")?,
        };
        let sql = row.lossy("sql")?;
        Ok(Definition { object, sql })
    };
    file.prepare(SELECT)?.query_map([], read)?.collect()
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

/// Describes the file's schema so that only differences of meaning remain.
pub(super) fn of(file: &OutboxFile) -> Result<Shape> {
    let mut shape = Shape::new();

    for Definition { object, sql } in definitions(file)? {
        let definition = match object.kind {
            Kind::Table => {
                // A table is compared by its parts, because frameworks rewrite its statement.
                add_parts_of_table(file, &object.table, &mut shape)?;
                String::new()
            }
            Kind::Index => normalize_index(&sql, &object.table),
            _ => sql_text::normalize(&sql).replace(" for each row", ""),
        };
        shape.insert(object, definition);
    }
    Ok(shape)
}

/// Adds a table's columns and UNIQUE constraints.
fn add_parts_of_table(file: &OutboxFile, table: &str, shape: &mut Shape) -> Result<()> {
    for column in columns(file, table)? {
        let object = Object::new(Kind::Column, table, &column.name);
        shape.insert(object, column.definition());
    }
    for key in unique_keys(file, table)? {
        shape.insert(Object::new(Kind::Unique, table, &key), String::new());
    }
    Ok(())
}

/// An index's statement without parentheses, `ASC` and the table name before a column.
fn normalize_index(sql: &str, table: &str) -> String {
    let mut text = sql_text::normalize(sql);
    for noise in [" (", " )", " asc", &format!(" {table} .")] {
        text = text.replace(noise, "");
    }
    text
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

    /// The text by which the column is compared: its affinity, NOT NULL and default.
    fn definition(&self) -> String {
        if self.is_rowid() {
            return "rowid".into();
        }

        let default = sql_text::normalize(self.default.as_deref().unwrap_or("NULL"));
        let default = default.trim_matches(['(', ')', ' ']);
        let default = match default.trim_matches('\'').parse::<i64>() {
            Ok(number) => number.to_string(),
            Err(_) => default.to_owned(),
        };

        let is_not_null = self.is_required || self.is_primary_key;
        format!("{} {} {default}", self.affinity(), is_not_null)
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
