//! Reads the result of a job of opt-outs: a column of numbers, and optionally the column `Consent`.

use std::cell::LazyCell;
use std::collections::BTreeMap;

use super::run::digest_of;
use crate::model::recipient::Region;
use crate::operations::text::words;
use crate::operations::{Kind, Refusal};
use crate::spreadsheet::list::{Finding, numbers_in};
use crate::spreadsheet::meaning::cell;
use crate::spreadsheet::table::exact::{self, Format};
use crate::store::inbox::jobs::Digest;

/// Maximum number of invalid cells that are reported. Further ones are only counted.
const INVALID_MAX: usize = 1_000;
/// Maximum number of unknown words that are reported. There are more only in a wrong column.
const UNKNOWN_MAX: usize = 10;

/// The invalid numbers.
#[derive(Default)]
pub(super) struct Invalid {
    pub(super) count: u32,
    /// Each cell masked, with its row, and why it is invalid.
    pub(super) cells: BTreeMap<Digest, (String, String)>,
}

impl Invalid {
    pub(super) fn add(&mut self, row: Option<u32>, text: &str, why: &str) {
        self.count += 1;
        if self.cells.len() < INVALID_MAX {
            let place = row.map(|row| format!("row {row}, ")).unwrap_or_default();
            let masked = place + &words::masked(text);
            self.cells.insert(digest_of(text), (masked, why.to_owned()));
        }
    }
}

#[derive(Default)]
pub(super) struct Answers {
    pub(super) has_rows: bool,
    pub(super) has_consent_column: bool,
    pub(super) refusing: Vec<String>,
    pub(super) agreeing: Vec<String>,
    /// The numbers in the rows without a flag.
    pub(super) unflagged: Vec<String>,
    /// Only those of the rows that do not agree.
    pub(super) invalid: Invalid,
    /// Each word that is neither yes nor no, with its first row.
    pub(super) unknown: Vec<(String, u32)>,
    /// The number of rows without a flag.
    pub(super) empty: u32,
}

impl Answers {
    pub(super) fn read(output: &[u8], format: Format, region: Region) -> Result<Self, Refusal> {
        let sheet = exact::read(output, format)
            .map_err(|error| Refusal::new(Kind::BadData, error.to_string()))?;

        let mut headings = sheet.rows_from(1).take(1).flat_map(|row| row.cells);
        let consent = headings
            .find(|cell| cell.text.eq_ignore_ascii_case("consent"))
            .map(|cell| cell.column);
        let phone = match (sheet.width(1), consent) {
            (None | Some(1), None) => 0,
            (Some(2), Some(consent)) => 1 - consent,
            _ => {
                let text = "the query must select one column with the numbers, and may select a second one AS Consent. Nothing was changed";
                return Err(Refusal::new(Kind::No, text));
            }
        };

        // sqlite3 prints the byte 0 as nothing, so among such flags an empty one may be a no.
        let is_empty_a_no = LazyCell::new(|| {
            let mut flags = sheet.rows_from(2).filter_map(|row| row.text_in(consent?));
            format == Format::Csv && flags.any(|flag| flag == "\u{1}")
        });

        let mut answers = Self {
            has_consent_column: consent.is_some(),
            ..Self::default()
        };
        for row in sheet.rows_from(2) {
            answers.has_rows = true;
            // The heading is no row of the query's result.
            let place = row.number - 1;
            let Some(text) = row.text_in(phone) else {
                continue;
            };
            let answer = match consent.map(|column| row.text_in(column)) {
                None => Some(false),
                Some(None) if *is_empty_a_no => Some(false),
                Some(None) => None,
                Some(Some(word)) => Some(answers.agrees(word, place)),
            };
            answers.empty += u32::from(answer.is_none());

            for finding in numbers_in(text, region) {
                match (finding, answer) {
                    (Finding::Recipient(number), Some(true)) => answers.agreeing.push(number),
                    (Finding::Recipient(number), Some(false)) => answers.refusing.push(number),
                    (Finding::Recipient(number), None) => answers.unflagged.push(number),
                    (Finding::Rejected(why), _) if answer != Some(true) => {
                        answers.invalid.add(Some(place), text, &why)
                    }
                    _ => {}
                }
            }
        }
        Ok(answers)
    }

    /// An unknown word is a no, and is noted.
    fn agrees(&mut self, word: &str, row: u32) -> bool {
        let answer = match word {
            // MySQL prints a BIT as its byte.
            "\0" => Some(false),
            "\u{1}" => Some(true),
            _ => cell::answer(word),
        };

        let is_noted = self.unknown.iter().any(|(other, _)| other == word);
        if answer.is_none() && !is_noted && self.unknown.len() < UNKNOWN_MAX {
            self.unknown.push((word.to_owned(), row));
        }
        answer.unwrap_or(false)
    }
}
