//! The agent's instructions for each message, counted with Valgrind. This compares builds better
//! than CPU time does.

use std::thread::sleep;
use std::time::Duration;

use crate::folder::Folder;
use crate::sink::{sink, wait_total};

/// The instructions of a whole run that sends a backlog of this size.
fn of_backlog(count: usize) -> f64 {
    let (vendor, sink) = sink(Duration::ZERO);
    let folder = Folder::new(vendor, 5);
    folder.fill("backlog", count);
    let report = folder.dir.path().join("cachegrind");
    let agent = folder.counted_agent(&report);
    wait_total(&sink, count);
    sleep(Duration::from_secs(1)); // the last statuses are written back
    agent.stop();
    let report = std::fs::read_to_string(report).expect("Valgrind's report");
    report
        .lines()
        .find_map(|line| line.strip_prefix("summary: ")?.parse().ok())
        .expect("a total")
}

pub fn run() {
    // The difference leaves out the start and the stop.
    let (few, many) = (500, 5_500);
    let each = (of_backlog(many) - of_backlog(few)) / (many - few) as f64;
    println!("instructions for each message of a backlog: {each:.0}");
}
