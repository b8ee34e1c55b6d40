//! **Once, but never lost.** Keeps customer messages in local SQLite, and forwards each to a
//! vendor's HTTP API at most once. A message whose outcome is unknown is reported to an operator
//! instead of being retried.
//!
//! # The agent inside your program
//!
//! The crates are not published, so depend on a clone of the repository:
//!
//! ```toml
//! [dependencies]
//! onceward = { path = "/path/to/onceward" }
//! rusqlite = "0.44" # only to read results
//! serde_json = "1"
//! ```
//!
//! To pin a commit, write `git = "file:///path/to/onceward", rev = "COMMIT"` in place of `path`. A remote
//! URL works too. Another version of `rusqlite` does not resolve, because a program can link only one SQLite.
//!
//! Write a settings file, or let `onceward init --dir DIR` write one. Then:
//!
//! ```no_run
//! use onceward::{Embedded, NewMessage, Refusal};
//! use serde_json::json;
//!
//! fn run(settings: &std::path::Path, serve_customers: impl FnOnce()) -> Result<(), Refusal> {
//!     Embedded::init(settings)?; // creates the state, unless it exists
//!     let agent = Embedded::start(settings)?;
//!
//!     let payload = json!({"text": "Order 1842 is ready."});
//!     let message = NewMessage::new("ORDER_READY:1842", "ORDER_READY", "010-0000-1234", &payload);
//!     println!("{:?}", agent.enqueue(message)?); // it is on the disk, and its key is used
//!
//!     serve_customers(); // meanwhile, the agent sends
//!
//!     agent.stop(); // or drop it; what is still queued goes after the next start
//!     Ok(())
//! }
//! ```
//!
//! `cargo run --example embedded` runs this against a mock vendor.
//!
//! - The agent listens on the socket of its settings, so `onceward --config FILE status` and the
//!   other commands work.
//! - Its methods block. In async code, call them through `spawn_blocking`.
//! - It installs no logger or signal handler, and changes no user. It logs through the `log` crate.
//! - If the program exits without [`Embedded::stop`], the requests in flight have an unknown
//!   outcome.
//! - Open the state's files and the sources only through `rusqlite`. Closing one in any other way
//!   releases this process's locks on it.
//! - To follow your program's own file, run `onceward source add NAME FILE --follow` once.
//! - This crate enables rustls's `ring`, so a program that uses another provider must first call that
//!   provider's `install_default`.
//!
//! # Reading results
//!
//! [`Embedded`] has no method for results. Open `inbox/inbox.db` in the state directory with `rusqlite`
//! and `OpenFlags::SQLITE_OPEN_READ_ONLY`, and query the stable views of `docs/operators/sql.md`:
//!
//! ```sql
//! SELECT status, delivery FROM v_record WHERE dedup_key = 'ORDER_READY:1842'
//! ```
//!
//! The row appears once the agent has ingested the message. To be told of each result instead, use
//! the result events of `docs/developers/api.md`.
//!
//! # Other interfaces
//!
//! To queue a message in your own transaction, use the crate `onceward-client`.
//!
//! Only what these pages show stays compatible, as `docs/administrators/upgrades.md` describes.
//! ARCHITECTURE.md is the guide to the code.
#![forbid(unsafe_code)]
#![warn(unreachable_pub)]
// Much of the code for shared outboxes is unused without a database that implements them.
#![cfg_attr(not(feature = "postgres"), allow(unused, unreachable_pub))]

// Each module imports only from those before it, which tests/repository/layers.rs checks.

// ---- The agent: everything that a message passes on its way to the vendor ----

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
mod config;

// Sending hours, routes, consent and retries.
mod policy;

// Parses, validates and renders messages.
mod ingest;

// All SQL: the inbox and the outboxes.
mod store;

// What shop staff are told about problems and reasons, in English and Korean.
mod wording;

// The relay, the dispatcher and the worker.
mod engine;

// The agent's process and its background threads.
mod service;

// ---- Built on the agent, which never calls any of this ----

// Reads CSV files and workbooks.
mod spreadsheet;

// What an operator can ask or do.
mod operations;

// Sends to the rows of a spreadsheet, also as reminders of appointments.
mod lists;

// Scheduled queries whose output becomes messages.
mod jobs;

// Removes a person's data.
mod erase;

// Backups, restores and planned moves.
mod recovery;

// The report of what was sent.
mod usage;

// ---- The front ends ----

// The HTTP API and the page.
mod web;

// The agent with its socket.
mod embedded;

// The command line.
mod cli;

// What the bridges, tests, benchmarks and fuzzers use.
#[doc(hidden)]
pub mod internal;

#[doc(hidden)]
pub use self::cli::main;
pub use self::embedded::Embedded;
#[doc(inline)]
pub use self::ingest::new_message::NewMessage;
#[doc(inline)]
pub use self::operations::{Kind, Refusal, messages::intake::enqueue::Put};
