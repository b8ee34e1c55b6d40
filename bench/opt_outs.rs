//! Import time, memory and drain rate with a long opt-out list. `BENCH_OPT_OUTS` sets its length.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use crate::folder::{Folder, median, ms};
use crate::goal;
use crate::sink::{Sink, rate, sink, wait_total};

/// The pause between changes of the list during a drain.
const CHANGE_EVERY: Duration = Duration::from_millis(250);

pub fn run() {
    let count: usize =
        std::env::var("BENCH_OPT_OUTS").map_or(1_000_000, |text| text.parse().expect("a number"));
    let (vendor, sink) = sink(Duration::ZERO);
    let [empty, short, long] = [(); 3].map(|()| Folder::new(vendor, 16));
    let (short_ms, long_ms) = (import(&short, count / 10), import(&long, count));
    println!(
        "import of {count} opt-outs, agent stopped: {:.1} s; relative to a tenth: {}",
        long_ms / 1e3,
        goal::at_most(long_ms / short_ms, 12.0)
    );

    let agents = [empty.agent(), long.agent()];
    let messages = (count / 30).max(1_000);
    // Alternating, so that a busy machine slows both.
    let ratios = (0..5).map(|round| {
        drain(&long, &sink, round, messages, true) / drain(&empty, &sink, round, messages, false)
    });
    println!(
        "drain while opt-outs are added and removed, relative to no opt-outs: {}",
        goal::at_least(median(ratios.collect()), 0.85)
    );

    // A foreign number makes an agent load the numbering plans.
    for folder in [&empty, &long] {
        folder.command(&["suppress", "add", "+1 212 555 0100"]);
    }
    let [without_mb, with_mb] = agents.each_ref().map(|agent| agent.usage().1);
    println!(
        "peak memory with {count} opt-outs: {with_mb:.0} MB; relative to one opt-out: {}",
        goal::at_most(with_mb / without_mb, 1.25)
    );
    agents.into_iter().for_each(|agent| agent.stop());
}

/// Returns the milliseconds that the command takes.
fn import(folder: &Folder, count: usize) -> f64 {
    let file = folder.dir.path().join("opt-outs.csv");
    std::fs::write(
        &file,
        (0..count)
            .map(|i| format!("0101{i:07}\n"))
            .collect::<String>(),
    )
    .expect("written");
    ms(|| folder.command(&["suppress", "import", file.to_str().expect("UTF-8")]))
}

/// Returns messages per second.
fn drain(folder: &Folder, sink: &Sink, round: usize, messages: usize, changes_list: bool) -> f64 {
    *sink.0.lock().expect("not poisoned") = Default::default();
    folder.fill(&format!("round {round}"), messages);
    let is_done = AtomicBool::new(false);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            for action in ["remove", "add"]
                .into_iter()
                .cycle()
                .take_while(|_| changes_list && !is_done.load(Ordering::Relaxed))
            {
                folder.command(&["suppress", action, "010-1000-0001"]);
                std::thread::sleep(CHANGE_EVERY);
            }
        });
        wait_total(sink, messages);
        is_done.store(true, Ordering::Relaxed);
    });
    rate(sink)
}
