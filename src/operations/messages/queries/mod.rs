//! Requests that only read messages: lists, details, events and exports.

mod choices;
pub(crate) mod events;
pub(crate) mod export;
pub(crate) mod list_origin;
pub(crate) mod look;
pub(crate) mod named;
pub(crate) mod parked;
pub(crate) mod queue;
pub(crate) mod rerouted;
pub(crate) mod show;
pub(crate) mod story;
pub(crate) mod successor;
pub(crate) mod summary;
mod waiting;
