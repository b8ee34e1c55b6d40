//! Sending to a list, and following its batch.

mod progress;
mod send;
