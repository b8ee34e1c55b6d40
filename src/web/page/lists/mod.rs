//! Sending to a list or to one customer, and following a batch.

mod compose;
mod progress;
mod send;
