//! Reads wide rows by column name on hot paths. `Row::get("name")` asks SQLite for the name of
//! every earlier column, which is about 130 calls for a row of 16 columns. [`NamedRow`] asks for
//! each name once per row, and [`ColumnNames`] only once.

use std::sync::OnceLock;

use rusqlite::types::{FromSql, ValueRef};
use rusqlite::{Error, Result, Row};

use super::lossy::Lossy;

/// A row, with the names of its columns.
pub(crate) struct NamedRow<'a> {
    row: &'a Row<'a>,
    names: Vec<&'a str>,
}

/// The column names of queries that all select the same list. Keep it in a `static` beside that list.
pub(crate) struct ColumnNames(OnceLock<Vec<String>>);

impl ColumnNames {
    pub(crate) const fn new() -> Self {
        Self(OnceLock::new())
    }

    pub(crate) fn apply_to<'a>(&'a self, row: &'a Row<'a>) -> NamedRow<'a> {
        let read = || row.as_ref().column_names();
        let names = self.0.get_or_init(|| read().map(str::to_owned).collect());
        debug_assert!(names.iter().eq(read()), "another list of columns");

        let names = names.iter().map(String::as_str).collect();
        NamedRow { row, names }
    }
}

impl<'a> NamedRow<'a> {
    pub(crate) fn new(row: &'a Row<'a>) -> Result<Self> {
        let statement = row.as_ref();
        let mut names = Vec::with_capacity(statement.column_count());
        for index in 0..statement.column_count() {
            names.push(statement.column_name(index)?);
        }
        Ok(Self { row, names })
    }

    pub(crate) fn get<T: FromSql>(&self, column: &str) -> Result<T> {
        self.row.get(self.index(column)?)
    }

    pub(crate) fn get_ref(&self, column: &str) -> Result<ValueRef<'a>> {
        self.row.get_ref(self.index(column)?)
    }

    pub(crate) fn lossy<T: FromSql>(&self, column: &str) -> Result<T> {
        self.row.lossy(self.index(column)?)
    }

    pub(crate) fn columns(&self) -> impl Iterator<Item = (&'a str, Result<ValueRef<'a>>)> {
        self.names
            .iter()
            .enumerate()
            .map(|(index, name)| (*name, self.row.get_ref(index)))
    }

    fn index(&self, column: &str) -> Result<usize> {
        // Only an application's table can spell a name differently, and the exact comparison is
        // much cheaper.
        if let Some(index) = self.names.iter().position(|name| *name == column) {
            return Ok(index);
        }

        self.names
            .iter()
            .position(|name| name.eq_ignore_ascii_case(column))
            .ok_or_else(|| Error::InvalidColumnName(column.to_owned()))
    }
}
