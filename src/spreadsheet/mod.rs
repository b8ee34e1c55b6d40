//! Reads spreadsheets. `table` reads CSV files and workbooks into cells, and `list` finds the
//! recipients among them. Decoding, size limits and time parsing are in `src/base/text/`.

pub(crate) mod list;
pub(crate) mod table;
