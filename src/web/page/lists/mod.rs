//! Sending to a list or to one customer, and following a batch.
//!
//! A list passes three screens: the file and then its columns (`form.rs`), and the preview
//! (`preview.rs`). The server keeps nothing between them, so each form posts the file and all
//! options again, to `send.rs`.

mod call;
mod compose;
mod form;
mod preview;
mod progress;
mod send;
mod send_now;
mod statuses;
