//! The library's public API of every release still exists. The test is that this file compiles.
#![allow(unused, clippy::all, reason = "generated code that never runs")]

include!("../../../tests/repository/api/macros.rs");
include!("../../../tests/repository/api/bridge.rs");
