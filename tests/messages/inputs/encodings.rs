//! Files in an encoding that cannot be read: nothing garbled is sent, and no opt-out is missed.

use encoding_rs::{EUC_KR, WINDOWS_1252};

use super::{expect, file, sms_world};
use crate::support::World;

const ADVICE: &str = "save the file as UTF-8";

fn line(key: &str, text: &str) -> String {
    let fields = format!(r#""dedup_key":"{key}","kind":"K","recipient":"01000000001""#);
    format!("{{{fields},\"payload\":{{\"text\":\"{text}\"}}}}\n")
}

#[test]
fn a_western_line_is_refused_until_it_is_saved_as_utf8() {
    let world = World::new();
    let lines = line("plain", "MARIA") + &line("accented", "CONCEIÇÃO");
    let payload = || {
        let sql = "SELECT payload FROM outbox WHERE dedup_key = 'accented'";
        world.ask::<String>("outbox", sql)
    };

    let path = file(&world, WINDOWS_1252.encode(&lines).0);
    expect(
        &world,
        &["enqueue", &path],
        65,
        &["1 new", "line 2: ", ADVICE],
    );
    assert_eq!(payload(), None);

    expect(&world, &["enqueue", &file(&world, &lines)], 0, &["1 new"]);
    assert!(payload().unwrap().contains("CONCEIÇÃO"));
}

#[test]
fn a_job_queues_no_western_line() {
    let world = World::new();
    let _agent = world.start();
    let lines = line("plain", "MARIA") + &line("accented", "CONCEIÇÃO");
    let path = file(&world, WINDOWS_1252.encode(&lines).0);

    let done = world.command(&[
        "enqueue",
        "--job",
        "names",
        "--overdue",
        "1h",
        "--",
        "cat",
        &path,
    ]);

    assert!(done.text().contains(ADVICE), "{}", done.text());
    let keys = world.ask::<String>("outbox", "SELECT group_concat(dedup_key) FROM outbox");
    assert_eq!(keys.as_deref(), Some("plain"));
}

#[test]
fn utf16_without_a_mark_is_refused_with_advice() {
    let world = World::new();
    let unmarked = |text: &str| Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes));

    let path = file(&world, unmarked(&line("a", "Hello")));
    expect(&world, &["enqueue", &path], 65, &["line 1: ", ADVICE]);

    let path = file(&world, unmarked("phone\r\n010-0000-2001\r\n"));
    expect(&world, &["suppress", "import", &path], 65, &["CSV (UTF-8)"]);

    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    std::fs::write(world.path("onceward.toml"), unmarked(&settings)).unwrap();
    expect(&world, &["check"], 74, &["line 1 ", ADVICE]);
}

#[test]
fn an_opt_out_file_needs_only_its_headings_and_numbers_to_be_readable() {
    let western = "name,phone\nCONCEIÇÃO,010-0000-2001\nO’Brien,010-0000-2002\n";
    let korean = "이름,휴대폰\n김민준,010-0000-2001\n";
    let mixed = [
        korean.as_bytes(),
        &EUC_KR.encode("이서연,010-0000-2002\n").0,
    ]
    .concat();

    for bytes in [WINDOWS_1252.encode(western).0.into_owned(), mixed] {
        let world = sms_world(false);
        let path = file(&world, bytes);
        expect(
            &world,
            &["suppress", "import", &path],
            0,
            &["2 opt-outs added"],
        );
    }
}

#[test]
fn a_list_with_unreadable_headings_is_refused() {
    let world = sms_world(false);
    let list = EUC_KR
        .encode("이름,휴대폰,상태\n김민준,010-2000-0001,예약\n")
        .0;
    let send = |bytes: &[u8], code, parts: &[&str]| {
        let path = file(&world, bytes);
        let options = ["--batch=a", "--text=Hello", "--column=B", "--dry-run"];
        expect(
            &world,
            &[&["send", &path], &options[..]].concat(),
            code,
            parts,
        );
    };

    send(&list, 0, &["휴대폰", "1 new"]);
    let cut = [&list[..], b"\xc0,010-2000-0002,\n"].concat();
    send(&cut, 65, &["nor intact CP949", "CSV (UTF-8)"]);
    send(&[b"May\n", &cut[..]].concat(), 65, &["nor intact CP949"]);

    let french = WINDOWS_1252.encode("Prénom,phone\nZoé,010-2000-0001\n").0;
    send(&french, 0, &["1 new"]);
}

#[test]
fn a_utf8_line_in_a_cp949_file_is_refused() {
    let world = World::new();
    let korean =
        String::from_iter(["a", "b", "c"].map(|key| line(key, "주문하신 상품이 준비되었습니다")));
    let bytes = [&EUC_KR.encode(&korean).0[..], line("d", "고객").as_bytes()].concat();

    let parts = ["3 new", "line 4: ", ADVICE];
    expect(&world, &["enqueue", &file(&world, bytes)], 65, &parts);
}

#[test]
fn an_opt_out_file_with_both_answers_under_an_unreadable_heading_is_refused() {
    let world = sms_world(false);
    let korean = EUC_KR
        .encode("이름,휴대폰,수신거부\n김민준,010-0000-2001,Y\n")
        .0;
    let path = file(&world, [&korean[..], b"\xc0,010-0000-2002,N\n"].concat());

    let said = ["nor intact CP949", "Nothing was imported"];
    expect(&world, &["suppress", "import", &path], 65, &said);
}
