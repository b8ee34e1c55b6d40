//! CPU time under a backlog, under a trickle and while idle.

use std::thread::sleep;
use std::time::{Duration, Instant};

use crate::folder::{Folder, INSERT, PAYLOAD, median};
use crate::sink::{rate, sink, wait_total};

/// CPU seconds per 10,000 messages of a backlog, and its messages per second.
fn of_drain() -> [f64; 2] {
    const COUNT: usize = 30_000;
    let (vendor, sink) = sink(Duration::ZERO);
    let folder = Folder::new(vendor, 16);
    folder.fill("drain", COUNT);
    let agent = folder.agent();
    wait_total(&sink, COUNT);
    sleep(Duration::from_millis(500)); // the last statuses are written back
    let (seconds, _) = agent.usage();
    agent.stop();
    [seconds * 10_000.0 / COUNT as f64, rate(&sink)]
}

/// CPU seconds per 10,000 messages that arrive at 20 per second.
fn of_trickle() -> f64 {
    const COUNT: usize = 400;
    let (vendor, sink) = sink(Duration::ZERO);
    let folder = Folder::new(vendor, 16);
    let (agent, outbox) = (folder.agent(), folder.outbox());
    sleep(Duration::from_secs(1));
    let before = agent.thread_seconds();
    for number in 0..COUNT {
        crate::insert(&outbox, INSERT, [&format!("trickle:{number}"), PAYLOAD]).expect("inserted");
        sleep(Duration::from_millis(50));
    }
    wait_total(&sink, COUNT);
    sleep(Duration::from_secs(1));
    let after = agent.thread_seconds();
    agent.stop();
    (after - before) * 10_000.0 / COUNT as f64
}

/// CPU seconds per 10,000 idle seconds, with a followed source, and the median milliseconds from a
/// commit there to its request.
fn of_idle() -> [f64; 2] {
    const TIME: Duration = Duration::from_secs(20);
    let (vendor, sink) = sink(Duration::ZERO);
    let folder = Folder::new(vendor, 16);
    let shop = folder.open("../shop.db");
    let schema = folder.command(&["schema", "--follow"]);
    shop.execute_batch(&format!("PRAGMA journal_mode = WAL; {schema}"))
        .expect("created");
    folder.command(&[
        "source",
        "add",
        "shop",
        shop.path().expect("a file"),
        "--follow",
    ]);

    let agent = folder.agent();
    sleep(Duration::from_secs(3));
    let before = agent.thread_seconds();
    sleep(TIME);
    let seconds = agent.thread_seconds() - before;

    let insert = INSERT.replace("outbox", "onceward_log");
    let wake_up = |number: usize| {
        sleep(Duration::from_millis(1_500)); // the looks that follow a commit have ended
        crate::insert(&shop, &insert, [&format!("wake:{number}"), PAYLOAD]).expect("inserted");
        let committed = Instant::now();
        wait_total(&sink, number);
        let arrived = sink
            .0
            .lock()
            .expect("sound")
            .by_id
            .values()
            .map(|(_, at)| *at)
            .max();
        arrived
            .expect("a request")
            .saturating_duration_since(committed)
            .as_secs_f64()
            * 1_000.0
    };
    let wake_up_ms = median((1..=7).map(wake_up).collect());

    agent.stop();
    [seconds * 10_000.0 / TIME.as_secs_f64(), wake_up_ms]
}

pub fn trickle() {
    println!(
        "a trickle of 20 a second: {:.1} CPU s per 10,000 messages",
        of_trickle()
    );
}

pub fn run() {
    println!("| median of three rounds | result |\n|---|---|");
    print_medians(of_drain, ["drain, CPU s per 10,000", "drain, messages/s"]);
    print_medians(|| [of_trickle()], ["trickle, CPU s per 10,000"]);
    print_medians(of_idle, ["idle, CPU s per 10,000 s", "wake-up, ms"]);
}

/// `names` has a name for each result of `measure`.
fn print_medians<const N: usize>(measure: fn() -> [f64; N], names: [&str; N]) {
    let rounds = [(); 3].map(|()| measure());

    for (at, name) in names.into_iter().enumerate() {
        let result = median(rounds.iter().map(|round| round[at]).collect());
        println!("| {name} | {result:.2} |");
    }
}
