//! What an idle agent costs with each kind of SQLite source, and how soon it notices the next
//! commit.

use std::thread::sleep;
use std::time::{Duration, Instant};

use rusqlite::Connection;

use crate::folder::{Folder, INSERT, PAYLOAD, median, program};
use crate::goal;
use crate::latency::arrival;
use crate::sink::{sink, wait_total};

const TIME: Duration = Duration::from_secs(20);
/// The looks that follow a commit have ended after this.
const SETTLING: Duration = Duration::from_millis(1_500);
const PERCENT_MAX: f64 = 0.3;
/// About a tenth above the figure in `README.md`.
const MEGABYTES_MAX: f64 = 27.0;

#[derive(Clone, Copy, PartialEq, Debug)]
enum Source {
    Written,
    Followed,
}

/// The application's connection between its transactions.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Application {
    Open,
    Closed,
}

pub fn run() {
    without_a_source();

    println!("| idle source | journal | application | % of a core | wake-up, ms |");
    println!("|---|---|---|---|---|");
    let mut highest_percent = 0.0_f64;
    for source in [Source::Written, Source::Followed] {
        for journal_mode in ["WAL", "DELETE"] {
            for application in [Application::Open, Application::Closed] {
                highest_percent =
                    highest_percent.max(with_source(source, journal_mode, application));
            }
        }
    }

    let megabytes = std::fs::metadata(program()).expect("there").len() as f64 / 1e6;
    println!("release binary: {megabytes:.1} MB");
    println!(
        "highest idle share of a core, %: {}",
        goal::at_most(highest_percent, PERCENT_MAX)
    );
}

fn without_a_source() {
    let (vendor, sink) = sink(Duration::ZERO);
    let folder = Folder::new(vendor, 16);
    folder.fill("idle", 10);
    let agent = folder.agent();
    wait_total(&sink, 10);
    sleep(2 * SETTLING);

    let sleeps_before = agent.sleeps();
    let seconds_before = agent.thread_seconds();
    sleep(TIME);
    let wake_ups = (agent.sleeps() - sleeps_before) / TIME.as_secs_f64();
    let percent = percent_of_a_core(agent.thread_seconds() - seconds_before);

    let (_, megabytes) = agent.usage();
    println!(
        "idle: {percent:.2} % of a core, MB: {}; wake-ups a second: {}",
        goal::at_most(megabytes, MEGABYTES_MAX),
        goal::at_most(wake_ups, 5.0)
    );
    agent.stop();
}

/// Prints a row of the table, and returns its share of a core.
fn with_source(source: Source, journal_mode: &str, application: Application) -> f64 {
    let (vendor, sink) = sink(Duration::ZERO);
    let folder = Folder::new(vendor, 16);
    let connect = || folder.open("../shop.db");

    let file = folder.dir.path().join("shop.db");
    let mut add = vec!["source", "add", "shop", file.to_str().expect("UTF-8")];
    let mut insert = INSERT.to_owned();
    let mut schema = "CREATE TABLE orders (id INTEGER PRIMARY KEY)".to_owned();
    if source == Source::Followed {
        add.push("--follow");
        insert = INSERT.replace("outbox", "onceward_log");
        schema = folder.command(&["schema", "--follow"]);
    }
    connect()
        .execute_batch(&format!("PRAGMA journal_mode = {journal_mode}; {schema}"))
        .expect("created");
    folder.command(&add);

    let kept = (application == Application::Open).then(connect);
    let agent = folder.agent();
    let wake_up_ms = |number: usize| {
        let id = format!("wake-{number}");
        let sql = insert
            .replace("(dedup_key,", "(message_id, dedup_key,")
            .replace("(?1,", "(?1, ?1,");
        let commit = |shop: &Connection| shop.execute(&sql, [&id, PAYLOAD]).map(|_| Instant::now());
        let committed = kept
            .as_ref()
            .map_or_else(|| commit(&connect()), commit)
            .expect("inserted");

        let waited = arrival(&sink, &id).saturating_duration_since(committed);
        sleep(SETTLING);
        waited.as_secs_f64() * 1_000.0
    };
    sleep(SETTLING);
    let median_ms = median((0..7).map(wake_up_ms).collect());

    sleep(SETTLING);
    let seconds_before = agent.thread_seconds();
    assert!(seconds_before > 0.0, "the kernel has no schedstat");
    sleep(TIME);
    let percent = percent_of_a_core(agent.thread_seconds() - seconds_before);
    agent.stop();

    println!("| {source:?} | {journal_mode} | {application:?} | {percent:.2} | {median_ms:.1} |");
    percent
}

fn percent_of_a_core(seconds: f64) -> f64 {
    100.0 * seconds / TIME.as_secs_f64()
}
