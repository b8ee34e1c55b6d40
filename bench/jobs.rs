//! The cost of a job's ordinary run, in which every line is known, with and without cancellations,
//! and the memory of runs at the limits.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hasher};
use std::io::{Read, Write};
use std::os::unix::net::UnixStream;
use std::thread::sleep;
use std::time::Duration;

use crate::baseline::{Margin, Rounds};
use crate::folder::{Folder, PAYLOAD, ms};
use crate::goal;
use crate::sink::{sink, wait_total};

const LINES: usize = 10_000;
const CANCELLATIONS: usize = 1_000;
const RUNS: u32 = 5;
/// The agent's unit allows 256 MiB.
const PEAK_MB_MAX: f64 = 200.0;

pub fn run() {
    with_cancellations();

    let mut rounds = Rounds::new();
    for _ in 0..5 {
        rounds.add(|program| known_lines(program, LINES, 400));
    }
    rounds.judge("CPU of known lines", Margin::AtMost(1.1), |cpu| *cpu);

    if reads_large_runs() {
        let seconds = known_lines(&crate::folder::program(), 20_000, 2_300);
        println!("a job of 20000 known lines of 2300 bytes: CPU s {seconds:.2}");
        at_the_limits();
    }
}

/// `BENCH_PROGRAM` can name a release before 0.12.0.
fn reads_large_runs() -> bool {
    let said = Folder::new(sink(Duration::ZERO).0, 1).command(&["--version"]);
    let version = said.split(' ').nth(1).expect("a version");
    let numbers = version
        .split('.')
        .map_while(|part| part.parse::<u32>().ok());
    numbers.ge([0, 12])
}

/// Writes a job's output, whose Korean texts are escaped as PHP and Python do it.
fn write_lines(folder: &Folder, job: &str, count: usize, line_bytes: usize) {
    let line = |number: usize| {
        let start = format!(
            r#"{{"dedup_key":"{job}:{number:05}","kind":"NOTICE","recipient":"0102{number:07}","payload":{{"text":""#
        );
        let room = line_bytes - start.len() - "\"}}\n".len();
        start + &r"\uc548".repeat(room / 6) + &".".repeat(room % 6) + "\"}}\n"
    };

    let lines = String::from_iter((0..count).map(line));
    std::fs::write(folder.dir.path().join(job), lines).expect("written");
}

/// Runs a job that prints the file of its name.
fn run_lines(folder: &Folder, job: &str) -> String {
    let file = folder.dir.path().join(job);
    let file = file.to_str().expect("UTF-8");
    folder.command(&[
        "enqueue",
        "--job",
        job,
        "--overdue",
        "15m",
        "--",
        "cat",
        file,
    ])
}

/// The CPU seconds of one run.
fn known_lines(program: &str, count: usize, line_bytes: usize) -> f64 {
    let folder = Folder::with_program(program, sink(Duration::ZERO).0, 16);
    write_lines(&folder, "notice", count, line_bytes);

    let agent = folder.agent();
    run_lines(&folder, "notice");
    sleep(Duration::from_secs(6)); // the statuses are written back

    let cpu_seconds = || agent.usage().0 + cpu_seconds_of_commands();
    let start = cpu_seconds();
    for _ in 0..RUNS {
        assert!(run_lines(&folder, "notice").contains(&format!("0 new, {count} already known")));
    }

    let seconds = (cpu_seconds() - start) / f64::from(RUNS);
    agent.stop();
    seconds
}

/// Two jobs at once, each with 60,000 new lines in 64 MiB, while the API gets messages.
fn at_the_limits() {
    let folder = Folder::new(sink(Duration::ZERO).0, 16);
    let jobs = ["one", "two"];
    for job in jobs {
        write_lines(&folder, job, 60_000, (64 << 20) / 60_000);
    }

    let agent = folder.agent();
    let mut slowest_ms: f64 = 0.0;
    std::thread::scope(|scope| {
        let folder = &folder;
        let runs = jobs.map(|job| {
            scope.spawn(move || {
                assert!(run_lines(folder, job).contains("60000 new"));
                assert!(run_lines(folder, job).contains("60000 already known"));
            })
        });

        let mut number = 0;
        while !runs.iter().all(|run| run.is_finished()) {
            number += 1;
            slowest_ms = slowest_ms.max(ms(|| post_message(folder, number)));
            sleep(Duration::from_millis(100));
        }
    });

    println!(
        "two jobs of 60000 new lines in 64 MiB: peak MB {}, slowest message of the API s {}",
        goal::at_most(agent.usage().1, PEAK_MB_MAX),
        goal::at_most(slowest_ms / 1_000.0, 2.0)
    );
    agent.stop();
}

fn post_message(folder: &Folder, number: u32) {
    let body = format!(
        r#"{{"dedup_key":"API:{number}","kind":"ORDER","recipient":"01000000001","payload":{PAYLOAD}}}"#
    );
    let request = format!(
        "POST /v1/messages HTTP/1.1\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    );

    let mut stream = UnixStream::connect(folder.dir.path().join("socket")).expect("it listens");
    stream.write_all(request.as_bytes()).expect("sent");
    let mut response = String::new();
    stream.read_to_string(&mut response).expect("a response");
    assert!(response.starts_with("HTTP/1.1 201"), "{response}");
}

fn with_cancellations() {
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
