//! The requests that the commands, the API and the page make. `upload.rs` runs the stages in order.

pub(super) mod progress;
pub(super) mod single;
pub(super) mod survey;
pub(super) mod upload;
