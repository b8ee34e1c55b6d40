//! Requests about messages.

pub(crate) mod actions;
pub(crate) mod intake;
pub(crate) mod queries;
