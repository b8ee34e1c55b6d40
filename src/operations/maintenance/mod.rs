//! Creates, migrates and purges the databases, and reloads the settings.

pub(crate) mod init;
pub(crate) mod migrate;
pub(crate) mod ownership;
pub(crate) mod purge;
pub(crate) mod reload;
