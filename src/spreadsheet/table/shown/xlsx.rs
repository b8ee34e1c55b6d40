//! The visible cells of an xlsx file.

use std::collections::HashMap;
use std::io::{self, Cursor};

use calamine::{Data, Reader, Xlsx};

use super::format::{CellFormat, without_dollars};
use super::is_visible;
use super::xlsx_marks::{Archive, BookMarks};
use crate::model::recipient::Region;
use crate::spreadsheet::table::sheet::{Flaw, Sheet, Usage};
use crate::spreadsheet::table::workbook::{check_loaded_parts, check_unpacked_size, unreadable};

pub(super) fn read(bytes: &[u8], region: Region) -> io::Result<Vec<Sheet>> {
    let mut archive = Archive::new(Cursor::new(bytes)).map_err(unreadable)?;
    check_loaded_parts(bytes)?;
    check_unpacked_size(bytes)?;

    let mut workbook = Xlsx::new(Cursor::new(bytes)).map_err(unreadable)?;
    let mut sheets = Vec::new();
    let mut usage = Usage::in_agent();
    let mut formats = HashMap::new();
    let is_1904 = workbook.has_1904_epoch();
    let listed = workbook.sheets_metadata().to_vec();
    let book = BookMarks::read(&mut archive)?;

    for calamine::Sheet { name, .. } in listed.into_iter().filter(is_visible) {
        let marks = book.of_sheet(&mut archive, &name)?;
        let mut cells = workbook.worksheet_cells_reader(&name).map_err(unreadable)?;
        let mut sheet = Sheet::named(name);

        while let Some((cell, style)) = cells.next_cell_with_style_id().map_err(unreadable)? {
            let style = cells.styles().get(style);
            let stored = style.and_then(|style| style.number_format.as_ref());
            let id = stored.and_then(|stored| stored.format_id).unwrap_or(0);
            let code = stored.map(|stored| stored.format_code.as_str());
            let format = formats.entry(id).or_insert_with(|| {
                let is_defined = book.defined_formats.contains(&id);
                let code = if is_defined {
                    code
                } else {
                    without_dollars(id, region).or(code)
                };
                CellFormat::new(id, code, region, is_1904)
            });

            let mut shown = format.show(&Data::from(cell.get_value().clone()));
            let (index, column) = cell.get_position();
            let row = index.saturating_add(1);
            shown.is_struck = style
                .and_then(|style| style.font.as_ref())
                .is_some_and(|font| font.has_strikethrough());
            shown.is_hidden = marks.hidden_rows.contains(&row);
            shown.flaw = marks.flaws.get(&(row, column)).copied().or(shown.flaw);
            if shown.flaw != Some(Flaw::Covered) || !shown.text.trim().is_empty() {
                sheet.push_shown(row, column, &shown, &mut usage)?;
            }
        }

        if !sheet.is_sorted() {
            return Err(unreadable(()));
        }
        sheet.fill_merges(&marks.merges, &mut usage)?;
        sheet.hidden_columns = marks.hidden_columns;
        sheet.strikes_conditionally = marks.strikes_conditionally;
        sheets.push(sheet);
    }
    Ok(sheets)
}
