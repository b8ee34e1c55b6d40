//! Requests that bring messages in, and what they find out about their keys.

pub(crate) mod enqueue;
pub(crate) mod known;
pub(crate) mod other_sources;
pub(crate) mod unused;
