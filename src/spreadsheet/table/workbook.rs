//! Excel workbooks. Sizes are checked before the library allocates anything for their content.

use std::io::{self, Cursor, Read};

use calamine::{Data, Reader, SheetType, Xls, Xlsx};

use super::sheet::{Sheet, Usage};
use crate::base::text::limits::{self, invalid};

/// Serial numbers of the years 1900 to 9999. Any other value has a date format by mistake.
pub(super) const DATES: std::ops::Range<f64> = 0.0..2_958_466.0;
/// Types of xls records.
pub(super) const END: u16 = 0x000a;
pub(super) const ROW_OF_NUMBERS: u16 = 0x00bd;

/// Replaces any error of the library, which names its internals and may quote cells.
pub(super) fn unreadable<E>(_: E) -> io::Error {
    invalid(
        "the file is damaged, password-protected or not an Excel workbook. Save it as xlsx or CSV, without a password",
    )
}

pub(super) fn read_xlsx(bytes: &[u8], mut usage: Usage) -> io::Result<Vec<Sheet>> {
    check_unpacked_size(bytes)?;

    let mut workbook = Xlsx::new(Cursor::new(bytes)).map_err(unreadable)?;
    let mut sheets = Vec::new();
    for name in worksheet_names(workbook.sheets_metadata())? {
        let mut cells = workbook.worksheet_cells_reader(&name).map_err(unreadable)?;
        let mut sheet = Sheet::named(name);
        while let Some(cell) = cells.next_cell_with_formula().map_err(unreadable)? {
            let (row, column) = cell.pos;
            let text = match (Data::from(cell.value), cell.formula) {
                // Libraries write formulas without results. Such a cell must not pass for an empty
                // one.
                (Data::Empty, Some(formula)) => format!("={formula}"),
                (value, _) => display(&value),
            };
            sheet.push(row.saturating_add(1), column, &text, &mut usage)?;
        }

        sheet.sort_columns();
        sheets.push(sheet);
    }
    Ok(sheets)
}

pub(super) fn read_xls(bytes: &[u8], mut usage: Usage) -> io::Result<Vec<Sheet>> {
    check_xls_area(&xls_records(bytes)?, usage.clone())?;

    let mut workbook = Xls::new(Cursor::new(bytes)).map_err(unreadable)?;
    let mut sheets = Vec::new();
    for name in worksheet_names(workbook.sheets_metadata())? {
        let range = workbook.worksheet_range(&name).map_err(unreadable)?;
        let (top, left) = range.start().unwrap_or_default();
        let mut sheet = Sheet::named(name);
        for (row, column, value) in range.used_cells() {
            let row = top + row as u32 + 1;
            let column = left + column as u32;
            sheet.push(row, column, &display(value), &mut usage)?;
        }
        sheets.push(sheet);
    }
    Ok(sheets)
}

fn worksheet_names(sheets: &[calamine::Sheet]) -> io::Result<Vec<String>> {
    if sheets.is_empty() {
        return Err(unreadable(()));
    }

    Ok(sheets
        .iter()
        .filter(|sheet| sheet.typ == SheetType::WorkSheet)
        .map(|sheet| sheet.name.clone())
        .collect())
}

/// A value as text. Numbers keep all their digits, and dates use ISO order.
fn display(value: &Data) -> String {
    let Data::DateTime(time) = value else {
        return value.to_string();
    };
    if !DATES.contains(&time.as_f64()) {
        return time.as_f64().to_string();
    }

    let (year, month, day, hour, minute, second, _) = time.to_ymd_hms_milli();
    let date = format!("{year}-{month:02}-{day:02}");
    let clock = format!("{hour:02}:{minute:02}:{second:02}");
    match clock.strip_suffix(":00").unwrap_or(&clock) {
        clock if time.as_f64() < 1.0 => clock.to_owned(),
        "00:00" => date,
        clock => format!("{date} {clock}"),
    }
}

/// Checks the declared sizes, then decompresses each part without storing it, because a declared
/// size can be wrong.
pub(super) fn check_unpacked_size(bytes: &[u8]) -> io::Result<()> {
    let mut archive = zip::ZipArchive::new(Cursor::new(bytes)).map_err(unreadable)?;
    let mut total = 0_u64;
    let mut chunk = Vec::new();
    for index in 0..archive.len() {
        let mut part = archive.by_index(index).map_err(unreadable)?;
        let name = String::from_utf8_lossy(part.name_raw()).to_lowercase();
        let mut remaining = part.size();
        total = total.saturating_add(remaining);
        limits::UNPACKED_WORKBOOK.check("the unpacked workbook", total)?;
        if !name.contains("worksheets") {
            limits::WORKBOOK_PART.check("a part of the unpacked workbook", remaining)?;
        }

        while part
            .by_ref()
            .take(limits::LINE.0)
            .read_to_end(&mut chunk)
            .map_err(unreadable)?
            > 0
        {
            remaining = remaining
                .checked_sub(chunk.len() as u64)
                .ok_or_else(|| unreadable(()))?;
            if name.ends_with(".xml") && !chunk.contains(&b'<') {
                limits::LINE.check("a cell", chunk.len() as u64 + 1)?;
            }
            chunk.clear();
        }
    }
    Ok(())
}

pub(super) fn xls_records(bytes: &[u8]) -> io::Result<Vec<u8>> {
    let mut file = cfb::CompoundFile::open(Cursor::new(bytes)).map_err(unreadable)?;
    let stream = file
        .open_stream("Workbook")
        .or_else(|_| file.open_stream("Book"))
        .map_err(unreadable)?;
    limits::TABLE_FILE.read(stream).map_err(unreadable)
}

/// Limits the area of the xls sheets. The library allocates the whole rectangle around the cells of
/// each, however few they are.
pub(super) fn check_xls_area(records: &[u8], mut usage: Usage) -> io::Result<()> {
    /// Formula, RString, LabelSst, Number, Label, BoolErr and RK records, which start with a row
    /// and a column.
    const CELLS: [u16; 7] = [0x0006, 0x00d6, 0x00fd, 0x0203, 0x0204, 0x0205, 0x027e];

    let mut at = 0;
    let mut rows = 0_usize;
    let mut columns = 0;
    while at < records.len() {
        let kind = word(records, at);
        let end = at + 4 + usize::from(word(records, at + 2));
        if kind == ROW_OF_NUMBERS || CELLS.contains(&kind) {
            // A row of numbers ends with its last column.
            let column_at = if kind == ROW_OF_NUMBERS {
                end - 2
            } else {
                at + 6
            };
            rows = rows.max(usize::from(word(records, at + 4)) + 1);
            columns = columns.max(usize::from(word(records, column_at)) + 1);
        }
        if kind == END || end >= records.len() {
            usage.add(rows.saturating_mul(columns), 0)?;
            rows = 0;
            columns = 0;
        }
        at = end;
    }
    Ok(())
}

/// The little-endian 16-bit word at an offset, or 0 beyond the end.
pub(super) fn word(bytes: &[u8], offset: usize) -> u16 {
    let word = bytes.get(offset..).and_then(<[u8]>::first_chunk);
    word.map_or(0, |word| u16::from_le_bytes(*word))
}

/// Limits the styles and shared strings, which the library keeps in memory at several times their
/// size.
pub(super) fn check_loaded_parts(bytes: &[u8]) -> io::Result<()> {
    let mut archive = zip::ZipArchive::new(Cursor::new(bytes)).map_err(unreadable)?;
    for index in 0..archive.len() {
        let part = archive.by_index(index).map_err(unreadable)?;
        let name = String::from_utf8_lossy(part.name_raw()).to_lowercase();
        if name.ends_with("styles.xml") {
            limits::UPLOADED_STYLES.check("the workbook's list of styles", part.size())?;
        } else if name.ends_with("sharedstrings.xml") {
            limits::UPLOADED_TEXT.check("the text in the table", part.size())?;
        }
    }
    Ok(())
}
