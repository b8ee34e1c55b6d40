//! The repository itself: the manual's examples and links, and the public Rust API.

#[path = "../support/mod.rs"]
mod support;

mod api;
mod documents;
mod layers;
