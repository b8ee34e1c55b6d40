//! Removes personal data, on request (`erase.rs`) or by age (`retention.rs`, `undecided.rs`).
//!
//! To *wipe* a message is to delete its recipient and payload, and keep its key and result. A
//! fingerprint replaces the content, so that a repeated insert is still recognised.
//!
//! # Invariants
//!
//! - **A wiped message never returns to the queue.** `erase` can wipe a message of any age,
//!   including one in ERROR. A waiting message is cancelled first, and
//!   `src/store/inbox/rules/objection.rs` refuses to requeue or copy a wiped one.

pub(super) mod days;
pub(crate) mod erase;
pub(super) mod hash_key;
pub(super) mod remnants;
pub(super) mod retention;
pub(crate) mod undecided;

#[cfg(test)]
mod tests;
