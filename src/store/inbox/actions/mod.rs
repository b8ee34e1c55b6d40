//! Changes that an operator or an application asks for.
//!
//! - `manual`: hold, release and settle a message; pause and resume a destination.
//! - `requests`: cancel and reschedule.
//! - `resend`: copy a message that has provably failed.
//! - `age`: the age that a copy inherits.
//! - `skips`: which messages a bulk action leaves to a person.
//! - `versions`: replace a message with its correction.
//! - `seen`: whether a key has changed since a person was asked about it.
//! - `printed`: which corrections a job still prints.
//! - `handled`: close a message's problem.
//! - `relation`, `event_group`: how the messages of one event are linked.

pub(crate) mod age;
pub(crate) mod event_group;
pub(crate) mod handled;
pub(super) mod manual;
pub(crate) mod overtaken;
pub(crate) mod printed;
pub(crate) mod relation;
pub(crate) mod requests;
pub(crate) mod resend;
pub(crate) mod seen;
pub(crate) mod skips;
pub(crate) mod versions;
