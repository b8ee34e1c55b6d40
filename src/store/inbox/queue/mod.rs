//! A message from ingest to outcome.
//!
//! | Step | File | Status |
//! |---|---|---|
//! | The message enters the inbox. | `ingest.rs` | PENDING |
//! | Its time has come, and it is next. | `due.rs` | |
//! | It is claimed. | `claim.rs` | SENDING |
//! | Its outcome is recorded. | `claim.rs` | SENT, FAILED, ERROR, or PENDING again |
//! | The relay reads the change. | `changes.rs` | |
//!
//! A statement that changes a status also names the status that it expects. So applying it twice,
//! or after something else has changed the message, does nothing.

pub(super) mod changes;
pub(super) mod claim;
pub(crate) mod counters;
pub(super) mod damage;
pub(crate) mod drift;
pub(crate) mod due;
mod duplicates;
pub(super) mod epoch;
pub(super) mod ingest;
pub(crate) mod keep_first;
pub(super) mod keys;
pub(crate) mod limits;
pub(super) mod lost_keys;
pub(crate) mod moves;
pub(crate) mod rendering;
pub(crate) mod repeats;
pub(crate) mod schedule;
pub(crate) mod signal;
pub(crate) mod sources;
pub(crate) mod sweep;
