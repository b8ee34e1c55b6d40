//! Creates, backs up, restores, migrates and purges the databases.

pub(crate) mod backup;
pub(crate) mod erase;
pub(crate) mod init;
pub(crate) mod migrate;
pub(crate) mod moving;
pub(crate) mod offsite;
mod original;
pub(crate) mod purge;
pub(crate) mod reload;
pub(crate) mod restore;
pub(crate) mod rotation;
