//! Requests about messages: enqueue, list, show, hold, release, cancel and settle.

pub(crate) mod batch;
mod cancel;
pub(crate) mod change;
pub(crate) mod denial;
mod edit_check;
pub(crate) mod enqueue;
pub(crate) mod events;
pub(crate) mod export;
mod fetch;
pub(crate) mod handled;
pub(crate) mod held;
pub(crate) mod known;
pub(crate) mod lines;
pub(crate) mod named;
pub(crate) mod queue;
pub(crate) mod reschedule;
pub(crate) mod resend;
pub(crate) mod sendable;
pub(crate) mod settle;
pub(crate) mod show;
mod stop_batch;
pub(crate) mod story;
pub(crate) mod unused;
pub(crate) mod usage;
pub(crate) mod vendor_check;
pub(crate) mod vendor_list;
mod waiting;
