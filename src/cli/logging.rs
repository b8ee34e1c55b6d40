//! Logging to stderr. Under journald, lines have a numeric level and no timestamp.

use std::io::Write;
use std::sync::OnceLock;

use jiff::tz::TimeZone;
use log::Level;

use super::print::plain;
use crate::base::clock;

/// The time zone of timestamps, which is set once the settings are loaded.
pub(super) static ZONE: OnceLock<TimeZone> = OnceLock::new();

/// Installs the logger. `RUST_LOG` overrides the `default` level.
pub(super) fn start(default: &str) {
    let in_journal = is_stderr_the_journal();
    let filter = std::env::var("RUST_LOG").unwrap_or_else(|_| default.to_owned());

    env_logger::Builder::new()
        .parse_filters(&filter)
        // At trace the HTTP client would print phone numbers and texts.
        .filter_module("ureq", log::LevelFilter::Warn)
        .filter_module("ureq_proto", log::LevelFilter::Warn)
        .format(move |out, record| {
            let text = plain(&record.args().to_string()).replace('\n', " ");
            if !in_journal {
                let zone = ZONE.get().cloned().unwrap_or_else(TimeZone::system);
                let now = clock::local(clock::wall_ms(), &zone);
                let time = now.strftime("%Y-%m-%d %H:%M:%S%.3f%:z");
                return writeln!(out, "{time} {:<5} {text}", record.level());
            }

            let level = match record.level() {
                Level::Error => 3,
                Level::Warn => 4,
                Level::Info => 6,
                Level::Debug | Level::Trace => 7,
            };
            writeln!(out, "<{level}>{text}")
        })
        .init();
}

/// systemd names the journal's device and inode in `JOURNAL_STREAM`. A process whose log is
/// redirected can still inherit that variable.
fn is_stderr_the_journal() -> bool {
    let Ok(journal) = std::env::var("JOURNAL_STREAM") else {
        return false;
    };
    rustix::fs::fstat(std::io::stderr())
        .is_ok_and(|stderr| journal == format!("{}:{}", stderr.st_dev, stderr.st_ino))
}
