//! Onceward beside other software: application frameworks, other languages, RabbitMQ, systemd and
//! the host system.

#[path = "../support/postgres.rs"]
mod postgres;
#[path = "../support/scripted_server.rs"]
mod scripted_server;
#[path = "../support/mod.rs"]
mod support;

mod bridge;
mod certificates;
mod frameworks;
mod jobs;
mod name_servers;
mod namespace;
mod producers;
mod root;
mod root_and_links;
mod shared_files;
mod systemd;
