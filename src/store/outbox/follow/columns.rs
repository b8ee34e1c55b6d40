//! How the table's columns have changed since it was first read.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::TABLE;
use super::values::COLUMNS;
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
    /// Decisive columns that the table no longer has.
    lost: BTreeSet<String>,
    /// The table has gained a column that we ignore.
    has_new_name: bool,
}

impl ColumnHistory {
    /// `filled` are the columns that have a value without an insert's help.
    pub(super) fn note(&mut self, columns: &[String], filled: &[String], last_id: i64) {
        let is_first = self.first.is_empty();
        if is_first {
            self.first = columns.to_vec();
        }
        let is_ours = |name: &&String| COLUMNS.contains(&name.as_str());

        self.lost.extend(self.added_after.keys().filter(|name| DECISIVE.contains(&name.as_str())).cloned());
        self.lost.retain(|name| !columns.contains(name));
        self.has_new_name = columns.iter().any(|name| !is_ours(&name) && !self.first.contains(name));

        self.added_after.retain(|name, _| columns.contains(name));
        for name in columns.iter().filter(is_ours) {
            // Release 0.4.0 kept no history. In its rows, only an edit gives a plain column a value.
            let after = if is_first && !filled.contains(name) { i64::MIN } else { last_id };
            self.added_after.entry(name.clone()).or_insert(after);
        }
    }

    pub(super) fn may_have_read_without(&self, column: &str, id: i64) -> bool {
        self.added_after.get(column).is_none_or(|last_id| id <= *last_id)
    }

    pub(super) fn may_be_renamed(&self, column: &str) -> bool {
        self.has_new_name && self.lost.contains(column)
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
