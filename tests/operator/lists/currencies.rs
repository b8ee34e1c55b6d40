//! The built-in currency formats, which a workbook can use without saying which currency it means.

use super::{SETTINGS, clinic, edit_settings, json, xlsx};

const DOLLARS: &str = r##""$"#,##0_);\("$"#,##0\)"##;

#[test]
fn an_amount_gets_a_dollar_sign_from_its_workbook_or_its_region() {
    let world = clinic("");
    let book = world.path("book.xlsx");
    let body = format!(
        "<sheetData><row>{}</row><row>{}{}</row></sheetData>",
        xlsx::texts(&["Phone", "Amount"]),
        xlsx::text("+82 10-2000-0001", 0),
        xlsx::number(15_000.0, 2)
    );

    let with_dollars =
        ["US", "CA", "AU", "NZ", "SG", "HK", "TW", "MX"].map(|region| (region, 5, None, "$15,000"));
    let others = [
        ("KR", 5, None, "15000"),
        ("KR", 6, None, "15000"),
        ("GB", 7, None, "15000"),
        ("JP", 8, None, "15000"),
        ("KR", 42, None, "15,000"),
        ("KR", 44, None, "15,000.00"),
        ("GB", 42, None, "$15,000"),
        ("KR", 5, Some(DOLLARS), "$15,000"),
        ("KR", 42, Some(DOLLARS), "$15,000"),
    ];
    for (region, id, code, expected) in with_dollars.into_iter().chain(others) {
        world.configure(SETTINGS);
        edit_settings(
            &world,
            "[agent]",
            &format!("[agent]\nregion = '{region}'\ntimezone = 'Asia/Tokyo'"),
        );
        xlsx::write_with_ids(&book, &[(id, code)], &body);

        let file = book.to_str().unwrap();
        let report =
            json(&world.command(&["send", file, "--batch=b", "--text=<#{Amount}>", "--json"]));
        let text = &report["samples"][0]["texts"][0]["text"];
        assert_eq!(*text, format!("<{expected}>"), "{region} {id}");
    }
}
