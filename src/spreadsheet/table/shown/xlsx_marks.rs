//! What the library does not report about an xlsx file: hidden rows and columns, formulas without
//! results, struck parts of a text, cells under a merged one, and which formats the file defines.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufReader, Cursor};
use std::ops::RangeInclusive;

use quick_xml::XmlVersion;
use quick_xml::events::{BytesStart, Event};

use crate::base::text::limits;
use crate::spreadsheet::table::sheet::{Flaw, Merge};
use crate::spreadsheet::table::workbook::unreadable;

pub(super) type Archive<'a> = zip::ZipArchive<Cursor<&'a [u8]>>;

#[derive(Default)]
pub(super) struct BookMarks {
    /// A formula's result of 0 is not real. Libraries store it for every formula, and ask the
    /// spreadsheet to calculate when it opens the file.
    zeros_are_placeholders: bool,
    /// The file was saved before the calculation had finished.
    results_are_stale: bool,
    /// Shared strings with a struck part, by index.
    struck_strings: BTreeSet<u32>,
    /// Conditional styles that strike a cell, by index.
    striking_styles: BTreeSet<u32>,
    /// The number formats whose codes are in the file, by id.
    pub(super) defined_formats: BTreeSet<u32>,
}

#[derive(Default)]
pub(super) struct SheetMarks {
    /// The rows that are hidden by hand, by a filter or by a height of zero.
    pub(super) hidden_rows: BTreeSet<u32>,
    pub(super) hidden_columns: Vec<RangeInclusive<u32>>,
    /// The flaws of cells, by row from 1 and column from 0.
    pub(super) flaws: BTreeMap<(u32, u32), Flaw>,
    pub(super) merges: Vec<Merge>,
    pub(super) strikes_conditionally: bool,
}

/// The cell that is being read.
#[derive(Default)]
struct OpenCell {
    kind: String,
    value: String,
    is_in_value: bool,
    has_formula: bool,
    has_struck_part: bool,
}

impl BookMarks {
    pub(super) fn read(archive: &mut Archive<'_>) -> io::Result<Self> {
        let mut book = Self {
            struck_strings: struck_items(archive, "xl/sharedStrings.xml", "si")?,
            striking_styles: struck_items(archive, "xl/styles.xml", "dxf")?,
            defined_formats: defined_formats(archive)?,
            ..Self::default()
        };
        for_each_element(archive, "xl/workbook.xml", |name, element| {
            if name == "calcPr" {
                book.zeros_are_placeholders = flag(element, "fullCalcOnLoad") == Some(true);
                book.results_are_stale = flag(element, "calcCompleted") == Some(false);
            }
        })?;
        Ok(book)
    }

    pub(super) fn of_sheet(&self, archive: &mut Archive<'_>, name: &str) -> io::Result<SheetMarks> {
        let path = sheet_path(archive, name)?;
        let mut sheet = SheetMarks::default();
        let mut cell = OpenCell::default();
        let mut row = 0_u32;
        let mut next_column = 0_u32;
        let mut merged_cells = 0;

        for_each_event(archive, &path, |event| match event {
            Event::Start(element) | Event::Empty(element) => match element.local_name().as_ref() {
                "row" => {
                    row = number(element, "r").unwrap_or(row.saturating_add(1));
                    next_column = 0;
                    if flag(element, "hidden") == Some(true) || number(element, "ht") == Some(0.0) {
                        sheet.hidden_rows.insert(row);
                    }
                }
                "col"
                    if flag(element, "hidden") == Some(true)
                        || number(element, "width") == Some(0.0) =>
                {
                    let index = |name| number(element, name).unwrap_or(0_u32).saturating_sub(1);
                    sheet.hidden_columns.push(index("min")..=index("max"));
                }
                "c" => {
                    next_column = attribute(element, "r")
                        .map_or(next_column.saturating_add(1), |name| column_number(&name));
                    cell = OpenCell {
                        kind: attribute(element, "t").unwrap_or_default(),
                        ..OpenCell::default()
                    };
                }
                "f" => cell.has_formula = true,
                "v" => cell.is_in_value = matches!(event, Event::Start(_)),
                "strike" => cell.has_struck_part |= flag(element, "val") != Some(false),
                "mergeCell" => {
                    let room = limits::UPLOADED_CELLS.saturating_sub(merged_cells);
                    let mut cells = cells_of(&attribute(element, "ref").unwrap_or_default());
                    let (top, column) = cells.next().unwrap_or_default();
                    let mut bottom = top;
                    for covered in cells.take(room) {
                        merged_cells += 1;
                        bottom = covered.0;
                        sheet.flaws.insert(covered, Flaw::Covered);
                    }
                    if bottom > top {
                        sheet.merges.push((top..=bottom, column));
                    }
                }
                "cfRule" => {
                    let style = number(element, "dxfId");
                    sheet.strikes_conditionally |=
                        style.is_some_and(|style| self.striking_styles.contains(&style));
                }
                _ => {}
            },
            Event::Text(text) if cell.is_in_value => cell.value += text.trim(),
            Event::End(element) if element.local_name().as_ref() == "v" => cell.is_in_value = false,
            Event::End(element)
                if element.local_name().as_ref() == "c"
                    && sheet.flaws.len() <= limits::UPLOADED_CELLS =>
            {
                if let Some(flaw) = self.flaw_of(&cell) {
                    let column = next_column.saturating_sub(1);
                    sheet.flaws.insert((row, column), flaw);
                }
            }
            _ => {}
        })?;
        Ok(sheet)
    }

    fn flaw_of(&self, cell: &OpenCell) -> Option<Flaw> {
        let has_no_result = match cell.value.as_str() {
            "" => cell.kind != "inlineStr" && (cell.kind != "str" || self.zeros_are_placeholders),
            "0" => self.zeros_are_placeholders,
            _ => false,
        };
        let is_struck_string = cell.kind == "s"
            && cell
                .value
                .parse()
                .is_ok_and(|index| self.struck_strings.contains(&index));

        if cell.has_formula && (has_no_result || self.results_are_stale) {
            Some(Flaw::Uncalculated)
        } else if cell.has_struck_part || is_struck_string {
            Some(Flaw::PartlyStruck)
        } else {
            None
        }
    }
}

/// The ids in `numFmts`. Conditional styles have formats too, which define nothing for other cells.
fn defined_formats(archive: &mut Archive<'_>) -> io::Result<BTreeSet<u32>> {
    let mut ids = BTreeSet::new();
    let mut is_in_list = false;
    for_each_element(archive, "xl/styles.xml", |name, element| match name {
        "numFmt" if is_in_list => ids.extend(number::<u32>(element, "numFmtId")),
        name => is_in_list = name == "numFmts",
    })?;
    Ok(ids)
}

/// The indexes of the `item` elements that contain a `strike`.
fn struck_items(archive: &mut Archive<'_>, path: &str, item: &str) -> io::Result<BTreeSet<u32>> {
    let mut found = BTreeSet::new();
    let mut count = 0_u32;
    for_each_element(archive, path, |name, element| match name {
        "strike" if flag(element, "val") != Some(false) => found.extend(count.checked_sub(1)),
        name => count += u32::from(name == item),
    })?;
    Ok(found)
}

/// The column of a cell's name, from 1: 1 for `A7`, 27 for `AA7`.
fn column_number(cell_name: &str) -> u32 {
    let letters = cell_name
        .bytes()
        .take_while(u8::is_ascii_alphabetic)
        .take(4);
    letters.fold(0, |number, letter| {
        26 * number + u32::from(letter.to_ascii_uppercase() - b'A') + 1
    })
}

/// The rows from 1 and columns from 0 of a range such as `B2:C3`.
fn cells_of(range: &str) -> impl Iterator<Item = (u32, u32)> + use<> {
    let (first, last) = range.split_once(':').unwrap_or((range, range));
    let row = |name: &str| {
        name.trim_start_matches(char::is_alphabetic)
            .parse()
            .unwrap_or(0)
    };
    let first_column = column_number(first).saturating_sub(1);
    let columns = first_column..=column_number(last).saturating_sub(1).max(first_column);
    (row(first)..=row(last)).flat_map(move |row| columns.clone().map(move |column| (row, column)))
}

/// The path of a sheet's XML in the archive.
fn sheet_path(archive: &mut Archive<'_>, name: &str) -> io::Result<String> {
    let mut id = None;
    let mut target = None;
    for_each_element(archive, "xl/workbook.xml", |kind, sheet| {
        if kind == "sheet" && attribute(sheet, "name").as_deref() == Some(name) {
            id = attribute(sheet, "id");
        }
    })?;

    for_each_element(archive, "xl/_rels/workbook.xml.rels", |kind, link| {
        if kind == "Relationship" && attribute(link, "Id") == id {
            target = attribute(link, "Target");
        }
    })?;

    let target = target.ok_or_else(|| unreadable(()))?;
    match target.strip_prefix('/') {
        Some(absolute) => Ok(absolute.to_owned()),
        None => Ok(format!("xl/{target}")),
    }
}

/// Visits each element with its name. Does nothing if the archive lacks `path`.
fn for_each_element(
    archive: &mut Archive<'_>,
    path: &str,
    mut visit: impl FnMut(&str, &BytesStart<'_>),
) -> io::Result<()> {
    if archive.index_for_name(path).is_none() {
        return Ok(());
    }

    for_each_event(archive, path, |event| {
        if let Event::Start(element) | Event::Empty(element) = event {
            visit(element.local_name().as_ref(), element);
        }
    })
}

fn for_each_event(
    archive: &mut Archive<'_>,
    path: &str,
    mut visit: impl FnMut(&Event<'_>),
) -> io::Result<()> {
    let part = archive.by_name(path).map_err(unreadable)?;
    let mut xml = quick_xml::Reader::from_reader(BufReader::new(part));
    let mut buffer = Vec::new();
    loop {
        match xml.read_event_into(&mut buffer).map_err(unreadable)? {
            Event::Eof => return Ok(()),
            event => visit(&event),
        }
        buffer.clear();
    }
}

fn attribute(element: &BytesStart<'_>, name: &str) -> Option<String> {
    let found = element
        .attributes()
        .flatten()
        .find(|attribute| attribute.key.local_name().as_ref() == name)?;
    found
        .normalized_value(XmlVersion::Implicit1_0)
        .ok()
        .map(Into::into)
}

fn number<T: std::str::FromStr>(element: &BytesStart<'_>, name: &str) -> Option<T> {
    attribute(element, name)?.parse().ok()
}

fn flag(element: &BytesStart<'_>, name: &str) -> Option<bool> {
    attribute(element, name).map(|value| value == "1" || value == "true")
}
