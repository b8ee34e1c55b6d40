//! Parses, validates and routes all input: outbox rows, `enqueue`, the API, the bridges and lists.
//!
//! A message arrives as an outbox row (`row.rs`), or as JSON (`json.rs`, `new_message.rs`). Both
//! are checked by `validate.rs`, assigned a destination by `route.rs`, and rendered for it by
//! `render/`. Input that cannot be read as its author meant it is refused with a reason. The
//! decoding, size limits and time parsing that input shares with settings and secrets are in
//! `src/base/text/`.
//!
//! # Invariants
//!
//! - **Every message is validated here,** whatever its origin. Nothing relies on the outbox
//!   triggers.
//! - **An invalid row is stored with stand-in values, so it must never be released.** Its reason
//!   names the column (`src/model/reason/damage.rs`).

pub(crate) mod damage;
pub(crate) mod job_line;
pub(crate) mod json;
pub(crate) mod new_message;
pub(crate) mod render;
pub(crate) mod route;
pub(crate) mod row;
pub(crate) mod validate;
