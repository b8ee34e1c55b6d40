//! A message from ingest to outcome: deduplication, scheduling, claims and status changes.

pub(super) mod behind;
pub(super) mod changes;
pub(super) mod claim;
pub(super) mod damage;
pub(crate) mod due;
pub(super) mod epoch;
pub(super) mod holds;
pub(super) mod ingest;
pub(crate) mod keep_first;
pub(super) mod keys;
pub(crate) mod limits;
pub(super) mod rendered;
pub(super) mod schedule;
pub(super) mod signal;
pub(crate) mod sweep;
