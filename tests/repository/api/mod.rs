//! The public Rust API of every release still exists, with its signatures. The test is that these files compile.
//!
//! `pin.py` writes one file per release, with the lines that earlier releases lack, and `unreleased.rs`.
//! `crates/bridge/tests/api.rs` compiles `bridge.rs`.
#![cfg(all(debug_assertions, feature = "postgres"))] // the configuration that has every public item
#![allow(unused, clippy::all, reason = "generated code that never runs")]

include!("macros.rs");
include!("release_0_1_0.rs");
include!("release_0_2_0.rs");
include!("release_0_3_0.rs");
include!("release_0_4_0.rs");
include!("release_0_5_0.rs");
include!("release_0_6_0.rs");
include!("release_0_7_0.rs");
include!("release_0_8_0.rs");
include!("release_0_9_0.rs");
include!("release_0_10_0.rs");
include!("release_0_11_0.rs");
include!("release_0_12_0.rs");
include!("release_0_13_0.rs");
include!("release_0_14_0.rs");
include!("release_0_15_0.rs");
include!("unreleased.rs");
