//! CSV files, the monthly report and `sql`.

use calamine::{Data, Reader, Xlsx};

use super::{BIZ, age, json, run, unknown};
use crate::support::{World, programs, wait};

/// 2040-01-31 15:30 UTC, which is February in Seoul.
const FEBRUARY_MS: i64 = 2_211_636_600_000;

#[test]
fn an_export_has_every_row_and_full_numbers_are_audited() {
    let world = World::new();
    let fill = "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 5001)
        INSERT INTO inbox (message_id, source, dedup_key, kind, class, destination, recipient, payload, priority, urgency,
                           not_before_ms, due_ms, created_at_ms, taken_at_ms, status, updated_at_ms)
        SELECT i, 'outbox', i, 'OLD', 'TRANSACTIONAL', 'gateway', '', '', 5, 10, 0, 0, 0, 0, 'SENT', 0 FROM n";
    world.open("inbox").execute(fill, []).unwrap();
    world.insert_with("new", &[("created_at_ms", &FEBRUARY_MS.to_string())]);
    let exports = || world.ask::<i64>("inbox", "SELECT count(*) FROM audit WHERE did = 'EXPORT'");
    let masked = run(&world, &["queue", "--csv"]);
    assert!(
        masked.starts_with('\u{feff}') && masked.contains("\r\n2040-02-01 00:30:00,010****01,")
    );
    assert_eq!((masked.lines().count(), exports()), (5_003, Some(0)));
    assert!(
        run(&world, &["queue", "--csv", "--reveal", "--kind", "K"]).contains(",010-0000-0001,")
    );
    assert_eq!(exports(), Some(1));
}

#[test]
#[ignore = "needs ssconvert from Gnumeric"]
fn a_spreadsheet_program_keeps_every_cell_as_text() {
    let world = World::new();
    let keys = [
        "=1+1",
        "+1+1",
        "-1+1",
        "@SUM(1)",
        "007",
        "1-2",
        "12345678901234567890",
        "MAR-1",
        "예약, \"확인\"",
    ];
    for key in keys.iter().rev() {
        world.insert(key);
    }
    world.write(
        "list.csv",
        &run(&world, &["queue", "--csv", "--reveal", "--lang", "ko"]),
    );
    let mut convert = programs::command(programs::find("ssconvert"));
    assert!(
        convert
            .args(["list.csv", "list.xlsx"])
            .current_dir(world.path(""))
            .status()
            .unwrap()
            .success()
    );
    let mut workbook: Xlsx<_> = calamine::open_workbook(world.path("list.xlsx")).unwrap();
    assert!(workbook.worksheet_formula("list.csv").unwrap().is_empty());
    let sheet = workbook.worksheet_range("list.csv").unwrap();
    assert_eq!(
        (&sheet[0][0], sheet.height()),
        (&Data::String("등록 시각".into()), keys.len() + 1)
    );
    for (row, key) in sheet.rows().skip(1).zip(keys) {
        assert_eq!(
            [&row[1], &row[13]].map(Data::to_string),
            ["010-0000-0001", key]
        );
    }
}

#[test]
fn the_report_counts_by_local_request_day_until_retention_cuts_the_month() {
    let world = World::with(BIZ);
    world.set_now_ms(FEBRUARY_MS);
    unknown(&world, "late", "01000000002");
    let _agent = world.start();
    for (key, length, delay_days) in [("sms", 1, 0), ("lms", 100, 0), ("march", 1, 30)] {
        let payload = format!(r#"'{{"text": "{}"}}'"#, "a".repeat(length));
        let due_ms = (FEBRUARY_MS + delay_days * 86_400_000).to_string();
        world.insert_with(
            key,
            &[
                ("destination", "'biz'"),
                ("payload", &payload),
                ("not_before_ms", &due_ms),
            ],
        );
    }
    wait("they are sent", || world.count("SENT") == 3);
    let report = |month| json(&world, &["report", "--month", month]);
    assert_eq!(report("2040-02")["total"]["unknown"], 1);
    age(&world, 1);
    age(&world, 31);
    run(&world, &["settle", "ow-late", "--sent"]);
    wait("the scheduled one is sent", || world.count("SENT") == 5);

    assert_eq!(
        world.ask("inbox", "SELECT count(*) FROM inbox WHERE payload = ''"),
        Some(3)
    );
    let file = || run(&world, &["report", "--month", "2040-02", "--csv"]);
    let expected = [
        "2040-02-01,K,biz,LMS,1,0,0,0,0,0,0,,",
        "2040-02-01,K,biz,SMS,1,0,0,0,0,0,0,,",
        "2040-02-01,K,gateway,OTHER,2,0,0,0,0,0,0,,",
    ];
    assert_eq!(Vec::from_iter(file().lines().skip(1)), expected);
    assert_eq!(
        ["2040-01", "2040-03"].map(|month| report(month)["total"]["sent"].take()),
        [0, 1]
    );

    age(&world, 1);
    age(&world, 371);
    assert!(file().contains("Incomplete") && report("2040-03")["deleted_until"].is_null());
}

#[test]
#[ignore = "needs sqlite3 and script"]
fn sql_follows_the_zone_and_escapes_control_characters_on_a_terminal() {
    let world = World::new();
    let query = "SELECT datetime(0, 'unixepoch', 'localtime') AS at, char(155) || '2J' AS text";
    assert!(run(&world, &["sql", query]).contains("1970-01-01 09:00:00"));
    let command = format!(
        "{} --config onceward.toml sql \"{query}\"",
        env!("CARGO_BIN_EXE_onceward")
    );
    let mut terminal = programs::command(programs::find("script"));
    let output = terminal
        .args(["-qec", &command, "/dev/null"])
        .current_dir(world.path(""))
        .output()
        .unwrap();
    let shown = String::from_utf8_lossy(&output.stdout);
    assert!(
        shown.contains("09:00:00") && shown.contains("\\u009b2J"),
        "{shown:?}"
    );
}
