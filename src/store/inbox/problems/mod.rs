//! The stored facts behind problems: alerts that were sent, outages and unused input.

pub(super) mod alerts;
pub(crate) mod outages;
pub(crate) mod uncovered;
pub(crate) mod unused;
