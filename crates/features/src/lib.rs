//! Has no code, and nothing depends on it.
//!
//! Cargo builds a dependency with the features that all selected packages ask for. This default
//! member asks for those that only the tests and the bridges need, so that `cargo run`,
//! `cargo test` and `cargo test --workspace` share one build of the agent. `.ci/run` checks that.
