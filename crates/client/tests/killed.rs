//! A broker that delivers each event until it is acknowledged, to consumers that are killed at any
//! moment.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use rusqlite::Connection;

#[path = "../examples/points.rs"]
#[allow(dead_code, reason = "its `main` is for the command line")]
mod points;

const EVENTS: usize = 30;

const TEST: &str = "each_event_has_one_effect_and_one_message_whenever_its_consumer_is_killed";

/// Starts a consumer: this test again, in a child process with `POINTS_FILE` set.
fn start(file: &Path) -> Child {
    Command::new(std::env::current_exe().expect("this program"))
        .args(["--exact", TEST, "--nocapture"])
        .env("POINTS_FILE", file)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .expect("started")
}

/// Delivers all events to a consumer, which is killed now and then. Returns how often.
fn deliver(file: &Path, mut random: u64) -> usize {
    let mut below = |end: u64| {
        random = random
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        (random >> 33) % end
    };
    let mut consumer = start(file);
    let mut kills = 0;
    for event in 0..EVENTS {
        let line = format!(r#"{{"id": "E-{event}", "phone": "01000000001", "points": 5}}"#);
        let done = format!("E-{event} done");
        loop {
            writeln!(consumer.stdin.as_mut().expect("piped"), "{line}").expect("delivered");
            if kills < EVENTS && below(2) == 0 {
                std::thread::sleep(Duration::from_micros(below(20_000)));
                consumer.kill().expect("killed");
                consumer.wait().expect("ended");
                consumer = start(file);
                kills += 1;
                continue; // its answer, if there was one, is lost
            }
            let answers = BufReader::with_capacity(1, consumer.stdout.as_mut().expect("piped"));
            let answer = answers
                .lines()
                .map(|line| line.expect("read"))
                .find(|line| line.starts_with("E-"));
            if answer.expect("an answer").starts_with(&done) {
                break;
            }
        }
    }
    drop(consumer.stdin.take());
    consumer.wait().expect("ended");
    kills
}

#[test]
fn each_event_has_one_effect_and_one_message_whenever_its_consumer_is_killed() {
    match std::env::var("POINTS_FILE") {
        Ok(file) => consume(&file),
        Err(_) => deliver_and_count(),
    }
}

fn consume(file: &str) {
    println!(); // the test runner leaves its line open
    points::work(file, std::io::stdin().lock(), std::io::stdout().lock()).expect("it works");
}

fn deliver_and_count() {
    let dir = tempfile::tempdir().expect("a folder");
    for journal in ["WAL", "DELETE"] {
        let file = dir.path().join(journal);
        let connection = Connection::open(&file).expect("opened");
        connection
            .pragma_update(None, "journal_mode", journal)
            .expect("set");
        // Two at a time, and both get every event.
        let kills = std::thread::scope(|scope| {
            let other = scope.spawn(|| deliver(&file, 1));
            deliver(&file, 2) + other.join().expect("ended")
        });
        assert!(kills > 10, "{kills} kills prove little");
        let counts: (i64, i64, i64) = connection
            .query_row(
                "SELECT (SELECT sum(points) FROM account), (SELECT count(*) FROM outbox), (SELECT count(*) FROM once)",
                [],
                |row| Ok((row.get(0)?, row.get(1)?, row.get(2)?)),
            )
            .expect("counted");
        let events = EVENTS as i64;
        assert_eq!(counts, (5 * events, events, events), "{journal}");
    }
}

#[test]
fn a_known_id_with_other_content_is_set_aside() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("points.db");
    let events = [50, 500, 500, 50]
        .map(|points| format!(r#"{{"id": "E-1", "phone": "01000000001", "points": {points}}}"#))
        .join("\n");

    let mut answers = Vec::new();
    points::work(
        file.to_str().expect("text"),
        events.as_bytes(),
        &mut answers,
    )
    .expect("it works");
    let answers = String::from_utf8(answers).expect("text");
    assert_eq!(
        answers.matches("E-1 done: 50 points").count(),
        2,
        "{answers}"
    );
    assert_eq!(answers.matches("E-1 set aside").count(), 2, "{answers}");

    let shop = rusqlite::Connection::open(file).expect("opened");
    let set_aside = shop.query_row("SELECT group_concat(content) FROM set_aside", [], |row| {
        row.get(0)
    });
    assert_eq!(set_aside, Ok("01000000001 500".to_owned()));
}
