//! Hashes by which rows and messages are compared within one request. None is stored.

use std::hash::{DefaultHasher, Hasher};

use crate::model::mark;
use crate::store::inbox::lists::sheet_rows::SheetRow;

/// Hashes of a row's name cell and key cell, for comparisons within one request. An [`Identity`] is
/// stored instead, and has a name even without a name cell.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Person {
    pub(crate) name: Option<u64>,
    pub(crate) key_cell: Option<u64>,
}

impl Person {
    pub(crate) fn of(row: &SheetRow) -> Self {
        Self {
            name: row.name.as_deref().map(spelling_hash),
            key_cell: row.key_cell.as_deref().map(key_cell_hash),
        }
    }

    /// Whether both have a name, and the names differ.
    pub(crate) fn is_other_than(self, other: Self) -> bool {
        self.name
            .zip(other.name)
            .is_some_and(|(one, other)| one != other)
    }
}

/// A hash for comparisons within one request. It is never stored.
pub(crate) fn content_hash(payload: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    hasher.write(payload.as_bytes());
    hasher.finish()
}

pub(crate) fn key_cell_hash(cell: &str) -> u64 {
    content_hash(&mark::fold_key_cell(cell))
}

/// Like [`content_hash`], but regardless of case and spaces.
pub(crate) fn spelling_hash(text: &str) -> u64 {
    content_hash(&mark::fold_name(text))
}
