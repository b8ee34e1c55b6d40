//! A sheet in memory. Only cells with content are stored, so one cell in a far corner costs nothing
//! extra.

use std::io;
use std::ops::{Range, RangeInclusive};

use crate::base::text::limits::{self, Limit, invalid};

#[derive(Default)]
pub(crate) struct Sheet {
    /// Empty for a text file.
    pub(crate) name: String,
    /// Rows that were dropped because they exceed the line limit.
    pub(crate) overlong_rows: Vec<u32>,
    pub(super) hidden_columns: Vec<RangeInclusive<u32>>,
    /// A conditional format may strike cells through. Its conditions are not evaluated.
    pub(crate) strikes_conditionally: bool,
    /// Rows of a text file in which a pair of stray quotes seems to enclose further rows, in
    /// ascending order.
    pub(crate) joined_rows: Vec<u32>,
    /// The sheet comes straight from a database, so no export has written words such as `None` for
    /// missing values.
    pub(super) is_exact: bool,
    /// Each row of a text file at which the number of fields changes, with the new number.
    widths: Vec<(u32, u32)>,
    text: String,
    cells: Vec<StoredCell>,
    /// The cells of hidden rows, if the reader tells those apart.
    hidden_cells: Vec<StoredCell>,
}

#[derive(Clone)]
struct StoredCell {
    row: u32,
    column: u32,
    text: Range<u32>,
    /// The length of [`Cell::time`], which follows the text.
    time_len: u8,
    flaw: Option<Flaw>,
    is_struck: bool,
    is_from_above: bool,
}

/// The rows, from 1, and the first column of cells that are merged.
pub(super) type Merge = (RangeInclusive<u32>, u32);

/// Why a cell's text may not be what the person sees.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Flaw {
    UnsupportedFormat,
    /// A formula that no spreadsheet has calculated.
    Uncalculated,
    PartlyStruck,
    /// It has content, but a merged cell hides it.
    Covered,
    /// Day zero, which Excel shows as 0 January 1900.
    EmptyDate,
    /// It begins with a quotation mark, and does not end with the matching one.
    BrokenQuotes,
}

/// A cell as a reader finds it.
#[derive(Default)]
pub(super) struct Shown {
    pub(super) text: String,
    pub(super) time: Option<String>,
    pub(super) flaw: Option<Flaw>,
    pub(super) is_struck: bool,
    pub(super) is_hidden: bool,
}

/// A row with at least one cell. The cells are in the order of their columns.
pub(crate) struct Row<'a> {
    /// The row number as a spreadsheet shows it: from 1, counting empty rows.
    pub(crate) number: u32,
    pub(crate) cells: Vec<Cell<'a>>,
    /// Its cells are a database's own values.
    pub(crate) is_exact: bool,
}

impl<'a> Row<'a> {
    pub(crate) fn text_in(&self, column: u32) -> Option<&'a str> {
        self.cell_in(column).map(|cell| cell.text)
    }

    pub(crate) fn cell_in(&self, column: u32) -> Option<&Cell<'a>> {
        self.cells
            .binary_search_by_key(&column, |cell| cell.column)
            .ok()
            .map(|index| &self.cells[index])
    }
}

#[derive(Clone, Copy)]
pub(crate) struct Cell<'a> {
    /// The column index, from 0.
    pub(crate) column: u32,
    /// The text, trimmed and not empty. U+FFFD stands for undecodable bytes, so check for it before
    /// using the text.
    pub(crate) text: &'a str,
    /// For a workbook's date or time: the parts that its format shows, in ISO order and with the
    /// year.
    pub(crate) time: Option<&'a str>,
    pub(crate) flaw: Option<Flaw>,
    pub(crate) is_struck: bool,
    /// It is a lower part of a cell that is merged over several rows.
    pub(crate) is_from_above: bool,
}

/// The cells and bytes of text that a file has used so far, with their limits.
#[derive(Clone)]
pub(super) struct Usage {
    cells: usize,
    bytes: u64,
    cell_limit: usize,
    text_limit: Limit,
}

impl Default for Usage {
    fn default() -> Self {
        Self {
            cells: 0,
            bytes: 0,
            cell_limit: limits::CELLS,
            text_limit: limits::TABLE_FILE,
        }
    }
}

impl Usage {
    /// The limits for a workbook that the agent reads within its own memory limit.
    pub(super) fn in_agent() -> Self {
        Self {
            cell_limit: limits::UPLOADED_CELLS,
            text_limit: limits::UPLOADED_TEXT,
            ..Self::default()
        }
    }

    pub(super) fn add(&mut self, cells: usize, bytes: usize) -> io::Result<()> {
        self.cells = self.cells.saturating_add(cells);
        self.bytes += bytes as u64;

        if self.cells > self.cell_limit {
            return Err(invalid(format!(
                "the table is too large: the limit is {} cells",
                self.cell_limit
            )));
        }
        self.text_limit.check("the text in the table", self.bytes)
    }
}

impl Sheet {
    pub(super) fn named(name: String) -> Self {
        Self {
            name,
            ..Self::default()
        }
    }

    pub(super) fn push(
        &mut self,
        row: u32,
        column: u32,
        text: &str,
        usage: &mut Usage,
    ) -> io::Result<()> {
        let text =
            text.trim_matches(|c: char| c.is_whitespace() || matches!(c, '\u{200b}' | '\u{feff}'));
        if text.is_empty() {
            return Ok(());
        }
        if column >= limits::COLUMNS {
            return Err(invalid(format!(
                "row {row} is too wide: the limit is {} columns",
                limits::COLUMNS
            )));
        }
        usage.add(1, text.len())?;

        let start = self.text.len() as u32;
        self.text.push_str(text);
        let text = start..self.text.len() as u32;
        self.cells.push(StoredCell {
            row,
            column,
            text,
            time_len: 0,
            flaw: None,
            is_struck: false,
            is_from_above: false,
        });
        Ok(())
    }

    pub(super) fn push_shown(
        &mut self,
        row: u32,
        column: u32,
        shown: &Shown,
        usage: &mut Usage,
    ) -> io::Result<()> {
        let count = self.cells.len();
        // A cell whose content is unknown must not pass for an empty one.
        let text = if shown.flaw.is_some() && shown.text.trim().is_empty() {
            "?"
        } else {
            &shown.text
        };

        self.push(row, column, text, usage)?;
        let Some(cell) = self.cells.get_mut(count) else {
            return Ok(());
        };

        let time = shown.time.as_deref().unwrap_or_default();
        self.text.push_str(time);
        cell.time_len = time.len() as u8;
        cell.flaw = shown.flaw;
        cell.is_struck = shown.is_struck;
        if shown.is_hidden {
            self.hidden_cells.extend(self.cells.pop());
        }
        Ok(())
    }

    /// Sorts each row's cells by column, because a workbook may store them in any order.
    pub(super) fn sort_columns(&mut self) {
        for cells in [&mut self.cells, &mut self.hidden_cells] {
            for row in cells.chunk_by_mut(|a, b| a.row == b.row) {
                row.sort_by_key(|cell| cell.column);
            }
        }
    }

    /// Gives a merged cell's value to each of its rows that has other content. A different value
    /// that it hides stays, with its flaw.
    pub(super) fn fill_merges(&mut self, merges: &[Merge], usage: &mut Usage) -> io::Result<()> {
        self.sort_columns();
        let place = |cell: &StoredCell| (cell.row, cell.column);
        let text = |cell: &StoredCell| &self.text[cell.text.start as usize..cell.text.end as usize];
        // The visible and the hidden cells, each with the copies to add.
        let mut parts = [
            (&mut self.cells, Vec::new()),
            (&mut self.hidden_cells, Vec::new()),
        ];

        for (rows, column) in merges {
            let find_top = |cells: &[StoredCell]| {
                let index = cells
                    .binary_search_by_key(&(*rows.start(), *column), place)
                    .ok()?;
                Some(cells[index].clone())
            };
            let Some(top) = parts.iter().find_map(|(cells, _)| find_top(cells)) else {
                continue;
            };
            usage.add(rows.end().saturating_sub(*rows.start()) as usize, 0)?;

            for row in rows.clone().skip(1) {
                let copy = StoredCell {
                    row,
                    is_from_above: true,
                    ..top.clone()
                };
                for (cells, added) in &mut parts {
                    match cells.binary_search_by_key(&(row, *column), place) {
                        Ok(index) if text(&cells[index]) == text(&top) => {
                            cells[index] = copy.clone()
                        }
                        Err(_) if cells.binary_search_by_key(&row, |cell| cell.row).is_ok() => {
                            added.push(copy.clone())
                        }
                        _ => {}
                    }
                }
            }
        }

        for (cells, added) in parts {
            cells.extend(added);
            cells.sort_unstable_by_key(place);
        }
        Ok(())
    }

    pub(super) fn find_flaws(&mut self, flaw_of: impl Fn(&str) -> Option<Flaw>) {
        for cell in &mut self.cells {
            let text = &self.text[cell.text.start as usize..cell.text.end as usize];
            cell.flaw = flaw_of(text).or(cell.flaw);
        }
    }

    pub(crate) fn rows(&self) -> impl Iterator<Item = Row<'_>> {
        self.rows_from(0)
    }

    /// The approximate size in memory.
    pub(crate) fn bytes(&self) -> usize {
        self.text.len() + (self.cells.len() + self.hidden_cells.len()) * size_of::<StoredCell>()
    }

    pub(super) fn set_width(&mut self, row: u32, fields: u32) {
        if self.widths.last().is_none_or(|(_, last)| *last != fields) {
            self.widths.push((row, fields));
        }
    }

    /// The number of fields in a row of a text file, including empty ones.
    pub(crate) fn width(&self, row: u32) -> Option<u32> {
        let end = self.widths.partition_point(|(first, _)| *first <= row);
        self.widths[..end].last().map(|(_, fields)| *fields)
    }

    pub(super) fn is_sorted(&self) -> bool {
        self.cells.is_sorted_by_key(|cell| cell.row)
    }

    pub(crate) fn rows_from(&self, number: u32) -> impl Iterator<Item = Row<'_>> {
        let start = self.cells.partition_point(|cell| cell.row < number);
        self.rows_of(&self.cells[start..])
    }

    pub(crate) fn hides_column(&self, column: u32) -> bool {
        (self.hidden_columns.iter()).any(|range| range.contains(&column))
    }

    pub(crate) fn hidden_rows(&self) -> impl Iterator<Item = Row<'_>> {
        self.rows_of(&self.hidden_cells)
    }

    fn rows_of<'a>(&'a self, cells: &'a [StoredCell]) -> impl Iterator<Item = Row<'a>> {
        let cell = |stored: &StoredCell| {
            let start = stored.text.start as usize;
            let end = stored.text.end as usize;
            Cell {
                column: stored.column,
                text: &self.text[start..end],
                time: (stored.time_len > 0)
                    .then(|| &self.text[end..end + usize::from(stored.time_len)]),
                flaw: stored.flaw,
                is_struck: stored.is_struck,
                is_from_above: stored.is_from_above,
            }
        };

        let rows = cells.chunk_by(|a, b| a.row == b.row);
        rows.map(move |cells| Row {
            number: cells[0].row,
            cells: cells.iter().map(cell).collect(),
            is_exact: self.is_exact,
        })
    }
}

/// `A` for column 0, `AA` for column 26.
pub(crate) fn column_name(column: u32) -> String {
    let mut name = if column < 26 {
        String::new()
    } else {
        column_name(column / 26 - 1)
    };
    name.push(char::from(b'A' + (column % 26) as u8));
    name
}
