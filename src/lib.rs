//! **Once, but never lost.** Keeps messages for customers in local SQLite and forwards each to a vendor's HTTP API at most
//! once. What may have been lost on the way is shown to a person.
//!
//! To follow a message from the INSERT to the vendor and back, read [`relay`], [`dispatcher`] and [`worker`], then [`outbox`]
//! and [`inbox`] for the SQL. ARCHITECTURE.md has the picture.
#![forbid(unsafe_code)]
// Without outboxes in PostgreSQL, nobody uses some of what they need.
#![cfg_attr(not(feature = "postgres"), allow(unused))]

mod content;
pub mod lifecycle;
pub mod message;
pub mod reason;
pub mod recipient;

pub mod dispatcher;
pub mod relay;
pub mod worker;

pub mod adapter;
pub mod destination;
pub mod inbox;
mod ingest;
pub mod outbox;
pub mod policy;
pub mod reports;
/// The path of [`adapter`] in release 0.1.0.
pub use adapter as vendor;

pub mod agent;
pub mod alert;
pub mod config;
mod event_webhook;
pub mod operator;

pub mod cli;
pub mod web;

mod channel;
pub mod clock;
pub mod db;
pub mod disk;
mod health;
pub mod json;
pub mod kill;
pub mod lock;
mod maintenance;
mod standard_webhooks;
mod systemd;
mod text;
pub mod user;
