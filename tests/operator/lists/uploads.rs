//! Previews, confirmations and repeated uploads.

use std::io::{Read, Write};
use std::os::unix::net::UnixStream;
use std::time::Duration;

use serde_json::json;

use super::{clinic, codes, edit_settings, json, patients, says, send, upload, wait_until_sent};
use crate::support::{World, wait};

#[test]
fn nothing_is_queued_while_a_row_is_invalid_or_before_a_confirmation() {
    let world = clinic("");
    let rows = [
        "A,010-2000",
        ",010-2000-0008",
        "B,1.02E+09",
        "#N/A,010-2000-0009",
        "C,010-2000-0000",
        "D,010-2000-0007,x",
    ];
    let csv = format!(
        "{}{}\n{},010-2000-0006\nTotal,\n",
        patients(0..1),
        rows.join("\n"),
        "x".repeat(2_001)
    );
    let done = upload(&world, &csv, &["--yes", "--json"]);
    says(&done, 65, "Fix 7 rows");
    assert_eq!(
        codes(&json(&done)["problems"]),
        [
            "3 INVALID_NUMBER",
            "4 EMPTY_CELL",
            "5 INVALID_NUMBER",
            "6 UNREADABLE_CELL",
            "7 COLLISION",
            "8 EXTRA_CELLS",
            "9 TOO_LONG"
        ]
    );
    says(
        &upload(&world, "Phone\n010-2000-0001", &["--yes"]),
        65,
        "a column called \"name\"",
    );
    says(
        &upload(
            &world,
            "Name,Phone,Mobile\nA,010-2000-0001,010-2000-0002",
            &["--yes"],
        ),
        65,
        "several columns",
    );
    says(&upload(&world, &patients(0..2), &[]), 1, "Hello P0");
    says(
        &upload(&world, &patients(0..2), &["--dry-run"]),
        0,
        "2 rows: 2 new",
    );
    assert_eq!(world.ask("outbox", "SELECT count(*) FROM outbox"), Some(0));
    assert_eq!(
        json(&world.command(&["batch", "--json"]))["batches"],
        json!([])
    );
}

#[test]
fn a_resorted_and_corrected_file_adds_only_its_new_rows() {
    let world = clinic("");
    let _agent = world.start();
    send(&world, &patients(0..3), &[]);
    wait_until_sent(&world, 3);
    let csv = "Patients\n\nmobile;NAME\n+82 10 2000 0002;P2\n1020000001;P1\n01020000000;Renamed\n01020000003;P3\n010 2000 0003;P3\n";
    says(
        &upload(&world, csv, &["--yes"]),
        0,
        "6 rows: 2 already sent, 1 changed, 1 repeated, 1 left out, 1 new.",
    );
    wait_until_sent(&world, 4);
    assert_eq!(
        world.ask("inbox", "SELECT count(*) FROM inbox WHERE priority = 9"),
        Some(4)
    );
    says(&world.command(&["batch", "FLU"]), 0, "4 of 4 sent");
    says(
        &upload(&world, csv, &["--yes", "--key-column", "name"]),
        1,
        "without a key column",
    );
}

#[test]
fn an_edited_key_cell_does_not_make_a_row_new() {
    let world = clinic("");
    let csv = "Name,Phone,Visit\nA,01020000001,007\nB,01020000001,2027-01-05\n";
    assert_eq!(send(&world, csv, &["--key-column", "C"])["queued"], 2);
    says(
        &upload(&world, csv, &["--yes", "--key-column", "Name"]),
        1,
        "has the key column \"Visit\"",
    );
    let resaved = send(
        &world,
        "Visit,Name,Phone\n7,A,1020000001\n1/5/2027,B,1020000001\n",
        &[],
    );
    assert_eq!(resaved["queued"], 0);
    assert_eq!(codes(&resaved["left_out"]), ["3 KEY_CHANGED"]);
    assert_eq!(codes(&resaved["warnings"]), ["NOT_IN_FILE"]);
    assert_eq!(
        send(
            &world,
            &format!("{csv}C,01020000001,8"),
            &["--key-column", "visit"]
        )["queued"],
        1
    );
}

#[test]
fn the_preview_counts_types_and_opt_outs_and_warns_about_limits() {
    let world = clinic("[limits]\ntotal = '2/d'\nper_recipient = '1/d'\nsame_text = '10m'");
    let _agent = world.start();
    world.insert_with("other", &[("payload", r#"'{"text":"Hi"}'"#)]);
    wait_until_sent(&world, 1);
    world.exits(0, &["suppress", "add", "+821020000002"]);
    let csv = format!(
        "Id,Phone,Name\n1,01020000001,A\n2,01020000001,A\n3,01020000001,B\n4,01020000002,C\n5,01020000003,{}",
        "가".repeat(50)
    );
    let report = send(&world, &csv, &["--key-column", "id"]);
    assert_eq!(report["types"], json!({ "SMS": 3, "LMS": 1 }));
    assert_eq!(
        (&report["opted_out"], &report["samples"][1]["row"]),
        (&json!(1), &json!(6))
    );
    assert_eq!(
        codes(&report["warnings"]),
        ["LIMIT_TOTAL", "LIMIT_PER_RECIPIENT", "LIMIT_SAME_TEXT"]
    );
    assert_eq!(report["held"], 3);
    wait("it is as foreseen", || {
        ["SKIPPED", "HELD", "SENT"].map(|status| world.count(status)) == [1, 3, 2]
    });
}

#[test]
fn a_relative_time_is_resolved_once_per_batch() {
    let (world, at) = (clinic(""), ["--at", "tomorrow 09:00"]);
    world.set_time_of_day(22);
    let first = send(&world, &patients(0..1), &at)["not_before_ms"].take();
    world.skip(Duration::from_secs(8 * 3_600));
    send(&world, &patients(0..2), &at);
    send(&world, &patients(0..3), &[]);
    assert_eq!(
        world.ask(
            "outbox",
            &format!("SELECT count(*) FROM outbox WHERE not_before_ms = {first}")
        ),
        Some(3)
    );
    assert_eq!(
        codes(&send(&world, &patients(0..3), &["--at", "15:00"])["warnings"]),
        ["OTHER_TIME"]
    );
    world.skip(Duration::from_secs(8 * 3_600));
    assert_eq!(send(&world, &patients(0..3), &at)["queued"], 0);
    says(&upload(&world, &patients(0..4), &at), 65, "has passed");
}

#[test]
fn what_is_sent_is_what_was_previewed() {
    let world = clinic("");
    let preview = json(&upload(&world, &patients(0..1), &["--at", "2h", "--json"]));
    let confirm = [
        "--at",
        "2h",
        "--confirm",
        preview["confirmation"].as_str().expect("a code"),
    ];
    says(
        &upload(&world, &patients(0..2), &confirm),
        1,
        "since the preview",
    );
    says(&upload(&world, &patients(0..1), &confirm), 0, "Added 1 row");
    assert_eq!(
        world.ask("outbox", "SELECT not_before_ms FROM outbox"),
        preview["not_before_ms"].as_i64()
    );
    edit_settings(&world, "Hello", "Goodbye");
    says(
        &upload(&world, &patients(0..1), &confirm),
        1,
        "since the preview",
    );
    says(&world.command(&["hold", "--batch", "flu"]), 0, "1 message");
    says(
        &world.command(&["release", "--batch", "flu"]),
        0,
        "keep their previewed text",
    );
    let id: String = world
        .ask("inbox", "SELECT message_id FROM inbox")
        .expect("ingested");
    says(&world.command(&["show", &id, "--reveal"]), 0, "Hello P0");
}

#[test]
fn hold_and_cancel_cover_rows_that_are_still_in_the_outbox() {
    let world = clinic("");
    let block =
        "CREATE TRIGGER stuck BEFORE UPDATE ON outbox BEGIN SELECT RAISE(ABORT, 'stuck'); END";
    world.open("outbox").execute_batch(block).expect("created");
    let _agent = world.start();
    world.insert_with("batch:flu-2:other", &[("payload", r#"'{"text":"Hi"}'"#)]);
    send(&world, &patients(0..5), &[]);
    says(
        &world.command(&["cancel", "--batch", "flu", "--dry-run"]),
        0,
        "5 messages would be cancelled",
    );
    assert_eq!(world.ask("inbox", "SELECT count(*) FROM inbox"), Some(0));
    says(
        &world.command(&["cancel", "--batch", "flu", "--to", "0004"]),
        0,
        "1 message is cancelled",
    );
    says(
        &world.command(&["hold", "--batch", "flu"]),
        0,
        "4 messages are on hold",
    );
    world
        .open("outbox")
        .execute_batch("DROP TRIGGER stuck")
        .expect("dropped");
    wait_until_sent(&world, 1);
    says(
        &world.command(&["release", "--batch", "flu"]),
        0,
        "4 messages",
    );
    wait_until_sent(&world, 5);
    assert_eq!(
        world.ask(
            "outbox",
            "SELECT count(*) FROM outbox WHERE status = 'CANCELLED'"
        ),
        Some(1)
    );
}

#[track_caller]
pub(super) fn api(world: &World, route: &str, body: &str, status: u16) -> serde_json::Value {
    let mut stream = UnixStream::connect(world.path("socket")).expect("the agent listens");
    let length = body.len();
    write!(
        stream,
        "{route} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: {length}\r\n\r\n{body}"
    )
    .expect("sent");
    let mut response = String::new();
    stream.read_to_string(&mut response).expect("a response");
    assert!(
        response.starts_with(&format!("HTTP/1.1 {status}")),
        "{response}"
    );
    serde_json::from_str(response.split_once("\r\n\r\n").expect("a body").1).expect("JSON")
}

#[test]
fn the_api_agrees_with_the_command_and_survives_a_double_click() {
    let (world, csv) = (clinic(""), patients(0..20));
    let _agent = world.start();
    let route = "POST /v1/batches?batch=flu&template=reminder&at=2100-01-01";
    let preview = api(&world, route, &csv, 200);
    assert_eq!(
        preview,
        json(&upload(&world, &csv, &["--at", "2100-01-01", "--json"]))
    );
    api(&world, &format!("{route}&confirm=yes"), &csv, 409);
    api(&world, &format!("{route}&keycolumn=Name"), &csv, 400);
    let confirm = format!(
        "{route}&confirm={}",
        preview["confirmation"].as_str().expect("a code")
    );
    let queued = std::thread::scope(|scope| {
        let clicks =
            [(); 2].map(|()| scope.spawn(|| api(&world, &confirm, &csv, 200)["queued"].as_u64()));
        clicks
            .into_iter()
            .filter_map(|click| click.join().expect("answered"))
            .sum::<u64>()
    });
    assert_eq!(queued, 20);
    assert_eq!(
        api(&world, "POST /v1/batches/flu/cancel", "", 200)["changed"],
        20
    );
    assert_eq!(
        api(&world, "GET /v1/batches/flu", "", 200)["states"],
        json!({ "CANCELLED": 20 })
    );
    assert_eq!(
        api(&world, "GET /v1/messages?batch=flu", "", 200)["recipients"],
        20
    );
    api(&world, "POST /v1/batches/typo/cancel", "", 404);
}
