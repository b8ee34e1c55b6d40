//! What an insert into the outbox costs an application, and how soon its message is sent.

use std::thread::sleep;
use std::time::{Duration, Instant};

use rusqlite::Connection;

use crate::baseline::{Margin, P99, Rounds};
use crate::folder::{Folder, INSERT, PAYLOAD, median, ms, p99, percentile};
use crate::latency::arrival;
use crate::sink::{sink, wait_total};

const ROUNDS: usize = 5;
const INSERTS_WITHOUT_AGENT: usize = 1_000;
const INSERTS_WHILE_IDLE: usize = 200;
const INSERTS_BESIDE_DRAIN: usize = 400;
/// Large enough to outlast the inserts beside it.
const BACKLOG: usize = 40_000;

/// The insert rate varies by 5 % between runs with one schema.
const INSERT_RATE: Margin = Margin::AtLeast(0.93);

const CREATE_BARE: &str = "
    PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;
    CREATE TABLE t (id INTEGER PRIMARY KEY, key TEXT NOT NULL UNIQUE, text TEXT)";
const INSERT_BARE: &str = "INSERT INTO t (key, text) VALUES (?1, ?2)";
const SELECT_ID: &str = "SELECT message_id FROM outbox WHERE dedup_key = ?1";

/// Times are in milliseconds.
#[derive(Default)]
struct Round {
    /// Relative to a bare table with one unique key.
    insert_rate: f64,
    bare_commits: Vec<f64>,
    idle_inserts: Vec<f64>,
    busy_inserts: Vec<f64>,
    /// From an insert to its request.
    waits: Vec<f64>,
}

pub fn run() {
    let mut rounds = Rounds::new();
    for _ in 0..ROUNDS {
        rounds.add(measure);
    }

    print(&rounds.ours);
    rounds.judge("insert rate", INSERT_RATE, |round| round.insert_rate);
    rounds.judge("p99 insert to request", P99, |round| p99(&round.waits));
    rounds.judge("p99 insert beside a drain", P99, |round| {
        p99(&round.busy_inserts)
    });
}

fn measure(program: &str) -> Round {
    let (vendor, sink) = sink(Duration::ZERO);
    let folder = Folder::with_program(program, vendor, 16);
    let outbox = folder.outbox();
    let bare = Connection::open(folder.dir.path().join("bare.db")).expect("opens");
    bare.execute_batch(CREATE_BARE).expect("made");

    let mut round = Round {
        insert_rate: insert_rate(&outbox, &bare),
        ..Round::default()
    };

    let agent = folder.agent();
    wait_total(&sink, INSERTS_WITHOUT_AGENT);
    sleep(Duration::from_millis(500)); // the last statuses are written back

    for number in 0..INSERTS_WHILE_IDLE {
        let key = format!("wait:{number}");
        sleep(Duration::from_millis(20));
        round.bare_commits.push(insert_ms(&bare, INSERT_BARE, &key));
        sleep(Duration::from_millis(5));

        let begun = Instant::now();
        round.idle_inserts.push(insert_ms(&outbox, INSERT, &key));
        let id: String = outbox
            .query_row(SELECT_ID, [key], |row| row.get(0))
            .expect("inserted");
        let wait = arrival(&sink, &id) - begun;
        round.waits.push(wait.as_secs_f64() * 1_000.0);
    }

    folder.fill("beside", BACKLOG);
    for number in 0..INSERTS_BESIDE_DRAIN {
        let key = format!("busy:{number}");
        round.busy_inserts.push(insert_ms(&outbox, INSERT, &key));
        sleep(Duration::from_millis(5));
    }

    agent.stop();
    round
}

/// Commits to the outbox and to the bare table in turns, so that a slow disk slows both.
fn insert_rate(outbox: &Connection, bare: &Connection) -> f64 {
    let (mut outbox_ms, mut bare_ms) = (0.0, 0.0);
    for number in 0..INSERTS_WITHOUT_AGENT {
        let key = format!("insert:{number}");
        outbox_ms += insert_ms(outbox, INSERT, &key);
        bare_ms += insert_ms(bare, INSERT_BARE, &key);
    }
    bare_ms / outbox_ms
}

/// Times one insert and its commit.
fn insert_ms(database: &Connection, sql: &str, key: &str) -> f64 {
    ms(|| crate::insert(database, sql, [key, PAYLOAD]).expect("inserted"))
}

fn print(rounds: &[Round]) {
    let pooled = |times: fn(&Round) -> &[f64], share: f64| {
        let mut all: Vec<f64> = rounds.iter().flat_map(times).copied().collect();
        percentile(&mut all, share)
    };

    let rate = median(rounds.iter().map(|round| round.insert_rate).collect());
    println!("a program's inserts, relative to a bare table with one unique key: {rate:.2}");

    for (name, share) in [("p50", 0.5), ("p99", 0.99)] {
        let wait = pooled(|round| &round.waits, share);
        let commits = 3.0 * pooled(|round| &round.bare_commits, share);
        println!(
            "insert to request, {name}: {wait:.2} ms; minus three commits ({commits:.2} ms): {:.2} ms",
            wait - commits
        );
    }

    let busy = pooled(|round| &round.busy_inserts, 0.99);
    let idle = pooled(|round| &round.idle_inserts, 0.99);
    println!(
        "a program's insert, p99: {busy:.2} ms beside a drain, {idle:.2} ms while idle; ratio {:.2}",
        busy / idle
    );
}
