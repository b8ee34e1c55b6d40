//! `enqueue`, the API and id lists.

use std::os::unix::fs::FileExt;
use std::os::unix::net::UnixStream;

use super::{expect, file, fixture, sms_world, utf16};
use crate::support::{World, programs};

fn line(key: &str) -> String {
    format!(r#"{{"dedup_key":"{key}","kind":"K","recipient":"1","payload":{{}}}}"#)
}

#[test]
fn messages_that_look_normal_are_sent() {
    let world = sms_world(false);
    let _agent = world.start();
    for name in ["bom", "cp949", "nfd", "pasted-number"] {
        expect(
            &world,
            &[
                "enqueue",
                &fixture(&format!("messages-{name}.jsonl")),
                "--wait",
            ],
            0,
            &[],
        );
    }
    assert_eq!(world.vendor.ledger().totals().accepted, 7);
    let payload = |key| {
        world
            .ask::<String>(
                "inbox",
                &format!("SELECT payload FROM inbox WHERE dedup_key = '{key}'"),
            )
            .unwrap()
    };
    assert!(payload("VISIT:14").contains("예약이 확정되었습니다"));
    assert!(
        payload("VISIT:15").contains('\u{1100}'),
        "the fingerprint's input is stored as written"
    );
}

#[test]
fn wrong_values_are_explained() {
    let world = sms_world(false);
    for (name, parts) in [
        (
            "calendar-digits",
            ["line 1: not_before_ms", "line 2: not_before_ms"],
        ),
        ("wrong-types", ["0 to 9", "milliseconds"]),
        ("escape", ["line 1", "\\u001b[31mmemo"]),
    ] {
        let done = expect(
            &world,
            &["enqueue", &fixture(&format!("messages-{name}.jsonl"))],
            65,
            &parts,
        );
        assert!(
            done.out.starts_with("0 new")
                && !["u8", "i64", "\x1b"]
                    .iter()
                    .any(|part| done.error.contains(part))
        );
    }
}

#[test]
fn no_command_prints_control_codes_from_its_input() {
    let world = World::new();
    let text = "x\x1b[31m\u{9b}2J";
    let commands = "show|cancel|pause|pause --note|queue --key|queue --state|suppress import|source remove|check|enqueue";
    for command in commands.split('|') {
        let arguments: Vec<&str> = command.split(' ').chain([text]).collect();
        let output = world
            .program(&arguments)
            .env("CLICOLOR_FORCE", "1")
            .output()
            .unwrap();
        let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(
            !printed.contains("x\x1b[31m") && !printed.contains('\u{9b}'),
            "{command}: {printed:?}"
        );
    }
}

#[test]
fn a_time_with_seconds_is_a_time_of_day() {
    let arguments: Vec<&str> = "enqueue --key k --kind K --to 1 --payload {} --at 18:00:00"
        .split(' ')
        .collect();
    expect(&World::new(), &arguments, 0, &["18:00 (Asia/Seoul)"]);
}

#[test]
#[ignore = "a long scenario"]
fn a_line_larger_than_memory_is_skipped() {
    let world = World::new();
    let sparse = std::fs::File::create(world.path("input")).unwrap();
    sparse
        .write_all_at(format!("\n{}", line("after")).as_bytes(), 300 << 20)
        .unwrap();
    let output = programs::command("sh")
        .args([
            "-c",
            "ulimit -d 100000; exec \"$0\" --config onceward.toml enqueue input",
            env!("CARGO_BIN_EXE_onceward"),
        ])
        .current_dir(world.folder.path())
        .output()
        .unwrap();
    assert!(
        output.stderr.starts_with(b"line 1: is too long") && output.stdout.starts_with(b"1 new"),
        "{output:?}"
    );
}

#[test]
fn a_bad_line_does_not_take_its_batch_with_it() {
    let world = World::new();
    let _agent = world.start();
    let large = line("large").replace("{}", &format!("\"{}\"", "가".repeat(250_000)));
    let lines = [line("a"), large.clone(), large, line("b")].join("\n");
    expect(
        &world,
        &[
            "enqueue",
            &file(&world, encoding_rs::EUC_KR.encode(&lines).0),
        ],
        65,
        &["2 new", "line 3: payload"],
    );

    let body = utf16(&format!("{}\n{{broken\n{}", line("c"), line("d")));
    let socket = UnixStream::connect(world.path("socket")).unwrap();
    let (status, response) = onceward_wire::post(socket, "/v1/messages", &[], &body).unwrap();
    let response: serde_json::Value = serde_json::from_slice(&response).unwrap();
    assert_eq!(status, 200);
    assert_eq!(
        [0, 1, 2].map(|at| response["messages"][at]["result"].clone()),
        ["new", "bad", "new"]
    );
}

#[test]
fn a_dry_run_predicts_the_summary_and_queues_nothing() {
    let world = World::new();
    expect(&world, &["enqueue", &file(&world, line("0"))], 0, &[]);
    let _agent = world.start();
    let lines: String = (0..300)
        .chain([1])
        .map(|key| line(&key.to_string()) + "\n")
        .collect();
    let path = file(&world, lines + &line("2").replace("{}", "[]") + "\n?");
    let dry_run = expect(
        &world,
        &["enqueue", &path, "--dry-run"],
        65,
        &["299 new, 2 already known, 1 HELD"],
    );
    assert_eq!(world.ask("outbox", "SELECT count(*) FROM outbox"), Some(1));
    expect(&world, &["enqueue", &path], 65, &[&dry_run.out]);
}

#[test]
fn an_id_list_is_decoded_like_any_other_file() {
    let world = World::new();
    let ids = ["예약:1", "예약:2"].map(|key| world.insert(key));
    let list = file(
        &world,
        utf16(&format!(
            "예약:1\r\n\r\n{}\r\n{} ",
            "1".repeat(1 << 20),
            ids[1]
        )),
    );
    let output = world
        .program(&["cancel", "-"])
        .stdin(std::fs::File::open(list).unwrap())
        .output()
        .unwrap();
    assert_eq!(
        (output.status.code(), world.count("CANCELLED")),
        (Some(65), 2),
        "{output:?}"
    );
}
