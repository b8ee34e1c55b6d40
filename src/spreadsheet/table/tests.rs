use std::io::{Cursor, Write};

use super::*;
use crate::base::text::lines::tests::{for_seeds, save};

/// Each cell as `A1=text`.
fn cells(bytes: &[u8]) -> io::Result<Vec<String>> {
    let mut cells = Vec::new();
    for row in read(bytes)?.iter().flat_map(Sheet::rows) {
        cells.extend(
            row.cells
                .iter()
                .map(|cell| format!("{}{}={}", column_name(cell.column), row.number, cell.text)),
        );
    }
    Ok(cells)
}

#[test]
fn cells_keep_their_spreadsheet_address_in_every_dialect() {
    for_seeds(300, |random| {
        let separator = [",", ";", "\t", "|"][random.usize(..4)];
        let mut text = String::new();
        let mut expected = Vec::new();
        for row in 1..random.u32(2..20) {
            if random.u8(..4) > 0 {
                let note = ["예약 확인", "a,b;c|d", "two\n\nlines", "5\" disk"][random.usize(..4)];
                text += &[
                    "010-0000-2001",
                    "",
                    &format!("\"{}\"", note.replace('"', "\"\"")),
                ]
                .join(separator);
                expected.extend([format!("A{row}=010-0000-2001"), format!("C{row}={note}")]);
            }
            text.push('\n');
        }
        assert_eq!(cells(&save(&text, random)).unwrap(), expected);
    });
}

#[test]
fn an_unclosed_quote_affects_only_its_row() {
    assert_eq!(
        cells(b"1,\"a\n\n2,\"b\"\n3").unwrap(),
        ["A1=1", "B1=\"a", "A3=2", "B3=b", "A4=3"]
    );
}

#[test]
fn damaged_files_never_panic() {
    for name in [
        "optout-title-rows.csv",
        "optout-sheets.xlsx",
        "optout-sheets.xls",
    ] {
        let original = std::fs::read(format!(
            "{}/tests/messages/inputs/files/{name}",
            env!("CARGO_MANIFEST_DIR")
        ))
        .unwrap();
        for_seeds(100, |random| {
            let mut bytes = original.clone();
            for _ in 0..random.u8(1..8) {
                bytes[random.usize(..original.len())] = random.u8(..);
            }
            if let Err(error) = cells(&bytes) {
                assert_eq!(error.kind(), io::ErrorKind::InvalidData);
            }
        });
    }
}

#[test]
fn a_workbook_that_unpacks_beyond_a_limit_is_refused() {
    let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
    archive
        .start_file(
            "xl/worksheets/sheet1.xml",
            zip::write::SimpleFileOptions::default(),
        )
        .unwrap();
    archive.write_all(&vec![b'1'; 1 << 20]).unwrap();
    let mut bytes = archive.finish().unwrap().into_inner();
    let size_field = memchr::memmem::rfind(&bytes, b"PK\x01\x02").unwrap() + 24;
    for (declared, expected) in [
        (1_u32 << 20, "512 KiB"),
        (1 << 30, "256 MiB"),
        (10, "damaged"),
    ] {
        bytes[size_field..][..4].copy_from_slice(&declared.to_le_bytes());
        assert!(
            cells(&bytes).unwrap_err().to_string().contains(expected),
            "{declared}"
        );
    }
}
