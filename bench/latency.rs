//! How soon a message is sent when it arrives behind a backlog, or on a slow disk.

use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};

use crate::folder::{Folder, percentile};
use crate::goal;
use crate::sink::{Sink, sink};

fn insert_sql(id: &str, priority: u8) -> String {
    format!(
        "INSERT INTO outbox (dedup_key, message_id, kind, recipient, payload, priority)
         VALUES ('{id}', '{id}', 'BENCH', '01000000001', '{{}}', {priority})"
    )
}

/// When the vendor received this message.
pub fn arrival(sink: &Sink, id: &str) -> Instant {
    let seen = sink.0.lock().expect("not poisoned");
    let waited = sink
        .1
        .wait_timeout_while(seen, Duration::from_secs(300), |seen| {
            !seen.by_id.contains_key(id)
        });
    waited.expect("not poisoned").0.by_id[id].1
}

pub fn priority() {
    let (vendor, sink) = sink(Duration::ZERO);
    let folder = Folder::new(vendor, 16);
    folder.fill("backlog", 300_000);
    let agent = folder.agent();
    let begun = Instant::now();
    folder
        .outbox()
        .execute_batch(&insert_sql("urgent", 0))
        .expect("inserted");
    let urgent = (arrival(&sink, "urgent") - begun).as_secs_f64();
    folder.wait_for_ingestion();
    let all = begun.elapsed().as_secs_f64();
    println!(
        "priority 0 behind 300,000 new rows: {urgent:.3} s of {all:.1} s; in %: {}",
        goal::at_most(100.0 * urgent / all, 2.0)
    );
    agent.stop();
}

/// The application is the `sqlite3` shell, whose syncs `strace` delays.
pub fn slow_sync() {
    let (vendor, sink) = sink(Duration::ZERO);
    let folder = Folder::new(vendor, 16);
    let agent = folder.agent();
    let mut waits = Vec::new();
    for number in 0..20 {
        sleep(Duration::from_millis(300 + 37 * number));
        let id = format!("slow-{number}");
        let status = Command::new("strace")
            .args([
                "-qq",
                "-o",
                "/dev/null",
                "-e",
                "inject=fsync,fdatasync:delay_exit=80000",
                "sqlite3",
                "-cmd",
                ".timeout 5000",
            ])
            .arg(folder.dir.path().join("state/outbox/outbox.db"))
            .arg(format!("PRAGMA synchronous = FULL; {}", insert_sql(&id, 5)))
            .status();
        assert!(status.expect("strace is installed").success());
        let committed = Instant::now();
        waits.push(
            arrival(&sink, &id)
                .saturating_duration_since(committed)
                .as_secs_f64()
                * 1000.0,
        );
    }
    let (median, longest) = (percentile(&mut waits, 0.5), percentile(&mut waits, 1.0));
    println!(
        "commit to request with syncs of 80 ms, in ms: median {median:.0}, longest {}",
        goal::at_most(longest, 160.0)
    );
    agent.stop();
}
