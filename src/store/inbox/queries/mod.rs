//! Queries for commands, the API, the page and metrics.

pub(crate) mod attention;
pub(crate) mod blocked;
pub(crate) mod brief;
pub(super) mod filter;
pub(crate) mod later;
pub(crate) mod ledger;
pub(crate) mod line;
pub(crate) mod overview;
mod period;
pub(crate) mod repeats;
pub(crate) mod search;
pub(crate) mod usage;
