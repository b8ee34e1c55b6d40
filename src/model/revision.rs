//! Decides which of two copies of a waiting message is newer, as after a restore.
//!
//! A revision lists the message's real changes, each as a letter and an id, such as
//! `t1f0c92aa.r07be3d11.`. It is newer than the revisions that it begins with. If neither of two
//! begins with the other, their histories have *forked*, and the merged revision has both lists.
//!
//! # Invariants
//!
//! - **No clock orders two copies of a message.** A possible send or a cancellation wins, and
//!   otherwise the revision decides. If each copy has a change that the other lacks, the message is
//!   held.
//! - Each real change calls `Turn::revise`, and the relay stores the revision beside the outbox row
//!   (`src/store/outbox/sqlite/notes.rs`).

use std::cmp::Ordering;
use std::collections::BTreeSet;

use rusqlite::types::{Assign, FromSql, FromSqlResult, ToSql, ValueRef};

use super::fingerprint::random;

/// A real change. The letters are stored.
#[derive(Clone, Copy)]
#[repr(u8)]
pub(crate) enum Edit {
    /// A hold was added or lifted, other than that of a restore.
    Holds = b'h',
    Time = b't',
    /// An update of its list has changed the message, or brought it back.
    Content = b'c',
    /// An update of its list has removed the message.
    Removal = b'r',
    /// Whatever a release before 0.4.0 has changed.
    Earlier = b'o',
}

/// One list of changes for each history. It is empty, and stored as NULL, if the message has never
/// changed.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub(crate) struct Revision(BTreeSet<String>);

impl Revision {
    pub(crate) fn after(&self, edit: Edit) -> Self {
        self.with_step(edit, &random::<4>())
    }

    /// The revision after a request to reschedule. The step's id is the requested time, so that two
    /// histories that apply the same request do not fork.
    pub(crate) fn after_request_for(&self, time_ms: i64) -> Self {
        self.with_step(Edit::Time, &format!("{time_ms:x}"))
    }

    fn with_step(&self, edit: Edit, id: &str) -> Self {
        let step = format!("{}{id}.", char::from(edit as u8));
        if self.0.is_empty() {
            return Self([step].into());
        }
        Self(self.0.iter().map(|list| format!("{list}{step}")).collect())
    }

    /// The oldest revision that includes both: all lists that no other list continues.
    pub(crate) fn merged(&self, other: &Self) -> Self {
        let all = BTreeSet::from_iter(self.0.union(&other.0));

        let mut lists = BTreeSet::new();
        for &list in &all {
            let is_continued = all
                .iter()
                .any(|&later| later != list && later.starts_with(list));
            if !is_continued {
                lists.insert(list.clone());
            }
        }
        Self(lists)
    }

    pub(crate) fn has(&self, edit: Edit) -> bool {
        self.0
            .iter()
            .flat_map(|list| list.split('.'))
            .any(|step| is(step, edit))
    }

    /// Whether the message differs from the row that was inserted, apart from its holds.
    pub(crate) fn has_changed_row(&self) -> bool {
        [Edit::Time, Edit::Content, Edit::Removal]
            .into_iter()
            .any(|edit| self.has(edit))
    }

    /// Whether every history ends with a removal.
    pub(crate) fn is_removal(&self) -> bool {
        let ends_with_removal = |list: &String| {
            list.rsplit_terminator('.')
                .next()
                .is_some_and(|step| is(step, Edit::Removal))
        };
        !self.0.is_empty() && self.0.iter().all(ends_with_removal)
    }

    /// Whether this revision has every change of `other`.
    fn includes(&self, other: &Self) -> bool {
        other
            .0
            .iter()
            .all(|earlier| self.0.iter().any(|list| list.starts_with(earlier)))
    }
}

fn is(step: &str, edit: Edit) -> bool {
    step.as_bytes().first() == Some(&(edit as u8))
}

/// The newer one is greater. Forks have no order.
impl PartialOrd for Revision {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        match (self.includes(other), other.includes(self)) {
            (true, true) => Some(Ordering::Equal),
            (true, false) => Some(Ordering::Greater),
            (false, true) => Some(Ordering::Less),
            (false, false) => None,
        }
    }
}

impl ToSql for Revision {
    fn to_sql(&self, place: Assign) -> rusqlite::Result<()> {
        let text = Vec::from_iter(self.0.iter().map(String::as_str)).join(" ");
        (!text.is_empty()).then_some(text).to_sql(place)
    }
}

/// Reads a stored revision, and never fails. A garbled revision is a fork of every other.
impl FromSql for Revision {
    fn column_result(value: ValueRef<'_>) -> FromSqlResult<Self> {
        let text = String::from_utf8_lossy(value.as_bytes().unwrap_or_default());
        Ok(Self(text.split_whitespace().map(str::to_owned).collect()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn revisions_compare_only_within_one_history() {
        let moved = Revision::default().after(Edit::Time);
        let [removed, held] = [Edit::Removal, Edit::Holds].map(|edit| moved.after(edit));
        assert!(Revision::default() < moved && moved < removed && moved < held);
        assert_eq!(removed.partial_cmp(&held), None);

        let fork = removed.merged(&held);
        assert!(fork > removed && fork > held && fork.merged(&moved) == fork);
        assert!(removed.is_removal() && !fork.is_removal());
        assert!(fork.merged(&held.after(Edit::Removal)).is_removal());
        assert!(fork.after(Edit::Holds) > fork);
    }
}
