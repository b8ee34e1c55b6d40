//! All SQL: the agent's own [`inbox`], the applications' [`outbox`] tables, and what the SQLite
//! files have in common ([`db`]).
//!
//! | File | Writers |
//! |---|---|
//! | `inbox.db` | Only the dispatcher, in the process that holds the [`lock`]. `db/scrub/` overwrites only unused bytes. |
//! | `outbox.db`, or its tables in an application's database | Applications insert rows, and the relay writes results back (`outbox/sqlite/`). |
//! | A followed file | Only the application (`db/read_only.rs`). |
//! | A mirror | Only the agent (`outbox/follow/`). |
//! | The witness, beside the state directory | The dispatcher, after each commit (`inbox/identity/witness.rs`). |

pub(crate) mod db;
pub(crate) mod inbox;
pub(crate) mod lock;
pub(crate) mod outbox;
pub(crate) mod restore;

#[cfg(test)]
pub(crate) mod tests;
