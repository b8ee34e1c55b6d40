//! How the table's columns have changed since it was first read.

use std::collections::{BTreeMap, BTreeSet};

use rusqlite::types::Value;
use serde::{Deserialize, Serialize};

use super::values::COLUMNS;
use super::{Page, TABLE};
use crate::model::reason::ReasonCode;

/// They decide whether, when and where a message is sent.
const DECISIVE: [&str; 5] = ["action", "not_before_ms", "expires_at_ms", "class", "destination"];

#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct ColumnHistory {
    /// For each of our columns, the last row that may have been read without it.
    added_after: BTreeMap<String, i64>,
    /// The columns at the first read.
    first: Vec<String>,
    current: Vec<String>,
    /// Those of our columns that the application needs: it has filled them, or renamed them in place.
    needed: BTreeSet<String>,
}

impl ColumnHistory {
    pub(super) fn note(&mut self, page: &Page, last_id: i64) {
        let (columns, filled) = (&page.columns, &page.filled_columns);
        let is_first = self.first.is_empty();
        if is_first {
            self.first.clone_from(columns);
        }
        self.note_needed(page);
        self.current.clone_from(columns);

        self.added_after.retain(|name, _| columns.contains(name));
        for name in columns.iter().filter(|name| is_ours(name)) {
            // Release 0.4.0 kept no history. In its rows, only an edit gives a plain column a value.
            let after = if is_first && !filled.contains(name) { i64::MIN } else { last_id };
            self.added_after.entry(name.clone()).or_insert(after);
        }
    }

    fn note_needed(&mut self, page: &Page) {
        if self.current.len() == page.columns.len() {
            let renamed =
                self.current.iter().zip(&page.columns).filter(|(old, new)| is_ours(old) && !is_ours(new));
            self.needed.extend(renamed.map(|(old, _)| old.clone()));
        }

        for row in &page.rows {
            let values = [&row.action, &row.not_before_ms, &row.expires_at_ms, &row.class, &row.destination];
            let used = DECISIVE.into_iter().zip(values).filter(|(_, value)| **value != Value::Null);
            self.needed.extend(used.map(|(name, _)| name.to_owned()));
        }
    }

    pub(super) fn may_have_read_without(&self, column: &str, id: i64) -> bool {
        self.added_after.get(column).is_none_or(|last_id| id <= *last_id)
    }

    pub(super) fn may_be_renamed(&self, column: &str) -> bool {
        let is_lost = self.needed.contains(column) && !self.added_after.contains_key(column);
        is_lost && self.current.iter().any(|name| !is_ours(name) && !self.first.contains(name))
    }

    /// The reason to hold new messages, whose time or class may be in a column that we ignore.
    pub(super) fn hold(&self) -> Option<String> {
        let name = DECISIVE.into_iter().find(|name| self.may_be_renamed(name))?;
        Some(
            ReasonCode::RowChanged
                .with(format_args!("the column {name} of {TABLE} may have been renamed. Put it back")),
        )
    }
}

fn is_ours(name: &str) -> bool {
    COLUMNS.contains(&name)
}
