//! All SQL: the agent's own [`inbox`], the applications' [`outbox`] tables, and what the SQLite
//! files have in common.

pub mod db;
pub mod inbox;
pub mod lock;
pub mod outbox;
pub(crate) mod restore;
