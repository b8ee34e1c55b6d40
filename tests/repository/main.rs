//! The repository itself: the manual's examples, links and tutorial, and the public Rust API.

#[path = "../support/mod.rs"]
mod support;

mod documents;
mod links;
mod public_paths;
mod tutorial;
