//! The running process. [`agent`] starts, reloads and stops everything, and `problems` finds what
//! is wrong. `alert`, `event_webhook` and `maintenance` are background threads. `loss` says how to
//! get a lost database back. The other modules keep the small records that `problems` reads.

pub(crate) mod agent;
pub(crate) mod alert;
pub(crate) mod event_webhook;
pub(crate) mod last_backup;
pub(crate) mod last_crash;
pub(crate) mod last_start;
pub(crate) mod loss;
pub(crate) mod maintenance;
pub(crate) mod offsite;
pub(crate) mod problems;
pub(crate) mod unused;
