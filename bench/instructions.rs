//! The agent's instructions for each message, counted with Valgrind. This compares builds better
//! than CPU time does.

use std::thread::sleep;
use std::time::Duration;

use crate::folder::{Folder, program};
use crate::goal;
use crate::sink::{sink, wait_total};

/// About a tenth above the usual count, which varies between runs (`performance.md`).
const THOUSANDS_MAX: f64 = 645.0;
/// Relative to the program that `BENCH_BASELINE` names.
const RATIO_MAX: f64 = 1.02;

/// The instructions of a whole run that sends a backlog of this size.
fn of_backlog(program: &str, count: usize) -> f64 {
    let (vendor, sink) = sink(Duration::ZERO);
    let folder = Folder::with_program(program, vendor, 5);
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

fn of_a_message(program: &str) -> f64 {
    // The difference leaves out the start and the stop.
    let (few, many) = (500, 5_500);
    (of_backlog(program, many) - of_backlog(program, few)) / (many - few) as f64
}

pub fn run() {
    let each = of_a_message(&program());
    println!(
        "thousands of instructions for each message of a backlog: {}",
        goal::at_most(each / 1_000.0, THOUSANDS_MAX)
    );

    if let Ok(baseline) = std::env::var("BENCH_BASELINE") {
        let earlier = of_a_message(&baseline);
        println!(
            "relative to the baseline's {earlier:.0}: {}",
            goal::at_most(each / earlier, RATIO_MAX)
        );
    }
}
