//! The time of `onceward status` with many recent failures, relative to few among as many messages.

use std::time::Duration;

use crate::folder::{Folder, ms, percentile};
use crate::sink::sink;

/// They span less than the seven days in which a failure is a problem.
const MESSAGES: u32 = 100_000;
const ROUNDS: usize = 31;

pub fn run() {
    let (vendor, _sink) = sink(Duration::ZERO);
    let cases = [1_000, 40, 4].map(|period| {
        let folder = Folder::new(vendor, 5);
        folder.fill_history_failing(MESSAGES, period);
        let agent = folder.agent();
        let status = folder.command(&["status", "--json"]);
        assert!(
            status.contains("\"REJECTED\"") && status.contains("\"UNDELIVERED\""),
            "{status}"
        );
        (2 * MESSAGES / period, agent, folder)
    });
    // In turns, so that a busy machine slows all.
    let mut times = cases.each_ref().map(|_| Vec::new());
    for _ in 0..ROUNDS {
        for ((_, _, folder), times) in cases.iter().zip(&mut times) {
            times.push(ms(|| folder.command(&["status"])));
        }
    }
    let times = times.map(|mut times| [0.5, 0.0].map(|share| percentile(&mut times, share)));
    println!(
        "| failures among {MESSAGES} messages | `status`, ms | relative to few | at best, ms | relative to few |"
    );
    println!("|---|---|---|---|---|");
    let [few_median, few_best] = times[0];
    for ((failures, agent, _folder), [median, best]) in cases.into_iter().zip(times) {
        println!(
            "| {failures} | {median:.1} | {:.2} | {best:.1} | {:.2} |",
            median / few_median,
            best / few_best
        );
        agent.stop();
    }
}
