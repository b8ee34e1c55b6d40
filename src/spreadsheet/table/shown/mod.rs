//! Reads a table as a spreadsheet shows it: with number formats applied, and without hidden sheets,
//! and with hidden rows set apart.

mod csv;
mod format;
mod supported;
mod xls;
mod xlsx;
mod xlsx_marks;

use std::io;
use std::panic::catch_unwind;

use calamine::{SheetType, SheetVisible};

use super::workbook::unreadable;
use super::{Sheet, XLS, XLSX};
use crate::base::text::limits;
use crate::model::recipient::Region;

/// Reads the visible sheets. `region` decides the formats that Excel takes from the computer's
/// settings, such as the short date.
pub(crate) fn read(bytes: &[u8], region: Region) -> io::Result<Vec<Sheet>> {
    limits::UPLOAD.check("the file", bytes.len() as u64)?;
    match bytes.get(..4) {
        Some(XLSX) => catch_unwind(|| xlsx::read(bytes, region)).map_err(unreadable)?,
        Some(XLS) => catch_unwind(|| xls::read(bytes, region)).map_err(unreadable)?,
        _ => Ok(vec![csv::read(bytes)?]),
    }
}

fn is_visible(sheet: &calamine::Sheet) -> bool {
    sheet.typ == SheetType::WorkSheet && sheet.visible == SheetVisible::Visible
}

#[cfg(test)]
mod tests;
