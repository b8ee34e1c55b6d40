//! Utilities that know nothing about messages: clocks, text, JSON, and the operating system.

pub(crate) mod channel;
pub(crate) mod clock;
pub(crate) mod current;
pub(crate) mod disk;
pub(crate) mod file;
pub(crate) mod health;
pub(crate) mod json;
pub(crate) mod kill;
pub(crate) mod memory;
pub(crate) mod name_lookup;
pub(crate) mod named;
pub(crate) mod standard_webhooks;
pub(crate) mod storage;
pub(crate) mod systemd;
pub(crate) mod text;
pub(crate) mod user;
