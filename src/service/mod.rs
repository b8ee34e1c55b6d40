//! The running process: [`agent`] starts and stops the engine, and the other modules are its
//! background threads.

pub mod agent;
pub mod alert;
pub(crate) mod event_webhook;
pub(crate) mod last_backup;
pub(crate) mod last_crash;
pub(crate) mod last_start;
pub(crate) mod maintenance;
pub(crate) mod offsite;
pub(crate) mod problems;
pub(crate) mod unused;
