//! The agent's instructions for each message, counted with Valgrind. This compares builds better
//! than CPU time does.
//!
//! The count must leave out two kinds of work whose amount depends on timing:
//!
//! - After a start, the maintenance thread truncates the WALs. While the files are busy, it retries
//!   every two seconds, and each attempt parses their schemas, which costs as much as 20 messages.
//!   So the backlog arrives only after the agent has been idle.
//! - When the outbox's highest id changes, the relay ingests in small batches for two seconds. So
//!   the backlog gets its ids below that of an earlier message.

use std::thread::sleep;
use std::time::Duration;

use crate::baseline::{Margin, Rounds};
use crate::folder::{Folder, PAYLOAD, median};
use crate::goal;
use crate::sink::{sink, wait_total};

const THOUSANDS_MAX: f64 = 565.0;
const COUNT: Margin = Margin::AtMost(1.02);

const ROUNDS: usize = 3;
const SMALL_BACKLOG: u32 = 250;
const LARGE_BACKLOG: u32 = 3_250;
/// Long enough for the first round of maintenance, which begins after two seconds.
const IDLE: Duration = Duration::from_millis(3_500);

/// Inserts the messages with the ids from `?1` to `?2`.
const INSERT_RANGE: &str = "
    WITH RECURSIVE n (i) AS (SELECT ?1 UNION ALL SELECT i + 1 FROM n WHERE i < ?2)
    INSERT INTO outbox (id, dedup_key, kind, recipient, payload)
    SELECT i, printf('backlog:%09d', i), 'BENCH', '01000000001', ?3 FROM n";

pub fn run() {
    let mut counts = Rounds::new();
    for _ in 0..ROUNDS {
        counts.add(|program| of_a_message(program) / 1_000.0);
    }

    println!(
        "thousands of instructions for each message of a backlog: {}; each round: {:.1?}",
        goal::at_most(median(counts.ours.clone()), THOUSANDS_MAX),
        counts.ours
    );
    counts.judge("instructions", COUNT, |count| *count);
}

fn of_a_message(program: &str) -> f64 {
    // The difference leaves out the start and the stop.
    let difference = of_backlog(program, LARGE_BACKLOG) - of_backlog(program, SMALL_BACKLOG);
    difference / f64::from(LARGE_BACKLOG - SMALL_BACKLOG)
}

/// The instructions of a whole run that sends a backlog of this size.
fn of_backlog(program: &str, count: u32) -> f64 {
    let (vendor, sink) = sink(Duration::ZERO);
    let folder = Folder::with_program(program, vendor, 5);
    let insert = |first_id: u32, last_id: u32| {
        let values = (first_id, last_id, PAYLOAD);
        folder
            .outbox()
            .execute(INSERT_RANGE, values)
            .expect("inserted");
    };

    // The message with the highest id is sent before the count begins.
    insert(count + 1, count + 1);
    let agent = folder.agent();
    wait_total(&sink, 1);
    agent.stop();

    let report = folder.dir.path().join("cachegrind");
    let agent = folder.counted_agent(&report);
    sleep(IDLE);
    insert(1, count);
    wait_total(&sink, count as usize + 1);
    sleep(Duration::from_millis(500)); // the last statuses are written back
    agent.stop();

    let report = std::fs::read_to_string(report).expect("Valgrind's report");
    report
        .lines()
        .find_map(|line| line.strip_prefix("summary: ")?.parse().ok())
        .expect("a total")
}
