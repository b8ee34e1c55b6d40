//! Finds the recipients in a table. `layout.rs` finds the headings, and counts what each column
//! holds. Two readers build on it, because their mistakes have opposite costs:
//!
//! - `List`, in this file, reads opt-outs. Every cell is examined, and every phone number is either
//!   returned or reported. `select.rs` chooses its columns.
//! - `Mailing`, in `mailing.rs`, reads a list to send to, from one column that must be certain.
//!   `phone_column.rs` chooses that column, and `consent.rs` finds those that need an answer.

mod cell;
mod consent;
pub(crate) mod filter;
mod layout;
pub(crate) mod mailing;
mod phone_column;
mod select;
pub(crate) mod statuses;
mod value;

use std::collections::BTreeMap;

use self::cell::{Content, has_words};
use self::filter::{Doubted, RowFilter};
use self::layout::{Layout, is_chosen};
use self::select::Selection;
pub(crate) use self::select::{ListError, Options};
use super::meaning::cell::is_annotation;
use super::meaning::heading::Heading;
use super::meaning::{Meaning, Objection};
use super::table::{Cell, Row, Sheet, column_name};
use crate::base::text::lines::LineError;
use crate::base::text::remark::{Remark, remark};
use crate::model::recipient::{self, Confidence, RecipientError, Region};

/// The reason for rejecting a row that a condition has left out.
pub(crate) const OTHER_SPELLING: &str =
    "also refuses, in another spelling than the condition has. Add a condition for its value";

pub(crate) struct List<'a> {
    sheets: Vec<SelectedSheet<'a>>,
    /// Notes that say which columns are read and which are not.
    pub(crate) notes: Vec<String>,
}

pub(crate) struct Entry {
    /// Such as `row 3, column B`.
    pub(crate) place: String,
    pub(crate) finding: Finding,
}

#[derive(Debug, PartialEq)]
pub(crate) enum Finding {
    Recipient(String),
    /// A title, heading, comment or total.
    Skipped,
    /// The row does not meet the user's conditions.
    Excluded,
    /// Why the cell or row is unusable. The reason never quotes the cell.
    Rejected(String),
}

impl<'a> List<'a> {
    pub(crate) fn new(sheets: &'a [Sheet], options: &'a Options<'a>) -> Result<Self, ListError> {
        let mut layouts: Vec<_> = sheets
            .iter()
            .filter(|sheet| is_chosen(sheet, options.sheet))
            .map(|sheet| Layout::of(sheet, options.region))
            .collect();
        if let (Some(name), []) = (options.sheet, &layouts[..]) {
            return Err(ListError::NoSuchSheet(name.to_owned()));
        }

        // One of the other columns may say who consents.
        if layouts
            .iter()
            .any(|layout| layout.columns.len() > 1 && layout.has_unreadable_headings())
        {
            return Err(ListError::UnknownEncoding);
        }

        for layout in &layouts {
            if let Some(row) = layout.other_table() {
                return Err(ListError::OtherTable(layout.locate(&format!("row {row}"))));
            }
        }

        let filters = select::filters(&mut layouts, options)?;
        let selections = match select::select(&layouts, options) {
            // The numbers may be in the overlong rows, which are reported as entries.
            Err(ListError::NoNumbers)
                if !sheets.iter().all(|sheet| sheet.overlong_rows.is_empty()) =>
            {
                layouts.iter().map(|_| Selection::default()).collect()
            }
            selections => selections?,
        };

        let sheets: Vec<_> = layouts
            .into_iter()
            .zip(selections)
            .zip(filters)
            .map(|((layout, selection), filter)| SelectedSheet {
                meanings: filter
                    .columns()
                    .map(|column| (column, layout.meaning(column, false)))
                    .collect(),
                layout,
                selection,
                filter,
                options,
            })
            .collect();
        for sheet in &sheets {
            let place = |column| {
                let name = sheet.layout.describe(column);
                sheet.layout.locate(&format!("column {name}"))
            };
            if let Some(column) = sheet.column_with_refusals_and(Some(true)) {
                return Err(ListError::BothAnswers(place(column)));
            }
            if let Some(column) = sheet.column_where_all_consent() {
                let place = place(column);
                if options.conditions.is_empty() {
                    return Err(ListError::AllConsent(place));
                }
                if let Some(condition) = sheet.condition_for_refusals(column) {
                    return Err(ListError::SelectsConsent { place, condition });
                }
            }
        }

        let list = Self {
            notes: sheets.iter().flat_map(SelectedSheet::notes).collect(),
            sheets,
        };

        if list
            .entries()
            .all(|entry| entry.finding == Finding::Skipped)
        {
            return Err(ListError::NoNumbers);
        }
        Ok(list)
    }

    /// Reasons to think that the conditions select other rows than were meant, or that a note marks
    /// the only customers who refuse.
    pub(crate) fn warnings(&self) -> Vec<Remark> {
        let mut warnings = Vec::new();
        for sheet in &self.sheets {
            warnings.extend(sheet.filter.warnings(&sheet.layout, Doubted::AnyOther));
            if let Some(column) = sheet.column_with_refusals_and(None) {
                let name = sheet.layout.locate(&sheet.layout.describe(column));
                warnings.push(remark!(
                    "PARTLY_MARKED",
                    "column {name} says of only some rows that they refuse, and every row is imported. If the others have not opted out, select rows with a condition",
                    "{name} 열에는 일부 행만 수신 거부로 적혀 있지만 모든 행을 등록합니다. 나머지가 거부한 고객이 아니라면 조건을 적어 주세요"
                ));
            }
        }
        warnings
    }

    /// Whether the conditions select customers by what they say about advertising, and not about all texts.
    pub(crate) fn selects_by_advertising(&self) -> bool {
        let conditions = || {
            self.sheets.iter().flat_map(|sheet| {
                let meanings = sheet.meanings.iter();
                meanings.map(|(column, meaning)| (meaning, sheet.filter.wanted(*column)))
            })
        };

        conditions().any(|(meaning, _)| meaning.is_about_advertising)
            && !conditions()
                .any(|(meaning, wanted)| meaning.may_refuse_more_than_advertising(wanted))
    }

    /// Whether a column that is not read may hold phone numbers.
    pub(crate) fn has_unread_numbers(&self) -> bool {
        self.sheets.iter().any(SelectedSheet::has_unread_numbers)
    }

    pub(crate) fn entries(&self) -> impl Iterator<Item = Entry> {
        self.sheets.iter().flat_map(|selected| {
            let sheet = selected.layout.sheet;
            let overlong = sheet
                .overlong_rows
                .iter()
                .map(|row| selected.row_entry(*row, rejected(LineError::TooLong)));
            let joined = sheet.joined_rows.iter().map(|row| {
                let reason = "has a quotation mark that joins the following rows. Remove it";
                selected.row_entry(*row, rejected(reason))
            });

            overlong
                .chain(joined)
                .chain(sheet.rows().flat_map(|row| selected.read_row(&row)))
        })
    }
}

struct SelectedSheet<'a> {
    layout: Layout<'a>,
    selection: Selection,
    filter: RowFilter,
    /// For each column with a condition.
    meanings: BTreeMap<u32, Meaning<'a>>,
    options: &'a Options<'a>,
}

impl<'a> SelectedSheet<'a> {
    /// The columns that are neither read as recipients nor ignored.
    fn other_columns(&self) -> impl Iterator<Item = (u32, Meaning<'a>)> {
        let layout = &self.layout;
        let is_other = |column: &&u32| {
            !layout.ignored.contains(column) && !self.selection.columns.contains(column)
        };
        let columns = layout.columns.keys().filter(is_other);
        columns.map(|column| (*column, layout.meaning(*column, false)))
    }

    fn imported_rows(&self) -> impl Iterator<Item = Row<'a>> {
        let has_recipient = |row: &Row<'_>| {
            self.selection.columns.iter().any(|column| {
                row.text_in(*column).is_some_and(|text| {
                    self.selection.holds_ids || text.contains(|c: char| c.is_numeric() || c == '@')
                })
            })
        };
        let rows = self.layout.rows();
        rows.filter(move |row| has_recipient(row) && self.filter.excludes(row).is_none())
    }

    /// A column in which every imported row consents, provided that no other column refuses. A
    /// condition on another column, such as a status, has its own reason to select those rows.
    fn column_where_all_consent(&self) -> Option<u32> {
        self.imported_rows().next()?;
        let cells = |column: u32| {
            self.imported_rows()
                .map(move |row| row.text_in(column).unwrap_or_default())
        };

        let (consenting, _) = self
            .other_columns()
            .filter(|(column, _)| {
                self.options.conditions.is_empty() || self.meanings.contains_key(column)
            })
            .find(|(column, meaning)| cells(*column).all(|text| meaning.plainly_consents(text)))?;
        let has_refusal = self.other_columns().any(|(column, meaning)| {
            cells(column).any(|text| meaning.objection(text).is_some_and(Objection::is_refusal))
        });
        (!has_refusal).then_some(consenting)
    }

    /// The condition that selects the refusals which a column's own condition has left out.
    fn condition_for_refusals(&self, column: u32) -> Option<String> {
        let meaning = self.meanings.get(&column)?;
        let mut rows = self.layout.sheet.rows_from(self.layout.heading_row);
        let heading = rows.next()?.text_in(column)?.to_owned();

        rows.find_map(|row| {
            let text = row.text_in(column)?;
            (meaning.answer(text) == Some(false)).then(|| format!("{heading}={text}"))
        })
    }

    /// A column in which some of the imported rows refuse messages, and others give this answer.
    fn column_with_refusals_and(&self, other: Option<bool>) -> Option<u32> {
        let columns = self.other_columns();
        let mut columns =
            Vec::from_iter(columns.map(|(column, meaning)| (column, meaning, [false; 2])));

        for row in self.imported_rows() {
            for (column, meaning, seen) in &mut columns {
                let text = row.text_in(*column).unwrap_or_default();
                let answer = meaning.answer(text);
                if [Some(false), other].contains(&answer) && !self.filter.asks_for(*column, text) {
                    seen[usize::from(answer == other)] = true;
                    if *seen == [true; 2] {
                        return Some(*column);
                    }
                }
            }
        }
        None
    }

    /// Whether a row fails only conditions that ask for its own refusal in another spelling.
    fn refuses_in_other_words(&self, row: &Row<'_>) -> bool {
        self.filter.failing(row).all(|column| {
            let text = row.text_in(column).unwrap_or_default();
            self.filter
                .asks_for_like(column, text, &self.meanings[&column])
        })
    }

    fn has_unread_numbers(&self) -> bool {
        self.layout.columns.iter().any(|(index, column)| {
            column.numbers > 0
                && !column.is_senders()
                && !self.selection.columns.contains(index)
                && !self.layout.ignored.contains(index)
        })
    }

    fn notes(&self) -> Vec<String> {
        let Self {
            layout, selection, ..
        } = self;

        let mut notes = Vec::new();
        if selection.columns.is_empty() && !layout.columns.is_empty() {
            notes.push(layout.locate("all rows: skipped, no phone column found"));
        }

        for (index, column) in &layout.columns {
            let is_read = selection.columns.contains(index);
            let count = column.numbers;
            let note = if is_read && selection.holds_ids {
                "read as ids, which block no phone number".to_owned()
            } else if is_read && count > 0 && column.phones == 0 {
                "read, but has no recognised phone number; check the column".to_owned()
            } else if is_read && (layout.columns.len() > 1 || !layout.sheet.name.is_empty()) {
                "read as recipients".to_owned()
            } else if !is_read
                && count > 0
                && !column.is_senders()
                && !layout.ignored.contains(index)
            {
                format!("not read; cells that may hold phone numbers: {count}")
            } else {
                continue;
            };
            notes.push(layout.locate(&format!("column {}: {note}", layout.describe(*index))));
        }
        notes
    }

    fn row_entry(&self, row: u32, finding: Finding) -> Entry {
        Entry {
            place: self.layout.locate(&format!("row {row}")),
            finding,
        }
    }

    fn read_row(&self, row: &Row<'_>) -> Vec<Entry> {
        let is_title = row.number <= self.layout.heading_row;
        // A cell whose value is unknown, such as a formula without a result, must not exclude its
        // row.
        let is_known = |column: &u32| {
            row.text_in(*column).is_none_or(|text| {
                !text.starts_with('=') && !text.contains(char::REPLACEMENT_CHARACTER)
            })
        };
        if !is_title && self.filter.excludes(row).filter(is_known).is_some() {
            let finding = if self.refuses_in_other_words(row) {
                rejected(OTHER_SPELLING)
            } else {
                Finding::Excluded
            };
            return vec![self.row_entry(row.number, finding)];
        }

        let mut entries = Vec::new();
        let mut has_number = false;
        for cell in &row.cells {
            let content = Content::of(cell.text, self.options.region);
            has_number |= content.is_number();

            let findings = if !self.selection.columns.contains(&cell.column) {
                Vec::from_iter(self.report_stray(cell, &content))
            } else if is_title && content.is_number() {
                vec![rejected("has a phone number above the headings")]
            } else if is_title {
                continue;
            } else if content.is_number() && self.needs_country_code(row, cell) {
                vec![rejected(
                    "has its country code in another cell. Join both in one column",
                )]
            } else {
                self.read_recipients(cell.text, content)
            };

            for finding in findings {
                let place = format!("row {}, column {}", row.number, column_name(cell.column));
                entries.push(Entry {
                    place: self.layout.locate(&place),
                    finding,
                });
            }
        }

        if self.selection.columns.is_empty() {
            return entries;
        }

        // A row without a recipient is either a label or an error.
        let repeats_heading = |cell: &Cell<'_>| {
            self.selection.columns.contains(&cell.column)
                && Heading::of(cell.text) == Some(Heading::Phone)
        };
        let has_recipient = entries
            .iter()
            .any(|entry| matches!(entry.finding, Finding::Recipient(_)));
        let is_label = || is_annotation(row.cells[0].text) || row.cells.iter().any(repeats_heading);
        if (is_title && entries.is_empty()) || (!has_number && !has_recipient && is_label()) {
            return vec![self.row_entry(row.number, Finding::Skipped)];
        }
        if entries.is_empty() {
            entries.push(self.row_entry(row.number, rejected("has no recipient")));
        }
        entries
    }

    /// Whether another cell of the row has a country code that makes this a different number.
    fn needs_country_code(&self, row: &Row<'_>, number: &Cell<'_>) -> bool {
        let region = self.options.region;
        let is_code = |cell: &&Cell<'_>| {
            self.layout.columns[&cell.column].heading == Some(Heading::CountryCode)
                || (cell.column + 1 == number.column && cell.text.starts_with('+'))
        };
        let code = row
            .cells
            .iter()
            .filter(is_code)
            .find(|cell| matches!(cell.text.parse(), Ok(1..1_000_u16)));

        code.is_some_and(|code| {
            !recipient::keys(number.text, region)
                .contains(&recipient::keys_in_country(number.text, region, Some(code.text))[0])
        })
    }

    fn read_recipients(&self, text: &str, content: Content) -> Vec<Finding> {
        match content {
            Content::Phones { .. } | Content::Broken(_) => numbers_of(content),
            _ if text.contains(char::REPLACEMENT_CHARACTER) => {
                vec![rejected("has an unknown encoding; save the file as UTF-8")]
            }
            _ if text.starts_with('=') => {
                vec![rejected(
                    "is a formula without a result; open the file in a spreadsheet and save it",
                )]
            }
            Content::Email | Content::Identifier if self.options.accepts_ids => {
                vec![Finding::Recipient(text.to_owned())]
            }
            _ if self.selection.holds_ids && text.contains(char::is_alphanumeric) => {
                vec![Finding::Recipient(text.to_owned())]
            }
            // One of several phone columns often has a dash or a remark.
            _ if self.selection.columns.len() > 1 && !text.contains(char::is_numeric) => Vec::new(),
            _ => vec![rejected(RecipientError::NotAPhoneNumber)],
        }
    }

    /// Reports a phone number in a column that is not read, unless the user has chosen the columns.
    fn report_stray(&self, cell: &Cell<'_>, content: &Content) -> Option<Finding> {
        let Content::Phones { confidence, .. } = *content else {
            return None;
        };

        // Bare digits in a remark are usually an order number. The column's note counts them.
        let column = &self.layout.columns[&cell.column];
        let is_phone = column.is_phone(confidence)
            && !column.is_toll_free()
            && (confidence == Confidence::Certain || !has_words(cell.text));
        if !is_phone || self.selection.is_explicit || self.layout.ignored.contains(&cell.column) {
            return None;
        }

        Some(rejected(
            "has a phone number outside the phone column. Choose the columns to read with --column",
        ))
    }
}

/// The phone numbers in one cell, and what is wrong with it.
pub(crate) fn numbers_in(text: &str, region: Region) -> Vec<Finding> {
    numbers_of(Content::of(text, region))
}

fn numbers_of(content: Content) -> Vec<Finding> {
    match content {
        Content::Phones {
            numbers,
            has_leftover,
            ..
        } => {
            let mut findings = Vec::from_iter(numbers.into_iter().map(Finding::Recipient));
            if has_leftover {
                findings.push(rejected(
                    "also has digits that are not a complete phone number",
                ));
            }
            findings
        }
        Content::Broken(error) => vec![rejected(error)],
        _ => vec![rejected(RecipientError::NotAPhoneNumber)],
    }
}

fn rejected(reason: impl ToString) -> Finding {
    Finding::Rejected(reason.to_string())
}

#[cfg(test)]
mod tests;
