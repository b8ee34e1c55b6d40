//! The vocabulary of all other modules: messages, their states and reasons, recipients and delivery
//! reports. No I/O.

pub(crate) mod condition;
pub(crate) mod content;
pub(crate) mod examples;
pub(crate) mod fingerprint;
pub(crate) mod first;
pub(crate) mod job_warning;
pub(crate) mod lifecycle;
pub(crate) mod mark;
pub(crate) mod message;
pub(crate) mod problem;
pub(crate) mod reason;
pub(crate) mod recipient;
pub(crate) mod remark_code;
pub(crate) mod reports;
pub(crate) mod revision;
pub(crate) mod transcript;
pub(crate) mod unused;
pub(crate) mod wait;
