//! Finds the heading row of a sheet and the columns that hold recipients.

use std::collections::{BTreeMap, BTreeSet};

use super::cell::{Content, has_words, is_date};
use super::phone_column::is_plain_phone_heading;
use crate::base::text::pattern::is_match;
use crate::base::text::remark::{Remark, remark};
use crate::model::recipient::{self, Confidence, Region};
use crate::spreadsheet::meaning::cell::{is_annotation, is_unreadable};
use crate::spreadsheet::meaning::heading::Heading;
use crate::spreadsheet::meaning::{Meaning, comparable};
use crate::spreadsheet::table::{Cell, Row, Sheet, column_name};

/// The heading row is among this many non-empty rows.
const TOP_ROWS: usize = 30;

pub(super) struct Layout<'a> {
    pub(super) sheet: &'a Sheet,
    /// The number of the heading row, or zero. Rows above it are titles.
    pub(super) heading_row: u32,
    pub(super) columns: BTreeMap<u32, Column<'a>>,
    /// Columns that the user has dismissed.
    pub(super) ignored: BTreeSet<u32>,
    /// The column in which, as the user has said, the consent is.
    pub(super) consent: Option<u32>,
}

/// A column's heading, and how many cells of each kind are below it.
#[derive(Default)]
pub(super) struct Column<'a> {
    pub(super) title: Option<&'a str>,
    pub(super) heading: Option<Heading>,
    pub(super) cells: usize,
    /// Cells with anything that may be meant as a phone number.
    pub(super) numbers: usize,
    /// Cells with a number that `is_phone` accepts.
    pub(super) phones: usize,
    /// Those that have no words, and do not look like an amount or a time.
    pub(super) phones_without_words: usize,
    /// Those that are written as phone numbers, and not as bare digits that could be ids.
    pub(super) certain_phones: usize,
    /// How many of the first `numbers` are toll-free.
    toll_free: usize,
    emails: usize,
    identifiers: usize,
}

/// Evidence that a column holds the recipients.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Evidence {
    Weak,
    Moderate,
    Strong,
}

impl Column<'_> {
    /// Whether a number in this column is a phone number rather than an id.
    pub(super) fn is_phone(&self, confidence: Confidence) -> bool {
        let required = match self.heading {
            Some(Heading::OtherNumber) => Confidence::Certain,
            _ => Confidence::Likely,
        };
        confidence >= required
    }

    /// Whether all its numbers are toll-free, which a customer's rarely is.
    pub(super) fn is_toll_free(&self) -> bool {
        self.numbers > 0 && self.toll_free == self.numbers
    }

    /// Whether its numbers are the sender's own: they are toll-free, and its heading raises no doubt.
    pub(super) fn is_senders(&self) -> bool {
        self.is_toll_free() && self.heading.is_none()
    }

    fn count(&mut self, text: &str, region: Region) {
        let content = Content::of(text, region);
        self.cells += 1;
        if content.is_number() && self.toll_free == self.numbers {
            self.toll_free += usize::from(recipient::is_toll_free(text, region));
        }
        self.numbers += usize::from(content.is_number());

        match content {
            Content::Phones { confidence, .. } if self.is_phone(confidence) => {
                self.phones += 1;
                self.certain_phones += usize::from(confidence == Confidence::Certain);
                let is_quantity =
                    is_match!(r"^\d{1,3}(,\d{3})+$|^[1-9]\d*\.\d*[1-9]\d*$|\d:\d\d", text);
                self.phones_without_words += usize::from(!has_words(text) && !is_quantity);
            }
            Content::Email => self.emails += 1,
            Content::Identifier => self.identifiers += 1,
            _ => {}
        }
    }

    /// The evidence that this column holds the recipients. Email addresses count for more in the
    /// first column, because release 0.1.0 read that one.
    fn evidence(&self, is_first: bool, accepts_ids: bool) -> Option<Evidence> {
        let is_majority = |count: usize| count > 0 && 2 * count >= self.cells;
        let has_emails = accepts_ids && is_majority(self.emails);

        match self.heading {
            _ if self.is_toll_free() => Some(Evidence::Weak),
            Some(Heading::Phone | Heading::Recipient) if self.numbers > 0 => Some(Evidence::Strong),
            _ if is_majority(self.phones_without_words) || (is_first && has_emails) => {
                Some(Evidence::Strong)
            }
            _ if self.phones > 0 || has_emails => Some(Evidence::Moderate),
            Some(Heading::OtherNumber) => None,
            _ => (self.numbers > 0).then_some(Evidence::Weak),
        }
    }
}

impl<'a> Layout<'a> {
    pub(super) fn of(sheet: &'a Sheet, region: Region) -> Self {
        Self::of_first_rows(sheet, region, usize::MAX)
    }

    pub(super) fn of_first_rows(sheet: &'a Sheet, region: Region, count: usize) -> Self {
        let headings = heading_row(sheet, region).or_else(|| guess_heading_row(sheet, region));
        Self::with_headings(sheet, headings, region, count)
    }

    /// The layout under the given heading row, from the sheet's first `count` rows.
    pub(super) fn with_headings(
        sheet: &'a Sheet,
        headings: Option<Row<'a>>,
        region: Region,
        count: usize,
    ) -> Self {
        let mut layout = Self {
            sheet,
            heading_row: 0,
            columns: BTreeMap::new(),
            ignored: BTreeSet::new(),
            consent: None,
        };

        if let Some(row) = headings {
            layout.heading_row = row.number;
            for cell in row.cells {
                let column = Column {
                    title: Some(cell.text),
                    heading: Heading::of(cell.text),
                    ..Column::default()
                };
                layout.columns.insert(cell.column, column);
            }
        }

        for row in sheet.rows().take(count) {
            for cell in row.cells {
                let column = layout.columns.entry(cell.column).or_default();
                if row.number > layout.heading_row {
                    column.count(cell.text, region);
                }
            }
        }
        layout
    }

    /// The visible rows below the headings.
    pub(super) fn rows(&self) -> impl Iterator<Item = Row<'a>> + use<'a> {
        self.sheet.rows_from(self.heading_row + 1)
    }

    pub(super) fn columns_where(
        &self,
        test: impl Fn(&Column<'_>) -> bool,
    ) -> impl DoubleEndedIterator<Item = u32> {
        let found = self.columns.iter().filter(move |(_, column)| test(column));
        found.map(|(index, _)| *index)
    }

    /// The columns with the best evidence. More than one means that the sheet is ambiguous.
    pub(super) fn candidates(&self, accepts_ids: bool) -> Vec<u32> {
        let evidence = |index: &u32| {
            if self.ignored.contains(index) {
                return None;
            }
            self.columns[index].evidence(*index == 0, accepts_ids)
        };
        let Some(best) = self.columns.keys().filter_map(evidence).max() else {
            return Vec::new();
        };

        let starts_with_ids = accepts_ids
            && !self.ignored.contains(&0)
            && self
                .columns
                .get(&0)
                .is_some_and(|first| first.identifiers > 0);
        let is_candidate =
            |index: &u32| evidence(index) == Some(best) || (*index == 0 && starts_with_ids);
        self.columns.keys().copied().filter(is_candidate).collect()
    }

    /// The number of the first row with the headings of another table, whose columns may be in
    /// another order.
    pub(super) fn other_table(&self) -> Option<u32> {
        let is_heading = |cell: &&Cell<'_>| {
            matches!(Heading::of(cell.text), Some(Heading::Phone | Heading::Name))
                || self
                    .columns
                    .values()
                    .any(|one| one.title == Some(cell.text))
        };
        let has_headings = |row: &Row<'_>| {
            let mut phone_cells = row.cells.iter().filter_map(|cell| {
                let column = self.columns.get(&cell.column)?;
                (column.numbers > 0).then_some((column.title, cell.text))
            });
            let is_number = |text: &str| text.matches(char::is_numeric).count() > 6;

            // A customer without a number may have `Phone` and `Email` as values.
            phone_cells.clone().next().is_some()
                && !phone_cells.clone().any(|(_, text)| is_number(text))
                && (phone_cells
                    .any(|(title, text)| title == Some(text) || is_plain_phone_heading(text))
                    || row.cells.iter().filter(is_heading).count() > 1)
        };

        let rows = self.rows().chain(self.sheet.hidden_rows());
        let mut headings = rows.filter(has_headings);
        let other =
            headings.find(|row| row.number > self.heading_row && !self.repeats_headings(row));
        other.map(|row| row.number).filter(|_| self.heading_row > 0)
    }

    /// Whether a row says the same as the headings, or as a row above them.
    pub(super) fn repeats_headings(&self, row: &Row<'_>) -> bool {
        let words = |cell: &Cell<'_>| (cell.column, comparable(cell.text));
        let mut top = self
            .sheet
            .rows()
            .take_while(|top| top.number <= self.heading_row);
        top.any(|top| top.cells.iter().map(words).eq(row.cells.iter().map(words)))
    }

    pub(super) fn has_unreadable_headings(&self) -> bool {
        let mut titles = self.columns.values().filter_map(|column| column.title);
        titles.any(is_unreadable)
    }

    /// How the cells of a column are read, depending on whether the text quotes it.
    pub(super) fn meaning(&self, column: u32, is_quoted: bool) -> Meaning<'a> {
        let title = self.columns.get(&column).and_then(|column| column.title);
        let is_total = |row: &Row<'_>| {
            row.cells
                .first()
                .is_none_or(|cell| is_annotation(cell.text))
        };
        let values = || {
            let rows = self.rows().chain(self.sheet.hidden_rows());
            rows.filter(move |row| !is_total(row))
                .map(move |row| row.text_in(column).unwrap_or_default())
        };
        let is_stated = self.consent == Some(column);
        let is_quoted = is_quoted && !is_stated;
        Meaning::of(title.unwrap_or_default(), values, is_quoted, is_stated)
    }

    /// The columns with this heading, ignoring case, spaces and punctuation.
    pub(super) fn titled(&self, name: &str) -> Vec<u32> {
        let name = Some(comparable(name));
        Vec::from_iter(self.columns_where(|column| column.title.map(comparable) == name))
    }

    /// The columns that a heading, a letter, a position from 1 or `all` refers to.
    pub(super) fn resolve(&self, name: &str) -> Vec<u32> {
        let by_title = self.titled(name);
        let name = comparable(name);
        let has_phones = |column: &Column<'_>| column.evidence(false, false) > Some(Evidence::Weak);
        let is_at = |index: &u32| {
            column_name(*index).eq_ignore_ascii_case(&name) || name.parse() == Ok(index + 1)
        };

        if !by_title.is_empty() {
            by_title
        } else if name == "all" {
            self.columns_where(has_phones).collect()
        } else {
            self.columns.keys().copied().filter(is_at).collect()
        }
    }

    pub(super) fn column(&self, name: &str) -> Result<u32, Remark> {
        self.only_column(name, &self.resolve(name))
    }

    /// The one column that `name` has `found`. None or several are an error.
    pub(super) fn only_column(&self, name: &str, found: &[u32]) -> Result<u32, Remark> {
        match found {
            [only] => Ok(*only),
            // A blank sheet has no row that could lack the column.
            [] if self.columns.is_empty() => Ok(0),
            [] => {
                let names = self.describe_all(&Vec::from_iter(self.columns.keys().copied()));
                Err(remark!(
                    "MISSING_COLUMN",
                    "the file needs a column called {name:?}. Its columns are {names}",
                    "파일에 {name:?} 열이 필요합니다. 지금 있는 열: {names}"
                ))
            }
            _ => Err(remark!(
                "REPEATED_COLUMN",
                "several columns are called {name:?}. Rename all but one",
                "{name:?} 열이 여러 개입니다. 하나만 남기고 제목을 바꿔 주세요"
            )),
        }
    }

    pub(super) fn describe_all(&self, columns: &[u32]) -> String {
        columns
            .iter()
            .take(30)
            .map(|column| self.describe(*column))
            .collect::<Vec<_>>()
            .join(", ")
    }

    pub(super) fn describe(&self, index: u32) -> String {
        match self.columns.get(&index).and_then(|column| column.title) {
            Some(title) => format!("{} ({:.40})", column_name(index), title.replace('\n', " ")),
            None => column_name(index),
        }
    }

    /// Adds the sheet's name to a place: `sheet "May", row 3`, or just `row 3` in a text file.
    pub(super) fn locate(&self, place: &str) -> String {
        match self.sheet.name.as_str() {
            "" => place.to_owned(),
            name => format!("sheet \"{name}\", {place}"),
        }
    }
}

/// Whether a sheet has the name that the user has given. Without a name, every sheet is chosen.
pub(super) fn is_chosen(sheet: &Sheet, name: Option<&str>) -> bool {
    name.is_none_or(|name| comparable(name) == comparable(&sheet.name))
}

/// The last row with a known heading before the data starts.
fn heading_row(sheet: &Sheet, region: Region) -> Option<Row<'_>> {
    let mut known = None;
    let mut has_data_above = false;
    for row in sheet.rows().take(TOP_ROWS) {
        // Beside a known heading, `0-30` is a heading too, and no mistyped number.
        let has_headings = heading_columns(&row).next().is_some();
        let is_first_or_wider = known
            .as_ref()
            .is_none_or(|above: &Row<'_>| row.cells.len() > above.cells.len());
        let is_data = |text: &&str| match Content::of(text, region) {
            Content::Text | Content::Identifier => false,
            Content::Email => true,
            Content::Phones { confidence, .. } if confidence >= Confidence::Likely => true,
            _ if text.chars().filter(char::is_ascii_digit).count() > 8 => true,
            _ => !(has_headings && is_first_or_wider || is_range(text)),
        };
        let data: Vec<&str> = row
            .cells
            .iter()
            .map(|cell| cell.text)
            .filter(is_data)
            .collect();

        if !data.is_empty() {
            // A title may mention the shop's own number, so a number among words does not end the
            // search.
            let is_bare = |text: &&str| text.contains('@') || !has_words(text);
            if known.is_some() || data.iter().any(is_bare) {
                return known;
            }
            has_data_above = true;
        } else if has_headings
            && !known
                .as_ref()
                .is_some_and(|above| is_entry_below(&row, above))
        {
            known = Some(row);
        }
    }

    if has_data_above { None } else { known }
}

/// Whether a cell is a range such as `0-30`, as the headings of a report by age or amount are.
fn is_range(text: &str) -> bool {
    is_match!(
        r"^(0|[1-9]\d{0,2}) ?[-–~] ?[1-9]\d{0,2}$|^[1-9]\d{0,2}\+$",
        text
    )
}

fn heading_columns(row: &Row<'_>) -> impl Iterator<Item = u32> {
    row.cells
        .iter()
        .filter(|cell| Heading::of(cell.text).is_some())
        .map(|cell| cell.column)
}

/// Whether a row such as `Kim, no phone` fills the columns of a better heading row.
fn is_entry_below(row: &Row<'_>, above: &Row<'_>) -> bool {
    heading_columns(row).count() < heading_columns(above).count()
        && row.cells.len() <= above.cells.len()
        && heading_columns(above).all(|column| row.text_in(column).is_some())
}

/// Guesses the heading row of a sheet without a known heading: the last of the rows of plain words
/// or dates that precede the first phone number.
fn guess_heading_row(sheet: &Sheet, region: Region) -> Option<Row<'_>> {
    let has_number = |row: &Row<'_>| {
        row.cells
            .iter()
            .any(|cell| Content::of(cell.text, region).is_number() && !is_range(cell.text))
    };
    let first_data_row = sheet
        .rows()
        .take(TOP_ROWS)
        .position(|row| has_number(&row))?;

    let is_label = |text| {
        is_range(text)
            || matches!(Content::of(text, region), Content::Text)
                && (has_words(text) || is_date(text) || !text.contains(char::is_numeric))
    };
    sheet
        .rows()
        .take(first_data_row)
        .take_while(|row| row.cells.iter().all(|cell| is_label(cell.text)))
        .last()
}
