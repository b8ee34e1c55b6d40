//! The vocabulary of all other modules: messages, their states and reasons, recipients and delivery
//! reports. No I/O.

pub(crate) mod condition;
pub(crate) mod content;
pub(crate) mod examples;
pub mod fingerprint;
pub(crate) mod first;
pub(crate) mod job_warning;
pub mod lifecycle;
pub(crate) mod mark;
pub mod message;
pub mod problem;
pub mod reason;
pub mod recipient;
pub(crate) mod remark_code;
pub mod reports;
pub(crate) mod revision;
pub(crate) mod transcript;
pub(crate) mod unused;
pub mod wait;
