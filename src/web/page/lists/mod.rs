//! Sending to a list or to one customer, and following a batch.
//!
//! A list passes three screens: the file (`start.rs`), its columns and the text (`form.rs`), and
//! the preview (`preview.rs`). The server keeps nothing between them, so each form posts the file
//! and all options again, to `send.rs`. For Back and reload, `script.js` keeps a screen's fields in
//! the browser's history.

mod advertising;
mod call;
mod class;
mod compose;
mod form;
mod preview;
mod progress;
mod remedies;
mod send;
mod send_now;
mod start;
mod statuses;
