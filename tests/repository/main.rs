//! The repository itself: the manual's examples, links and tutorial, and the documented Rust API.

#[path = "../support/mod.rs"]
mod support;

mod api;
mod commands;
mod documents;
mod examples;
mod layers;
mod links;
mod local_package;
mod offline;
mod releases;
mod safe_branch;
mod size;
mod tutorial;
