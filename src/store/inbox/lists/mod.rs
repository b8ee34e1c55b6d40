//! The records of lists: their definitions, their rows, the marks of reminders, and updates.

pub(crate) mod batches;
pub(crate) mod left_out;
pub(crate) mod marks;
pub(crate) mod sheet_rows;
pub(crate) mod update;
