//! What exists only for Rust programs that were written against an earlier release. Nothing else in this crate imports it.

pub mod adapter;
pub mod operator;
