//! What operators and shop staff use: commands, the API, the page, lists, metrics and alerts.

#[path = "../support/postgres.rs"]
mod postgres;
#[path = "../support/scripted_server.rs"]
mod scripted_server;
#[path = "../support/mod.rs"]
mod support;

mod abroad;
mod alert_webhook;
mod backups;
mod bad_morning;
mod chat_services;
mod cli_and_api;
mod connections;
mod containers;
mod counters;
mod duplicates;
mod embedded;
mod lists;
mod logging;
mod metrics;
mod named_buttons;
mod office;
mod one_answer;
mod openapi;
mod page;
mod private_tmp;
mod requests;
mod same_answers;
mod settings_effects;
mod settings_errors;
mod settings_warnings;
mod sources;
mod sql_without_shell;
mod unprotected;
