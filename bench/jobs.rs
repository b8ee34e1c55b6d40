//! The cost of a job's ordinary run, in which every line is known, with and without cancellations.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hasher};
use std::thread::sleep;
use std::time::Duration;

use crate::folder::{Folder, PAYLOAD};
use crate::goal;
use crate::sink::{sink, wait_total};

const LINES: usize = 10_000;
const CANCELLATIONS: usize = 1_000;
const RUNS: u32 = 5;

pub fn run() {
    let (vendor, sink) = sink(Duration::ZERO);
    let folder = Folder::new(vendor, 16);
    let message = |number, action| {
        format!(
            r#"{{{action}"dedup_key":"SHIPPED:{number}","kind":"SHIPPED","recipient":"0102{number:07}","payload":{PAYLOAD}}}"#
        )
    };
    let plain = Vec::from_iter((0..LINES).map(|number| message(number, "")));

    // As a query over one table prints them, with every field in every line.
    let cancellation = |number| {
        format!(
            r#"{{"action":"cancel","dedup_key":"SHIPPED:{number}","kind":null,"recipient":null,"payload":null}}"#
        )
    };
    let messages = (0..LINES - CANCELLATIONS).map(|number| message(number, r#""action":null,"#));
    let cancelling = Vec::from_iter(messages.chain((0..CANCELLATIONS).map(cancellation)));

    for (name, lines) in [("plain", plain), ("cancelling", cancelling)] {
        std::fs::write(folder.dir.path().join(name), lines.join("\n")).expect("written");
    }
    let run_job = |name: &str| {
        let file = folder.dir.path().join(name);
        let file = file.to_str().expect("UTF-8");
        folder.command(&[
            "enqueue",
            "--job",
            "shipped",
            "--overdue",
            "15m",
            "--",
            "cat",
            file,
        ])
    };

    let agent = folder.agent();
    run_job("plain");
    folder.command(&["release", "--job", "shipped"]);
    wait_total(&sink, LINES);
    // A release before 0.11.0 has no cancellations.
    let can_cancel = run_job("cancelling").contains("Cancellations");
    assert!(can_cancel || std::env::var_os("BENCH_PROGRAM").is_some());
    sleep(Duration::from_secs(11)); // the statuses are written back, and the problem HELD ends

    let before = tables(&folder);
    let cpu_seconds = || agent.usage().0 + cpu_seconds_of_commands();
    let cost_of = |name: &str, expected: &str| {
        let start = cpu_seconds();
        assert!(run_job(name).contains(expected));
        (cpu_seconds() - start) / f64::from(RUNS)
    };
    let mut seconds = 0.0;
    let mut cancelling_seconds = 0.0;
    for _ in 0..RUNS {
        seconds += cost_of("plain", &format!("0 new, {LINES} already known"));
        if can_cancel {
            let unchanged = format!("{CANCELLATIONS} keys: 0 messages cancelled, 0 too late");
            cancelling_seconds += cost_of("cancelling", &unchanged);
        }
    }

    let changed = Vec::from_iter(
        tables(&folder)
            .into_iter()
            .filter(|(name, hash)| before[name] != *hash)
            .map(|(name, _)| name),
    );
    println!(
        "a job of {LINES} known lines: CPU s {}, peak {:.0} MB; changed: {}",
        goal::at_most(seconds, 1.0),
        agent.usage().1,
        changed.join(", ")
    );
    if can_cancel {
        println!(
            "with {CANCELLATIONS} cancellations among them: CPU ratio {}",
            goal::at_most(cancelling_seconds / seconds, 1.5)
        );
    }
    agent.stop();
    assert_eq!(changed, ["job"]);
}

/// Of the children that have ended.
fn cpu_seconds_of_commands() -> f64 {
    let stat = std::fs::read_to_string("/proc/self/stat").expect("readable");
    let ticks = stat
        .rsplit(')')
        .next()
        .expect("fields")
        .split_whitespace()
        .skip(13)
        .take(2);
    ticks
        .map(|ticks| ticks.parse::<f64>().expect("a number"))
        .sum::<f64>()
        / 100.0
}

/// A hash of each table, without what an idle agent changes too.
fn tables(folder: &Folder) -> BTreeMap<String, u64> {
    let mut hashes = BTreeMap::new();
    for database in [folder.outbox(), folder.open("inbox/inbox.db")] {
        let mut names = database
            .prepare("SELECT name FROM sqlite_schema WHERE type = 'table' AND name <> 'problem'")
            .expect("valid");
        for name in names
            .query_map([], |row| row.get::<_, String>(0))
            .expect("read")
            .flatten()
        {
            let sql = match name.as_str() {
                "turn" => "SELECT change FROM turn".to_owned(),
                "meta" => {
                    "SELECT * FROM meta WHERE key <> 'seen' AND key NOT GLOB 'alerts *'".to_owned()
                }
                _ => format!("SELECT * FROM {name}"),
            };
            let mut select = database.prepare(&sql).expect("valid");
            let columns = select.column_count();

            let (mut rows, mut hasher) = (select.query([]).expect("read"), DefaultHasher::new());
            while let Some(row) = rows.next().expect("read") {
                (0..columns).for_each(|at| {
                    hasher.write(format!("{:?}", row.get_ref_unwrap(at)).as_bytes())
                });
            }
            hashes.insert(name, hasher.finish());
        }
    }
    hashes
}
