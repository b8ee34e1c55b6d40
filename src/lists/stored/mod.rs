//! What a batch has stored before an upload: its definition, its messages and their sheet rows.

pub(super) mod calendar;
pub(crate) mod erased_conditions;
pub(super) mod erased_rows;
pub(super) mod identity;
pub(super) mod members;
pub(super) mod memory;
pub(super) mod owner;
pub(super) mod repeats;
pub(super) mod statuses;
pub(crate) mod witness;
