//! Reads any list into sheets of text cells: CSV with any separator, xlsx or xls. The content
//! decides the format, because file extensions are often wrong.
//!
//! `read` returns the stored values of all cells. `shown` returns what a person sees in a
//! spreadsheet, and `exact` reads the output of a database client.

mod delimited;
pub(crate) mod exact;
mod sheet;
pub(crate) mod shown;
mod workbook;

use std::io::{self, Read};
use std::panic::catch_unwind;

use self::sheet::Usage;
pub(crate) use self::sheet::{Cell, Flaw, Row, Sheet, column_name};
use crate::base::text::limits;

/// One damaged byte rules out CP949 for the whole file, so the unreadable row may be intact.
pub(crate) const UNKNOWN_ENCODING: &str = "the file is neither UTF-8 nor intact CP949, so its headings are unreadable. Open it in a spreadsheet, and save it as xlsx or CSV (UTF-8)";

const XLSX: &[u8] = b"PK\x03\x04";
const XLS: &[u8] = b"\xd0\xcf\x11\xe0";

/// Reads all sheets, including hidden ones. Errors in the content have the kind `InvalidData`.
pub(crate) fn read(input: impl Read) -> io::Result<Vec<Sheet>> {
    read_within(input, Usage::default())
}

/// Like [`read`], with the lower limits that fit the agent's memory.
pub(crate) fn read_upload(bytes: &[u8]) -> io::Result<Vec<Sheet>> {
    limits::UPLOAD.check("the file", bytes.len() as u64)?;
    if bytes.starts_with(XLSX) {
        workbook::check_loaded_parts(bytes)?;
    }
    read_within(bytes, Usage::in_agent())
}

fn read_within(mut input: impl Read, usage: Usage) -> io::Result<Vec<Sheet>> {
    let mut signature = Vec::new();
    input.by_ref().take(4).read_to_end(&mut signature)?;
    let input = signature.chain(input);

    let read_workbook = match &signature[..] {
        XLSX => workbook::read_xlsx,
        XLS => workbook::read_xls,
        _ => return Ok(vec![delimited::read(input)?]),
    };
    let bytes = limits::TABLE_FILE.read(input)?;
    catch_unwind(|| read_workbook(&bytes, usage)).map_err(workbook::unreadable)?
}

#[cfg(test)]
mod tests;
