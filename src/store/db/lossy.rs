//! Reads damaged rows leniently, so that one of them does not fail a whole query.

use rusqlite::types::{FromSql, ValueRef};
use rusqlite::{Row, RowIndex};

pub(crate) trait Lossy {
    /// Like `get`, but replaces invalid UTF-8, and reads a value that does not convert to `T` as
    /// NULL or 0. A message's row is validated strictly before it is sent.
    fn lossy<T: FromSql>(&self, column: impl RowIndex) -> rusqlite::Result<T>;
}

impl Lossy for Row<'_> {
    fn lossy<T: FromSql>(&self, column: impl RowIndex) -> rusqlite::Result<T> {
        self.get(column).or_else(|error| {
            let replaced = match self.get_ref(column)? {
                ValueRef::Text(bytes) | ValueRef::Blob(bytes) => {
                    T::column_result(ValueRef::Text(String::from_utf8_lossy(bytes).as_bytes())).ok()
                }
                _ => None,
            };
            let empty = || {
                [ValueRef::Null, ValueRef::Integer(0)]
                    .into_iter()
                    .find_map(|value| T::column_result(value).ok())
            };
            replaced.or_else(empty).ok_or(error)
        })
    }
}
