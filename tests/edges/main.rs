//! Where the agent meets its host and its monitoring: users, CA certificates, alert webhooks and counters.

#[path = "../support/mod.rs"]
mod support;
#[allow(dead_code, reason = "shared with the tests of the HTTP client")]
#[path = "../support_http/mod.rs"]
mod support_http;

mod backups;
mod certificates;
mod counters;
mod namespace;
mod root;
mod webhook;
