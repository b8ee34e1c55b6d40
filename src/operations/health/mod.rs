//! Requests about the agent as a whole: status, metrics and checks.

pub(crate) mod adopt_review;
pub(crate) mod alerts;
pub(crate) mod check;
mod check_account;
mod contact_progress;
pub(crate) mod count;
mod event_webhook;
pub(crate) mod first_contact;
pub(crate) mod jobs;
mod kind_metrics;
pub(crate) mod ledger;
mod leftovers;
pub(crate) mod losses;
pub(crate) mod may_send;
pub(crate) mod metrics;
mod next_start;
mod route_warnings;
mod settings_warnings;
pub(crate) mod status;
mod status_summary;
mod time_warnings;
mod unprotected;
pub(crate) mod volumes;
