//! Sending to a list or to one customer, and following a batch.

mod call;
mod compose;
mod form;
mod preview;
mod progress;
mod send;
mod statuses;
