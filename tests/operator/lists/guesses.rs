//! We send what the person sees in the sheet, to whom they mean. Anything that would be a guess is
//! refused or shown.

use serde_json::Value;

use super::{clinic, codes, json, says, send, wait_until_sent, xlsx};
use crate::support::{Done, World, rows_as_text, side_by_side};

const BOTH: &str = "#{name}: #{value}";

fn sample(name: &str) -> String {
    format!(
        "{}/tests/operator/lists/samples/{name}",
        env!("CARGO_MANIFEST_DIR")
    )
}

#[must_use]
fn preview(world: &World, file: &str, text: &str, flags: &[&str]) -> Done {
    world.command(
        &[
            &[
                "send",
                file,
                "--batch",
                "b",
                "--text",
                text,
                "--dry-run",
                "--json",
            ],
            flags,
        ]
        .concat(),
    )
}

#[must_use]
fn preview_bytes(world: &World, bytes: impl AsRef<[u8]>, text: &str, flags: &[&str]) -> Done {
    std::fs::write(world.path("list.csv"), bytes).expect("written");
    preview(
        world,
        &world.path("list.csv").display().to_string(),
        text,
        flags,
    )
}

/// The codes of the problems, the rows left out and the warnings, and then the first text.
fn findings(done: &Done) -> String {
    let report = json(done);
    let mut all = ["problems", "left_out", "warnings"]
        .map(|field| codes(&report[field]))
        .concat();
    all.extend(
        report["samples"][0]["texts"][0]["text"]
            .as_str()
            .map(str::to_owned),
    );
    all.join("; ")
}

#[test]
fn the_samples_give_their_right_results() {
    let world = super::clinic_on_26_december_2035();
    says(
        &preview(&world, &sample("phone-empty.csv"), "hello", &[]),
        65,
        "phone column C (phone) is empty",
    );
    says(
        &preview(&world, &sample("phone-remarks.csv"), "hello", &[]),
        65,
        "--column",
    );
    says(
        &preview(&world, &sample("consent.csv"), "sale", &[]),
        65,
        "--where",
    );
    for (file, text, flags, expected) in [
        (
            "consent.csv",
            "sale",
            &["--where", "수신거부=n"][..],
            "3 EXCLUDED; sale",
        ),
        (
            "consent.csv",
            "sale",
            &["--where", "수신거부!=Y"],
            "3 EXCLUDED; sale",
        ),
        (
            "consent.csv",
            "sale",
            &["--where", "수신거부!=예"],
            "3 REFUSES; CHECK_CONDITION; sale",
        ),
        (
            "consent.csv",
            "sale",
            &["--ignore-column", "수신거부"],
            "sale",
        ),
        ("short-row.csv", BOTH, &[], "3 MISSING_CELLS; 가온: 09:30"),
        ("short-row.csv", "#{name}", &[], "SHORT_ROWS; 가온"),
        ("formula-zero.xlsx", BOTH, &[], "2 UNCALCULATED_FORMULA"),
        ("exponent.csv", BOTH, &[], "2 DIGITS_LOST"),
        ("null.csv", BOTH, &[], "2 EMPTY_CELL; 3 EMPTY_CELL"),
        (
            "formats.xlsx",
            BOTH,
            &[],
            "3 UNSUPPORTED_FORMAT; 4 UNSUPPORTED_FORMAT; 가온: 9.30",
        ),
        ("struck.xlsx", BOTH, &[], "3 STRUCK; STRUCK_ROWS; 가온: a"),
        ("spaces.csv", BOTH, &[], "가온: a"),
        ("footer.csv", BOTH, &[], "FOOTER_ROWS; LANDLINE; 가온: a"),
        (
            "plain.csv",
            "hello",
            &["--at", "2036-03-02"],
            "NIGHT; hello",
        ),
        (
            "plain.csv",
            "hello",
            &["--at", "tomorrow 3:00"],
            "NIGHT; hello",
        ),
        ("plain.csv", "hello", &["--at", "12h"], "NIGHT; hello"),
        ("plain.csv", "hello", &["--at", "tomorrow 03:00"], "hello"),
        ("plain.csv", "hello", &["--at", "내일 밤 10시"], "hello"),
    ] {
        assert_eq!(
            findings(&preview(&world, &sample(file), text, flags)),
            expected,
            "{file} {flags:?}"
        );
    }
    for text in [
        "%name%",
        "[*name*]",
        "((name))",
        "{name}",
        "<name>",
        "[name]",
        "$name, hi",
        "50% (x) @name@",
        "#name#",
    ] {
        let refused = preview(&world, &sample("plain.csv"), text, &[]);
        says(&refused, 65, "write #{name}");
    }
    for text in ["a {{ other }}", "*|FNAME|*", "{고객명}님", "%first_name%"] {
        assert_eq!(
            findings(&preview(&world, &sample("plain.csv"), text, &[])),
            format!("NOT_A_PLACEHOLDER; {text}")
        );
    }
    for text in ["[Clinic] 50% off (name), <3 a@b.example", "$5 for #1"] {
        assert_eq!(
            findings(&preview(&world, &sample("plain.csv"), text, &[])),
            text
        );
    }
}

#[test]
fn a_phone_column_is_chosen_only_if_heading_and_content_agree_and_no_other_competes() {
    let world = super::clinic_on_26_december_2035();
    for (csv, chosen) in [
        (
            "고객번호,name,phone\n1000003001,A,010-2000-0001\n",
            Some("C (phone)"),
        ),
        ("name,휴대폰,집전화\nA,1020000001,\n", Some("B (휴대폰)")),
        ("010-2000-0001\n010-2000-0002\n", Some("A")),
        ("name,번호\nA,010-2000-0001\n", Some("B (번호)")),
        (
            "name,phone,memo\nA,010-2000-0001,call 010-2000-0009\nB,010-2000-0002,x\nC,010-2000-0003,y\n",
            Some("B (phone)"),
        ),
        (
            "name,Patient Mobile\nA,010-2000-0001\n",
            Some("B (Patient Mobile)"),
        ),
        (
            "name,phone,avg,sum,Book for\nA,010-2000-0001,12345.678901234,\"1,200,000,000\",x\n",
            Some("B (phone)"),
        ),
        ("name,Pharmacy phone\nA,010-2000-0001\n", None),
        ("name,이전 연락처\nA,010-2000-0001\n", None),
        ("고객번호,name\n1000003001,A\n", None),
        ("1000003001,A\n", None),
        ("name,code\nA,1000003001\n", None),
        ("name,담당자 연락처\nA,010-2000-0001\n", None),
        ("name,doctor\nA,010-2000-0001\n", None),
        ("name,phone,guardian phone\nA,,010-2000-0001\n", None),
        ("name,phone,other\nA,none,010-2000-0001\n", None),
        ("name,phone,other\nA,010-2000-0001,010-2000-0002\n", None),
    ] {
        let done = preview_bytes(&world, csv, "hello", &[]);
        assert_eq!(
            (done.code == 0).then(|| json(&done)["phone_column"].clone()),
            chosen.map(Value::from),
            "{csv}{}",
            done.text()
        );
    }
    let report = json(&preview_bytes(
        &world,
        "id,name,phone,staff phone,when\n7,A,010-2000-0001,010-2000-0002,2036-01-02 10:00\n",
        "#{name}",
        &[
            "--ignore-column",
            "D",
            "--key-column",
            "id",
            "--at-column",
            "when",
        ],
    ));
    let roles = Vec::from_iter(
        report["columns"]
            .as_array()
            .expect("a list")
            .iter()
            .map(|column| column["roles"].to_string()),
    );
    assert_eq!(
        roles,
        [
            r#"["key"]"#,
            r#"["variable","name"]"#,
            r#"["recipient"]"#,
            r#"["ignored"]"#,
            r#"["time"]"#
        ]
    );
}

#[test]
#[ignore = "a long scenario"]
fn debris_and_guessed_encodings_never_reach_a_customer() {
    let with_name = |name: &[u8]| {
        findings(&preview_bytes(
            &clinic(""),
            [b"name,phone\n", name, b",+1 202 555 0143\n"].concat(),
            "#{name}",
            &[],
        ))
    };
    side_by_side(
        [
            "None",
            "undefined",
            "\\N",
            "NaT",
            "0000-00-00",
            "1,2E+11",
            "=A1&B1",
            "=SUM(1)",
            "???",
            "김?수",
            "JosÃ©",
            "Err:502",
            "#N/A",
            "NULL NULL",
            "A_x000D_",
            "1.23457E+11원",
        ],
        |name| {
            let found = with_name(format!("\"{name}\"").as_bytes());
            assert!(
                found.starts_with("2 ") && !found.contains("; "),
                "{name}: {found}"
            );
        },
    );
    side_by_side(
        ["Nan", "Null", "José", "왜요?", "=1+1", "B12", "Élodie"],
        |name| {
            assert_eq!(with_name(name.as_bytes()), name);
        },
    );
    side_by_side(["가온", "김민준", "이서연", "박지후"], |name| {
        assert_eq!(with_name(&encoding_rs::EUC_KR.encode(name).0), name);
    });
    side_by_side(
        [
            (encoding_rs::GBK, "李明"),
            (encoding_rs::GBK, "陈建国"),
            (encoding_rs::WINDOWS_1252, "Müller"),
        ],
        |(encoding, name)| {
            let found = with_name(&encoding.encode(name).0);
            assert_eq!(found, "2 UNREADABLE_CELL", "{name}");
        },
    );
}

#[test]
fn every_row_is_counted_and_no_mark_goes_unremarked() {
    let world = clinic("");
    let cells =
        |number: u32, status: &str| xlsx::texts(&["A", &format!("010-2000-000{number}"), status]);
    let rows = [
        format!("<row>{}</row>", xlsx::texts(&["May"])),
        format!("<row>{}</row>", xlsx::texts(&["name", "phone", "status"])),
        format!("<row>{}</row>", cells(1, "ok")),
        format!(r#"<row hidden="1">{}</row>"#, cells(2, "ok")),
        format!(r#"<row ht="0" customHeight="1">{}</row>"#, cells(3, "ok")),
        format!(
            "<row>{}{}</row>",
            xlsx::text("A", xlsx::STRUCK),
            xlsx::texts(&["010-2000-0004"])
        ),
        format!(
            "<row>{}{}</row>",
            xlsx::texts(&["A", "010-2000-0005"]),
            xlsx::text("ok", xlsx::STRUCK)
        ),
        format!("<row>{}</row>", cells(6, "예약 취소")),
        format!(
            r#"<row><c t="inlineStr"><is><r><rPr><strike/></rPr><t>A</t></r><r><t>B</t></r></is></c>{}</row>"#,
            xlsx::texts(&["010-2000-0007"])
        ),
        format!(
            "<row><c><f>1+1</f></c>{}</row>",
            xlsx::texts(&["010-2000-0008"])
        ),
        format!(
            "<row/><row>{}</row>",
            xlsx::texts(&["Front desk", "02-555-1234"])
        ),
    ];
    let rule = r#"<conditionalFormatting sqref="A1:C9"><cfRule type="expression" dxfId="0" priority="1"/></conditionalFormatting>"#;
    let body = format!(
        r#"<cols><col min="1" max="1" hidden="1"/></cols><sheetData>{}</sheetData>{rule}"#,
        rows.concat()
    );
    xlsx::write(&world.path("book.xlsx"), &[], &body);
    let file = world.path("book.xlsx").display().to_string();
    assert_eq!(
        findings(&preview(&world, &file, "#{name}", &[])),
        "8 MARKED_VOID; 9 PARTLY_STRUCK; 10 UNCALCULATED_FORMULA; 1 NOT_A_CUSTOMER; 4 HIDDEN; 5 HIDDEN; 6 STRUCK; HIDDEN_ROWS; STRUCK_ROWS; STRUCK_CELLS; \
         LANDLINE; CONDITIONAL_STRIKE; A"
    );
    says(
        &world.command(&["send", &file, "--batch", "b", "--text", "#{name}"]),
        65,
        "10 rows: 4 left out, 3 invalid, 3 new.",
    );
}

#[test]
fn a_valid_row_is_sent_even_if_it_begins_like_a_footer() {
    let world = clinic("");
    let labels = [
        "Lead",
        "Contact",
        "Contact",
        "담당자",
        "* 나래",
        "# 1842",
        "Total",
        "※ 문의",
        "Notes",
    ];
    let rows = labels
        .iter()
        .zip(1..)
        .map(|(label, number)| format!("{label},P{number},010-2000-000{number}\n"));
    let report = send(
        &world,
        &format!("Type,Name,Phone\n{}", String::from_iter(rows)),
        &[],
    );
    assert_eq!(
        (report["new"].as_u64(), codes(&report["left_out"])),
        (Some(9), vec![]),
        "{report}"
    );
    assert_eq!(codes(&report["warnings"]), ["FOOTER_ROWS"]);
    let _agent = world.start();
    wait_until_sent(&world, 9);
}

#[test]
fn the_words_of_a_footer_do_not_hide_a_mistake_in_a_customers_row() {
    let world = clinic("");
    for (last_rows, expected) in [
        ("Contact,B,010-2000-002", "3 INVALID_NUMBER; A"),
        ("Contact,,010-2000-0002", "3 EMPTY_CELL; A"),
        (
            "Contact,B,\nContact,C,010-2000-0003",
            "3 EMPTY_CELL; FOOTER_ROWS; A",
        ),
        (
            "Contact,B,010-2000-0002\ncontact,C,",
            "4 EMPTY_CELL; FOOTER_ROWS; A",
        ),
        (
            "# 1842,B,010-2000-0002\n# 1843,C,",
            "4 EMPTY_CELL; FOOTER_ROWS; A",
        ),
        ("* 나래,B,\nLead,C,010-2000-0003", "3 EMPTY_CELL; A"),
        ("소계,1,\nLead,C,010-2000-0003", "3 NOT_A_CUSTOMER; A"),
        ("작성자,나래,", "3 NOT_A_CUSTOMER; A"),
        ("※ 문의: 02-2000-3000,,", "3 NOT_A_CUSTOMER; A"),
    ] {
        let csv = format!("Type,Name,Phone\nLead,A,010-2000-0001\n{last_rows}\n");
        assert_eq!(
            findings(&preview_bytes(&world, csv, "#{name}", &[])),
            expected,
            "{last_rows}"
        );
    }
}

#[test]
fn consent_is_noticed_in_other_words_and_spellings() {
    let world = clinic("");
    let rows = "A,010-2000-0001,\nB,010-2000-0002,Y\n";
    for top in [
        "name,phone,수신불가",
        "name,phone,SMS",
        "name,phone,Opt-out phone",
        ",,수신동의\nname,phone,A",
    ] {
        says(
            &preview_bytes(&world, format!("{top}\n{rows}"), "hello", &[]),
            65,
            "--where",
        );
    }
    let left = preview_bytes(&world, format!("name,phone,탈퇴여부\n{rows}"), "hello", &[]);
    assert_eq!(findings(&left), "3 MARKED_VOID; hello");
    let csv = format!("name,phone,수신거부\n{rows}C,010-2000-0003,Y (010-2000-0003 본인 요청)\n");
    says(&preview_bytes(&world, &csv, "hello", &[]), 65, "--where");
    assert_eq!(
        findings(&preview_bytes(
            &world,
            &csv,
            "hello",
            &["--where", "수신거부!=Y"]
        )),
        "3 EXCLUDED; CHECK_CONDITION; hello"
    );
    assert_eq!(
        findings(&preview_bytes(
            &world,
            format!("name,phone,Paid\n{rows}(2 rows affected)\n"),
            "hello",
            &[]
        )),
        "4 NOT_A_CUSTOMER; hello"
    );
}

#[test]
fn a_value_that_the_sheet_does_not_show_is_not_sent() {
    let world = clinic("");
    let row = |number: u32, cell: String| {
        format!(
            "<row>{}{cell}</row>",
            xlsx::texts(&[&format!("010-2000-000{number}")])
        )
    };
    let rows = [
        format!("<row>{}</row>", xlsx::texts(&["phone", "value"])),
        row(2, xlsx::number(-0.001, 3)),
        row(3, xlsx::text("old", 0)),
        row(4, xlsx::text("hidden", 2)),
        row(5, xlsx::number(5.0, 2)),
        row(6, xlsx::number(1.234_567_890_123_45e18, 3)),
    ];
    let body = format!(
        r#"<sheetData>{}</sheetData><mergeCells><mergeCell ref="B2:B3"/></mergeCells>"#,
        rows.concat()
    );
    xlsx::write(&world.path("book.xlsx"), &[";;;", "#,##0"], &body);
    assert_eq!(
        findings(&preview(
            &world,
            &world.path("book.xlsx").display().to_string(),
            "#{value}",
            &["--column", "A"]
        )),
        "3 COVERED_CELL; 4 UNSUPPORTED_FORMAT; 5 UNSUPPORTED_FORMAT; 6 UNSUPPORTED_FORMAT; 0"
    );
}

#[test]
fn an_import_of_opt_outs_obeys_a_condition_and_is_refused_without_one() {
    let import = |flags: &[&str]| {
        clinic("").command(&[&["suppress", "import", &sample("consent.csv")], flags].concat())
    };
    says(&import(&[]), 65, "column C (수신거부) has both");
    says(&import(&["--where", "수신거부=Y"]), 0, "1 opt-out added");
    says(&import(&["--where", "typo=Y"]), 65, "no column");
    says(&import(&["--ignore-column", "C"]), 0, "2 opt-outs added");
}

#[test]
fn results_that_disagree_settle_nothing() {
    let world = clinic("");
    world.faults(&["reset"]);
    let (id, _agent) = (
        world.insert_with("a", &[("payload", r#"'{"text": "hello"}'"#)]),
        world.start(),
    );
    world.ends(&id, "ERROR", 1);
    let history = std::fs::read_to_string(sample("history.csv"))
        .expect("read")
        .replace("\nID,", &format!("\n{id},"));
    for (csv, status) in [
        (history.clone(), "ERROR"),
        (history.replace("성공", "Y"), "ERROR"),
        (
            history
                .replace("대체발송", "대체발송결과")
                .replace("성공", "대기"),
            "ERROR",
        ),
        (history.replace("대체발송", "SMS"), "ERROR"),
        (history.replace("성공", "없음"), "FAILED"),
    ] {
        world.write("history.csv", &csv);
        let done = world.command(&[
            "settle",
            "--from",
            &world.path("history.csv").display().to_string(),
        ]);
        assert_eq!(world.status(&id), status, "{csv}{}", done.text());
        assert!(done.out.contains(&id), "{}", done.text());
    }
}

#[test]
fn a_deadline_must_follow_the_send_time() {
    let world = clinic("");
    let one = [
        "enqueue",
        "--key",
        "k",
        "--kind",
        "K",
        "--to",
        "010-2000-0001",
        "--text",
        "hello",
        "--at",
        "2h",
        "--expires",
    ];
    says(
        &world.command(&[&one[..], &["1h"]].concat()),
        65,
        "not after the send time",
    );
    says(
        &preview(
            &world,
            &sample("plain.csv"),
            "hello",
            &["--at", "2h", "--expires", "1h"],
        ),
        65,
        "not after the send time",
    );
    let list = [
        "send",
        &sample("plain.csv"),
        "--batch",
        "b",
        "--text",
        "hello",
        "--at",
        "2h",
        "--expires",
        "3h",
        "--yes",
    ];
    says(&world.command(&list), 0, "Deadline");
    let minutes = rows_as_text(
        &world.open("outbox"),
        "SELECT (expires_at_ms - not_before_ms + 30000) / 60000 FROM outbox",
    )
    .expect("read");
    assert_eq!(minutes.trim(), "60");
}
