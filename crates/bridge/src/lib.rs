//! What the bridges from RabbitMQ and Kafka share: parsing a message, and storing it in an outbox.
//! This is not a stable API.

use std::io::Write;

pub mod body;
pub mod receiver;

/// A result with an untyped error, because callers handle every error alike: they log it and retry.
pub type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

/// Prints Onceward's own warnings, such as a fallback from TLS to a plain connection. The logs of
/// other libraries stay off, because they may contain the text of messages.
pub fn print_warnings() {
    env_logger::Builder::new()
        .filter_module("onceward", log::LevelFilter::Warn)
        .format(|out, record| writeln!(out, "warning: {}", record.args()))
        .init();
}
