//! **Once, but never lost.** Keeps customer messages in local SQLite, and forwards each to a vendor's HTTP API at most once. A message
//! whose outcome is unknown is reported to an operator instead of being retried.
//!
//! To follow a message from the INSERT to the vendor and back, read [`relay`], [`dispatcher`] and [`worker`] in `src/engine/`, then
//! [`outbox`] and [`inbox`] in `src/store/` for the SQL. ARCHITECTURE.md lists the files on that path.
#![forbid(unsafe_code)]
// Much of the code for shared outboxes is unused without a database that implements them.
#![cfg_attr(not(feature = "postgres"), allow(unused))]

// Each module imports only from those before it, which tests/repository/layers.rs checks.

// Clocks, text, JSON and the operating system.
mod base;

// Messages, their states and reasons, recipients and delivery reports.
mod model;

// The reader of the settings file.
mod settings;

// The HTTP and TLS client.
mod net;

// One folder per vendor.
mod adapters;

// The complete settings, and how they are loaded.
pub mod config;

// Sending hours, routes, consent and retries.
pub mod policy;

// Parses and validates messages and spreadsheets.
mod ingest;

// All SQL: the inbox and the outboxes.
mod store;

// The relay, the dispatcher and the worker.
mod engine;

// The agent's process and its background threads.
mod service;

// What an operator can ask or do.
mod operations;

// The HTTP API and the page.
pub mod web;

// The command line.
pub mod cli;

// Rust paths and methods that only callers of earlier releases use.
mod compat;

// The public paths, which do not change when a module moves.
pub use self::base::{clock, disk, json, kill, user};
#[doc(hidden)]
pub use self::compat::adapter as vendor;
pub use self::compat::store::{inbox, outbox};
pub use self::compat::{adapter, operator};
pub use self::engine::{destination, dispatcher, relay, worker};
pub use self::model::{lifecycle, message, problem, reason, recipient, reports, wait};
pub use self::service::{agent, alert};
pub use self::store::{db, lock};
