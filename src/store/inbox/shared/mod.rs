//! State that exists only when several agents share an outbox.

pub(crate) mod hand_back;
pub(super) mod ownership;
pub(crate) mod pauses;
pub(crate) mod report_exchange;

#[cfg(test)]
mod tests;
