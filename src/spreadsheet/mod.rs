//! Reads spreadsheets. `table` reads CSV files and workbooks into cells, `meaning` knows what
//! headings and cells say, and `list` finds the recipients. Decoding, size limits and time parsing
//! are in `src/base/text/`.

pub(crate) mod list;
pub(crate) mod meaning;
pub(crate) mod table;
