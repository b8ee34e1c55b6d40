//! What a row says by itself: its message, its times and its objections. Nothing here reads the store.

mod class;
pub(super) mod compose;
pub(super) mod date_order;
pub(super) mod objections;
pub(super) mod person;
pub(super) mod remark;
pub(super) mod row_times;
pub(super) mod text;
pub(super) mod wording;
pub(super) mod zones;
