//! What vendors say after a request: delivery reports, lookups and the state of the account.
//!
//! Workers poll and look up (`src/engine/worker/`), and submit the answers to the dispatcher.
//! Everything that a vendor says about a message is stored as a report, and `reports/apply.rs`
//! derives the result from all of them. A write tells the dispatcher about account trouble or an
//! opt-out with a `Signal`, which `src/engine/dispatcher/vendor.rs` handles in the same turn,
//! before the next claim.

pub(super) mod account;
pub(crate) mod from_outbox;
pub(super) mod lookups;
pub(crate) mod no_result;
pub(crate) mod recent_codes;
pub(super) mod reports;
pub(crate) mod vendor_list;

#[cfg(test)]
mod tests;
