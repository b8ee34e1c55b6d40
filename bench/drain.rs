//! How fast a backlog is sent, compared with the same HTTP client without a database.

use std::thread::sleep;
use std::time::Duration;

use crate::baseline::{Margin, Rounds};
use crate::folder::{Folder, median, program};
use crate::post_all;
use crate::sink::{rate, sink, wait_total};

const ROUNDS: usize = 3;
/// The rate varies by up to 7 % between runs of one program.
const RATE: Margin = Margin::AtLeast(0.9);

struct Load {
    threads: usize,
    vendor_delay: Duration,
    messages: usize,
}

struct Drain {
    rate: f64,
    cpu_seconds: f64,
    peak_megabytes: f64,
}

pub fn run() {
    println!("| drain | messages/s | without a database | ratio | CPU s per 10,000 | peak MB |");
    println!("|---|---|---|---|---|---|");

    for threads in [16, 64] {
        let load = Load {
            threads,
            vendor_delay: Duration::ZERO,
            messages: 30_000,
        };
        let (mut drains, mut bare_rates) = (Vec::new(), Vec::new());
        for _ in 0..ROUNDS {
            bare_rates.push(load.without_a_database());
            drains.push(load.drain(&program()));
        }
        load.print(&drains, bare_rates);
    }

    let load = Load {
        threads: 16,
        vendor_delay: Duration::from_millis(10),
        messages: 6_000,
    };
    let (mut drains, mut bare_rates) = (Rounds::new(), Vec::new());
    for _ in 0..ROUNDS {
        bare_rates.push(load.without_a_database());
        drains.add(|program| load.drain(program));
    }
    load.print(&drains.ours, bare_rates);
    drains.judge("rate with a vendor of 10 ms", RATE, |drain| drain.rate);
}

impl Load {
    /// The rate of the same threads and the same HTTP client.
    fn without_a_database(&self) -> f64 {
        let (vendor, sink) = sink(self.vendor_delay);
        let url = format!("http://{vendor}/send");
        post_all(&url, None, self.threads, self.messages);
        rate(&sink)
    }

    fn drain(&self, program: &str) -> Drain {
        let (vendor, sink) = sink(self.vendor_delay);
        let folder = Folder::with_program(program, vendor, self.threads);
        folder.fill("drain", self.messages);

        let agent = folder.agent();
        wait_total(&sink, self.messages);
        sleep(Duration::from_millis(500)); // the last statuses are written back
        let (cpu_seconds, peak_megabytes) = agent.usage();
        agent.stop();

        let rate = rate(&sink);
        let seen = sink.0.lock().expect("not poisoned");
        assert_eq!(seen.total, seen.by_id.len(), "sent twice");

        Drain {
            rate,
            cpu_seconds,
            peak_megabytes,
        }
    }

    fn print(&self, drains: &[Drain], bare_rates: Vec<f64>) {
        let rate = median(drains.iter().map(|drain| drain.rate).collect());
        let bare_rate = median(bare_rates);
        let cpu_seconds = median(drains.iter().map(|drain| drain.cpu_seconds).collect());
        let peaks = drains.iter().map(|drain| drain.peak_megabytes);

        println!(
            "| {} workers, vendor {} ms | {rate:.0} | {bare_rate:.0} | {:.2} | {:.2} | {:.0} |",
            self.threads,
            self.vendor_delay.as_millis(),
            rate / bare_rate,
            cpu_seconds * 10_000.0 / self.messages as f64,
            peaks.fold(0.0, f64::max),
        );
    }
}
