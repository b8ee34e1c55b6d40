//! Sending to a list or to one customer, and following a batch.

mod compose;
mod form;
mod progress;
mod send;
