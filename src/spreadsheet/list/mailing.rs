//! A list to send to: one sheet, one phone column, and columns that fill variables. Unlike a list
//! of opt-outs, it is read narrowly, because a wrong guess would send a message to a stranger.
//!
//! A row is invalid if stray quotes have joined it with the next rows. A CSV row with more fields than
//! the headings is invalid if more than the phone column is used. One with fewer fields is invalid if
//! a column after the phone column is used, and is otherwise sent with a warning.

use std::cell::OnceCell;
use std::collections::BTreeSet;

use super::cell::Content;
use super::filter::{Condition, Doubted, RowFilter};
use super::layout::{Column, Layout};
use super::phone_column;
pub(crate) use super::value::{check_quotable, check_readable, value, without_text_mark};
use crate::base::text::remark::{Remark, remark};
use crate::model::content::Number;
use crate::model::recipient::{Recipient, RecipientError, Region};
use crate::model::remark_code;
use crate::spreadsheet::meaning::cell::{is_annotation, is_booked, is_footer};
use crate::spreadsheet::meaning::heading::{self, Heading};
use crate::spreadsheet::meaning::{Meaning, Topic, comparable};
use crate::spreadsheet::table::{Row, Sheet, column_name};

/// What the user says about the file.
pub(crate) struct Choices<'a> {
    pub(crate) sheet: Option<&'a str>,
    pub(crate) column: Option<&'a str>,
    pub(crate) conditions: &'a [String],
    pub(crate) ignored: &'a [String],
    /// The column with the consent to advertising. The file need not have it.
    pub(crate) consent: Option<&'a str>,
    /// The file may have headings and no rows.
    pub(crate) allows_only_headings: bool,
    /// The file may be empty, because many programs print no headings for an empty result.
    pub(crate) allows_nothing: bool,
}

pub(crate) struct Mailing<'a> {
    pub(super) layout: Layout<'a>,
    pub(crate) phone_column: u32,
    pub(crate) filter: RowFilter,
    /// Advertising reads consent more strictly.
    pub(crate) is_advertising: bool,
    region: Region,
    customers: OnceCell<Customers>,
}

/// What the rows with a phone number are like. This distinguishes a footer from a customer whose
/// number is missing.
#[derive(Default)]
struct Customers {
    /// The first words of those that begin like a footer or a comment, such as `contact` or `#`.
    first_words: BTreeSet<String>,
    /// The number of the last one that does not begin like a footer.
    last_row: u32,
}

impl<'a> Mailing<'a> {
    pub(crate) fn new(
        sheets: &'a [Sheet],
        choices: &Choices<'_>,
        region: Region,
    ) -> Result<Self, Remark> {
        let is_blank = |sheet: &Sheet| sheet.rows().chain(sheet.hidden_rows()).next().is_none();
        if choices.allows_nothing
            && let Some(sheet) = sheets.first()
            && sheets.iter().all(is_blank)
        {
            return Ok(Self::unfiltered(Layout::of(sheet, region), 0, region));
        }

        let chosen = phone_column::choose_sheet(sheets, choices.sheet, region);
        let (mut layout, only_heading) = match chosen {
            Ok(layout) => (layout, None),
            Err(remark) => {
                let may_be_empty = choices.allows_only_headings
                    && (remark.code == remark_code::NO_NUMBERS || choices.sheet.is_some());
                match phone_column::only_headings(sheets, choices, region) {
                    Some((layout, column)) if may_be_empty => (layout, Some(column)),
                    _ => return Err(remark),
                }
            }
        };

        if let Some(row) = layout.other_table() {
            return Err(remark!(
                "OTHER_HEADINGS",
                "row {row} begins another table. Give it the same columns as the first, or upload it separately",
                "{row}행부터 열 구성이 다른 표가 시작됩니다. 첫 표와 열을 맞추거나 따로 올려 주세요"
            ));
        }

        layout.ignored = choices
            .ignored
            .iter()
            .map(|name| layout.column(name))
            .collect::<Result<_, _>>()?;
        layout.consent = choices.consent.and_then(|name| layout.column(name).ok());

        let mut filter = RowFilter::default();
        for condition in choices.conditions {
            let condition = Condition::parse(condition)?;
            filter.add(layout.column(condition.column)?, &condition);
        }

        let phone_column = match (only_heading, choices.column) {
            (Some(column), _) => column,
            (None, Some(name)) => layout.column(name)?,
            (None, None) => phone_column::detect(&layout)?,
        };
        Ok(Self {
            filter,
            ..Self::unfiltered(layout, phone_column, region)
        })
    }

    fn unfiltered(layout: Layout<'a>, phone_column: u32, region: Region) -> Self {
        Self {
            layout,
            phone_column,
            filter: RowFilter::default(),
            is_advertising: false,
            region,
            customers: OnceCell::new(),
        }
    }

    /// Reads a file for a person who has yet to choose, so a choice that does not fit the file is
    /// no error. Also returns the sheets with phone numbers, and whether the phone column is chosen
    /// or certain.
    pub(crate) fn to_survey(
        sheets: &'a [Sheet],
        choices: &Choices<'_>,
        region: Region,
    ) -> Result<(Self, Vec<String>, bool), Remark> {
        let mut layouts = phone_column::sheets_with_recipients(sheets, region)?;
        let names = Vec::from_iter(layouts.iter().map(|layout| layout.sheet.name.clone()));
        let chosen = names
            .iter()
            .position(|name| choices.sheet.map(comparable) == Some(comparable(name)));
        let mut layout = layouts.swap_remove(chosen.unwrap_or(0));
        layout.consent = choices.consent.and_then(|name| layout.column(name).ok());

        let named = choices.column.and_then(|name| layout.column(name).ok());
        let certain = named.or_else(|| phone_column::detect(&layout).ok());
        let phone_column = certain
            .or_else(|| layout.candidates(false).first().copied())
            .unwrap_or(0);

        let mailing = Self::unfiltered(layout, phone_column, region);
        Ok((mailing, names, certain.is_some()))
    }

    /// Whether a condition names the statuses that are sent.
    pub(crate) fn selects_status(&self) -> bool {
        self.filter.columns().any(|column| {
            let is_status = self.title(column).is_some_and(heading::is_status);
            let mut wanted = self.filter.wanted(column);
            wanted.any(|value| is_status || is_booked(value))
        })
    }

    /// How the cells of a column are read, depending on whether the text quotes it.
    pub(crate) fn meaning(&self, column: u32, is_quoted: bool) -> Meaning<'a> {
        let meaning = self.layout.meaning(column, is_quoted);
        if !self.is_advertising {
            return meaning;
        }
        meaning.in_advertising(
            self.filter.wanted(column).next().is_some(),
            self.filter.selected_answer(column),
        )
    }

    pub(crate) fn is_ignored(&self, column: u32) -> bool {
        self.layout.ignored.contains(&column)
    }

    pub(crate) fn ignored_columns(&self) -> impl Iterator<Item = u32> {
        self.layout.ignored.iter().copied()
    }

    /// Refuses a column that is both used and dismissed.
    pub(crate) fn check_ignored(&self, used: &[u32]) -> Result<(), Remark> {
        let Some(column) = used.iter().find(|column| self.is_ignored(**column)) else {
            return Ok(());
        };

        let name = self.describe(*column);
        Err(remark!(
            "IGNORED_COLUMN",
            "column {name} is needed, so it cannot be ignored",
            "{name} 열은 발송에 쓰이므로 무시할 수 없습니다"
        ))
    }

    pub(crate) fn filter_warnings(&self, has_seen_values: bool) -> Vec<Remark> {
        let doubted = if has_seen_values {
            Doubted::Empty
        } else {
            Doubted::Synonyms
        };
        self.filter.warnings(&self.layout, doubted)
    }

    /// The columns with a heading, or with content in the first rows.
    pub(crate) fn columns(&self) -> impl Iterator<Item = u32> {
        self.layout.columns.keys().copied()
    }

    /// The columns with the recipient's name: two if first and last names are separate.
    pub(crate) fn name_columns(&self) -> Vec<u32> {
        let is_name = |column: &u32| {
            self.title(*column).is_some_and(heading::is_name)
                && self.layout.columns[column].numbers == 0
                && !self.is_ignored(*column)
        };
        self.columns().filter(is_name).take(2).collect()
    }

    /// Whether a row's first cell is like a footer's. Only a guess, because `Contact` can also be a
    /// type of customer.
    pub(crate) fn begins_like_footer(&self, row: &Row<'_>) -> bool {
        row.cells
            .iter()
            .find(|cell| cell.column != self.phone_column)
            .is_some_and(|first| {
                is_footer(first.text)
                    && (first.column == row.cells[0].column
                        || self.phone_column == 0 && first.text.starts_with('※'))
            })
    }

    /// Whether a row begins like a footer, and nothing suggests that it is a customer's.
    pub(crate) fn is_footer(&self, row: &Row<'_>) -> bool {
        self.begins_like_footer(row)
            && !self.has_number(row)
            && row.number > self.customers().last_row
            && !self.begins_like_a_customer(row)
    }

    fn begins_like_a_customer(&self, row: &Row<'_>) -> bool {
        first_word(row).is_some_and(|word| {
            !word.starts_with('※') && self.customers().first_words.contains(&word)
        })
    }

    fn customers(&self) -> &Customers {
        self.customers.get_or_init(|| {
            let mut customers = Customers::default();
            for row in self.rows().filter(|row| self.has_number(row)) {
                let is_labelled = self.begins_like_footer(&row);
                if is_labelled || is_annotation(row.cells[0].text) {
                    customers.first_words.extend(first_word(&row));
                }
                if !is_labelled {
                    customers.last_row = row.number;
                }
            }
            customers
        })
    }

    /// Whether the phone cell is meant as a phone number, even as a wrong one.
    fn has_number(&self, row: &Row<'_>) -> bool {
        row.text_in(self.phone_column)
            .is_some_and(|text| Content::of(text, self.region).is_number())
            || self.number(row, self.region).is_ok()
    }

    /// Whether a CSV row has fewer fields than there are headings. The missing one may be any of
    /// them.
    pub(crate) fn is_short(&self, row: &Row<'_>) -> bool {
        self.last_heading()
            .zip(self.sheet().width(row.number))
            .is_some_and(|(last, fields)| fields <= last)
    }

    fn last_heading(&self) -> Option<u32> {
        let mut titled = self.layout.columns_where(|column| column.title.is_some());
        titled.next_back()
    }

    pub(crate) fn sheet(&self) -> &'a Sheet {
        self.layout.sheet
    }

    /// The column with this heading, letter or position.
    pub(crate) fn column(&self, name: &str) -> Result<u32, Remark> {
        self.layout.column(name)
    }

    /// The column with this heading, ignoring case, spaces and punctuation.
    pub(crate) fn column_titled(&self, name: &str) -> Result<u32, Remark> {
        self.layout.only_column(name, &self.layout.titled(name))
    }

    pub(super) fn title(&self, column: u32) -> Option<&'a str> {
        self.layout.columns.get(&column)?.title
    }

    pub(crate) fn topic(&self, column: u32) -> Topic {
        self.title(column).map_or(Topic::Unknown, heading::topic)
    }

    /// A name that finds the column again in a later version of the file.
    pub(crate) fn name_of(&self, column: u32) -> String {
        match self.title(column) {
            Some(title) => title.to_owned(),
            None => column_name(column),
        }
    }

    /// A name that finds only this column: its heading, or else its letter.
    pub(crate) fn unique_name(&self, column: u32) -> String {
        let name = self.name_of(column).replace(['\r', '\n'], " ");
        if self.column(&name).is_ok_and(|found| found == column) {
            name
        } else {
            column_name(column)
        }
    }

    pub(crate) fn describe(&self, column: u32) -> String {
        self.layout.describe(column)
    }

    pub(crate) fn describe_all(&self, columns: &[u32]) -> String {
        self.layout.describe_all(columns)
    }

    /// The visible rows below the headings.
    pub(crate) fn rows(&self) -> impl Iterator<Item = Row<'a>> {
        self.layout.rows()
    }

    /// The visible rows, and then the hidden ones.
    pub(crate) fn all_rows(&self) -> impl Iterator<Item = Row<'a>> {
        self.rows().chain(self.sheet().hidden_rows())
    }

    /// The rows that have a phone cell, which omits the free slots of an appointment book.
    pub(crate) fn rows_with_phone(&self) -> impl Iterator<Item = Row<'a>> {
        self.rows()
            .filter(|row| row.cell_in(self.phone_column).is_some())
    }

    /// The rows above the headings. Hidden ones are not among them.
    pub(crate) fn titles(&self) -> impl Iterator<Item = Row<'a>> {
        self.sheet()
            .rows()
            .take_while(|row| row.number < self.layout.heading_row)
    }

    /// Whether a row is a total, a comment or a repeated heading.
    pub(crate) fn is_annotation(&self, row: &Row<'_>) -> bool {
        (self.layout.repeats_headings(row)
            || is_annotation(row.cells[0].text) && !self.begins_like_a_customer(row))
            && !row
                .cells
                .iter()
                .any(|cell| Content::of(cell.text, self.region).is_number())
    }

    /// Refuses a row that is really several rows, and a CSV row whose used cells may be in the
    /// wrong columns. An unquoted separator, as in `12,000`, or a missing one shifts the rest of the
    /// row. The columns up to the phone column are in place if the number is valid.
    pub(crate) fn check_structure(&self, row: &Row<'_>, used: &[u32]) -> Result<(), Remark> {
        if self.sheet().joined_rows.binary_search(&row.number).is_ok() {
            return Err(remark!(
                "JOINED_ROWS",
                "a quotation mark joins the following rows into one cell. Remove it, or save the file as xlsx if the cell is correct",
                "따옴표 때문에 다음 행들이 한 칸으로 합쳐졌습니다. 따옴표를 지우거나, 내용이 맞다면 xlsx로 저장해 주세요"
            ));
        }

        if self.is_short(row) && used.iter().any(|column| *column > self.phone_column) {
            return Err(remark!(
                "MISSING_CELLS",
                "the row has fewer cells than there are headings, so its values may be in the wrong columns. Add the missing separators",
                "열 제목보다 칸이 적어 값이 다른 열로 밀렸을 수 있습니다. 빠진 칸을 채워 주세요"
            ));
        }

        let has_more_fields =
            self.sheet().width(row.number) > self.sheet().width(self.layout.heading_row);
        let is_wider = self
            .last_heading()
            .is_some_and(|last| has_more_fields || row.cells.iter().any(|cell| cell.column > last));
        if is_wider
            && used.iter().any(|column| *column != self.phone_column)
            && self.sheet().name.is_empty()
        {
            return Err(remark!(
                "EXTRA_CELLS",
                "the row has more cells than there are headings. Quote values that contain a comma, or add a heading",
                "열 제목보다 칸이 많습니다. 쉼표가 든 값을 따옴표로 묶거나 열 제목을 추가해 주세요"
            ));
        }
        Ok(())
    }

    pub(crate) fn number(&self, row: &Row<'_>, region: Region) -> Result<Number, Remark> {
        let text = match value(row, self.phone_column) {
            // `explain_number` has its own words for this.
            Err(remark) if remark.code == remark_code::DIGITS_LOST => {
                row.text_in(self.phone_column).unwrap_or_default()
            }
            text => text?,
        };
        let number = Number::parse(text, region).map_err(|_| explain_number(text, region))?;

        let is_code = |column: &Column<'_>| column.heading == Some(Heading::CountryCode);
        let columns = self.layout.columns_where(is_code);
        let mut codes = columns.filter_map(|column| row.text_in(column)?.parse::<u16>().ok());
        if codes.any(|code| code.to_string() != number.country()) {
            return Err(remark!(
                "INVALID_NUMBER",
                "the country code is in another cell. Write the number with + and its country code",
                "국가 번호가 다른 칸에 있습니다. +와 국가 번호를 붙여 한 칸에 적어 주세요"
            ));
        }
        Ok(number)
    }
}

fn first_word(row: &Row<'_>) -> Option<String> {
    row.cells[0]
        .text
        .split_whitespace()
        .next()
        .map(str::to_lowercase)
}

fn explain_number(text: &str, region: Region) -> Remark {
    match Recipient::parse(text, region) {
        Err(RecipientError::DigitsLost) => remark!(
            "INVALID_NUMBER",
            "the spreadsheet has cut digits off the number. Format the column as text and enter it again",
            "엑셀에서 번호 뒷자리가 잘렸습니다. 열을 텍스트 형식으로 바꾸고 다시 입력해 주세요"
        ),
        Err(RecipientError::SeveralNumbers) => remark!(
            "INVALID_NUMBER",
            "the cell has several phone numbers. Keep one",
            "전화번호가 여러 개입니다. 하나만 남겨 주세요"
        ),
        _ => remark!(
            "INVALID_NUMBER",
            "the cell is not a valid phone number. Check the digits, and remove any other text",
            "올바른 전화번호가 아닙니다. 자릿수를 확인하고 번호만 적어 주세요"
        ),
    }
}
