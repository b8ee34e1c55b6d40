//! What the bridges from RabbitMQ and Kafka share: parsing a message, and storing it in an outbox. This is not a stable API.

pub mod body;
pub mod receiver;

/// Callers handle every error alike: log it and retry.
pub type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;
