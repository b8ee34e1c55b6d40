//! The one way in. Outbox rows, `enqueue`, the API and the bridges are parsed, validated and routed here, and every list is
//! read here. Input means what its writer meant, or the writer is told why not.

pub(crate) mod json;
pub(crate) mod list;
pub(crate) mod new_message;
pub(crate) mod render;
pub(crate) mod route;
pub(crate) mod row;
pub(crate) mod table;
pub(crate) mod validate;
