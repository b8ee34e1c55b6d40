//! How many messages the API stores, and whether an application still gets the lock of `outbox.db`.
//! Each client posts one message at a time. `slow_disk.c` slows the syncs and counts them.

use std::io::{BufRead, BufReader, Write};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::process::{Command, Stdio};
use std::thread::{scope, sleep};
use std::time::{Duration, Instant};

use crate::baseline::{Margin, Rounds};
use crate::folder::{Folder, PAYLOAD, median};
use crate::goal;
use crate::sink::sink;

const RATE: Margin = Margin::AtLeast(0.9);

const ROUNDS: usize = 3;
const INSERT_EVERY: Duration = Duration::from_millis(200);

#[derive(Clone, Copy)]
struct Load<'a> {
    clients: usize,
    time: Duration,
    /// The library that slows the syncs.
    slow_disk: Option<&'a Path>,
    has_application: bool,
}

struct Figures {
    /// Stored messages per second.
    rate: f64,
    refused: f64,
    /// Syncs of `outbox.db`, its WAL and its folder, for each stored message.
    syncs: f64,
    /// The same without the relay's.
    request_syncs: f64,
    failed_inserts: f64,
    /// The longest time from the start of an application's insert to its ingest.
    ingest_seconds: f64,
}

pub fn run() {
    let build = tempfile::tempdir().expect("a folder");
    let library = build.path().join("slow_disk.so");
    let compiled = Command::new("cc")
        .args(["-shared", "-fPIC", "-o"])
        .arg(&library)
        .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/bench/slow_disk.c"))
        .status();
    assert!(compiled.expect("cc runs").success());

    let burst = Load {
        clients: 32,
        time: Duration::from_secs(4),
        slow_disk: Some(&library),
        has_application: false,
    };
    let rounds = compare("32 clients, syncs of 30 ms", burst);
    at_most(&rounds.ours, "syncs per message", 0.2, |one| one.syncs);

    let rounds = compare(
        "1 client, syncs of 30 ms",
        Load {
            clients: 1,
            ..burst
        },
    );
    // A new connection and a restart of the WAL each cost one more sync.
    at_most(&rounds.ours, "syncs without the relay's", 1.1, |one| {
        one.request_syncs
    });

    compare(
        "32 clients, this disk",
        Load {
            slow_disk: None,
            ..burst
        },
    );

    for clients in [32, 1] {
        println!("An application beside {clients} of the clients, syncs of 30 ms");
        let load = Load {
            clients,
            time: Duration::from_secs(12),
            has_application: true,
            ..burst
        };
        let mut rounds = Rounds::new();
        rounds.add(|program| measure(program, load));

        at_most(&rounds.ours, "refusals", 0.0, |one| one.refused);
        at_most(&rounds.ours, "failed inserts", 0.0, |one| {
            one.failed_inserts
        });
        at_most(&rounds.ours, "seconds until ingest", 3.0, |one| {
            one.ingest_seconds
        });
    }
}

fn compare(name: &str, load: Load<'_>) -> Rounds<Figures> {
    println!("{name}");
    let mut rounds = Rounds::new();
    for _ in 0..ROUNDS {
        rounds.add(|program| measure(program, load));
    }

    let rate = median(rounds.ours.iter().map(|one| one.rate).collect());
    rounds.judge(&format!("  {rate:.0} messages a second"), RATE, |one| {
        one.rate
    });
    at_most(&rounds.ours, "refusals", 0.0, |one| one.refused);
    rounds
}

/// Judges the worst round.
fn at_most(rounds: &[Figures], what: &str, limit: f64, figure: fn(&Figures) -> f64) {
    let worst = rounds.iter().map(figure).fold(0.0, f64::max);
    println!("  {what}: {}", goal::at_most(worst, limit));
}

fn measure(program: &str, load: Load<'_>) -> Figures {
    let (vendor, _sink) = sink(Duration::ZERO);
    let folder = &Folder::with_program(program, vendor, 5);
    let log = folder.dir.path().join("syncs");
    let mut variables = vec![("SYNC_LOG", log.clone())];
    variables.extend(
        load.slow_disk
            .map(|library| ("LD_PRELOAD", library.to_owned())),
    );
    let agent = folder.agent_with(&variables);
    std::fs::write(&log, "").expect("emptied");

    let begun = Instant::now();
    let end = begun + load.time;
    let mut statuses = Vec::new();
    let mut inserts = Vec::new();
    scope(|scope| {
        let clients = Vec::from_iter(
            (0..load.clients).map(|client| scope.spawn(move || post_until(folder, client, end))),
        );
        if load.has_application {
            inserts = insert_until(folder, load.slow_disk, end);
        }
        for client in clients {
            statuses.extend(client.join().expect("the client ends"));
        }
    });
    let seconds = begun.elapsed().as_secs_f64();

    if load.slow_disk.is_some() {
        folder.wait_for_ingestion();
    }
    let log = std::fs::read_to_string(&log).expect("read");
    agent.stop();

    let stored = statuses.iter().filter(|status| **status == 201).count() as f64;
    let syncs = Vec::from_iter(log.lines().filter(|line| line.contains("/state/outbox")));
    let request_syncs = syncs
        .iter()
        .filter(|line| line.starts_with("request "))
        .count();
    assert!(
        load.slow_disk.is_none() || request_syncs > 0,
        "no sync was slowed"
    );

    let delays = ingest_seconds(folder, &inserts);
    let figures = Figures {
        rate: stored / seconds,
        refused: statuses.len() as f64 - stored,
        syncs: syncs.len() as f64 / stored,
        request_syncs: request_syncs as f64 / stored,
        failed_inserts: (inserts.len() - delays.len()) as f64,
        ingest_seconds: delays.into_iter().fold(0.0, f64::max),
    };

    print!(
        "    {program}: {:.0} a second, {} refused",
        figures.rate, figures.refused
    );
    if load.slow_disk.is_some() {
        print!(", {:.2} syncs each", figures.syncs);
    }
    if load.has_application {
        print!(
            ", {} of {} inserts failed, ingested within {:.1} s",
            figures.failed_inserts,
            inserts.len(),
            figures.ingest_seconds
        );
    }
    println!();
    figures
}

/// Returns the status of each response.
fn post_until(folder: &Folder, client: usize, end: Instant) -> Vec<u16> {
    let mut statuses = Vec::new();
    while Instant::now() < end {
        let key = format!("{client}:{}", statuses.len());
        let body = format!(
            r#"{{"dedup_key":"{key}","kind":"BENCH","recipient":"01000000001","payload":{PAYLOAD}}}"#
        );
        let socket = UnixStream::connect(folder.dir.path().join("socket")).expect("it listens");
        let response = onceward_wire::post(socket, "/v1/messages", &[], body.as_bytes());
        statuses.push(response.expect("a response").0);
    }
    statuses
}

/// The application is the `sqlite3` shell. Returns when each insert began, in UTC milliseconds.
fn insert_until(folder: &Folder, slow_disk: Option<&Path>, end: Instant) -> Vec<i64> {
    let mut shell = Command::new("sqlite3")
        .args(["-cmd", ".timeout 5000", "-cmd", "PRAGMA synchronous = FULL"])
        .arg(folder.dir.path().join("state/outbox/outbox.db"))
        .envs(slow_disk.map(|library| ("LD_PRELOAD", library)))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("sqlite3 is installed");
    let mut input = shell.stdin.take().expect("piped");
    let mut output = BufReader::new(shell.stdout.take().expect("piped")).lines();

    let mut began_ms = Vec::new();
    let mut due = Instant::now();
    while Instant::now() < end {
        let number = began_ms.len();
        began_ms.push(onceward::internal::clock::wall_ms());
        let sql = format!(
            "INSERT INTO outbox (dedup_key, kind, recipient, payload) VALUES ('app:{number}', 'BENCH', '01000000001', '{PAYLOAD}');
             SELECT 'done';\n"
        );
        input.write_all(sql.as_bytes()).expect("written");
        output.next().expect("the shell goes on").expect("text");

        due += INSERT_EVERY;
        sleep(due.saturating_duration_since(Instant::now()));
    }

    drop(input);
    shell.wait().expect("it ends");
    began_ms
}

/// The delay of each of the application's inserts that has succeeded.
fn ingest_seconds(folder: &Folder, began_ms: &[i64]) -> Vec<f64> {
    let inbox = folder.open("inbox/inbox.db");
    let sql = "SELECT CAST(substr(dedup_key, 5) AS INTEGER), taken_at_ms FROM inbox WHERE dedup_key GLOB 'app:*'";
    let mut select = inbox.prepare(sql).expect("valid");

    let delays = select.query_map([], |row| {
        let (number, ingested_ms): (u32, i64) = row.try_into()?;
        Ok((ingested_ms - began_ms[number as usize]) as f64 / 1000.0)
    });
    Vec::from_iter(delays.expect("reads").map(|delay| delay.expect("a row")))
}
