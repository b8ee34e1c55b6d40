//! Requests about messages: enqueue, list, show, hold, release, cancel and settle.

pub(crate) mod batch;
mod cancel;
mod catch_up;
pub(crate) mod change;
mod choices;
pub(crate) mod confirmation;
pub(crate) mod correction;
pub(crate) mod denial;
mod earlier_holds;
mod early;
mod edit_check;
pub(crate) mod enqueue;
pub(crate) mod events;
pub(crate) mod export;
mod fetch;
pub(crate) mod handled;
pub(crate) mod held;
pub(crate) mod known;
pub(crate) mod lift;
pub(crate) mod lines;
pub(crate) mod list_origin;
pub(crate) mod named;
pub(crate) mod other_sources;
pub(crate) mod parked;
pub(crate) mod queue;
pub(crate) mod replace;
pub(crate) mod rerouted;
pub(crate) mod reschedule;
pub(crate) mod resend;
mod run;
pub(crate) mod sendable;
pub(crate) mod settle;
pub(crate) mod show;
pub(crate) mod skips;
mod stop_batch;
pub(crate) mod story;
pub(crate) mod successor;
pub(crate) mod summary;
mod too_late;
pub(crate) mod unused;
pub(crate) mod vendor_check;
pub(crate) mod vendor_list;
pub(crate) mod versions;
mod waiting;

#[cfg(test)]
mod tests;
