//! API kept for Rust callers of earlier releases. Nothing else in this crate imports it.
//!
//! `src/lib.rs` re-exports the public paths, while code inside the crate uses the modules' own.
//! `onceward::adapter` and `onceward::operator` are the facades here, which is why their modules
//! are named `adapters` and `operations`.
//!
//! # Invariants
//!
//! - **A released path or signature never disappears.** `tests/repository/api/` stops compiling if
//!   one does, and a test fails for a public one that it does not list.

pub mod adapter;
mod methods;
pub mod operator;
mod opt_outs;
pub mod store;
