//! The small tables beside the messages: sources, destinations, logins, alerts and batches.

pub(super) mod alerts;
pub(crate) mod batches;
pub(super) mod destinations;
pub(crate) mod drift;
pub(crate) mod followed_path;
pub(crate) mod inspection;
pub(crate) mod jobs;
pub(crate) mod left_out;
pub(crate) mod logins;
pub(crate) mod marks;
pub(crate) mod names;
pub(crate) mod outages;
pub(crate) mod sheet_rows;
pub(crate) mod sources;
pub(crate) mod unused;
