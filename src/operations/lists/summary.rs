//! The totals and the sample texts of a finished plan.

use std::collections::BTreeSet;

use super::plan::Plan;
use super::report::Sample;
use crate::ingest::render;
use crate::operations::text::words;

impl Plan<'_> {
    pub(super) fn summarize(&mut self) {
        for row in Vec::from_iter(self.to_send().copied()) {
            self.doubt(&row);
        }
        self.set_returning_rows_apart();
        self.report.left_out.sort_by_key(|remark| remark.row);
        let (composer, sheet) = (self.composer, self.composer.mailing.sheet());
        for remark in self.report.left_out.iter_mut().chain(&mut self.report.problems) {
            let row = sheet
                .rows_from(remark.row)
                .next()
                .filter(|row| row.number == remark.row && remark.remark.code != "NOT_A_CUSTOMER");
            remark.name = row.and_then(|row| composer.sheet_row(&row).name);
        }
        for row in &self.additions {
            if row.is_opted_out {
                self.report.opted_out += 1;
            } else {
                self.report.new += 1;
                self.report.billed_parts += row.billed_parts;
                *self.report.types.entry(row.message_type.as_str().to_owned()).or_default() += 1;
            }
        }
        let new_texts = || self.to_change().chain(self.to_send());
        let longest = new_texts().min_by_key(|row| std::cmp::Reverse(row.bytes));
        let rows: BTreeSet<u32> =
            new_texts().take(1).chain(self.to_send().take(1)).chain(longest).map(|row| row.row).collect();
        self.report.samples = rows.into_iter().map(|row| self.sample(row)).collect();
    }

    fn sample(&self, row: u32) -> Sample {
        let mut input = self.message(row);
        let outgoing = render::predict(self.settings, &mut input).apply(input);
        Sample {
            row,
            recipient: words::masked(&outgoing.recipient),
            texts: render::final_texts(self.settings, &outgoing),
        }
    }
}
