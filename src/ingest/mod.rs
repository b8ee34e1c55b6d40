//! Parses, validates and routes all input: outbox rows, `enqueue`, the API, the bridges and lists.
//! Input that cannot be read as its author meant it is refused with a reason.

pub(crate) mod damage;
pub(crate) mod json;
pub(crate) mod new_message;
pub(crate) mod render;
pub(crate) mod route;
pub(crate) mod row;
pub(crate) mod validate;
