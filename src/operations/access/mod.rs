//! Who is asking: logins for the page, and user names for the audit log.

pub(crate) mod logins;
pub(crate) mod page;
pub(crate) mod who;
