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
        let error = match self.get(column) {
            Ok(value) => return Ok(value),
            Err(error) => error,
        };

        if let ValueRef::Text(bytes) | ValueRef::Blob(bytes) = self.get_ref(column)? {
            let text = String::from_utf8_lossy(bytes);
            if let Ok(value) = T::column_result(ValueRef::Text(text.as_bytes())) {
                return Ok(value);
            }
        }

        for empty in [ValueRef::Null, ValueRef::Integer(0)] {
            if let Ok(value) = T::column_result(empty) {
                return Ok(value);
            }
        }
        Err(error)
    }
}
