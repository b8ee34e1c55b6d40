//! The cost of a job's ordinary run, in which every line is known.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hasher};
use std::thread::sleep;
use std::time::Duration;

use crate::folder::{Folder, PAYLOAD};
use crate::goal;
use crate::sink::{sink, wait_total};

const LINES: usize = 10_000;
const RUNS: u32 = 5;

pub fn run() {
    let (vendor, sink) = sink(Duration::ZERO);
    let folder = Folder::new(vendor, 16);
    let file = folder.dir.path().join("lines");
    let line = |number| {
        format!(
            r#"{{"dedup_key":"SHIPPED:{number}","kind":"SHIPPED","recipient":"0102{number:07}","payload":{PAYLOAD}}}"#
        )
    };
    std::fs::write(&file, Vec::from_iter((0..LINES).map(line)).join("\n")).expect("written");
    let job = [
        "enqueue",
        "--job",
        "shipped",
        "--overdue",
        "15m",
        "--",
        "cat",
        file.to_str().expect("UTF-8"),
    ];

    let agent = folder.agent();
    folder.command(&job);
    folder.command(&["release", "--job", "shipped"]);
    wait_total(&sink, LINES);
    sleep(Duration::from_secs(11)); // the statuses are written back, and the problem HELD ends

    let before = tables(&folder);
    let cpu_seconds = || agent.usage().0 + cpu_seconds_of_commands();
    let start = cpu_seconds();
    for _ in 0..RUNS {
        assert!(
            folder
                .command(&job)
                .contains(&format!("0 new, {LINES} already known"))
        );
    }
    let seconds = (cpu_seconds() - start) / f64::from(RUNS);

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
