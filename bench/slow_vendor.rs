//! The drain that users meet: a vendor that answers in 100 ms over TLS, relative to the same
//! requests without a database.

use std::time::Duration;

use crate::folder::{Folder, median};
use crate::goal;
use crate::sink::{Certificate, rate, tls_sink, wait_total};

const DELAY: Duration = Duration::from_millis(100);
const REQUESTS_PER_WORKER: usize = 60;
const ROUNDS: usize = 5;

pub fn run() {
    let certificate = Certificate::generate();
    println!(
        "| vendor of 100 ms over TLS | messages/s | without a database | ratio | lowest | highest |"
    );
    println!("|---|---|---|---|---|---|");
    let mut lowest_median = f64::MAX;
    for threads in [5, 16] {
        // In turns, so that a busy machine slows both.
        let (ours, raw): (Vec<f64>, Vec<f64>) = (0..ROUNDS)
            .map(|_| {
                (
                    of_agent(&certificate, threads),
                    of_client(&certificate, threads),
                )
            })
            .unzip();
        let mut ratios = Vec::from_iter(ours.iter().zip(&raw).map(|(ours, raw)| ours / raw));
        ratios.sort_by(f64::total_cmp);
        println!(
            "| {threads} workers | {:.1} | {:.1} | {:.3} | {:.3} | {:.3} |",
            median(ours),
            median(raw),
            ratios[ROUNDS / 2],
            ratios[0],
            ratios[ROUNDS - 1]
        );
        lowest_median = lowest_median.min(ratios[ROUNDS / 2]);
    }

    println!("the lower ratio: {}", goal::at_least(lowest_median, 0.97));
}

fn of_agent(certificate: &Certificate, threads: usize) -> f64 {
    let (vendor, sink) = tls_sink(DELAY, certificate);
    let (folder, total) = (Folder::new(vendor, threads), threads * REQUESTS_PER_WORKER);
    let settings = folder.dir.path().join("onceward.toml");
    let with_tls = format!("ca_file = {:?}\nurl = \"https://", certificate.file.path());
    let text = std::fs::read_to_string(&settings)
        .expect("read")
        .replace("url = \"http://", &with_tls);
    std::fs::write(settings, text).expect("written");
    folder.fill("drain", total);
    let agent = folder.agent();
    wait_total(&sink, total);
    agent.stop();
    assert_eq!(
        sink.0
            .lock()
            .expect("sound")
            .by_id
            .values()
            .map(|(count, _)| *count)
            .max(),
        Some(1)
    );
    rate(&sink)
}

fn of_client(certificate: &Certificate, threads: usize) -> f64 {
    let (vendor, sink) = tls_sink(DELAY, certificate);
    let total = threads * REQUESTS_PER_WORKER;
    crate::post_all(
        &format!("https://{vendor}/send"),
        Some(certificate.file.path()),
        threads,
        total,
    );
    wait_total(&sink, total);
    rate(&sink)
}
