//! What an operator can do to messages: hold, release, cancel, reschedule, settle and resend.

pub(crate) mod apply;
pub(crate) mod cancel;
mod catch_up;
pub(crate) mod change;
pub(crate) mod confirmation;
pub(crate) mod correction;
pub(crate) mod denial;
pub(crate) mod departures;
mod earlier_holds;
mod early;
mod edit_check;
mod edited_rows;
mod fetch;
pub(crate) mod handled;
pub(crate) mod held;
pub(crate) mod lift;
pub(crate) mod list_hold;
pub(crate) mod outcome;
pub(crate) mod replace;
pub(crate) mod reschedule;
pub(crate) mod resend;
mod run;
pub(crate) mod sendable;
pub(crate) mod settle;
mod stop_batch;
pub(crate) mod stops;
mod too_late;
pub(crate) mod vendor_check;
pub(crate) mod vendor_list;
pub(crate) mod versions;
pub(crate) mod wrong_text;

#[cfg(test)]
mod tests;
