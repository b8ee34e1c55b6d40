//! Formats and parses numbers, durations and times for people.

pub(crate) mod days;
pub(crate) mod file;
pub(crate) mod moment;
pub(crate) mod words;
