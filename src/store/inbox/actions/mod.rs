//! Changes that an operator or an application asks for. A hold, a release and a settlement are only
//! changes of status, which `queue/moves.rs` has.
//!
//! - `requests`: cancel and reschedule.
//! - `resend`: copy a message that has provably failed.
//! - `lost_copies`: make a copy again that a restore has lost.
//! - `replace`: end the versions that a correction replaces.
//! - `handled`: close a message's problem.

pub(crate) mod handled;
pub(crate) mod lost_copies;
pub(crate) mod replace;
pub(crate) mod requests;
pub(crate) mod resend;
