//! Onceward as a guest in an application's database: table names, schema drift, privileges, and the
//! recipes in `examples/`.
//!
//! `.ci/install-frameworks` installs what the ignored tests need.

mod app;

mod clinic;
mod drift;
mod followed;
mod followed_load;
mod format_1;
mod own_changes;
mod recipes;
#[cfg(feature = "postgres")]
mod shared;
mod table;
