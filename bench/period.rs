//! The views of a period, beside older messages and without them. `BENCH_HISTORY` sets the number
//! of older messages.

use std::net::SocketAddr;
use std::time::Duration;

use crate::folder::{Folder, median, ms};
use crate::goal;
use crate::sink::sink;

/// The period's messages span three days.
const RECENT: u32 = 50_000;

pub fn run() {
    let older =
        std::env::var("BENCH_HISTORY").map_or(5_000_000, |count| count.parse().expect("a number"));
    let (vendor, _sink) = sink(Duration::ZERO);
    let folders = [filled(vendor, 0), filled(vendor, older)];
    let agents = folders.each_ref().map(Folder::agent);
    let cookies = folders.each_ref().map(Folder::log_in);

    println!(
        "| view of a period | ms alone | ms beside {older} older messages | ratio |\n|---|---|---|---|"
    );
    for path in [
        "/report",
        "/v1/usage",
        "/list?from=yesterday&until=yesterday",
        "/list?from=yesterday&until=yesterday&kind=HISTORY&show=delivered",
        "/list?from=yesterday&until=yesterday&show=undelivered",
        "/list?from=yesterday&until=yesterday&show=failed&to=gateway",
        "/v1/messages?from=yesterday&kind=NONE",
    ] {
        // In turns, so that a busy machine slows both.
        let mut took = [vec![], vec![]];
        for _ in 0..9 {
            for side in 0..2 {
                took[side].push(ms(|| folders[side].get(path, &cookies[side])));
            }
        }
        let [alone, beside] = took.map(median);
        println!(
            "| {path} | {alone:.1} | {beside:.1} | {} |",
            goal::at_most(beside / alone, 2.0)
        );
    }

    for agent in agents {
        agent.stop();
    }
}

/// The same recent messages, after `older` ones that ended before this month began.
fn filled(vendor: SocketAddr, older: u32) -> Folder {
    let folder = Folder::new(vendor, 16);
    folder.fill_history_with_gap(older + RECENT, 100, Duration::from_secs(32 * 86_400));
    folder
}
