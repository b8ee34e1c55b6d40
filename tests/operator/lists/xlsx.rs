//! Writes small workbooks, with marks that the libraries in `make-workbooks.py` cannot write.

use std::io::Write;
use std::path::Path;

const MAIN: &str = "http://schemas.openxmlformats.org/spreadsheetml/2006/main";
const OFFICE: &str = "http://schemas.openxmlformats.org/officeDocument/2006/relationships";
const PACKAGE: &str = "http://schemas.openxmlformats.org/package/2006";
/// The style with a struck font. Style 0 is plain, and those of `formats` follow this one.
pub const STRUCK: usize = 1;

fn escape(text: &str) -> String {
    text.replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('"', "&quot;")
}

pub fn text(text: &str, style: usize) -> String {
    format!(
        r#"<c s="{style}" t="inlineStr"><is><t>{}</t></is></c>"#,
        escape(text)
    )
}

pub fn number(value: f64, style: usize) -> String {
    format!(r#"<c s="{style}"><v>{value}</v></c>"#)
}

pub fn texts(cells: &[&str]) -> String {
    cells.iter().map(|cell| text(cell, 0)).collect()
}

/// `body` is the content of the `worksheet` element.
pub fn write(path: &Path, formats: &[&str], body: &str) {
    let defined = (164..).zip(formats.iter().copied().map(Some));
    write_with_ids(path, &Vec::from_iter(defined), body);
}

/// The same with the id of each format. One without a code is built in.
pub fn write_with_ids(path: &Path, formats: &[(u32, Option<&str>)], body: &str) {
    let codes: String = formats
        .iter()
        .filter_map(|(id, code)| Some((id, (*code)?)))
        .map(|(id, code)| format!(r#"<numFmt numFmtId="{id}" formatCode="{}"/>"#, escape(code)))
        .collect();
    let styles: String = formats
        .iter()
        .map(|(id, _)| format!(r#"<xf numFmtId="{id}" fontId="0" applyNumberFormat="1"/>"#))
        .collect();
    let link = |id: &str, kind: &str, target: &str| {
        format!(r#"<Relationship Id="{id}" Type="{OFFICE}/{kind}" Target="{target}"/>"#)
    };
    let links = |all: String| {
        format!(r#"<Relationships xmlns="{PACKAGE}/relationships">{all}</Relationships>"#)
    };
    let part = |name: &str, kind: &str| {
        format!(
            r#"<Override PartName="/xl/{name}.xml" ContentType="application/vnd.openxmlformats-officedocument.spreadsheetml.{kind}+xml"/>"#
        )
    };
    let types = [
        part("workbook", "sheet.main"),
        part("styles", "styles"),
        part("worksheets/sheet1", "worksheet"),
    ]
    .concat();
    let parts = [
        (
            "[Content_Types].xml",
            format!(
                r#"<Types xmlns="{PACKAGE}/content-types"><Default Extension="rels" ContentType="application/vnd.openxmlformats-package.relationships+xml"/>{types}</Types>"#
            ),
        ),
        (
            "_rels/.rels",
            links(link("a", "officeDocument", "xl/workbook.xml")),
        ),
        (
            "xl/_rels/workbook.xml.rels",
            links(
                link("a", "worksheet", "worksheets/sheet1.xml")
                    + &link("b", "styles", "styles.xml"),
            ),
        ),
        (
            "xl/workbook.xml",
            format!(
                r#"<workbook xmlns="{MAIN}" xmlns:r="{OFFICE}"><sheets><sheet name="S" sheetId="1" r:id="a"/></sheets></workbook>"#
            ),
        ),
        (
            "xl/styles.xml",
            format!(
                r#"<styleSheet xmlns="{MAIN}"><numFmts>{codes}</numFmts><fonts><font><sz val="11"/></font><font><strike/></font></fonts>
                   <cellXfs><xf numFmtId="0" fontId="0"/><xf numFmtId="0" fontId="1" applyFont="1"/>{styles}</cellXfs>
                   <dxfs><dxf><font><strike/></font></dxf><dxf><numFmt numFmtId="5" formatCode="0"/></dxf></dxfs></styleSheet>"#
            ),
        ),
        (
            "xl/worksheets/sheet1.xml",
            format!(r#"<worksheet xmlns="{MAIN}">{body}</worksheet>"#),
        ),
    ];
    let mut zip = zip::ZipWriter::new(std::fs::File::create(path).expect("created"));
    for (name, xml) in parts {
        zip.start_file(
            name,
            zip::write::SimpleFileOptions::default()
                .compression_method(zip::CompressionMethod::Stored),
        )
        .expect("begun");
        zip.write_all(xml.as_bytes()).expect("written");
    }
    zip.finish().expect("finished");
}
