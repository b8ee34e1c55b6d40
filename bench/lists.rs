//! Time and memory of `send`, and the latency of other messages meanwhile. `BENCH_ROWS` sets the
//! length of the list.

use std::thread::sleep;
use std::time::Duration;

use rusqlite::Connection;

use crate::folder::{Folder, INSERT, PAYLOAD, median, ms, percentile};
use crate::goal;
use crate::sink::sink;

const PROBE_EVERY: Duration = Duration::from_millis(50);
pub const NEUTRAL: &str = "payload = 'neutral'\nbody = '{\"to\": {{ recipient }}, \"text\": {{ text }}}'\naccepted = { status = [200] }\n[[route]]";

pub fn run() {
    let rows: usize =
        std::env::var("BENCH_ROWS").map_or(100_000, |text| text.parse().expect("a number"));
    println!(
        "| rows | s | peak MB (limit 256) | other messages, ms: median before | median meanwhile | p99 meanwhile |"
    );
    println!("|---|---|---|---|---|---|");
    let (short_ms, long_ms) = (send(rows / 10), send(rows));
    println!(
        "{rows} rows, relative to a tenth: {}",
        goal::at_most(long_ms / short_ms, 12.0)
    );
}

/// Returns the milliseconds that the command takes while the agent is sending.
fn send(rows: usize) -> f64 {
    let (vendor, _sink) = sink(Duration::from_millis(10));
    let folder = Folder::new(vendor, 4);
    let (settings, file) = (
        folder.dir.path().join("onceward.toml"),
        folder.dir.path().join("list.csv"),
    );
    let text = std::fs::read_to_string(&settings).expect("read");
    std::fs::write(settings, text.replace("[[route]]", NEUTRAL)).expect("written");
    let lines: String = (0..rows)
        .map(|row| format!("고객{row},0102{row:07},2027-01-05 14:30\n"))
        .collect();
    std::fs::write(&file, format!("name,phone,time\n{lines}")).expect("written");

    let agent = folder.agent();
    let (outbox, inbox) = (folder.outbox(), folder.open("inbox/inbox.db"));
    let mut probes = (0..).map(|number| latency_ms(&outbox, &inbox, &format!("probe:{number}")));
    let before = median(probes.by_ref().take(20).collect());
    let command = [
        "send",
        file.to_str().expect("UTF-8"),
        "--batch",
        "bench",
        "--text",
        "#{name}님, #{time} 예약입니다.",
        "--yes",
    ];
    let (mut meanwhile, total_ms) = std::thread::scope(|scope| {
        let upload = scope.spawn(|| ms(|| folder.command(&command)));
        let mut latencies: Vec<f64> = probes
            .by_ref()
            .take_while(|_| !upload.is_finished())
            .collect();
        // The agent is still ingesting and sending the list.
        latencies.extend(probes.take(20));
        (latencies, upload.join().expect("uploaded"))
    });
    let [middle, slow] = [0.5, 0.99].map(|share| percentile(&mut meanwhile, share));
    println!(
        "| {rows} | {:.1} | {:.0} | {before:.0} | {middle:.0} | {slow:.0} |",
        total_ms / 1e3,
        agent.usage().1
    );
    agent.stop();
    total_ms
}

/// From the insert of a message until it is SENT.
fn latency_ms(outbox: &Connection, inbox: &Connection, key: &str) -> f64 {
    sleep(PROBE_EVERY);
    let mut is_sent = inbox
        .prepare(
            "SELECT 1 FROM inbox WHERE source = 'outbox' AND dedup_key = ?1 AND status = 'SENT'",
        )
        .expect("valid");
    ms(|| {
        outbox.execute(INSERT, [key, PAYLOAD]).expect("inserted");
        while !is_sent.exists([key]).expect("read") {
            sleep(Duration::from_millis(1));
        }
    })
}
