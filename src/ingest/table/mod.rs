//! Reads any list into sheets of text cells: CSV with any separator, xlsx or xls. The content decides the format, because
//! file extensions are often wrong.

mod delimited;
mod sheet;
pub(crate) mod shown;
mod workbook;

use std::io::{self, Read};

pub(crate) use self::sheet::{Cell, Flaw, Row, Sheet, column_name};
use crate::base::text::limits;

const XLSX: &[u8] = b"PK\x03\x04";
const XLS: &[u8] = b"\xd0\xcf\x11\xe0";

/// Reads all sheets, including hidden ones. Errors in the content have the kind `InvalidData`.
pub(crate) fn read(mut input: impl Read) -> io::Result<Vec<Sheet>> {
    let mut signature = Vec::new();
    input.by_ref().take(4).read_to_end(&mut signature)?;
    let input = signature.chain(input);
    match &signature[..] {
        XLSX => workbook::read_xlsx(&limits::TABLE_FILE.read(input)?),
        XLS => workbook::read_xls(&limits::TABLE_FILE.read(input)?),
        _ => Ok(vec![delimited::read(input)?]),
    }
}

#[cfg(test)]
mod tests;
