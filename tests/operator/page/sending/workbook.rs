//! Writes a workbook with several sheets, or with hidden rows.

use std::io::{Cursor, Write};

/// A workbook of text cells. Each sheet is a name and its CSV, in which a line that begins with `~` is
/// a hidden row.
pub(super) fn workbook(sheets: &[(&str, &str)]) -> Vec<u8> {
    const SCHEMAS: &str = "http://schemas.openxmlformats.org";
    let office = format!("{SCHEMAS}/officeDocument/2006/relationships");
    let main = format!(r#"xmlns="{SCHEMAS}/spreadsheetml/2006/main" xmlns:r="{office}""#);
    let link = |id: &str, kind: &str, target: &str| {
        format!(r#"<Relationship Id="{id}" Type="{office}/{kind}" Target="{target}"/>"#)
    };
    let links = |all: &str| {
        format!(
            r#"<Relationships xmlns="{SCHEMAS}/package/2006/relationships">{all}</Relationships>"#
        )
    };

    let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
    let mut add = |path: &str, xml: String| {
        let options = zip::write::SimpleFileOptions::default();
        zip.start_file(path, options).unwrap();
        zip.write_all(xml.as_bytes()).unwrap();
    };
    let (mut names, mut targets) = (String::new(), String::new());
    for (id, (name, csv)) in (1..).zip(sheets) {
        let cell = |text| format!(r#"<c t="inlineStr"><is><t>{text}</t></is></c>"#);
        let cells = |line: &str| String::from_iter(line.split(',').map(str::to_owned).map(cell));
        let row = |line: &str| match line.strip_prefix('~') {
            Some(line) => format!(r#"<row hidden="1">{}</row>"#, cells(line)),
            None => format!("<row>{}</row>", cells(line)),
        };
        let rows = String::from_iter(csv.lines().map(row));
        let path = format!("worksheets/sheet{id}.xml");
        let sheet = format!("<worksheet {main}><sheetData>{rows}</sheetData></worksheet>");
        add(&format!("xl/{path}"), sheet);
        names += &format!(r#"<sheet name="{name}" sheetId="{id}" r:id="s{id}"/>"#);
        targets += &link(&format!("s{id}"), "worksheet", &path);
    }
    let book = format!("<workbook {main}><sheets>{names}</sheets></workbook>");
    add("xl/workbook.xml", book);
    add("xl/_rels/workbook.xml.rels", links(&targets));
    add(
        "_rels/.rels",
        links(&link("b", "officeDocument", "xl/workbook.xml")),
    );
    zip.finish().unwrap().into_inner()
}
