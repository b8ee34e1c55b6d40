//! Upgrades from earlier releases, and the way back. Most tests start from files that 0.1.0 wrote
//! (see `fixtures/0.1.0/generate`). Some run that release itself, or the previous one:
//!
//! ```text
//! export ONCEWARD_0_1_0=$(tests/support/build-release 0.1.0)
//! export ONCEWARD_PREVIOUS=$(tests/support/build-release previous)
//! cargo test --test upgrade -- --include-ignored
//! ```
//!
//! A migrated schema must equal a fresh one.

#[path = "../support/members.rs"]
#[allow(dead_code, reason = "other suites use the rest")]
mod members;
#[cfg(feature = "postgres")]
#[path = "../support/postgres.rs"]
mod postgres;
#[path = "../support/mod.rs"]
mod support;

mod fixture;
mod inspect;
mod release;
mod reminders;

mod application_file;
mod downgrade;
mod from_0_10_0;
mod from_0_11_0;
mod from_0_12_0;
mod from_0_13_0;
mod from_0_14_0;
mod from_0_15_0;
mod from_0_15_1;
mod from_0_16_0;
mod from_0_17_0;
mod from_0_18_0;
mod from_0_2_0;
mod from_0_3_0;
mod from_0_4_0;
mod from_0_5_0;
mod from_0_6_0;
mod from_0_7_0;
mod from_0_8_0;
mod from_0_9_0;
mod interrupted;
mod job_refusals;
mod messages;
mod own_files;
mod previous_release;
#[cfg(feature = "postgres")]
mod rolling;
#[cfg(feature = "postgres")]
mod shared_outbox;
mod too_new;
mod unmigrated;
mod views;

/// The current format version of each store. Release 0.1.0 wrote version 1.
const INBOX_VERSION: u32 = 27;
const OUTBOX_VERSION: u32 = 8;
#[cfg(feature = "postgres")]
const POSTGRES_VERSION: u32 = 6;
