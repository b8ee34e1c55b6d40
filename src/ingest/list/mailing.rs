//! A list to send to: one sheet, one phone column, and columns that fill variables. Unlike a list of opt-outs, it is read
//! narrowly, because a wrong guess would send a message to a stranger.

use super::cell::Content;
use super::heading::{Heading, comparable, is_annotation};
use super::layout::Layout;
use crate::base::text::pattern::captures;
use crate::base::text::remark::{Remark, remark};
use crate::ingest::table::{Row, Sheet, column_name};
use crate::model::content::Number;
use crate::model::recipient::{Recipient, RecipientError, Region};

/// The phone column is detected from this many rows.
const SAMPLE_ROWS: usize = 200;

pub(crate) struct Mailing<'a> {
    layout: Layout<'a>,
    pub(crate) phone_column: u32,
    region: Region,
}

impl<'a> Mailing<'a> {
    /// Without a sheet or a phone column, there must be exactly one candidate.
    pub(crate) fn new(
        sheets: &'a [Sheet],
        sheet: Option<&str>,
        column: Option<&str>,
        region: Region,
    ) -> Result<Self, Remark> {
        let layout = choose_sheet(sheets, sheet, region)?;
        let phone_column = match (column, &layout.candidates(false)[..]) {
            (Some(name), _) => only_column(&layout, name, &layout.resolve(name))?,
            (None, [only]) => *only,
            (None, several) => {
                let names = describe_all(&layout, several);
                return Err(remark!(
                    "SEVERAL_PHONE_COLUMNS",
                    "several columns have phone numbers: {names}. Choose the phone column",
                    "전화번호가 있는 열이 여러 개입니다: {names}. 전화번호 열을 지정해 주세요"
                ));
            }
        };
        Ok(Self { layout, phone_column, region })
    }

    pub(crate) fn sheet(&self) -> &'a Sheet {
        self.layout.sheet
    }

    /// The column with this heading, letter or position.
    pub(crate) fn column(&self, name: &str) -> Result<u32, Remark> {
        only_column(&self.layout, name, &self.layout.resolve(name))
    }

    /// The column with this heading, ignoring case, spaces and punctuation.
    pub(crate) fn column_titled(&self, name: &str) -> Result<u32, Remark> {
        let mut found = self.layout.resolve(name);
        found.retain(|column| self.title(*column).is_some_and(|title| comparable(title) == comparable(name)));
        only_column(&self.layout, name, &found)
    }

    fn title(&self, column: u32) -> Option<&'a str> {
        self.layout.columns.get(&column)?.title
    }

    /// A name that finds the column again in a later version of the file.
    pub(crate) fn name_of(&self, column: u32) -> String {
        self.title(column).map_or_else(|| column_name(column), str::to_owned)
    }

    pub(crate) fn describe(&self, column: u32) -> String {
        self.layout.describe(column)
    }

    pub(crate) fn rows(&self) -> impl Iterator<Item = Row<'a>> {
        self.sheet().rows_from(self.layout.heading_row + 1)
    }

    /// The rows above the headings.
    pub(crate) fn titles(&self) -> impl Iterator<Item = Row<'a>> {
        self.sheet().rows().take_while(|row| row.number < self.layout.heading_row)
    }

    /// Whether a row is a total, a comment or a repeated heading.
    pub(crate) fn is_annotation(&self, row: &Row<'_>) -> bool {
        (self.repeats_headings(row) || is_annotation(row.cells[0].text))
            && !row.cells.iter().any(|cell| Content::of(cell.text, self.region).is_number())
    }

    fn repeats_headings(&self, row: &Row<'_>) -> bool {
        row.text_in(self.phone_column).is_some()
            && row.cells.iter().all(|cell| self.title(cell.column) == Some(cell.text))
    }

    /// Refuses a row that is really several rows, or that begins another table.
    pub(crate) fn check_structure(&self, row: &Row<'_>) -> Result<(), Remark> {
        if self.sheet().joined_rows.binary_search(&row.number).is_ok() {
            return Err(remark!(
                "JOINED_ROWS",
                "a quotation mark joins the following rows into one cell. Remove it, or save the file as xlsx if the cell is correct",
                "따옴표 때문에 다음 행들이 한 칸으로 합쳐졌습니다. 따옴표를 지우거나, 내용이 맞다면 xlsx로 저장해 주세요"
            ));
        }
        if self.title(self.phone_column).is_some_and(|title| row.text_in(self.phone_column) == Some(title)) {
            return Err(remark!(
                "OTHER_HEADINGS",
                "the row begins another table. Give it the same columns as the first, or upload it separately",
                "열 구성이 다른 표가 시작됩니다. 첫 표와 열을 맞추거나 따로 올려 주세요"
            ));
        }
        Ok(())
    }

    /// An unquoted separator, as in `12,000`, moves the rest of a CSV row into the wrong columns.
    pub(crate) fn check_width(&self, row: &Row<'_>) -> Result<(), Remark> {
        let last_heading = self.layout.columns.keys().rfind(|column| self.title(**column).is_some());
        let has_more_fields = self.sheet().width(row.number) > self.sheet().width(self.layout.heading_row);
        let is_wider = last_heading
            .is_some_and(|last| has_more_fields || row.cells.iter().any(|cell| cell.column > *last));
        if is_wider && self.sheet().name.is_empty() {
            return Err(remark!(
                "EXTRA_CELLS",
                "the row has more cells than there are headings. Quote values that contain a comma, or add a heading",
                "열 제목보다 칸이 많습니다. 쉼표가 든 값을 따옴표로 묶거나 열 제목을 추가해 주세요"
            ));
        }
        Ok(())
    }

    pub(crate) fn number(&self, row: &Row<'_>, region: Region) -> Result<Number, Remark> {
        let text = value(row, self.phone_column)?;
        let number = Number::parse(text, region).map_err(|_| explain_number(text, region))?;
        let columns =
            self.layout.columns.iter().filter(|(_, column)| column.heading == Some(Heading::CountryCode));
        let mut codes = columns.filter_map(|(column, _)| row.text_in(*column)?.parse::<u16>().ok());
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

/// The text of a cell, if a customer could be shown it.
pub(crate) fn value<'a>(row: &Row<'a>, column: u32) -> Result<&'a str, Remark> {
    let is_error =
        |text: &str| text.starts_with('#') && captures!(r"^#(##+|N/A|[A-Z/0]+[!?])$", text).is_some();
    match row.text_in(column) {
        None => Err(remark!("EMPTY_CELL", "the cell is empty", "칸이 비어 있습니다")),
        Some(text) if text.contains(is_unreadable) => Err(remark!(
            "UNREADABLE_CELL",
            "the cell has unreadable characters. Retype it, or save the file as xlsx or CSV (UTF-8)",
            "읽을 수 없는 글자가 있습니다. 다시 입력하거나 xlsx나 CSV(UTF-8)로 저장해 주세요"
        )),
        Some(text) if is_error(text) => Err(remark!(
            "UNREADABLE_CELL",
            "the cell shows {text}. Correct its formula or its format",
            "칸에 {text} 오류가 있습니다. 수식이나 표시 형식을 고쳐 주세요"
        )),
        Some(text) => Ok(text),
    }
}

fn is_unreadable(character: char) -> bool {
    character == char::REPLACEMENT_CHARACTER || (character.is_control() && !character.is_whitespace())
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

fn choose_sheet<'a>(sheets: &'a [Sheet], name: Option<&str>, region: Region) -> Result<Layout<'a>, Remark> {
    let layouts = sheets.iter().map(|sheet| Layout::of_first_rows(sheet, region, SAMPLE_ROWS));
    let mut layouts: Vec<_> = layouts.filter(|layout| !layout.candidates(false).is_empty()).collect();
    if layouts.is_empty() {
        return Err(remark!("NO_NUMBERS", "the file has no phone numbers", "파일에 전화번호가 없습니다"));
    }
    let names = layouts.iter().map(|layout| layout.sheet.name.as_str()).collect::<Vec<_>>().join(", ");
    // A CSV file has one sheet without a name.
    layouts.retain(|layout| {
        names.is_empty() || name.is_none_or(|name| comparable(name) == comparable(&layout.sheet.name))
    });
    layouts.pop().filter(|_| layouts.is_empty()).ok_or_else(|| {
        remark!(
            "CHOOSE_SHEET",
            "choose one of the sheets that have phone numbers: {names}",
            "전화번호가 있는 시트 중 하나를 지정해 주세요: {names}"
        )
    })
}

fn only_column(layout: &Layout<'_>, name: &str, found: &[u32]) -> Result<u32, Remark> {
    match found {
        [only] => Ok(*only),
        [] => {
            let names = describe_all(layout, &Vec::from_iter(layout.columns.keys().copied()));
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

fn describe_all(layout: &Layout<'_>, columns: &[u32]) -> String {
    columns.iter().take(30).map(|column| layout.describe(*column)).collect::<Vec<_>>().join(", ")
}
