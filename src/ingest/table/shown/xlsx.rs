//! The visible cells of an xlsx file.

use std::collections::{BTreeSet, HashMap};
use std::io::{self, BufReader, Cursor};

use calamine::{Data, Reader, Xlsx};
use quick_xml::XmlVersion;
use quick_xml::events::{BytesStart, Event};

use super::format::CellFormat;
use super::is_visible;
use crate::base::text::limits;
use crate::ingest::table::sheet::{Sheet, Usage};
use crate::ingest::table::workbook::{check_unpacked_size, unreadable};
use crate::model::recipient::Region;

type Archive<'a> = zip::ZipArchive<Cursor<&'a [u8]>>;

pub(super) fn read(bytes: &[u8], region: Region) -> io::Result<Vec<Sheet>> {
    let mut archive = Archive::new(Cursor::new(bytes)).map_err(unreadable)?;
    check_loaded_parts(&mut archive)?;
    check_unpacked_size(bytes)?;
    let mut workbook = Xlsx::new(Cursor::new(bytes)).map_err(unreadable)?;
    let (mut sheets, mut usage, mut formats) = (Vec::new(), Usage::in_agent(), HashMap::new());
    let (is_1904, listed) = (workbook.has_1904_epoch(), workbook.sheets_metadata().to_vec());
    for calamine::Sheet { name, .. } in listed.into_iter().filter(is_visible) {
        let hidden = hidden_rows(&mut archive, &name)?;
        let mut cells = workbook.worksheet_cells_reader(&name).map_err(unreadable)?;
        let mut sheet = Sheet::named(name);
        while let Some((cell, style)) = cells.next_cell_with_style_id().map_err(unreadable)? {
            let stored = cells.styles().get(style).and_then(|style| style.number_format.as_ref());
            let id = stored.and_then(|stored| stored.format_id).unwrap_or(0);
            let code = stored.map(|stored| stored.format_code.as_str());
            let format = formats.entry(id).or_insert_with(|| CellFormat::new(id, code, region, is_1904));
            let text = format.show(&Data::from(cell.get_value().clone()));
            let (index, column) = cell.get_position();
            let row = index.saturating_add(1);
            if !hidden.contains(&row) {
                sheet.push(row, column, &text, &mut usage)?;
            } else if !text.is_empty() {
                sheet.hidden_rows.insert(row);
            }
        }
        sheets.push(sheet);
    }
    if sheets.iter().all(Sheet::is_sorted) { Ok(sheets) } else { Err(unreadable(())) }
}

/// The library keeps these parts in memory, at several times their size.
fn check_loaded_parts(archive: &mut Archive<'_>) -> io::Result<()> {
    for index in 0..archive.len() {
        let part = archive.by_index(index).map_err(unreadable)?;
        let name = String::from_utf8_lossy(part.name_raw()).to_lowercase();
        if name.ends_with("styles.xml") {
            limits::UPLOADED_STYLES.check("the workbook's list of styles", part.size())?;
        } else if name.ends_with("sharedstrings.xml") {
            limits::UPLOADED_TEXT.check("the text in the table", part.size())?;
        }
    }
    Ok(())
}

/// Rows that were hidden by hand or by a filter.
fn hidden_rows(archive: &mut Archive<'_>, sheet: &str) -> io::Result<BTreeSet<u32>> {
    let path = sheet_path(archive, sheet)?;
    let (mut hidden, mut number) = (BTreeSet::new(), 0_u32);
    for_each_element(archive, &path, "row", |row| {
        number = attribute(row, "r").and_then(|text| text.parse().ok()).unwrap_or(number.saturating_add(1));
        if matches!(attribute(row, "hidden").as_deref(), Some("1" | "true")) {
            hidden.insert(number);
        }
    })?;
    Ok(hidden)
}

fn sheet_path(archive: &mut Archive<'_>, name: &str) -> io::Result<String> {
    let (mut id, mut target) = (None, None);
    for_each_element(archive, "xl/workbook.xml", "sheet", |sheet| {
        if attribute(sheet, "name").as_deref() == Some(name) {
            id = attribute(sheet, "id");
        }
    })?;
    for_each_element(archive, "xl/_rels/workbook.xml.rels", "Relationship", |link| {
        if attribute(link, "Id") == id {
            target = attribute(link, "Target");
        }
    })?;
    let target = target.ok_or_else(|| unreadable(()))?;
    Ok(target.strip_prefix('/').map_or_else(|| format!("xl/{target}"), str::to_owned))
}

fn for_each_element(
    archive: &mut Archive<'_>,
    path: &str,
    name: &str,
    mut visit: impl FnMut(&BytesStart<'_>),
) -> io::Result<()> {
    let part = archive.by_name(path).map_err(unreadable)?;
    let (mut xml, mut buffer) = (quick_xml::Reader::from_reader(BufReader::new(part)), Vec::new());
    loop {
        match xml.read_event_into(&mut buffer).map_err(unreadable)? {
            Event::Start(element) | Event::Empty(element) if element.local_name().as_ref() == name => {
                visit(&element)
            }
            Event::Eof => return Ok(()),
            _ => {}
        }
        buffer.clear();
    }
}

fn attribute(element: &BytesStart<'_>, name: &str) -> Option<String> {
    let found =
        element.attributes().flatten().find(|attribute| attribute.key.local_name().as_ref() == name)?;
    found.normalized_value(XmlVersion::Implicit1_0).ok().map(Into::into)
}
