//! Text that may not be UTF-8, and has to be written back byte for byte.

use std::borrow::Cow;

use rusqlite::types::{Assign, FromSql, FromSqlResult, ToSql, ValueRef};

/// The bytes of a column. Reading never fails: NULL becomes empty text, and a number becomes its
/// digits.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct RawText(Vec<u8>);

impl RawText {
    pub(crate) fn lossy(&self) -> Cow<'_, str> {
        String::from_utf8_lossy(&self.0)
    }
}

impl From<&str> for RawText {
    fn from(text: &str) -> Self {
        Self(text.into())
    }
}

impl FromSql for RawText {
    fn column_result(value: ValueRef<'_>) -> FromSqlResult<Self> {
        Ok(Self(match value {
            ValueRef::Text(bytes) | ValueRef::Blob(bytes) => bytes.into(),
            ValueRef::Integer(number) => number.to_string().into(),
            ValueRef::Real(number) => number.to_string().into(),
            ValueRef::Null => Vec::new(),
        }))
    }
}

impl ToSql for RawText {
    fn to_sql(&self, place: Assign) -> rusqlite::Result<()> {
        ValueRef::Text(&self.0).to_sql(place)
    }
}
