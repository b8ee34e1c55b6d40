//! Speed and memory of the whole agent, as ratios against yardsticks of the same run. The vendor is
//! a lean server in this process.

mod actions;
mod api;
mod baseline;
mod cookbook;
mod cpu;
mod drain;
mod failures;
mod folder;
mod follow;
mod goal;
mod idle;
mod instructions;
mod jobs;
mod latency;
mod lists;
mod opt_outs;
mod period;
#[path = "../tests/support/ports.rs"]
mod ports;
#[path = "../tests/support/postgres.rs"]
mod postgres;
mod producers;
#[path = "../tests/support/programs.rs"]
#[allow(dead_code, reason = "only PostgreSQL is needed here")]
mod programs;
mod queue;
mod repeats;
mod shared;
mod sink;
mod slow_vendor;
mod soak;
mod trace;
mod updates;
mod work;

/// For the PostgreSQL of the tests.
mod support {
    pub(crate) use crate::{ports, programs};

    pub fn wait(what: &str, mut is_so: impl FnMut() -> bool) {
        let end = std::time::Instant::now() + std::time::Duration::from_secs(60);
        while !is_so() {
            assert!(std::time::Instant::now() < end, "it did not happen: {what}");
            std::thread::sleep(std::time::Duration::from_millis(10));
        }
    }
}

use std::path::Path;
use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::sleep;
use std::time::{Duration, Instant};

use onceward::internal::net::{Client, ClientSettings};
use rusqlite::Connection;

use crate::folder::{Folder, PAYLOAD, median, ms, percentile};
use crate::sink::{Sink, rate, sink, wait_total};

fn post_all(url: &str, ca_file: Option<&Path>, threads: usize, total: usize) {
    let client = Client::new(&ClientSettings {
        timeout: Duration::from_secs(15),
        connect_timeout: Duration::from_secs(5),
        keep_alive: Duration::from_secs(1),
        idle_max: threads,
        ca_file: ca_file.map(Path::to_owned),
        proxy: None,
    })
    .expect("builds");
    std::thread::scope(|scope| {
        for thread in 0..threads {
            let client = &client;
            scope.spawn(move || {
                for i in 0..total / threads {
                    let id = format!("raw-{thread}-{i}");
                    let headers = [
                        ("Content-Type", "application/json"),
                        ("X-Reference", &id[..]),
                    ];
                    let _ = client.post_once(url, &headers, PAYLOAD.as_bytes());
                }
            });
        }
    });
}

/// As a program does it: the statement is prepared once.
fn insert(database: &Connection, sql: &str, values: [&str; 2]) -> rusqlite::Result<usize> {
    database.prepare_cached(sql)?.execute(values)
}

fn million() {
    const ROUNDS: usize = 9;
    const EACH_ROUND: usize = 20_000;

    let [few, many] = [1_000, 1_000_000].map(|waiting| {
        let (vendor, sink) = sink(Duration::ZERO);
        let folder = Folder::new(vendor, 16);
        folder.fill("million", waiting);
        let agent = folder.agent();
        folder.command(&["pause", "ALL"]);

        let begun = Instant::now();
        folder.wait_for_ingestion();
        let ingest_rate = waiting as f64 / begun.elapsed().as_secs_f64();
        (folder, sink, agent, ingest_rate)
    });

    // Each round adds as many messages as it sends.
    let drain = |folder: &Folder, sink: &Sink, round: usize| {
        folder.fill(&format!("round {round}"), EACH_ROUND);
        folder.wait_for_ingestion();
        *sink.0.lock().expect("sound") = Default::default();

        folder.command(&["resume", "ALL"]);
        wait_total(sink, EACH_ROUND);
        let rate = rate(sink);
        folder.command(&["pause", "ALL"]);
        rate
    };
    let (few_folder, few_sink, few_agent, _) = few;
    let (many_folder, many_sink, many_agent, ingest_rate) = many;

    // In turns, because a single pair of drains varies by a fifth.
    let ratios = (0..ROUNDS)
        .map(|round| drain(&many_folder, &many_sink, round) / drain(&few_folder, &few_sink, round));
    let ratio = median(ratios.collect());

    println!("taking over a backlog: {ingest_rate:.0} a second");
    println!(
        "peak memory with 1,000,000 waiting: {:.0} MB",
        many_agent.usage().1
    );
    println!(
        "drain with 1,000,000 waiting, relative to 1,000 waiting: {}",
        goal::at_least(ratio, 0.95)
    );
    few_agent.stop();
    many_agent.stop();
}

/// What people look at, and what it costs, beside 5,000,000 messages that have ended.
fn history() {
    let (vendor, sink) = sink(Duration::ZERO);
    let folder = Folder::new(vendor, 16);
    folder.fill_history(5_000_000);
    let agent = folder.agent();
    let small = Folder::new(vendor, 16);
    small.fill_history(50_000);
    small.agent().stop();
    cookbook::compare(&small, &folder);
    let cookie = folder.log_in();
    println!("| beside 5,000,000 ended messages | ms | at best |\n|---|---|---|");
    let tell = |what: &str, look: &dyn Fn() -> String| {
        let mut took: Vec<f64> = (0..9).map(|_| ms(look)).collect();
        println!(
            "| {what} | {:.1} | {:.1} |",
            percentile(&mut took, 0.5),
            percentile(&mut took, 0.0)
        );
    };
    tell("`onceward status`", &|| folder.command(&["status"]));
    for path in [
        "/v1/status",
        "/metrics",
        "/",
        "/list",
        "/list?show=needs",
        "/list?show=undelivered",
        "/list?show=FAILED",
        "/list?q=7919",
        "/list?q=010-1234-7919",
        "/list?q=HISTORY:00000001*",
        "/v1/messages?kind=NONE",
    ] {
        tell(path, &|| folder.get(path, &cookie));
    }

    // In turns, so that a busy machine slows both.
    const COUNT: usize = 50_000;
    let mut rates = [vec![], vec![]];
    for round in 0..8 {
        let pages = round % 2 * 10;
        *sink.0.lock().expect("sound") = Default::default();
        let is_over = AtomicBool::new(false);
        std::thread::scope(|scope| {
            for page in 0..pages {
                let (folder, cookie, is_over) = (&folder, &cookie, &is_over);
                scope.spawn(move || {
                    sleep(Duration::from_millis(500 * page));
                    while !is_over.load(Ordering::Relaxed) {
                        folder.get("/", cookie);
                        sleep(Duration::from_secs(5));
                    }
                });
            }
            folder.fill(&format!("round {round}"), COUNT);
            wait_total(&sink, COUNT);
            is_over.store(true, Ordering::Relaxed);
        });
        rates[usize::from(pages > 0)].push(rate(&sink));
    }
    let [alone, beside] = rates.map(median);
    println!(
        "drain beside ten open pages, relative to none: {:.2}",
        beside / alone
    );
    agent.stop();

    drop(folder); // frees its disk space
    period::run();
}

fn main() -> ExitCode {
    let wanted: Vec<String> = std::env::args()
        .skip(1)
        .filter(|argument| !argument.starts_with("--"))
        .collect();
    let parts: [(&str, fn()); _] = [
        ("work", work::run),
        ("instructions", instructions::run),
        ("drain", drain::run),
        ("slow-vendor", slow_vendor::run),
        ("failures", failures::run),
        ("trickle", cpu::trickle),
        ("cpu", cpu::run),
        ("priority", latency::priority),
        ("slow-sync", latency::slow_sync),
        ("producers", producers::run),
        ("api", api::run),
        ("follow", follow::run),
        ("follow-commits", follow::commits),
        ("million", million),
        ("history", history),
        ("queue", queue::run),
        ("idle", idle::run),
        ("lists", lists::run),
        ("updates", updates::run),
        ("actions", actions::run),
        ("repeats", repeats::run),
        ("jobs", jobs::run),
        ("opt-outs", opt_outs::run),
        ("shared", shared::run),
    ];
    let only_when_named: [(&str, fn()); _] = [("soak", soak::run), ("period", period::run)];

    if wanted.is_empty() {
        parts.iter().for_each(|(_, part)| part());
    }
    for name in &wanted {
        let mut all = parts.iter().chain(&only_when_named);
        let Some((_, part)) = all.find(|(known, _)| known == name) else {
            eprintln!("There is no part {name:?}. bench/run lists the parts.");
            return ExitCode::FAILURE;
        };
        part();
    }

    goal::verdict()
}
