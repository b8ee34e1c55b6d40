//! Tracks how the table's columns have changed since it was first read.
//!
//! A renamed column looks like a lost one beside a new one, and so does an unrelated migration.
//! Only a row can tell the two apart: it is held if a new column has a value that fits a lost one.
//! `source add` accepts the table as it is, which ends the comparison.
//!
//! Many tables gain a time such as `updated_at`. A renamed column appears at once, so one that
//! appears after messages were read without a lost time holds a row only if it is far ahead.
//!
//! If a row may be a request whose column `action` was renamed, the waiting message with its key is
//! held too.

use std::collections::{BTreeMap, BTreeSet};

use rusqlite::types::Value;
use serde::{Deserialize, Serialize};

use super::row::text;
use super::values::{COLUMNS, approximate_time_ms, is_time};
use super::{LogRow, Page, TABLE};
use crate::base::clock::DAY_MS;
use crate::model::message::Class;
use crate::model::reason::ReasonCode;

/// The columns that decide whether, when and where a message is sent.
const DECISIVE: [&str; 5] = [
    "action",
    "not_before_ms",
    "expires_at_ms",
    "class",
    "destination",
];
const TIMES: [&str; 2] = ["not_before_ms", "expires_at_ms"];

#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct ColumnHistory {
    /// For each of our columns, the last row that may have been read without it.
    added_after: BTreeMap<String, i64>,
    /// The columns at the first read, or at the last `source add`.
    first: Vec<String>,
    current: Vec<String>,
    /// Those of our columns that the table has had, and has lost. Release 0.5.0 also listed those
    /// that a row had filled.
    needed: BTreeSet<String>,
    /// For each lost time, the table's columns when the first new message was read without it.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    read_without: BTreeMap<String, Vec<String>>,
    /// Whether a row was held since the table lost a column.
    pub(super) has_held_rows: bool,
}

impl ColumnHistory {
    /// Records the columns of a page that was read after the row `last_id`.
    pub(super) fn note(&mut self, page: &Page, last_id: i64) {
        let columns = &page.columns;
        let filled = &page.filled_columns;
        let is_first = self.first.is_empty();
        if is_first {
            self.first.clone_from(columns);
        }

        self.needed = self.lost(columns).map(str::to_owned).collect();
        self.has_held_rows &= !self.needed.is_empty();
        self.read_without
            .retain(|lost, _| self.needed.contains(lost));
        self.current.clone_from(columns);

        self.added_after.retain(|name, _| columns.contains(name));
        for name in columns.iter().filter(|name| is_ours(name)) {
            // Release 0.4.0 kept no history. In the rows that it read, a column without a default
            // gets a value only through an edit.
            let after = if is_first && !filled.contains(name) {
                i64::MIN
            } else {
                last_id
            };
            self.added_after.entry(name.clone()).or_insert(after);
        }
    }

    /// Records that a new message was read with the current columns.
    pub(super) fn note_message(&mut self) {
        for lost in TIMES {
            if self.needed.contains(lost) && !self.read_without.contains_key(lost) {
                self.read_without
                    .insert(lost.to_owned(), self.current.clone());
            }
        }
    }

    /// Accepts the table's current columns. Returns whether it had lost one.
    pub(super) fn accept(&mut self, columns: &[String]) -> bool {
        let has_lost = self.lost(columns).next().is_some();
        if !self.first.is_empty() {
            self.first = columns.to_vec();
            self.current = columns.to_vec();
        }

        self.needed.clear();
        self.read_without.clear();
        self.has_held_rows = false;
        has_lost
    }

    /// The decisive columns that the table has had, and that `columns` lacks.
    fn lost(&self, columns: &[String]) -> impl Iterator<Item = &'static str> {
        let has = |names: &[String], name: &str| names.iter().any(|other| other == name);
        DECISIVE.into_iter().filter(move |name| {
            !has(columns, name) && (self.needed.contains(*name) || has(&self.current, name))
        })
    }

    /// The application's new columns, which may be renamed ones. Empty unless a column was lost.
    pub(super) fn successors(&self, columns: &[String]) -> Vec<String> {
        if self.lost(columns).next().is_none() {
            return Vec::new();
        }
        columns
            .iter()
            .filter(|name| !is_ours(name) && !self.first.contains(name))
            .cloned()
            .collect()
    }

    pub(super) fn may_have_read_without(&self, column: &str, id: i64) -> bool {
        self.added_after
            .get(column)
            .is_none_or(|last_id| id <= *last_id)
    }

    /// Whether this row may be a request whose column `action` was renamed.
    pub(super) fn may_be_a_request(&self, row: &LogRow) -> bool {
        self.needed.contains("action") && row.successors.iter().any(|(_, value)| is_action(value))
    }

    /// The reason to hold a new message, if a column that we ignore seems to say whether, when or
    /// where it goes.
    pub(super) fn hold(&self, row: &LogRow, destinations: &[&str], now_ms: i64) -> Option<String> {
        // The row's own time counts too, because the agent's clock may be behind.
        let tomorrow_ms = now_ms.max(row.plausible_created_ms().unwrap_or(0)) + DAY_MS;

        for (successor, value) in &row.successors {
            let may_replace = |lost: &&str| {
                if self.has_appeared_later(successor, lost) {
                    approximate_time_ms(value).is_some_and(|ms| ms > tomorrow_ms)
                } else {
                    fits(lost, value, destinations)
                }
            };
            if let Some(lost) = self.lost(&self.current).find(may_replace) {
                return Some(ReasonCode::RowChanged.with(format_args!(
                    "the column {lost} of {TABLE} may have been renamed to {successor:?}, whose value is ignored. A release sends the message without it"
                )));
            }
        }
        None
    }

    /// Whether `successor` appeared only after a message was read without the time `lost`.
    fn has_appeared_later(&self, successor: &String, lost: &str) -> bool {
        self.read_without
            .get(lost)
            .is_some_and(|columns| !columns.contains(successor))
    }

    /// A warning that names the lost and the new columns, if the table has both.
    pub(super) fn warning(&self) -> Option<String> {
        let successors = self.successors(&self.current);
        if successors.is_empty() {
            return None;
        }

        let lost = Vec::from_iter(self.lost(&self.current)).join(", ");
        let gained = successors.join(", ");
        let effect = if self.has_held_rows {
            "Messages were held, because a new column had a value that may belong to a missing column"
        } else {
            "Messages are sent, unless a new column has a value that may belong to a missing column"
        };
        Some(format!(
            "{TABLE} has lost {lost}, and has gained {}. {effect}",
            gained.escape_debug()
        ))
    }
}

/// Whether this value would have had an effect in our column.
fn fits(column: &str, value: &Value, destinations: &[&str]) -> bool {
    match column {
        "action" => is_action(value),
        "class" => text(value)
            .trim()
            .eq_ignore_ascii_case(Class::Advertising.as_str()),
        "destination" => destinations.contains(&text(value).trim()),
        _ => is_time(value),
    }
}

fn is_action(value: &Value) -> bool {
    ["cancel", "reschedule"]
        .iter()
        .any(|action| text(value).trim().eq_ignore_ascii_case(action))
}

fn is_ours(name: &str) -> bool {
    COLUMNS.contains(&name)
}
