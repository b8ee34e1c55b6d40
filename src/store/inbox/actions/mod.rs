//! Changes that an operator or an application asks for: hold, release, cancel, reschedule, settle,
//! resend and handled.

pub(crate) mod event_group;
pub(crate) mod handled;
pub(super) mod manual;
pub(crate) mod relation;
pub(crate) mod requests;
pub(crate) mod resend;
pub(crate) mod versions;
