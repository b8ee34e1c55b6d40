//! The visible cells of an xls file. The library reads the values; formats, fonts and what is
//! hidden come from the records (MS-XLS, 2.4).

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::io::{self, Cursor};
use std::ops::RangeInclusive;

use calamine::{Reader, Xls};

use super::format::CellFormat;
use super::is_visible;
use crate::base::text::limits::invalid;
use crate::model::recipient::Region;
use crate::spreadsheet::table::sheet::{Flaw, Merge, Sheet, Usage};
use crate::spreadsheet::table::workbook::{
    END, ROW_OF_NUMBERS, check_xls_area, unreadable, word, xls_records,
};

const EXCEL_97: u16 = 0x0600;
const SHEET: u16 = 0x0085;
const FORMAT: u16 = 0x041e;
const STYLE: u16 = 0x00e0;
const FONT: u16 = 0x0031;
const FONT_IS_STRUCK: u16 = 0x08;
const COLUMNS: u16 = 0x007d;
const COLUMNS_ARE_HIDDEN: u16 = 0x01;
const FORMULA: u16 = 0x0006;
const CALCULATE_ON_LOAD: u16 = 0x02;
const MERGED_CELLS: u16 = 0x00e5;
const ROW: u16 = 0x0208;
const ROW_IS_HIDDEN: u16 = 0x20;
/// Formula, LabelSst, Number, Label and RK records, which start with a row, a column and a style.
const CELLS: [u16; 5] = [FORMULA, 0x00fd, 0x0203, 0x0204, 0x027e];

pub(super) fn read(bytes: &[u8], region: Region) -> io::Result<Vec<Sheet>> {
    let stream = xls_records(bytes)?;
    if word(&stream, 4) != EXCEL_97 {
        return Err(invalid(
            "the workbook is older than Excel 97. Save it as xlsx or CSV",
        ));
    }
    check_xls_area(&stream, Usage::in_agent())?;
    let mut workbook = Xls::new(Cursor::new(bytes)).map_err(unreadable)?;

    // What all sheets share: format codes, fonts, styles and where each sheet begins.
    let globals = |wanted| {
        records(&stream, 0)
            .filter(move |(kind, _)| *kind == wanted)
            .map(|(_, data)| data)
    };
    let codes: HashMap<u16, String> = globals(FORMAT)
        .map(|data| (word(data, 0), format_code(data)))
        .collect();
    let mut struck_fonts: Vec<bool> = globals(FONT)
        .map(|data| word(data, 2) & FONT_IS_STRUCK != 0)
        .collect();
    struck_fonts.insert(struck_fonts.len().min(4), false); // no font has the index 4
    let is_struck = |font: u16| struck_fonts.get(usize::from(font)) == Some(&true);
    let styles: Vec<(u16, bool)> = globals(STYLE)
        .map(|data| (word(data, 2), is_struck(word(data, 0))))
        .collect();
    let offsets =
        globals(SHEET).map(|data| usize::from(word(data, 0)) | usize::from(word(data, 2)) << 16);
    let is_1904 = workbook.has_1904_epoch();
    let listed = workbook.sheets_metadata().to_vec();

    let mut sheets = Vec::new();
    let mut usage = Usage::in_agent();
    let mut formats = HashMap::new();
    for (listed, offset) in listed.into_iter().zip(offsets) {
        if !is_visible(&listed) {
            continue;
        }

        let appearance = Appearance::read(&stream, offset);
        let range = workbook.worksheet_range(&listed.name).map_err(unreadable)?;
        let (top, left) = range.start().unwrap_or_default();
        let mut sheet = Sheet::named(listed.name);

        for (row, column, value) in range.used_cells() {
            let row = top + row as u32;
            let column = left + column as u32;
            let place = (row as u16, column as u16);
            let style = appearance
                .styles
                .get(&place)
                .and_then(|style| styles.get(usize::from(*style)));
            let (id, is_struck) = style.copied().unwrap_or_default();
            let code = codes.get(&id).map(String::as_str);
            let format = formats
                .entry(id)
                .or_insert_with(|| CellFormat::new(id.into(), code, region, is_1904));

            let mut shown = format.show(value);
            shown.is_struck = is_struck;
            shown.is_hidden = appearance.hidden_rows.contains(&place.0);
            if appearance.uncalculated.contains(&place) {
                shown.flaw = Some(Flaw::Uncalculated);
            }
            sheet.push_shown(row + 1, column, &shown, &mut usage)?;
        }

        sheet.fill_merges(&appearance.merges, &mut usage)?;
        sheet.hidden_columns = appearance.hidden_columns;
        sheets.push(sheet);
    }
    Ok(sheets)
}

/// What the library does not report about a sheet. Rows and columns count from 0, except the rows
/// of `merges`.
#[derive(Default)]
struct Appearance {
    styles: BTreeMap<(u16, u16), u16>,
    hidden_rows: BTreeSet<u16>,
    hidden_columns: Vec<RangeInclusive<u32>>,
    merges: Vec<Merge>,
    uncalculated: BTreeSet<(u16, u16)>,
}

impl Appearance {
    fn read(stream: &[u8], offset: usize) -> Self {
        let mut sheet = Self::default();
        for (kind, data) in records(stream, offset) {
            let row = word(data, 0);
            let column = word(data, 2);

            if kind == ROW && word(data, 12) & ROW_IS_HIDDEN != 0 {
                sheet.hidden_rows.insert(row);
            } else if kind == COLUMNS && word(data, 8) & COLUMNS_ARE_HIDDEN != 0 {
                sheet
                    .hidden_columns
                    .push(word(data, 0).into()..=word(data, 2).into());
            } else if kind == MERGED_CELLS {
                for range in data.get(2..).unwrap_or_default().as_chunks::<8>().0 {
                    let top = u32::from(word(range, 0));
                    let bottom = u32::from(word(range, 2));
                    let left = u32::from(word(range, 4));
                    sheet.merges.push((top + 1..=bottom + 1, left));
                }
            } else if kind == ROW_OF_NUMBERS {
                let cells =
                    (column..=u16::MAX).zip(data.get(4..).unwrap_or_default().as_chunks::<6>().0);
                for (column, cell) in cells {
                    sheet.styles.insert((row, column), word(cell, 0));
                }
            } else if CELLS.contains(&kind) {
                sheet.styles.insert((row, column), word(data, 4));
            }

            if kind == FORMULA
                && word(data, 14) & CALCULATE_ON_LOAD != 0
                && data.get(6..14) == Some(&[0; 8])
            {
                sheet.uncalculated.insert((row, column));
            }
        }
        sheet
    }
}

/// The type and data of each record of the substream that starts at `offset`.
fn records(stream: &[u8], mut offset: usize) -> impl Iterator<Item = (u16, &[u8])> {
    std::iter::from_fn(move || {
        let kind = word(stream, offset);
        let start = offset + 4;
        offset = start + usize::from(word(stream, offset + 2));
        (kind != END).then_some((kind, stream.get(start..offset)?))
    })
}

fn format_code(record: &[u8]) -> String {
    match record {
        [_, _, _, _, 0, latin1 @ ..] => latin1.iter().copied().map(char::from).collect(),
        _ => encoding_rs::UTF_16LE
            .decode(record.get(5..).unwrap_or_default())
            .0
            .into_owned(),
    }
}
