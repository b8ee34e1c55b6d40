//! Logging to stderr. Under journald, lines have a numeric level and no timestamp.

use std::io::Write;
use std::sync::OnceLock;

use jiff::tz::TimeZone;
use log::Level;

use super::print::plain;
use crate::base::clock;

/// The time zone of timestamps, which is set once the settings are loaded.
pub static ZONE: OnceLock<TimeZone> = OnceLock::new();

/// Installs the logger. `RUST_LOG` overrides the `default` level.
pub fn start(default: &str) {
    let in_journal = is_stderr_the_journal();
    let filter = std::env::var("RUST_LOG").unwrap_or_else(|_| default.to_owned());

    env_logger::Builder::new()
        .parse_filters(&with_moved_modules(&filter))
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

/// Log targets are module paths. This repeats each directive for a path of release 0.2.0 with the
/// path that the module has now.
fn with_moved_modules(filter: &str) -> String {
    let (directives, pattern) = filter.split_at(filter.find('/').unwrap_or(filter.len()));
    let is_valid = |directive: &&str| {
        directive
            .split_once('=')
            .is_none_or(|(_, level)| level.trim().parse::<log::LevelFilter>().is_ok())
    };
    let own_directives = directives
        .split(',')
        .filter(is_valid)
        .filter_map(|directive| directive.trim().strip_prefix("onceward::"));

    let mut all = directives.to_owned();
    for rest in own_directives {
        let parents = ["base", "model", "store", "engine", "service"]
            .map(|parent| format!("{parent}::{rest}"));
        let renamed = [
            ("adapter::client", "net::client"),
            ("adapter", "adapters"),
            ("operator", "operations"),
        ]
        .into_iter()
        .filter_map(|(old, new)| Some(format!("{new}{}", rest.strip_prefix(old)?)));
        for moved in parents.into_iter().chain(renamed) {
            all += &format!(",onceward::{moved}");
        }
    }
    all + pattern
}
