//! Warns of rows that go although the file says that their customers want no messages. These are
//! guesses from words, so they leave no row out.

use std::collections::{BTreeMap, BTreeSet};

use super::key::RowKey;
use super::plan::Plan;
use crate::base::text::remark::{Remark, remark};
use crate::model::remark_code;
use crate::spreadsheet::list::mailing::{is_refusal, says_no};

/// The numbers that say yes in one row, and no in another.
#[derive(Default)]
pub(super) struct Contradictions {
    /// The rows that a consent column leaves out.
    pub(super) left_out: BTreeSet<u32>,
    /// The rows with their numbers that go, by that column.
    going: BTreeMap<u32, BTreeSet<u32>>,
}

impl Plan<'_> {
    /// The rows that the warnings are about.
    fn consenting_rows(&self) -> BTreeSet<u32> {
        let mut rows = self.going_rows();

        // A job's warning refers to a dry run, by which time its rows have gone.
        if self.options.is_job {
            let valid = self.in_file.values().filter(|row| !row.is_opted_out);
            rows.extend(valid.map(|row| row.row));
        }
        rows
    }

    /// Names the rows that say no in a column about texts, or have a refusal in any column.
    pub(super) fn refusing_rows(&self) -> Vec<Remark> {
        let mailing = &self.composer.mailing;
        let decided = self.composer.decided_columns();
        let about_texts = mailing.columns_about_texts();
        let about_texts = Vec::from_iter(about_texts.filter(|column| !decided.contains(column)));

        // A command can ask for such rows. The page's tick may be one that an earlier release has set.
        let is_requested = |column: &u32| {
            mailing.filter.names_wanted_values(*column) && !self.options.has_picked_values
        };
        let mut dismissed = Vec::from_iter(mailing.ignored_columns());
        dismissed.extend(mailing.columns().filter(is_requested));

        let mut refusing = BTreeMap::<u32, Vec<u32>>::new();
        for row in self.consenting_rows() {
            for cell in self.row(row).cells {
                if about_texts.contains(&cell.column) && says_no(cell.text)
                    || !dismissed.contains(&cell.column) && is_refusal(cell.text)
                {
                    refusing.entry(cell.column).or_default().push(row);
                }
            }
        }

        let mut warnings = Vec::new();
        for (column, rows) in refusing {
            let name = mailing.describe(column);
            let remark = remark!(
                "CONSENT_COLUMN",
                "these rows are sent, although they say no in column {name}. If that column records consent, select the values to send",
                "{name} 열에 거부로 보이는 값이 있지만 발송합니다. 수신 동의 여부라면 보낼 값을 골라 주세요"
            );
            warnings.extend(self.about_rows(&rows, &remark));
        }
        warnings
    }

    /// Thousands of rows can share a placeholder number, so this groups the rows by their numbers,
    /// and never pairs them.
    pub(super) fn find_contradictions(&self) -> Contradictions {
        let mailing = &self.composer.mailing;
        let mut found = Contradictions::default();
        if mailing.filter.columns().next().is_none() {
            return found;
        }

        let secret = self.calendar.batch.digest_key();
        let mut withheld = BTreeMap::<(u32, RowKey), Vec<u32>>::new();
        for row in mailing.rows() {
            let Some(column) = mailing.withheld_consent(&row) else {
                continue;
            };
            let Ok(number) = mailing.number(&row, self.settings.agent.region) else {
                continue;
            };

            let key = RowKey::new(&secret, number.e164(), &[]);
            withheld.entry((column, key)).or_default().push(row.number);
        }

        let consenting = self.consenting_rows();
        for ((column, key), left_out) in withheld {
            let siblings = self.in_file.range(key.siblings()).map(|(_, one)| one.row);
            let going = Vec::from_iter(siblings.filter(|row| consenting.contains(row)));
            if !going.is_empty() {
                found.left_out.extend(left_out);
                found.going.entry(column).or_default().extend(going);
            }
        }
        found
    }

    /// Names the rows that go in spite of [`Contradictions`]. They still go, because relatives can
    /// share a number.
    pub(super) fn contradicted_rows(&self, found: &Contradictions) -> Vec<Remark> {
        let mut warnings = Vec::new();
        for (column, rows) in &found.going {
            let name = self.composer.mailing.describe(*column);
            let remark = remark!(
                remark_code::CONSENT_DIFFERS,
                "these rows are sent, although another row with the same number has no consent in column {name}. Check which answer applies",
                "같은 번호의 다른 행은 {name} 열에 동의가 없지만 발송합니다. 어느 쪽이 맞는지 확인해 주세요"
            );
            warnings.extend(self.about_rows(&Vec::from_iter(rows.iter().copied()), &remark));
        }
        warnings
    }
}
