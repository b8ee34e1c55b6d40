//! CPU time under a backlog, under a trickle and while idle.

use std::thread::sleep;
use std::time::{Duration, Instant};

use crate::baseline::{Margin, Rounds};
use crate::folder::{Folder, INSERT, PAYLOAD, median};
use crate::sink::{rate, sink, wait_total};

// The goals, relative to release 0.18.0.
const BACKLOG_CPU: Margin = Margin::AtMost(0.8);
const BACKLOG_RATE: Margin = Margin::AtLeast(1.25);
const LONE_CPU: Margin = Margin::AtMost(0.8);

const ROUNDS: usize = 3;

struct Backlog {
    /// CPU microseconds for each message.
    cpu_us: f64,
    /// Messages per second.
    rate: f64,
}

fn of_backlog(program: &str, count: usize) -> Backlog {
    let (vendor, sink) = sink(Duration::ZERO);
    let folder = Folder::with_program(program, vendor, 16);
    folder.fill("drain", count);

    let agent = folder.agent();
    let before = agent.thread_seconds();
    wait_total(&sink, count);
    sleep(Duration::from_millis(500)); // the last statuses are written back
    let seconds = agent.thread_seconds() - before;
    agent.stop();

    Backlog {
        cpu_us: seconds * 1e6 / count as f64,
        rate: rate(&sink),
    }
}

/// CPU microseconds for each message, if they arrive at 20 per second.
fn of_trickle(program: &str) -> f64 {
    const COUNT: usize = 400;
    let (vendor, sink) = sink(Duration::ZERO);
    let folder = Folder::with_program(program, vendor, 16);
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
    (after - before) * 1e6 / COUNT as f64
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
    let mut times = Rounds::new();
    for _ in 0..ROUNDS {
        times.add(of_trickle);
    }

    let cpu_us = median(times.ours.clone());
    println!("a trickle of 20 a second: {cpu_us:.0} CPU µs for each message");
    times.judge("CPU time of a lone message", LONE_CPU, |cpu_us| *cpu_us);
}

fn backlog(count: usize) {
    let mut drains = Rounds::new();
    for _ in 0..ROUNDS {
        drains.add(|program| of_backlog(program, count));
    }

    let cpu_us = median(drains.ours.iter().map(|drain| drain.cpu_us).collect());
    let rate = median(drains.ours.iter().map(|drain| drain.rate).collect());
    println!("a backlog of {count}: {cpu_us:.0} CPU µs for each message, {rate:.0} messages/s");
    drains.judge("its CPU time", BACKLOG_CPU, |drain| drain.cpu_us);
    drains.judge("its rate", BACKLOG_RATE, |drain| drain.rate);
}

fn idle() {
    let rounds = [(); ROUNDS].map(|()| of_idle());
    let seconds = median(rounds.iter().map(|[seconds, _]| *seconds).collect());
    let wake_up_ms = median(rounds.iter().map(|[_, ms]| *ms).collect());
    println!("idle: {seconds:.2} CPU s per 10,000 s, and {wake_up_ms:.2} ms to wake up");
}

pub fn run() {
    backlog(2_000);
    backlog(20_000);
    trickle();
    idle();
}
