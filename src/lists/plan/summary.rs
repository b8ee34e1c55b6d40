//! The totals and the sample texts of a finished plan.

use std::collections::{BTreeMap, BTreeSet};

use super::{Plan, left_out};
use crate::ingest::render;
use crate::lists::report::Sample;
use crate::lists::stored::members::Known;
use crate::model::remark_code;
use crate::operations::text::words;

impl Plan<'_> {
    /// Step 7, after which no decision changes.
    pub(crate) fn finish(&mut self) {
        for row in Vec::from_iter(self.to_change().chain(self.to_send()).copied()) {
            self.doubt(&row);
        }
        for row in self.going_rows() {
            self.doubt_marks(&self.row(row));
        }

        let blocked = self
            .additions
            .iter()
            .filter(|row| row.is_opted_out && self.is_upcoming(row));
        for row in Vec::from_iter(blocked.map(|row| row.row)) {
            self.report.name_unreminded(row, left_out::blocked());
        }

        self.set_returning_rows_apart();
        self.report.left_out.sort_by_key(|remark| remark.row);
        self.report.problems.sort_by_key(|remark| remark.row);
        self.name_reported_rows();
        self.count_additions();
        self.choose_samples();
        self.count_notes();
    }

    /// Adds the customer's name and appointment to each row that the report lists.
    fn name_reported_rows(&mut self) {
        let composer = self.composer;
        let sheet = self.composer.mailing.sheet();

        let listed = self.report.left_out.iter().chain(&self.report.problems);
        let listed = BTreeSet::from_iter(listed.map(|remark| remark.row));
        let hidden = BTreeMap::from_iter(
            sheet
                .hidden_rows()
                .filter(|row| listed.contains(&row.number))
                .map(|row| (row.number, row)),
        );

        let remarks = self
            .report
            .left_out
            .iter_mut()
            .chain(&mut self.report.problems)
            .chain(&mut self.report.unreminded);
        for remark in remarks {
            let visible = sheet.rows_from(remark.row).next();
            if let Some(row) = hidden.get(&remark.row).or(visible.as_ref())
                && remark.remark.code != remark_code::NOT_A_CUSTOMER
            {
                let booking = composer.booking(row);
                remark.name = booking.name;
                remark.appointment = booking.appointment;
            }
        }
    }

    fn count_additions(&mut self) {
        for row in &self.additions {
            if row.is_opted_out {
                self.report.opted_out += 1;
            } else {
                self.report.new += 1;
                self.report.billed_parts += row.billed_parts;
                let message_type = row.message_type.as_str().to_owned();
                *self.report.types.entry(message_type).or_default() += 1;
            }
        }
    }

    /// Shows the first changed text, the first new one and the longest.
    fn choose_samples(&mut self) {
        let new_texts = || self.to_change().chain(self.to_send());
        let longest = new_texts().min_by_key(|row| std::cmp::Reverse(row.bytes));
        let rows: BTreeSet<u32> = new_texts()
            .take(1)
            .chain(self.to_send().take(1))
            .chain(longest)
            .map(|row| row.row)
            .collect();

        self.report.samples = rows.into_iter().map(|row| self.sample(row)).collect();
    }

    /// The rows whose messages wait after this upload.
    pub(crate) fn going_rows(&self) -> BTreeSet<u32> {
        let stopped = BTreeSet::from_iter(self.stopped());
        let waiting = self.in_file.values().filter(|row| {
            self.members.get(&row.key).is_some_and(Known::may_still_go)
                && !stopped.contains(&row.key)
        });

        waiting.chain(self.new_texts()).map(|row| row.row).collect()
    }

    fn sample(&self, row: u32) -> Sample {
        let outgoing = self.outgoing(row);
        Sample {
            row,
            recipient: words::masked(&outgoing.recipient),
            texts: render::final_texts(self.settings, &outgoing),
        }
    }
}
