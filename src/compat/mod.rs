//! API kept for Rust callers of earlier releases. Nothing else in this crate imports it.

pub mod adapter;
mod methods;
pub mod operator;
mod opt_outs;
pub mod store;
