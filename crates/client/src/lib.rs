#![doc = include_str!("../README.md")]

mod log;
mod once;
mod outbox;
mod request;
mod table;

pub use log::Log;
pub use once::{OnceError, once};
pub use outbox::{Class, Enqueued, Message, Outbox};
pub use request::{RequestId, RequestResult};
pub use table::{InvalidTableName, TableName};
