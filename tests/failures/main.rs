//! What can go wrong, and what must follow: the failure table, a test for each row. The real program, real requests, real
//! kills.

#[path = "../support/mod.rs"]
mod support;

mod clock;
mod copies;
mod destinations;
mod disk;
mod handover;
mod later;
mod litestream;
mod readers;
mod requests;
