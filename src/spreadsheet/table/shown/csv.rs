//! Reads a text file, and flags the cells that a spreadsheet would show differently.

use std::io;

use crate::base::text::limits::invalid;
use crate::base::text::pattern::is_match;
use crate::spreadsheet::meaning::cell::is_unreadable;
use crate::spreadsheet::table::{Cell, Flaw, Sheet, UNKNOWN_ENCODING, delimited};

pub(super) fn read(bytes: &[u8]) -> io::Result<Sheet> {
    let mut sheet = delimited::read(bytes)?;

    // Without its heading, a column that marks rows as cancelled would be ignored. A heading that has
    // only lost an accent is still recognised.
    let has_number = |cell: &Cell<'_>| is_match!(r"\d{3}[-. ]?\d{4}$", cell.text);
    if sheet
        .rows()
        .take_while(|row| !row.cells.iter().any(has_number))
        .any(|row| row.cells.iter().any(|cell| is_unreadable(cell.text)))
    {
        return Err(invalid(UNKNOWN_ENCODING));
    }

    sheet.find_flaws(|text| {
        let is_formula = text.starts_with('=') && is_match!(r"[A-Za-z]\(|[A-Z]\$?\d", text);
        is_formula.then_some(Flaw::Uncalculated)
    });
    Ok(sheet)
}
