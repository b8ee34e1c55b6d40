//! The size and the seed of a test's load. `.ci/run loads` runs the tests that use this at their
//! full size.

use std::hash::{BuildHasher, RandomState};

/// `full` if `ONCEWARD_FULL_SIZE` is set, and otherwise `quick`.
pub fn size<T>(quick: T, full: T) -> T {
    if std::env::var_os("ONCEWARD_FULL_SIZE").is_some() {
        full
    } else {
        quick
    }
}

/// `fixed`, so that an unchanged commit passes. At full size it is a fresh one, and `variable`
/// overrides both.
pub fn seed(variable: &str, fixed: u64) -> u64 {
    let seed = match std::env::var(variable) {
        Ok(text) => text.parse().expect("a seed is a number"),
        Err(_) => size(fixed, RandomState::new().hash_one(()) % 1_000_000_000),
    };
    println!("{variable}={seed}");
    seed
}
