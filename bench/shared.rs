//! Several agents on one PostgreSQL.

use std::thread::sleep;
use std::time::Duration;

use crate::baseline::{Margin, Rounds};
use crate::folder::{Folder, PAYLOAD, median, program};
use crate::postgres::{PgBouncer, Server};
use crate::sink::{rate, sink, wait_total};

const THREADS: usize = 4;
const ROUNDS: usize = 3;
/// The rate of four agents varies by a tenth between runs of one program.
const RATE: Margin = Margin::AtLeast(0.85);

/// Messages a second with one, two and four agents, and a vendor that takes 10 ms for each.
pub fn run() {
    // In turns, so that a busy machine slows all of them.
    let (mut one, mut two, mut four) = (Vec::new(), Vec::new(), Rounds::new());
    for _ in 0..ROUNDS {
        one.push(measure(&program(), 1));
        two.push(measure(&program(), 2));
        four.add(|program| measure(program, 4));
    }

    println!(
        "| agents on one PostgreSQL, {THREADS} workers each, vendor 10 ms | messages/s | for each agent | relative to one | each round |"
    );
    println!("|---|---|---|---|---|");
    for (agents, rates) in [(1, &one), (2, &two), (4, &four.ours)] {
        let per_second = median(rates.clone());
        let each = per_second / f64::from(agents);
        let ratio = per_second / median(one.clone());
        println!("| {agents} | {per_second:.0} | {each:.0} | {ratio:.2} | {rates:.0?} |");
    }

    four.judge("rate of four agents", RATE, |rate| *rate);
}

fn measure(program: &str, agents: usize) -> f64 {
    let total = 2_000 * agents;
    let server = Server::start();
    let pgbouncer = PgBouncer::start(&server);
    let (vendor, sink) = sink(Duration::from_millis(10));
    let folders: Vec<Folder> = (0..agents)
        .map(|_| Folder::with_program(program, vendor, THREADS))
        .collect();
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
