//! A row whose message did not arrive, and whose phone number was then corrected, looks like a new
//! row. Its old message must not be resent, because the old number may be a stranger's.
//!
//! An update stops every message whose row is gone. Any other upload may be only a part of its list,
//! so it needs evidence that a new row replaces the old one. If the old message still waits, that row
//! is invalid instead (`plan/contradictions.rs`).

use std::collections::BTreeSet;

use jiff::civil::DateTime;

use super::Plan;
use crate::lists::options::key::RowKey;
use crate::lists::row::person::Person;
use crate::lists::stored::members::has_failed;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::lists::sheet_rows::{self, SheetRow};
use crate::store::outbox::OWN;

/// What identifies a row apart from its phone number.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Customer {
    Named(Person, Option<DateTime>),
    /// The row number, in a sheet without names or key cells.
    At(Option<u32>),
}

impl Customer {
    fn of(row: &SheetRow) -> Self {
        match Person::of(row) {
            person if person == Person::default() => Self::At(row.number),
            person => Self::Named(person, row.appointment()),
        }
    }
}

impl Plan<'_> {
    /// The messages that did not arrive, and whose customers are among the new rows.
    pub(crate) fn corrected_numbers(&self, operator: &Operator) -> Result<Vec<RowKey>, Refusal> {
        if self.update.is_some() || self.calendar.batch.source != OWN {
            return Ok(Vec::new());
        }

        let reader = operator.read()?;
        let mut failed = Vec::new();
        for (key, known) in self.missing() {
            if has_failed(known)
                && known.has_row
                && let Some(row) = sheet_rows::of_key(&reader, &self.composer.dedup_key(*key))?
            {
                failed.push((*key, Customer::of(&row)));
            }
        }
        if failed.is_empty() {
            return Ok(Vec::new());
        }

        let added = self.additions.iter().map(|row| self.row(row.row));
        let added =
            BTreeSet::from_iter(added.map(|row| Customer::of(&self.composer.booking(&row))));
        failed.retain(|(_, customer)| added.contains(customer));

        // A further part of the list can have a namesake, but has none of the earlier rows.
        let is_same_sheet = self.in_file.len() > self.additions.len();
        let has_only_corrections = failed.len() == self.additions.len();
        if !is_same_sheet && !has_only_corrections {
            return Ok(Vec::new());
        }
        Ok(failed.into_iter().map(|(key, _)| key).collect())
    }
}
