//! `onceward-kafka` stores the records of a topic in an outbox (`consume.rs`), and publishes the
//! local agent's result events to another topic (`results.rs`). It is a separate program because it
//! links librdkafka and OpenSSL.
//!
//! Each direction saves its position only after the other side has confirmed, so the program can be
//! killed at any time.

mod anchor;
mod consume;
mod cursor;
mod error;
mod group;
mod offsets;
mod park;
mod properties;
mod publisher;
mod record;
mod rereader;
mod results;
mod settings;
mod setup;
mod topics;

use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use clap::{Parser, Subcommand};
use signal_hook::consts::{SIGINT, SIGTERM};

use crate::error::{Error, Result};
use crate::settings::Settings;
use crate::setup::Start;

/// How long a shutdown waits for the current batch.
const STOP_TIMEOUT: Duration = Duration::from_secs(30);
const TICK: Duration = Duration::from_millis(100);

/// Relays messages from Kafka to Onceward, and publishes their results to Kafka
#[derive(Parser)]
#[command(version)]
struct Arguments {
    /// The settings file
    #[arg(
        long,
        global = true,
        value_name = "PATH",
        default_value = "/etc/onceward/kafka.toml"
    )]
    config: PathBuf,
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Choose where a new consumer group starts, and bind the group to the outbox
    Init {
        /// Where to start
        #[arg(long)]
        from: Start,
    },
    /// Consume messages and publish results until stopped
    Run,
    /// Bind an existing group to the outbox, keeping its valid offsets. Stop all its consumers
    /// first
    Adopt {
        /// Where to continue in partitions whose offset is missing or out of range
        #[arg(long)]
        from: Option<Start>,
    },
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    onceward_bridge::print_warnings();

    let outcome = Settings::load(&arguments.config).and_then(|settings| {
        settings.kafka.warn_of_old_scram();
        match arguments.command {
            Command::Init { from } => setup::init(&settings, from),
            Command::Run => run(Box::leak(Box::new(settings))),
            Command::Adopt { from } => setup::adopt(&settings, from),
        }
    });

    let Err(error) = outcome else {
        return ExitCode::SUCCESS;
    };
    eprintln!("error: {error}");
    error.exit_code()
}

/// Runs each direction in a thread, until a signal arrives or one of them ends.
fn run(settings: &'static Settings) -> Result<()> {
    let stop = Arc::new(AtomicBool::new(false));
    for signal in [SIGTERM, SIGINT] {
        signal_hook::flag::register(signal, stop.clone()).expect("signals can be caught");
    }

    let mut threads = Vec::new();
    if let Some(section) = &settings.consume {
        let stop = stop.clone();
        threads.push(thread::spawn(move || {
            consume::run(settings, section, &stop)
        }));
        thread::spawn(move || topics::watch(&settings.kafka, section));
    }
    if let Some(section) = &settings.results {
        let stop = stop.clone();
        threads.push(thread::spawn(move || {
            results::run(settings, section, &stop)
        }));
    }

    while !stop.load(Ordering::Relaxed) && !threads.iter().any(JoinHandle::is_finished) {
        thread::sleep(TICK);
    }

    stop.store(true, Ordering::Relaxed);
    join(threads)
}

/// Waits up to `STOP_TIMEOUT` for the threads, and returns the first error.
fn join(threads: Vec<JoinHandle<Result<()>>>) -> Result<()> {
    let deadline = Instant::now() + STOP_TIMEOUT;
    while !threads.iter().all(JoinHandle::is_finished) && Instant::now() < deadline {
        thread::sleep(TICK);
    }

    let (finished, stuck): (Vec<_>, Vec<_>) =
        threads.into_iter().partition(JoinHandle::is_finished);
    for thread in finished {
        thread
            .join()
            .map_err(|_| Error::Transient("a thread panicked".into()))??;
    }

    if stuck.is_empty() {
        return Ok(());
    }
    Err(Error::Transient(
        "the shutdown timed out. The last batch is repeated at the next start".into(),
    ))
}
