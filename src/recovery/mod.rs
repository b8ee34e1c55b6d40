//! Backups, restores, off-site copies, planned moves and `adopt`.
//!
//! A copy of the databases cannot know what was sent after it was made. So `backup` and `restore`
//! mark every copy, and an agent sends nothing from a marked one until `adopt` has put its waiting
//! messages on hold. A planned move (`moving.rs`) avoids those holds, by retiring the old server
//! first.
//!
//! # Invariants
//!
//! - **Root touches the state only as its owner** (`src/base/user.rs`). `backup` and `restore` also
//!   need the caller's access to the backup, so they switch users for each step.
//!   `tests/integrations/root_and_links.rs` traces their system calls.

pub(crate) mod adopt;
pub(crate) mod backup;
pub(crate) mod moving;
pub(crate) mod offsite;
mod original;
pub(crate) mod restore;
pub(crate) mod rotation;

#[cfg(test)]
mod tests;
