//! Requests about destinations: their state, pausing and probing them, and their webhooks.

pub(crate) mod all_servers;
pub(crate) mod flow;
pub(crate) mod obstacle;
pub(crate) mod reports;
pub(crate) mod status;
