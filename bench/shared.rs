//! Several agents on one PostgreSQL.

use std::thread::sleep;
use std::time::Duration;

use crate::folder::{Folder, PAYLOAD, median};
use crate::goal;
use crate::postgres::{PgBouncer, Server};
use crate::sink::{rate, sink, wait_total};

const THREADS: usize = 4;
const AGENTS: [usize; 3] = [1, 2, 4];
const RUNS: usize = 3;

/// Messages a second with one, two and four agents, and a vendor that takes 10 ms for each.
pub fn run() {
    // In turns, so that a busy machine slows all of them.
    let runs = [(); RUNS].map(|()| AGENTS.map(measure));
    let median_rate = |column: usize| median(runs.iter().map(|run| run[column]).collect());
    println!(
        "| agents on one PostgreSQL, {THREADS} workers each, vendor 10 ms | messages/s | for each agent | relative to one | each run |"
    );
    println!("|---|---|---|---|---|");
    for (column, agents) in AGENTS.into_iter().enumerate() {
        let per_second = median_rate(column);
        let each = per_second / agents as f64;
        let ratio = per_second / median_rate(0);
        let ratio = if agents == 4 {
            goal::at_least(ratio, 3.5)
        } else {
            format!("{ratio:.2}")
        };
        let all = runs.map(|run| format!("{:.0}", run[column])).join(", ");
        println!("| {agents} | {per_second:.0} | {each:.0} | {ratio} | {all} |");
    }
}

fn measure(agents: usize) -> f64 {
    let total = 4_000 * agents;
    let server = Server::start();
    let pgbouncer = PgBouncer::start(&server);
    let (vendor, sink) = sink(Duration::from_millis(10));
    let folders: Vec<Folder> = (0..agents).map(|_| Folder::new(vendor, THREADS)).collect();
    for folder in &folders {
        let settings = folder.dir.path().join("onceward.toml");
        let text = std::fs::read_to_string(&settings).expect("settings");
        std::fs::write(&settings, text + &Server::settings(pgbouncer.port)).expect("written");
    }
    let running: Vec<_> = folders.iter().map(Folder::agent).collect();
    sleep(Duration::from_secs(2)); // all have found their place
    server.sql(&format!(
        "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload)
         SELECT 'bench:' || n, 'BENCH', '01000000001', '{PAYLOAD}' FROM generate_series(1, {total}) AS n"
    ));
    wait_total(&sink, total);
    let per_second = rate(&sink);
    let twice = sink
        .0
        .lock()
        .expect("sound")
        .by_id
        .values()
        .filter(|(count, _)| *count > 1)
        .count();
    assert_eq!(twice, 0, "sent twice");
    running.into_iter().for_each(crate::folder::Agent::stop);
    per_second
}
