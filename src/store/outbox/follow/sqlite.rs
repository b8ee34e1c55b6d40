//! Reads `onceward_log` in an application's SQLite file.
//!
//! The file cannot be read while a crashed application has left a hot journal, or a `-wal` without
//! its `-shm`, because recovery would write. If another agent follows the file too, the source is
//! unusable, and the rows that wait meanwhile are HELD once that agent has gone.

use std::path::{Path, PathBuf};

use onceward_client::TableName;
use rusqlite::types::{Value, ValueRef};
use rusqlite::{Connection, ErrorCode, OptionalExtension, Params, Result};

use super::values::{COLUMNS, REQUIRED};
use super::{ANCHORS, ColumnChoice, Log, LogRow, Page, pitfalls};
use crate::store::db::{self, DbError, Lossy, read_only};

pub(crate) const TABLE: &str = "onceward_log";

/// The longest values that are read into memory. Longer ones are invalid in any case.
const PAYLOAD_BYTES_MAX: u32 = 64 << 10;
const OTHER_BYTES_MAX: u32 = 4 << 10;

/// The longest value of a column that is read.
pub(super) fn bytes_max(column: &str) -> u32 {
    if column == "payload" {
        PAYLOAD_BYTES_MAX
    } else {
        OTHER_BYTES_MAX
    }
}

pub(crate) struct SqliteLog {
    path: PathBuf,
    /// Whether rows followed the last page.
    is_behind: bool,
}

/// What `source add` and `check` need to know about a file.
pub(crate) struct Description {
    pub(crate) rows: u32,
    pub(crate) last_assigned_id: i64,
    /// Whether `id` has AUTOINCREMENT. Without it, ids are reused, and a row that was deleted
    /// unread leaves no trace.
    pub(crate) has_autoincrement: bool,
    pub(crate) columns: Vec<String>,
    pub(crate) unknown_columns: Vec<String>,
    /// Likely mistakes. Each continues a sentence that begins with the file's name.
    pub(crate) warnings: Vec<String>,
    /// That one of them which is certain to lose cancellations, if there is one.
    pub(crate) swallowed_actions: Option<String>,
    /// The source name of an outbox that an agent has written in the same file.
    pub(crate) former_source: Option<String>,
    pub(crate) abandoned_outbox: Option<String>,
}

impl Description {
    /// The limit of `rows`. Counting all rows would keep writers waiting.
    pub(crate) const ROWS_MAX: u32 = 1_000;
}

impl SqliteLog {
    /// Resolves any links in `path` once. SQLite's side files are beside the real file, and a
    /// deployment may move a link at any time.
    pub(crate) fn new(path: &Path) -> Self {
        Self {
            path: path.canonicalize().unwrap_or_else(|_| path.to_owned()),
            is_behind: false,
        }
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    pub(crate) fn describe(&self) -> Result<Description, DbError> {
        read_only::snapshot(&self.path, |file| {
            let table = Table::find(file)?;
            let is_known = |name: &String| name == "id" || COLUMNS.contains(&name.as_str());
            let outbox = TableName::find(file)?;
            let name_of = |outbox: &TableName| {
                let sql = outbox.rename("SELECT value FROM outbox_meta WHERE key = 'name'");
                file.query_row(&sql, [], |row| row.lossy(0)).ok()
            };
            let count = format!(
                "SELECT count(*) FROM (SELECT 1 FROM {TABLE} LIMIT {})",
                Description::ROWS_MAX
            );

            let swallowed_actions = if table.has("action") {
                pitfalls::unique_keys(&table)?.pop()
            } else {
                None
            };

            Ok(Description {
                swallowed_actions,
                rows: file.query_row(&count, [], |row| row.get(0))?,
                last_assigned_id: table.last_assigned_id()?,
                has_autoincrement: table.has_autoincrement,
                columns: table.columns.clone(),
                unknown_columns: table
                    .columns
                    .iter()
                    .filter(|name| !is_known(name))
                    .cloned()
                    .collect(),
                // Advice must not make a table unusable.
                warnings: pitfalls::of(&table).unwrap_or_default(),
                former_source: outbox.as_ref().and_then(name_of),
                abandoned_outbox: abandoned_outbox(file)?,
            })
        })
    }
}

impl Log for SqliteLog {
    fn page_with(
        &mut self,
        after: i64,
        limit: u32,
        successors: &ColumnChoice<'_>,
    ) -> Result<Page, DbError> {
        if !self.is_behind {
            read_only::wait_for_brief_writer(&self.path);
        }

        let page = read_only::snapshot(&self.path, |file| {
            let table = Table::find(file)?;
            let sql = format!(
                "id >= coalesce((SELECT min(id) FROM (SELECT id FROM {TABLE} WHERE id <= ?1 ORDER BY id DESC LIMIT {ANCHORS})), ?1)
                 ORDER BY id LIMIT ?2 + {ANCHORS} + 1"
            );
            let (anchors, mut rows): (Vec<_>, Vec<_>) = table
                .select(&sql, (after, limit))?
                .into_iter()
                .partition(|row| row.id <= after);

            let is_last = rows.len() <= limit as usize;
            rows.truncate(limit as usize);
            for column in successors(&table.columns) {
                table.add_successor(&column, &mut rows)?;
            }

            Ok(Page {
                anchors,
                rows,
                columns: table.columns.clone(),
                filled_columns: table.filled.clone(),
                is_last,
                last_assigned_id: table.last_assigned_id()?,
                abandoned_outbox: abandoned_outbox(file)?,
            })
        })?;

        self.is_behind = !page.is_last;
        Ok(page)
    }

    fn rows(&mut self, ids: &[i64]) -> Result<Vec<LogRow>, DbError> {
        let ids = serde_json::Value::from(ids).to_string();
        read_only::snapshot(&self.path, |file| {
            Table::find(file)?.select("id IN (SELECT value FROM json_each(?1))", [&ids])
        })
    }

    fn sync(&mut self) -> Result<(), DbError> {
        read_only::sync(&self.path)
    }
}

/// The table as it is now. The application may migrate it at any time.
pub(super) struct Table<'a> {
    pub(super) file: &'a Connection,
    pub(super) columns: Vec<String>,
    /// The columns that are generated, or have a default.
    filled: Vec<String>,
    /// Generated columns that call a function of the application.
    pub(super) uncomputable: Vec<String>,
    has_autoincrement: bool,
}

impl<'a> Table<'a> {
    fn find(file: &'a Connection) -> Result<Self> {
        let mut columns = Vec::new();
        let mut primary_key = Vec::new();
        let mut uncomputable = Vec::new();
        let mut filled = Vec::new();
        file.pragma(None, "table_xinfo", TABLE, |row| {
            let name = row.lossy::<String>("name")?.to_ascii_lowercase();
            if row.get("pk")? {
                let data_type = row.lossy::<String>("type")?.to_ascii_lowercase();
                primary_key.push(format!("{name} {}", data_type));
            }

            let is_generated = row.get("hidden")? && COLUMNS.contains(&name.as_str());
            let default: Option<String> = row.lossy("dflt_value")?;
            if is_generated || default.is_some_and(|sql| !sql.eq_ignore_ascii_case("NULL")) {
                filled.push(name.clone());
            }

            let is_uncomputable = is_generated
                && file
                    .prepare(&format!("SELECT [{name}] FROM {TABLE}"))
                    .is_err();
            if is_uncomputable {
                uncomputable.push(name);
            } else {
                columns.push(name);
            }
            Ok(())
        })?;

        let invalid = |what: &str| {
            Err(db::other(format!(
                "{what}. `onceward schema --follow` prints the table for its migration"
            )))
        };
        if columns.is_empty() {
            return invalid(&format!("has no table {TABLE}"));
        }
        if primary_key != ["id integer"] {
            return invalid(&format!("{TABLE}.id must be an INTEGER PRIMARY KEY"));
        }
        if let Some(name) = COLUMNS[..REQUIRED]
            .iter()
            .find(|name| !columns.iter().any(|column| column == *name))
        {
            return invalid(&format!("{TABLE} has no column {name}"));
        }

        let (.., has_autoincrement) = file.column_metadata(None, TABLE, "id")?;
        Ok(Self {
            file,
            columns,
            filled,
            uncomputable,
            has_autoincrement,
        })
    }

    pub(super) fn has(&self, column: &str) -> bool {
        self.columns.iter().any(|name| name == column)
    }

    fn last_assigned_id(&self) -> Result<i64> {
        let sql = format!("SELECT max(id) FROM {TABLE}");
        let highest: Option<i64> = self.file.query_row(&sql, [], |row| row.get(0))?;

        let sql = "SELECT seq FROM sqlite_sequence WHERE name = ?1 COLLATE NOCASE";
        let sequence = if self.has_autoincrement {
            self.file
                .query_row(sql, [TABLE], |row| row.lossy(0))
                .optional()?
        } else {
            None
        };
        Ok(highest.max(sequence).unwrap_or(0))
    }

    /// Adds each row's value of `column` to its successors, unless the value is too long, or only
    /// the application can compute it.
    fn add_successor(&self, column: &str, rows: &mut [LogRow]) -> Result<()> {
        let quoted = format!("`{}`", column.replace('`', "``"));
        let sql = format!(
            "SELECT {quoted} FROM {TABLE} WHERE id = ?1 AND octet_length({quoted}) <= {OTHER_BYTES_MAX}"
        );

        for row in rows {
            let value = self.file.prepare_cached(&sql).and_then(|mut select| {
                select.query_row([row.id], |found| Ok(owned(found.get_ref_unwrap(0))))
            });
            match value {
                Ok(value) => row.successors.push((column.to_owned(), value)),
                Err(error)
                    if error
                        .sqlite_error_code()
                        .is_none_or(|code| code == ErrorCode::Unknown) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Reads the rows that meet an SQL `condition`. A missing column reads as NULL, and a value
    /// that is too long as an empty blob.
    pub(super) fn select(&self, condition: &str, values: impl Params) -> Result<Vec<LogRow>> {
        let columns = COLUMNS.map(|name| {
            let bytes_max = bytes_max(name);
            if self.has(name) {
                format!("iif(octet_length([{name}]) > {bytes_max}, x'', [{name}])")
            } else {
                "NULL".into()
            }
        });
        let jsonb = format!(
            "iif(typeof(payload) = 'blob' AND length(payload) <= {PAYLOAD_BYTES_MAX} AND json_valid(payload, 8), json(payload), NULL)"
        );
        let sql = format!(
            "SELECT id, {}, {jsonb} FROM {TABLE} WHERE {condition}",
            columns.join(", ")
        );

        self.file
            .prepare(&sql)?
            .query_map(values, |row| {
                let values = std::array::from_fn(|at| owned(row.get_ref_unwrap(at + 1)));
                Ok(LogRow::new(
                    row.get(0)?,
                    values,
                    row.get(COLUMNS.len() + 1).ok(),
                ))
            })?
            .collect()
    }
}

/// Copies a value. Text that is not UTF-8 becomes a blob.
fn owned(value: ValueRef<'_>) -> Value {
    Value::try_from(value)
        .unwrap_or_else(|_| Value::Blob(value.as_bytes().unwrap_or_default().into()))
}

/// The name of the file's outbox table, if it has unread rows. An application that has changed to
/// the log may still insert into its former outbox.
fn abandoned_outbox(file: &Connection) -> Result<Option<String>> {
    let Some(table) = TableName::find(file)? else {
        return Ok(None);
    };

    let has_rows = |sql| {
        file.prepare(&table.rename(sql))
            .and_then(|mut select| select.exists([]))
            .unwrap_or(false)
    };
    let queries = [
        "SELECT 1 FROM outbox WHERE status = 'PENDING' OR status = 'PUBLISHING'",
        "SELECT 1 FROM outbox_conflict",
        "SELECT 1 FROM outbox_request WHERE result IS NULL",
    ];
    Ok(queries.into_iter().any(has_rows).then(|| table.to_string()))
}
