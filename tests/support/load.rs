//! The size of a test's load. `.ci/run loads` runs the tests that use this at their full size.

/// `full` if `ONCEWARD_FULL_SIZE` is set, and otherwise `quick`.
pub fn size<T>(quick: T, full: T) -> T {
    if std::env::var_os("ONCEWARD_FULL_SIZE").is_some() { full } else { quick }
}
