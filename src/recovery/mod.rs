//! Backups, restores, off-site copies, planned moves and `adopt`.

pub(crate) mod adopt;
pub(crate) mod backup;
pub(crate) mod moving;
pub(crate) mod offsite;
mod original;
pub(crate) mod restore;
pub(crate) mod rotation;
