//! Reads spreadsheets. `table` reads CSV files and workbooks into cells, and `list` finds the
//! recipients among them.

pub(crate) mod list;
pub(crate) mod table;
