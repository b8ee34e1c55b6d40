//! Utilities that know nothing about messages: clocks, text, JSON, and the operating system.

pub(crate) mod channel;
pub mod clock;
pub(crate) mod current;
pub mod disk;
pub(crate) mod health;
pub mod json;
pub mod kill;
pub(crate) mod memory;
pub(crate) mod name_lookup;
pub(crate) mod named;
pub(crate) mod standard_webhooks;
pub(crate) mod storage;
pub(crate) mod systemd;
pub(crate) mod text;
pub mod user;
