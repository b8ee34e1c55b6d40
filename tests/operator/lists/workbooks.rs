//! Workbooks from three other libraries. `make-workbooks.py` writes them.

use super::{clinic, codes, json, xlsx};
use crate::support::rows_as_text;

#[test]
fn cells_appear_as_the_sheet_shows_them_and_hidden_ones_are_left_out() {
    for name in [
        "openpyxl.xlsx",
        "openpyxl-iso.xlsx",
        "xlsxwriter.xlsx",
        "xlsxwriter-1904.xlsx",
        "xlwt.xls",
    ] {
        let (world, file) = (
            clinic(""),
            format!(
                "{}/tests/operator/lists/files/{name}",
                env!("CARGO_MANIFEST_DIR")
            ),
        );
        let text = "#{value}|#{expected}|#{phone}";
        let report = json(&world.command(&[
            "send", &file, "--batch", "formats", "--text", text, "--yes", "--json",
        ]));
        assert_eq!(report["queued"], 24, "{name}: {report}");
        assert_eq!(codes(&report["warnings"]), ["HIDDEN_ROWS"], "{name}");
        let texts = rows_as_text(
            &world.open("outbox"),
            "SELECT payload ->> 'text' FROM outbox ORDER BY id",
        )
        .expect("read");
        let is_wrong = |(row, line): &(u32, &str)| {
            let parts: Vec<&str> = line.split('|').collect();
            parts[0] != parts[1] || parts[2] != format!("010-2000-{row:04}")
        };
        assert_eq!(
            (1..)
                .zip(texts.lines())
                .filter(is_wrong)
                .collect::<Vec<_>>(),
            [],
            "{name}"
        );
    }
}

#[test]
fn a_value_in_cdata_is_read() {
    let world = clinic("");
    let rows = [
        xlsx::texts(&["Phone"]),
        xlsx::texts(&["010-2000-0001"]),
        "<c><v><![CDATA[1020000002]]></v></c>".to_owned(),
    ];
    let rows = String::from_iter(rows.map(|cells| format!("<row>{cells}</row>")));
    let file = world.path("stop.xlsx");
    xlsx::write(&file, &[], &format!("<sheetData>{rows}</sheetData>"));

    let said = world.exits(0, &["suppress", "import", file.to_str().unwrap()]);
    assert!(said.contains("2 opt-outs added"), "{said}");
}
