//! Detects a copied or restored inbox, and brings it back into service. These are the inbox's
//! steps; `src/recovery/` runs them in order.
//!
//! An inbox that was restored or copied lacks the record of later sends, so its waiting messages
//! may have been sent already.
//!
//! 1. `restore` merges the replaced inbox, if there is one, into the backup (`merge/`).
//! 2. The restore suspends the inbox. For any other copy, the agent does so at startup
//!    (`copies.rs`), when the inbox does not match its witness file (`identity/witness.rs`).
//! 3. `adopt` imports what the outboxes know, holds the waiting messages, and ends the suspension
//!    (`adopt.rs`).
//! 4. Lookups, reports and operators settle the messages in doubt.
//!
//! # Invariants
//!
//! - **A copied or restored agent does not send.** If the witness records a later turn than
//!   `inbox.db`, or a different agent or machine, sending is suspended until `onceward adopt`, and
//!   the open messages are in doubt.
//! - **Nothing of a source is released before `adopt` has read it** (`identity/unadopted.rs`), or while a
//!   rebuilt inbox does not know its table (`identity/forgotten.rs`).

pub(crate) mod adopt;
pub(crate) mod copies;
pub(crate) mod forks;
pub(crate) mod lost_rows;
pub(crate) mod merge;
pub(crate) mod moving;
pub(crate) mod progress;
pub(crate) mod twins;

#[cfg(test)]
mod tests;
