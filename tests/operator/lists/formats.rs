//! The supported number formats come out as in LibreOffice, and all others are refused.

use super::{clinic, codes, json, xlsx};
use crate::support::{World, programs, rows_as_text};

const AMOUNTS: &[f64] = &[
    0.0,
    1.0,
    0.5,
    0.285,
    1.005,
    9.3,
    59.9,
    999.995,
    1_234.5,
    59_900.0,
    1_234_567.891,
    -0.75,
    -12.5,
    -1_234.0,
];
const NUMBERS: &[&str] = &[
    "0",
    "0.0",
    "0.00",
    "0.0#",
    "00000",
    "#,##0",
    "#,##0.00",
    "#,###",
    "0%",
    "0.0%",
    r##"#,##0"원""##,
    r"#,##0\원",
    r#"0"회차""#,
    r#""No. "0"#,
    r#"0.0"kg""#,
    "[$₩-412]#,##0",
    r##""₩"#,##0"##,
    "$#,##0.00",
    "[$$-409]#,##0.00",
    r"#,##0.00\ [$€-407]",
    "#,##0_ ",
    "#,##0;[Red]-#,##0",
    r"#,##0_);\(#,##0\)",
    r#"0;-0;"없음""#,
    r#"_-* #,##0_-;\-* #,##0_-;_-* "-"_-;_-@_-"#,
    r#"_-"₩"* #,##0_-;\-"₩"* #,##0_-;_-"₩"* "-"_-;_-@_-"#,
    r#"_(* #,##0.00_);_(* \(#,##0.00\);_(* "-"??_);_(@_)"#,
    r#"General" ml""#,
];
const DIGITS: &[f64] = &[5_551_234.0, 25_551_234.0, 1_020_000_001.0, 212_345_678.0];
const GROUPS: &[&str] = &[
    "000-0000-0000",
    r"000\-000",
    "0##-####-####",
    r"[<=9999999]###\-####;\(0##\)\ ####\-####",
    r"[<=99999999]####\-####;0##\-####\-####",
];
/// 5 January 2027 at 09:30, 14:05:09 and 00:00; 31 December 2027 at 12:00; 29 February 2028 at
/// 23:59.
const MOMENTS: &[f64] = &[
    46_392.395_833_333_336,
    46_392.586_909_722_22,
    46_392.0,
    46_752.5,
    46_812.999_305_555_56,
];
const TIMES: &[&str] = &[
    "yyyy-mm-dd",
    "yyyy.mm.dd",
    "yyyy. m. d.",
    "yy/mm/dd",
    "m/d",
    "mm.dd",
    "dd.mm.yyyy",
    "yyyymmdd",
    "d-mmm-yy",
    "mmmm d, yyyy",
    "ddd, d mmm",
    "dddd",
    "h:mm",
    "hh:mm:ss",
    "h.mm",
    "hh.mm.ss",
    "hhmm",
    "h:mm AM/PM",
    "yyyy-mm-dd hh:mm",
    "m/d h:mm",
    "hh:mm dd/mm/yyyy",
    "h:mm:ss m/d",
    "yyyy.mm.dd h.mm",
    r#"m"월" d"일""#,
    r#"yyyy"년"\ m"월"\ d"일";@"#,
    r#"h"시" mm"분""#,
    r#"[$-412]m"월" d"일" dddd"#,
    r"[$-412]mm\/dd\(ddd\)",
    r"[$-412]AM/PM\ h:mm;@",
    r"[$-409]h:mm\ AM/PM;@",
    r"[$-409]d\-mmm;@",
    r"[$-C09]dddd\,\ d\ mmmm\ yyyy;@",
    r"[$-1009]mmmm\ d\,\ yyyy;@",
    r"[$-1809]dd\ mmmm\ yyyy;@",
];
const REFUSED: &[&str] = &[
    r##"#,##0,"천원""##,
    "0.0,,",
    r#"[DBNum4]"일금 "General"원정""#,
    "# ?/?",
    "0.00E+00",
    "[h]:mm",
    "mm:ss",
    "mm:ss.0",
    "[$-407]mmmm",
    "[$-C0C]mmmm",
    "ggge.mm.dd",
    "0*-",
    "[$-1080412]yyyy",
    "0.##",
    "mmmmm",
];

/// One row for each value and format.
fn write_book(world: &World, cases: &[(f64, &str)]) -> String {
    let mut formats: Vec<&str> = cases.iter().map(|(_, code)| *code).collect();
    formats.dedup();
    let row = |(index, (value, code)): (usize, &(f64, &str))| {
        let style = 2 + formats
            .iter()
            .position(|known| known == code)
            .expect("listed");
        format!(
            "<row>{}{}</row>",
            xlsx::text(&format!("010-2000-{index:04}"), 0),
            xlsx::number(*value, style)
        )
    };
    let rows: String = cases.iter().enumerate().map(row).collect();
    let body = format!(
        "<sheetData><row>{}</row>{rows}</sheetData>",
        xlsx::texts(&["Phone", "Value"])
    );
    xlsx::write(&world.path("book.xlsx"), &formats, &body);
    world.path("book.xlsx").display().to_string()
}

#[test]
#[ignore = "needs LibreOffice"]
fn supported_formats_come_out_as_in_libreoffice() {
    let pairs = |values: &'static [f64], codes: &'static [&str]| {
        codes
            .iter()
            .flat_map(move |code| values.iter().map(|value| (*value, *code)))
    };
    // That format shows nothing for less than a half, which is an empty cell.
    let cases =
        pairs(AMOUNTS, NUMBERS).filter(|(value, code)| *code != "#,###" || value.abs() >= 0.5);
    // For these, LibreOffice rounds the binary product down, and Excel the decimal number up. We
    // follow Excel.
    let cases = cases.filter(|(value, code)| *code != "0%" || ![0.285, 1.005].contains(value));
    let cases = Vec::from_iter(
        cases
            .chain(pairs(DIGITS, GROUPS))
            .chain(pairs(MOMENTS, TIMES)),
    );
    let world = clinic("");
    let book = write_book(&world, &cases);
    let converted = programs::command("soffice")
        .arg(format!(
            "-env:UserInstallation=file://{}",
            world.path("profile").display()
        ))
        .args([
            "--headless",
            "--convert-to",
            "csv:Text - txt - csv (StarCalc):9,,76,1,,1033,false,true,true",
            "--outdir",
        ])
        .args([world.path(""), book.clone().into()])
        .output()
        .expect("soffice runs");
    let expected =
        std::fs::read_to_string(world.path("book.csv")).unwrap_or_else(|_| panic!("{converted:?}"));
    let report = json(&world.command(&[
        "send",
        &book,
        "--batch",
        "b",
        "--text",
        "= #{Value}",
        "--yes",
        "--json",
    ]));
    assert_eq!(report["queued"], cases.len(), "{}", report["problems"]);
    let ours = rows_as_text(
        &world.open("outbox"),
        "SELECT substr(payload ->> 'text', 3) FROM outbox ORDER BY recipient",
    )
    .expect("read");
    // Padding depends on the width of the column.
    let words = |text: &str| {
        Vec::from_iter(text.split_whitespace())
            .join(" ")
            .replace("₩ ", "₩")
    };
    let theirs = Vec::from_iter(expected.lines().skip(1).map(|line| {
        words(
            line.split_once('\t')
                .expect("two cells")
                .1
                .trim_matches('"'),
        )
    }));
    assert_eq!(theirs.len(), cases.len());
    let compared = cases.iter().zip(ours.lines().map(words).zip(theirs));
    assert_eq!(
        Vec::from_iter(compared.filter(|(_, (ours, theirs))| ours != theirs)),
        []
    );
}

/// LibreOffice writes this weekday as a Chinese character.
#[test]
fn the_short_korean_weekday_is_as_in_excel() {
    let world = clinic("");
    let book = write_book(&world, &[(46_392.0, r"[$-412]mm\/dd\(aaa\)")]);
    let report = json(&world.command(&[
        "send", &book, "--batch", "b", "--text", "#{Value}", "--json",
    ]));
    assert_eq!(report["samples"][0]["texts"][0]["text"], "01/05(화)");
}

#[test]
fn other_formats_are_refused_only_in_cells_that_are_used() {
    let world = clinic("");
    let book = write_book(
        &world,
        &Vec::from_iter(REFUSED.iter().map(|code| (46_392.4, *code))),
    );
    let preview =
        |text| json(&world.command(&["send", &book, "--batch", "b", "--text", text, "--json"]));
    assert_eq!(
        codes(&preview("#{Value}")["problems"]),
        Vec::from_iter((0..REFUSED.len()).map(|at| format!("{} UNSUPPORTED_FORMAT", at + 2)))
    );
    assert_eq!(preview("hello")["new"], REFUSED.len());
}

#[test]
fn a_date_is_read_with_every_english_tag() {
    let world = clinic("");
    for tag in [
        "C09", "0c09", "1009", "1409", "1809", "en-AU", "en-CA", "en-IE",
    ] {
        let code = format!(r"[$-{tag}]dddd\,\ d\ mmmm\ yyyy\ h:mm\ AM/PM;@");
        let book = write_book(&world, &[(46_392.75, &code)]);

        let report =
            json(&world.command(&["send", &book, "--batch=b", "--text=#{Value}", "--json"]));
        let text = &report["samples"][0]["texts"][0]["text"];
        assert_eq!(text, "Tuesday, 5 January 2027 6:00 PM", "{tag}");
    }
}
