//! What vendors say after a request: delivery reports, lookups and the state of the account.

pub(super) mod account;
pub(crate) mod html;
pub(super) mod lookups;
pub(crate) mod no_result;
pub(crate) mod recent_codes;
pub(super) mod reports;
pub(crate) mod vendor_list;
