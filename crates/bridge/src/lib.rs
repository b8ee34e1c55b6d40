//! What the bridges from RabbitMQ and Kafka share: parsing a message, and storing it in an outbox.
//! This is not a stable API.

use std::io::Write;

pub mod body;
pub mod receiver;

/// Callers handle every error alike: log it and retry.
pub type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

/// Prints Onceward's own warnings, such as a fallback from TLS to a plain connection. Other
/// libraries may log message contents.
pub fn print_warnings() {
    env_logger::Builder::new()
        .filter_module("onceward", log::LevelFilter::Warn)
        .format(|out, record| writeln!(out, "warning: {}", record.args()))
        .init();
}
