//! Talking to vendors: the HTTP client, the adapters, delivery reports, lookups and failover.

#[path = "../support/one_token_vendor.rs"]
mod one_token_vendor;
#[path = "../support/scripted_server.rs"]
mod scripted_server;
#[path = "../support/mod.rs"]
mod support;

mod adapters;
mod deduplicating;
mod http_client;
mod http_destination;
mod one_token;
mod reports;
mod unfetched_reports;
