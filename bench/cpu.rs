//! CPU time per message, relative to release 0.4.0. The two programs run alternately, so that a busy machine affects both.

use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::Duration;

use crate::folder::{Folder, INSERT, PAYLOAD, median, program};
use crate::sink::{sink, wait_total};

/// CPU seconds per 10,000 messages of a backlog.
fn of_drain(program: &str) -> f64 {
    const COUNT: usize = 30_000;
    let (vendor, sink) = sink(Duration::ZERO);
    let folder = Folder::with_program(program, vendor, 16);
    folder.fill("drain", COUNT);
    let agent = folder.agent();
    wait_total(&sink, COUNT);
    sleep(Duration::from_millis(500)); // the last statuses are written back
    let (seconds, _) = agent.usage();
    agent.stop();
    seconds * 10_000.0 / COUNT as f64
}

/// CPU seconds per 10,000 messages that arrive at 20 per second.
fn of_trickle(program: &str) -> f64 {
    const COUNT: usize = 400;
    let (vendor, sink) = sink(Duration::ZERO);
    let folder = Folder::with_program(program, vendor, 16);
    let (agent, outbox) = (folder.agent(), folder.outbox());
    sleep(Duration::from_secs(1));
    let (before, _) = agent.usage();
    for number in 0..COUNT {
        crate::insert(&outbox, INSERT, [&format!("trickle:{number}"), PAYLOAD]).expect("inserted");
        sleep(Duration::from_millis(50));
    }
    wait_total(&sink, COUNT);
    sleep(Duration::from_secs(1));
    let (after, _) = agent.usage();
    agent.stop();
    (after - before) * 10_000.0 / COUNT as f64
}

/// CPU seconds per 10,000 idle seconds, with a followed source.
fn of_idle(program: &str) -> f64 {
    const TIME: Duration = Duration::from_secs(20);
    let (vendor, _sink) = sink(Duration::ZERO);
    let folder = Folder::with_program(program, vendor, 16);
    let shop = folder.open("../shop.db");
    let schema = folder.command(&["schema", "--follow"]);
    shop.execute_batch(&format!("PRAGMA journal_mode = WAL; {schema}")).expect("created");
    folder.command(&["source", "add", "shop", shop.path().expect("a file"), "--follow"]);

    let agent = folder.agent();
    sleep(Duration::from_secs(3));
    let before = agent.thread_seconds();
    sleep(TIME);
    let seconds = agent.thread_seconds() - before;
    agent.stop();
    seconds * 10_000.0 / TIME.as_secs_f64()
}

pub fn trickle() {
    println!("a trickle of 20 a second: {:.1} CPU s per 10,000 messages", of_trickle(&program()));
}

/// `BENCH_BASELINE` names a build of it that exists already.
fn baseline() -> String {
    if let Ok(path) = std::env::var("BENCH_BASELINE") {
        return path;
    }
    let built = Command::new("tests/support/build-release")
        .args(["0.4.0", "dist"])
        .stderr(Stdio::inherit())
        .output()
        .expect("runs");
    assert!(built.status.success(), "cannot build release 0.4.0");
    String::from_utf8(built.stdout).expect("a path")
}

pub fn compare() {
    let baseline = baseline();
    for (name, measure, goal) in [
        ("drain", of_drain as fn(&str) -> f64, 1.0),
        ("trickle", of_trickle, 0.8),
        ("idle seconds", of_idle, 0.5),
    ] {
        let (old, new) = (0..3).map(|_| (measure(baseline.trim()), measure(&program()))).unzip();
        let (old, new) = (median(old), median(new));
        println!("{name}: {new:.2} CPU s per 10,000, release 0.4.0 {old:.2}: {:.2} (goal {goal})", new / old);
    }
}
