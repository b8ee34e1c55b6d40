//! The path of a message, from an outbox to the vendor and back.
//!
//! Three kinds of thread do the work:
//!
//! - A [`relay`] serves one outbox. It ingests new rows into the inbox, and writes results back.
//! - The [`dispatcher`] is the only writer of the inbox. It claims a message when its
//!   [`destination`] has capacity, and records the outcome.
//! - A [`worker`] makes one request at a time.
//!
//! # Why a message cannot go twice
//!
//! Nothing leaves the agent before it is on disk, and every step except the request can be
//! repeated. A crash therefore leaves one of these states:
//!
//! | The crash comes | On disk | After the restart |
//! |---|---|---|
//! | before the ingest is committed | an outbox row | The row is ingested. |
//! | before the outbox is told | that row, and its message | The row is ingested again. The inbox knows its key, and stores nothing. |
//! | before the claim is committed | a PENDING message | It is sent. No request was made, because a worker gets only committed claims. |
//! | before the outcome is committed | a SENDING message | It may have been sent, so it becomes ERROR. It waits for a report, a lookup or a person. |
//! | before the result is written back | a finished message | The relay continues from the outbox's cursor. |
//!
//! Without a crash, a message returns to the queue only with proof that the vendor does not have
//! it, or if the vendor deduplicates requests. See `dispatcher/outcome.rs`.
//!
//! A second agent cannot use the same inbox (`src/store/lock.rs`). A restored or copied inbox,
//! which may lack the record of a request, sends nothing until an operator has reviewed it
//! (`src/store/inbox/recovery/mod.rs`).

pub(crate) mod destination;
pub(crate) mod dispatcher;
pub(crate) mod relay;
pub(crate) mod worker;

#[cfg(test)]
pub(crate) mod tests;
