//! Crashes, failing disks, wrong clocks, damage and restores, on the real program. Each row of the
//! failure table in `README.md` has a test that is named after it, such as `f17_...`.

#[path = "../support/postgres.rs"]
mod postgres;
#[path = "../support/mod.rs"]
mod support;

mod clock;
mod clock_witnesses;
mod copies;
mod damage;
mod destinations;
mod disk;
mod drain;
mod drills;
mod follow;
mod handover;
mod host;
mod idle;
mod later;
mod litestream;
mod open_readers;
mod passing_errors;
mod pool;
mod readers;
mod requests;
mod restore;
mod retention;
mod shared_commits;
mod side_files;
mod threads;
mod unattended;
mod unsynchronised;
mod wrong_clock;
